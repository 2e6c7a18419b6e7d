// Tests that a search index travels with its database through backup, restore, import and verify.
import { beforeEach, expect, test } from "bun:test";
import type { Target } from "../../../src/client/resp-client.ts";
import { restore } from "../../../src/copy/restore/restore.ts";
import { Selection, type SelectionOptions } from "../../../src/copy/selection.ts";
import { verify } from "../../../src/copy/verify/verify.ts";
import { pinnedSlotOf } from "../../../src/engine/pinned-slots.ts";
import { fileScope } from "../../support/cleanup.ts";
import { untilAgreed } from "../../support/cluster.ts";
import { undoFlush } from "../../support/copy/aof-restores.ts";
import { failureOf, takeBackup } from "../../support/copy/backups.ts";
import { hasProduct, startDeployment, type TestDeployment } from "../../support/copy/deployments.ts";
import { asUser, Following, runImport, WITHOUT_INFO } from "../../support/copy/imports.ts";
import { RecordingUi } from "../../support/copy/operator-ui.ts";
import { restoreFile, saveRdb } from "../../support/copy/rdb-files.ts";
import { eventually } from "../../support/eventually.ts";
import { migrateAtomically } from "../../support/migration/atomic-migration.ts";
import { startInProcessProxy } from "../../support/proxy/proxy.ts";
import type { Plain } from "../../support/resp.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const flags = { "search-timeout": 600_000 };
const PINNING = { "cluster-pinned-databases": "yes" };
/** The first master has database 1, and the second has databases 2 and 3. */
const [single, cluster] = await Promise.all([
  startDeployment(scope, { flags }),
  startDeployment(scope, { masters: 2, flags: { ...flags, ...PINNING } }),
]);
const { port } = await startInProcessProxy(scope, { cluster: [cluster.address], fan_out: true });
const proxy: Target = { host: "127.0.0.1", port };
const DATABASES = [0, 1, 2, 3];
/** The index `i` of each database has its own prefix. Database 3 has no keys. */
const FILLED = ["0 i 0:", "1 i 1:", "2 i 2:", "3 i 3:"];

async function send({ masters }: TestDeployment, database: number, line: string): Promise<Plain> {
  const client = await masters[database < 2 ? 0 : masters.length - 1]!.connect();
  await client.ok("SELECT", database);
  return await client.must(...line.split(" ")).finally(() => client.close());
}

async function fill(deployment: TestDeployment): Promise<void> {
  for (const database of DATABASES) {
    await send(deployment, database, `FT.CREATE i PREFIX 1 ${database}: SCHEMA n NUMERIC`);
    if (database < 3) await deployment.clientOf(database).must("HSET", `${database}:key`, "n", 1);
  }
}

/** Returns the database, the name and the prefix of each index. */
async function indexesOf(deployment: TestDeployment): Promise<string[]> {
  const describe = async (database: number): Promise<string[]> => {
    const list = (await send(deployment, database, "FT._LIST WITHDEFINITIONS OWN")) as string[][];
    return list.map((words) => `${database} ${words[0]} ${words[words.indexOf("PREFIX") + 2]}`);
  };
  return (await Promise.all(DATABASES.map(describe))).flat();
}

const compare = (a: Target | string, b: Target, options: SelectionOptions = {}) =>
  verify(
    typeof a === "string" ? { path: a } : { server: a },
    { server: b },
    { selection: new Selection(options) },
    new RecordingUi(),
  );

const mapping = (...pairs: [number, number][]): SelectionOptions => ({ mappedDatabases: new Map(pairs) });

beforeEach(async () => {
  await Promise.all([single.empty(), cluster.empty()]);
  await eventually(async () => (await cluster.onMasters("FT._LIST")).flat().length === 0);
});

test.each([
  ["a node", cluster.target],
  ["the proxy", proxy],
])("a backup is restored and verified through %s", async (_, entry) => {
  await fill(cluster);
  const path = tempDir(scope);
  await takeBackup(cluster.target, path);
  await send(cluster, 2, "FT.DROPINDEX i");
  expect(await compare(path, entry)).toMatchObject({
    ok: false,
    indexDifferences: [{ database: 2, name: "i", kind: "missing in B" }],
  });
  await send(cluster, 1, "FT.DROPINDEX i");
  await send(cluster, 1, "FT.CREATE i PREFIX 1 other: SCHEMA n NUMERIC");

  const ui = new RecordingUi();
  expect(await restore({ path, entry, selection: new Selection(), replaces: true }, ui)).toMatchObject({
    indexes: 2,
    skipped: { existingIndexes: 2 },
    warnings: [],
  });
  expect(ui.text).toContain("Create the search index i in database 2.");
  expect(await indexesOf(cluster)).toEqual(FILLED);
  for (const database of [0, 1, 2])
    expect(await send(cluster, database, "FT.SEARCH i * NOCONTENT")).toEqual([1, `${database}:key`]);
  expect(await compare(path, entry)).toMatchObject({ ok: true });
});

