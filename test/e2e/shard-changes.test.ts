// Changes a shard's slots or master while one of the shard's nodes lags, is down or has no data. The tests
// check which keys that node keeps, which master it replicates, and whether it can be promoted. All failovers
// are manual. The node timeout is long, so that a busy machine causes no automatic failover.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type ClusterMember, type EmbeddedCluster, startCluster } from "../../src/embed/index.ts";
import { fileScope } from "../support/cleanup.ts";
import { Client } from "../support/client.ts";
import { clusterInfo, info, nodesOf } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { tagsFor } from "../support/load/slots.ts";
import type { Argument } from "../support/resp.ts";
import { tempDir } from "../support/temp.ts";
import { migrateSlots, ownsSlot } from "../support/atomic-migration.ts";

setDefaultTimeout(120_000);

const scope = fileScope();
const LIMIT_MS = 30_000;
/** A delay that outlasts the test. */
const STALLED_MS = 3_600_000;
const SLOT = 5;
const [TAG, OTHER_TAG] = tagsFor([SLOT, SLOT + 1]);
const [FIRST, SECOND, STAYING] = [`{${TAG}}first`, `{${TAG}}second`, `{${OTHER_TAG}}staying`];

async function ask({ port }: ClusterMember, ...request: readonly Argument[]): Promise<unknown> {
  const client = await Client.open(port);
  try {
    return await client.ask(...request);
  } finally {
    client.close();
  }
}

async function ok(node: ClusterMember, ...request: readonly Argument[]): Promise<void> {
  expect(await ask(node, ...request)).toBe("OK");
}

const keysOf = async (node: ClusterMember): Promise<string[]> =>
  ((await ask(node, "KEYS", "*")) as string[]).toSorted();

function untilKeys(node: ClusterMember, keys: readonly string[]): Promise<true> {
  const hasThem = async (): Promise<boolean> => Bun.deepEquals(await keysOf(node), keys.toSorted());
  return eventually(hasThem, LIMIT_MS, `port ${node.port} has exactly ${keys.join(", ")}`);
}

interface Shards {
  readonly cluster: EmbeddedCluster;
  /** The owner of SLOT. It has the keys FIRST, SECOND and STAYING. */
  readonly master: ClusterMember;
  readonly replica: ClusterMember;
  readonly other: ClusterMember;
}

async function startShards(replicas: number, config = {}): Promise<Shards> {
  const cluster = await startCluster({
    replicas,
    dir: tempDir(scope),
    config: { "cluster-node-timeout": 60_000, save: "", "enable-debug-command": "yes", ...config },
  });
  scope.defer(() => cluster.stop());
  const master = cluster.ownerOf(FIRST);
  for (const key of [FIRST, SECOND, STAYING]) await ok(master, "SET", key, "value");
  await cluster.until("ok");
  const other = cluster.nodes.find((node) => node.role === "master" && node !== master)!;
  return { cluster, master, other, replica: cluster.replicaOf(FIRST) ?? (await cluster.addNode()) };
}

async function untilKnown(nodes: readonly ClusterMember[], owner: ClusterMember, slot = SLOT): Promise<void> {
  for (const { port } of nodes) {
    const knows = async (): Promise<boolean> =>
      (await nodesOf(port)).some((node) => node.id === owner.id && ownsSlot(node, slot));
    await eventually(knows, LIMIT_MS, `port ${port} knows the owner of the slot`);
  }
}

async function moveAtomically(from: ClusterMember, to: ClusterMember): Promise<void> {
  await migrateSlots({ port: from.port, slots: [String(SLOT)] }, [SLOT], to.id);
}

async function migrateKeys(from: ClusterMember, to: ClusterMember, keys: readonly string[]): Promise<void> {
  await ok(to, "CLUSTER", "SETSLOT", SLOT, "IMPORTING", from.id);
  await ok(from, "CLUSTER", "SETSLOT", SLOT, "MIGRATING", to.id);
  await ok(from, "MIGRATE", to.host, to.port, "", 0, LIMIT_MS, "KEYS", ...keys);
}

async function moveKeyByKey(from: ClusterMember, to: ClusterMember): Promise<void> {
  await migrateKeys(from, to, [FIRST, SECOND]);
  for (const node of [to, from]) await ok(node, "CLUSTER", "SETSLOT", SLOT, "NODE", to.id);
}

async function replaceMaster({ master, replica }: Shards): Promise<void> {
  await master.kill();
  // A manual failover times out after 5 s, and a busy machine may need longer. Each new CLUSTER FAILOVER
  // request extends the deadline.
  const isPromoted = async (): Promise<boolean> => {
    await ask(replica, "CLUSTER", "FAILOVER", "FORCE");
    return replica.role === "master";
  };
  await eventually(isPromoted, LIMIT_MS, "the replica is promoted");
}

