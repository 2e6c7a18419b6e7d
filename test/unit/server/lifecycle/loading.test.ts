// Tests a node while it loads its data at startup: the port is open, and commands that need data get a
// LOADING error.
import { afterEach, beforeEach, expect, setSystemTime, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { FAULT_UNREACHABLE } from "../../../../assembly/abi.ts";
import { Config } from "../../../../src/config/config.ts";
import { applyLines } from "../../../../src/config/parse.ts";
import { StartError } from "../../../../src/io/serving/start-error.ts";
import { Node } from "../../../../src/server/node.ts";
import { Scope } from "../../../support/cleanup.ts";
import { Client } from "../../../support/client.ts";
import { eventually } from "../../../support/eventually.ts";
import { freePort } from "../../../support/ports.ts";
import { text } from "../../../support/rdb/rdbforms.ts";
import { encodeRequest } from "../../../support/resp.ts";
import { tempDir } from "../../../support/temp.ts";

const LOADING = "-LOADING Redis is loading the dataset in memory";

let scope: Scope;
beforeEach(() => {
  scope = new Scope();
});
afterEach(async () => {
  setSystemTime();
  await scope.close();
});

/** Builds an RDB file without a checksum. */
function dumpOf(entries: readonly number[]): Uint8Array {
  return Buffer.concat([Buffer.from("REDIS0010"), Uint8Array.from([...entries, 255]), Buffer.alloc(8)]);
}

const ONE_KEY = [0, ...text("key"), ...text("value")];

interface LoadingNode {
  readonly node: Node;
  readonly port: number;
  /** The promise returned by `node.start()`. */
  readonly started: Promise<void>;
  readonly client: Client;
  readonly path: string;
  /** Lets loading run to completion. */
  resumeLoading(): void;
}

/**
 * Starts a node and suspends loading after the first chunk of `file`. A small file fits in that first chunk.
 */
async function startLoading(
  file: Uint8Array,
  directives: Readonly<Record<string, string>> = {},
): Promise<LoadingNode> {
  const port = await freePort();
  const dir = tempDir(scope);
  const path = `${dir}/${directives["appendonly"] === "yes" ? "appendonly.aof" : "dump.rdb"}`;
  writeFileSync(path, file);
  const settings = { "cluster-enabled": "no", save: "1 1", ...directives, dir, logfile: "node.log" };
  const config = new Config();
  const lines = Object.entries({ ...settings, port: String(port) }).map(([name, value]) => {
    return { text: name, words: [name, ...value.split(" ")], where: "the test" };
  });
  applyLines(config, lines, { read: () => "", expand: () => [] });
  const node = new Node(config, false);
  const { persistence } = node;
  const step = persistence.continueLoading.bind(persistence);
  let steps = 0;
  persistence.continueLoading = () => (++steps === 1 ? step(0) : false);
  const started = node.start();
  started.catch(() => {}); // Prevents an unhandled rejection. Tests check the promise later.
  scope.defer(() => node.stop());
  await eventually(() => steps > 1, "the node is loading");
  const client = await Client.open(port);
  scope.defer(() => client.close());
  return { node, port, started, client, path, resumeLoading: () => (persistence.continueLoading = step) };
}

test("commands that need no data work, and all others get LOADING", async () => {
  const { client, started, resumeLoading } = await startLoading(dumpOf(ONE_KEY), {
    "enable-protected-configs": "yes",
  });
  const needData = ["PING", "GET key", "SET key new", "CLUSTER NODES", "SAVE", "PSYNC ? -1", "REPLICAOF a 1"];
  for (const request of needData) expect(await client.ask(...request.split(" "))).toStartWith(LOADING);
  for (const setting of ["dir /", "appendonly no"])
    expect(await client.ask("CONFIG", "SET", ...setting.split(" "))).toStartWith(LOADING);
  const needNone = ["ECHO x", "CONFIG SET maxclients 500", "SUBSCRIBE c", "UNSUBSCRIBE c", "MULTI"];
  for (const request of needNone)
    expect(await client.ask(...request.split(" "))).not.toEqual(expect.stringMatching(/^-/));
  expect(await client.ask("GET", "key")).toStartWith(LOADING);
  expect(await client.ask("EXEC")).toStartWith("-EXECABORT");
  const info = String(await client.ask("INFO", "persistence"));
  expect(info).toMatch(/^loading:1\r$/m);
  expect(info).toMatch(/^rdb_last_load_keys_loaded:1\r$/m);
  expect(info).toMatch(/^async_loading:0\r$/m);
  expect(info).toMatch(/^loading_loaded_bytes:(\d+)\r$/m);
  expect(info).toMatch(/^loading_loaded_perc:100.00\r$/m);
  resumeLoading();
  await started;
  expect(await client.ask("GET", "key")).toBe("value");
  expect(await client.ask("INFO", "persistence")).toMatch(/^loading:0\r$/m);
});

test("commands also get LOADING while an AOF is loaded", async () => {
  const { client, started, resumeLoading } = await startLoading(encodeRequest(["SET", "key", "value"]), {
    appendonly: "yes",
  });
  expect(await client.ask("GET", "key")).toStartWith(LOADING);
  expect(await client.ask("INFO", "persistence")).toMatch(/^loading:1\r$/m);
  resumeLoading();
  await started;
  expect(await client.ask("GET", "key")).toBe("value");
});

test("expiry, eviction and automatic saves do not run during loading", async () => {
  const dueAtMs = Date.now() + 100_000; // The key has not expired yet when it is loaded.
  const expires = [252, ...new Uint8Array(new BigInt64Array([BigInt(dueAtMs)]).buffer)];
  const { node, started, resumeLoading, path } = await startLoading(dumpOf([...expires, ...ONE_KEY]), {
    maxmemory: "1",
  });
  const before = readFileSync(path);
  setSystemTime(dueAtMs + 1);
  node.layers.writes.changes.sinceSave = 10;
  node.persistence.savedAtClockMs = -Infinity;
  node.layers.writes.cron.run();
  expect(node.keys.databases.size(0)).toBe(1);
  expect(node.persistence.isSaving).toBe(false);
  resumeLoading();
  await started;
  expect(readFileSync(path)).toEqual(before);
});

test("DEBUG subcommands that save or replace the data get LOADING", async () => {
  const { client, started, resumeLoading, path } = await startLoading(dumpOf(ONE_KEY), {
    "enable-debug-command": "yes",
  });
  for (const request of ["RELOAD", "RELOAD NOSAVE", "LOADAOF", "POPULATE 1"])
    expect(await client.ask("DEBUG", ...request.split(" "))).toStartWith(LOADING);
  expect(readFileSync(path)).toEqual(Buffer.from(dumpOf(ONE_KEY)));
  resumeLoading();
  await started;
  expect(await client.ask("DEBUG", "RELOAD")).toBe("OK");
  expect(await client.ask("DBSIZE")).toBe(1);
});

test("SHUTDOWN during loading leaves the file unchanged and fails the startup", async () => {
  const { client, started, path } = await startLoading(dumpOf(ONE_KEY));
  client.write("SHUTDOWN SAVE\r\n");
  await expect(started).rejects.toThrow(StartError);
  await client.closed;
  expect(readFileSync(path)).toEqual(Buffer.from(dumpOf(ONE_KEY)));
});

test("a truncated file fails the startup and closes client connections", async () => {
  const { client, started, resumeLoading } = await startLoading(dumpOf(ONE_KEY).subarray(0, -9));
  expect(await client.ask("GET", "key")).toStartWith(LOADING);
  resumeLoading();
  await expect(started).rejects.toThrow(
    /Fatal error loading the DB from .*dump\.rdb: unexpected end of file/,
  );
  await client.closed;
});

test("a crash during loading fails the startup", async () => {
  const { node, client, started } = await startLoading(dumpOf(ONE_KEY));
  node.layers.writes.idleMemory.step = () => node.memory.fault(FAULT_UNREACHABLE);
  await expect(started).rejects.toThrow("crashed");
  await client.closed;
});

test("a replica connects to its master only after it has loaded its own data", async () => {
  const master = await startLoading(dumpOf(ONE_KEY));
  master.resumeLoading();
  await master.started;
  const { client, started, resumeLoading } = await startLoading(dumpOf([]), {
    replicaof: `127.0.0.1 ${master.port}`,
  });
  const role = async (): Promise<unknown> => await client.ask("ROLE");
  expect(await role()).toEqual(["slave", "127.0.0.1", master.port, "connect", -1]);
  resumeLoading();
  await started;
  await eventually(async () => (await client.ask("GET", "key")) === "value", "the full sync completes");
  expect(await role()).toEqual(["slave", "127.0.0.1", master.port, "connected", expect.any(Number)]);
});

test("of the commands in an AOF, the statistics count only the failures", async () => {
  const aof = Buffer.concat([encodeRequest(["SET", "k", "v"]), encodeRequest(["INCR", "k"])]);
  const directives = { appendonly: "yes", "propagation-error-behavior": "ignore" };
  const { client, started, resumeLoading } = await startLoading(aof, directives);
  resumeLoading();
  await started;
  expect(await client.text("INFO", "stats")).toContain("unexpected_error_replies:1\r\n");
  expect(await client.text("INFO", "commandstats")).not.toContain("cmdstat_set");
});
