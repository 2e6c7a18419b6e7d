// Tests that backup, restore, import and verify carry or report index definitions.
import { beforeEach, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Selection } from "../../../src/copy/selection.ts";
import { verify, type VerifyOptions } from "../../../src/copy/verify/verify.ts";
import { fileScope } from "../../support/cleanup.ts";
import { failureOf, takeBackup } from "../../support/copy/backups.ts";
import { startDeployment, type TestDeployment } from "../../support/copy/deployments.ts";
import { RecordingUi } from "../../support/copy/operator-ui.ts";
import { asUser, Following, runImport } from "../../support/copy/imports.ts";
import { restoreFile, saveRdb } from "../../support/copy/rdb-files.ts";
import { eventually } from "../../support/eventually.ts";
import { indexesRecord, rdbWith } from "../../support/search/redisearch-data.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const flags = { "search-timeout": 600_000 }; // also the time for retries in a cluster
const [single, cluster, redis] = await Promise.all([
  startDeployment(scope, { flags }),
  startDeployment(scope, { masters: 2, flags }),
  startDeployment(scope, { product: "redis-7.0" }),
]);
const ALL: VerifyOptions = { selection: new Selection() };
const SKIPPING = { selection: new Selection({ skipsUnsupported: true }) };

const onFirst = async ({ masters }: TestDeployment, line: string): Promise<unknown> =>
  await (await masters[0]!.connect()).must(...line.split(" "));
/** A master that stalls receives a change after its reply. */
const untilClusterLists = (...names: string[]): Promise<unknown> =>
  eventually(async () => Bun.deepEquals(await cluster.onMasters("FT._LIST"), [names, names]));

beforeEach(async () => {
  await Promise.all([single.empty(), cluster.empty(), redis.empty()]);
  await onFirst(single, "FT.CREATE i SCHEMA n NUMERIC");
  await single.client.mustAll(["a", "b"].map((key) => ["HSET", key, "n", "1"]));
});

test("a backup of a cluster restores an index that was dropped since, and verify notices its absence", async () => {
  expect(await restoreFile(await saveRdb(scope, single), cluster)).toMatchObject({
    indexes: 1,
    warnings: [],
  });
  await untilClusterLists("i");
  const path = join(tempDir(scope), "backup");
  await takeBackup(cluster.target, path);
  await onFirst(cluster, "FT.DROPINDEX i");
  await untilClusterLists();
  const compare = (): Promise<unknown> =>
    verify({ path }, { server: cluster.target }, ALL, new RecordingUi());
  expect(await compare()).toMatchObject({
    ok: false,
    indexDifferences: [{ name: "i", kind: "missing in B" }],
  });

  expect(await restoreFile(path, cluster, { replaces: true })).toMatchObject({ indexes: 1 });
  await untilClusterLists("i");
  expect(await onFirst(cluster, "FT.SEARCH i * LIMIT 0 0")).toEqual([2]);
  expect(await compare()).toMatchObject({ ok: true });
});

test("only --replace replaces an index of the target, and --match leaves indexes out", async () => {
  const file = await saveRdb(scope, single);
  await single.empty();
  await onFirst(single, "FT.CREATE i PREFIX 1 other: SCHEMA n NUMERIC");
  expect(await failureOf(restoreFile(file, single))).toMatch(/keeps its own.*--skip-unsupported/s);
  const sides = [{ path: file }, { server: single.target }] as const;
  expect((await verify(...sides, ALL, new RecordingUi())).indexDifferences).toMatchObject([
    { kind: "definition" },
  ]);
  expect((await restoreFile(file, single, { keepsExisting: true })).warnings).toEqual([
    expect.stringContaining("keeps its own search index i"),
  ]);
  await restoreFile(file, single, { replaces: true, match: Buffer.from("**") });
  expect(await onFirst(single, "FT.SEARCH i * LIMIT 0 0")).toEqual([0]);
  await restoreFile(file, single, { replaces: true });
  expect(await onFirst(single, "FT.SEARCH i * LIMIT 0 0")).toEqual([2]);
});

test("neither the copy of a TEMPORARY index nor the replacement of one deletes keys", async () => {
  await onFirst(single, "FT.CREATE t TEMPORARY 86400 SCHEMA n NUMERIC");
  const file = await saveRdb(scope, single);
  const { warnings } = await restoreFile(file, single, { replaces: true });
  expect(warnings).toEqual([expect.stringContaining("index t was created without TEMPORARY 86400")]);
  const sides = [{ path: file }, { path: await saveRdb(scope, single) }] as const;
  expect(await verify(...sides, ALL, new RecordingUi())).toMatchObject({ ok: true });
  await onFirst(single, "FT.DROPINDEX t"); // would delete the documents of a TEMPORARY index
  expect(await single.keyCount()).toBe(2);
});

