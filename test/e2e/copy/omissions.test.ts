// Tests that the copy commands read, count or name everything that they are given.
import { beforeEach, expect, test } from "bun:test";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { Selection } from "../../../src/copy/selection.ts";
import { verify } from "../../../src/copy/verify/verify.ts";
import { fileScope } from "../../support/cleanup.ts";
import { failureOf, takeBackup } from "../../support/copy/backups.ts";
import { runCli } from "../../support/copy/cli.ts";
import { hasProduct, startDeployment } from "../../support/copy/deployments.ts";
import { RecordingUi } from "../../support/copy/operator-ui.ts";
import { asUser, Following, runImport } from "../../support/copy/imports.ts";
import { restoreFile, saveRdb } from "../../support/copy/rdb-files.ts";
import { libraryOf } from "../../support/copy/source-keys.ts";
import { eventually } from "../../support/eventually.ts";
import { FakeTarget } from "../../support/migration/fake-target.ts";
import { integerField, moduleForm } from "../../support/rdb/module-forms.ts";
import { text } from "../../support/rdb/rdbforms.ts";
import { variants } from "../../support/repetitions.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const [source, target, redis] = await Promise.all([
  startDeployment(scope),
  startDeployment(scope),
  startDeployment(scope, { product: "redis-7.0", flags: { appendonly: "yes" } }),
]);
beforeEach(() => Promise.all([source, target, redis].map((side) => side.empty())));

function fileOf(content: Uint8Array | string, name = "dump.rdb"): string {
  const path = join(tempDir(scope), name);
  writeFileSync(path, content);
  return path;
}
const rdbOf = (header: string, ...records: number[][]): Buffer =>
  Buffer.concat([Buffer.from(header), Buffer.from(records.flat()), Buffer.of(255), Buffer.alloc(8)]);
const aux = (name: string, value: string): number[] => [250, ...text(name), ...text(value)];
const entry = (type: number, key: string): number[] => [type, ...text(key), ...text("v")];
const verifyFile = (
  path: string,
  ui = new RecordingUi(),
  skipsUnsupported = false,
): ReturnType<typeof verify> =>
  verify({ path }, { server: target.target }, { selection: new Selection({ skipsUnsupported }) }, ui);

test("a single file of an AOF is not taken for the whole AOF", async () => {
  await redis.client.must("SET", "k", 1);
  const aof = join(tempDir(scope), "appendonlydir");
  cpSync(join(redis.masters[0]!.dir, "appendonlydir"), aof, { recursive: true });
  const increment = join(aof, "appendonly.aof.1.incr.aof");
  expect(await failureOf(restoreFile(increment, target))).toMatch(/a part of an AOF.*name the directory/);
  const base = join(aof, "appendonly.aof.1.base.rdb");
  const warning = expect.stringContaining("is the base file of an AOF");
  expect(await failureOf(restoreFile(base, target))).toMatch(/base file.*--allow-partial/s);
  expect(await restoreFile(base, target, { allowsPartial: true })).toMatchObject({
    ok: true,
    warnings: [warning],
  });
  expect(await verifyFile(base)).toMatchObject({ ok: false, notes: [warning] });
});

test("KeyDB's member expiries, empty collections and foreign AUX fields are counted and shown", async () => {
  const hash = [4, ...text("h"), 1, ...text("f"), ...text("v")];
  const expiry = [aux("keydb-subexpire-key", "f"), aux("keydb-subexpire-when", "4102444800000")];
  const unusedModule = [247, ...moduleForm("graphdata", 13, [integerField(2), integerField(0)]).slice(1)];
  const emptySet = [2, ...text("s"), 0];
  const path = fileOf(
    rdbOf("REDIS0009", aux("ctime", "1"), aux("lua", "return 1"), unusedModule, hash, ...expiry, emptySet),
  );
  const skipped = { memberExpiries: 1, emptyKeys: 1, auxFields: 2 };
  const warning = expect.stringContaining("EXPIREMEMBER");
  const ui = new RecordingUi();
  expect(await failureOf(restoreFile(path, target))).toMatch(/EXPIREMEMBER.*--skip-unsupported/s);
  expect(await restoreFile(path, target, { skipsUnsupported: true }, ui)).toMatchObject({
    keys: 1,
    skipped,
    warnings: [warning],
  });
  expect(ui.text).toContain("Skipped 1 KeyDB expiry time of a field or member.");
  expect(await verifyFile(path, ui, true)).toMatchObject({ ok: true, a: { skipped }, notes: [warning] });
  expect(ui.lines.at(-1)).toBe("A and B are equal, within the limits above.");
});

