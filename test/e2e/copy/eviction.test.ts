// A copy into an evicting target must not cost the target its own keys.
import { randomBytes } from "node:crypto";
import { beforeEach, describe, expect, test } from "bun:test";
import { restore, type RestoreOptions } from "../../../src/copy/restore/restore.ts";
import { Selection } from "../../../src/copy/selection.ts";
import { fileScope } from "../../support/cleanup.ts";
import { mustRunCli } from "../../support/copy/cli.ts";
import { type ProductName, startDeployment, type TestDeployment } from "../../support/copy/deployments.ts";
import { Following, runImport } from "../../support/copy/imports.ts";
import { RecordingUi } from "../../support/copy/operator-ui.ts";
import { saveRdb } from "../../support/copy/rdb-files.ts";
import { eventually } from "../../support/eventually.ts";
import { IS_LONG_RUN, longTest } from "../../support/repetitions.ts";

const scope = fileScope();
const [source, ...targets] = await Promise.all([
  startDeployment(scope),
  startDeployment(scope, { masters: 2 }),
  startDeployment(scope, { product: "redis-7.0" }),
]);
const OWN_KEYS = 1000;
const STOPPED = /stopped before .* evicts its own keys.*--allow-eviction/;
const LARGE_LENGTH = 5000;
const FILL_LARGE_VALUES = `for i = 1, ${LARGE_LENGTH} do
  local element = string.rep(redis.sha1hex(i), 25)
  redis.call('RPUSH', 'list', element)
  redis.call('SADD', 'set', element)
end`;
const failureOf = (work: Promise<unknown>): Promise<string> => work.then(() => "no failure", String);

const fill = (server: TestDeployment, prefix: string, keys: number, valueBytes: number): Promise<unknown> =>
  server.client.mustAll(
    Array.from({ length: keys }, (_, i) => ["SET", `${prefix}:${i}`, "x".repeat(valueBytes)]),
  );

describe.each(targets.map((target) => [target.product, target] as const))("into %s", (_, target) => {
  /** Outside a soak, each case runs with only one of the two targets. */
  const shareOf = <T>(cases: readonly T[]): T[] =>
    cases.filter((__, i) => IS_LONG_RUN || targets[i % targets.length] === target);
  /** Outside a soak, such a test runs only with the target of the given product. */
  const testWith = (product: ProductName) => (product === target.product ? test : longTest);
  const field = async (section: string, name: string): Promise<number[]> =>
    (await target.onMasters("INFO", section)).map((info) =>
      Number(new RegExp(`${name}:(\\d+)`).exec(String(info))![1]),
    );
  const evictedKeys = async (): Promise<number> =>
    (await field("stats", "evicted_keys")).reduce((a, b) => a + b);
  const leaveFree = async (bytes: number): Promise<void> => {
    await eventually(
      async () => (await field("memory", "lazyfree_pending_objects")).every((objects) => objects === 0),
      "the flushed keys are freed",
    );
    await target.onMasters(
      "CONFIG",
      "SET",
      "maxmemory",
      Math.max(...(await field("memory", "used_memory"))) + bytes / target.masters.length,
    );
  };
  const restoreSource = async (options: Partial<RestoreOptions>) =>
    restore(
      {
        path: await saveRdb(scope, source),
        entry: target.target,
        selection: new Selection(),
        replaces: false,
        ...options,
      },
      new RecordingUi(),
    );

  beforeEach(async () => {
    await target.onMasters("CONFIG", "SET", "maxmemory", 0, "maxmemory-policy", "allkeys-lru");
    await Promise.all([source.empty(), target.empty(), target.onMasters("CONFIG", "RESETSTAT")]);
    await fill(target, "own", OWN_KEYS, 8000);
    await leaveFree(3e6);
  });

  testWith("slotmesh")(
    "restore refuses the plan, stops if the estimate is skipped, and evicts only with the flag",
    async () => {
      await fill(source, "new", 6000, 1000);
      for (const mode of [{ keepsExisting: true }, { replaces: true }])
        expect(await failureOf(restoreSource(mode))).toMatch(/would evict its own keys.*--allow-eviction/);
      expect(await target.keyCount()).toBe(OWN_KEYS);
      expect(await failureOf(restoreSource({ keepsExisting: true, skipsMemoryCheck: true }))).toMatch(
        STOPPED,
      );
      expect(await evictedKeys()).toBe(0);
      const { output } = await mustRunCli([
        "restore",
        await saveRdb(scope, source),
        target.address,
        "--keep-existing",
        "--allow-eviction",
        "--yes",
      ]);
      expect(output).toContain("The target has evicted");
    },
  );

  test.each(shareOf([{ replaces: true }, { keepsExisting: true }]))(
    "with %j, allowed evictions leave no part of a large value",
    async (mode) => {
      // No master has room for the whole set, so it evicts the set between two pieces.
      await target.empty();
      await fill(target, "own", 1, 1);
      await leaveFree(3e6);
      await source.onMasters("EVAL", FILL_LARGE_VALUES, 0);
      const options = { ...mode, allowsEviction: true, skipsMemoryCheck: true };
      expect(await restoreSource(options)).toMatchObject({ ok: true });
      expect(await evictedKeys()).toBeGreaterThan(0);
      for (const length of await target.client.mustAll([
        ["LLEN", "list"],
        ["SCARD", "set"],
      ]))
        expect(length).toBeOneOf([0, LARGE_LENGTH]);
    },
  );

  testWith("redis-7.0")("a list may fill most of the free memory", async () => {
    await leaveFree(12e6 * target.masters.length);
    await source.onMasters(
      "EVAL",
      "for i = 1, 9000 do redis.call('RPUSH', 'list', ARGV[1]) end",
      0,
      randomBytes(500).toString("hex"),
    );
    expect(await restoreSource({ replaces: true })).toMatchObject({ ok: true, keys: 1 });
  });

  testWith("redis-7.0")("keys that the target already has need no free memory", async () => {
    await fill(source, "own", OWN_KEYS + 10, 8000);
    expect(await restoreSource({ keepsExisting: true })).toMatchObject({ ok: true, keys: 10 });
    expect(await runImport(source, target, { replaces: true })).toMatchObject({ keys: OWN_KEYS + 10 });
  });

  test.each(
    shareOf<[string, string]>([
      [
        "compressed hashes",
        "for i = 1, 150 do for j = 1, 10 do redis.call('HSET', i, j, string.rep('x', 4000)) end end",
      ],
      ["a large set", "for i = 1, 60000 do redis.call('SADD', 'set', string.rep('m', 50) .. i) end"],
      [
        "a large list",
        "for i = 1, 60000 do redis.call('RPUSH', 'list', redis.sha1hex(i) .. redis.sha1hex(-i)) end",
      ],
      ["a large string", "redis.call('SET', 'string', string.rep(ARGV[1], 60))"],
    ]),
  )("import of %s stops in time", async (__, script) => {
    await source.onMasters("EVAL", script, 0, randomBytes(50_000).toString("hex"));
    expect(await failureOf(runImport(source, target, { replaces: true, skipsMemoryCheck: true }))).toMatch(
      STOPPED,
    );
    expect(await evictedKeys()).toBe(0);
  });

  test.each(shareOf(["psync", "scan"] as const))(
    "import --follow with %s stops when later writes fill the target",
    async (method) => {
      await fill(source, "first", 1, 1);
      const following = new Following(
        source,
        target,
        { replaces: true, skipsMemoryCheck: true, method },
        Infinity,
      );
      await following.copied();
      await fill(source, "new", 6000, 1000);
      expect(await failureOf(following.report)).toMatch(STOPPED);
      expect(await evictedKeys()).toBe(0);
    },
  );
});

