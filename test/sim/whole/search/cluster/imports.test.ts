// The target of an atomic slot migration and its replica index the keys before the target owns them.
import { expect } from "bun:test";
import { fullBitmap } from "../../../../../src/base/slot-bitmap.ts";
import { variants } from "../../../../support/repetitions.ts";
import type { Plain } from "../../../../support/resp.ts";
import type { Simulation } from "../../../io/simulation.ts";
import type { Cluster } from "../../cluster.ts";
import { beginAtomicMigration, isFinished } from "../../migrations.ts";
import { keyIn } from "../../scenarios/support/testbed.ts";
import type { Server } from "../../server.ts";
import {
  killAndRestart,
  longScenario,
  newestMigration,
  scenario,
  startCluster,
  untilPromoted,
} from "../../steps.ts";
import { countDocuments, countEntries, slowDownIndexing, untilEntries } from "./indexing.ts";
import { attempt, mastersOf, run } from "./steps.ts";

/** The slots from 0 to this one migrate. */
const LAST_SLOT = 3;
const MOVED = 600;
const OWN = 10;
/** The keys that a search may have to index after the transfer. */
const TOLERATED = 64;
const CREATE =
  "FT.CREATE i SCHEMA n NUMERIC t TEXT t AS tag TAG v VECTOR HNSW 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2";

const movedKey = (n: number): string => keyIn(n % (LAST_SLOT + 1), n);
const ownKey = (n: number): string => keyIn(6000, n);
const vectorOf = (n: number): Uint8Array => new Uint8Array(Float32Array.of(n).buffer);

interface Migration {
  readonly cluster: Cluster;
  readonly source: Server;
  readonly sourceReplica: Server;
  readonly target: Server;
  readonly replica: Server;
  readonly other: Server;
}

async function prepare(sim: Simulation): Promise<Migration> {
  const cluster = await startCluster(sim, { replicas: 1 });
  const [source, target, other] = mastersOf(cluster);
  await run(source, CREATE);
  const write = (server: Server, count: number, keyOf: typeof ownKey, text: string): Promise<unknown> =>
    server
      .connect()
      .pipeline(
        Array.from({ length: count }, (_, n) => ["HSET", keyOf(n), "n", n, "t", text, "v", vectorOf(n)]),
      );
  await write(source, MOVED, movedKey, "common moved");
  await write(target, OWN, ownKey, "common word of the target");
  await cluster.untilHealthy();
  const [sourceReplica, replica] = [cluster.shards[0]![1]!, cluster.shards[1]![1]!];
  return { cluster, source, sourceReplica, target, replica, other };
}

async function begin({ source, target }: Migration): Promise<void> {
  expect(await beginAtomicMigration(source, target, 0, LAST_SLOT)).toBe("OK");
}

/** Begins a migration that the replica keeps from ending. Returns a function that lets the replica continue. */
async function beginAndStall(sim: Simulation, migration: Migration): Promise<() => void> {
  const resume = slowDownIndexing(sim, migration.replica);
  await begin(migration);
  await untilEntries(sim, [migration.target], OWN + MOVED);
  return resume;
}

const stateOf = async (source: Server): Promise<string> => String((await newestMigration(source))["state"]);

/** Returns the final state of the migration. */
async function untilEnded(sim: Simulation, { source }: Migration): Promise<string> {
  await sim.until("the migration has ended", async () => isFinished(await stateOf(source)), 60_000, 20);
  return await stateOf(source);
}

const count = (server: Server, query = "*", name = "i"): Promise<Plain> =>
  attempt(server, `FT.SEARCH ${name} ${query} LIMIT 0 0`);

for (const slow of variants(["target", "replica"] as const, 1))
  scenario(`the transfer waits beyond its timeouts for a slow ${slow}, and searches do not`, async (sim) => {
    const migration = await prepare(sim);
    const { source, sourceReplica, target, replica, other } = migration;
    slowDownIndexing(sim, migration[slow], 250);
    for (const server of [source, sourceReplica]) slowDownIndexing(sim, server);
    const startMs = sim.nowMs;
    await begin(migration);
    for (let isOver = false; !isOver; await sim.sleep(200)) {
      isOver = isFinished(await stateOf(source));
      const askedAtMs = sim.nowMs;
      expect(await count(other)).toEqual([OWN + MOVED]);
      expect(await source.call("HGET", movedKey(0), "n")).toMatch(/^0$|^-MOVED/);
      expect(sim.nowMs - askedAtMs).toBeLessThan(500);
      if (target.node!.layers.base.keys.slots.countInSlot(0, 0) === 0) continue;
      for (const server of [target, replica])
        expect(countEntries(server)).toBeGreaterThanOrEqual(OWN + MOVED - TOLERATED);
    }
    expect(await stateOf(source)).toBe("success");
    expect(sim.nowMs - startMs).toBeGreaterThan(15_000);
    // The searches have left the source's entries to its background task.
    expect(countEntries(source)).toBe(MOVED);
  });

