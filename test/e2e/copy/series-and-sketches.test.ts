// Time series, their compaction rules and the sketches in backup, restore, import and verify.
import { beforeEach, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { bulkOf } from "../../../src/client/replies.ts";
import { connectServer, surveyDeployment } from "../../../src/copy/deployment.ts";
import { Selection } from "../../../src/copy/selection.ts";
import { NO_VALUES, overrideSink } from "../../../src/copy/sinks.ts";
import { ValueDecoder } from "../../../src/copy/source/values.ts";
import type { VerifyReport } from "../../../src/copy/verify/report.ts";
import { verify } from "../../../src/copy/verify/verify.ts";
import { fileScope } from "../../support/cleanup.ts";
import { takeBackup } from "../../support/copy/backups.ts";
import { startDeployment, type TestDeployment } from "../../support/copy/deployments.ts";
import { Following, runImport } from "../../support/copy/imports.ts";
import { RecordingUi } from "../../support/copy/operator-ui.ts";
import { restoreFile, saveRdb } from "../../support/copy/rdb-files.ts";
import { type Plain, plain } from "../../support/resp.ts";
import { bulk, type Rewrite, startRelay } from "../../support/copy/rewriting-relay.ts";
import { tempDir } from "../../support/temp.ts";
import { hasReferenceServer } from "../../support/tools.ts";

const scope = fileScope();
const [source, cluster] = await Promise.all([startDeployment(scope), startDeployment(scope, { masters: 2 })]);
const METHODS = ["psync", "scan"] as const;

const numbers = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, i) => from + i);
const samples = (key: string, from: number, to: number): string =>
  numbers(from, to)
    .map((at) => `${key} ${at} ${Math.sin(at)}`)
    .join(" ");

const WRITES = [
  "TS.CREATE {t}raw CHUNK_SIZE 128 DUPLICATE_POLICY LAST LABELS room kitchen floor 1",
  "TS.CREATE {t}avg ENCODING UNCOMPRESSED",
  "TS.CREATE {t}max RETENTION 100000",
  "TS.CREATE other",
  "TS.CREATERULE {t}raw {t}avg AGGREGATION avg 10",
  "TS.CREATERULE {t}raw {t}max AGGREGATION max 25 3",
  `TS.MADD ${samples("{t}raw", 1, 206)} other 5 nan`,
  "CF.RESERVE cuckoo 8 EXPANSION 2",
  `CF.INSERT cuckoo ITEMS ${numbers(0, 60).join(" ")}`,
  "CF.DEL cuckoo 3",
  "CF.RESERVE empty-cuckoo 100",
  "CMS.INITBYDIM counts 100 4",
  "CMS.INCRBY counts a 3 b 5",
  "TOPK.RESERVE top 3 50 4 0.9",
  "TOPK.INCRBY top a 9 b 4 c 7 d 1",
  "TDIGEST.CREATE digest",
  `TDIGEST.ADD digest ${numbers(0, 900).join(" ")}`,
];
/** Each write changes one key, and closes no bucket. */
const UPDATES = [
  "TS.ADD {t}raw 206 1",
  "TS.ALTER other LABELS room hall",
  "CF.ADD cuckoo later",
  "CMS.INCRBY counts a 1",
  "TOPK.INCRBY top d 20",
  "TDIGEST.ADD digest 5000",
];
const SERIES = ["{t}raw", "{t}avg", "{t}max", "other"];
const CUCKOO_READS = [
  "CF.INFO cuckoo",
  "CF.INFO empty-cuckoo",
  `CF.MEXISTS cuckoo ${numbers(0, 99).join(" ")}`,
];
const READS = [
  ...SERIES.flatMap((key) => [`TS.INFO ${key}`, `TS.RANGE ${key} - + LATEST`]),
  ...CUCKOO_READS,
  "CMS.QUERY counts a b c",
  "TOPK.LIST top WITHCOUNT",
  "TDIGEST.QUANTILE digest 0 0.3 0.99 1",
];

