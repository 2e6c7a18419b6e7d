// Tests what `slotmesh restore` refuses, selects and reports.
import { beforeEach, describe, expect, test } from "bun:test";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { join } from "node:path";
import { backUp } from "../../../src/copy/backup/backup.ts";
import { ValueDecoder } from "../../../src/copy/source/values.ts";
import { MARKER_NAME, UNFINISHED_SOURCE } from "../../../src/copy/target/marker.ts";
import { fileScope } from "../../support/cleanup.ts";
import { mustRunCli, reportOf, runCli, spawnCli } from "../../support/copy/cli.ts";
import { differences, readContents } from "../../support/copy/compare.ts";
import { fillDeployment } from "../../support/copy/data.ts";
import { startDeployment } from "../../support/copy/deployments.ts";
import { RecordingUi } from "../../support/copy/operator-ui.ts";
import { restoreFile, saveRdb } from "../../support/copy/rdb-files.ts";
import { eventually } from "../../support/eventually.ts";
import { moduleForm, textField } from "../../support/rdb/module-forms.ts";
import { PEER_FILES } from "../../support/rdb/peer-data.ts";
import { text } from "../../support/rdb/rdbforms.ts";
import { longTest, variants } from "../../support/repetitions.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";

const scope = fileScope();
const [cluster, single] = await Promise.all([startDeployment(scope, { masters: 2 }), startDeployment(scope)]);
const { length: KEYS } = await fillDeployment(single, { copies: 1 });
const CONTENTS = await readContents(single);
const FILE = await saveRdb(scope, single);

beforeEach(() => Promise.all([cluster.empty(), single.empty()]));

function fileWith(bytes: Uint8Array): string {
  const path = join(tempDir(scope), "input.rdb");
  writeFileSync(path, bytes);
  return path;
}

const rdbWith = (...records: number[][]): string =>
  fileWith(Buffer.from([...Buffer.from("REDIS0010"), ...records.flat(), 255, ...Buffer.alloc(8)]));
const stringRecord = (key: string, value = "v"): number[] => [0, ...text(key), ...text(value)];
const select = (database: number): number[] => [254, database];

async function expectRefusal(restoring: Promise<unknown>, message: string): Promise<void> {
  await expect(restoring).rejects.toThrow(message);
  expect(await readContents(cluster)).toEqual(new Map());
}

test("a truncated, altered or missing file is refused before the first write", async () => {
  const bytes = readFileSync(FILE);
  const at = bytes.indexOf("the value of the empty key");
  expect(at).toBeGreaterThan(0);
  await expectRefusal(restoreFile(fileWith(bytes.subarray(0, -1)), cluster), "unexpected end of file");
  await expectRefusal(restoreFile(fileWith(bytes.with(at, 84)), cluster), "Wrong RDB checksum");
  await expectRefusal(restoreFile(fileWith(Buffer.from("SET key value\r\n")), cluster), "not an RDB file");
  await expectRefusal(restoreFile(`${FILE}.absent`, cluster), "saved.rdb.absent does not exist");
  await expectRefusal(restoreFile("/dev/null", cluster), "/dev/null: Not a regular file");
});

test("a pattern that selects no key is a warning", async () => {
  const { warnings } = await restoreFile(rdbWith(stringRecord("k")), cluster, {
    match: Buffer.from("nope*"),
  });
  expect(warnings).toEqual([expect.stringContaining("selects no key")]);
});

test("a backup of an unfinished copy warns, and its restore needs --allow-partial", async () => {
  await single.client.must("SET", MARKER_NAME, "any");
  const options = { entry: single.target, directory: tempDir(scope), decoder: new ValueDecoder() };
  const warnings = [UNFINISHED_SOURCE];
  expect(await backUp(options, new RecordingUi())).toMatchObject({ warnings });
  await expectRefusal(restoreFile(options.directory, cluster), UNFINISHED_SOURCE);
  expect(await restoreFile(options.directory, cluster, { allowsPartial: true })).toMatchObject({
    warnings,
    unselectedKeys: 0,
  });
});

