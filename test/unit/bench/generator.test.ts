// Tests the benchmarks' load generator, bulk loader and redis-benchmark driver. The generator blocks the thread, so
// the server is another process.
import { beforeAll, expect, test } from "bun:test";
import { feed } from "../../../bench/feed.ts";
import { Replay } from "../../../bench/generator/replay.ts";
import type { Timing } from "../../../bench/generator/timing.ts";
import { RANDOM, record, recordedTrack, type Track } from "../../../bench/generator/tracks.ts";
import { withScope } from "../../../bench/load.ts";
import { type Driver, generator } from "../../../bench/peers/driver.ts";
import { redisBenchmark } from "../../../bench/peers/redis-benchmark.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { encodeRequest } from "../../support/resp.ts";
import { startRedis } from "../../support/servers.ts";

const scope = fileScope();
let port: number;
let client: Client;
beforeAll(async () => {
  const server = await startRedis(scope);
  port = server.port;
  client = await server.connect();
  await client.ok("SET", "text", "-ERR in a value\r\n-ERR again");
});

function send(driver: Driver, pipeline: number, requests: number): Promise<Timing> {
  const traffic = { port, clients: 3, pipeline, range: 1 };
  return withScope(async (inner) => (await driver(inner, traffic))(requests));
}

const trackOf = (requests: readonly string[], loopStart = 0): Track =>
  recordedTrack({ ...record(requests.map((request) => encodeRequest(request.split(" ")))), loopStart });

test("a run sends exactly the given number of requests, with the placeholders replaced", async () => {
  const commands = [
    ["INCR", `a:${RANDOM}`],
    ["INCR", `b:${RANDOM}`],
  ];
  await send(generator({ commands }), 4, 43);
  await send(generator({ commands, padding: " ", rate: 100_000 }), 1, 5);
  const keys = ["a:000000000000", "b:000000000000", "a:           0"];
  expect(await client.ask("MGET", ...keys)).toEqual(["43", "43", "5"]);
});

test("a recording repeats from the start of its loop, across runs", async () => {
  const replay = new Replay(scope, port, [trackOf(["APPEND log a", "APPEND log b", "APPEND log c"], 1)]);
  replay.saturate(4, 2);
  replay.pace(3, 100_000);
  expect(await client.ask("GET", "log")).toBe("abcbcbc");
});

test("connections that share a track send each of its requests once", async () => {
  const track = trackOf(Array.from({ length: 20 }, (_, i) => `SADD members ${i}`));
  new Replay(scope, port, [track, track, track], { reply: ":1\r\n" }).saturate(20, 3);
  expect(await client.ask("SCARD", "members")).toBe(20);
});

test("a run ends when its track ends", async () => {
  const endless = trackOf(["INCR ends"]);
  let left = 7;
  const track: Track = { ...endless, send: (...args) => (left-- > 0 ? endless.send(...args) : 0) };
  new Replay(scope, port, [track, track]).saturate(Infinity, 1);
  expect(await client.ask("GET", "ends")).toBe("7");
});

test("subscribers are subscribed before the first request", async () => {
  const subscribers = { count: 5, channel: "news", message: "text" };
  const driver = generator({ commands: [["PUBLISH", "news", "text"]], reply: ":5\r\n", subscribers });
  expect((await send(driver, 2, 20)).rate).toBeGreaterThan(0);
});

test("connections log in first, and a rejected login fails", async () => {
  await client.ok("ACL", "SETUSER", "app", "on", ">secret", "+@all");
  const as = (password: string): Driver =>
    generator({ commands: [["ACL", "WHOAMI"]], reply: "$3\r\napp\r\n", login: ["app", password] });
  expect((await send(as("secret"), 1, 3)).rate).toBeGreaterThan(0);
  await expect(send(as("wrong"), 1, 3)).rejects.toThrow("WRONGPASS");
});

test("an error reply inside a pipeline fails a run with its text, and a value that looks like one does not", () => {
  const replayOf = (): Replay =>
    new Replay(scope, port, [trackOf(["GET text", "GET text", "INCR text", "PING"])]);
  const message = "unexpected reply: -ERR value is not an integer or out of range";
  expect(replayOf().saturate(2, 2).rate).toBeGreaterThan(0);
  expect(() => replayOf().saturate(4, 4)).toThrow(message);
  expect(() => replayOf().pace(4, 100_000)).toThrow(message);
});

test("an error reply also fails redis-benchmark and a bulk load, with its text", async () => {
  await expect(send(redisBenchmark("INCR", "text"), 4, 12)).rejects.toThrow("value is not an integer");
  const reads = [["GET", "text"], ["GET", "missing"], ["MGET", "text", "missing"]]; // prettier-ignore
  await feed(port, reads);
  await expect(feed(port, [...reads, ["INCR", "text"]])).rejects.toThrow("value is not an integer");
});

test("at a fixed rate, latency includes the time that requests queue behind a slow server", async () => {
  // All requests are due within 3 ms, and the server sleeps for at least 150 ms in total.
  const driver = generator({ commands: [["DEBUG", "SLEEP", "0.005"]], rate: 10_000 });
  expect((await send(driver, 1, 30)).p999Ms).toBeGreaterThan(140);
});
