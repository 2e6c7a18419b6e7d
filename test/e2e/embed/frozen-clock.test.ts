// Tests `clock.freeze()` and `clock.follow()`: keys see the fake time, while timeouts and heartbeats keep running.
import { afterAll, afterEach, describe, expect, jest, test } from "bun:test";
import { type NodeHandle, startCluster, startServer } from "../../../src/embed/index.ts";
import { clock } from "../../../src/embed/nodes/clock.ts";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDir } from "../../support/temp.ts";

const HOUR_MS = 3_600_000;
const scope = fileScope();

afterEach(async () => {
  jest.useRealTimers();
  await clock.reset();
});
afterAll(async () => await (await startServer()).stop()); // a start without running nodes also resets `steadyMs`

const untilInfo = (node: NodeHandle, text: string): Promise<unknown> =>
  eventually(async () => String(await node.command("INFO")).includes(text), `INFO has ${text}`);

test("only an advance moves a frozen clock, and blocking commands time out in real time", async () => {
  await using server = await startServer();
  const { command } = server;
  void clock.freeze();
  const frozenMs = clock.now();
  await command("SET", "key", 1, "PX", 10);
  expect(await command("BLPOP", "list", 0.02)).toBeNull();
  expect(await command("EVAL", "for i = 1, 1e6 do end return redis.call('PTTL', 'key')", 0)).toBe(10);
  await clock.advance(10);
  expect([clock.now(), await command("PTTL", "key")]).toEqual([frozenMs + 10, 0]);
  await clock.advance(1);
  expect(await command("GET", "key")).toBeNull();
});

test("calls take effect in order, and a reset or a first start returns to real time", async () => {
  void clock.follow(() => 5);
  void clock.freeze();
  expect(clock.now()).toBe(5);
  await Promise.all([clock.advance(300), clock.reset(), clock.follow(() => 7), clock.advance(200)]);
  expect(clock.now()).toBe(207);
  const beforeMs = Date.now();
  await using server = await startServer();
  expect(server.clock.now()).toBeGreaterThanOrEqual(beforeMs);
  await Promise.all([clock.advance(200), clock.follow(() => 7), clock.reset()]);
  expect(clock.now()).toBeGreaterThanOrEqual(beforeMs);
});

test("fake timers that are installed later expire keys", async () => {
  await using server = await startServer();
  await clock.follow();
  jest.useFakeTimers();
  await server.command("SET", "key", 1, "PX", 50);
  jest.advanceTimersByTime(20);
  expect(await server.command("PTTL", "key")).toBe(30);
  jest.advanceTimersByTime(31);
  expect(await server.command("GET", "key")).toBeNull();
});

test("an invalid time leaves the last valid time in place", async () => {
  await using server = await startServer();
  let read = (): unknown => 1500.75;
  await clock.follow(() => read() as number);
  const invalid = [NaN, -1, Infinity, 2 ** 46, "7", 7n, null].map((value) => () => value);
  for (read of [read, ...invalid, () => JSON.parse("{"), clock.now])
    expect(await server.command("TIME")).toEqual(["1", "500000"]);
  await expect(clock.follow(5 as never)).rejects.toThrow("a function");
});

test("a jump past a claim and its timeout serves the blocked client", async () => {
  await using server = await startServer();
  const readGroup = (...options: (string | number)[]) =>
    server.command("XREADGROUP", "GROUP", "group", "ada", ...options, "STREAMS", "stream", ">");
  let ms = HOUR_MS;
  await clock.follow(() => ms);
  await server.command("XADD", "stream", "*", "a", 1);
  await server.command("XGROUP", "CREATE", "stream", "group", 0);
  await readGroup();
  for (let i = 0; i < 5; i++) {
    const claimed = readGroup("BLOCK", HOUR_MS, "CLAIM", HOUR_MS / 2);
    await untilInfo(server, "blocked_clients:1");
    ms += 2 * HOUR_MS;
    expect(await claimed).not.toBeNull();
  }
});

test("a key that has expired in followed time does not return at the next start", async () => {
  const dir = tempDir(scope);
  const first = await startServer({ dir });
  await first.command("SET", "key", 1, "PX", HOUR_MS);
  await first.command("SAVE");
  await clock.follow(() => Date.now() + 2 * HOUR_MS);
  await first.kill();
  await first.stop();
  await using second = await startServer({ dir });
  expect(await second.command("GET", "key")).toBeNull();
});

