// import and verify with ordinary commands, for a source that refuses DUMP or uses an unknown format.
import { beforeEach, describe, expect, test } from "bun:test";
import type { Target } from "../../../src/client/resp-client.ts";
import { Selection } from "../../../src/copy/selection.ts";
import { verify } from "../../../src/copy/verify/verify.ts";
import { fileScope } from "../../support/cleanup.ts";
import { mustRunCli } from "../../support/copy/cli.ts";
import { differences, readContents } from "../../support/copy/compare.ts";
import { fillDeployment } from "../../support/copy/data.ts";
import {
  hasProduct,
  PRODUCTS,
  startDeployment,
  type TestDeployment,
} from "../../support/copy/deployments.ts";
import { asUser, Following, READ_ONLY_RULES, runImport } from "../../support/copy/imports.ts";
import { readModuleValues, writeAll } from "../../support/copy/module-values.ts";
import { RecordingUi } from "../../support/copy/operator-ui.ts";
import { RandomWrites } from "../../support/copy/random-writes.ts";
import { bulk, type Rewrite, startRelay } from "../../support/copy/rewriting-relay.ts";
import { pickSeed } from "../../support/random.ts";
import { jsonForm } from "../../support/rdb/module-forms.ts";
import { payload, text } from "../../support/rdb/rdbforms.ts";
import { IS_LONG_RUN, repetitions, variants } from "../../support/repetitions.ts";

const scope = fileScope();
const [source, target] = await Promise.all([startDeployment(scope), startDeployment(scope)]);
const RULES = `${READ_ONLY_RULES} +info +function|list -dump`;
/** Makes every value of more than a few elements large. */
const IN_PIECES = { largeValueBytes: 200 };
const LIVE = { largeValueBytes: 2000, allowsLiveSource: true };

beforeEach(() => Promise.all([source, target].map((each) => each.empty())));

const compare = (a: Target, b: Target = target.target, selection = new Selection()) =>
  verify({ server: a }, { server: b }, { selection }, new RecordingUi());
const numbered = (count: number): string[] => Array.from({ length: count }, (_, i) => `element ${i}`);
const viaRelay = async (rewrite: Rewrite) => ({ source: await startRelay(scope, source.port, rewrite) });

describe.skipIf(!hasProduct("redis"))("Redis 8.8", () => {
  const start = (masters?: number): Promise<TestDeployment> =>
    startDeployment(scope, { product: "redis", ...(masters && { masters }) });

  test("every type arrives for a user without DUMP and PSYNC", async () => {
    const redis = await start();
    await fillDeployment(redis, { copies: repetitions(1, 3), hasFunctions: false });
    await redis.client.must("SETRANGE", "above the size of one reply", 5_000_000, "end");
    const { username, password } = await redis.addUser("reader", RULES);
    const sides = [`redis://${username}:${password}@${redis.address}`, target.address];
    const { output } = await mustRunCli(["import", ...sides, "--yes"]);
    expect(output).toContain("ordinary commands, because the source refuses PSYNC and DUMP");
    expect(await differences(redis, target)).toEqual([]);
    expect((await mustRunCli(["verify", ...sides])).output).toContain("A and B are equal");
  });

  test("a cluster arrives in pieces", async () => {
    const redis = await start(2);
    await fillDeployment(redis, { copies: 2, hasLargeValues: IS_LONG_RUN, hasFunctions: false });
    const denied = runImport(redis, target, await asUser(redis, RULES));
    await expect(denied).rejects.toThrow(/cluster.nodes/i);
    await runImport(redis, target, { ...(await asUser(redis, `${RULES} +cluster|nodes`)), ...IN_PIECES });
    expect(await differences(redis, target)).toEqual([]);
  });

  test("a stream keeps its times and counters, and the output names what is lost", async () => {
    const redis = await start();
    await redis.client.mustAll(
      [
        "XADD s 1-1 a b",
        "XADD s 2-1 a b",
        "XADD s 3-1 a b",
        "XGROUP CREATE s g 0",
        "XREADGROUP GROUP g ann STREAMS s >",
        "XGROUP CREATECONSUMER s g idle",
        "XNACK s g FAIL IDS 1 2-1",
        "XNACK s g FATAL IDS 1 1-1",
        "XADD s IDMP producer 1 * a b",
        "XADD full 18446744073709551615-18446744073709551615 a b",
        "ARSET array 0 x",
      ].map((request) => request.split(" ")),
    );
    const user = await asUser(redis, RULES);
    await expect(runImport(redis, target, user)).rejects.toThrow(/key array is an array|XADD IDMP/);
    const groupsOf = async ({ client }: TestDeployment): Promise<unknown> =>
      ((await client.must("XINFO", "STREAM", "s", "FULL")) as readonly unknown[]).at(-1);
    const selection = new Selection({ skipsUnsupported: true });
    for (const options of [IN_PIECES, {}]) {
      await target.empty();
      const { warnings, unsupportedKeys } = await runImport(redis, target, {
        ...user,
        ...options,
        selection,
      });
      expect(unsupportedKeys).toEqual({ "an array": 1 });
      expect(warnings.join()).toMatch(/XADD IDMP.*XNACK/);
      expect(await differences(redis, target, { includes: (key) => key === "s" })).toEqual([]);
      expect(await compare(user.source, target.target, selection)).toMatchObject({ ok: true });
    }
    expect(await groupsOf(target)).toEqual(await groupsOf(redis));
  });

  test("--follow ends equal under random writes, also if only DUMP is denied", async () => {
    const redis = await start();
    const seed = pickSeed();
    const writes = new RandomWrites(redis, seed, { databases: [0, 1] });
    await writes.run(repetitions(100, 300));
    writes.start();
    const following = new Following(redis, target, await asUser(redis, "~* +@all -dump"));
    try {
      await following.copied();
      await writes.untilMore(repetitions(200, 500));
    } finally {
      await writes.stop().finally(() => following.finish());
    }
    expect((await following.report).method).toBe("scan");
    expect(await differences(redis, target), `seed ${seed}`).toEqual([]);
  });
});