scenario("imported documents affect no result before the transfer, and follow later writes", async (sim) => {
  const migration = await prepare(sim);
  const { source, sourceReplica, target, replica, other } = migration;
  const nearest = [
    "*=>[KNN 20 @v $q]",
    "NOCONTENT",
    "LIMIT",
    0,
    20,
    "PARAMS",
    2,
    "q",
    vectorOf(5),
    "DIALECT",
    2,
  ];
  const observe = async (): Promise<Plain[]> => [
    await countDocuments(other),
    await run(other, "FT.SEARCH i common|word NOCONTENT WITHSCORES LIMIT 0 20"),
    await other.must("FT.SEARCH", "i", ...nearest),
  ];
  const before = await observe();
  const resume = await beginAndStall(sim, migration);
  expect(await observe()).toEqual(before);

  await source.must("DEL", movedKey(0));
  await source.must("SET", movedKey(1), "no hash");
  await source.must("PEXPIRE", movedKey(2), 100);
  await source.must("HSET", movedKey(3), "t", "changed");
  await source.must("HSET", movedKey(MOVED), "t", "changed");
  await untilEntries(sim, [target], OWN + MOVED - 2);
  const { indexes } = target.node!.layers.search;
  for (const slots of [undefined, fullBitmap()])
    expect(indexes.tags("i", 2, { slots, keyPatterns: undefined })).toEqual(["common word of the target"]);
  expect(await run(other, "FT.TAGVALS i tag")).toEqual([
    "changed",
    "common moved",
    "common word of the target",
  ]);
  expect(isFinished(await stateOf(source))).toBeFalse();
  resume();
  expect(await untilEnded(sim, migration)).toBe("success");
  expect([await count(other), await count(other, "changed")]).toEqual([[OWN + MOVED - 2], [2]]);
  await untilEntries(sim, [target, replica], OWN + MOVED - 2);
  await untilEntries(sim, [source, sourceReplica], 0);
});

scenario("DD during an import deletes each document once, and a new index joins the wait", async (sim) => {
  const migration = await prepare(sim);
  const { target, replica, other } = migration;
  const resume = await beginAndStall(sim, migration);
  await run(other, "FT.CREATE j SCHEMA n NUMERIC");
  await run(other, "FT.DROPINDEX i");
  await sim.until("the target has the new entries", () => countEntries(target, "j") === OWN + MOVED);
  expect(await count(other, "*", "j")).toEqual([OWN + MOVED]);
  expect(isFinished(await stateOf(migration.source))).toBeFalse();
  await run(other, "FT.DROPINDEX j DD");
  expect(await untilEnded(sim, migration)).toBe("success");
  resume();
  await migration.cluster.untilHealthy();
  for (const server of [target, replica]) expect(await server.must("DBSIZE")).toBe(0);
});

scenario("a cancelled import leaves no entries, and can be repeated", async (sim) => {
  const migration = await prepare(sim);
  const { source, target, replica, other } = migration;
  const resume = slowDownIndexing(sim, replica, 100);
  await begin(migration);
  await sim.until("the replica has some entries", () => countEntries(replica) > 10 * OWN);
  await run(source, "CLUSTER CANCELSLOTMIGRATIONS");
  resume();
  await untilEntries(sim, [target, replica], OWN);
  await source.must("DEL", movedKey(0));
  await begin(migration);
  expect(await untilEnded(sim, migration)).toBe("success");
  expect(await count(other)).toEqual([OWN + MOVED - 1]);
  await untilEntries(sim, [target, replica], OWN + MOVED - 1);
});

for (const failed of variants(["source", "target"] as const, 1)) {
  const successorOf = (migration: Migration): Server =>
    failed === "source" ? migration.sourceReplica : migration.replica;

  scenario(`a failover of the ${failed} during the import leaves no imported entries`, async (sim) => {
    const migration = await prepare(sim);
    const { target, replica, other } = migration;
    slowDownIndexing(sim, target, 100);
    await begin(migration);
    await untilEntries(sim, [replica], OWN + MOVED);
    migration[failed].kill();
    await untilPromoted(sim, successorOf(migration));
    expect(await count(other)).toEqual([OWN + MOVED]);
    await untilEntries(sim, [replica], OWN);
    expect(await countDocuments(other)).toBe(OWN + MOVED);
  });

  scenario(
    `after a failover of the ${failed} just after the import, nothing is indexed again`,
    async (sim) => {
      const migration = await prepare(sim);
      const { replica, other } = migration;
      await begin(migration);
      expect(await untilEnded(sim, migration)).toBe("success");
      slowDownIndexing(sim, replica);
      migration[failed].kill();
      await untilPromoted(sim, successorOf(migration));
      expect((await replica.info("search"))["search_number_of_active_indexes_indexing"]).toBe("0");
      expect(await count(other)).toEqual([OWN + MOVED]);
    },
  );
}

