// Copies and compares keys between servers whose clocks differ.
import { beforeEach, expect, test } from "bun:test";
import { join } from "node:path";
import { Selection } from "../../../src/copy/selection.ts";
import { verify } from "../../../src/copy/verify/verify.ts";
import { fileScope } from "../../support/cleanup.ts";
import { takeBackup } from "../../support/copy/backups.ts";
import { mustRunCli, reportOf, runCli } from "../../support/copy/cli.ts";
import { startDeployment, type TestDeployment } from "../../support/copy/deployments.ts";
import { RecordingUi } from "../../support/copy/operator-ui.ts";
import { asUser, Following, READ_ONLY_RULES, runImport, WITHOUT_INFO } from "../../support/copy/imports.ts";
import { restoreFile, saveRdb } from "../../support/copy/rdb-files.ts";
import { wrongClock } from "../../support/copy/wrong-clock.ts";
import { variants } from "../../support/repetitions.ts";
import { tempDir } from "../../support/temp.ts";

const HOUR_S = 3600;
const SKEW_MS = 10 * HOUR_S * 1000;
const scope = fileScope();
const [late, exact, redis] = await Promise.all([
  startDeployment(scope, wrongClock(scope, -SKEW_MS)),
  startDeployment(scope, { masters: 2 }),
  startDeployment(scope, { product: "redis-7.0" }),
]);
beforeEach(() => Promise.all([late, exact, redis].map((side) => side.empty())));

const compare = (a: TestDeployment, b: TestDeployment): ReturnType<typeof verify> =>
  verify({ server: a.target }, { server: b.target }, { selection: new Selection() }, new RecordingUi());

/** Gives each key, and the field f of one hash, an hour to live. */
const write = ({ client }: TestDeployment, prefix: string): Promise<unknown> =>
  client.mustAll([
    ["SET", `${prefix}string`, 1, "EX", HOUR_S],
    ["RPUSH", `${prefix}list`, 1],
    ["EXPIRE", `${prefix}list`, HOUR_S],
    ["HSET", `${prefix}hash`, "f", 1, "g", 2],
    ["HEXPIRE", `${prefix}hash`, HOUR_S, "FIELDS", 1, "f"],
  ]);

async function remainingHours({ client }: TestDeployment, prefix: string): Promise<number[]> {
  const seconds = await client.mustAll([
    ["TTL", `${prefix}string`],
    ["TTL", `${prefix}list`],
    ["HTTL", `${prefix}hash`, "FIELDS", 1, "f"],
  ]);
  return seconds.flat().map((each) => Math.round(Number(each) / HOUR_S));
}

const SHIFTS = [
  ["psync", "behind", late, exact],
  ["psync", "ahead of", exact, late],
  ["scan", "behind", late, exact],
  ["scan", "ahead of", exact, late],
] as const;
for (const [method, direction, source, target] of variants(SHIFTS, 0, 3))
  test(`${method} keeps the remaining times if the source is ${direction} the target, also while it follows`, async () => {
    await write(source, "old:");
    const following = new Following(source, target, { method });
    await following.copied();
    await write(source, "new:");
    const { warnings, expiredKeys } = await following.finish();
    expect(await remainingHours(target, "old:")).toEqual([1, 1, 1]);
    expect(await remainingHours(target, "new:")).toEqual([1, 1, 1]);
    expect(expiredKeys).toBe(0);
    expect(warnings).toEqual([expect.stringContaining(`is 10 h 0 min ${direction} that of`)]);
    expect(await compare(source, target)).toMatchObject({ ok: true, a: { keys: 6 }, b: { keys: 6 } });
  });

test("verify finds a key and a field that are alive only on the side whose clock is behind", async () => {
  await write(late, "");
  await exact.client.must("HSET", "hash", "g", 2);
  expect(await compare(late, exact)).toMatchObject({ ok: false, differingKeys: 3 });
  expect(await compare(exact, late)).toMatchObject({ ok: false, differingKeys: 3 });
});

test("verify accepts equal expiry times on different clocks, with a note", async () => {
  const atMs = Date.now() + SKEW_MS;
  for (const { client } of [late, exact]) await client.must("SET", "k", 1, "PXAT", atMs);
  expect(await compare(late, exact)).toMatchObject({
    ok: true,
    notes: [expect.stringContaining("remaining times differ")],
  });
});

test.each([READ_ONLY_RULES, "~* +@all -pexpiretime"])("the clock is found for the user %s", async (rules) => {
  await write(late, "");
  await runImport(late, exact, { ...(await asUser(late, rules)), ...WITHOUT_INFO, method: "scan" });
  expect(await remainingHours(exact, "")).toEqual([1, 1, 1]);
});

test("keys that are dropped while a clock is hidden are counted, and need --allow-partial", async () => {
  await write(late, "");
  const user = await asUser(late, "+psync +replconf +cluster|nodes");
  await expect(runImport(late, exact, { ...user, allowsLiveSource: true })).rejects.toThrow(
    "--allow-partial",
  );
  await exact.empty();
  const report = await runImport(late, exact, { ...user, ...WITHOUT_INFO });
  expect(report).toMatchObject({
    expiredKeys: 2,
    skipped: { expiredFields: 1 },
    warnings: [expect.stringContaining("could not be compared")],
  });
});

test("verify warns if it skips keys of a side that hides its clock", async () => {
  await late.clientOf(1).must("SET", "k", 1, "EX", HOUR_S);
  const server = { ...late.target, ...(await late.addUser("verifier", "~* +@all -info -time")) };
  const [options, ui] = [{ selection: new Selection() }, new RecordingUi()];
  const { notes } = await verify({ server }, { server: exact.target }, options, ui);
  expect(notes).toContainEqual(expect.stringContaining("A: The clock could not be read"));
  expect(ui.lines.at(-1)).not.toBe("A and B are equal.");
});

test("the clock of the machine that runs the commands does not matter", async () => {
  const options = wrongClock(scope, SKEW_MS);
  await redis.client.must("SET", "k", 1, "EX", HOUR_S);
  const imported = await mustRunCli(["import", redis.url, exact.address, "--yes", "--json"], options);
  expect(reportOf(imported)).toMatchObject({ keys: 1, warnings: [] });
  expect(await exact.client.must("PEXPIRETIME", "k")).toBe(await redis.client.must("PEXPIRETIME", "k"));
  await exact.empty();
  expect((await runCli(["verify", redis.url, exact.address], options)).output).toContain("differ in 1 key");
  const plan = await mustRunCli(
    ["restore", await saveRdb(scope, redis), exact.address, "--dry-run", "--json"],
    options,
  );
  expect(reportOf(plan)).toMatchObject({ keys: 1, expiredKeys: 0 });
});

test("a backup and a restore name a clock that differs", async () => {
  await write(late, "");
  const path = join(tempDir(scope), "backup");
  const warnings = [expect.stringContaining("10 h 0 min behind this machine's")];
  expect(await takeBackup(late.target, path)).toMatchObject({ warnings });
  await late.empty();
  expect(await restoreFile(path, late)).toMatchObject({ keys: 3, expiredKeys: 0, warnings });
});
