// Restores from the AOFs of running servers. test/unit/copy/aof-source.test.ts covers the cases that need exact files.
import { afterEach, expect, test } from "bun:test";
import { readdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { rewriteAofs, undoFlush } from "../../support/copy/aof-restores.ts";
import { failureOf } from "../../support/copy/backups.ts";
import { mustRunCli, reportOf } from "../../support/copy/cli.ts";
import { differences, readContents } from "../../support/copy/compare.ts";
import { fillDeployment } from "../../support/copy/data.ts";
import { hasProduct, startDeployment, type TestDeployment } from "../../support/copy/deployments.ts";
import { restoreFile } from "../../support/copy/rdb-files.ts";
import { eventually } from "../../support/eventually.ts";
import { slotOf, tagsFor } from "../../support/load/slots.ts";
import { migrateAtomically } from "../../support/migration/atomic-migration.ts";
import { repetitions } from "../../support/repetitions.ts";
import { encodeRequest } from "../../support/resp.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
/** Stops a test's own servers. */
const testScope = fileScope();
afterEach(() => testScope.close());
const AOF = { appendonly: "yes", appendfsync: "always", "aof-timestamp-enabled": "yes" };
const SEARCH = { "search-timeout": 600_000 };
const COMPARISON = { ignoredFacts: ["entries read"] };
const copies = repetitions(1, 3);
const BASE = { copies, prefix: "in the base:", hasLargeValues: false, hasFunctions: false };
const target = await startDeployment(scope, { masters: 2, flags: SEARCH });

const incrementsOf = ({ masters }: TestDeployment): string[] =>
  masters.map(({ dir }) => readFileSync(`${dir}/appendonlydir/appendonly.aof.2.incr.aof`, "latin1"));

test("one command undoes a FLUSHALL on three shards, alone or in a transaction or script, into an empty cluster", async () => {
  const replicas = repetitions(0, 1); // the runbook in manual.test.ts has the directories of replicas
  const cluster = await startDeployment(testScope, { masters: 3, replicas, flags: { ...AOF, ...SEARCH } });
  const [first, second, third] = await Promise.all(cluster.masters.map((master) => master.connect()));
  await fillDeployment(cluster, BASE);
  await rewriteAofs(cluster);
  await fillDeployment(cluster, { copies });
  const [inFirst, inSecond, inThird, moved] = tagsFor([0, 8000, 16_000, 8001]);
  for (const key of [inFirst!, inSecond!, inThird!])
    await cluster.client.must("RPUSH", key, "FLUSHALL", `\r\n${encodeRequest(["FLUSHALL"]).toString()}`);
  await cluster.client.must("SET", moved!, "before the migration");
  await migrateAtomically(second!, first!, slotOf(moved!));
  await cluster.client.must("SET", moved!, "after the migration");
  for (const name of ["a b", "c", "dropped"])
    await first!.must("FT.CREATE", name, "PREFIX", 1, name, "SCHEMA", "n", "TAG");
  await cluster.client.must("HSET", "c:1", "n", "found");
  await cluster.client.must("INCR", `{${inSecond}}late`);
  const expected = await readContents(cluster);
  await cluster.client.must("DEL", `{${inSecond}}late`);

  await first!.must("FT.DROPINDEX", "dropped");
  await first!.mustAll([["flushall", "async"], ["FLUSHALL"]]);
  // The other AOFs receive the tombstones of the indexes long before their own flush.
  for (const other of [second!, third!])
    await eventually(async () => Bun.deepEquals(await other.must("FT._LIST"), []));
  await second!.must("INCR", `{${inSecond}}late`);
  await second!.mustAll([["MULTI"], ["DEL", inSecond!], ["FLUSHALL"], ["EXEC"]]);
  await third!.must("EVAL", "redis.call('DEL', KEYS[1]) redis.call('FLUSHALL')", 1, inThird!);
  await cluster.client.must("SET", "after the flush", 1);

  const [data, temporary] = [tempDir(scope), tempDir(scope)];
  for (const [i, { dir }] of cluster.servers.toReversed().entries())
    symlinkSync(dir, join(data, `node-${i}`));
  const before = incrementsOf(cluster);
  const oneShard = restoreFile(cluster.masters[0]!.dir, target, { allowsLiveSource: true });
  expect(await failureOf(oneShard)).toMatch(/lacks the AOFs for 10,92\d slots.*--allow-partial/s);
  const args = [data, target.address, "--before-flush"];
  const result = await mustRunCli(["restore", ...args, "--yes", "--json"], { env: { TMPDIR: temporary } });
  expect(reportOf(result)).toMatchObject({ ok: true, indexes: 2, libraries: 2, warnings: [] });
  expect(await differences(expected, target, COMPARISON)).toEqual([]);
  const client = await target.masters[0]!.connect();
  expect(((await client.must("FT._LIST")) as string[]).toSorted()).toEqual(["a b", "c"]);
  await eventually(async () =>
    Bun.deepEquals(await client.ask("FT.SEARCH", "c", "@n:{found}", "NOCONTENT"), [1, "c:1"]),
  );
  expect(incrementsOf(cluster).every((text, i) => text.startsWith(before[i]!))).toBe(true);
  expect(readdirSync(temporary).filter((name) => name.startsWith("slotmesh-aof"))).toEqual([]);
  expect((await mustRunCli(["verify", ...args])).stdout).toContain("A and B are equal.");

  const paths = cluster.masters.map(({ dir }) => join(dir, "appendonlydir"));
  const flags = ["--before-flush", "--match", "c:*", "--replace", "--dry-run", "--json"];
  const dryRun = await mustRunCli(["restore", ...paths, target.address, ...flags]);
  expect(reportOf(dryRun)).toMatchObject({ dryRun: true, keys: 1, indexes: 0 });
});

for (const product of ["redis-7.0", "redis", "valkey"] as const)
  test.skipIf(!hasProduct(product))(`the AOF of ${product} is restored`, async () => {
    const source = await startDeployment(testScope, { product, flags: AOF });
    await fillDeployment(source, BASE);
    await rewriteAofs(source);
    await fillDeployment(source, { copies, hasLargeValues: false });
    const expected = await readContents(source);
    await source.onMasters("FLUSHDB");
    await target.empty();
    expect(await undoFlush(source, "", target)).toMatchObject({ ok: true, warnings: [] });
    expect(await differences(expected, target, COMPARISON)).toEqual([]);

    await rewriteAofs(source);
    expect(await failureOf(undoFlush(source, "", target))).toContain("the rewrite has removed the history");
  });