test.each(variants(PRODUCTS.slice(1), 2).filter(hasProduct))(
  "%s is a source and a target",
  async (product) => {
    const peer = await startDeployment(scope, { product });
    await fillDeployment(peer, { copies: 1, hasLargeValues: false, hasFunctions: false });
    const original = await readContents(peer);
    await runImport(peer, target, await asUser(peer, RULES));
    await peer.empty();
    await runImport(target, peer, await asUser(target, RULES));
    expect(await differences(original, peer)).toEqual([]);
  },
);

test("a server that has renamed DUMP is read in pipelines", async () => {
  const redis = await startDeployment(scope, { product: "redis-7.0", config: ['rename-command DUMP ""'] });
  await fillDeployment(redis, { copies: 1, hasLargeValues: false });
  await redis.client.mustAll(numbered(3000).map((key) => ["HSET", key, "field", key]));
  await redis.onMasters("CONFIG", "RESETSTAT");
  await runImport(redis, target, { method: "scan" });
  const stats = String(await redis.onMasters("INFO", "stats"));
  expect(Number(/total_reads_processed:(\d+)/.exec(stats)![1])).toBeLessThan(1000);
  expect(await differences(redis, target)).toEqual([]);
});

test("JSON documents and Bloom filters arrive, and can be skipped if their commands are denied", async () => {
  await writeAll(source.client);
  await runImport(source, target, await asUser(source, RULES));
  expect(await readModuleValues(target.client)).toEqual(await readModuleValues(source.client));
  await target.empty();
  const user = await asUser(source, `${RULES} -bf.scandump`);
  await expect(runImport(source, target, user)).rejects.toThrow("refuses BF.SCANDUMP");
  const selection = new Selection({ skipsUnsupported: true, match: Buffer.from("s*") });
  await target.empty();
  expect(await runImport(source, target, { ...user, selection })).toMatchObject({
    keys: 1,
    unsupportedKeys: { "a Bloom filter on a server that refuses BF.SCANDUMP": 2 },
  });
});

test("a cuckoo filter can be skipped if the source refuses CF.INFO", async () => {
  await source.client.must("CF.ADD", "filter", "item");
  const user = await asUser(source, `${RULES} -cf.info`);
  const selection = new Selection({ skipsUnsupported: true });
  expect(await runImport(source, target, { ...user, selection })).toMatchObject({
    unsupportedKeys: { "a cuckoo filter on a server that refuses CF.INFO": 1 },
  });
});

test("a denied command of a basic type is named", async () => {
  await source.client.must("HSET", "hash", "field", "value");
  for (const command of ["TYPE", "HGETALL", "HPEXPIRETIME"]) {
    const failure = runImport(source, target, await asUser(source, `${RULES} -${command}`));
    await expect(failure).rejects.toThrow(`The user needs ${command}`);
  }
});

