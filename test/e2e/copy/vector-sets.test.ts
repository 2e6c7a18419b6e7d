// Vector sets in backup, restore, import and verify.
import { beforeEach, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { Selection } from "../../../src/copy/selection.ts";
import { verify } from "../../../src/copy/verify/verify.ts";
import { fileScope } from "../../support/cleanup.ts";
import { takeBackup } from "../../support/copy/backups.ts";
import { hasProduct, startDeployment, type TestDeployment } from "../../support/copy/deployments.ts";
import { asUser, Following, runImport } from "../../support/copy/imports.ts";
import { writeAll } from "../../support/copy/module-values.ts";
import { RecordingUi } from "../../support/copy/operator-ui.ts";
import { restoreFile, saveRdb } from "../../support/copy/rdb-files.ts";
import { type Random, seeded } from "../../support/random.ts";
import { tempDir } from "../../support/temp.ts";
import { ModelSet, VARIANTS } from "../../support/vector-sets/model.ts";

const scope = fileScope();
const [single, cluster] = await Promise.all([startDeployment(scope), startDeployment(scope, { masters: 2 })]);
const EQUAL = { ok: true, differences: [] };

const compare = (a: TestDeployment, b: TestDeployment) =>
  verify({ server: a.target }, { server: b.target }, { selection: new Selection() }, new RecordingUi());

async function fill({ client }: TestDeployment, random: Random): Promise<ModelSet[]> {
  const sets = VARIANTS.map((variant) => new ModelSet(random, variant));
  for (const set of sets) await writeAll(client, [...set.add(120), ...set.remove(20)]);
  return sets;
}

async function expectFollowed(
  source: TestDeployment,
  target: TestDeployment,
  method: "psync" | "scan",
  random: Random,
): Promise<void> {
  const sets = await fill(source, random);
  // Redis 8.8 does not replicate a VADD of an existing element.
  const missesUpdates = source.product === "redis" && method === "psync";
  if (missesUpdates) await expect(new Following(source, target).copied()).rejects.toThrow("--method scan");
  const following = new Following(source, target, { method, allowsPartial: missesUpdates });
  await following.copied();
  const updates = missesUpdates ? 0 : 5;
  for (const set of sets)
    await writeAll(source.client, [
      ...set.add(9),
      ...set.remove(5),
      ...set.regroup(5),
      ...set.update(updates),
    ]);
  const warnings = missesUpdates ? [expect.stringContaining("does not replicate a VADD")] : [];
  expect(await following.finish()).toMatchObject({ ok: true, warnings });
  expect(await compare(source, target)).toMatchObject(EQUAL);
  for (const set of sets) expect(await set.graphRecall(target.client)).toBeGreaterThan(0.95);
}

beforeEach(() => Promise.all([single.empty(), cluster.empty()]));

test("a backup restores every kind of set", () =>
  seeded(async (random) => {
    await fill(cluster, random);
    const directory = join(tempDir(scope), "backup");
    await takeBackup(cluster.target, directory);
    expect(await restoreFile(directory, single)).toMatchObject({ ok: true, warnings: [] });
    expect(await compare(cluster, single)).toMatchObject(EQUAL);
  }));

test("verify ignores the graph and the order of the additions", () =>
  seeded(async (random) => {
    for (const variant of VARIANTS) {
      const additions = new ModelSet(random, variant).add(100);
      await writeAll(single.client, additions);
      await writeAll(
        cluster.client,
        random.shuffle(additions).map((request) => request.concat("EF", 5)),
      );
    }
    expect(await compare(single, cluster)).toMatchObject(EQUAL);
  }));

test("verify finds a different name, vector, length, attribute or setting", async () => {
  const original = "VALUES 2 1 2 a SETATTR 1";
  const others = [
    "VALUES 2 1 2 b SETATTR 1",
    "VALUES 2 2 1 a SETATTR 1",
    "VALUES 2 2 4 a SETATTR 1",
    "VALUES 2 1 2 a SETATTR 2",
    "VALUES 2 1 2 a",
    `${original} NOQUANT`,
    `${original} M 8`,
  ];
  for (const [key, other] of others.entries()) {
    await single.client.must("VADD", key, ...original.split(" "));
    await cluster.client.must("VADD", key, ...other.split(" "));
  }
  expect(await compare(single, cluster)).toMatchObject({ ok: false, differingKeys: others.length });
});

test.each(["psync", "scan"] as const)("import with %s copies the sets and follows their writes", (method) =>
  seeded((random) => expectFollowed(single, cluster, method, random)),
);

test("without DUMP, import names the type", async () => {
  await single.client.must("VADD", "k", "VALUES", 1, 1, "a");
  const options = { ...(await asUser(single, "~* +@all -dump -psync -sync")), method: "scan" } as const;
  await expect(runImport(single, cluster, options)).rejects.toThrow(
    "a vector set without a readable DUMP payload",
  );
});

test.skipIf(!hasProduct("valkey"))("a target without the type gets no set", async () => {
  const valkey = await startDeployment(scope, { product: "valkey" });
  await single.client.must("VADD", "k", "VALUES", 1, 1, "a");
  const report = await restoreFile(await saveRdb(scope, single), valkey, { skipsUnsupported: true });
  expect(report.unsupportedKeys).toEqual({ "a vector set (type vectorset)": 1 });
});

describe.skipIf(!hasProduct("redis")).each(["psync", "scan"] as const)("import with %s", (method) => {
  test("follows Redis 8.8", () =>
    seeded(async (random) =>
      expectFollowed(await startDeployment(scope, { product: "redis" }), cluster, method, random),
    ));

  test("fills Redis 8.8", () =>
    seeded(async (random) =>
      expectFollowed(cluster, await startDeployment(scope, { product: "redis" }), method, random),
    ));
});
