// Copies from a directory that a server or an application has open.
import { expect, test } from "bun:test";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { Selection } from "../../../src/copy/selection.ts";
import { verify } from "../../../src/copy/verify/verify.ts";
import { openServer } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { runCli, spawnCli } from "../../support/copy/cli.ts";
import { startDeployment } from "../../support/copy/deployments.ts";
import { RecordingUi } from "../../support/copy/operator-ui.ts";
import { restoreFile } from "../../support/copy/rdb-files.ts";
import { Opener } from "../../support/embed/opener.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const target = await startDeployment(scope, { masters: 1, flags: { "cluster-pinned-databases": "yes" } });
const OPTIONS = { mappedDatabases: new Map([[0, 1]]), replaces: true };
const LIVE = { ...OPTIONS, allowsLiveSource: true };
const newOptions = async () => ({ dir: tempDir(scope), port: await freePort() });

test("a directory that an application has open needs --allow-live-source", async () => {
  const options = await newOptions();
  const server = await openServer(options);
  await server.command("SET", "key", "value");
  const ui = new RecordingUi();
  await expect(restoreFile(options.dir, target, OPTIONS)).rejects.toThrow(/is in use.*--allow-live-source/s);
  expect(await target.keyCount()).toBe(0);
  const { warnings } = await restoreFile(options.dir, target, LIVE, ui);
  expect(warnings).toEqual([
    expect.stringMatching(
      new RegExp(`is in use by process ${process.pid}.*import --follow with ${options.dir}`),
    ),
  ]);
  expect([ui.lines[0], ui.lines.at(-1)]).toEqual([
    expect.stringContaining(warnings[0]!),
    `Warning: ${warnings[0]}`,
  ]);
  await server.command("SAVE");
  expect((await restoreFile(join(options.dir, "dump.rdb"), target, LIVE)).warnings).toEqual(warnings);
  await server.close();
  expect((await restoreFile(options.dir, target, OPTIONS)).warnings).toEqual([]);

  const writeAfterPlan = new RecordingUi(async () => {
    await using job = await openServer(options);
    await job.command("SET", "late", "value");
    return true;
  });
  await expect(restoreFile(options.dir, target, OPTIONS, writeAfterPlan)).rejects.toThrow(
    "has changed since it was read",
  );
  await restoreFile(options.dir, target, OPTIONS);
  expect(await target.clientOf(1).must("GET", "late")).toBe("value");
});

test.skipIf(process.platform !== "linux").each(["slotmesh", "redis-7.0"] as const)(
  "restore and verify name an idle %s server, but not for a copy of its files",
  async (product) => {
    const source = await startDeployment(scope, { product, flags: { appendonly: "yes" } });
    const { dir, child } = source.masters[0]!;
    const inUse = [expect.stringContaining(`is in use by process ${child.pid}`)];
    const { code, output } = await runCli([
      "restore",
      dir,
      target.address,
      "--until",
      "2999-01-01T00:00Z",
      "--yes",
    ]);
    expect([code, output]).toEqual([1, ...inUse]);
    expect((await restoreFile(join(dir, "appendonlydir"), target, LIVE)).warnings).toEqual(inUse);
    const { notes } = await verify(
      { path: dir },
      { server: source.target },
      { selection: new Selection() },
      new RecordingUi(),
    );
    expect(notes).toEqual(inUse);
    const copy = tempDir(scope);
    cpSync(join(dir, "appendonlydir"), join(copy, "appendonlydir"), { recursive: true });
    expect((await restoreFile(copy, target, OPTIONS)).warnings).toEqual([]);
  },
);

test("the plan names the directives that differ, and no secret", async () => {
  const config = {
    "notify-keyspace-events": "Ex",
    "proto-max-bulk-len": "512mb",
    masterauth: "hush",
  };
  const options = { ...(await newOptions()), config };
  await (await openServer(options)).close();
  const plan = async (): Promise<readonly string[]> =>
    (await restoreFile(options.dir, target, OPTIONS, new RecordingUi(() => false))).warnings;
  expect(await plan()).toEqual([
    `The application runs with notify-keyspace-events "xE", but ${target.address} has "".`,
  ]);
  await target.onMasters("CONFIG", "SET", "notify-keyspace-events", "xE");
  expect(await plan()).toEqual([]);
});

test("import --follow of a directory outlasts the application", async () => {
  await target.empty();
  const options = await newOptions();
  const first = new Opener(scope, options);
  await first.command("INCR", "counter");
  const idle = new Opener(scope, options);
  const { password } = new URL(await idle.url);
  await first.child.stop("SIGTERM");
  await eventually(async () => (await idle.servingPid()) === idle.child.pid);
  const application = new Opener(scope, options);
  const args = ["import", options.dir, target.address, "--map-db", "0=1", "--yes"];
  const following = spawnCli(scope, [...args, "--follow"]);
  await following.waitForOutput(/only calls openServer[^]*Following the source/);
  await application.command("INCR", "counter");
  await application.child.stop("SIGTERM");
  expect((await following.stop("SIGINT")).code).toBe(0);
  expect(await target.clientOf(1).must("GET", "counter")).toBe("2");
  expect(following.output).not.toContain(password);
  await idle.finish();
  expect((await runCli(args)).output).toMatch(/no process has .* open.*slotmesh restore/);
});
