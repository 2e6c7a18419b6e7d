// A node with an AOF continues with a partial resynchronization after SIGTERM.
import { afterEach, expect, test } from "bun:test";
import { spawnSync } from "node:child_process";
import { cpSync, existsSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { parseInfo } from "../../support/info.ts";
import { hasPeer, PEERS, startPeer } from "../../support/peers.ts";
import { contents, untilCaughtUp, untilLinked } from "../../support/replication/replication.ts";
import { type Server, startRedis7, startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
afterEach(() => scope.close());
const FLAGS = { "cluster-enabled": "no", appendonly: "yes", save: "" };

const startReplica = (master: Server, dir = tempDir(scope)) =>
  startSlotmesh(scope, FLAGS, { dir, config: [`replicaof 127.0.0.1 ${master.port}`] });

/** Writes to the master, waits until the replica has equal data, and returns the master's sync counters. */
async function syncCounts(master: Server, replica: Server) {
  const [writer, reader] = [await master.connect(), await replica.connect()];
  for (const client of [writer, reader]) await client.ok("SELECT", 2);
  expect(await writer.ask("INCR", "counter")).toBeGreaterThan(0);
  await untilLinked(reader);
  expect(await writer.ask("INCR", "counter")).toBeGreaterThan(1);
  await untilCaughtUp(writer, reader);
  expect(await contents(reader)).toEqual(await contents(writer));
  const stats = parseInfo(await writer.text("INFO", "stats"));
  return { full: Number(stats.get("sync_full")), partial: Number(stats.get("sync_partial_ok")) };
}

/** Returns the restarted replica. */
async function expectReplicaToResume(master: Server): Promise<Server> {
  const first = await startReplica(master);
  expect(await syncCounts(master, first)).toEqual({ full: 1, partial: 0 });
  await first.stop("SIGTERM");
  const second = await startReplica(master, first.dir);
  expect(await syncCounts(master, second)).toEqual({ full: 1, partial: 1 });
  return second;
}

test("a replica and its master restart without a full sync, but a copied directory needs one", async () => {
  const first = await startSlotmesh(scope, FLAGS);
  const replica = await expectReplicaToResume(first);
  await first.stop("SIGTERM");
  const master = await startSlotmesh(scope, FLAGS, { dir: first.dir, port: first.port });
  expect(await syncCounts(master, replica)).toEqual({ full: 0, partial: 1 });

  await replica.stop("SIGTERM");
  const copy = tempDir(scope);
  cpSync(replica.dir, copy, { recursive: true, preserveTimestamps: true });
  expect(await syncCounts(master, await startReplica(master, copy))).toEqual({ full: 1, partial: 1 });
});

test("a replica of redis-server resumes, unless redis-server has appended to its AOF", async () => {
  const master = await startRedis7(scope);
  const replica = await expectReplicaToResume(master);
  await replica.stop("SIGTERM");
  const { dir } = replica;
  const aof = join(dir, "appendonlydir/appendonly.aof");
  expect(existsSync(`${aof}.position`)).toBe(true);
  expect(spawnSync("redis-check-aof", [`${aof}.manifest`]).status).toBe(0);

  const redis = await startRedis7(scope, FLAGS, { dir });
  const client = await redis.connect();
  await client.ok("SELECT", 2);
  expect(await client.ask("INCRBY", "counter", 100)).toBe(104);
  await redis.stop("SIGTERM");
  expect(await syncCounts(master, await startReplica(master, dir))).toEqual({ full: 2, partial: 1 });
});

test.each(PEERS.filter(hasPeer))("a replica of %s resumes", async (peer) => {
  await expectReplicaToResume(await startPeer(scope, peer));
});