test("every command counts what the selection leaves out", async () => {
  await source.client.mustAll(["a", "b", "c"].map((key) => ["SET", key, 1]));
  await source.onMasters("FUNCTION", "LOAD", libraryOf("lib", 1));
  await source.onMasters("FT.CREATE", "i", "SCHEMA", "n", "NUMERIC");
  const match = Buffer.from("a");
  const selection = new Selection({ match });
  const expected = { unselectedKeys: 2, skipped: { unselectedLibraries: 1, unselectedIndexes: 1 } };
  expect(await restoreFile(await saveRdb(scope, source), target, { match })).toMatchObject(expected);
  for (const method of ["psync", "scan"] as const) {
    const ui = new RecordingUi();
    expect(await runImport(source, target, { selection, method, replaces: true }, ui)).toMatchObject(
      expected,
    );
    expect(ui.lines).toContain("Skipped 2 keys: not selected.");
  }
  const { a, b } = await verify(
    { server: source.target },
    { server: target.target },
    { selection },
    new RecordingUi(),
  );
  expect([a.skipped, b.skipped]).toEqual([{ unselectedKeys: 2 }, {}]);
});

test("a scan needs --allow-partial if the source has indexes that the user may not list", async () => {
  await source.onMasters("FT.CREATE", "i", "SCHEMA", "n", "NUMERIC");
  const options = { ...(await asUser(source, "~* +@all -ft._list")), method: "scan" } as const;
  expect(await failureOf(runImport(source, target, options))).toContain("--allow-partial");
  expect((await runImport(source, target, { ...options, allowsPartial: true })).warnings).toEqual([
    expect.stringContaining("Search indexes are left out"),
  ]);
});

test("an unsupported key that arrives while an import follows is counted", async () => {
  const following = new Following(source, redis, { selection: new Selection({ skipsUnsupported: true }) });
  await following.copied();
  await source.client.must("JSON.SET", "j", "$", "1");
  expect(Object.keys((await following.finish()).unsupportedKeys)).toEqual([
    "a JSON document (type ReJSON-RL)",
  ]);
});

test.each(["REDIS0016", "VALKEY081"])(
  "the known types of %s are read, and any other is named",
  async (header) => {
    const report = await restoreFile(fileOf(rdbOf(header, entry(0, "k"))), target);
    expect(report).toMatchObject({
      keys: 1,
      warnings: [expect.stringContaining("is newer than slotmesh knows")],
    });
    const unknown = fileOf(rdbOf(header, entry(40, "t")));
    expect(await failureOf(restoreFile(unknown, target))).toMatch(/key t: .* unknown RDB type 40/);
    expect(await failureOf(restoreFile(fileOf(rdbOf(header, [241])), target))).toContain(
      "unknown opcode 241",
    );
  },
);

test("the types of Dragonfly and KeyDB are named", async () => {
  const json = fileOf(rdbOf("REDIS0009", entry(30, "j"), entry(0, "k")));
  expect(await failureOf(restoreFile(json, target))).toContain("key j is a JSON document of Dragonfly");
  expect(await failureOf(restoreFile(fileOf(rdbOf("REDIS0009", entry(64, "c"))), target))).toContain(
    "cron job of KeyDB",
  );
  expect(await restoreFile(json, target, { skipsUnsupported: true })).toMatchObject({ ok: true, keys: 1 });
});

