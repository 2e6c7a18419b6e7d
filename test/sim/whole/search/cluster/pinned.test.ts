// The search indexes of a pinned database stay with its keys. With three masters, m0 starts as the owner of database 1.
import { expect } from "bun:test";
import { importingDatabase } from "../../../../../src/engine/keyspace/staging.ts";
import type { Plain } from "../../../../support/resp.ts";
import { keysOf } from "../../../../support/search/bare-node.ts";
import type { Connection } from "../../connection.ts";
import { Export } from "../../scenarios/support/atomic-migration.ts";
import { moveDatabase, pinned, run, select, SLOT } from "../../scenarios/support/pinned.ts";
import { bedScenario, DURABLE, type Testbed } from "../../scenarios/support/testbed.ts";
import { slowDownIndexing } from "./indexing.ts";
import { CREATE, SEARCH } from "./steps.ts";

const MOVED = expect.stringMatching(new RegExp(`^-MOVED ${SLOT} `));

const ask = async (connection: Connection, lines: string): Promise<Plain> =>
  (await run(connection, lines)).at(-1)!;

const askOn = async (bed: Testbed, name: string, lines: string): Promise<Plain> =>
  ask(await select(bed, name), lines);

const write = (connection: Connection, count: number) =>
  connection.mustAll(Array.from({ length: count }, (_, n) => ["HSET", `d:${n}`, "n", n]));

/** Returns a connection to database 1, which has the index `i`. */
async function withIndex(bed: Testbed, documents: number): Promise<Connection> {
  const connection = await select(bed, "m0");
  await connection.must(...CREATE.split(" "));
  await write(connection, documents);
  return connection;
}

/** Returns the running nodes that have a definition outside database 0, a staged one included. */
const withDefinitions = (bed: Testbed): string[] =>
  bed.running
    .filter((name) => bed.server(name).node!.layers.base.catalogs.databases.some((each) => each > 0))
    .toSorted();

const untilOnlyOn = (bed: Testbed, ...names: string[]) =>
  bed.until(() => withDefinitions(bed).join() === names.join(), 5000);

async function startStreaming(bed: Testbed): Promise<Export> {
  const migration = await Export.start(bed, "m0", "m1", [SLOT]);
  await bed.until(() => migration.job.phase === "streaming", 1000);
  return migration;
}

async function failOver(bed: Testbed, master: string, replica: string): Promise<void> {
  await bed.cluster.untilHealthy();
  bed.kill(master);
  await bed.until(() => bed.ownerOf(SLOT) === replica && bed.state(replica).ok, 20_000);
}

/** Makes a master see its replicas as Redis. */
function unpinReplicas(bed: Testbed, name: string): void {
  for (const link of bed.server(name).node!.replication.master.replicas) link.pinnedDatabases = 0;
  bed.server(name).node!.replication.master.onPinningChanged();
}

bedScenario(
  "only the owner answers, also while another shard is down",
  pinned([1, 0, 0], { "cluster-require-full-coverage": "no" }),
  async (bed) => {
    const owner = await withIndex(bed, 2);
    await bed.must("m0", "FT.CREATE shared SCHEMA n NUMERIC");
    for (const line of [CREATE, SEARCH, "FT._LIST", "FT.INFO i", "FT.DROPINDEX i", "FT.CURSOR READ i 1"])
      for (const name of ["m1", "r0a"]) expect(await askOn(bed, name, line)).toEqual(MOVED);
    await untilOnlyOn(bed, "m0", "r0a");
    expect(await askOn(bed, "r0a", "READONLY, FT.SEARCH i * LIMIT 0 0")).toEqual([2]);
    bed.kill("m1");
    expect(
      await run(
        owner,
        "FT.SEARCH i * LIMIT 0 0, FT.SEARCH j *, FT._LIST, FT.INFO shared, FT.DROPINDEX shared",
      ),
    ).toEqual([
      [2],
      expect.stringMatching("no such index"),
      ["i"],
      expect.stringMatching(/no such index.* SELECT 0/),
      "-Unknown Index name",
    ]);
    expect(
      await ask(
        owner,
        "MULTI, FT.ALTER i SCHEMA ADD t TAG, HSET d:0 t a, FT.SEARCH i @t:{a} NOCONTENT, EXEC",
      ),
    ).toEqual(["OK", 1, [1, "d:0"]]);
  },
);

bedScenario("database 0 and a pinned database share an index name", pinned([0, 0, 0]), async (bed) => {
  await bed.must("m2", CREATE);
  await bed.must("m2", "HSET a n 1");
  const owner = await select(bed, "m0");
  expect(await ask(owner, SEARCH)).toEqual([1, "a"]);
  await withIndex(bed, 1);
  expect([await ask(owner, SEARCH), await bed.must("m0", SEARCH)]).toEqual([
    [1, "d:0"],
    [1, "a"],
  ]);
  await bed.must("m0", "FLUSHDB");
  expect(await ask(owner, SEARCH)).toEqual([1, "d:0"]);
  await bed.must("m0", CREATE);
  expect(await run(owner, "FLUSHDB, FT._LIST, SELECT 0, FT._LIST")).toEqual(["OK", [], "OK", ["i"]]);
});

