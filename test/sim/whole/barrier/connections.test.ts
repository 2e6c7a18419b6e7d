// What connections see while replies wait for the disk: through changes of settings and roles, beside a neighbour's flush,
// and if the disk never answers.
import { expect } from "bun:test";
import type { Argument, Plain } from "../../../support/resp.ts";
import type { Simulation } from "../../io/simulation.ts";
import { PORT } from "../connection.ts";
import type { Directives, Server } from "../server.ts";
import { scenario, start, startStandalone } from "../steps.ts";
import { CommitPoint } from "./commit-point.ts";

const SLOW_MS = 50;
const FOR_EVER_MS = 1e9;
const MIB = 1 << 20;

/** Starts a server that has measured its disk as slow, so that it does not block during an fsync. */
async function startSlow(sim: Simulation, directives: Directives = {}): Promise<Server> {
  const server = await startStandalone(sim, 1, { appendonly: "yes", appendfsync: "always", ...directives });
  server.volume.fsyncMs = SLOW_MS;
  return server;
}

/** Sends a write that never reaches the disk. */
async function stall(sim: Simulation, server: Server, request: Argument[]): Promise<void> {
  server.volume.fsyncMs = FOR_EVER_MS;
  const point = new CommitPoint([server]);
  void server.connect().call(...request);
  await sim.until("the write is in the AOF", () => point.isWritten);
}

const SETTINGS = [
  ["appendfsync", "always"],
  ["appendfsync", "everysec"],
  ["appendfsync", "no"],
  ["appendonly", "no"],
  ["appendonly", "yes"],
] as const;

scenario("replies, messages and blocked clients keep their order through changes of the AOF", async (sim) => {
  const server = await startSlow(sim);
  const [writer, subscriber, consumer] = [server.connect(), server.connect(), server.connect()];
  await subscriber.must("SUBSCRIBE", "channel");
  const numbers = Array.from({ length: 200 }, (_, i) => i + 1);
  const popped = consumer.mustAll(numbers.map(() => ["BLPOP", "list", 0]));
  const written: Promise<Plain[]>[] = [];
  for (const number of numbers) {
    written.push(
      writer.mustAll([
        ["INCR", "counter"],
        ["RPUSH", "list", number],
        ["PUBLISH", "channel", number],
        ["ECHO", number],
      ]),
    );
    if (number % 5 === 0) void server.connect().must("CONFIG", "SET", ...sim.random.pick(SETTINGS));
    await sim.sleep(sim.random.unit() * SLOW_MS);
  }
  const lastOf = (reply: Plain): number => Number((reply as Plain[]).at(-1));
  const replies = await Promise.all(written);
  expect([replies.map(([count]) => count), replies.map(lastOf)]).toEqual([numbers, numbers]);
  expect((await popped).map(lastOf)).toEqual(numbers);
  await sim.until("all messages have arrived", () => subscriber.pushes.length >= numbers.length);
  expect(subscriber.pushes.map(lastOf)).toEqual(numbers);
});

scenario("replies, messages and blocked clients keep their order through FAILOVER", async (sim) => {
  const server = await startSlow(sim);
  const replica = await startStandalone(sim, 2, { replicaof: `${server.host} ${PORT}` });
  const [client, subscriber] = [server.connect(), server.connect()];
  await client.mustAll([
    ["SET", "key", "old"],
    ["WAIT", 1, 0],
  ]);
  await subscriber.must("SUBSCRIBE", "channel");
  const blocked = server.connect().call("BLPOP", "list", 0);
  server.volume.fsyncMs = 2000;
  const point = new CommitPoint([server]);
  const first = client.pipeline([
    ["SET", "key", "new"],
    ["PUBLISH", "channel", "first"],
  ]);
  await sim.until("the write is in the AOF", () => point.isWritten);
  server.volume.fsyncMs = SLOW_MS;
  void server.connect().call("FAILOVER");
  await sim.until("the roles have changed", () => replica.isMaster && !server.isMaster);
  const second = client.pipeline([
    ["GET", "key"],
    ["SET", "key", "refused"],
  ]);
  await replica.must("PUBLISH", "channel", "second");

  expect([await first, point.isSynced]).toEqual([["OK", 1], true]);
  expect(await second).toEqual(["new", expect.stringMatching(/^-READONLY/)]);
  expect(await blocked).toStartWith("-UNBLOCKED");
  await sim.until("both messages have arrived", () => subscriber.pushes.length === 2);
  expect(subscriber.pushes.map((push) => (push as Plain[]).at(-1))).toEqual(["first", "second"]);
});

