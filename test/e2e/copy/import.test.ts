// `slotmesh import` without --follow: both methods, narrow users, refusals, reruns and the count check.
import { beforeAll, beforeEach, describe, expect, test } from "bun:test";
import { Selection } from "../../../src/copy/selection.ts";
import { MARKER_NAME, UNFINISHED_SOURCE } from "../../../src/copy/target/marker.ts";
import { fileScope } from "../../support/cleanup.ts";
import { reportOf, runCli } from "../../support/copy/cli.ts";
import { differences, readContents } from "../../support/copy/compare.ts";
import { fillDeployment, LIBRARIES } from "../../support/copy/data.ts";
import {
  type DeploymentOptions,
  hasProduct,
  PRODUCTS,
  startDeployment,
  type TestDeployment,
} from "../../support/copy/deployments.ts";
import { RecordingUi } from "../../support/copy/operator-ui.ts";
import {
  asUser,
  MANAGED_RULES,
  READ_ONLY_RULES,
  runImport,
  WITHOUT_INFO,
} from "../../support/copy/imports.ts";
import { freePort } from "../../support/ports.ts";
import { IS_LONG_RUN, variants } from "../../support/repetitions.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";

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

/** Runs `action` once the first copy is complete, and before the count check. */
function afterCopy(action: () => void): RecordingUi {
  const ui = new RecordingUi();
  ui.printLine = (line) => void (line.startsWith("Imported") && action());
  return ui;
}

/** Blocks this process, and so the import, until the server has replied. */
function runNow({ port }: TestDeployment, ...request: string[]): void {
  const run = (...words: string[]) => Bun.spawnSync(["redis-cli", "-e", "-p", String(port), ...words]);
  // Redis refuses SAVE until its cron has noticed that the child of the import's PSYNC has exited.
  while (request[0] === "SAVE" && run("INFO", "persistence").stdout.includes("rdb_bgsave_in_progress:1"));
  const { exitCode, stderr } = run(...request);
  expect(exitCode, stderr.toString()).toBe(0);
}

describe("a user denied PSYNC, SYNC, MIGRATE and CONFIG", () => {
  const all = PRODUCTS.slice(1).flatMap((product): DeploymentOptions[] => [
    { product },
    { product, masters: 2 },
  ]);
  // import-tracking.test.ts reads both versions of Redis.
  const cases = variants(all, 5);
  const sources = new Map<DeploymentOptions, TestDeployment>();

  // A cluster takes seconds to become ok, so all start together.
  beforeAll(async () => {
    const available = cases.filter(({ product }) => hasProduct(product!));
    await Promise.all(available.map(async (each) => sources.set(each, await startDeployment(scope, each))));
  });

  for (const each of cases)
    test.skipIf(!hasProduct(each.product!))(
      `imports a ${each.product} ${each.masters ? "cluster" : "server"}`,
      async () => {
        const source = sources.get(each)!;
        await fillDeployment(source, { copies: 2, hasLargeValues: IS_LONG_RUN });
        const contents = await readContents(source);
        // Most values of the clusters travel in pieces.
        const options = {
          ...(await asUser(source, MANAGED_RULES)),
          ...(each.masters && { largeValueBytes: 100 }),
        };
        const report = await runImport(source, cluster, options);
        expect(report).toMatchObject({
          method: "scan",
          libraries: 2,
          warnings: [],
          countCheck: { result: "equal" },
        });
        expect(await differences(contents, cluster)).toEqual([]);
        expect(await differences(contents, source)).toEqual([]);
      },
    );
});

test("PSYNC is the default, and every database keeps its number", async () => {
  await fillDeployment(redis, { copies: 1, hasLargeValues: false });
  await redis.clientOf(3).must("SET", "in database 3", 1);
  expect(await runImport(redis, single)).toMatchObject({ method: "psync", countCheck: { result: "equal" } });
  expect(await differences(redis, single)).toEqual([]);
});