test("a target without search needs --skip-unsupported", async () => {
  const file = await saveRdb(scope, single);
  expect(await failureOf(restoreFile(file, redis))).toContain("cannot take the search index i");
  expect(await failureOf(runImport(single, redis))).toContain("cannot take the search index i");
  expect(await redis.keyCount()).toBe(0);
  const warnings = [expect.stringContaining("search index i is left out")];
  expect(await restoreFile(file, redis, { skipsUnsupported: true })).toMatchObject({
    keys: 2,
    indexes: 0,
    warnings,
  });
});

test("--skip-unsupported leaves out only what slotmesh cannot use of RediSearch's file", async () => {
  const file = join(tempDir(scope), "redisearch.rdb");
  const fields = [{ name: "n", type: "NUMERIC" }] as const;
  writeFileSync(
    file,
    rdbWith(
      indexesRecord(
        24,
        { name: "x", fields, language: 4 },
        { name: "y", fields, filter: "@n > 1", aliases: ["z"], synonyms: ["car"] },
      ),
    ),
  );
  expect(await failureOf(restoreFile(file, cluster))).toMatch(/search index x: .*chinese/);
  const { warnings } = await restoreFile(file, cluster, { skipsUnsupported: true });
  expect(warnings).toEqual([expect.stringContaining("search index x")]);
  await untilClusterLists("y");
  expect(await onFirst(cluster, "FT.SYNDUMP z")).toEqual(["car", ["group"]]);
  expect(await onFirst(cluster, "FT.INFO z")).toContainEqual(expect.arrayContaining(["filter", "@n > 1"]));
});

test("indexes are left out with database 0", async () => {
  const options = { skippedDatabases: new Set([0]) };
  const path = await saveRdb(scope, single);
  expect(await restoreFile(path, redis, options)).toMatchObject({ indexes: 0, warnings: [] });
  const selection = new Selection(options);
  const report = await verify({ path }, { server: redis.target }, { selection }, new RecordingUi());
  expect(report).toMatchObject({ ok: true });
});

test("an import that follows fails at a new index that it cannot copy", async () => {
  await onFirst(single, "FT.DROPINDEX i");
  const following = new Following(single, redis);
  await following.copied();
  await onFirst(single, "FT.CREATE j SCHEMA n NUMERIC");
  expect(await failureOf(following.finish())).toMatch(/search index j is left out.*--skip-unsupported/s);
});

test("with --skip-unsupported, an import that follows warns of such an index, and continues", async () => {
  await onFirst(single, "FT.DROPINDEX i");
  const following = new Following(single, redis, SKIPPING);
  await following.copied();
  await onFirst(single, "FT.CREATE j SCHEMA n NUMERIC");
  await onFirst(single, "HSET c n 1");
  expect((await following.finish()).warnings).toEqual([
    expect.stringContaining("search index j is left out"),
  ]);
  expect(await redis.keyCount()).toBe(3);
});

test("a backup and a restore keep a language, INDEXEMPTY and INDEXMISSING", async () => {
  await onFirst(single, "FT.CREATE de LANGUAGE german SCHEMA t TEXT INDEXEMPTY n NUMERIC INDEXMISSING");
  await single.client.mustAll([
    ["HSET", "c", "t", "Kindern"],
    ["HSET", "d", "t", ""],
  ]);
  const path = join(tempDir(scope), "backup");
  await takeBackup(single.target, path);
  expect(await restoreFile(path, cluster)).toMatchObject({ indexes: 2, warnings: [] });
  for (const [query, count] of [
    ["kinder", 1],
    ['@t:""', 1],
    ["ismissing(@n)", 2],
  ])
    expect(await onFirst(cluster, `FT.SEARCH de ${query} LIMIT 0 0 DIALECT 2`)).toEqual([count]);
});

test("an import with SCAN leaves indexes out only with --skip-unsupported", async () => {
  const options = await asUser(single, "~* +@all -psync -ft.info -ft.dropindex");
  const warnings = [expect.stringContaining("definition of the search index i")];
  expect(await failureOf(runImport(single, cluster, options))).toContain("--skip-unsupported");
  expect(await failureOf(runImport(single, redis, { method: "scan" }))).toContain("--skip-unsupported");
  expect(await runImport(single, cluster, { ...options, ...SKIPPING })).toMatchObject({
    indexes: 0,
    warnings,
  });
  expect(await runImport(single, redis, { method: "scan", ...SKIPPING })).toMatchObject({
    keys: 2,
    warnings: [expect.stringContaining("search index i is left out")],
  });
});

