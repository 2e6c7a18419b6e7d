// Tests `clock.reset()`: after a year of simulated time, running nodes return to real time and keep their timeouts.
import { afterAll, afterEach, expect, test } from "bun:test";
import { type NodeHandle, startCluster, startSentinels, startServer } from "../../../src/embed/index.ts";
import { clock } from "../../../src/embed/nodes/clock.ts";
import { ensureAhead } from "../../../src/io/clock.ts";
import { replaceTime, type Time } from "../../../src/io/time/real-time.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";

const YEAR_MS = 365 * 86_400_000;

afterEach(clock.reset);
afterAll(async () => await (await startServer()).stop()); // a start without running nodes also resets `steadyMs`

async function fieldOf(node: NodeHandle, name: string): Promise<number> {
  return Number(new RegExp(`\\b${name}[:=](-?\\d+)`).exec(String(await node.command("INFO")))![1]);
}

/** Advances the clock in small steps until the condition holds. */
const advanceUntil = (condition: () => Promise<boolean>, what: string): Promise<unknown> =>
  eventually(async () => {
    await clock.advance(1000);
    return await condition();
  }, what);

test("a server returns to real time, and stays there after a restart", async () => {
  await using server = await startServer();
  const { command } = server;
  await Promise.all([clock.advance(YEAR_MS), command("SET", "old", 1), clock.reset()]);
  const beforeMs = Date.now();
  const timesMs = [
    clock.now(),
    parseInt(String(await command("XADD", "stream", "*", "a", 1))),
    Number(((await command("TIME")) as string[])[0]) * 1000,
  ];
  for (const ms of timesMs) expect(ms).toBeWithin(beforeMs - 2000, Date.now() + 2000);
  await command("SET", "key", 1, "PXAT", Date.now() + 600_000);
  expect(await command("GET", "key")).toBe("1");
  expect(await fieldOf(server, "uptime_in_days")).toBeWithin(364, 366);

  ensureAhead(YEAR_MS);
  await server.kill();
  await (await startServer()).stop(); // sets the clock back, and records how far ahead the directory was
  await server.restart();
  await clock.reset();
  await server.restart();
  expect(clock.now()).toBeLessThanOrEqual(Date.now() + 2000);

  // A later call of `advance` is not undone by an earlier `reset` that has to wait.
  await Promise.all([clock.advance(200), clock.reset(), clock.advance(1000)]);
  expect(-Date.now() + clock.now()).toBeGreaterThan(990);
});

test("a restart after a reset keeps the keys that have not expired", async () => {
  await using server = await startServer();
  ensureAhead(YEAR_MS);
  await clock.reset();
  await server.command("SET", "key", 1, "EX", 3600);
  await server.restart({ keepData: true });
  expect(await server.command("GET", "key")).toBe("1");
});

test("idle times, pauses and deadlines continue across a reset", async () => {
  await using server = await startServer();
  const { command } = server;
  ensureAhead(YEAR_MS);
  await clock.advance(1000); // updates the LRU clock
  const idle = await Client.open(server.port);
  await idle.ok("SET", "key", 1);
  await command("SAVE");
  const popped = command("BLPOP", "nothing", 5);
  await command("CLIENT", "PAUSE", 5000, "WRITE");
  await clock.reset();
  await command("CLIENT", "PAUSE", 1, "WRITE");
  expect(await command("LASTSAVE")).toBeLessThan(Date.now() / 1000 + 2);
  await clock.advance(6000);
  expect(await Promise.all([popped, command("SET", "other", 1)])).toEqual([null, "OK"]);
  expect(await command("OBJECT", "IDLETIME", "key")).toBeWithin(4, 3600);
  expect(await command("CLIENT", "LIST")).toMatch(/ age=\d{1,3} idle=[1-9]\d{0,2} /);
  idle.close();
});

test("a slowed background save ends after a reset", async () => {
  await using server = await startServer({ config: { "rdb-key-save-delay": 1_000_000 } });
  await server.command("MSET", "a", 1, "b", 2);
  ensureAhead(YEAR_MS);
  await server.command("BGSAVE");
  await clock.reset();
  await advanceUntil(async () => (await fieldOf(server, "rdb_bgsave_in_progress")) === 0, "the save ends");
});

test("a cluster keeps its replicas and fails over after a reset", async () => {
  await using cluster = await startCluster({ config: { "cluster-node-timeout": 10_000 } });
  await clock.advance(YEAR_MS);
  await cluster.until("ok");
  await clock.reset();
  expect(await fieldOf(cluster.ownerOf("key"), "lag")).toBeWithin(0, 600);
  await cluster.command("SET", "key", 1, "PXAT", Date.now() + 3_600_000);
  await cluster.until("ok");
  const [master, replica] = [cluster.ownerOf("key"), cluster.replicaOf("key")!];
  expect(await fieldOf(replica, "master_last_io_seconds_ago")).toBeWithin(0, 600);
  await master.kill();
  await advanceUntil(async () => replica.role === "master", "the replica is promoted");
  await master.restart();
  await advanceUntil(async () => master.role === "replica", "the former master is a replica");
  await cluster.until("ok");
  expect(await cluster.command("GET", "key")).toBe("1");
});

test("sentinels do not enter TILT, and fail over after a reset", async () => {
  await using set = await startSentinels({ sentinels: 1, downAfterMs: 20_000 });
  const [sentinel, master] = [set.sentinels[0]!, set.masters[0]!];
  // A stall of this process must not cause TILT. A `steadyMs` that goes back still would.
  await sentinel.command("SENTINEL", "DEBUG", "TILT-TRIGGER", 2 * YEAR_MS);
  await advanceUntil(
    async () => (await fieldOf(sentinel, "sentinel_tilt")) === 0,
    "a TILT from the start ends",
  );
  await clock.advance(5000);
  await clock.reset();
  await clock.advance(200);
  expect(await fieldOf(sentinel, "sentinel_tilt")).toBe(0);
  const fields = (await sentinel.command("SENTINEL", "MASTER", "mymaster")) as string[];
  expect(Number(fields[fields.indexOf("last-ping-reply") + 1])).toBeGreaterThanOrEqual(0);
  await master.kill();
  await clock.advance(20_000);
  await advanceUntil(async () => (await set.command("SET", "key", 1)) === "OK", "the replica is promoted");
});

test.each([-600_000, 600_000])("a sentinel ignores a step of the system's clock by %d ms", async (stepMs) => {
  await using set = await startSentinels({ sentinels: 1, downAfterMs: 300_000 });
  const sentinel = set.sentinels[0]!;
  await sentinel.command("SENTINEL", "DEBUG", "TILT-TRIGGER", 300_000);
  await advanceUntil(
    async () => (await fieldOf(sentinel, "sentinel_tilt")) === 0,
    "a TILT from the start ends",
  );
  const realTime: Time = replaceTime({ wallMs: () => realTime.wallMs() + stepMs });
  try {
    await clock.advance(200);
    expect(await sentinel.command("INFO", "sentinel")).toMatch(/sentinel_tilt:0.*status=ok/s);
  } finally {
    replaceTime(realTime);
  }
});