for (const change of [["FLUSHDB"], ["SWAPDB", 1, 2]])
  scenario(
    `${change[0]} in another database delays a read by one fsync, and changes nothing else`,
    async (sim) => {
      const server = await startSlow(sim);
      const neighbour = server.connect();
      await neighbour.mustAll([
        ["SET", "key", "own"],
        ["SELECT", 1],
        ["SET", "key", "neighbour's"],
      ]);
      const point = new CommitPoint([server]);
      const changed = neighbour.must(...change);
      await sim.until("the change is in the AOF", () => point.isWritten, 1000, 1);
      server.volume.fsyncMs = FOR_EVER_MS;
      void neighbour.call("SET", "other", "later");
      expect([await server.call("GET", "key"), await changed]).toEqual(["own", "OK"]);
      server.losePower();
      server.volume.fsyncMs = SLOW_MS;
      await start(sim, server);
      expect(await server.call("GET", "key")).toBe("own");
    },
  );

scenario("a client that has not logged in cannot fill the queue of a stalled disk", async (sim) => {
  const server = await startSlow(sim);
  await server.must("SET", "key", "old");
  await server.must("CONFIG", "SET", "requirepass", "secret");
  server.volume.fsyncMs = 5000;
  const writer = server.connect();
  await writer.must("AUTH", "secret");
  void writer.call("SET", "key", "new");
  await sim.sleep(10);
  server.volume.fsyncMs = SLOW_MS;
  expect(await server.connect().pipeline([["GET", "key"]], 10)).toEqual([expect.stringMatching(/^-NOAUTH/)]);

  void writer.call("FLUSHALL"); // now every reply waits
  await sim.sleep(10);
  const requests = Array.from({ length: 40_000 }, () => ["PING"]);
  const replies = server.connect().pipeline(requests);
  await sim.sleep(2000);
  expect(server.node!.layers.connections.replyBarrier.aof.byteCount).toBeWithin(1, MIB / 2);
  expect(new Set(await replies)).toEqual(new Set(["-NOAUTH Authentication required."]));
});

const FLOODS: Readonly<Record<string, (value: string) => Argument[][]>> = {
  writes: (value) => [["SET", "large", value]],
  "writes without replies": (value) => [
    ["CLIENT", "REPLY", "OFF"],
    ["SET", "large", value],
  ],
  "reads of an uncommitted key": () => [["GET", "large"]],
};

for (const [name, requests] of Object.entries(FLOODS))
  scenario(`a disk that stalls for ever bounds a flood of ${name}, and other reads continue`, async (sim) => {
    const server = await startSlow(sim, { "auto-aof-rewrite-percentage": 0 });
    const value = "x".repeat(MIB);
    await server.must("SET", "other", "old");
    await stall(sim, server, ["SET", "large", value]);
    const client = server.connect();
    for (let i = 0; i < 80; i++) {
      void client.pipeline(requests(value));
      await sim.sleep(20);
    }
    expect([await server.call("PING"), await server.call("GET", "other")]).toEqual(["PONG", "old"]);
    const { connections, persistence } = server.node!.layers;
    expect(connections.replyBarrier.aof.byteCount + persistence.aof.waitingBytes).toBeWithin(
      64 * MIB,
      67 * MIB,
    );
  });