test("allowed evictions leave no part of a hash whose fields expire", async () => {
  const target = await startDeployment(scope);
  await target.onMasters("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
  await fill(target, "own", 1, 1);
  const usedBytes = Number(/used_memory:(\d+)/.exec(String(await target.onMasters("INFO", "memory")))![1]);
  await target.onMasters("CONFIG", "SET", "maxmemory", usedBytes + 3e6);
  await source.empty();
  const fillHash = `for i = 1, ${LARGE_LENGTH} do
    redis.call('HSETEX', 'hash', 'EX', 86400, 'FIELDS', 1, i, string.rep(redis.sha1hex(i), 25))
  end`;
  await source.onMasters("EVAL", fillHash, 0);
  const options = {
    replaces: true,
    allowsEviction: true,
    skipsMemoryCheck: true,
    selection: new Selection(),
  };
  const path = await saveRdb(scope, source);
  expect(await restore({ ...options, path, entry: target.target }, new RecordingUi())).toMatchObject({
    ok: true,
  });
  expect(await target.onMasters("HLEN", "hash")).toEqual([0]);
});

test("import --follow with allowed evictions needs --allow-partial, because they can leave partial values", async () => {
  const target = await startDeployment(scope, { product: "redis-7.0" });
  await source.empty();
  await expect(new Following(source, target, { allowsEviction: true }).copied()).rejects.toThrow(
    "--allow-partial",
  );
  const following = new Following(source, target, { allowsEviction: true, allowsPartial: true });
  await following.copied();
  expect((await following.finish()).warnings).toEqual([expect.stringContaining("creates a partial value")]);
});

test("import refuses a plan that would evict", async () => {
  const [target] = targets;
  await target!.onMasters("CONFIG", "SET", "maxmemory", 0, "maxmemory-policy", "allkeys-lru");
  await Promise.all([source.empty(), target!.empty()]);
  await Promise.all([fill(target!, "own", 1000, 8000), fill(source, "new", 1000, 8000)]);
  await target!.withMasters(async (client) => {
    const usedBytes = Number(/used_memory:(\d+)/.exec(await client.text("INFO", "memory"))![1]);
    await client.must("CONFIG", "SET", "maxmemory", usedBytes + 1e6);
  });
  expect(await failureOf(runImport(source, target!, { replaces: true }))).toContain(
    "would evict its own keys",
  );
});