test("a read-only user finds all databases, and needs flags for what it cannot see", async () => {
  await fillDeployment(redis, { copies: 1, hasLargeValues: false });
  await redis.clientOf(15).must("SET", "in database 15", 1);
  const ui = new RecordingUi();
  const user = await asUser(redis, READ_ONLY_RULES);
  await expect(runImport(redis, single, user)).rejects.toThrow(/Function libraries.*--allow-partial/s);
  await expect(runImport(redis, single, { ...user, allowsPartial: true })).rejects.toThrow(
    /Allow \+info.*--allow-live-source/s,
  );
  expect(await single.keyCount()).toBe(0);
  await runImport(redis, single, { ...user, ...WITHOUT_INFO }, ui);
  expect(ui.lines[0]).toContain("because the source refuses PSYNC");
  expect(ui.lines[0]).toContain("Function libraries are left out");
  expect(await differences(redis, single, { ignoresFunctions: true })).toEqual([]);
});

test("a denied FUNCTION LIST is harmless only if INFO shows that there is no library", async () => {
  const user = await asUser(redis, `${READ_ONLY_RULES} +info`);
  expect(await runImport(redis, single, user)).toMatchObject({ warnings: [] });
  await redis.onMasters("FUNCTION", "LOAD", LIBRARIES[0]);
  await expect(runImport(redis, single, user)).rejects.toThrow("denies FUNCTION LIST");
});

test("a replica without a link to its master is refused", async () => {
  const replica = await startDeployment(scope, { product: "redis-7.0" });
  await replica.client.must("REPLICAOF", "127.0.0.1", await freePort());
  await expect(runImport(replica, single, { method: "scan" })).rejects.toThrow("may be outdated");
});

test("a key that the user may not read stops the import, unless --match leaves it out", async () => {
  await redis.client.must("MSET", "open:1", 1, "hidden", 2);
  const user = await asUser(redis, "~open:* +@all -psync");
  await expect(runImport(redis, single, user)).rejects.toThrow(
    /key "?hidden"?: NOPERM.*read access to the key/,
  );
  await single.empty();
  const selection = new Selection({ match: Buffer.from("open:*") });
  expect((await runImport(redis, single, { ...user, selection })).countCheck.result).toBe("complete");
  expect(await single.client.must("KEYS", "*")).toEqual(["open:1"]);
});

test("--match '**' copies the empty key too, and no functions", async () => {
  await redis.client.must("MSET", "", 1, "a", 2);
  await redis.onMasters("FUNCTION", "LOAD", LIBRARIES[0]);
  const selection = new Selection({ match: Buffer.from("**") });
  await runImport(redis, single, { method: "scan", selection });
  expect(await differences(redis, single)).toEqual(['library "answers" is missing']);
});

test("an import falls back to SCAN if PSYNC is refused after the plan", async () => {
  await redis.client.must("SET", "a", 1);
  const user = await asUser(redis, "~* +@all");
  const ui = new RecordingUi(() => asUser(redis, MANAGED_RULES).then(() => true));
  expect((await runImport(redis, single, user, ui)).method).toBe("scan");
  expect(ui.text).toContain("Starting over without PSYNC");
  expect(await differences(redis, single)).toEqual([]);
});

test.skipIf(!hasProduct("redis"))(
  "an unsupported type stops the import by name, unless it is skipped",
  async () => {
    const source = await startDeployment(scope, { product: "redis" });
    await source.client.mustAll([
      ["SET", "a", 1],
      ["ARSET", "sparse", 0, "value"],
    ]);
    await expect(runImport(source, single, { method: "scan" })).rejects.toThrow(/key "?sparse"? is an array/);
    const selection = new Selection({ skipsUnsupported: true });
    const report = await runImport(source, single, { method: "scan", selection });
    expect(Object.values(report.unsupportedKeys)).toEqual([1]);
    expect(report.countCheck).toEqual({ sourceKeys: 2, targetKeys: 1, result: "complete" });
  },
);

