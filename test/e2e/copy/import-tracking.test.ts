// `slotmesh import --follow` for a user denied PSYNC, and the command's status lines and signals.
import { beforeAll, beforeEach, expect, test } from "bun:test";
import { surveyDeployment } from "../../../src/copy/deployment.ts";
import type { Replicator } from "../../../src/copy/follow/model.ts";
import { followWithTracking } from "../../../src/copy/follow/tracking/replicator.ts";
import type { ImportOptions } from "../../../src/copy/import/model.ts";
import { SelectingSink, Selection } from "../../../src/copy/selection.ts";
import { ValueDecoder } from "../../../src/copy/source/values.ts";
import { TargetWriter } from "../../../src/copy/target/writer.ts";
import { fileScope } from "../../support/cleanup.ts";
import { reportOf, spawnCli } from "../../support/copy/cli.ts";
import { differences } from "../../support/copy/compare.ts";
import { fillDeployment, LIBRARIES } from "../../support/copy/data.ts";
import {
  hasProduct,
  PRODUCTS,
  startDeployment,
  type TestDeployment,
} from "../../support/copy/deployments.ts";
import { asUser, Following, MANAGED_RULES, READ_ONLY_RULES, runImport } from "../../support/copy/imports.ts";
import { RandomWrites } from "../../support/copy/random-writes.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import { pickSeed } from "../../support/random.ts";
import { longTest, repetitions, variants } from "../../support/repetitions.ts";

const scope = fileScope();
let cluster: TestDeployment;
let single: TestDeployment;
let redis: TestDeployment;

beforeAll(async () => {
  [cluster, single, redis] = await Promise.all([
    startDeployment(scope, { masters: 2 }),
    startDeployment(scope),
    startDeployment(scope, { product: "redis-7.0" }),
  ]);
});
beforeEach(() => Promise.all([cluster, single, redis].map((each) => each.empty())));

/** It is never safe to switch, unless `quietMs` is given. */
async function follow(
  source: TestDeployment,
  target: TestDeployment,
  rules = MANAGED_RULES,
  { quietMs = Infinity, ...options }: Partial<ImportOptions> & { quietMs?: number } = {},
): Promise<Following> {
  const following = new Following(source, target, { ...(await asUser(source, rules)), ...options }, quietMs);
  await following.copied();
  return following;
}

const SOURCES = PRODUCTS.flatMap((product) => [{ product }, { product, masters: 2 }]);
for (const options of variants(SOURCES, 2, 5)) {
  const isCluster = "masters" in options;
  const name = `a ${options.product} ${isCluster ? "cluster" : "server"} under random writes ends equal`;
  test.skipIf(!hasProduct(options.product))(name, async () => {
    const source = await startDeployment(scope, options);
    const target = isCluster ? cluster : single;
    await fillDeployment(source, { copies: 1, hasLargeValues: false });
    const seed = pickSeed();
    const writes = new RandomWrites(source, seed, { databases: isCluster ? [0] : [0, 1, 9] });
    writes.start();
    const following = new Following(source, target, await asUser(source, MANAGED_RULES));
    try {
      await following.copied();
      for (let i = 0; i < repetitions(8, 40); i++) await writes.untilMore(50);
    } finally {
      // A running import would write to the target of the next test.
      await writes.stop().finally(() => following.finish());
    }
    expect((await following.report).method).toBe("scan");
    expect(await differences(source, target), `seed ${seed}`).toEqual([]);
  });
}

test("the catch-up copies what tracking does not report", async () => {
  await fillDeployment(redis, { copies: 1, hasLargeValues: false });
  await redis.client.must("XADD", "jobs", "1-1", "a", "b");
  await redis.clientOf(1).must("SET", "swapped", 1);
  const following = await follow(redis, single);
  await redis.client.must("XGROUP", "CREATE", "jobs", "workers", 0);
  await redis.client.must("XREADGROUP", "GROUP", "workers", "first", "STREAMS", "jobs", ">");
  await redis.onMasters("FUNCTION", "DELETE", "echoes");
  await redis.onMasters("FUNCTION", "LOAD", "REPLACE", LIBRARIES[0].replace("42", "43"));
  await following.finish();
  expect(await differences(redis, single)).toEqual([]);
});