test("verify finds the same differences with and without DUMP on either side", async () => {
  await fillDeployment(source, { copies: 1, hasLargeValues: false });
  await writeAll(source.client);
  await runImport(source, target);
  const [a, b] = [(await asUser(source, RULES)).source, (await asUser(target, RULES)).source];
  const pairs = variants(
    [
      [a, target.target],
      [source.target, b],
      [a, b],
    ] as const,
    0,
  );
  for (const [first, second] of pairs) expect(await compare(first, second)).toMatchObject({ ok: true });
  const changes = [
    "ZADD zset:0 0.10000000000000002 -3000",
    "LSET list:0 0 other",
    "SADD set:0 other",
    "HPEXPIRE expiring-fields:0 10000000 FIELDS 1 -3000",
    "XACK stream:0 workers 2-1",
    "PEXPIRE hash:0 10000000",
    "SETBIT bitmap:0 60000 1",
    "JSON.SET doc $.n 1.0",
    "BF.ADD sparse two",
  ].map((request) => request.split(" "));
  await target.client.mustAll(changes);
  const expected = (await compare(source.target)).differences;
  expect(expected).toHaveLength(changes.length);
  for (const [first, second] of pairs) expect((await compare(first, second)).differences).toEqual(expected);
});

const RACES: readonly [trigger: string, write: string][] = [
  ["TYPE hash", "SET hash string"],
  ["TYPE hash", "DEL hash"],
  ["HGETALL hash", "DEL hash"],
  ["HGETALL hash", "HDEL hash a"],
  ["TYPE stream", "DEL stream"],
  ["XINFO STREAM stream", "DEL stream"],
  ["XINFO STREAM stream", "XGROUP DESTROY stream g"],
  ["XRANGE stream", "SET stream string"],
  ["BF.SCANDUMP filter", "DEL filter"],
  ["BF.SCANDUMP filter", "SET filter string"],
];

test.each(variants(RACES, 0, 2, 3, 5, 6, 7, 8))(
  "after %s, the write %s leaves no torn value",
  async (trigger, write) => {
    const entryCount = trigger.endsWith("stream") ? 300 : 1;
    await source.client.mustAll([
      ["HSET", "hash", "a", 1, "b", 2],
      ["BF.ADD", "filter", "item"],
      ...numbered(entryCount).map((element) => ["XADD", "stream", "*", "field", element]),
      ["XGROUP", "CREATE", "stream", "g", 0],
      ["XREADGROUP", "GROUP", "g", "ann", "STREAMS", "stream", ">"],
    ]);
    let written: Promise<unknown> | undefined;
    const relay = await viaRelay(async (words) => {
      if (words.join(" ").startsWith(trigger)) await (written ??= source.client.must(...write.split(" ")));
      return undefined;
    });
    const login = await source.addUser("reader", RULES);
    await runImport(source, target, { source: { ...relay.source, ...login }, ...LIVE });
    expect(written).toBeDefined();
    expect(await differences(source, target)).toEqual([]);
  },
);

test("a hash whose fields are replaced in every round trip is left out only with --allow-partial", async () => {
  await source.client.must("HSET", "jobs", 0, "running");
  let job = 0;
  const relay = await viaRelay(async ([command]) => {
    if (command === "HGETALL")
      await source.client.mustAll([
        ["HSET", "jobs", job + 1, "running"],
        ["HDEL", "jobs", job++],
      ]);
    return undefined;
  });
  const login = await source.addUser("reader", RULES);
  const options = { source: { ...relay.source, ...login }, allowsLiveSource: true };
  await expect(runImport(source, target, options)).rejects.toThrow("counts as missing");
  const report = await runImport(source, target, { ...options, allowsPartial: true });
  expect(report.countCheck.result).toBe("source-changed");
  expect(report.warnings.join()).toContain("counts as missing");
});

test("a busy stream is never read whole, and has no pending entry beyond its end", async () => {
  await source.client.mustAll([
    ...numbered(300).map((element, i) => ["XADD", "stream", `${i + 1}-0`, "field", element]),
    ["XGROUP", "CREATE", "stream", "g", 0],
    ["XREADGROUP", "GROUP", "g", "ann", "STREAMS", "stream", ">"],
  ]);
  const counts: string[] = [];
  const relay = await viaRelay(async (words) => {
    if (words[0] === "XINFO" && counts.push(words.at(-1)!) === 1)
      await source.client.mustAll([
        ["XADD", "stream", "301-0", "field", "later"],
        ["XREADGROUP", "GROUP", "g", "ann", "STREAMS", "stream", ">"],
        ["XACK", "stream", "g", "300-0"],
        ["EXPIRE", "stream", 10_000],
      ]);
    return undefined;
  });
  const login = await source.addUser("reader", RULES);
  await runImport(source, target, { source: { ...relay.source, ...login }, ...LIVE });
  expect(counts).toEqual(["1"]);
  expect(await target.client.must("XLEN", "stream")).toBe(300);
  expect(await target.client.must("XPENDING", "stream", "g")).toEqual([
    299,
    "1-0",
    "299-0",
    [["ann", "299"]],
  ]);
});