/** The memory and the chunks of a series depend on its history. */
const withoutSizes = (reply: Plain): Plain =>
  Array.isArray(reply) ? reply.filter((_, i) => !/^(memoryUsage|chunkCount)$/.test(reply[i - 1])) : reply;

async function run({ client }: TestDeployment, requests: readonly string[]): Promise<Plain[]> {
  const replies: Plain[] = [];
  for (const request of requests) replies.push(withoutSizes(await client.must(...request.split(" "))));
  return replies;
}

function compare(path?: string): Promise<VerifyReport> {
  const first = path === undefined ? { server: source.target } : { path };
  return verify(first, { server: cluster.target }, { selection: new Selection() }, new RecordingUi());
}

/** Also closes the open buckets on both sides, which shows that the rules still work. */
async function expectCopied(): Promise<void> {
  expect(await compare()).toMatchObject({ ok: true, differences: [] });
  const requests = ["TS.ADD {t}raw 1000 1", ...READS];
  expect(await run(cluster, requests)).toEqual(await run(source, requests));
}

beforeEach(async () => {
  await Promise.all([source, cluster].map((each) => each.empty()));
  await run(source, WRITES);
});

test("a backup restores every type, also over an earlier restore", async () => {
  const directory = join(tempDir(scope), "backup");
  await takeBackup(source.target, directory);
  expect(await restoreFile(directory, cluster)).toMatchObject({ ok: true, warnings: [] });
  await run(cluster, UPDATES);
  expect(await compare(directory)).toMatchObject({ ok: false, differingKeys: UPDATES.length });
  await restoreFile(directory, cluster, { replaces: true });
  await expectCopied();
});

test("verify ignores the chunks of a series, but not a missing rule", async () => {
  await runImport(source, cluster);
  await run(source, ["TS.CREATE late CHUNK_SIZE 64", `TS.MADD ${samples("late", 0, 100)}`]);
  await run(cluster, [
    "TS.CREATE late CHUNK_SIZE 64",
    `TS.MADD ${samples("late", 37, 100)} ${samples("late", 0, 37)}`,
  ]);
  expect(await compare()).toMatchObject({ ok: true });
  await run(cluster, ["TS.DELETERULE {t}raw {t}max"]);
  expect(await compare()).toMatchObject({ ok: false });
});

test("verify accepts the open bucket of every aggregator after a copy", async () => {
  const aggregators = "min sum count first last range std.p std.s var.p var.s twa countnan countall".split(
    " ",
  );
  for (const name of aggregators)
    await run(source, [`TS.CREATE {t}${name}`, `TS.CREATERULE {t}raw {t}${name} AGGREGATION ${name} 50`]);
  await run(source, [`TS.MADD ${samples("{t}raw", 206, 290)}`]);
  expect(await runImport(source, cluster)).toMatchObject({ ok: true, warnings: [] });
  expect(await compare()).toMatchObject({ ok: true, differences: [] });
});

test.each([...METHODS])("import with %s copies every type and follows its writes", async (method) => {
  const following = new Following(source, cluster, { method });
  await following.copied();
  await run(source, UPDATES);
  // The keys of these requests are in different slots of the target.
  await run(source, [
    `TS.MADD ${samples("{t}raw", 207, 240)} other 6 1`,
    "CMS.INITBYDIM sum 100 4",
    "CMS.MERGE sum 1 counts",
  ]);
  // A RESTORE makes the import copy the series again, and skip the writes that close these buckets.
  const writer = await source.masters[0]!.connect();
  await writer.mustAll([
    ["MULTI"],
    ["EVAL", "redis.call('RESTORE', KEYS[1], 0, redis.call('DUMP', KEYS[1]), 'REPLACE')", 1, "{t}raw"],
    ...numbers(240, 300).map((at) => ["TS.ADD", "{t}raw", at, at]),
    ["EXEC"],
  ]);
  await following.finish();
  await expectCopied();
});