test("a file that changes after the check fails the restore", async () => {
  const path = rdbWith(stringRecord("k", "1"));
  const replacedBy = (other: string): RecordingUi => new RecordingUi(() => (copyFileSync(other, path), true));
  const sameSize = replacedBy(rdbWith(stringRecord("k", "2")));
  await expect(restoreFile(path, single, {}, sameSize)).rejects.toThrow("has changed since it was checked");
  // With another size or checksum, the change is found before a key is written.
  const larger = replacedBy(rdbWith(stringRecord("k"), stringRecord("other")));
  await expect(restoreFile(path, cluster, {}, larger)).rejects.toThrow("has changed since it was checked");
  expect(await restoreFile(path, cluster)).toMatchObject({ ok: true, keys: 2 });
});

test("a target with keys needs --replace, which keeps the other keys", async () => {
  for (const key of ["large-list:0", "hash:0", "other"]) await cluster.client.must("RPUSH", key, "old");
  await expect(restoreFile(FILE, cluster)).rejects.toThrow("the target is not empty: it has 3 keys");
  expect(await cluster.keyCount()).toBe(3);
  expect(await restoreFile(FILE, cluster, { replaces: true })).toMatchObject({ ok: true, keys: KEYS });
  expect(await differences(CONTENTS, cluster)).toEqual(['db0 "other" is unexpected']);
});