test.each([["FLUSHDB"], ["SWAPDB 0 1"]])("%s on the source is followed with --prune", async (request) => {
  await redis.client.must("MSET", "a", 1, "b", 2);
  await redis.clientOf(1).must("SET", "a", "other");
  const following = await follow(redis, single, MANAGED_RULES, { prunes: true });
  await redis.onMasters(...request.split(" "));
  await redis.client.must("SET", "c", 3);
  expect((await following.finish()).countCheck.result).toBe("equal");
  expect(await differences(redis, single)).toEqual([]);
});

test("a read-only user can follow into a new database, but needs INFO", async () => {
  await expect(follow(redis, single, `${MANAGED_RULES} -info`)).rejects.toThrow(/SWAPDB.*Allow \+info/);
  const following = await follow(redis, single, `${READ_ONLY_RULES} +info`);
  await redis.clientOf(7).must("SET", "a", 1);
  await following.finish();
  expect(await differences(redis, single)).toEqual([]);
});

test("a write to a skipped database never deletes a key that only the target has", async () => {
  await redis.client.must("SET", "copied", 1);
  await single.client.must("SET", "own", 1);
  const options = { replaces: true, selection: new Selection({ skippedDatabases: new Set([1]) }) };
  const following = await follow(redis, single, MANAGED_RULES, options);
  await redis.clientOf(1).must("SET", "own", 2);
  const outcome = await following.finish().catch(String);
  expect(await single.client.must("GET", "own")).toBe("1");
  expect(outcome).toContain("several databases");
  await single.client.must("DEL", "copied");
  await expect(follow(redis, single, MANAGED_RULES, options)).rejects.toThrow("several databases");
  await expect(follow(redis, single, `${MANAGED_RULES} -info -select`, options)).rejects.toThrow(
    "may have several databases",
  );
  expect(await single.client.must("EXISTS", "copied")).toBe(0);
});

test("a write that would merge two databases stops the import, and overwrites nothing", async () => {
  await redis.client.must("SET", "shared", 0);
  const selection = new Selection({ mappedDatabases: new Map([[1, 0]]) });
  const following = await follow(redis, single, MANAGED_RULES, { selection });
  await redis.clientOf(1).must("SET", "shared", 1);
  expect(await following.finish().catch(String)).toContain("cannot merge");
  expect(await single.client.must("GET", "shared")).toBe("0");
});

/** Calls `use` after the first copy from `redis` to `single`, without the plan and the checks of an import. */
async function withReplicator(use: (replicator: Replicator) => Promise<void>): Promise<void> {
  const [source, target] = await Promise.all([
    surveyDeployment(redis.target),
    surveyDeployment(single.target),
  ]);
  const [selection, writer] = [new Selection(), await TargetWriter.open(target)];
  const sink = new SelectingSink(selection, writer);
  const parts = { source, target, selection, writer, sink, decoder: new ValueDecoder() };
  const replicator = followWithTracking({
    ...parts,
    wasEmpty: true,
    mayPrune: () => true,
    maxChangedBytes: 100,
  });
  try {
    await replicator.copied;
    await use(replicator);
  } finally {
    replicator.close();
    writer.close();
  }
}

test("an overflow of the changed keys leads to a new scan", async () => {
  await redis.client.must("MSET", "a", 1, "b", 2, "c", 3, "d", 4);
  await withReplicator(async (replicator) => {
    await redis.client.must("DEL", "a", "b", "c");
    await redis.client.must("MSET", "d", 5, "e", 6, "f", 7);
    await replicator.catchUp();
    expect(await differences(redis, single)).toEqual([]);
  });
});

test("an expiration is not a write, even if the target still has the key", () =>
  withReplicator(async (replicator) => {
    await redis.client.must("SET", "a", 1, "PX", 300);
    await replicator.catchUp();
    const { writes } = await replicator.lag();
    await single.client.must("PERSIST", "a");
    await eventually(async () => (await redis.client.must("EXISTS", "a")) === 0);
    await replicator.catchUp();
    expect([await single.keyCount(), (await replicator.lag()).writes]).toEqual([0, writes]);
  }));