test("a gzip file is read, and other formats are named", async () => {
  const value = Buffer.from(crypto.getRandomValues(new Uint8Array(60_000))).toString("hex");
  await source.client.mustAll(Array.from({ length: 20 }, (_, i) => ["SET", `k${i}`, value]));
  const packed = gzipSync(readFileSync(await saveRdb(scope, source)));
  const path = fileOf(packed, "dump.rdb.gz");
  expect(await restoreFile(path, target)).toMatchObject({ ok: true, keys: 20 });
  expect(await verifyFile(path)).toMatchObject({ ok: true, b: { keys: 20 } });
  const tar = Buffer.concat([Buffer.alloc(257), Buffer.from("ustar")]);
  for (const [content, cause] of [
    [packed.subarray(0, -4), "gzip data is truncated"],
    [Buffer.concat([packed.subarray(0, 10), Buffer.alloc(99, 255)]), "gzip data is truncated or damaged"],
    [gzipSync(tar), "packed with tar"],
    [Bun.zstdCompressSync(packed), "packed with zstd"],
  ] as const)
    expect(await failureOf(restoreFile(fileOf(content), target))).toContain(cause);
});

test("a manifest may have a byte order mark, and a file that it does not list is named", async () => {
  await source.client.must("SET", "k", 1);
  const path = join(tempDir(scope), "backup");
  await takeBackup(source.target, path);
  const manifest = readFileSync(join(path, "manifest.json"), "utf8");
  writeFileSync(join(path, "shard-2.rdb"), "");
  writeFileSync(join(path, "manifest.json"), `\ufeff${manifest}`, "utf16le");
  expect(await failureOf(restoreFile(path, target))).toContain("UTF-16");
  writeFileSync(join(path, "manifest.json"), `\ufeff${manifest}`);
  const warnings = [expect.stringContaining("shard-2.rdb is not read")];
  expect(await failureOf(restoreFile(path, target))).toContain("shard-2.rdb is not read");
  expect(await restoreFile(path, target, { replaces: true, allowsPartial: true })).toMatchObject({
    keys: 1,
    warnings,
  });
});

test.each(variants(["psync", "scan"] as const, 1))(
  "%s: stopping while the source has writes fails, and the same import starts over",
  async (method) => {
    const following = new Following(source, target, { method }, Infinity);
    await following.copied();
    let failure: string | undefined;
    void failureOf(following.finish()).then((message) => (failure = message));
    await eventually(async () => (await source.client.must("INCR", "n"), failure !== undefined));
    expect(failure).toContain("stopped while the source was receiving writes");
    expect(await new Following(source, target, { method }).finish()).toMatchObject({
      countCheck: { result: "equal" },
    });
  },
);

test("stopping fails if the writes have resumed after it was safe to switch", async () => {
  const following = new Following(source, target, {}, 1500);
  await following.safe();
  const failure = failureOf(following.unsafe().then(() => following.finish()));
  while (Bun.peek.status(failure) === "pending") await source.client.must("INCR", "n");
  expect(await failure).toMatch(/stopped while the source was receiving writes.*needs an empty target/s);
});

test("stopping early succeeds if the source is idle, and reports that it is safe to switch", async () => {
  await source.client.must("SET", "k", 1);
  const following = new Following(source, target, {}, Infinity);
  await following.copied();
  expect(await following.finish()).toMatchObject({ countCheck: { result: "equal" } });
  expect(following.ui.text).toContain("safe to switch if the writers are stopped");
});

