// Compares `rename-command` with redis-server's: how a renamed command appears to clients, monitors and
// replicas.
import { beforeAll, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { peerProgram } from "../../support/peers.ts";
import { freePort } from "../../support/ports.ts";
import { run } from "../../support/process.ts";
import { MAIN, type Server, startSlotmesh, startRedis } from "../../support/servers.ts";
import { listenToStream, type StreamListener } from "../../support/replication/stream-listener.ts";

const scope = fileScope();
const config = [
  "rename-command GET fetch",
  'rename-command del ""',
  "rename-command Client KLIENT",
  "rename-command UNLINK del", // the name "del" is free, because DEL was disabled above
  'rename-command CONFIG "cfg \\xff"',
  'rename-command EXPIRE ""',
  "rename-command INCRBYFLOAT more",
  "rename-command more evenmore",
];

let listeners: readonly StreamListener[] = [];
let servers: readonly Server[] = [];

beforeAll(async () => {
  const flags = { "repl-diskless-sync-delay": 0, "repl-ping-replica-period": 3600 };
  servers = await Promise.all([
    startRedis(scope, flags, { config }),
    startSlotmesh(scope, { ...flags, "cluster-enabled": "no" }, { config }),
  ]);
  listeners = await Promise.all(servers.map((server) => listenToStream(scope, server)));
}, 60_000);

/** Runs `dialogue` against both servers, asserts that the results are equal, and returns the result. */
async function same<T>(dialogue: (listener: StreamListener) => Promise<T>): Promise<T> {
  const [wanted, got] = await Promise.all(listeners.map(dialogue));
  expect(got).toEqual(wanted);
  return got!;
}

const raw = async (client: Client, line: string): Promise<string> =>
  (await client.reply(...line.split(" "))).raw.toString("latin1");

test.each([
  "GET a",
  "fetch a",
  "FeTcH a",
  "fetch",
  "UNLINK a", // before DEL, because Redis accepts the original name of a client's previous command
  "DEL a b",
  "DEL",
  "client id",
  "klient",
  "klient foo",
  "Klient list foo",
  "CONFIG GET port",
  "evenmore f 1.5",
  "more f 1.5",
  "expire a 1",
  "EXEC",
  "COMMAND GETKEYS get a",
  "COMMAND GETKEYS fetch a",
  "COMMAND GETKEYS del a b",
  "COMMAND LIST FILTERBY PATTERN ge[s-t]",
  "COMMAND LIST FILTERBY PATTERN klient*",
  "COMMAND LIST FILTERBY PATTERN unlink",
  "COMMAND LIST FILTERBY PATTERN expire",
])("%s", async (line) => {
  await same(({ client }) => raw(client, line));
});

test("a new command name can contain arbitrary bytes", async () => {
  await same(async ({ client }) => [
    await client.ask(Buffer.from("CFG \xff", "latin1"), "GET", "rename-command"),
    await client.ask(Buffer.from("CFG \xff", "latin1"), "SET", "rename-command", "x"),
    await client.ask(Buffer.from("cfg \xfe", "latin1"), "GET", "port"),
  ]);
});

test("COMMAND INFO looks up the new name and reports the original name", async () => {
  const result = await same(async ({ client }) => {
    const names = ["get", "fetch", "client|id", "klient|id", "klient|nope", "del", "expire"];
    const rows = (await client.ask("COMMAND", "INFO", ...names)) as (readonly unknown[] | null)[];
    return rows.map((row) => row?.[0]);
  });
  expect(result[1]).toBe("get");
});

test("commands propagate under the name that the client used, and rewritten commands under the original name", async () => {
  const result = await same(async ({ client, next }) => {
    await client.must("SET", "a", "1");
    await client.must("evenmore", "a", "1");
    await client.must("dEl", "a", "b");
    return next();
  });
  expect(result).toContain("KEEPTTL");
  expect(result).toContain("dEl");
});

test("MONITOR shows the name that the client used", async () => {
  await same(async ({ client }) => {
    const monitor = await servers[listeners.findIndex((listener) => listener.client === client)]!.connect();
    await monitor.ok("MONITOR");
    await client.must("Fetch", "a");
    const { raw: seen } = await monitor.read();
    return seen.toString("latin1").replace(/^.*\] /, "");
  });
});

test("a slotmesh replica applies its master's commands even if it renamed or disabled them", async () => {
  const master = await startSlotmesh(scope, { "cluster-enabled": "no" });
  const flags = { "cluster-enabled": "no", replicaof: `127.0.0.1 ${master.port}` };
  const replica = await startSlotmesh(scope, flags, {
    config: ['rename-command SADD ""', "rename-command SET put"],
  });
  const [masterClient, replicaClient] = [await master.connect(), await replica.connect()];
  const isUp = async (): Promise<boolean> =>
    (await replicaClient.text("INFO", "replication")).includes("master_link_status:up");
  await eventually(isUp, "the link is up");
  await masterClient.must("MULTI");
  await masterClient.must("SADD", "s", "x");
  await masterClient.must("EXEC");
  await masterClient.ok("SET", "k", "v");
  await eventually(async () => (await replicaClient.ask("GET", "k")) === "v", "the replica has the key");
  expect(await replicaClient.ask("SCARD", "s")).toBe(1);
});

test.each([
  ['"rename-command GTE x"', "No such command in rename-command"],
  ['"rename-command GET set"', "Target command name already exists"],
  ['"rename-command GET"', "Bad directive or wrong number of arguments"],
])("%s is rejected at startup", async (line, reason) => {
  const words = line.slice(1, -1).split(" ");
  const args = [`--${words.join(" ")}`, "--port", String(await freePort()), "--bind", "127.0.0.1"];
  const last = (output: string): string =>
    output
      .trimEnd()
      .split("\n")
      .at(-1)!
      .replace(/: did you mean .*/, "");
  const [theirs, ours] = await Promise.all([
    run([peerProgram("redis", "server"), ...args]),
    run([process.execPath, MAIN, "server", ...args]),
  ]);
  expect(ours.code).toBe(theirs.code);
  // Redis takes a line that it cannot parse for a module's directive.
  expect(last(theirs.output)).toContain(reason.startsWith("Bad directive") ? "Module Configuration" : reason);
  expect(last(ours.output)).toBe(reason);
});
