// Checks that the AOF keeps every acknowledged write while the first AOF base file is being created. A node
// creates that file after a full sync and when `appendonly` is turned on.
import { expect, test } from "bun:test";
import { mkdirSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../support/cleanup.ts";
import type { Client } from "../support/client.ts";
import { eventually } from "../support/eventually.ts";
import { parseInfo } from "../support/info.ts";
import { attachReplica, untilCaughtUp } from "../support/replication.ts";
import { type Flags, type Server, startSlotmesh, startRedis } from "../support/servers.ts";

const scope = fileScope();
const KEYS = 2000;
const STANDALONE = { "cluster-enabled": "no", "repl-diskless-sync-delay": 0 };
const ALWAYS = { ...STANDALONE, appendonly: "yes", appendfsync: "always" };
/** Flags that keep a background AOF rewrite from finishing until `resumeRewrite` is called. */
const STALLED_REWRITE = { "rdb-key-save-delay": 60_000_000 };

const resumeRewrite = (client: Client): Promise<unknown> =>
  client.ok("CONFIG", "SET", "rdb-key-save-delay", 0);

async function persistenceField(client: Client, name: string): Promise<string | undefined> {
  return parseInfo(await client.text("INFO", "persistence")).get(name);
}

async function populated(server: Server): Promise<Client> {
  const client = await server.connect();
  await client.pipeline(Array.from({ length: KEYS }, (_, i) => ["SET", `key:${i}`, i]));
  return client;
}

async function killAndRestart(server: Server, flags: Flags = ALWAYS): Promise<Client> {
  await server.stop("SIGKILL");
  return (await startSlotmesh(scope, flags, { dir: server.dir })).connect();
}

test.each([
  ["an empty replica", "always", false],
  ["a replica with old data", "always", true],
  ["a replica with appendfsync everysec", "everysec", false],
])("%s that is promoted right after a full sync keeps all keys", async (_, appendfsync, hasData) => {
  const master = await startRedis(scope, STANDALONE);
  await populated(master);
  const replica = await startSlotmesh(scope, { ...ALWAYS, ...STALLED_REWRITE, appendfsync });
  if (hasData) await (await replica.connect()).ok("SET", "old", "data");
  const client = await attachReplica(replica, master);
  await client.ok("REPLICAOF", "NO", "ONE");
  await client.ok("SET", "after", "promotion");
  const restarted = await killAndRestart(replica);
  expect(await restarted.ask("MGET", "key:7", "after", "old")).toEqual(["7", "promotion", null]);
  expect(Number(await restarted.ask("DBSIZE"))).toBe(KEYS + 1);
});

test("a replica that is killed right after a full sync has every write that it acknowledged", async () => {
  const master = await startSlotmesh(scope, STANDALONE);
  const writer = await populated(master);
  const replica = await startSlotmesh(scope, { ...ALWAYS, ...STALLED_REWRITE });
  await attachReplica(replica, master);
  await writer.ok("SET", "streamed", "write");
  expect(Number(await writer.ask("WAIT", 1, 0))).toBe(1);
  await replica.stop("SIGKILL");
  // Restart as redis-server, which also shows that Redis can load these files.
  const restarted = await (await startRedis(scope, ALWAYS, { dir: replica.dir })).connect();
  expect(await restarted.text("DEBUG", "DIGEST")).toBe(await writer.text("DEBUG", "DIGEST"));
});

test("with aof-use-rdb-preamble no, the received RDB is rewritten as commands", async () => {
  const master = await startRedis(scope, STANDALONE);
  await populated(master);
  const replica = await startSlotmesh(scope, { ...ALWAYS, "aof-use-rdb-preamble": "no" });
  await attachReplica(replica, master);
  const directory = join(replica.dir, "appendonlydir");
  await eventually(() => readdirSync(directory).every((name) => !name.includes(".rdb")), 10_000);
  expect(readFileSync(join(directory, "appendonly.aof.manifest"), "utf8")).toContain(".base.aof");
  expect(Number(await (await killAndRestart(replica)).ask("DBSIZE"))).toBe(KEYS);
});

test("writes wait for the first base file, and reads do not", async () => {
  const server = await startSlotmesh(scope, { ...ALWAYS, ...STALLED_REWRITE, appendonly: "no" });
  const client = await populated(server);
  await client.ok("CONFIG", "SET", "appendonly", "yes");
  const writer = await server.connect();
  const id = await writer.ask("CLIENT", "ID");
  const write = writer.ok("SET", "during", "rewrite");
  await eventually(
    async () => (await client.text("CLIENT", "LIST", "ID", Number(id))).includes("cmd=set"),
    10_000,
  );
  expect(Number(await client.ask("DBSIZE"))).toBe(KEYS);
  expect(await persistenceField(client, "aof_rewrite_in_progress")).toBe("1");
  await resumeRewrite(client);
  await write;
  expect(Number(await (await killAndRestart(server)).ask("DBSIZE"))).toBe(KEYS + 1);
});

test.each([
  ["appendonly yes", ["CONFIG SET appendonly yes", "INCR n", "INCR n"], "always"],
  ["appendonly yes after a write", ["INCR n", "CONFIG SET appendonly yes", "INCR n"], "always"],
  [
    "appendfsync always",
    ["CONFIG SET appendonly yes", "INCR n", "CONFIG SET appendfsync always", "INCR n"],
    "no",
  ],
])(
  "a transaction that sets %s and writes is on disk when it is acknowledged",
  async (_, commands, appendfsync) => {
    const flags = { ...ALWAYS, ...STALLED_REWRITE, appendonly: "no", appendfsync };
    const server = await startSlotmesh(scope, flags);
    const client = await populated(server);
    await attachReplica(await startRedis(scope), server); // with a replica attached, the node propagates writes even before the AOF is enabled
    await client.pipeline(["MULTI", ...commands, "EXEC"].map((command) => command.split(" ")));
    const restarted = await killAndRestart(server);
    expect([await restarted.text("GET", "n"), Number(await restarted.ask("DBSIZE"))]).toEqual([
      "2",
      KEYS + 1,
    ]);
  },
);

test("writes are rejected while the first base file cannot be written", async () => {
  const server = await startSlotmesh(scope, { ...ALWAYS, ...STALLED_REWRITE, appendonly: "no" });
  const client = await populated(server);
  await client.ok("CONFIG", "SET", "appendonly", "yes");
  const obstacle = join(server.dir, "appendonlydir", "appendonly.aof.1.base.rdb");
  mkdirSync(obstacle, { recursive: true });
  await resumeRewrite(client);
  await expect(client.ok("SET", "refused", "write")).rejects.toThrow(/MISCONF.*Is a directory/);
  rmSync(obstacle, { recursive: true });
  await eventually(async () => {
    await client.ask("BGREWRITEAOF");
    await client.ok("SET", "accepted", "write");
    return true;
  }, 10_000);
  expect(Number(await (await killAndRestart(server)).ask("DBSIZE"))).toBe(KEYS + 1);
});

test("a replica acknowledges nothing until its first base file is on disk", async () => {
  const master = await startRedis(scope, STANDALONE);
  const writer = await populated(master);
  const flags = { ...ALWAYS, ...STALLED_REWRITE, appendonly: "no" };
  const replica = await startSlotmesh(scope, flags);
  const client = await attachReplica(replica, master);
  await client.ok("CONFIG", "SET", "appendonly", "yes");
  await writer.ok("SET", "streamed", "write");
  await untilCaughtUp(writer, client);
  expect(Number(await writer.ask("WAIT", 1, 300))).toBe(0);
  await resumeRewrite(client);
  expect(Number(await writer.ask("WAIT", 1, 0))).toBe(1);
  expect(Number(await (await killAndRestart(replica)).ask("DBSIZE"))).toBe(KEYS + 1);
});
