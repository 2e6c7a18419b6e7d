// Backs up, restores, imports and verifies clusters with pinned databases.
import { beforeEach, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { surveyDeployment } from "../../../src/copy/deployment.ts";
import { restore, type RestoreOptions, type RestoreReport } from "../../../src/copy/restore/restore.ts";
import { Selection } from "../../../src/copy/selection.ts";
import { formatManifest, parseManifest } from "../../../src/copy/source/stored/manifest.ts";
import { TargetWriter } from "../../../src/copy/target/writer.ts";
import { verify } from "../../../src/copy/verify/verify.ts";
import { pinnedSlotOf } from "../../../src/engine/pinned-slots.ts";
import { fileScope } from "../../support/cleanup.ts";
import { untilAgreed } from "../../support/cluster.ts";
import { undoFlush } from "../../support/copy/aof-restores.ts";
import { failureOf, readStrings, takeBackup } from "../../support/copy/backups.ts";
import { differences, readContents } from "../../support/copy/compare.ts";
import { fillDeployment } from "../../support/copy/data.ts";
import { hasProduct, startDeployment, type TestDeployment } from "../../support/copy/deployments.ts";
import { asUser, Following, READ_ONLY_RULES, runImport, WITHOUT_INFO } from "../../support/copy/imports.ts";
import { RecordingUi } from "../../support/copy/operator-ui.ts";
import { RandomWrites } from "../../support/copy/random-writes.ts";
import { eventually } from "../../support/eventually.ts";
import { migrateAtomically } from "../../support/migration/atomic-migration.ts";
import { startInProcessProxy } from "../../support/proxy/proxy.ts";
import { pickSeed, seeded } from "../../support/random.ts";
import { repetitions, variants } from "../../support/repetitions.ts";
import { encodeRequest } from "../../support/resp.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const DIRECTIVE = "cluster-pinned-databases";
const METHODS = ["psync", "scan"] as const;
/** The first master has databases 1 and 4 and the key `b`. The second has database 2 and the key `a`. */
const [cluster, redis, single] = await Promise.all([
  startDeployment(scope, { masters: 2, flags: { [DIRECTIVE]: "yes", appendonly: "yes" } }),
  startDeployment(scope, { product: "redis-7.0" }),
  startDeployment(scope),
]);
const [first, second] = [await cluster.masters[0]!.connect(), await cluster.masters[1]!.connect()];

beforeEach(() => Promise.all([cluster, redis, single].map((each) => each.empty())));

/** Writes every type to database 1, and keys of both masters' slots to the other databases. */
async function fill(deployment: TestDeployment): Promise<void> {
  for (const database of repetitions([1], [0, 1, 2]))
    await fillDeployment(deployment, { database, seed: database + 1, copies: 1, hasLargeValues: false });
  for (const database of [0, 2])
    await deployment
      .clientOf(database)
      .mustAll(Array.from({ length: 30 }, (_, i) => ["SET", `key:${i}`, database]));
}

async function backUp(deployment: TestDeployment, entry = deployment.target): Promise<string> {
  const path = tempDir(scope);
  await takeBackup(entry, path);
  return path;
}

const restoreTo = (
  { target }: TestDeployment,
  path: string,
  options: Partial<RestoreOptions> = {},
): Promise<RestoreReport> =>
  restore(
    { path, entry: target, selection: new Selection(), replaces: false, ...options },
    new RecordingUi(),
  );

const versionOf = (path: string): number =>
  JSON.parse(readFileSync(join(path, "manifest.json"), "utf8")).formatVersion;

/** Runs `work` while database 1 is on the second master. */
async function whileMoved(work: () => Promise<void>): Promise<void> {
  await migrateAtomically(first, second, pinnedSlotOf(1)!);
  try {
    await work();
  } finally {
    await migrateAtomically(second, first, pinnedSlotOf(1)!);
    await untilAgreed(cluster.masters.map(({ port }) => port));
  }
}

test.each(variants(METHODS, 0))(
  "import with %s moves a Redis with several databases into a cluster and back",
  async (method) => {
    await fill(redis);
    const expected = await readContents(redis);
    expect((await runImport(redis, cluster, { method })).countCheck.result).toBe("equal");
    expect(await differences(expected, cluster)).toEqual([]);
    await redis.empty();
    expect((await runImport(cluster, redis, { method })).countCheck.result).toBe("equal");
    expect(await differences(expected, redis)).toEqual([]);
  },
);

test("a backup has the pinned databases, and verify finds a difference in one", async () => {
  await cluster.client.must("SET", "a", 1);
  expect(versionOf(await backUp(cluster))).toBe(1);
  await fill(cluster);
  const path = await backUp(cluster);
  expect(versionOf(path)).toBe(2);
  expect((await restoreTo(single, path)).ok).toBe(true);
  expect(await differences(cluster, single)).toEqual([]);

  await cluster.empty();
  await cluster.onMasters("CONFIG", "RESETSTAT");
  expect((await restoreTo(cluster, path)).ok).toBe(true);
  expect(String(await cluster.onMasters("INFO", "commandstats"))).not.toMatch(/rejected_calls=\d\d/);
  expect(await differences(single, cluster)).toEqual([]);
  await cluster.clientOf(2).must("SET", "b", 1);
  const report = await verify(
    { path },
    { server: cluster.target },
    { selection: new Selection() },
    new RecordingUi(),
  );
  expect(report.differences).toMatchObject([{ database: 2, key: "b" }]);
});

test("a backup by release 0.2.0, which counts the keys by their hash slots, is read whole", async () => {
  await cluster.clientOf(1).must("MSET", "a", 1, "b", 2);
  const path = await backUp(cluster);
  const name = join(path, "manifest.json");
  const { createdAt, guarantee, files, source } = parseManifest(readFileSync(name, "utf8"), name);
  const { pinsDatabases: _, ...earlier } = source;
  writeFileSync(
    name,
    formatManifest({
      createdAt,
      source: earlier,
      guarantee,
      files: [{ ...files[0]!, keys: { 1: 1 } }, files[1]!],
    }),
  );
  expect(Object.fromEntries(await readStrings(path))).toEqual({ "db1 a": "1", "db1 b": "2" });
});

test("users who may not run INFO copy every key", async () => {
  await fill(cluster);
  await runImport(cluster, single, {
    ...(await asUser(cluster, `${READ_ONLY_RULES} +cluster|nodes +function|list`)),
    ...WITHOUT_INFO,
  });
  expect(await differences(cluster, single)).toEqual([]);
  const path = await backUp(cluster, (await asUser(cluster, "+psync +replconf +cluster|nodes")).source);
  await cluster.empty();
  const { source: entry } = await asUser(cluster, "~* +@all -info");
  expect((await restoreTo(cluster, path, { entry })).ok).toBe(true);
  expect(await differences(single, cluster)).toEqual([]);
});

test("--follow refuses a source with hidden databases, whose writes could delete the target's own keys", async () => {
  await single.client.must("SET", "b", "own");
  const user = await asUser(cluster, `${READ_ONLY_RULES} +cluster|nodes -select`);
  const following = new Following(cluster, single, { ...user, replaces: true, allowsPartial: true });
  expect(await failureOf(following.copied())).toContain("it could delete them");
});

test("a replica without the directive does not hinder users who may not run INFO", async () => {
  const mixed = await startDeployment(scope, {
    masters: 1,
    replicas: 1,
    flags: { "repl-diskless-sync-delay": 0 },
  });
  await mixed.onMasters("CONFIG", "SET", DIRECTIVE, "yes");
  await eventually(async () =>
    String(await mixed.clientOf(1).must("GET", "a").catch(String)).includes("NOREPLICAS"),
  );
  await single.client.must("SET", "a", 1);
  const { source: entry } = await asUser(mixed, "~* +@all -info");
  expect((await restoreTo(mixed, await backUp(single), { entry })).ok).toBe(true);
  await runImport(mixed, redis, { source: entry, method: "scan", ...WITHOUT_INFO });
  expect(await differences(single, redis)).toEqual([]);
});

test("a key in a pinned database makes the target non-empty, and --keep-existing keeps it", async () => {
  await fillDeployment(single, { database: 2, copies: 1 });
  await single.clientOf(2).must("SET", "b", "old");
  await single.onMasters("SAVE");
  const path = join(single.masters[0]!.dir, "dump.rdb");
  for (const each of [single, cluster]) await each.clientOf(2).must("SET", "b", "new");
  expect(await failureOf(restoreTo(cluster, path))).toContain("the target is not empty: it has 1 key");
  expect(await restoreTo(cluster, path, { keepsExisting: true })).toMatchObject({
    ok: true,
    skipped: { existingKeys: 1 },
  });
  expect(await differences(single, cluster)).toEqual([]);
});

test("a master without the directive is refused before the first write", async () => {
  await redis.client.must("SET", "b", 1);
  await redis.clientOf(1).must("SET", "a", 1);
  await redis.clientOf(2).must("SET", "a", 2);
  await second.ok("CONFIG", "SET", DIRECTIVE, "no");
  const failure = await failureOf(runImport(redis, cluster));
  await second.ok("CONFIG", "SET", DIRECTIVE, "yes");
  expect(failure).toMatch(/--map-db 1=0.*set cluster-pinned-databases yes/);
  expect((await readContents(cluster)).size).toBe(0);
});

test("a database must fit its one master", async () => {
  await single
    .clientOf(1)
    .mustAll(Array.from({ length: 100 }, (_, i) => ["SETRANGE", `k${i}`, 200_000, "x"]));
  const path = await backUp(single);
  await first.ok("CONFIG", "SET", "maxmemory", "12mb");
  const failures = [await failureOf(restoreTo(cluster, path)), await failureOf(runImport(single, cluster))];
  await first.ok("CONFIG", "SET", "maxmemory", 0);
  for (const failure of failures)
    expect(failure).toMatch(/does not fit.*Database 1 is pinned to that master/);
});

test("the writer keeps the order of a database that has moved, and pipelines again", async () => {
  const writer = await TargetWriter.open(await surveyDeployment(cluster.target));
  scope.defer(() => writer.close());
  const elements = Array.from({ length: 2000 }, (_, i) => String(i).padEnd(4000));
  const readCount = async (): Promise<number> =>
    Number(/total_reads_processed:(\d+)/.exec(await second.text("INFO", "stats"))![1]);
  await whileMoved(async () => {
    const before = await readCount();
    for (const element of elements) {
      writer.send(1, writer.slotOf(1, Buffer.from("a")), encodeRequest(["RPUSH", "a", element]), 1);
      await writer.ready();
    }
    await writer.confirm();
    expect((await readCount()) - before).toBeLessThan(elements.length);
    expect(await cluster.clientOf(1).must("LRANGE", "a", 0, -1)).toEqual(elements);
  });
});

test.each(variants(METHODS, 0))("--follow with %s writes to a database while it moves", (method) => {
  const seed = pickSeed();
  return seeded(async () => {
    const writes = new RandomWrites(redis, seed, { databases: [0, 1, 2], hasShortExpiries: false });
    await writes.run(repetitions(50, 200));
    const following = new Following(redis, cluster, { method });
    await following.copied();
    const running = writes.run(repetitions(150, 300));
    await whileMoved(async () => {
      await running;
      await writes.run(repetitions(50, 100));
      await writes.stop();
      await following.finish();
      expect(await differences(redis, cluster)).toEqual([]);
    });
  }, seed);
});

test.each([...METHODS])(
  "--follow with %s reads MOVE, COPY and commands with any keys from a cluster",
  async (method) => {
    const following = new Following(cluster, single, { method });
    await following.copied();
    const one = cluster.clientOf(1);
    await one.must("MSET", "a", 1, "b", 2, "c", 3, "d", 4);
    await one.must("RENAME", "c", "e");
    await one.must("DEL", "d");
    await one.must("MOVE", "a", 4);
    await one.must("MOVE", "b", 0);
    await cluster.client.must("COPY", "b", "{b}2", "DB", 1);
    await cluster.clientOf(2).must("RPUSH", "b", "x");
    await following.finish();
    expect((await readContents(single)).size).toBe(5);
    expect(await differences(cluster, single)).toEqual([]);
  },
);

test.each(variants([[["FLUSHDB"]], [["SWAPDB", 1, 4]]], 1))(
  "%j in a pinned database stops PSYNC, and makes SCAN start over",
  async (request) => {
    await cluster.clientOf(1).must("MSET", "a", 1, "b", 2);
    const streaming = new Following(cluster, redis, { method: "psync" });
    const scanning = new Following(cluster, single, { method: "scan", prunes: true }, Infinity);
    await Promise.all([streaming.copied(), scanning.copied()]);
    await cluster.clientOf(1).must(...request);
    expect(await failureOf(streaming.report)).toContain(`ran ${request[0]}`);
    await scanning.finish();
    expect(await differences(cluster, single)).toEqual([]);
  },
);

test("a database that moves on the source stops --follow", async () => {
  await cluster.clientOf(1).must("MSET", "a", 1, "b", 2);
  const imports = [
    new Following(cluster, redis, { method: "psync" }),
    new Following(cluster, single, { method: "scan" }),
  ];
  await Promise.all(imports.map((each) => each.copied()));
  await whileMoved(async () => {
    for (const { report } of imports) expect(await failureOf(report)).toContain("when the migration");
  });
});

test("the AOFs restore a database that has moved, also before a flush", async () => {
  const [path, ...morePaths] = cluster.masters.map(({ dir }) => dir);
  const options = { ignoredFacts: ["entries read"] };
  await cluster.onMasters("CONFIG", "SET", "appendfsync", "always");
  await fill(cluster);
  await cluster.clientOf(1).must("MSET", "a", "old", "b", "old");
  await whileMoved(async () => {
    await cluster.clientOf(1).must("RENAME", "a", "renamed");
    expect((await restoreTo(single, path!, { morePaths, allowsLiveSource: true })).ok).toBe(true);
    expect(await differences(cluster, single, options)).toEqual([]);
    await cluster.onMasters("FLUSHALL");
    await undoFlush(cluster);
    expect(await differences(single, cluster, options)).toEqual([]);
  });
});

test.if(hasProduct("valkey"))(
  "Valkey's databases stay sharded by key, also for a user without INFO",
  async () => {
    const valkey = await startDeployment(scope, {
      product: "valkey",
      masters: 2,
      flags: { "cluster-databases": 4 },
    });
    await fill(redis);
    await runImport(redis, valkey);
    await valkey.onMasters("CONFIG", "SET", "extended-redis-compatibility", "yes");
    const path = await backUp(valkey, (await asUser(valkey, "+psync +replconf +cluster|nodes")).source);
    expect(versionOf(path)).toBe(1);
    expect((await restoreTo(cluster, path)).ok).toBe(true);
    expect(await differences(redis, cluster)).toEqual([]);
  },
);

test("an import keeps the database numbers of a proxy whose clients start in database 1", async () => {
  const seeds = [`127.0.0.1:${cluster.target.port}`];
  const { port } = await startInProcessProxy(scope, { cluster: seeds, redis_db: 1, fan_out: true });
  const proxy = { host: "127.0.0.1", port };
  for (const database of [0, 1])
    await cluster.clientOf(database).mustAll(["a", "b"].map((key) => ["RPUSH", key, database]));
  await runImport(cluster, single, { source: proxy });
  expect(await differences(cluster, single)).toEqual([]);
  await cluster.empty();
  await runImport(single, cluster, { target: proxy });
  expect(await differences(single, cluster)).toEqual([]);
});

test("an import between two proxies tells the pinned databases of one owner apart", async () => {
  const confinedTo = async (database: number) => {
    const { port } = await startInProcessProxy(scope, {
      cluster: [`127.0.0.1:${cluster.target.port}`],
      redis_db: database,
      users: { default: "on nopass ~* &* +@all -select" },
    });
    return { host: "127.0.0.1", port };
  };
  const [source, same, neighbour] = [await confinedTo(1), await confinedTo(1), await confinedTo(4)];
  await cluster.clientOf(1).must("RPUSH", "list", 1, 2);
  await expect(
    runImport(cluster, cluster, { source, target: same, replaces: true, allowsPartial: true }),
  ).rejects.toThrow(/the same (server|data)/);
  // The import's own writes change the server behind the source.
  await runImport(cluster, cluster, { source, target: neighbour, ...WITHOUT_INFO });
  for (const database of [1, 4])
    expect(await cluster.clientOf(database).must("LRANGE", "list", 0, -1)).toEqual(["1", "2"]);
});