describe.each([
  ["atomically", moveAtomically],
  ["key by key", moveKeyByKey],
])("after a slot moved %s", (_, move) => {
  test("a lagging replica deletes the slot's keys when it is promoted", async () => {
    const shards = await startShards(1);
    const { cluster, master, replica, other } = shards;
    cluster.delay(master, replica, STALLED_MS);
    await move(master, other);
    await untilKnown(cluster.nodes, other);
    expect(await ask(other, "DEL", FIRST)).toBe(1);
    await replaceMaster(shards);
    await untilKeys(replica, [STAYING]);

    await untilKnown([other], replica, SLOT + 1);
    await migrateKeys(other, replica, [SECOND]);
    await ok(replica, "CLUSTER", "SETSLOT", SLOT, "NODE", replica.id);
    expect(await keysOf(replica)).toEqual([SECOND, STAYING].toSorted());
  });

  test("a promoted replica deletes the slot's keys after loading them from an older RDB file", async () => {
    const shards = await startShards(1);
    const { cluster, master, replica, other } = shards;
    await ok(replica, "SAVE");
    await move(master, other);
    await untilKnown(cluster.nodes, other);
    await untilKeys(replica, [STAYING]);
    await replaceMaster(shards);
    await replica.kill();
    await replica.restart();
    await untilKeys(replica, [STAYING]);
    expect(await ask(replica, "CLUSTER", "NODES")).not.toContain("-<-");
  });
});

test("a promoted replica keeps the keys of a slot that was being imported back", async () => {
  const shards = await startShards(1);
  const { cluster, master, replica, other } = shards;
  // Make the replica drop PONG packets, and delay the other nodes' packets to it. The replica then learns of
  // the import only from the replication stream. No heartbeat of its master confirms that the slot had moved
  // away.
  await ok(replica, "DEBUG", "DROP-CLUSTER-PACKET-FILTER", 1);
  cluster.delay(
    cluster.nodes.filter((node) => node !== master),
    replica,
    STALLED_MS,
  );
  await moveAtomically(master, other);
  await untilKeys(replica, [STAYING]);
  await migrateKeys(other, master, [FIRST]);
  await untilKeys(replica, [FIRST, STAYING]);
  await master.kill();
  await ok(replica, "DEBUG", "DROP-CLUSTER-PACKET-FILTER", -1);
  cluster.heal();
  await untilKnown([replica], other);
  await replaceMaster(shards);
  await ok(replica, "SAVE");
  await replica.kill();
  await replica.restart();
  expect(await keysOf(replica)).toEqual([FIRST, STAYING].toSorted());
  expect(await ask(replica, "CLUSTER", "NODES")).toContain(`[${SLOT}-<-${other.id}]`);
});

test("a master keeps the keys of a slot that it regained after its nodes.conf was written", async () => {
  const { cluster, master, other } = await startShards(0);
  const path = join(master.dir, "nodes.conf");
  await moveAtomically(master, other);
  await ok(master, "CLUSTER", "SAVECONFIG");
  const outdated = readFileSync(path);
  await moveAtomically(other, master);
  await untilKnown(cluster.nodes, master);
  await ok(master, "SAVE");
  await master.stop();
  writeFileSync(path, outdated);
  await master.restart();
  await eventually(async () => (await clusterInfo(master.port))["cluster_state"] === "ok", LIMIT_MS);
  expect(await keysOf(master)).toEqual([FIRST, SECOND, STAYING].toSorted());
});

test("a restarted master rejoins its shard although another master took its last slot", async () => {
  const shards = await startShards(1, { "cluster-write-acks": 1 });
  const { cluster, master, replica, other } = shards;
  await replaceMaster(shards);
  const running = cluster.nodes.filter((node) => node !== master);
  await untilKnown(running, replica);
  await ok(replica, "CONFIG", "SET", "cluster-write-acks", 0);
  await moveAtomically(replica, other);
  await ok(replica, "CONFIG", "SET", "cluster-write-acks", 1);
  await untilKnown(running, other);
  // Make the restarted master receive packets from its promoted replica first.
  cluster.delay(
    running.filter((node) => node !== replica),
    master,
    STALLED_MS,
  );
  await master.restart();
  await eventually(() => master.slots.length <= 1 && (master.slots[0]?.start ?? SLOT) === SLOT, LIMIT_MS);
  cluster.heal();
  await eventually(() => master.role === "replica", LIMIT_MS);
  expect(master.masterPort).toBe(replica.port);
  await eventually(async () => (await ask(replica, "SET", STAYING, "new")) === "OK", LIMIT_MS);
});

test("CLUSTER FAILOVER is refused until the replica has synchronized", async () => {
  const { cluster, master, replica } = await startShards(0);
  await ok(replica, "CONFIG", "SET", "masterauth", "wrong");
  await ok(replica, "CLUSTER", "REPLICATE", master.id);
  expect((await info(master.port, "replication"))["master_repl_offset"]).toBe("0");
  expect(await ask(replica, "CLUSTER", "FAILOVER")).toStartWith("-ERR This replica has not synchronized");

  await ok(replica, "CONFIG", "SET", "masterauth", "");
  await cluster.until("ok");
  await cluster.failover(replica);
  expect(await keysOf(replica)).toEqual([FIRST, SECOND, STAYING].toSorted());
});
