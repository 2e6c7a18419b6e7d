// Restores into a target that is in use.
import { beforeEach, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { runCli } from "../../support/copy/cli.ts";
import { differences } from "../../support/copy/compare.ts";
import { fillDeployment } from "../../support/copy/data.ts";
import { startDeployment } from "../../support/copy/deployments.ts";
import { RecordingUi } from "../../support/copy/operator-ui.ts";
import { runImport } from "../../support/copy/imports.ts";
import { restoreFile, saveRdb } from "../../support/copy/rdb-files.ts";
import { libraryOf } from "../../support/copy/source-keys.ts";

const scope = fileScope();
const [source, cluster, single] = await Promise.all([
  startDeployment(scope),
  startDeployment(scope, { masters: 2 }),
  startDeployment(scope),
]);
beforeEach(() => Promise.all([source, cluster, single].map((side) => side.empty())));

test("every type arrives whole, and a second run changes nothing", async () => {
  const { length: keys } = await fillDeployment(source, { copies: 1 });
  const file = await saveRdb(scope, source);
  const options = { keepsExisting: true, largeStreamBytes: 1 };
  expect(await restoreFile(file, cluster, options)).toMatchObject({ ok: true, keys, libraries: 2 });
  const skipped = { existingKeys: keys, existingLibraries: 2 };
  expect(await restoreFile(file, cluster, options)).toMatchObject({
    ok: true,
    keys: 0,
    libraries: 0,
    skipped,
  });
  expect(await differences(source, cluster)).toEqual([]);
});

test("a prefix restores every type beside a newer value, and duplicates no equal value", async () => {
  const { length: keys } = await fillDeployment(source, { copies: 1, hasFunctions: false });
  const file = await saveRdb(scope, source);
  const options = { keepsExisting: true, conflictPrefix: "old:", largeStreamBytes: 1 };
  const forEachKey = (pattern: string, statement: string): Promise<unknown> =>
    single.onMasters("EVAL", `for _, key in ipairs(redis.call('KEYS', '${pattern}')) do ${statement} end`, 0);
  await restoreFile(file, single, options);
  expect(await restoreFile(file, single, options)).toMatchObject({ ok: true, keys: 0, conflicts: [] });
  await forEachKey("*", "redis.call('SET', key, 'newer')");
  expect(await restoreFile(file, single, options)).toMatchObject({ ok: true, keys });
  expect(await restoreFile(file, single, options)).toMatchObject({
    keys: 0,
    skipped: { existingKeys: keys },
  });
  await forEachKey(
    "old:*",
    "assert(redis.call('GET', key:sub(5)) == 'newer') redis.call('RENAME', key, key:sub(5))",
  );
  expect(await differences(source, single)).toEqual([]);
});

test("a restore fails if the new name of a key has other data too", async () => {
  await source.client.must("SET", "key", "old");
  await single.client.must("MSET", "key", "newer", "old:key", "unrelated");
  const restoring = restoreFile(await saveRdb(scope, source), single, {
    keepsExisting: true,
    conflictPrefix: "old:",
  });
  await expect(restoring).rejects.toThrow("Choose another --conflict-prefix");
  expect(await single.client.must("MGET", "key", "old:key")).toEqual(["newer", "unrelated"]);
});

test("newer values and libraries stay, also those written after the plan", async () => {
  await source.client.mustAll([
    ["SET", "string", "old", "EX", 3600],
    ["SET", "missing", "old"],
    ["SADD", "set", "old"],
    ["HSET", "hash", "old", 1],
    ["HEXPIRE", "hash", 3600, "FIELDS", 1, "old"],
    ["SETRANGE", "{}large", 1_000_000, "old"],
  ]);
  await source.onMasters("FUNCTION", "LOAD", libraryOf("lib", 1));
  const names = ["string", "set", "hash", "{}large"];
  const ui = new RecordingUi(async () => {
    await cluster.client.mustAll(names.map((name) => ["SET", name, "new"]));
    await cluster.onMasters("FUNCTION", "LOAD", libraryOf("lib", 2));
    return true;
  });
  const report = await restoreFile(await saveRdb(scope, source), cluster, { keepsExisting: true }, ui);
  expect(report).toMatchObject({ ok: true, keys: 1, skipped: { existingKeys: 4, existingLibraries: 1 } });
  expect(ui.text).toContain("Skipped 4 keys that the target already has.");
  for (const name of names)
    expect(
      await cluster.client.mustAll([
        ["GET", name],
        ["TTL", name],
      ]),
    ).toEqual(["new", -1]);
  expect(await cluster.client.must("GET", "missing")).toBe("old");
  expect(await cluster.onMasters("FCALL", "lib", 0)).toEqual([2, 2]);
  expect(await cluster.keyCount()).toBe(5);
});

test("an expired key does not delete the target's key", async () => {
  await source.onMasters("DEBUG", "SET-ACTIVE-EXPIRE", 0);
  await source.client.must("SET", "k", "old", "PX", 1);
  await single.client.must("SET", "k", "new");
  expect(await restoreFile(await saveRdb(scope, source), single, { keepsExisting: true })).toMatchObject({
    ok: true,
  });
  expect(await single.client.must("GET", "k")).toBe("new");
});

test("--replace keeps an identical index, and replaces one that differs only in what FT.INFO omits", async () => {
  const index = (name: string, efRuntime: number): string[] =>
    `FT.CREATE ${name} SCHEMA v VECTOR HNSW 8 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 EF_RUNTIME ${efRuntime}`.split(
      " ",
    );
  for (const request of [index("same", 10), index("other", 10)]) await source.onMasters(...request);
  for (const request of [index("same", 10), index("other", 20)]) await single.onMasters(...request);
  await single.onMasters("CONFIG", "RESETSTAT");
  const ui = new RecordingUi();
  const report = await restoreFile(await saveRdb(scope, source), single, { replaces: true }, ui);
  expect(report).toMatchObject({ indexes: 1, skipped: { existingIndexes: 1 }, warnings: [] });
  expect(ui.text).toContain("Keep the target's search indexes");
  expect(ui.text).not.toContain("Create the");
  expect(await runImport(source, single, { replaces: true })).toMatchObject({
    indexes: 0,
    skipped: { existingIndexes: 2 },
  });
  expect(String(await single.onMasters("INFO", "commandstats"))).toMatch(/ft.dropindex:calls=1,/i);
});

test("only a user who may describe or drop an index can list its definition", async () => {
  const definition = ["i", "SCHEMA", "secret", "NUMERIC"];
  await single.onMasters("FT.CREATE", ...definition);
  const client = await single.masters[0]!.connect();
  const listAs = async (rules: string): Promise<unknown> => {
    const { username, password } = await single.addUser("lister", `~* +ft._list ${rules}`);
    await client.ok("AUTH", username, password);
    return await client.must("FT._LIST", "WITHDEFINITIONS");
  };
  expect(await listAs("+ft.info|other")).toEqual(["i"]);
  for (const rules of ["+ft.info", "+ft.dropindex"])
    expect(await listAs(rules)).toEqual([expect.arrayContaining(definition)]);
});

test("the flag reaches the restore, and excludes --replace", async () => {
  for (const [value, { client }] of [source, single].entries()) await client.must("SET", "k", value);
  const args = ["restore", await saveRdb(scope, source), single.address, "--yes", "--keep-existing"];
  const [alone, both] = await Promise.all([runCli(args), runCli([...args, "--replace"])]);
  expect(alone).toMatchObject({ code: 0, output: expect.stringContaining("same name will be kept") });
  expect(both).toMatchObject({ code: 1, output: expect.stringContaining("exclude each other") });
  expect(await single.client.must("GET", "k")).toBe("1");
});
