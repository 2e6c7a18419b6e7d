// Tests the benchmarks' load generator against a real server.
import { beforeAll, expect, test } from "bun:test";
import { withScope } from "../../../bench/load.ts";
import { RANDOM, type Timing } from "../../../bench/peers/driver.ts";
import { type Exchange, generator } from "../../../bench/peers/generator.ts";
import { fileScope } from "../../support/cleanup.ts";
import { type Server, startRedis } from "../../support/servers.ts";

const scope = fileScope();
let server: Server;
beforeAll(async () => {
  server = await startRedis(scope);
});

function generate(exchange: Exchange, pipeline: number, requests: number): Promise<Timing> {
  const traffic = { port: server.port, clients: 3, pipeline, range: 1 };
  return withScope(async (inner) => (await generator(exchange)(inner, traffic))(requests));
}

test("a run sends exactly the given number of requests, with the placeholders replaced", async () => {
  const commands = [["EVAL", "redis.call('INCR', KEYS[1])", "1", `n:${RANDOM}`]];
  await generate({ commands, reply: "$-1\r\n" }, 4, 44);
  expect(await (await server.connect()).ask("GET", "n:000000000000")).toBe("44");
});

test("subscribers are subscribed before the first request", async () => {
  const subscribers = { count: 5, channel: "news", message: "text" };
  const { rate } = await generate(
    { commands: [["PUBLISH", "news", "text"]], reply: ":5\r\n", subscribers },
    2,
    20,
  );
  expect(rate).toBeGreaterThan(0);
});

test("an unexpected reply fails the run", async () => {
  await expect(generate({ commands: [["GET"]], reply: "+OK\r\n" }, 1, 1)).rejects.toThrow(
    "unexpected reply: -ERR",
  );
});

test("at a fixed rate, latency includes the time that requests queue behind a slow server", async () => {
  // All requests are due within 3 ms, and the server sleeps for at least 150 ms in total.
  const exchange = { commands: [["DEBUG", "SLEEP", "0.005"]], reply: "+OK\r\n", rate: 10_000 };
  expect((await generate(exchange, 1, 30)).p999Ms).toBeGreaterThan(140);
});