describe("an unknown format", () => {
  const NEWER_JSON = jsonForm(9, "?");
  const snapshotOf = (version: string, [type, ...value]: readonly number[]): Buffer => {
    const records = [0, ...text("plain"), ...text("v"), type!, ...text("doc"), ...value];
    const rdb = Buffer.from([...Buffer.from(`REDIS${version}`), ...records, 255, ...Buffer.alloc(8)]);
    return Buffer.concat([Buffer.from(`+FULLRESYNC ${"a".repeat(40)} 0\r\n$${rdb.length}\r\n`), rdb]);
  };
  const replacingSnapshot = (snapshot: Buffer) =>
    viaRelay((words) => (words.join(" ") === "PSYNC ? -1" ? snapshot : undefined));

  const PAYLOADS = [
    ["a type of a newer Redis", payload([40, 1, 2, 3], 16)],
    ["a type of Dragonfly", payload([30, ...text("{}")], 9)],
    ["a newer encoding of a module", payload(NEWER_JSON, 16)],
    ["another checksum", payload([0, ...text("v")], 10, () => 1n)],
  ] as const;

  test.each(variants(PAYLOADS, 0, 2, 3))("in DUMP payloads is bypassed: %s", async (name, dump) => {
    // The fallback is the same for every format, so one format suffices for the basic types.
    if (IS_LONG_RUN || name === "a type of a newer Redis")
      await fillDeployment(source, { copies: 1, hasLargeValues: false });
    await writeAll(source.client);
    const relay = await viaRelay(([command]) => (command === "DUMP" ? bulk(dump) : undefined));
    expect(await runImport(source, target, { ...relay, method: "scan" })).toMatchObject({ warnings: [] });
    expect(await differences(source, target)).toEqual([]);
    expect(await readModuleValues(target.client)).toEqual(await readModuleValues(source.client));
    expect(await compare(relay.source)).toMatchObject({ ok: true });
  });

  const SNAPSHOTS = [
    ["a type", snapshotOf("0016", [40, 1, 2, 3])],
    ["an opcode", snapshotOf("0016", [230])],
    ["an encoding of a module", snapshotOf("0016", NEWER_JSON)],
    ["a type of Dragonfly", snapshotOf("0009", [30, ...text("{}")])],
  ] as const;

  test.each(variants(SNAPSHOTS, 1, 3))(
    "in a snapshot starts the import over with SCAN: %s",
    async (_, snapshot) => {
      await writeAll(source.client);
      const relay = await replacingSnapshot(snapshot);
      await expect(runImport(source, target, { ...relay, method: "psync" })).rejects.toThrow("--method scan");
      await target.empty();
      const ui = new RecordingUi();
      expect(await runImport(source, target, relay, ui)).toMatchObject({ method: "scan" });
      expect(ui.text).toContain("Starting over without PSYNC");
      expect(await readModuleValues(target.client)).toEqual(await readModuleValues(source.client));
    },
  );

  test("in a snapshot starts --follow over with SCAN", async () => {
    await writeAll(source.client);
    const relay = await replacingSnapshot(snapshotOf("0016", [40, 1, 2, 3]));
    const following = new Following(source, target, relay);
    await following.copied();
    expect(await following.finish()).toMatchObject({ method: "scan", keys: 6 });
  });

  test("of element expiries needs --skip-unsupported", async () => {
    await source.client.must("SADD", "set", "member");
    const replies: Readonly<Record<string, Uint8Array | string>> = {
      DUMP: bulk(payload([32, 1, ...text("member"), ...text("4000000000")], 9)),
      FIELDTTL: "-ERR wrong number of arguments for 'fieldttl' command\r\n",
    };
    const relay = await viaRelay(([command]) => replies[command!]);
    const options = { ...relay, method: "scan" } as const;
    await expect(runImport(source, target, options)).rejects.toThrow("--skip-unsupported");
    const selection = new Selection({ skipsUnsupported: true });
    const { warnings } = await runImport(source, target, { ...options, selection });
    expect(warnings).toEqual([expect.stringContaining("keeps such elements forever")]);
    expect((await compare(relay.source, target.target, selection)).notes.join()).toContain(
      "verify ignores their expiry times",
    );
  });
});