/** Ways in which indexing cannot finish, with the time for which each may delay the transfer. */
const OBSTACLES: Record<string, [maxMs: number, cause: (sim: Simulation, migration: Migration) => unknown]> =
  {
    "a replica that dies": [5000, (_, { replica }) => replica.kill()],
    "a replica that hangs": [5000, (_, { replica }) => (replica.process!.isPaused = true)],
    "a replica that makes no progress": [25_000, () => {}],
    "a replica without memory": [2000, (_, { replica }) => run(replica, "CONFIG SET maxmemory 1")],
    "a target without memory": [2000, (_, { target }) => run(target, "CONFIG SET maxmemory 1")],
    "a replica that reports nothing": [
      2000,
      (_, { replica }) => (replica.node!.layers.search.maintenance.countImportWork = () => undefined),
    ],
  };

for (const [name, [maxMs, cause]] of Object.entries(OBSTACLES))
  scenario(`the transfer does not wait for ${name}`, async (sim) => {
    const migration = await prepare(sim);
    await beginAndStall(sim, migration);
    await cause(sim, migration);
    const startMs = sim.nowMs;
    expect(await untilEnded(sim, migration)).toBe("success");
    expect(sim.nowMs - startMs).toBeLessThan(maxMs);
    expect(await count(migration.other)).toEqual([OWN + MOVED]);
  });

scenario("writes that outpace indexing do not keep the slots from moving", async (sim) => {
  const migration = await prepare(sim);
  const { source, target, other } = migration;
  const resume = slowDownIndexing(sim, target, 1000);
  await begin(migration);
  let written = 0;
  while (!isFinished(await stateOf(source))) {
    if ((await source.call("HSET", movedKey(MOVED + written), "t", "late")) === 1) written++;
    expect(written).toBeLessThan(600);
    await sim.sleep(50);
  }
  expect(await stateOf(source)).toBe("success");
  resume();
  expect([await count(other), await count(other, "late")]).toEqual([[OWN + MOVED + written], [written]]);
});

scenario(
  "a replica that gets the imported keys in a full sync indexes them before the transfer",
  async (sim) => {
    const migration = await prepare(sim);
    const { target, replica } = migration;
    const resume = slowDownIndexing(sim, target);
    await begin(migration);
    await untilEntries(sim, [replica], OWN + MOVED);
    await killAndRestart(sim, replica);
    await untilEntries(sim, [replica], OWN + MOVED);
    expect(replica.node!.layers.base.keys.databases.size(0)).toBe(OWN);
    resume();
    expect(await untilEnded(sim, migration)).toBe("success");
    await run(replica, "CLUSTER FAILOVER");
    await untilPromoted(sim, replica);
    expect(await count(migration.other)).toEqual([OWN + MOVED]);
  },
);

longScenario(
  "the indexes match the keys through random writes, migrations and cancellations",
  async (sim) => {
    const { cluster, source, target, other } = await prepare(sim);
    const { random } = sim;
    const texts = new Map(Array.from({ length: MOVED }, (_, n) => [movedKey(n), "moved"]));
    const resumes = cluster.servers.map((server) => slowDownIndexing(sim, server, random.pick([1, 5, 20])));
    let [owner, next] = [source, target];
    for (let round = 0; round < 6; round++) {
      await sim.until("the nodes agree", async () => (await cluster.agreementProblem()) === undefined);
      expect(await beginAtomicMigration(owner, next, 0, LAST_SLOT)).toBe("OK");
      while (!isFinished(await stateOf(owner))) {
        const [key, text] = [random.pick([...texts.keys()]), random.pick(["moved", "changed", ""])];
        const reply = await (text === "" ? owner.call("DEL", key) : owner.call("HSET", key, "t", text));
        if (typeof reply === "number") texts.set(key, text);
        if (random.unit() < 0.02) void (await owner.call("CLUSTER", "CANCELSLOTMIGRATIONS"));
        await sim.sleep(20 * random.unit());
      }
      if ((await stateOf(owner)) === "success") [owner, next] = [next, owner];
      for (const text of ["moved", "changed"])
        expect(await count(other, text)).toEqual([
          [...texts.values()].filter((each) => each === text).length,
        ]);
    }
    for (const resume of resumes) resume();
    await cluster.untilHealthy();
    for (const server of cluster.servers)
      await untilEntries(sim, [server], Number(await server.must("DBSIZE")));
  },
);