test("--match restores some keys and no functions", async () => {
  const report = await restoreFile(FILE, cluster, { match: Buffer.from("large-[ls]*") });
  expect(report).toMatchObject({ ok: true, keys: 4, libraries: 0, unselectedKeys: KEYS - 4 });
  const selected = [...CONTENTS].filter(([name]) => /"large-[ls]/.test(name));
  expect(await differences(new Map(selected), cluster)).toEqual([]);
});

test("expired keys are skipped and reported", async () => {
  const ui = new RecordingUi();
  const path = rdbWith([252, 1, ...Buffer.alloc(7)], stringRecord("expired"), stringRecord("k"));
  expect(await restoreFile(path, cluster, {}, ui)).toMatchObject({ ok: true, keys: 1, expiredKeys: 1 });
  expect(ui.text).toContain("Skipped 1 key that had expired.");
});

describe("other databases", () => {
  const path = rdbWith(stringRecord("a"), select(3), stringRecord("b"), select(5), stringRecord("a", "five"));

  test("keep their numbers on a single server", async () => {
    expect(await restoreFile(path, single)).toMatchObject({ ok: true, keys: 3 });
    expect(await single.clientOf(5).must("GET", "a")).toBe("five");
  });

  test("stop a restore into a cluster, unless they are mapped or skipped", async () => {
    await expectRefusal(restoreFile(path, cluster), "--skip-db 3,5");
    const args = ["restore", path, cluster.address, "--map-db", "3=0", "--skip-db", "5", "--yes"];
    expect((await mustRunCli(args)).stdout).toMatch(
      /3 goes to 0, 5 is skipped.*database 3 to database 0: 1 key/s,
    );
    expect([await cluster.client.must("GET", "a"), await cluster.client.must("GET", "b")]).toEqual([
      "v",
      "v",
    ]);
  });

  test("are not merged if they share a key", async () => {
    const mappedDatabases = new Map([3, 5].map((database) => [database, 0]));
    await expectRefusal(
      restoreFile(path, cluster, { mappedDatabases }),
      "key a exists in database 5 and in another",
    );
  });
});

test("unsupported types stop the restore by name, unless they are skipped", async () => {
  await expectRefusal(restoreFile(join(PEER_FILES, "redis-8.8/array.rdb"), cluster), "key array is an array");
  const series = [7, ...text("series"), ...moduleForm("TSDB-TYPE", 3, [textField("{}")]).slice(1)];
  const path = rdbWith(stringRecord("a"), series, stringRecord("b"));
  const type = "a time series in encoding 3 (type TSDB-TYPE)";
  await expectRefusal(restoreFile(path, cluster), `key series is ${type}`);
  const report = await restoreFile(path, cluster, { skipsUnsupported: true });
  expect(report).toMatchObject({ ok: true, keys: 2, unsupportedKeys: { [type]: 1 } });
});

test("a dry run and a declined plan write nothing", async () => {
  const args = ["restore", FILE, cluster.address, "--json"];
  const [dry, declined] = await Promise.all([
    mustRunCli([...args, "--dry-run"]),
    runCli(args, { stdin: "no\n" }),
  ]);
  expect(reportOf(dry)).toMatchObject({ ok: true, dryRun: true, keys: KEYS, libraries: 2 });
  expect(dry.output).toContain(`Restore ${KEYS} keys`);
  expect(declined.code).toBe(1);
  expect(reportOf(declined)).toEqual({ ok: false, error: expect.stringContaining("not confirmed") });
  expect(await readContents(cluster)).toEqual(new Map());
});

/** Starts a TCP relay that drops everything that a connection sends after its first `limitBytes`. */
async function startRelay(
  port: number,
): Promise<{ address: string; limitBytes: number; connections: number }> {
  const relay = { address: "", limitBytes: Infinity, connections: 0 };
  const server = createServer((client) => {
    const upstream = connect(port, "127.0.0.1");
    let leftBytes = relay.limitBytes;
    relay.connections++;
    client.on("data", (chunk: Buffer) => {
      upstream.write(chunk.subarray(0, Math.min(chunk.length, leftBytes)));
      leftBytes = Math.max(0, leftBytes - chunk.length);
    });
    upstream.on("data", (chunk) => client.write(chunk));
    client.on("error", () => {}).on("close", () => upstream.end());
    upstream.on("error", () => {}).on("close", () => (relay.connections--, client.destroy()));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  scope.defer(() => void server.close());
  relay.address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return relay;
}

test("the same command completes a restore that was interrupted or killed", async () => {
  const relay = await startRelay(single.port);
  const args = ["restore", FILE, relay.address, "--yes", "--json"];
  for (const signal of variants(["SIGINT", "SIGKILL"] as const, 0)) {
    await single.empty();
    relay.limitBytes = 1_500_000;
    const child = spawnCli(scope, args);
    await eventually(async () => (await single.keyCount()) > 1, "some keys have arrived");
    const { output } = await child.stop(signal);
    expect(output.includes("To complete the restore, run the same command again")).toBe(signal === "SIGINT");
    await eventually(() => relay.connections === 0, "the server has read all requests");
  }
  expect(await differences(CONTENTS, single)).not.toEqual([]);
  await expect(restoreFile(FILE, single, { skippedDatabases: new Set([9]) })).rejects.toThrow("is not empty");

  relay.limitBytes = Infinity;
  const result = await mustRunCli(args);
  expect(result.stdout.trimEnd()).not.toContain("\n");
  expect(reportOf(result)).toMatchObject({ ok: true, keys: KEYS, countCheck: { ok: true, foundKeys: KEYS } });
  expect(await differences(CONTENTS, single)).toEqual([]);
});

// Outside a soak, manual.test.ts restores as a narrow user, and import.test.ts writes over TLS.
longTest("a user without administrative commands restores over TLS", async () => {
  const tls = new TestCa(tempDir(scope)).issue();
  const target = await startDeployment(scope, { masters: 2, tls, password: "admin-secret" });
  const rules = "~* +@write +@connection +get +info +cluster|nodes +function|list -flushall -flushdb";
  const { username, password } = await target.addUser("loader", rules);
  const path = join(PEER_FILES, "redis-8.8/dump.rdb");
  const args = ["restore", path, target.address, ...tls.cliArgs, "--user", username, "--yes"];
  const { output } = await mustRunCli(args, { env: { REDISCLI_AUTH: password } });
  expect(output).toContain("Count check passed");
  expect(output).not.toContain(password);
  await restoreFile(path, single);
  expect(await differences(single, target)).toEqual([]);
});