test("--map-db and --skip-db apply to the indexes", async () => {
  await fill(single);
  const options = { ...mapping([0, 2], [2, 0]), skippedDatabases: new Set([1]) };
  const path = await saveRdb(scope, single);
  expect(await restoreFile(path, cluster, options)).toMatchObject({
    indexes: 3,
    skipped: { unselectedIndexes: 1 },
  });
  expect(await indexesOf(cluster)).toEqual(["0 i 2:", "2 i 0:", "3 i 3:"]);
  for (const a of [path, single.target])
    expect(await compare(a, cluster.target, options)).toMatchObject({ ok: true });
});

test("merged databases cannot have different indexes of one name", async () => {
  await fill(single);
  const [path, options] = [await saveRdb(scope, single), mapping([2, 1])];
  const refusal = "cannot copy search index i in database 2: another database that also goes to database 1";
  expect(await failureOf(restoreFile(path, cluster, options))).toContain(refusal);
  expect(await failureOf(runImport(single, cluster, { selection: new Selection(options) }))).toContain(
    refusal,
  );
  expect(await cluster.keyCount()).toBe(0);
  const { warnings } = await restoreFile(path, cluster, { ...options, skipsUnsupported: true });
  expect(warnings).toEqual([expect.stringContaining("index i in database 2 is left out")]);
  expect(await indexesOf(cluster)).toEqual(["0 i 0:", "1 i 1:", "3 i 3:"]);
});

test.each([
  ["PSYNC from the nodes", cluster, single, async () => ({ method: "psync" }) as const],
  ["SCAN from the nodes", cluster, single, async () => ({ method: "scan" }) as const],
  [
    "SCAN by a user without INFO",
    cluster,
    single,
    async () => ({ ...(await asUser(cluster, "~* +@all -psync -info")), ...WITHOUT_INFO }),
  ],
  ["SCAN from the proxy", cluster, single, async () => ({ source: proxy })],
  ["PSYNC into the proxy", single, cluster, async () => ({ target: proxy })],
])("import copies the indexes with %s", async (_, source, target, optionsOf) => {
  await fill(source);
  const { indexes, warnings } = await runImport(source, target, await optionsOf());
  expect([indexes, warnings.filter((each) => each.includes("index"))]).toEqual([4, []]);
  expect(await indexesOf(target)).toEqual(FILLED);
});

test.each(["psync", "scan"] as const)(
  "import --follow with %s repeats the changes of indexes",
  async (method) => {
    await fill(single);
    const selection = new Selection({ ...mapping([0, 1], [1, 0]), skippedDatabases: new Set([3]) });
    const following = new Following(single, cluster, { method, selection });
    await following.copied();
    await send(single, 0, "FT.DROPINDEX i");
    for (const database of [2, 3]) await send(single, database, "FT.CREATE j PREFIX 1 new: SCHEMA n NUMERIC");
    await following.safe();
    expect(await following.finish()).toMatchObject({ warnings: [] });
    expect(await indexesOf(cluster)).toEqual(["0 i 1:", "2 i 2:", "2 j new:"]);
  },
);

test("an import that follows creates an index on the new owner of a database", async () => {
  const following = new Following(single, cluster);
  await following.copied();
  const [first, second] = [await cluster.masters[0]!.connect(), await cluster.masters[1]!.connect()];
  for (const [name, from, to] of [
    ["i", first, second],
    ["j", second, first],
  ] as const) {
    await migrateAtomically(from, to, pinnedSlotOf(1)!);
    await untilAgreed(cluster.masters.map((master) => master.port));
    await send(single, 1, `FT.CREATE ${name} PREFIX 1 1: SCHEMA n NUMERIC`);
    await to.ok("SELECT", 1);
    await eventually(async () => String(await to.must("FT._LIST")).includes(name));
    await to.ok("SELECT", 0);
  }
  expect(await following.finish()).toMatchObject({ warnings: [] });
  expect(await indexesOf(cluster)).toEqual(["1 i 1:", "1 j 1:"]);
});