describe("before the first write, an import refuses", () => {
  test("a database that the target lacks", async () => {
    await redis.client.must("SET", "a", 1);
    await redis.clientOf(2).must("SET", "b", 1);
    await expect(runImport(redis, cluster)).rejects.toThrow("database 2 (1 key)");
    expect(await cluster.keyCount()).toBe(0);
    await runImport(redis, cluster, { selection: new Selection({ mappedDatabases: new Map([[2, 0]]) }) });
    expect(await cluster.keyCount()).toBe(2);
  });

  test("databases that --map-db merges, if they share a selected key", async () => {
    await redis.client.must("MSET", "a", 0, "shared", 0);
    await redis.clientOf(2).must("MSET", "b", 2, "shared", 2);
    const mappedDatabases = new Map([[2, 0]]);
    const selection = new Selection({ mappedDatabases });
    await expect(runImport(redis, single, { selection })).rejects.toThrow(/key shared .* would be lost/);
    for (const rules of ["-@all +psync +replconf", "-@all +psync +replconf +info +select"])
      await expect(runImport(redis, single, { ...(await asUser(redis, rules)), selection })).rejects.toThrow(
        "may not search",
      );
    expect(await single.keyCount()).toBe(0);
    await runImport(redis, single, {
      selection: new Selection({ mappedDatabases, match: Buffer.from("?") }),
    });
    expect(await single.keyCount()).toBe(2);
  });

  test("its own source under another address, also without INFO", async () => {
    const otherNode = { ...cluster.target, port: cluster.masters[1]!.port };
    await expect(runImport(cluster, cluster, { target: otherNode })).rejects.toThrow(
      `:${otherNode.port} belong to the same cluster`,
    );
    const target = { ...redis.target, host: "localhost" };
    for (const rules of [MANAGED_RULES, READ_ONLY_RULES])
      await expect(runImport(redis, redis, { ...(await asUser(redis, rules)), target })).rejects.toThrow(
        "the same server",
      );
  });

  test("--method psync for a user denied PSYNC", async () => {
    const user = await asUser(redis, MANAGED_RULES);
    await expect(runImport(redis, single, { ...user, method: "psync" })).rejects.toThrow("refuses PSYNC");
  });
});

describe("after the count check has noticed a lost key, a rerun", () => {
  beforeEach(async () => {
    await redis.client.must("MSET", "a", 1, "b", 2, "c", 3);
    const losing = afterCopy(() => runNow(single, "DEL", "b"));
    await expect(runImport(redis, single, { method: "scan" }, losing)).rejects.toThrow(/count check failed/i);
  });

  test("ends equal, and is the last one", async () => {
    await redis.client.must("SET", "a", 4);
    await runImport(redis, single);
    expect(await differences(redis, single)).toEqual([]);
    await expect(runImport(redis, single)).rejects.toThrow("the target is not empty");
  });

  test("deletes a key that the source lacks only with --prune", async () => {
    await redis.client.must("DEL", "a");
    await expect(runImport(redis, single)).rejects.toThrow(/has key "?a"?, which the source lacks.*--prune/);
    expect(await single.client.must("MGET", "a", "c")).toEqual(["1", "3"]);
    await runImport(redis, single, { prunes: true });
    expect(await differences(redis, single)).toEqual([]);
  });

  test("keeps the key of another client, even one that arrives after the plan", async () => {
    const other = single.clientOf(5);
    const ui = new RecordingUi(() => other.must("SET", "a", "own").then(() => true));
    await expect(runImport(redis, single, {}, ui)).rejects.toThrow("which the source lacks");
    expect((await runImport(redis, single, { replaces: true })).countCheck.result).toBe("complete");
    await expect(runImport(redis, single, { replaces: true, prunes: true })).rejects.toThrow("--prune needs");
    expect(await other.must("GET", "a")).toBe("own");
  });
});

test("an import does not overwrite a source that hides its identity", async () => {
  const config = ["CLIENT", "FUNCTION"].map((name) => `rename-command ${name} ""`);
  const hidden = await startDeployment(scope, { product: "redis-7.0", config });
  await hidden.client.must("RPUSH", "list", 1, 2, 3);
  const user = { ...(await asUser(hidden, "~* +@all -info")), ...WITHOUT_INFO };
  const target = { ...hidden.target, host: "localhost" };
  await expect(runImport(hidden, hidden, { ...user, target, replaces: true })).rejects.toThrow(
    "lead to the same data",
  );
  expect(await hidden.client.must("KEYS", "*")).toEqual(["list"]);

  const report = await runImport(hidden, single, { ...user, method: "scan" });
  expect(report).toMatchObject({
    keys: 1,
    warnings: [expect.stringContaining("Function libraries are left out")],
  });
});

test("a snapshot of the source is not mistaken for a write", async () => {
  await redis.client.must("SET", "a", 1);
  const saving = afterCopy(() => runNow(redis, "SAVE"));
  expect((await runImport(redis, single, { method: "scan" }, saving)).countCheck.result).toBe("equal");
});