test.each([...METHODS])(
  "verify accepts a t-digest that was read during an import with %s",
  async (method) => {
    const following = new Following(source, cluster, { method });
    await following.copied();
    await run(source, ["TDIGEST.QUANTILE digest 0.5"]);
    await following.finish();
    await expectCopied();
  },
);

test("an import copies sketches by value, because a repeated command can have another result", async () => {
  const following = new Following(source, cluster, { method: "psync" });
  await following.copied();
  // These writes stand for what differs between two servers: random decay, and the compression by a read.
  await run(cluster, ["TOPK.INCRBY top e 30", "TDIGEST.ADD digest 7"]);
  await run(source, ["TOPK.ADD top a", "TDIGEST.ADD digest 8"]);
  await following.finish();
  await expectCopied();
});

test("an import follows a merge across slots, which compresses its source", async () => {
  const following = new Following(source, cluster, { method: "psync" });
  await following.copied();
  await run(source, ["TDIGEST.MERGE sum 1 digest", "TDIGEST.ADD digest 1 2 3"]);
  await following.finish();
  await expectCopied();
});

test("only the series with a rule stop an import from Redis, whose DUMP omits rules", async () => {
  const asRedis: Rewrite = ([command], { value }) =>
    command === "INFO" ? bulk(Buffer.from(String(plain(value)).replaceAll("slotmesh", "other"))) : undefined;
  const options = { source: await startRelay(scope, source.port, asRedis), method: "scan" } as const;
  await expect(runImport(source, cluster, options)).rejects.toThrow(/compaction rules of .* out of DUMP/);
  await Promise.all([source.empty(), cluster.empty()]);
  await run(source, ["TS.ADD alone 1 1"]);
  expect(await runImport(source, cluster, options)).toMatchObject({ keys: 1, warnings: [] });
});

describe("a rule that cannot work on the target", () => {
  const WARNING = "The compaction rule from other to daily is lost, because ";
  const SEPARATED = {
    skipped: { separatedRules: 1 },
    warnings: [expect.stringContaining(`${WARNING}the keys are in different slots`)],
  };
  const RULE = ["TS.CREATE daily", "TS.CREATERULE other daily AGGREGATION sum 10"];
  const SKIPPING = { selection: new Selection({ skipsUnsupported: true }) };
  const REFUSAL = /rule from other to daily is lost.*--skip-unsupported/s;

  test("stops a restore before its first write, unless it is skipped", async () => {
    await run(source, RULE);
    const path = await saveRdb(scope, source);
    await expect(restoreFile(path, cluster)).rejects.toThrow(REFUSAL);
    expect(await cluster.keyCount()).toBe(0);
    expect(await restoreFile(path, cluster, { skipsUnsupported: true })).toMatchObject(SEPARATED);
    await expect(run(cluster, ["TS.ADD other 20 1"])).rejects.toThrow("TS.DELETERULE");
    await run(cluster, ["TS.DELETERULE other daily", "TS.ADD other 20 1", "TS.ADD other 40 1"]);
    expect(await run(cluster, ["TS.RANGE daily - +"])).toEqual([[]]);
  });

  test.each([...METHODS])("stops an import with %s, unless it is skipped", async (method) => {
    await run(source, RULE);
    await expect(runImport(source, cluster, { method })).rejects.toThrow(REFUSAL);
    expect(await runImport(source, cluster, { method, ...SKIPPING })).toMatchObject(SEPARATED);
  });

  test("stops an import during which it is created", async () => {
    const following = new Following(source, cluster);
    await following.copied();
    await run(source, RULE);
    await expect(following.finish()).rejects.toThrow(REFUSAL);
  });

  test("does not keep later samples from a following import", async () => {
    await run(source, RULE);
    const following = new Following(source, cluster, SKIPPING);
    await following.copied();
    await run(source, ["TS.MADD other 20 1 other 40 2"]);
    await following.finish();
    const reads = ["TS.RANGE other - +", "TS.RANGE daily - +"];
    expect(await run(cluster, reads)).toEqual(await run(source, reads));
  });

  test("is reported if its destination is not selected", async () => {
    await run(source, RULE);
    const selection = new Selection({ match: Buffer.from("other"), skipsUnsupported: true });
    expect((await runImport(source, cluster, { selection })).warnings).toEqual([
      `${WARNING}its destination is not selected.`,
    ]);
  });
});

