// Copies and compares stream counters that a double cannot hold.
import { beforeEach, expect, test } from "bun:test";
import { Selection } from "../../../src/copy/selection.ts";
import { verify } from "../../../src/copy/verify/verify.ts";
import { fileScope } from "../../support/cleanup.ts";
import { startDeployment, type TestDeployment } from "../../support/copy/deployments.ts";
import { asUser, Following, READ_ONLY_RULES, runImport } from "../../support/copy/imports.ts";
import { RecordingUi } from "../../support/copy/operator-ui.ts";
import { restoreFile, saveRdb } from "../../support/copy/rdb-files.ts";
import { run } from "../../support/process.ts";

const scope = fileScope();
const [source, target] = await Promise.all([startDeployment(scope), startDeployment(scope)]);
const LARGE = 2n ** 60n + 5n;

const counterCommands = (value: bigint): string[] => [
  `XSETID s 3-1 ENTRIESADDED ${value + 2n}`,
  `XGROUP SETID s g 2-1 ENTRIESREAD ${value}`,
  `XCLAIM s g ann 0 2-1 RETRYCOUNT ${value}`,
];

beforeEach(async () => {
  await Promise.all([source, target].map((each) => each.empty()));
  const commands = [
    ...[1, 2, 3].map((ms) => `XADD s ${ms}-1 a b`),
    "XGROUP CREATE s g 0",
    "XREADGROUP GROUP g ann COUNT 2 STREAMS s >",
    ...counterCommands(LARGE),
  ];
  await source.client.mustAll(commands.map((command) => command.split(" ")));
});

/** redis-cli prints all digits of an integer. */
async function countersOf({ port }: TestDeployment): Promise<bigint[]> {
  const { stdout } = await run(["redis-cli", "-p", `${port}`, "XINFO", "STREAM", "s", "FULL"]);
  return stdout.match(/\d{16,}/g)!.map(BigInt);
}

const withoutDump = () => asUser(source, `${READ_ONLY_RULES} +info -dump`);
const isEqual = async (server = source.target): Promise<boolean> =>
  (await verify({ server }, { server: target.target }, { selection: new Selection() }, new RecordingUi())).ok;

test.each([1, 1_000_000])(
  "an import without DUMP is exact, with pieces above %d bytes",
  async (largeValueBytes) => {
    const login = await withoutDump();
    await runImport(source, target, { ...login, largeValueBytes });
    expect(await countersOf(target)).toEqual([LARGE + 2n, LARGE, LARGE, LARGE]);
    expect(await isEqual(login.source)).toBe(true);
  },
);

test("a restore in pieces is exact", async () => {
  await restoreFile(await saveRdb(scope, source), target, { largeStreamBytes: 1 });
  expect(await countersOf(target)).toEqual(await countersOf(source));
});

test("--follow copies a group's counter exactly", async () => {
  const following = new Following(source, target, { method: "psync" });
  await following.copied();
  await source.client.must("XREADGROUP", "GROUP", "g", "ann", "STREAMS", "s", ">");
  await following.finish();
  expect(await countersOf(target)).toEqual(await countersOf(source));
});

test.each(counterCommands(LARGE + 1n))("verify finds the last digit of %s", async (command) => {
  await runImport(source, target);
  expect(await isEqual()).toBe(true);
  await target.client.mustAll([command.split(" ")]);
  expect([await isEqual(), await isEqual((await withoutDump()).source)]).toEqual([false, false]);
});
