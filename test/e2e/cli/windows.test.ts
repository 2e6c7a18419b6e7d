// Tests `slotmesh cluster` and `slotmesh chaos` with a preloaded script that simulates the signal and socket
// behaviour of Windows.
import { beforeAll, expect, test } from "bun:test";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { ask, Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { freePortRun } from "../../support/ports.ts";
import { type Child, run, spawn } from "../../support/process.ts";
import { slotmesh } from "../../support/install/runtimes.ts";
import { ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { DETECTION_MS } from "../../support/timeouts.ts";

const scope = fileScope();
const cwd = tempDir(scope);
const preload = JSON.stringify(`${ROOT}test/support/system/windows-processes.cjs`);
const options = { cwd, env: { TMPDIR: cwd, TEMP: cwd, NODE_OPTIONS: `--require ${preload}` } };
const WAIT_MS = 60_000;

async function chaos(...words: readonly (string | number)[]): Promise<void> {
  expect(await run([...slotmesh("node"), "chaos", ...words.map(String)], options)).toMatchObject({ code: 0 });
}

let port = 0;
let supervisor: Child;

beforeAll(async () => {
  port = await freePortRun(2);
  const flags = `--masters 2 --replicas 0 --port ${port} --dir data --cluster-node-timeout ${DETECTION_MS}`;
  supervisor = spawn(scope, [...slotmesh("node"), "cluster", ...flags.split(" ")], options);
  await supervisor.waitForOutput("next: ", WAIT_MS);
  await eventually(async () => (await ask({ port }, "SET", "b", "first")) === "OK", WAIT_MS, "a write");
});

test("chaos pauses and resumes a node", async () => {
  const client = await Client.open(port);
  scope.defer(() => client.close());
  await chaos("pause", port);
  const isSuspected = async (): Promise<boolean> =>
    new RegExp(`:${port}@\\d+ master,fail`).test(String(await ask({ port: port + 1 }, "CLUSTER", "NODES")));
  await eventually(isSuspected, WAIT_MS, "the other node suspects the paused one");
  const pong = client.ask("PING");
  await chaos("resume", port);
  expect(await pong).toBe("PONG");
});

test("chaos restart lets a node save, even a paused one", async () => {
  await chaos("pause", port);
  await chaos("restart", port);
  expect(await ask({ port }, "KEYS", "*")).toEqual(["b"]);
});

test("ctrl-C lets every node save, and removes the cluster's control files", async () => {
  expect((await supervisor.stop("SIGINT")).code).toBe(0);
  expect(readFileSync(`${cwd}/data/node-2/node.log`, "utf8")).toContain("Received SIGTERM");
  expect(existsSync(`${cwd}/data/node-2/dump.rdb`)).toBe(true);
  expect(readdirSync(`${cwd}/slotmesh-${process.getuid!()}`)).toEqual([]);
});
