// A pinned database follows its slot through atomic migrations.
import { expect } from "bun:test";
import { Export } from "./support/atomic-migration.ts";
import { fill, moveDatabase, pinned, run, select, SLOT, totalKeys } from "./support/pinned.ts";
import { bedScenario, DURABLE, keyIn } from "./support/testbed.ts";

const MOVED = expect.stringMatching(/^-MOVED/);

bedScenario(
  "a database moves with its changes, to replicas and files too",
  pinned([1, 1, 0], DURABLE),
  async (bed) => {
    const [source, shared] = [await select(bed, "m0"), keyIn(SLOT, "")];
    await fill(source, 500);
    await source.must(
      "RPUSH",
      "large",
      ...Array.from({ length: 4000 }, (_, n) => Bun.SHA256.hash(`${n}`, "hex")),
    );
    await (await select(bed, "m0", 4)).must("SET", shared, "stays");
    await bed.must("m0", `SET ${shared} sharded`);
    const popped = (await select(bed, "m0")).call("BLPOP", "x", "y", 0);
    const migration = await Export.start(bed, "m0", "m1", [SLOT]);
    await bed.until(() => migration.job.phase === "streaming", 1000);
    expect(
      await run(
        source,
        `MULTI, SET ${shared} pinned, COPY key:1 copy DB 1, EXEC, MOVE key:2 4, SELECT 0, APPEND ${shared} !`,
      ),
    ).toContainEqual(expect.stringMatching(/^-TRYAGAIN/));
    expect((await migration.result()).phase).toBe("done");
    expect(await popped).toEqual(MOVED);
    const counts = (): string => ["m0", "r0a", "m1", "r1a"].map((name) => totalKeys(bed, name)).join();
    await bed.until(() => counts() === "1,1,504,504", 5000);
    for (const name of bed.names) await bed.must(name, "DEBUG LOADAOF");
    expect(counts()).toBe("1,1,504,504");
    bed.kill("m1");
    await bed.until(() => bed.ownerOf(SLOT) === "r1a" && bed.state("r1a").ok, 20_000);
    const replies = await run(
      await select(bed, "r1a"),
      `MGET ${shared} copy, LLEN large, SELECT 0, GET ${shared}`,
    );
    expect(replies).toEqual([["pinned", "1"], 4000, "OK", "sharded!"]);
  },
);

bedScenario(
  "FLUSHDB and SWAPDB during a move affect only their databases",
  pinned([0, 1, 0]),
  async (bed) => {
    const source = await select(bed, "m0");
    await fill(source, 10);
    await bed.fill("m0", SLOT, 3);
    const migration = await Export.start(bed, "m0", "m1", [SLOT]);
    await bed.until(() => migration.job.phase === "streaming", 1000);
    expect(await run(source, "FLUSHDB, SET a 1, SWAPDB 4 8, SELECT 4, FLUSHDB")).toEqual(Array(5).fill("OK"));
    expect((await migration.result()).phase).toBe("done");
    await bed.until(() => totalKeys(bed, "r1a") === 4, 1000);
    expect(await run(await select(bed, "m1"), "KEYS *, SELECT 0, DBSIZE")).toEqual([["a"], "OK", 3]);
  },
);

bedScenario("a move fails WATCH and invalidates cached keys", pinned([0, 0, 0]), async (bed) => {
  const [watcher, other, cache] = [await select(bed, "m0"), await select(bed, "m0"), await select(bed, "m0")];
  await watcher.mustAll([
    ["SET", "a", 1],
    ["WATCH", "a"],
  ]);
  await other.must("WATCH", "missing");
  await cache.mustAll([
    ["HELLO", 3],
    ["CLIENT", "TRACKING", "ON"],
    ["GET", "a"],
  ]);
  await moveDatabase(bed, "m0", "m1");
  await bed.until(() => cache.pushes.length > 0, 1000);
  expect(cache.pushes).toEqual([["invalidate", ["a"]]]);
  expect(await run(other, "SELECT 4, MULTI, SET x 1, EXEC")).toEqual(["OK", "OK", "QUEUED", null]);
  await moveDatabase(bed, "m1", "m0");
  expect(await run(watcher, "MULTI, INCR a, EXEC, GET a")).toEqual(["OK", "QUEUED", null, "1"]);
});

bedScenario("a target without the directive gets only an empty database", pinned([0, 0, 0]), async (bed) => {
  await bed.must("m1", "CONFIG SET cluster-pinned-databases no");
  const source = await select(bed, "m0");
  const migration = await Export.start(bed, "m0", "m1", [SLOT]);
  await bed.until(() => migration.job.phase === "streaming", 1000);
  await fill(source, 1);
  const cause = /pinned database 1, which the target cannot store/;
  expect((await migration.result()).message).toMatch(cause);
  expect(await bed.call("m0", `CLUSTER MIGRATESLOTS SLOTSRANGE ${SLOT} ${SLOT} NODE $m1`)).toMatch(cause);
  expect(await run(source, "DBSIZE, FLUSHDB")).toEqual([1, "OK"]);
  await moveDatabase(bed, "m0", "m1");
});

bedScenario(
  "a full target evicts from its pinned database for an import",
  pinned([0, 0, 0], { "maxmemory-policy": "volatile-lru" }),
  async (bed) => {
    const write = async (name: string, database: number, count: number) =>
      (await select(bed, name, database)).mustAll(
        Array.from({ length: count }, (_, n) => ["SET", n, "x".repeat(8000), "EX", 9999]),
      );
    await write("m0", 1, 200);
    await write("m1", 2, 800);
    await bed.must(
      "m1",
      `CONFIG SET maxmemory ${bed.server("m1").node!.layers.base.memory.usedBytes + 100_000}`,
    );
    await moveDatabase(bed, "m0", "m1");
    expect(await (await select(bed, "m1", 2)).call("DBSIZE")).toBeLessThan(800);
  },
);

bedScenario(
  "a power failure does not bring back a database that only passed through a shard",
  { ...pinned([0, 1, 0], { appendonly: "yes", appendfsync: "no", "cluster-fast-fail": "yes" }), delayMs: 1 },
  async (bed) => {
    await fill(await select(bed, "m0"), 5);
    // Without its master's heartbeats, the replica never learns that the import is complete.
    bed.delayBus("m1", "r1a", 900);
    await (await Export.start(bed, "m0", "m1", [SLOT])).result();
    await bed.must("r1a", "BGREWRITEAOF");
    await bed.sim.sleep(300);
    await (await Export.start(bed, "m1", "m2", [SLOT])).result();
    await bed.until(() => totalKeys(bed, "r1a") === 0, 500);
    bed.kill("m1");
    await bed.must("r1a", "CLUSTER FAILOVER TAKEOVER");
    bed.server("r1a").losePower();
    bed.restart("r1a");
    await bed.sim.sleep(5000);
    expect([bed.openSlots(), totalKeys(bed, "r1a")]).toEqual([[], 0]);
  },
);