test.each([
  ["gains a key", "psync", ["SET b 1"]],
  ["changes a value", "scan", ["SET a 2"]],
  ["changes a value and then saves", "psync", ["SET a 2", "SAVE"]],
] as const)("an import fails if the source %s meanwhile, and can run again", async (_, method, lines) => {
  for (const [source, target] of [
    [redis, single],
    [single, redis],
  ] as const) {
    await Promise.all([source.empty(), target.empty()]);
    await source.client.must("SET", "a", 1);
    const writing = afterCopy(() => lines.forEach((line) => runNow(source, ...line.split(" "))));
    await expect(runImport(source, target, { method }, writing)).rejects.toThrow(
      /--follow.*--allow-live-source/s,
    );
    expect((await runImport(source, target, { method })).countCheck.result).toBe("equal");
    expect(await differences(source, target)).toEqual([]);
  }
});

test("--allow-live-source accepts a source that changes, and the count check does not pass", async () => {
  await redis.client.must("SET", "a", 1);
  const ui = new RecordingUi();
  const printLine = ui.printLine.bind(ui);
  ui.printLine = (line) => {
    if (line.startsWith("Imported")) runNow(redis, "SET", "b", "1");
    printLine(line);
  };
  const report = await runImport(redis, single, { allowsLiveSource: true }, ui);
  expect(report.countCheck).toEqual({ sourceKeys: 2, targetKeys: 1, result: "source-changed" });
  expect(ui.text).toContain("Count check inconclusive");
  expect(ui.text).not.toContain("passed");
});

test("a target with keys that denies INFO needs --allow-eviction", async () => {
  await single.client.must("SET", "own", 1);
  const { source: target } = await asUser(single, "~* +@all -info");
  await expect(runImport(redis, single, { target, replaces: true })).rejects.toThrow(
    "evict its own keys unnoticed",
  );
  await runImport(redis, single, { target, replaces: true, allowsEviction: true });
});

test("the command uses TLS and another user on each side, and prints JSON", async () => {
  const start = async (product: "redis-7.0" | "slotmesh") => {
    const tls = new TestCa(tempDir(scope)).issue();
    return { tls, server: await startDeployment(scope, { product, tls, password: `default-of-${product}` }) };
  };
  const [from, to] = await Promise.all([start("redis-7.0"), start("slotmesh")]);
  await from.server.client.must("HSET", "key", "field", "value");
  const reader = await from.server.addUser("reader", MANAGED_RULES);
  const writer = await to.server.addUser("writer", "~* +@all");
  const sourceTls = from.tls.cliArgs.slice(1).map((word) => word.replace(/^--/, "--source-"));
  const flags = [...sourceTls, ...to.tls.cliArgs, "--user", writer.username, "--yes", "--json"];
  const run = (url: string) =>
    runCli(["import", url, to.server.address, ...flags], { env: { REDISCLI_AUTH: writer.password } });

  const anonymous = await run(from.server.url);
  expect(reportOf(anonymous)).toEqual({ ok: false, error: expect.stringContaining("NOAUTH") });
  expect(await from.server.client.must("ACL", "LOG")).toEqual([]);

  const result = await run(`rediss://${reader.username}:${reader.password}@${from.server.address}`);
  expect(JSON.parse(result.stdout)).toMatchObject({
    ok: true,
    method: "scan",
    keys: 1,
    countCheck: { result: "equal" },
  });
  expect(result.code).toBe(0);
  expect(result.output).not.toContain("secret-of");
  expect(await differences(from.server, to.server)).toEqual([]);
});

test("a pattern that selects no key is a warning, and an unfinished source needs --allow-partial", async () => {
  await single.client.must("SET", MARKER_NAME, "any");
  const ui = new RecordingUi();
  const selection = new Selection({ match: Buffer.from("nope*"), skippedDatabases: new Set([2]) });
  await expect(runImport(single, cluster, { selection })).rejects.toThrow(UNFINISHED_SOURCE);
  const { warnings } = await runImport(single, cluster, { selection, allowsPartial: true }, ui);
  expect(warnings).toEqual([expect.stringContaining("selects no key"), UNFINISHED_SOURCE]);
  expect(ui.lines[0]).toMatch(/Databases: 2 is skipped.*selects no key/s);
});
