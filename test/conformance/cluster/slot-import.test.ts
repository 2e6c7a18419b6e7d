// Tests how an atomic slot migration is propagated to replicas (redis-server and slotmesh) and to the AOF.
// The replicas and the AOF must have the same data as the master during an import, after the ownership
// transfer, when slots are exported, and after a crash.
//
// Imported keys stay in a staging database, invisible to clients, until the import is committed. A
// redis-server replica has no staging database, so its DBSIZE includes these keys.
import { afterEach, beforeEach, expect, test } from "bun:test";
import { IMPORTING_DATABASE, SLOT_COUNT } from "../../../assembly/abi.ts";
import type { Node } from "../../../src/server/node.ts";
import { copyAof } from "../../support/persistence/aof-copy.ts";
import { mixedKeys, rdbOf, runAll, streamTo } from "../../support/migration/slot-import.ts";
import { fileScope, Scope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { bareNode, nodeIn, Peer } from "../../support/node.ts";
import { freePort } from "../../support/ports.ts";
import { Random } from "../../support/random.ts";
import { longTest, repetitions, variants } from "../../support/repetitions.ts";
import { attachReplica } from "../../support/replication/replication.ts";
import { encodeRequest } from "../../support/resp.ts";
import { type Server, startSlotmesh, startRedis } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const STANDALONE = { "cluster-enabled": "no" };
const KEYS = repetitions(1000, 3000);
/** The tests import the slots from `HALF` upwards. */
const HALF = SLOT_COUNT / 2;
const IMPORTED_SLOTS = Array.from({ length: HALF }, (_, i) => HALF + i);

const fileWide = fileScope();
let scope: Scope;
let source: Node;
let rdb: Buffer;

beforeEach(() => {
  scope = new Scope();
  source = bareNode(fileWide);
  runAll(new Peer(source), mixedKeys(KEYS, new Random(7)));
  source.layers.migration.exportTracker.onSlotsLost(Array.from({ length: HALF }, (_, slot) => slot));
  source.layers.writes.frame.run(() => source.layers.migration.slotDeletions.finish());
  rdb = rdbOf(source);
});
afterEach(() => scope.close());

/** The target of the import: an in-process cluster node that owns the lower half of the slots. */
class Target {
  node!: Node;
  client!: Client;

  constructor(
    readonly port: number,
    readonly dir: string,
  ) {}

  /** Starts a node that owns no slots. */
  static async startEmpty(): Promise<Target> {
    const target = new Target(await freePort(), tempDir(scope));
    await target.start();
    return target;
  }

  static async start(): Promise<Target> {
    const target = await Target.startEmpty();
    await target.client.ok("CLUSTER", "ADDSLOTSRANGE", 0, HALF - 1);
    await eventually(
      async () => (await target.client.text("CLUSTER", "INFO")).includes("cluster_slots_ok:8192"),
      "the node owns its slots",
    );
    await target.fill();
    return target;
  }

  /**
   * Writes up to 50 keys in the node's own slots. The node rejects the keys of other slots, and these errors
   * are ignored.
   */
  async fill(): Promise<void> {
    for (let i = 0; i < 50; i++) void (await this.client.ask("SET", `own:${i}`, i));
  }

  async start(): Promise<void> {
    this.node = nodeIn(this.dir, {
      port: String(this.port),
      appendonly: "yes",
      "cluster-require-full-coverage": "no",
      "enable-debug-command": "yes",
      "repl-diskless-sync-delay": "0",
    });
    this.node.onCrash = () => {};
    await this.node.start();
    scope.defer(() => {
      if (!this.node.domain.hasEnded) this.node.stop();
    });
    this.client = await Client.open(this.port);
    scope.defer(() => this.client.close());
  }

  /** Simulates `kill -9` and starts the node again. */
  async restart(): Promise<void> {
    this.node.simulateCrash();
    await this.start();
  }
}

async function dbSize(client: Client): Promise<number> {
  return Number(await client.ask("DBSIZE"));
}

/**
 * Waits until each client's DBSIZE is as expected. On slotmesh, DBSIZE excludes the keys in the staging
 * database, whereas DEBUG DIGEST includes them.
 */
async function expectSizes(clients: readonly Client[], sizes: readonly number[]): Promise<void> {
  await eventually(async () => {
    expect(await Promise.all(clients.map(dbSize))).toEqual([...sizes]);
    return true;
  });
}

async function expectSame(target: Target, replicas: readonly Client[]): Promise<void> {
  const clients = [target.client, ...replicas];
  await eventually(async () => {
    const digests = await Promise.all(clients.map((client) => client.ask("DEBUG", "DIGEST")));
    expect(new Set(digests).size).toBe(1); // retried, because a key may expire between two digests
    return true;
  }, "all digests are equal");
}

/** Attaches two replicas to the target: a redis-server and a slotmesh node. */
async function attachReplicas(target: Target): Promise<readonly [redis: Client, ours: Client]> {
  const servers: Server[] = await Promise.all([startRedis(scope), startSlotmesh(scope, STANDALONE)]);
  const [redis, ours] = await Promise.all(servers.map((server) => attachReplica(server, target)));
  return [redis!, ours!];
}

/** Writes that run on the source during the migration and are then applied on the target. */
const CHANGES = [
  ["SET", "key:1", "new"],
  ["MULTI"],
  ["DEL", "key:2", "key:3"],
  ["RPUSH", "{key:1}list", "a", "b"],
  ["EXEC"],
  ["APPEND", "long", "more"],
  ["SET", "key:5", "5"],
  ["INCR", "key:5"],
];

function isInImportedSlots(words: readonly (string | number)[]): boolean {
  const key = words[1];
  return key === undefined || source.keys.slotOf(Buffer.from(String(key))) >= HALF;
}

function feedImport(
  target: Target,
  from: number,
  to: number,
  copy = target.node.layers.migration.importStaging.open(streamTo(target.node)),
): typeof copy {
  for (let at = from; at < to; at += 10_007) copy.feed(rdb.subarray(at, Math.min(at + 10_007, to)));
  return copy;
}

function applyChanges(target: Target): void {
  const { importStaging } = target.node.layers.migration;
  const { dispatcher } = target.node.layers.execution;
  const stream = streamTo(target.node);
  const peer = new Peer(source);
  for (const words of CHANGES.filter(isInImportedSlots)) {
    peer.must(...words);
    importStaging.run(() => dispatcher.receive(stream, encodeRequest(words)));
  }
}

test("Redis and slotmesh replicas match their master, whether they attach before or during an import", async () => {
  const target = await Target.start();
  const early = await attachReplicas(target);
  const half = Math.floor(rdb.length / 2);
  const copy = feedImport(target, 0, half);
  expect(target.node.keys.databases.size(IMPORTING_DATABASE)).toBeGreaterThan(100);
  const late = await attachReplicas(target);
  expect(await target.client.ask("BGREWRITEAOF")).toContain("started");
  feedImport(target, half, rdb.length, copy);
  expect(copy.done).toBe(true);
  applyChanges(target);
  const replicas = [...early, ...late];
  await expectSame(target, replicas);
  const own = await dbSize(target.client);
  const all = own + source.keys.databases.size(0);
  await expectSizes(replicas, [all, own, all, own]);
  target.node.layers.migration.importStaging.commit(IMPORTED_SLOTS);
  await expectSame(target, replicas);
  await expectSizes(replicas, [all, all, all, all]);
  await eventually(() => !target.node.aof.isRewriting, "the AOF rewrite has finished");
  const digest = await target.client.ask("DEBUG", "DIGEST");
  await target.client.ok("CLUSTER", "ADDSLOTSRANGE", HALF, SLOT_COUNT - 1);
  await target.restart();
  expect(await target.client.ask("DEBUG", "DIGEST")).toEqual(digest);
}, 120_000);

test("a target that crashes before it owns the slots discards the imported keys, and so do its replicas", async () => {
  const target = await Target.start();
  const replicas = await attachReplicas(target);
  const digest = await target.client.ask("DEBUG", "DIGEST");
  feedImport(target, 0, rdb.length);
  applyChanges(target);
  await expectSame(target, replicas);
  await target.restart();
  await eventually(
    () => target.node.keys.databases.size(IMPORTING_DATABASE) === 0,
    "the staging database is empty",
  );
  expect(await target.client.ask("DEBUG", "DIGEST")).toEqual(digest);
  await expectSame(target, replicas);
}, 120_000);

test("a target that crashes after it owns the slots, but before the commit, commits the import on restart", async () => {
  const target = await Target.start();
  const replicas = await attachReplicas(target);
  feedImport(target, 0, rdb.length);
  applyChanges(target);
  const digest = await target.client.ask("DEBUG", "DIGEST");
  await target.client.ok("CLUSTER", "ADDSLOTSRANGE", HALF, SLOT_COUNT - 1);
  await target.restart();
  expect(target.node.keys.databases.size(IMPORTING_DATABASE)).toBe(0);
  expect(await target.client.ask("DEBUG", "DIGEST")).toEqual(digest);
  await expectSame(target, replicas);
  await expectSizes([replicas[1]], [await dbSize(target.client)]);
}, 120_000);

test("sub-replicas that attach during an import receive the rest of the import", async () => {
  const target = await Target.start();
  const middle = await startSlotmesh(scope, { ...STANDALONE, "repl-diskless-sync-delay": 0 });
  const replica = await attachReplica(middle, target);
  const half = Math.floor(rdb.length / 2);
  const copy = feedImport(target, 0, half);
  await expectSame(target, [replica]);
  const servers = await Promise.all([startRedis(scope), startSlotmesh(scope, STANDALONE)]);
  const [redis, ours] = await Promise.all(servers.map((server) => attachReplica(server, middle)));
  feedImport(target, half, rdb.length, copy);
  applyChanges(target);
  await expectSame(target, [replica, redis!, ours!]);
  await expectSizes([ours!], [await dbSize(target.client)]);
  target.node.layers.migration.importStaging.commit(IMPORTED_SLOTS);
  await expectSame(target, [replica, redis!, ours!]);
  await expectSizes([ours!], [await dbSize(target.client)]);
}, 120_000);

longTest(
  "replicas that reconnect during an import continue it with a partial resync",
  async () => {
    const target = await Target.start();
    const replicas = await attachReplicas(target);
    const half = Math.floor(rdb.length / 2);
    const copy = feedImport(target, 0, half);
    await expectSame(target, replicas);
    const { fullSyncs } = target.node.layers.base.stats.totals;
    expect(await target.client.ask("CLIENT", "KILL", "TYPE", "replica")).toBe(2);
    feedImport(target, half, rdb.length, copy);
    applyChanges(target);
    await expectSame(target, replicas);
    expect(target.node.layers.base.stats.totals.fullSyncs).toBe(fullSyncs);
    await expectSizes([replicas[1]], [await dbSize(target.client)]);
    target.node.layers.migration.importStaging.commit(IMPORTED_SLOTS);
    await expectSame(target, replicas);
  },
  120_000,
);

test("a replica that restarts during an import continues it with a partial resync", async () => {
  const target = await Target.start();
  const flags = { ...STANDALONE, save: "3600 1", replicaof: `127.0.0.1 ${target.port}` };
  const server = await startSlotmesh(scope, flags);
  const half = Math.floor(rdb.length / 2);
  await expectSame(target, [await server.connect()]);
  const copy = feedImport(target, 0, half);
  await expectSame(target, [await server.connect()]);
  const { fullSyncs } = target.node.layers.base.stats.totals;
  await server.stop("SIGTERM");
  feedImport(target, half, rdb.length, copy);
  applyChanges(target);
  const replica = await (await startSlotmesh(scope, flags, { dir: server.dir })).connect();
  await expectSame(target, [replica]);
  expect(target.node.layers.base.stats.totals.fullSyncs).toBe(fullSyncs);
  await expectSizes([replica], [await dbSize(target.client)]);
  target.node.layers.migration.importStaging.commit(IMPORTED_SLOTS);
  await expectSame(target, [replica]);
  await expectSizes([replica], [await dbSize(target.client)]);
}, 120_000);

test("replicas keep the keys of exported slots until the master deletes them, but only Redis replicas count them", async () => {
  const target = await Target.start();
  const own = await dbSize(target.client);
  feedImport(target, 0, rdb.length);
  target.node.layers.migration.importStaging.commit(IMPORTED_SLOTS);
  const all = await dbSize(target.client);
  const early = await attachReplicas(target);
  const { slotDeletions } = target.node.layers.migration;
  slotDeletions.step = () => false;
  target.node.layers.migration.exportTracker.onSlotsLost(IMPORTED_SLOTS);
  const replicas = [...early, ...(await attachReplicas(target))];
  await expectSame(target, replicas);
  await expectSizes([target.client, ...replicas], [own, all, own, all, own]);
  Reflect.deleteProperty(slotDeletions, "step");
  await expectSizes([target.client, ...replicas], [own, own, own, own, own]);
  await expectSame(target, replicas);
}, 120_000);

test("a node that crashes before it has deleted the keys of exported slots deletes them on restart", async () => {
  const target = await Target.start();
  const digest = await target.client.ask("DEBUG", "DIGEST");
  feedImport(target, 0, rdb.length);
  target.node.layers.migration.importStaging.commit(IMPORTED_SLOTS);
  const replicas = await attachReplicas(target);
  target.node.layers.migration.slotDeletions.step = () => false;
  target.node.layers.migration.exportTracker.onSlotsLost(IMPORTED_SLOTS);
  await expectSame(target, replicas);
  await target.restart();
  expect(await target.client.ask("DEBUG", "DIGEST")).toEqual(digest);
  await expectSame(target, replicas);
}, 120_000);

test.each(variants(["FLUSHALL", "FLUSHDB"], 0))(
  "%s also deletes the staged keys, on the target and on its replicas",
  async (flush) => {
    const target = await Target.start();
    const replicas = await attachReplicas(target);
    const { fullSyncs } = target.node.layers.base.stats.totals;
    const own = await dbSize(target.client);
    feedImport(target, 0, rdb.length);
    await expectSame(target, replicas);
    await target.client.ok(flush);
    target.node.layers.migration.importStaging.discard(IMPORTED_SLOTS);
    expect(target.node.keys.databases.total()).toBe(0);
    await target.fill();
    await expectSame(target, replicas);
    await expectSizes([target.client, ...replicas], [own, own, own]);
    expect(target.node.layers.base.stats.totals.fullSyncs).toBe(fullSyncs);
    await target.restart();
    await expectSizes([target.client], [own]);
  },
  120_000,
);

test.each(variants(["yes", "no"], 0))(
  "redis-server loads an AOF that was written during an import (aof-use-rdb-preamble %s)",
  async (hasRdb) => {
    const target = await Target.start();
    await target.client.ok("CONFIG", "SET", "aof-use-rdb-preamble", hasRdb);
    const half = Math.floor(rdb.length / 2);
    const copy = feedImport(target, 0, half);
    expect(await target.client.ask("BGREWRITEAOF")).toContain("started");
    await eventually(() => !target.node.aof.isRewriting, "the AOF rewrite has finished");
    feedImport(target, half, rdb.length, copy);
    applyChanges(target);
    target.node.layers.migration.importStaging.commit(IMPORTED_SLOTS.slice(0, 5000));
    const digest = await target.client.ask("DEBUG", "DIGEST");
    target.node.simulateCrash();
    const dir = tempDir(scope);
    copyAof(target.node, dir);
    const redis = await (await startRedis(scope, { appendonly: "yes" }, { dir })).connect();
    await eventually(async () => (await redis.ask("DEBUG", "DIGEST")) === digest, "the digests are equal");
    await target.start();
    await eventually(
      () => target.node.keys.databases.size(IMPORTING_DATABASE) === 0,
      "the staging database is empty",
    );
  },
  120_000,
);

test.each([
  ["before its master owns the slots discards the imported keys", false],
  ["after its master owns the slots serves the imported keys", true],
])(
  "a replica promoted %s",
  async (_when, hasSlots) => {
    const target = await Target.start();
    const replica = await Target.startEmpty();
    await replica.client.ok("CLUSTER", "MEET", "127.0.0.1", target.port);
    const id = String(await target.client.ask("CLUSTER", "MYID"));
    await eventually(async () => (await replica.client.ask("CLUSTER", "REPLICATE", id)) === "OK");
    await expectSame(target, [replica.client]);
    const own = await dbSize(target.client);
    feedImport(target, 0, rdb.length);
    applyChanges(target);
    if (hasSlots) await target.client.ok("CLUSTER", "ADDSLOTSRANGE", HALF, SLOT_COUNT - 1);
    await expectSame(target, [replica.client]);
    const last = hasSlots ? SLOT_COUNT - 1 : HALF - 1;
    await eventually(
      async () => (await replica.client.text("CLUSTER", "NODES")).includes(` 0-${last}\n`),
      "the replica knows its master's slots",
    );
    await replica.client.ok("CLUSTER", "FAILOVER", "TAKEOVER");
    await eventually(
      () => replica.node.keys.databases.size(IMPORTING_DATABASE) === 0,
      "the staging database is empty",
    );
    await expectSizes([replica.client], [own + (hasSlots ? source.keys.databases.size(0) : 0)]);
  },
  120_000,
);

test("an imported stream of a newer RDB version reaches a Redis 7.0 replica", async () => {
  runAll(new Peer(source), [
    ["FLUSHALL"],
    ["XADD", "a", 1, "f", "v"],
    ["XGROUP", "CREATE", "a", "g", 0],
    ["XNACK", "a", "g", "FAIL", "IDS", 1, 1, "FORCE"],
  ]);
  rdb = rdbOf(source);
  const target = await Target.start();
  const redis = await attachReplica(await startRedis(scope), target);
  feedImport(target, 0, rdb.length);
  await expectSame(target, [redis]);
  expect(await redis.ask("XPENDING", "a", "g")).toEqual([1, "1-0", "1-0", [["", "1"]]]);
});