test("without DUMP, cuckoo filters arrive, and the other types can be skipped", async () => {
  const login = await source.addUser("reader", "~* +@all -dump -psync -sync");
  const options = { source: { ...source.target, ...login }, method: "scan" } as const;
  await expect(runImport(source, cluster, options)).rejects.toThrow("without a readable DUMP payload");
  await cluster.empty();
  const selection = new Selection({ skipsUnsupported: true });
  expect(await runImport(source, cluster, { ...options, selection })).toMatchObject({
    keys: 2,
    unsupportedKeys: { "a time series without a readable DUMP payload": SERIES.length },
  });
  expect(await run(cluster, CUCKOO_READS)).toEqual(await run(source, CUCKOO_READS));
});

test.skipIf(!hasReferenceServer())("a target without the types gets none of them", async () => {
  const redis = await startDeployment(scope, { product: "redis-7.0" });
  const path = await saveRdb(scope, source);
  await expect(restoreFile(path, redis)).rejects.toThrow(`which ${redis.address} does not support`);
  expect(await redis.keyCount()).toBe(0);
  expect((await restoreFile(path, redis, { skipsUnsupported: true })).unsupportedKeys).toEqual({
    "a time series (type TSDB-TYPE)": 4,
    "a cuckoo filter (type MBbloomCF)": 2,
    "a count-min sketch (type CMSk-TYPE)": 1,
    "a top-k sketch (type TopK-TYPE)": 1,
    "a t-digest (type TDIS-TYPE)": 1,
  });
});

test("a t-digest reaches another product with whole weights, and verify accepts that copy", async () => {
  await runImport(source, cluster);
  const deployment = await surveyDeployment(cluster.target);
  const unmergedAfterCopyTo = async (product: "slotmesh" | "Redis", observations = 900): Promise<Plain> => {
    const decoder = new ValueDecoder();
    await decoder.adaptTo({
      ...deployment,
      shards: [{ ...deployment.shards[0]!, product }],
    });
    const copied: Uint8Array[] = [];
    const sink = overrideSink(NO_VALUES, { payload: (_, blocks) => void copied.push(...blocks) });
    const link = await connectServer(source.target);
    const [dump] = await link.pipeline([["DUMP", "digest"]]).finally(() => link.close());
    decoder.dump({ database: 0, key: Buffer.from("digest"), expireAtMs: undefined }, bulkOf(dump), sink);
    await cluster.client.must("RESTORE", "digest", 0, Buffer.concat(copied), "REPLACE");
    expect(await compare()).toMatchObject({ ok: true });
    const info = (await cluster.client.must("TDIGEST.INFO", "digest")) as Plain[];
    expect(info[info.indexOf("Observations") + 1]).toBe(observations);
    return info[info.indexOf("Unmerged nodes") + 1]!;
  };
  expect(await unmergedAfterCopyTo("slotmesh")).toBeGreaterThan(0);
  expect(await unmergedAfterCopyTo("Redis")).toBe(0);
  const estimate = ["TDIGEST.QUANTILE digest 0.1 0.5 0.9"];
  expect(await run(cluster, estimate)).toEqual(await run(source, estimate));
  await run(source, ["TDIGEST.RESET digest", "TDIGEST.ADD digest 7"]);
  expect(await unmergedAfterCopyTo("Redis", 1)).toBe(0);
});
