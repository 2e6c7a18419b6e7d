// Only one server acknowledges writes, and the lease passes to the next server without a deadlock or a loss.
import { expect } from "bun:test";
import { LEASE_KEY } from "../../../../src/bucket/layout.ts";
import { NO_REPLY } from "../connection.ts";
import { GATE, shutDown, startLongScript, untilLogged, whilePaused } from "../steps.ts";
import { bucketScenario, HELD, LEASE_MS, setAndSync } from "./testbed.ts";

const WAITING = "Waiting for the server on";

for (const [mode, directives] of Object.entries({ asynchronous: {}, held: HELD }))
  for (const isSuspended of [false, true])
    bucketScenario(
      `${mode} replies: a ${isSuspended ? "suspended" : "frozen"} writer acknowledges nothing after a takeover`,
      async (bed, sim) => {
        const old = await bed.start(bed.add(directives));
        await setAndSync(old, "a", "old");
        const [client, pausedAtMs] = [old.connect(), sim.nowMs];
        await client.must("PING");
        const { reply, next } = await whilePaused(old, async () => {
          const pending = client.call("SET", "a", "stale");
          const successor = await bed.start(bed.add(directives));
          await setAndSync(successor, "b", "new");
          if (isSuspended) old.process!.suspendedMs = sim.nowMs - pausedAtMs - 10;
          return { reply: pending, next: successor };
        });
        expect(await reply).not.toBe("OK");
        await untilLogged(sim, old, WAITING);
        expect(await bed.restored("a", "b")).toEqual(["old", "new"]);
        await shutDown(sim, next);
        expect(await (await bed.start(old)).must("MGET", "a", "b")).toEqual(["old", "new"]);
      },
    );

bucketScenario("a writer that was frozen for longer than the retention cannot append", async (bed, sim) => {
  const directives = { "bucket-retention": 1 };
  const old = await bed.start(bed.add(directives));
  await setAndSync(old, "a", 1);
  await old.must("SET", "unshipped", 1);
  const history = await whilePaused(old, async () => {
    const next = await bed.start(bed.add(directives));
    await setAndSync(next, "a", 2);
    await sim.sleep(10_000);
    return bed.history;
  });
  await sim.until("the old server has given up", () => old.startError !== undefined);
  expect(old.startError).toContain("have diverged");
  expect(bed.history).toEqual(history);
});

bucketScenario(
  "a start that was frozen does not take a deleted entry's name for the end of the log",
  async (bed, sim) => {
    const directives = { "bucket-retention": 1 };
    const frozen = await bed.start(bed.add(directives));
    await shutDown(sim, frozen);
    const old = await bed.start(bed.add(directives));
    let fenceKey: string | undefined;
    // Neither server can renew its lease. The old server's last entry takes the name of the other's fence.
    bed.bucket.beforeRequest = (operation, key, sender) => {
      const isFirstFence = sender === frozen.process && operation === "put" && key !== LEASE_KEY && !fenceKey;
      if (isFirstFence) [fenceKey, sender.isPaused] = [key, true];
      old.route.failureRate = key === LEASE_KEY || fenceKey === undefined ? 1 : 0;
      frozen.route.failureRate = isFirstFence || (key === LEASE_KEY && fenceKey !== undefined) ? 1 : 0;
    };
    await old.must("SET", "a", 1);
    frozen.start();
    await sim.until("the name is taken", () => bed.bucket.objects.has(fenceKey ?? ""));
    old.kill();
    await setAndSync(await bed.start(bed.add(directives)), "b", 2);
    await sim.until("the entry is deleted", () => !bed.bucket.objects.has(fenceKey!));
    frozen.process!.isPaused = false;
    expect(await bed.failToStart(frozen)).toContain("503 SlowDown");
    expect(await bed.restored("a", "b")).toEqual(["1", "2"]);
  },
);

