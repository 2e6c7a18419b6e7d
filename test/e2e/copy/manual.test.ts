// Runs the commands of docs/operators/backup.md and import.md, and those of the service for scheduled backups.
import { beforeAll, expect, test } from "bun:test";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import type { Target } from "../../../src/client/resp-client.ts";
import { fileScope } from "../../support/cleanup.ts";
import { mustRunCli, reportOf } from "../../support/copy/cli.ts";
import { differences, readContents } from "../../support/copy/compare.ts";
import { fillDeployment } from "../../support/copy/data.ts";
import { startDeployment, type TestDeployment } from "../../support/copy/deployments.ts";
import { Following } from "../../support/copy/imports.ts";
import { backupScripts } from "../../support/deploy/files.ts";
import { slotmesh, TESTED_RUNTIME } from "../../support/install/runtimes.ts";
import { parseSteps, type Step, Terminal } from "../../support/install/transcript.ts";
import { run } from "../../support/process.ts";
import { ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const PAGE = readFileSync(`${ROOT}docs/operators/backup.md`, "utf8");
const IMPORT_PAGE = readFileSync(`${ROOT}docs/operators/import.md`, "utf8");

const stepsOf = (heading: string): Step[] =>
  parseSteps(PAGE.split(/^## /m).find((section) => section.startsWith(`${heading}\n`))!);

const BIN = tempDir(scope);
let terminal: Terminal;
let cluster: TestDeployment;
let single: TestDeployment;

const shell = (command: string): Promise<void> => terminal.run({ command, input: [], output: [] }, "once");

beforeAll(async () => {
  const script = `#!/bin/sh\nexec '${slotmesh(TESTED_RUNTIME).join("' '")}' "$@"\n`;
  writeFileSync(`${BIN}/slotmesh`, script, { mode: 0o755 });
  terminal = await Terminal.open(scope, [
    [7001, 1],
    [8001, 3],
  ]);
  await shell(`export PATH='${BIN}':$PATH`);
  [cluster, single] = await Promise.all([
    startDeployment(scope, {
      masters: 3,
      replicas: 1,
      ports: [8001, 8002, 8003].map((port) => terminal.port(port)),
      flags: {
        appendonly: "yes",
        appendfsync: "always",
        save: "3600 1",
        "search-timeout": 600_000,
      },
    }),
    startDeployment(scope, { ports: [terminal.port(7001)] }),
  ]);
  await cluster.client.mustAll(Array.from({ length: 1000 }, (_, i) => ["SET", `user:${i}`, i]));
  for (const [, rules] of (PAGE + IMPORT_PAGE).matchAll(/^user (.*)$/gm))
    for (const deployment of [cluster, single])
      await deployment.onServers("ACL", "SETUSER", ...rules!.split(" "));
});

test("the examples print the documented output", async () => {
  for (const step of ["Backup", "Restore", "Verify"].flatMap(stepsOf)) await terminal.run(step, "once");

  await single.client.must("SET", "user:42", 42);
  await cluster.empty();
  for (const step of parseSteps(IMPORT_PAGE)) await terminal.run(step, "once");
});

test("the documented users suffice, and the results have the documented fields", async () => {
  const directory = `${tempDir(scope)}/backup`;
  for (const [user, command, ...args] of [
    ["backup", "backup", cluster.address, directory],
    ["restore", "restore", directory, cluster.address, "--replace", "--yes"],
    ["verify", "verify", directory, cluster.address],
    ["restore", "import", cluster.url, single.address, "--replace", "--yes"],
  ] as const) {
    const env = { REDISCLI_AUTH: `${user.toUpperCase()}_PASSWORD` };
    const report = reportOf(await mustRunCli([command, ...args, "--user", user, "--json"], { env }));
    const [, fields] = new RegExp(`^\\| \`${command}\` +\\|(.*)`, "m").exec(PAGE)!;
    expect(Object.keys(report).toSorted()).toEqual(["ok", ...fields!.match(/\w+/g)!].toSorted());
  }
});

test.each(["psync", "scan"] as const)("the documented users can follow with %s", async (method) => {
  const asUser = ({ target }: TestDeployment, username: string): Target => ({
    ...target,
    username,
    password: `${username.toUpperCase()}_PASSWORD`,
  });
  if (method === "scan") await single.onServers("ACL", "SETUSER", "importer", "-psync", "-replconf");
  await cluster.empty();
  const logins = { source: asUser(single, "importer"), target: asUser(cluster, "restore") };
  const following = new Following(single, cluster, logins);
  await following.copied();
  await single.client.must("COPY", "user:1", "user:2", "REPLACE");
  await single.client.must("EVAL", "redis.call('INCR', KEYS[1]) redis.call('INCR', KEYS[1])", 1, "user:1");
  expect(await following.finish()).toMatchObject({ method, warnings: [], countCheck: { result: "equal" } });
  expect(await differences(single, cluster)).toEqual([]);
});

test("the backup service deletes old backups only after a success, and counts only complete ones", async () => {
  const cwd = tempDir(scope);
  const complete = ["20200101T030000Z", "20200102T030000Z", "20200103T030000Z"];
  const files = [
    ...complete.map((name) => [name, "manifest.json"]),
    ["20200104T030000Z", "incomplete"],
    ["other", "manifest.json"],
  ];
  for (const [directory, name] of files) {
    mkdirSync(`${cwd}/${directory}`);
    writeFileSync(`${cwd}/${directory}/${name}`, "");
  }
  /** Stops at the first failure, as systemd does. */
  const runService = async (password: string): Promise<boolean> => {
    const env = { ADDRESS: cluster.address, REDISCLI_AUTH: password, FLAGS: "--user backup", KEEP: "2" };
    for (const script of backupScripts())
      if ((await run(["sh", "-c", script.replace("/usr/local/bin", BIN)], { cwd, env })).code !== 0)
        return false;
    return true;
  };

  expect(await runService("wrong")).toBe(false);
  expect(readdirSync(cwd).toSorted()).toEqual([...complete, "other"]);
  expect(await runService("BACKUP_PASSWORD")).toBe(true);
  const names = readdirSync(cwd).toSorted();
  expect(names).toEqual([complete[2]!, expect.stringMatching(/^\d{8}T\d{6}Z$/), "other"]);
  expect(readdirSync(`${cwd}/${names[1]}`)).toContain("manifest.json");
});

test("the runbook undoes a FLUSHALL in place, and keeps the newer writes", async () => {
  await fillDeployment(cluster, { copies: 1, hasLargeValues: false });
  const newer = [
    ["SET", "rewritten", "new"],
    ["SET", "created", "new"],
  ] as const;
  await cluster.client.mustAll(newer);
  const expected = await readContents(cluster);
  await cluster.client.mustAll([
    ["SET", "rewritten", "old"],
    ["DEL", "created"],
  ]);
  const first = await cluster.masters[0]!.connect();
  await first.must("FT.CREATE", "books", "PREFIX", 1, "book:", "SCHEMA", "n", "TAG");
  await cluster.onMasters("FLUSHALL");
  await cluster.client.mustAll(newer);

  await shell(`mkdir data && ln -s ${cluster.servers.map(({ dir }) => `'${dir}'`).join(" ")} data`);
  for (const step of stepsOf("Undo a FLUSHALL")) await terminal.run(step, "once");
  expect(await cluster.client.must("GETDEL", "restored:{rewritten}")).toBe("old");
  expect(await differences(expected, cluster, { ignoredFacts: ["entries read"] })).toEqual([]);
  expect(await first.must("FT._LIST")).toEqual(["books"]);
});