bedScenario(
  "the indexes move with their changes, to replicas and files too",
  pinned([1, 1, 0], DURABLE),
  async (bed) => {
    const source = await withIndex(bed, 100);
    await run(source, "FT.CREATE dropped SCHEMA n NUMERIC");
    const migration = await startStreaming(bed);
    const changes =
      "FT.DROPINDEX dropped, FT.CREATE late SCHEMA t TAG, FT.ALTER i SCHEMA ADD t TAG, HSET d:0 t a";
    expect(await run(source, `MULTI, ${changes}, DEL d:1, EXEC`)).toContainEqual(["OK", "OK", "OK", 1, 1]);
    expect((await migration.result()).phase).toBe("done");
    await untilOnlyOn(bed, "m1", "r1a");
    const expectIndexes = async (name: string): Promise<void> => {
      const queries =
        "FT._LIST, FT.SEARCH i * LIMIT 0 0, FT.SEARCH i @t:{a} NOCONTENT, FT.SEARCH late * LIMIT 0 0";
      expect(await run(await select(bed, name), queries)).toEqual([["late", "i"], [99], [1, "d:0"], [99]]);
    };
    await expectIndexes("m1");
    for (const name of bed.names) await bed.must(name, "DEBUG LOADAOF");
    expect(withDefinitions(bed)).toEqual(["m1", "r1a"]);
    await expectIndexes("m1");
    await bed.forceFullSync("r1a");
    await bed.untilSynced("r1a", 20_000);
    await bed.must("r1a", "BGREWRITEAOF");
    await bed.sim.sleep(300);
    await bed.must("r1a", "DEBUG LOADAOF");
    await failOver(bed, "m1", "r1a");
    await expectIndexes("r1a");
  },
);

bedScenario("the target builds the index before it takes the database", pinned([0, 1, 0]), async (bed) => {
  const source = await withIndex(bed, 600);
  slowDownIndexing(bed.sim, bed.server("m1"), 10);
  const migration = await startStreaming(bed);
  const { maintenance } = bed.server("m1").node!.layers.search;
  await bed.until(() => maintenance.countImportWork()! < 400, 1000);
  await source.mustAll(Array.from({ length: 300 }, (_, n) => ["DEL", `d:${2 * n}`]));
  const [staged] = maintenance.all();
  const { entries } = staged!;
  expect((await migration.result()).phase).toBe("done");
  expect(await askOn(bed, "m1", "FT.SEARCH i * LIMIT 0 0")).toEqual([300]);
  expect(maintenance.get("i", 1)!.entries).toBe(entries!);
});

bedScenario(
  "an index without keys moves, and does not return after its drop",
  pinned([1, 1, 0]),
  async (bed) => {
    await withIndex(bed, 0);
    expect(await bed.call("m0", `CLUSTER SETSLOT ${SLOT} MIGRATING $m1`)).toMatch("only an atomic migration");
    expect(await bed.call("m0", "CONFIG SET cluster-pinned-databases no")).toMatch(
      "database 1 has search indexes",
    );
    await moveDatabase(bed, "m0", "m1");
    await untilOnlyOn(bed, "m1", "r1a");
    expect(await askOn(bed, "m1", "FT.DROPINDEX i")).toBe("OK");
    await moveDatabase(bed, "m1", "m0");
    expect([await askOn(bed, "m0", "FT._LIST"), withDefinitions(bed)]).toEqual([[], []]);
  },
);

bedScenario(
  "a replica that syncs during a move gets the arriving indexes",
  pinned([0, 1, 0], DURABLE),
  async (bed) => {
    await withIndex(bed, 200);
    const resumeIndexing = slowDownIndexing(bed.sim, bed.server("m1"));
    const migration = await startStreaming(bed);
    await untilOnlyOn(bed, "m0", "m1", "r1a");
    await bed.must("m1", "BGREWRITEAOF");
    await bed.forceFullSync("r1a");
    await bed.untilSynced("r1a", 10_000);
    expect(bed.server("r1a").node!.layers.base.catalogs.databases).toEqual([importingDatabase(1)]);
    resumeIndexing();
    expect((await migration.result()).phase).toBe("done");
    await bed.must("m1", "DEBUG LOADAOF");
    expect(await askOn(bed, "m1", "FT.SEARCH i * LIMIT 0 0")).toEqual([200]);
    await bed.untilAgreed(5000);
    await failOver(bed, "m1", "r1a");
    expect(await askOn(bed, "r1a", "FT.SEARCH i * LIMIT 0 0")).toEqual([200]);
  },
);

bedScenario("a flush during a move drops the arriving indexes", pinned([0, 1, 0]), async (bed) => {
  const source = await withIndex(bed, 3);
  const migration = await startStreaming(bed);
  await source.must("FLUSHDB");
  expect((await migration.result()).phase).toBe("done");
  await untilOnlyOn(bed);
});