test("a restore creates an index although the owner first refuses it", async () => {
  await send(single, 1, "FT.CREATE i PREFIX 1 1: SCHEMA n NUMERIC");
  const path = await saveRdb(scope, single);
  const [owner, other] = [await cluster.masters[0]!.connect(), await cluster.masters[1]!.connect()];
  const slot = pinnedSlotOf(1)!;
  const migrating = ["CLUSTER", "SETSLOT", slot, "MIGRATING", String(await other.must("CLUSTER", "MYID"))];
  const isRefused = async () => String(await owner.must("INFO", "errorstats")).includes("errorstat_TRYAGAIN");
  await owner.ok("CONFIG", "RESETSTAT");
  const ui = new RecordingUi(() => owner.ok(...migrating).then(() => true));
  const [report] = await Promise.all([
    restore({ path, entry: cluster.target, selection: new Selection(), replaces: false }, ui),
    eventually(isRefused).then(() => owner.ok("CLUSTER", "SETSLOT", slot, "STABLE")),
  ]);
  expect(report).toMatchObject({ indexes: 1, warnings: [] });
});

test("a stranded definition does not replace the owner's in a copy", async () => {
  const own = await startDeployment(scope, { masters: 2, flags: { ...PINNING, appendonly: "yes" } });
  const [first, second] = [await own.masters[0]!.connect(), await own.masters[1]!.connect()];
  const slot = pinnedSlotOf(1)!;
  // The first master loses the slot and takes it back, so the second has the newer definitions.
  for (const [taker, former, prefix] of [
    [second, first, "owned:"],
    [first, second, "stranded:"],
  ] as const) {
    await former.ok("SELECT", 1);
    for (const name of ["i", prefix])
      await former.ok("FT.CREATE", name, "PREFIX", 1, prefix, "SCHEMA", "n", "TAG");
    await taker.ok("CLUSTER", "SETSLOT", slot, "IMPORTING", String(await former.must("CLUSTER", "MYID")));
    await taker.ok("CLUSTER", "SETSLOT", slot, "NODE", String(await taker.must("CLUSTER", "MYID")));
    await eventually(async () => String(await former.must("CLUSTER", "NODES")).includes(`[${slot}-<-`));
  }
  const copied = async (copy: () => Promise<unknown>): Promise<string[]> => {
    await single.empty();
    await copy();
    return (await indexesOf(single)).toSorted();
  };
  const restoreBackup = async (): Promise<unknown> => {
    const path = tempDir(scope);
    await takeBackup(own.target, path);
    return await restoreFile(path, single);
  };
  const [path, ...morePaths] = own.masters.map(({ dir }) => dir);
  const restoreAofs = () =>
    restore(
      {
        path: path!,
        morePaths,
        entry: single.target,
        selection: new Selection(),
        replaces: false,
        allowsLiveSource: true,
      },
      new RecordingUi(),
    );
  // An index is copied if the keys of its master are.
  const owned = ["1 i owned:", "1 owned: owned:"];
  for (const copy of [restoreBackup, restoreAofs])
    expect(await copied(copy)).toEqual([...owned, "1 stranded: stranded:"]);
  await second.ok("CLUSTER", "SETSLOT", slot, "STABLE");
  for (const copy of [restoreBackup, () => runImport(own, single)]) expect(await copied(copy)).toEqual(owned);
});

test("undoing the flush of a database restores only its indexes", async () => {
  const own = await startDeployment(scope, { masters: 2, flags: { ...PINNING, appendonly: "yes" } });
  await fill(own);
  await send(own, 3, "FT.DROPINDEX i");
  await send(own, 2, "FLUSHDB");
  await send(own, 1, "FT.DROPINDEX i");
  expect(await undoFlush(own, "--keep-existing")).toMatchObject({ keys: 1, indexes: 1 });
  expect(await indexesOf(own)).toEqual(["0 i 0:", "2 i 2:"]);
});

test.each((["redis-7.0", "redis"] as const).filter(hasProduct))(
  "%s gets the keys of a database from 1 up only with --skip-unsupported",
  async (product) => {
    const redis = await startDeployment(scope, { product });
    await send(single, 0, "FT.CREATE i SCHEMA n NUMERIC");
    await single.client.must("HSET", "key", "n", 1);
    const [path, strict] = [await saveRdb(scope, single), mapping([0, 1])];
    expect(await failureOf(restoreFile(path, redis, strict))).toContain("--skip-unsupported");
    expect(await failureOf(runImport(single, redis, { selection: new Selection(strict) }))).toContain(
      "--skip-unsupported",
    );
    const options = { ...strict, skipsUnsupported: true };
    const warnings = [
      expect.stringMatching(/index i in database 1 is left out: .* Redis indexes only database 0/),
    ];
    expect(await restoreFile(path, redis, options)).toMatchObject({
      ok: true,
      keys: 1,
      indexes: 0,
      warnings,
    });
    expect(await compare(path, redis.target, options)).toMatchObject({ ok: true });
    expect(await compare(path, redis.target, strict)).toMatchObject({ ok: false });
    await redis.empty();
    expect(await runImport(single, redis, { selection: new Selection(options) })).toMatchObject({
      keys: 1,
      warnings,
    });
  },
);