describe.each([0, Date.UTC(2300, 0)])("from the time %d", (startMs) => {
  test("keys, fields, streams and scripts follow jumps in both directions", async () => {
    await using server = await startServer();
    const { command } = server;
    let ms = startMs;
    await clock.follow(() => ms);
    await command("SET", "key", 1, "PX", 100);
    await command("HSETEX", "hash", "PX", 100, "FIELDS", 1, "a", 1);
    expect(await command("XADD", "stream", "*", "a", 1)).toBe(ms === 0 ? "0-1" : `${ms}-0`);
    await command("XGROUP", "CREATE", "stream", "group", 0);
    await command("XREADGROUP", "GROUP", "group", "ada", "STREAMS", "stream", ">");
    for (const passedMs of [0, 70, 30]) {
      ms = startMs + passedMs;
      expect(await command("PTTL", "key")).toBe(100 - passedMs);
      expect(await command("HPTTL", "hash", "FIELDS", 1, "a")).toEqual([100 - passedMs]);
      expect(await command("XPENDING", "stream", "group", "-", "+", 1)).toEqual([
        [expect.any(String), "ada", passedMs, 1],
      ]);
      expect(await command("EVAL", "return redis.call('TIME')", 0)).toEqual([
        `${startMs / 1000}`,
        `${passedMs * 1000}`,
      ]);
    }
  });

  test("a TTL of 0 deletes at once", async () => {
    await using server = await startServer();
    await clock.follow(() => startMs);
    for (const request of [
      "PEXPIRE key 0",
      "EXPIRE key -1",
      "HPEXPIRE key 0 FIELDS 1 a",
      "HGETEX key PX 0 FIELDS 1 a",
      "HSETEX key PX 0 FIELDS 1 a 2",
    ]) {
      const [name, ...args] = request.split(" ");
      await server.command("HSET", "key", "a", 1);
      await server.command(name!, ...args);
      expect([request, await server.command("EXISTS", "key")]).toEqual([request, 0]);
    }
  });

  test("a jump ends blocking commands and expires keys on an idle node", async () => {
    await using server = await startServer();
    let ms = startMs;
    await clock.follow(() => ms);
    expect(await server.command("BLPOP", "list", 0.01)).toBeNull();
    await server.command("SET", "key", 1, "PX", HOUR_MS / 2);
    const [due, ...others] = [3600, 3601, 0].map((seconds) => server.command("BLPOP", "list", seconds));
    await untilInfo(server, "blocked_clients:3");
    await clock.advance(3000); // the node becomes idle
    ms += HOUR_MS - 3000;
    expect(await due).toBeNull();
    await untilInfo(server, "expired_keys:1");
    await server.command("RPUSH", "list", "a", "b");
    expect(await Promise.all(others)).not.toContain(null);
  });

  test.each(["no", "yes"])("a restart and a restore keep TTLs, with appendonly %s", async (appendonly) => {
    await using server = await startServer({ config: { appendonly } });
    const { command } = server;
    await clock.follow(() => startMs);
    await command("SET", "key", 1, "PX", 5);
    await command("HSETEX", "hash", "PX", 5, "FIELDS", 1, "a", 1);
    const snapshot = await server.snapshot();
    for (const reload of [() => server.restart({ keepData: true }), () => server.restore(snapshot)]) {
      await reload();
      expect([await command("PTTL", "key"), await command("HPTTL", "hash", "FIELDS", 1, "a")]).toEqual([
        5,
        [5],
      ]);
    }
  });

  test("a cluster fails over and keeps TTLs", async () => {
    await using cluster = await startCluster({ config: { "cluster-node-timeout": 10_000 } });
    await clock.follow(() => startMs);
    await cluster.command("SET", "key", 1, "PX", 100 * HOUR_MS);
    await cluster.until("ok");
    const replica = cluster.replicaOf("key")!;
    await untilInfo(replica, "keys=1");
    await cluster.ownerOf("key").kill();
    await eventually(async () => {
      await clock.advance(1000);
      return replica.role === "master";
    }, "the replica is promoted");
    await cluster.until("failed over");
    expect(await cluster.command("PTTL", "key")).toBe(startMs + 100 * HOUR_MS - clock.now());
  });
});