test("a scan counts the keys that a master keeps in another master's slot", async () => {
  const cluster = await startDeployment(scope, { product: "redis-7.0", masters: 2 });
  const [first, second] = await Promise.all(cluster.masters.map((master) => master.connect()));
  const [slot, id] = [await first!.must("CLUSTER", "KEYSLOT", "a"), await second!.text("CLUSTER", "MYID")];
  await first!.mustAll([
    ["CLUSTER", "SETSLOT", Number(slot), "IMPORTING", id],
    ["ASKING"],
    ["SET", "a", 1],
    ["CLUSTER", "SETSLOT", Number(slot), "STABLE"],
  ]);
  const skipped = { hiddenKeys: 1 };
  const following = new Following(cluster, target, { method: "scan" });
  expect((await following.finish()).skipped).toEqual(skipped);
  expect((await runImport(cluster, target, { method: "scan" })).skipped).toEqual(skipped);
  const options = { selection: new Selection({ match: Buffer.from("*") }) };
  const sides = [{ server: cluster.target }, { server: target.target }] as const;
  expect((await verify(...sides, options, new RecordingUi())).a.skipped).toEqual(skipped);
});

test("verify counts the hash fields that have expired", async () => {
  const expired = [1, 0, 0, 0, 0, 0, 0, 0];
  const hash = [
    24,
    ...text("h"),
    ...expired,
    2,
    1,
    ...text("f"),
    ...text("v"),
    0,
    ...text("g"),
    ...text("v"),
  ];
  await target.client.must("HSET", "h", "g", "v");
  expect(await verifyFile(fileOf(rdbOf("REDIS0012", hash)))).toMatchObject({
    ok: true,
    a: { skipped: { expiredFields: 1 } },
  });
});

test.if(hasProduct("redis"))(
  "a stream with idempotent producers needs --skip-unsupported if the target cannot keep them",
  async () => {
    const newer = await startDeployment(scope, { product: "redis" });
    await newer.client.must("XADD", "s", "*", "f", 1);
    expect((await runImport(newer, redis)).warnings).toEqual([]);
    await newer.client.must("XADD", "s", "IDMP", "producer", "first", "*", "f", 2);
    const warnings = [expect.stringContaining("idempotent producers")];
    const selection = new Selection({ skipsUnsupported: true });
    for (const method of ["psync", "scan"] as const) {
      await redis.empty();
      expect(await failureOf(runImport(newer, redis, { method }))).toContain("idempotent producers");
      expect(await runImport(newer, redis, { method, selection })).toMatchObject({ warnings });
    }
  },
);

test("a sentinel is named, with its master", async () => {
  const info = "redis_mode:sentinel\r\nmaster0:name=m,status=ok,address=127.0.0.1:7000,slaves=1\r\n";
  const sentinel = await FakeTarget.start(scope, () => `$${info.length}\r\n${info}\r\n`);
  const failure = await failureOf(
    runImport(source, target, { source: { host: "127.0.0.1", port: sentinel.port } }),
  );
  expect(failure).toContain(
    "is a sentinel, which has no data. Name the address of its master (127.0.0.1:7000)",
  );
});

test("a URL's query is ignored with a warning, unless it asks for TLS or a database", async () => {
  const importWith = (query: string) =>
    runCli(["import", `${source.url}/?${query}`, target.address, "--dry-run"]);
  const [ignored, tls, database] = await Promise.all(
    ["ssl_cert_reqs=none&token=secret", "ssl=true", "db=2"].map(importWith),
  );
  expect(ignored!.output).not.toContain("secret");
  expect(ignored).toMatchObject({
    code: 0,
    output: expect.stringContaining("query is ignored (ssl_cert_reqs, token)"),
  });
  expect(tls).toMatchObject({ code: 1, output: expect.stringContaining("write rediss://") });
  expect(database).toMatchObject({ code: 1, output: expect.stringContaining("cannot select a database") });
});

test("a line break at the end of a password variable is named", async () => {
  const { username, password } = await source.addUser("reader", "~* +@all");
  const env = { REDISCLI_AUTH: `${password}\n`, SLOTMESH_SOURCE_AUTH: `${password}\r\n` };
  const results = await Promise.all([
    runCli(["status", source.address, "--user", username], { env }),
    runCli(["import", source.url, target.address, "--source-user", username], { env }),
  ]);
  for (const { output } of results) expect(output).toContain("ends in a line break");
});