bedScenario("CLUSTER FLUSHSLOT drops the indexes of the slot's database", pinned([1, 0, 0]), async (bed) => {
  await withIndex(bed, 0);
  await untilOnlyOn(bed, "m0", "r0a");
  await bed.must("m0", `CLUSTER FLUSHSLOT ${SLOT}`);
  await untilOnlyOn(bed);
});

for (const documents of [0, 50])
  for (const ending of ["a cancellation", "the target's restart", "the target's failover"])
    bedScenario(
      `${ending} leaves no index of a database with ${documents} keys`,
      pinned([0, 1, 0], DURABLE),
      async (bed) => {
        await withIndex(bed, documents);
        const migration = await startStreaming(bed);
        await bed.until(() => withDefinitions(bed).includes("m1"), 1000);
        bed.cut("m1", "m0");
        await untilOnlyOn(bed, "m0", "m1", "r1a");
        if (ending === "a cancellation") await bed.must("m0", "CLUSTER CANCELSLOTMIGRATIONS");
        else bed.kill("m1");
        bed.heal();
        if (ending === "the target's restart") bed.restart("m1");
        expect((await migration.result(20_000)).phase).not.toBe("done");
        await bed.until(() => withDefinitions(bed).join() === "m0" && bed.state("m0").ok, 20_000);
        expect(await askOn(bed, "m0", "FT.SEARCH i * LIMIT 0 0")).toEqual([documents]);
      },
    );

for (const victim of ["m0", "m1"])
  bedScenario(
    `the index survives if ${victim} fails as the owner changes`,
    pinned([1, 1, 0]),
    async (bed) => {
      await withIndex(bed, 0);
      await Export.start(bed, "m0", "m1", [SLOT]);
      await bed.until(() => bed.claims("m1", SLOT), 5000);
      bed.kill(victim);
      const isSettled = (): boolean =>
        bed.running.every((name) => bed.state(name).ok) && bed.isMaster(victim === "m0" ? "r0a" : "r1a");
      await bed.until(
        () => isSettled() && bed.ownerOf(SLOT) !== undefined && bed.openSlots().length === 0,
        30_000,
      );
      const owner = bed.ownerOf(SLOT)!;
      await bed.until(
        () => withDefinitions(bed).every((name) => name === owner || bed.masterOf(name) === owner),
        20_000,
      );
      expect(await askOn(bed, owner, "FT._LIST")).toEqual(["i"]);
    },
  );

/** Starts FT.DROPINDEX DD on m0. The deletion stalls until `finish`, which resolves to the reply. */
async function startDeletion(bed: Testbed): Promise<{ finish(): Promise<Plain> }> {
  const source = await withIndex(bed, 6000);
  const { deletions } = bed.server("m0").node!.layers.search;
  const step = deletions.step.bind(deletions);
  deletions.step = () => false;
  const dropped = source.call("FT.DROPINDEX", "i", "DD");
  await bed.until(() => deletions.isActive, 1000);
  return {
    finish() {
      deletions.step = step;
      return dropped;
    },
  };
}

bedScenario("a move waits for a deletion in steps", pinned([0, 0, 0]), async (bed) => {
  const deletion = await startDeletion(bed);
  const migration = await startStreaming(bed);
  await bed.sim.sleep(500);
  expect(await deletion.finish()).toBe("OK");
  expect((await migration.result()).phase).toBe("done");
  expect(await run(await select(bed, "m1"), "FT._LIST, DBSIZE")).toEqual([[], 0]);
});

bedScenario(
  "a deletion in steps ends although the slot is taken by force",
  pinned([0, 0, 0]),
  async (bed) => {
    const deletion = await startDeletion(bed);
    await bed.must("m1", `CLUSTER SETSLOT ${SLOT} IMPORTING $m0`);
    await bed.must("m1", `CLUSTER SETSLOT ${SLOT} NODE $m1`);
    await bed.until(() => !bed.claims("m0", SLOT), 5000);
    expect(await deletion.finish()).toBe("OK");
  },
);

bedScenario("a TEMPORARY index expires on the new owner", pinned([0, 1, 0]), async (bed) => {
  await run(await select(bed, "m0"), "FT.CREATE i TEMPORARY 3 SCHEMA n NUMERIC, HSET d n 1, SET other 1");
  await moveDatabase(bed, "m0", "m1");
  expect(keysOf(await askOn(bed, "m1", SEARCH))).toEqual(["d"]);
  await untilOnlyOn(bed);
  await bed.until(() => bed.server("r1a").node!.keys.databases.size(1) === 1, 1000);
});

bedScenario(
  "a shard with a replica that lacks pinned databases gets no index",
  pinned([0, 1, 0]),
  async (bed) => {
    unpinReplicas(bed, "m1");
    expect(await ask(await select(bed, "m1", 2), CREATE)).toMatch(
      /^-NOREPLICAS .* cannot store pinned databases/,
    );
    await withIndex(bed, 1);
    await expect(moveDatabase(bed, "m0", "m1")).rejects.toThrow("pinned database 1");
    await untilOnlyOn(bed, "m0");
    const replica = bed.server("m0").connect();
    await replica.must("REPLCONF", "listening-port", 7000);
    expect(await replica.call("PSYNC", "?", -1)).toMatch("cannot store pinned database 1");
  },
);