for (const isHistoryDeleted of [false, true])
  bucketScenario(
    `a restore that was frozen reports the takeover${isHistoryDeleted ? ", and not deleted history as damage" : " before it serves old data"}`,
    async (bed, sim) => {
      const directives = { "bucket-retention": isHistoryDeleted ? 1 : 3600 };
      const old = await bed.start(bed.add(directives));
      await old.must("SET", "a", 1);
      await shutDown(sim, old);
      const entryKey = bed.bucket.keys("log/").at(-1)!;
      const frozen = bed.add(directives);
      bed.bucket.beforeRequest = (operation, key, sender) => {
        if (sender !== frozen.process || operation !== "get" || !key.startsWith("snapshots/")) return;
        sender.isPaused = true;
        bed.bucket.beforeRequest = () => {};
      };
      frozen.start();
      await sim.until("the restore is frozen", () => frozen.process!.isPaused);
      await setAndSync(await bed.start(bed.add(directives)), "b", 2);
      if (isHistoryDeleted) await sim.until("the entry is deleted", () => !bed.bucket.objects.has(entryKey));
      frozen.process!.isPaused = false;
      expect(await bed.failToStart(frozen)).toContain("another server has taken over");
    },
  );

bucketScenario(
  "a writer that is cut off stops acknowledging before the next one starts",
  async (bed, sim) => {
    const old = await bed.start();
    old.route.isCut = true;
    const next = bed.add().start();
    let acknowledgedAtMs = 0;
    const client = old.connect();
    const lastWrite = (async () => {
      while (typeof (await client.call("INCR", "counter")) === "number") {
        acknowledgedAtMs = sim.nowMs;
        await sim.sleep(10);
      }
    })();
    await bed.start(next);
    const startedAtMs = sim.nowMs;
    await lastWrite;
    expect(acknowledgedAtMs).toBeWithin(LEASE_MS / 2, startedAtMs);
  },
);

bucketScenario(
  "a takeover loses no write, and the old server returns when the new one stops",
  async (bed, sim) => {
    const directives = { "bucket-lease-time": 20_000 };
    const old = await bed.start(bed.add(directives));
    const client = old.connect();
    let acknowledged = 0;
    const writing = (async () => {
      for (; typeof (await client.call("INCR", "counter")) === "number"; acknowledged++) await sim.sleep(20);
    })();
    const fromMs = sim.nowMs;
    const next = await bed.start(bed.add(directives));
    expect(sim.nowMs - fromMs).toBeLessThan(6000);
    await writing;
    expect(await next.must("GET", "counter")).toBe(String(acknowledged));

    await sim.sleep(30_000);
    expect([old.isRunning, old.isServing, next.starts]).toEqual([true, false, 1]);
    await next.must("INCR", "counter");
    await shutDown(sim, next);
    await sim.until("the standby serves", () => old.isServing, 2000);
    expect(await old.must("GET", "counter")).toBe(String(acknowledged + 1));
  },
);

bucketScenario("a replaced server does not log that the bucket works again", async (bed, sim) => {
  const old = await bed.start();
  await sim.sleep(500);
  old.route.failureRate = 1;
  await untilLogged(sim, old, "writes are refused");
  await bed.start();
  bed.bucket.heal();
  await untilLogged(sim, old, WAITING);
  expect(sim.lines.filter((line) => line.endsWith("redis works again"))).toEqual([]);
});

const LONG_SCRIPT = `redis.call('INCR', 'b') ${GATE} return redis.call('INCR', 'b')`;

bucketScenario("a takeover ships a script that ends while the last entry is on its way", async (bed, sim) => {
  const old = await bed.start();
  let failsFrom = "log/";
  const attempted: string[] = [];
  bed.bucket.beforeRequest = (_operation, key) => {
    old.route.failureRate = key.startsWith("log/") && key > failsFrom ? 1 : 0;
    if (old.route.failureRate > 0) attempted.push(key);
  };
  await old.must("SET", "a", 1);
  const script = await startLongScript(sim, old, LONG_SCRIPT);
  const next = bed.add().start();
  await untilLogged(sim, old, "Handing");
  expect(await script.finish()).toBe(2);
  failsFrom = attempted[0]!;
  await sim.until("the script's entry has failed", () => attempted.at(-1)! > failsFrom || !old.isServing);
  await sim.sleep(100);
  failsFrom = "m";
  expect(await (await bed.start(next)).must("MGET", "a", "b")).toEqual(["1", "2"]);
});

