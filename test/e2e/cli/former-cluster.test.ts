// A node that leaves its cluster keeps the values of `slotmesh config set`, although its own file lacks them.
import { beforeAll, expect, test } from "bun:test";
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { slotmesh, TESTED_RUNTIME } from "../../support/install/runtimes.ts";
import { freePortRun } from "../../support/ports.ts";
import { type Child, run, spawn } from "../../support/process.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const CLI = slotmesh(TESTED_RUNTIME);
const OWN_LINES = 'warm-up no\nsave ""\n';
const CLUSTER_LINES = `${OWN_LINES}cluster-config-file members.conf\n`;
const [dir, stopped] = [tempDir(scope), tempDir(scope)];
const file = `${dir}/redis.conf`;
let port: number;
let child: Child | undefined;

async function restart(configFile = file, on = port): Promise<Client> {
  await child?.stop();
  child = spawn(scope, [...CLI, "server", configFile, "--dir", dir, "--port", String(on)]);
  await child.waitForOutput(/Ready to accept/i);
  const client = await Client.open(on);
  scope.defer(() => client.close());
  return client;
}

async function restoreStoppedNode(): Promise<void> {
  await child?.stop();
  rmSync(dir, { recursive: true });
  cpSync(stopped, dir, { recursive: true });
}

async function expectProtectedKey(client: Client, password = "secret"): Promise<void> {
  expect(JSON.stringify(await client.ask("PING"))).toContain("NOAUTH");
  await client.ok("AUTH", password);
  expect(await client.ask("DBSIZE")).toBe(1);
}

beforeAll(async () => {
  port = await freePortRun(2);
  writeFileSync(file, CLUSTER_LINES);
  const client = await restart();
  await client.ok("SET", "key", "value");
  await client.ok("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
  for (const setting of ["appendonly yes", "requirepass secret"])
    expect(
      (await run([...CLI, "config", "set", ...setting.split(" "), "--port", String(port), "--yes"])).code,
    ).toBe(0);
  await child!.stop();
  expect(readFileSync(file, "utf8")).toBe(CLUSTER_LINES);
  cpSync(dir, stopped, { recursive: true });
});

test("with cluster mode off, the node keeps its password and its AOF, and a later change wins", async () => {
  writeFileSync(file, `${OWN_LINES}cluster-enabled no\n`);
  const client = await restart(file, port + 1);
  await expectProtectedKey(client);
  await client.ok("CONFIG", "SET", "requirepass", "own");
  await client.ok("CONFIG", "REWRITE");
  await expectProtectedKey(await restart(), "own");
});

test("a copy of the file keeps them on another port, but a server with other data does not", async () => {
  await restoreStoppedNode();
  const copy = `${dir}/standalone.conf`;
  writeFileSync(copy, `${CLUSTER_LINES}cluster-enabled no\ndbfilename other.rdb\n`);
  expect(await (await restart(copy, port + 1)).ask("PING")).toBe("PONG");
  expect(child!.output).toContain("Ignoring the cluster's users and settings");
  writeFileSync(copy, `${CLUSTER_LINES}cluster-enabled no\n`);
  await expectProtectedKey(await restart(copy, port + 1));
});

test("without nodes.conf, the node keeps the values and leaves its file alone", async () => {
  await restoreStoppedNode();
  rmSync(`${dir}/members.conf`);
  await expectProtectedKey(await restart());
  await expectProtectedKey(await restart());
  expect(readFileSync(file, "utf8")).toBe(CLUSTER_LINES);
});
