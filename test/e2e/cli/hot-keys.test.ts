// Tests `slotmesh hotkeys` against clusters and standalone servers.
import { expect, test } from "bun:test";
import { trackHotKeys } from "../../../src/dashboard/keys/hot-keys.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { untilAgreed, untilReplicating } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { hasPeer, startPeer } from "../../support/peers.ts";
import { type ExitResult, run, spawn } from "../../support/process.ts";
import { MAIN, ownAllSlots, type Server, startRedis7, startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();
const START = ["HOTKEYS", "START", "METRICS", "2", "CPU", "NET"];

const command = ({ address }: Server, ...words: string[]): string[] => [
  process.execPath,
  MAIN,
  "hotkeys",
  address,
  ...words,
];
const hotkeys = (server: Server, ...words: string[]): Promise<ExitResult & { stdout: string }> =>
  run(command(server, ...words));
const failure = (text: string): object => ({ code: 1, output: expect.stringContaining(text) });
const isTracking = async (client: Client): Promise<boolean> =>
  (await client.text("INFO", "hotkeys")).includes("active:1");

test("merges a master and its replica, stops on Ctrl-C, and reports an unreachable node", async () => {
  const [master, replica] = await Promise.all([startSlotmesh(scope), startSlotmesh(scope)]);
  const [writer, reader] = await Promise.all([master.connect(), replica.connect()]);
  await ownAllSlots(master);
  await reader.ok("CLUSTER", "MEET", "127.0.0.1", master.port);
  await untilAgreed([master.port, replica.port]);
  await reader.ok("CLUSTER", "REPLICATE", await writer.text("CLUSTER", "MYID"));
  await untilReplicating([replica.port]);
  await reader.ok("READONLY");
  await eventually(async () => (await reader.ask("GET", "a")) === null, "the replica serves reads");

  const child = spawn(scope, command(master, "--duration", "600", "--by", "net"));
  for (const client of [writer, reader]) await eventually(() => isTracking(client), "tracking starts");
  await writer.must("GET", "a");
  await reader.must("GET", Buffer.from("{b}\x1b\n\xff", "latin1"));
  const { code, output } = await child.stop("SIGINT");
  expect(code).toBe(130);
  expect(output).toMatch(
    new RegExp(
      String.raw`\{b\}\\x1b\\x0a\\xff +3300 +${replica.port} +\S+ +30\n  a +15495 +${master.port} +\S+ +25\n`,
    ),
  );
  expect([await isTracking(writer), await isTracking(reader)]).toEqual([false, false]);

  await replica.stop("SIGKILL");
  const partial = await hotkeys(master, "--existing", "--json");
  expect(partial).toMatchObject(failure(`no results from ${replica.port}`));
  expect(JSON.parse(partial.stdout)).toMatchObject({
    keys: [{ key: "a", slot: 15_495, node: `${master.port}` }],
    failures: [{ node: `${replica.port}` }],
  });
});

async function checkStandalone(server: Server): Promise<void> {
  const client = await server.connect();
  expect(await hotkeys(server, "--duration", "1")).toMatchObject({
    code: 0,
    stdout: "No key accesses were recorded.\n",
  });
  await client.mustAll([START, ["GET", "a"], ["GET", "longer"]]);
  expect(await hotkeys(server)).toMatchObject(failure("another client is already tracking"));
  const { stdout } = await hotkeys(server, "--existing", "--json", "--by", "net", "--count", "1");
  expect(JSON.parse(stdout)).toMatchObject({
    keys: [{ key: "longer", slot: null, networkBytes: 30 }],
    failures: [],
  });
  expect(await isTracking(client)).toBe(true);
}

test("tracks a standalone server, and leaves another client's tracking alone", async () =>
  checkStandalone(await startSlotmesh(scope, { "cluster-enabled": "no" })));

test.skipIf(!hasPeer("redis"))("tracks Redis 8.8", async () =>
  checkStandalone(await startPeer(scope, "redis")),
);

test("--by requests finds a cheap, frequent key among costly keys that are used once", async () => {
  const server = await startSlotmesh(scope, { "cluster-enabled": "no" });
  const client = await server.connect();
  expect(String(await client.ask("HOTKEYS", "START", "METRICS", 3, "CPU", "NET", "x"))).toContain("<= 2");
  const child = spawn(scope, command(server, "--duration", "600", "--by", "requests", "--count", "1"));
  await eventually(() => isTracking(client), "tracking starts");
  await client.mustAll([
    ["GET", "hot"],
    ["MGET", "hot", "other"],
    ...Array.from({ length: 500 }, (_, i) => ["SET", `once:${i}`, "x".repeat(1000)]),
    ["GET", "hot"],
  ]);
  expect((await child.stop("SIGINT")).output).toMatch(/ requests\n +hot .* 3\n$/);
  expect((await hotkeys(server, "--existing", "--json")).stdout).not.toContain("requests");

  await client.mustAll([START, ["GET", "a"]]);
  expect(await hotkeys(server, "--existing", "--by", "requests")).toMatchObject(
    failure("did not count requests"),
  );
});

test("does not stop a tracking that has replaced its own", async () => {
  const server = await startSlotmesh(scope);
  const client = await server.connect();
  const abort = new AbortController();
  scope.defer(() => abort.abort());
  const node = { name: "node", target: { host: "127.0.0.1", port: server.port } };
  const result = trackHotKeys([node], { seconds: 600, signal: abort.signal });
  await eventually(
    async () => (await client.text("INFO", "commandstats")).includes("hotkeys|get"),
    "the start time is read",
  );
  // The pause gives the second tracking a different start time.
  await client.mustAll([["HOTKEYS", "STOP"], ["DEBUG", "SLEEP", "0.005"], START]);
  abort.abort();
  expect((await result).failures).toEqual([{ node: "node", reason: expect.stringContaining("discarded") }]);
  expect(await isTracking(client)).toBe(true);
});

test("names a missing HOTKEYS command and invalid flags", async () => {
  const server = await startRedis7(scope);
  expect(await hotkeys(server, "--duration", "600")).toMatchObject(failure("has no HOTKEYS command"));
  expect(await hotkeys(server, "--duration", "0")).toMatchObject(failure("--duration must be an integer"));
  expect(await hotkeys(server, "--count", "65")).toMatchObject(failure("from 1 to 64, not 65"));
});