bucketScenario(
  "a script that ends while the lease is being released is not acknowledged",
  async (bed, sim) => {
    const server = await bed.start(bed.add({ "bucket-lease-time": 20_000 }));
    const script = await startLongScript(sim, server, LONG_SCRIPT);
    bed.bucket.beforeRequest = (_operation, key) => void (server.route.isCut ||= key === LEASE_KEY);
    await sim.until("a renewal is on its way", () => server.route.isCut);
    void server.connect().call("SHUTDOWN", "NOSAVE");
    await untilLogged(sim, server, "ready to exit");
    expect(await script.finish()).toBe(NO_REPLY);
  },
);

bucketScenario("with bucket-takeover no, a server waits until the writer stops", async (bed, sim) => {
  const old = await bed.start();
  const next = bed.add({ "bucket-takeover": "no" }).start();
  await sim.sleep(5 * LEASE_MS);
  await old.must("SET", "a", 1);
  expect([old.starts, next.isRunning, next.isServing]).toEqual([1, true, false]);
  await shutDown(sim, old);
  expect(await (await bed.start(next)).must("GET", "a")).toBe("1");
});

bucketScenario("a server that gives up waiting names the writer", async (bed) => {
  await bed.start();
  const next = bed.add({ "bucket-takeover": "no" });
  next.timeoutMs = 3000;
  expect(await bed.failToStart(next)).toContain(
    "the server on n1 has not released s3://simulated/redis within 3 s",
  );
});

bucketScenario("the writer returns if the server that asked for a takeover has died", async (bed, sim) => {
  const old = await bed.start();
  await old.must("SET", "a", 1);
  const next = bed.add().start();
  bed.bucket.onPut = (_key, _bytes, sender) => void (sender === next.process && next.kill());
  await sim.until("the writer has handed over", () => old.starts === 2);
  await sim.until("the writer has returned", () => old.isServing, LEASE_MS + 1000);
  expect(await old.must("INCR", "a")).toBe(2);
  await sim.sleep(3 * LEASE_MS);
  expect(old.starts).toBe(2);
});

bucketScenario(
  "a killed server restarts at once, and another waits for the lease's expiry",
  async (bed, sim) => {
    const directives = { "bucket-lease-time": 20_000 };
    const server = await bed.start(bed.add(directives));
    const fromMs = sim.nowMs;
    server.kill();
    await bed.start(server);
    expect(sim.nowMs - fromMs).toBeLessThan(1000);
    server.kill();
    await bed.start(bed.add(directives));
    expect(sim.nowMs - fromMs).toBeWithin(20_000, 22_000);
  },
);

bucketScenario("a store that ignores conditional writes is refused", async (bed) => {
  bed.bucket.ignoresConditions = true;
  expect(await bed.failToStart()).toContain("ignores conditional writes");
  expect(bed.history).toEqual([]);
});

bucketScenario("the writer recreates a deleted lease, and reports it", async (bed, sim) => {
  const server = await bed.start();
  await setAndSync(server, "a", 1);
  bed.bucket.objects.delete(LEASE_KEY);
  await sim.until("a snapshot is uploaded", () => bed.bucket.keys("snapshots/").length === 2);
  expect(server.errors).toEqual([expect.stringContaining("the lease in s3://simulated/redis was deleted")]);
  await setAndSync(server, "b", 2);
  expect(await bed.restored("a", "b")).toEqual(["1", "2"]);
});

bucketScenario("the writer refills a bucket that was emptied", async (bed, sim) => {
  const server = await bed.start();
  await setAndSync(server, "a", 1);
  bed.bucket.objects.clear();
  await sim.until("a snapshot is uploaded", () => bed.bucket.keys("snapshots/").length === 1);
  await setAndSync(server, "b", 2);
  await shutDown(sim, server);
  await shutDown(sim, await bed.start(server));
  expect(await bed.restored("a", "b")).toEqual(["1", "2"]);
});

bucketScenario("a server that starts after the lease was deleted fences the writer", async (bed) => {
  const old = await bed.start(bed.add({ ...HELD, "bucket-lease-time": 20_000 }));
  await old.must("SET", "a", 1);
  bed.bucket.objects.delete(LEASE_KEY);
  const next = await bed.start();
  expect(await old.call("SET", "a", 2)).not.toBe("OK");
  expect(await next.must("GET", "a")).toBe("1");
  expect(await bed.restored("a")).toEqual(["1"]);
});
