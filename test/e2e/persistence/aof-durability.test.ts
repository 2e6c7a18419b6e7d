// Checks that the AOF keeps every acknowledged write while the first AOF base file is being created. A node
// creates that file after a full sync and when `appendonly` is turned on.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { attachReplica } from "../../support/replication/replication.ts";
import { type Flags, type Server, startSlotmesh, startRedis7 } from "../../support/servers.ts";

const scope = fileScope();
const KEYS = 2000;
const STANDALONE = { "cluster-enabled": "no", "repl-diskless-sync-delay": 0 };
const ALWAYS = { ...STANDALONE, appendonly: "yes", appendfsync: "always" };
/** Flags that keep a background AOF rewrite from finishing. */
const STALLED_REWRITE = { "rdb-key-save-delay": 60_000_000 };

async function populated(server: Server): Promise<Client> {
  const client = await server.connect();
  await client.mustAll(Array.from({ length: KEYS }, (_, i) => ["SET", `key:${i}`, i]));
  return client;
}

async function killAndRestart(server: Server, flags: Flags = ALWAYS): Promise<Client> {
  await server.stop("SIGKILL");
  return (await startSlotmesh(scope, flags, { dir: server.dir })).connect();
}

test("a replica of redis-server that is promoted right after a full sync keeps all keys", async () => {
  const master = await startRedis7(scope, STANDALONE);
  await populated(master);
  const replica = await startSlotmesh(scope, { ...ALWAYS, ...STALLED_REWRITE });
  await (await replica.connect()).ok("SET", "old", "data");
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
  const restarted = await (await startRedis7(scope, ALWAYS, { dir: replica.dir })).connect();
  expect(await restarted.text("DEBUG", "DIGEST")).toBe(await writer.text("DEBUG", "DIGEST"));
});