test.each([
  ["without --prune", {}],
  ["once it has been safe to switch", { prunes: true, quietMs: 0 }],
])("a flush of the source deletes nothing %s", async (_, options) => {
  await redis.client.must("SET", "copied", 1);
  const following = await follow(redis, single, MANAGED_RULES, options);
  if ("quietMs" in options) await following.safe();
  await single.client.must("SET", "own", 1);
  await redis.onMasters("FLUSHALL");
  await expect(following.finish()).rejects.toThrow("the source ran FLUSHALL");
  expect(await single.client.must("MGET", "copied", "own")).toEqual(["1", "1"]);
});

test("once it has been safe to switch, a rerun is refused", async () => {
  await redis.client.must("SET", "a", "old");
  const following = await follow(redis, single, MANAGED_RULES, { prunes: true, quietMs: 0 });
  await following.safe();
  await single.client.must("SET", "a", "new");
  await redis.onMasters("CLIENT", "KILL", "USER", "importer");
  await expect(following.report).rejects.toThrow("Clients may be using the target");
  for (const prunes of [false, true])
    await expect(runImport(redis, single, { prunes })).rejects.toThrow("the target is not empty");
  expect(await single.client.must("KEYS", "*")).toEqual(["a"]);
  expect(await single.client.must("GET", "a")).toBe("new");
});

test("a target that has become a replica is not safe to switch to", async () => {
  const target = await startDeployment(scope, { product: "redis-7.0" });
  const following = await follow(redis, target, MANAGED_RULES, { quietMs: 0 });
  await following.safe();
  await target.onMasters("REPLICAOF", "127.0.0.1", await freePort());
  await expect(following.report).rejects.toThrow("has become a replica");
});

test("a lost connection stops the import", async () => {
  const following = await follow(redis, single);
  await redis.onMasters("CLIENT", "KILL", "USER", "importer");
  await expect(following.report).rejects.toThrow(redis.address);
});

longTest("a failover of the source stops the import", async () => {
  const source = await startDeployment(scope, { masters: 2, replicas: 1 });
  const following = await follow(source, cluster);
  await (await source.replicas[0]!.connect()).ok("CLUSTER", "FAILOVER", "TAKEOVER");
  await expect(following.report).rejects.toThrow(source.address);
});

test("the count check after following notices a lost key", async () => {
  await redis.client.must("MSET", "a", 1, "b", 2);
  const following = await follow(redis, single);
  await single.client.must("DEL", "b");
  await expect(following.finish()).rejects.toThrow(/the target lacks key "?b/);
});

test("without tracking, --follow is refused before the first write", async () => {
  await redis.client.must("SET", "a", 1);
  await expect(follow(redis, single, `${MANAGED_RULES} -client|tracking`)).rejects.toThrow(
    "refuses tracking",
  );
  expect(await single.keyCount()).toBe(0);
});

test.each(variants(["scan", "psync"], 0))(
  "with %s, the command announces and retracts the switch, and Ctrl-C finishes",
  async (method) => {
    await redis.client.must("SET", "a", 1);
    const child = spawnCli(scope, [
      "import",
      redis.url,
      single.address,
      "--follow",
      "--method",
      method,
      "--yes",
      "--json",
    ]);
    await child.waitForOutput("It is safe to switch");
    expect(await single.client.must("GET", "a")).toBe("1");
    await redis.client.must("SET", "b", 2);
    await child.waitForOutput("Do not switch yet");
    await redis.client.must("SET", "c", 3);
    expect((await child.stop("SIGINT")).code).toBe(0);
    const stdout = await child.stdout;
    expect(stdout).toContain('"safeToSwitch":true');
    expect(reportOf({ stdout })).toMatchObject({
      ok: true,
      follow: true,
      countCheck: { sourceKeys: 3, targetKeys: 3 },
    });
    expect(await differences(redis, single)).toEqual([]);
  },
);

test("a second signal aborts the catch-up", async () => {
  const child = spawnCli(scope, [
    "import",
    redis.url,
    single.address,
    "--follow",
    "--method",
    "scan",
    "--yes",
  ]);
  await child.waitForOutput("Following the source");
  const server = redis.masters[0]!.child;
  server.kill("SIGSTOP");
  try {
    await eventually(() => {
      const hasAborted = child.output.includes("may lack the last writes");
      if (!hasAborted) child.kill("SIGTERM");
      return hasAborted;
    }, "the abort");
  } finally {
    server.kill("SIGCONT");
  }
  expect((await child.exited).code).toBe(130);
});
