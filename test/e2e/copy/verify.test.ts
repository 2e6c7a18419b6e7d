// `slotmesh verify` on real servers and files.
import { afterEach, beforeAll, describe, expect, test } from "bun:test";
import { once } from "node:events";
import { readdirSync, readFileSync, truncateSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { Selection, type SelectionOptions } from "../../../src/copy/selection.ts";
import { MARKER_NAME } from "../../../src/copy/target/marker.ts";
import type { VerifyReport } from "../../../src/copy/verify/report.ts";
import type { Place } from "../../../src/copy/verify/sides.ts";
import { verify } from "../../../src/copy/verify/verify.ts";
import { fileScope } from "../../support/cleanup.ts";
import { mustRunCli, reportOf, runCli, spawnCli } from "../../support/copy/cli.ts";
import { fillDeployment, type FillOptions, LIBRARIES } from "../../support/copy/data.ts";
import { hasProduct, startDeployment, type TestDeployment } from "../../support/copy/deployments.ts";
import { RecordingUi } from "../../support/copy/operator-ui.ts";
import { saveRdb } from "../../support/copy/rdb-files.ts";
import { IS_LONG_RUN, longTest, repetitions, variants } from "../../support/repetitions.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";

const scope = fileScope();
const FUTURE_MS = 5e12;

/** Makes a server choose other encodings than by default. */
const OTHER_ENCODINGS = {
  "hash-max-listpack-entries": 2,
  "set-max-intset-entries": 2,
  "zset-max-listpack-entries": 1000,
  "zset-max-listpack-value": 1000,
  "list-max-listpack-size": 3,
  "stream-node-max-entries": 2,
  "hll-sparse-max-bytes": 0,
  rdbcompression: "no",
};

type Subject = TestDeployment | string;

const placeOf = (subject: Subject): Place =>
  typeof subject === "string" ? { path: subject } : { server: subject.target };

const run = (a: Subject, b: Subject, options: SelectionOptions = {}): Promise<VerifyReport> =>
  verify(placeOf(a), placeOf(b), { selection: new Selection(options) }, new RecordingUi());

async function differences(a: Subject, b: Subject, options?: SelectionOptions): Promise<string[]> {
  const report = await run(a, b, options);
  const lines = [
    ...report.differences.map(({ key, kind }) => `${key}: ${kind}`),
    ...report.libraryDifferences.map(({ name, kind }) => `library ${name}: ${kind}`),
  ];
  expect(report.ok).toBe(lines.length === 0);
  return lines;
}

let cluster: TestDeployment;
let redis: TestDeployment;

beforeAll(async () => {
  [cluster, redis] = await Promise.all([
    startDeployment(scope, { masters: 2 }),
    startDeployment(scope, { product: "redis-7.0", flags: OTHER_ENCODINGS }),
  ]);
});

afterEach(() => Promise.all([cluster.empty(), redis.empty()]));

const SMALL_DATA: FillOptions = { copies: 1, hasLargeValues: false, hasFieldExpiries: false };

const fillBoth = (options: FillOptions): Promise<Buffer[][]> =>
  Promise.all([cluster, redis].map((side) => fillDeployment(side, options)));

describe("data that the same commands have written", () => {
  // Outside a soak, "names every key and library that differs" compares the same sides.
  longTest("is equal on slotmesh, on Redis 7.0 and in a file", async () => {
    const [keys] = await fillBoth({ hasFieldExpiries: false });
    await cluster.client.must("PFCOUNT", "sparse-hll:0");
    const counts = { keys: keys!.length, libraries: LIBRARIES.length };
    expect(await run(cluster, redis)).toMatchObject({ ok: true, a: counts, b: counts, notes: [] });
    expect(await differences(await saveRdb(scope, redis), cluster)).toEqual([]);
  });

  for (const product of variants(["redis", "valkey"] as const, 0))
    test.skipIf(!hasProduct(product))(`is equal on ${product}, until a field's expiry changes`, async () => {
      const peer = await startDeployment(scope, { product, flags: OTHER_ENCODINGS });
      const data = { copies: repetitions(1, 3), hasLargeValues: IS_LONG_RUN };
      await Promise.all([cluster, peer].map((side) => fillDeployment(side, data)));
      const file = await saveRdb(scope, peer);
      expect(await differences(peer, cluster)).toEqual([]);
      expect(await differences(cluster, file)).toEqual([]);

      await peer.client.mustAll([
        ["HPERSIST", "expiring-fields:0", "FIELDS", 1, "element 1"],
        ["HPEXPIREAT", "expiring-table:0", FUTURE_MS, "FIELDS", 1, "element 6"],
      ]);
      const expected = ["expiring-fields:0: expiry", "expiring-table:0: expiry"];
      expect(await differences(peer, cluster)).toEqual(expected);
      expect(await differences(file, await saveRdb(scope, peer))).toEqual(expected);
    });
});

test("names every key and library that differs", async () => {
  await fillBoth({ ...SMALL_DATA, hasLargeValues: true });
  const file = await saveRdb(scope, redis);
  await cluster.client.mustAll([
    ["HSET", "hash:0", "element 1", "changed"],
    ["HSET", "large-hash:0", "element 1001", "changed"],
    ["PERSIST", "binary:0"],
    ["DEL", "list:0"],
    ["SET", "extra", 1],
    ["SET", "set:0", "a string"],
    ["XACK", "stream:0", "workers", "2-1"],
  ]);
  await cluster.onMasters("FUNCTION", "DELETE", "answers");
  await cluster.onMasters("FUNCTION", "LOAD", "REPLACE", `${LIBRARIES[1]} `);
  for (const original of [redis, file])
    expect(await differences(original, cluster)).toEqual([
      "binary:0: expiry",
      "extra: missing in A",
      "hash:0: value",
      "large-hash:0: value",
      "list:0: missing in B",
      "set:0: type",
      "stream:0: value",
      "library answers: missing in B",
      "library echoes: code",
    ]);
  expect(await differences(redis, cluster, { match: Buffer.from("h*") })).toEqual(["hash:0: value"]);
});

test("finds a library that one master of side B lacks", async () => {
  for (const side of [cluster, redis]) await side.onMasters("FUNCTION", "LOAD", LIBRARIES[0]);
  await (await cluster.masters[0]!.connect()).must("FUNCTION", "DELETE", "answers");
  expect(await differences(redis, cluster)).toEqual(["library answers: uneven in B"]);
  expect(await differences(cluster, redis)).toEqual([]);
});

test("finds one changed field in a hash that is read with HSCAN", async () => {
  const pairs = Array.from({ length: 5000 }, (_, i) => [i, String(i).padEnd(1200, "x")]).flat();
  for (const { client } of [cluster, redis]) await client.must("HSET", "huge", ...pairs);
  const file = await saveRdb(scope, redis);
  expect(await differences(file, cluster)).toEqual([]);
  await redis.client.must("HSET", "huge", 4321, "4321".padEnd(1200, "y"));
  expect(await differences(cluster, redis)).toEqual(["huge: value"]);
  expect(String(await redis.onMasters("INFO", "commandstats"))).toContain("cmdstat_hscan");
});

test("a key that has expired since the file was saved is no difference", async () => {
  await redis.client.must("SET", "brief", 1, "PXAT", FUTURE_MS);
  const file = await saveRdb(scope, redis);
  await redis.client.must("DEL", "brief");
  // Moves the expiry time into the past. A checksum of zero is not checked.
  const bytes = readFileSync(file);
  bytes.writeBigInt64LE(1000n, bytes.indexOf(new Uint8Array(BigInt64Array.of(BigInt(FUTURE_MS)).buffer)));
  writeFileSync(file, bytes.fill(0, bytes.length - 8));
  expect(await run(file, redis)).toMatchObject({
    ok: true,
    notes: [expect.stringMatching(/^A: 1 key with an expiry/)],
  });
});

test("two nodes of one cluster are no proof of a copy", async () => {
  const other = { server: { ...cluster.target, port: cluster.masters[1]!.port } };
  const report = await verify(placeOf(cluster), other, { selection: new Selection() }, new RecordingUi());
  expect(report).toMatchObject({ ok: false, notes: [expect.stringContaining("the same deployment")] });
});

test("a side that hides its libraries needs --allow-partial", async () => {
  await redis.onMasters("FUNCTION", "LOAD", LIBRARIES[0]);
  const server = { ...redis.target, ...(await redis.addUser("narrow", "~* +@all -function")) };
  const ui = new RecordingUi();
  const compare = (allowsPartial: boolean) =>
    verify({ server }, placeOf(cluster), { selection: new Selection(), allowsPartial }, ui);
  expect((await compare(false)).ok).toBe(false);
  expect(ui.lines.at(-1)).toContain("--allow-partial");
  expect((await compare(true)).ok).toBe(true);
  expect(ui.text).toContain("A has 0 keys.\n");
  expect(ui.text).toContain("A and B are equal, within the limits above.");
});

test("an expiry time above 2^53 ms is equal in a file and on its server", async () => {
  await redis.client.must("SET", "far", 1, "PXAT", "9000000000000000000");
  expect(await differences(await saveRdb(scope, redis), redis)).toEqual([]);
});

test("the marker of an unfinished restore is a difference, with an explanation", async () => {
  await cluster.client.must("SET", MARKER_NAME, "restore");
  expect(await run(redis, cluster)).toMatchObject({
    ok: false,
    differences: [{ key: MARKER_NAME, kind: "missing in A" }],
    notes: [expect.stringMatching(/^B: .* was interrupted/)],
  });
});

test("--map-db and --skip-db verify a copy that used them", async () => {
  await redis.clientOf(1).must("SET", "moved", 1);
  await redis.clientOf(2).must("SET", "left", 1);
  await cluster.client.must("SET", "moved", 1);
  const mappedDatabases = new Map([[1, 0]]);
  expect((await run(redis, cluster, { mappedDatabases })).differences).toEqual([
    { database: 2, key: "left", kind: "missing in B" },
  ]);
  expect(await differences(redis, cluster, { mappedDatabases, skippedDatabases: new Set([2]) })).toEqual([]);
});

test("a server that denies PEXPIRETIME and FUNCTION is compared as far as possible, with notes", async () => {
  await fillBoth(SMALL_DATA);
  await cluster.client.must("PERSIST", "binary:0");
  const login = await redis.addUser("old", "~* +@all -pexpiretime -function");
  const ui = new RecordingUi();
  const selection = new Selection();
  const report = await verify({ server: { ...redis.target, ...login } }, placeOf(cluster), { selection }, ui);
  // A stall can exceed the tolerance, so further keys may differ.
  expect(report.differences).toContainEqual({ database: 0, key: "binary:0", kind: "expiry" });
  expect(report).toMatchObject({ expiryToleranceMs: 2000, libraryDifferences: [] });
  expect(ui.text).toContain("A: Function libraries are left out");
  expect(ui.text).toContain("expiry times within 2 s count as equal");
});

test.skipIf(!hasProduct("redis"))(
  "an unsupported type stops the comparison unless it is skipped",
  async () => {
    const peer = await startDeployment(scope, { product: "redis" });
    await peer.client.must("ARSET", "array", 0, "value");
    await expect(run(peer, cluster)).rejects.toThrow(/key array is .*--skip-unsupported/);
    expect(await run(peer, cluster, { skipsUnsupported: true })).toMatchObject({
      ok: true,
      a: { skippedKeys: 1 },
    });
  },
);

describe("the command", () => {
  test("lists the first of many differences, and exits with 1", async () => {
    await redis.client.must("MSET", ...Array.from({ length: 3000 }, (_, i) => [`key:${i}`, i]).flat());
    await cluster.client.must("SET", Buffer.from("a\xff\n\x1b", "latin1"), 1);
    const { code, stdout } = await runCli(["verify", redis.url, cluster.address, "--limit", "2"]);
    expect(code).toBe(1);
    expect(stdout.split("\n").filter((line) => !/^(\[|[AB]: )/.test(line))).toEqual([
      "A has 3,000 keys and 0 function libraries.",
      "B has 1 key and 0 function libraries.",
      String.raw`  missing in A  db 0  "a\xff\n\x1b"`,
      "  missing in B  db 0  key:0",
      "A and B differ in 3,001 keys. The list has 2 keys; raise --limit for more.",
      "",
    ]);
  });

  test("--json distinguishes binary keys", async () => {
    for (const key of ["\xff", "\\xff", "\xc3\xbf"])
      await redis.client.must("SET", Buffer.from(key, "latin1"), 1);
    const result = await runCli(["verify", await saveRdb(scope, redis), cluster.address, "--json"]);
    expect(result.code).toBe(1);
    expect(JSON.parse(result.stdout)).toMatchObject({
      ok: false,
      differingKeys: 3,
      isCountExact: true,
      differences: ["\\x5cxff", "ÿ", "\\xff"].map((key) => ({ database: 0, key, kind: "missing in B" })),
    });
  });

  // Outside a soak, manual.test.ts verifies a backup, and backup.test.ts damages one.
  longTest("compares a backup with a deployment, and refuses the backup once it is truncated", async () => {
    await fillBoth(SMALL_DATA);
    const directory = join(tempDir(scope), "backup");
    await mustRunCli(["backup", cluster.address, directory]);
    expect(reportOf(await mustRunCli(["verify", directory, redis.address, "--json"]))).toMatchObject({
      ok: true,
    });
    await redis.client.must("DEL", "zset:0");
    expect(await differences(redis, directory)).toEqual(["zset:0: missing in A"]);

    const name = readdirSync(directory).find((file) => file.endsWith(".rdb"))!;
    truncateSync(join(directory, name), 50);
    await expect(run(directory, cluster)).rejects.toThrow(name);
  });

  test("refuses a damaged file and a mistyped path", async () => {
    await redis.client.must("SET", "key", "original");
    const file = await saveRdb(scope, redis);
    writeFileSync(file, readFileSync(file, "latin1").replace("original", "tampered"), "latin1");
    const [damaged, mistyped] = await Promise.all([
      runCli(["verify", file, file, "--json"]),
      runCli(["verify", `${file}x`, redis.address]),
    ]);
    expect([damaged.code, mistyped.code]).toEqual([1, 1]);
    expect(reportOf(damaged)).toEqual({ ok: false, error: expect.stringContaining("checksum") });
    expect(mistyped.output).toContain("saved.rdbx does not exist");
  });

  test("--json reports an interruption", async () => {
    const listener = createServer();
    await once(listener.listen(0, "127.0.0.1"), "listening");
    const connected = once(listener, "connection");
    const silent = String((listener.address() as AddressInfo).port);
    const child = spawnCli(scope, ["verify", silent, silent, "--json"]);
    const [socket] = (await connected) as [Socket];
    socket.on("error", () => {});
    listener.close();
    expect((await child.stop("SIGINT")).code).toBe(130);
    socket.destroy();
    expect(JSON.parse(await child.stdout)).toEqual({
      ok: false,
      error: expect.stringContaining("incomplete"),
    });
  });

  test("uses TLS and a read-only user on each side", async () => {
    const start = async (prefix: string, product: "slotmesh" | "redis-7.0") => {
      const tls = new TestCa(tempDir(scope)).issue();
      const side = await startDeployment(scope, { product, tls, password: "of-the-default-user" });
      await fillDeployment(side, SMALL_DATA);
      const { username, password } = await side.addUser(
        `${prefix}reader`,
        "~* +@read +@connection +info +function|list",
      );
      const args = [...tls.cliArgs, "--user", username, "--pass", password];
      return { address: side.address, args: args.map((arg) => arg.replace(/^--/, `--${prefix}`)) };
    };
    const [a, b] = await Promise.all([start("source-", "redis-7.0"), start("", "slotmesh")]);
    const { output } = await mustRunCli(["verify", a.address, b.address, ...a.args, ...b.args]);
    expect(output).toContain("2 function libraries.\nA and B are equal.");
    // Without source flags, both sides use the ordinary login.
    await mustRunCli(["verify", b.address, b.address, "--allow-partial", ...b.args]);
  });
});

test("a pattern that selects no key on either side fails the comparison", async () => {
  await redis.client.must("SET", "key", "value");
  const notesOf = async (match: string) => (await run(cluster, redis, { match: Buffer.from(match) })).notes;
  expect(await notesOf("nope*")).toEqual([expect.stringContaining("selects no key")]);
  expect((await run(cluster, redis, { match: Buffer.from("nope*") })).ok).toBe(false);
  expect(await notesOf("k*")).toEqual([]);
});