test("an import with PSYNC follows the creation, the change and the removal of indexes", async () => {
  const following = new Following(single, cluster);
  await following.copied();
  await untilClusterLists("i");
  await onFirst(single, "FT.DROPINDEX i");
  await onFirst(single, "FT.CREATE j SCHEMA n NUMERIC");
  await untilClusterLists("j");
  await onFirst(single, "FT.ALTER j SCHEMA ADD g TAG INDEXMISSING");
  await following.finish();
  expect(await onFirst(cluster, "FT.SEARCH j ismissing(@g) LIMIT 0 0 DIALECT 2")).toEqual([2]);
});

async function addSynonymsAndAlias(): Promise<void> {
  await onFirst(single, "HSET c t auto");
  await onFirst(single, "FT.CREATE cars SKIPINITIALSCAN SCHEMA t TEXT");
  await onFirst(single, "FT.SYNUPDATE cars g car auto");
  await onFirst(single, "FT.ALIASADD live cars");
}

test("a backup, a restore and an import keep aliases and synonyms, and verify compares both", async () => {
  await addSynonymsAndAlias();
  const path = join(tempDir(scope), "backup");
  await takeBackup(single.target, path);
  const compare = (): Promise<unknown> =>
    verify({ path }, { server: cluster.target }, ALL, new RecordingUi());
  for (const copy of [
    () => runImport(single, cluster),
    () => runImport(single, cluster, { method: "scan" }),
    () => restoreFile(path, cluster),
  ]) {
    await cluster.empty();
    await untilClusterLists();
    expect(await copy()).toMatchObject({ indexes: 2 });
    expect(await onFirst(cluster, "FT.SEARCH live car NOCONTENT")).toEqual([1, "c"]);
    expect(await compare()).toMatchObject({ ok: true });
  }
  await onFirst(cluster, "FT.SYNUPDATE live g van");
  expect(await compare()).toMatchObject({
    ok: false,
    indexDifferences: [{ name: "cars", kind: "synonyms" }],
  });
  await onFirst(cluster, "FT.ALIASDEL live");
  expect(await compare()).toMatchObject({ ok: false, indexDifferences: [{ name: "cars", kind: "aliases" }] });
});

test("verify reports that it cannot compare definitions without FT.INFO", async () => {
  const { source } = await asUser(single, "~* +@all -ft.info -ft.dropindex");
  const { notes } = await verify({ server: source }, { server: single.target }, ALL, new RecordingUi());
  expect(notes).toContainEqual(expect.stringContaining("allow +ft.info to compare their definitions"));
});

test("only --replace moves an alias of the target", async () => {
  await addSynonymsAndAlias();
  const file = await saveRdb(scope, single);
  await onFirst(cluster, "FT.CREATE own SCHEMA t TEXT");
  await onFirst(cluster, "FT.ALIASADD live own");
  expect(await failureOf(restoreFile(file, cluster))).toContain(
    "refuses the alias live of the search index cars",
  );
  expect(await onFirst(cluster, "FT.ALIASLIST own")).toEqual(["live"]);
  await restoreFile(file, cluster, { replaces: true });
  expect(await onFirst(cluster, "FT.ALIASLIST cars")).toEqual(["live"]);
});

test("an import follows aliases and synonyms without creating an index again", async () => {
  await addSynonymsAndAlias();
  await onFirst(single, "FT.ALIASADD gone cars");
  const following = new Following(single, cluster);
  await following.copied();
  for (const line of [
    "FT.ALIASUPDATE live i",
    "FT.ALIASDEL gone",
    "FT.SYNUPDATE cars g van",
    "FT.ALIASADD new cars",
  ])
    await onFirst(single, line);
  expect(await following.finish()).toMatchObject({ indexes: 2, warnings: [] });
  expect(await onFirst(cluster, "FT.ALIASLIST i")).toEqual(["live"]);
  expect(await onFirst(cluster, "FT.ALIASLIST cars")).toEqual(["new"]);
  expect(await onFirst(cluster, "FT.SEARCH new van NOCONTENT")).toEqual([1, "c"]);
});

test("a restore never drops the index behind an alias that has the name of a copied index", async () => {
  const file = await saveRdb(scope, single);
  await onFirst(cluster, "FT.CREATE own SCHEMA t TEXT");
  await onFirst(cluster, "FT.ALIASADD i own");
  expect(await failureOf(restoreFile(file, cluster))).toContain("FT.ALIASDEL");
  await restoreFile(file, cluster, { replaces: true });
  await untilClusterLists("own", "i");
});

test("an import follows the replacement of an index by an alias of the same name", async () => {
  await onFirst(single, "FT.CREATE next SCHEMA n NUMERIC");
  const following = new Following(single, cluster);
  await following.copied();
  await single.client.mustAll([["MULTI"], ["FT.DROPINDEX", "i"], ["FT.ALIASADD", "i", "next"], ["EXEC"]]);
  expect(await following.finish()).toMatchObject({ warnings: [] });
  expect(await onFirst(cluster, "FT.ALIASLIST next")).toEqual(["i"]);
});
