// JSON documents and Bloom filters in backup, restore, import and verify.
import { beforeAll, beforeEach, describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Selection } from "../../../src/copy/selection.ts";
import type { VerifyReport } from "../../../src/copy/verify/report.ts";
import { verify } from "../../../src/copy/verify/verify.ts";
import { fileScope } from "../../support/cleanup.ts";
import { takeBackup } from "../../support/copy/backups.ts";
import { startDeployment, type TestDeployment } from "../../support/copy/deployments.ts";
import { RecordingUi } from "../../support/copy/operator-ui.ts";
import { Following, runImport } from "../../support/copy/imports.ts";
import { MODULE_UPDATES, readModuleValues, writeAll } from "../../support/copy/module-values.ts";
import { restoreFile, saveRdb } from "../../support/copy/rdb-files.ts";
import { moduleForm, textField } from "../../support/rdb/module-forms.ts";
import { text } from "../../support/rdb/rdbforms.ts";
import { variants } from "../../support/repetitions.ts";
import { tempDir } from "../../support/temp.ts";
import { hasReferenceServer } from "../../support/tools.ts";

const scope = fileScope();
const [source, cluster] = await Promise.all([startDeployment(scope), startDeployment(scope, { masters: 2 })]);
const METHODS = ["psync", "scan"] as const;

beforeEach(async () => {
  await Promise.all([source, cluster].map((each) => each.empty()));
  await writeAll(source.client);
});

async function expectCopied(): Promise<void> {
  expect(await readModuleValues(cluster.client)).toEqual(await readModuleValues(source.client));
}

function verifyFile(
  path: string,
  { target }: TestDeployment,
  skipsUnsupported = false,
): Promise<VerifyReport> {
  const selection = new Selection({ skipsUnsupported });
  return verify({ path }, { server: target }, { selection }, new RecordingUi());
}

test("a backup restores the values, and verify finds a changed document and a changed filter", async () => {
  const directory = join(tempDir(scope), "backup");
  await takeBackup(source.target, directory);
  await restoreFile(directory, cluster);
  await expectCopied();
  await cluster.client.must("JSON.SET", "doc", "$.n", "1.0");
  await cluster.client.must("BF.ADD", "sparse", "two");
  expect(await verifyFile(directory, cluster)).toMatchObject({ ok: false, differingKeys: 2 });
});

test("a document in RedisJSON's encoding 4 equals its copy in encoding 3", async () => {
  const cbor = "\xa1\x61k\x82\x01\xf5";
  const record = [7, ...text("doc"), ...moduleForm("ReJSON-RL", 4, [textField(cbor)]).slice(1)];
  const path = join(tempDir(scope), "input.rdb");
  writeFileSync(path, Buffer.from([...Buffer.from("REDIS0014"), ...record, 255, ...Buffer.alloc(8)]));
  await restoreFile(path, cluster);
  expect(await cluster.client.must("JSON.GET", "doc")).toBe('{"k":[1,true]}');
  expect(await verifyFile(path, cluster)).toMatchObject({ ok: true });
});

test.each([...METHODS])("import with %s copies the values and follows their writes", async (method) => {
  const following = new Following(source, cluster, { method });
  await following.copied();
  await writeAll(source.client, MODULE_UPDATES);
  // These keys have different slots on the target.
  await source.client.must("JSON.MSET", "doc", "$.n", 7, "scalar", "$[0]", 8);
  // The target refuses this option in RESP2.
  const writer = await source.masters[0]!.connect();
  await writer.mustAll([
    ["HELLO", 3],
    ["JSON.ARRPOP", "large", "FORMAT", "EXPAND", "$"],
  ]);
  // These writes depend on a key that the import copies again, and each must apply exactly once.
  for (let i = 0; i < 20; i++) await source.client.must("JSON.NUMINCRBY", "doc", "$.n", 1);
  await following.finish();
  await expectCopied();
});

describe.skipIf(!hasReferenceServer())("a target without the types", () => {
  const SKIPPED = { "a JSON document (type ReJSON-RL)": 3, "a Bloom filter (type MBbloom--)": 2 };
  let redis: TestDeployment;
  let refusal: RegExp;

  beforeAll(async () => {
    redis = await startDeployment(scope, { product: "redis-7.0" });
    refusal = new RegExp(`is a (JSON document|Bloom filter) .*which ${redis.address} does not support`);
  });
  beforeEach(() => redis.empty());

  test("stops a restore before its first write, unless the keys are skipped", async () => {
    const path = await saveRdb(scope, source);
    await expect(restoreFile(path, redis)).rejects.toThrow(refusal);
    expect(await redis.keyCount()).toBe(0);
    const report = await restoreFile(path, redis, { skipsUnsupported: true });
    expect(report).toMatchObject({ ok: true, keys: 1, unsupportedKeys: SKIPPED });
    expect(await verifyFile(path, redis, true)).toMatchObject({ ok: true });
    expect(await verifyFile(path, redis)).toMatchObject({ ok: false, differingKeys: 5 });
  });

  test.each(variants(METHODS, 0))("stops an import with %s, unless the keys are skipped", async (method) => {
    await expect(runImport(source, redis, { method })).rejects.toThrow(refusal);
    await redis.empty();
    const selection = new Selection({ skipsUnsupported: true });
    const following = new Following(source, redis, { method, selection });
    await following.copied();
    const writer = await source.masters[0]!.connect();
    await writer.mustAll([["MULTI"], ...MODULE_UPDATES, ["APPEND", "plain", "w"], ["EXEC"]]);
    await following.finish();
    expect(await redis.client.must("GET", "plain")).toBe("vw");
    expect(await redis.keyCount()).toBe(1);
  });

  test("stops a following import at the first such write", async () => {
    await source.empty();
    const following = new Following(source, redis);
    await following.copied();
    await source.client.must("JSON.SET", "doc", "$", 1);
    await expect(following.report).rejects.toThrow(refusal);
  });
});
