// Each scenario damages a cluster, follows the remedy that `doctor` prints, and reads all keys.
import { expect } from "bun:test";
import type { FindingId } from "../../../../src/admin/doctor/model.ts";
import { LiveCluster } from "../../../../src/admin/live-cluster.ts";
import { addNode } from "../../../../src/admin/membership/add-node.ts";
import { drain } from "../../../../src/admin/membership/drain.ts";
import { rebalancePlacement } from "../../../../src/admin/placement/repair.ts";
import { recover } from "../../../../src/admin/recovery/recover.ts";
import { rebalance } from "../../../../src/admin/reshard/rebalance.ts";
import { setEverywhere } from "../../../../src/admin/settings/set.ts";
import { restore } from "../../../../src/copy/restore/restore.ts";
import { Selection } from "../../../../src/copy/selection.ts";
import { PINNED_SLOTS } from "../../../../src/engine/pinned-slots.ts";
import { failureOf, readStrings } from "../../../support/copy/backups.ts";
import { RecordingUi } from "../../../support/copy/operator-ui.ts";
import { rootOf, type Simulation } from "../../io/simulation.ts";
import { type Cluster, type ClusterOptions, NODE_TIMEOUT_MS } from "../cluster.ts";
import { NO_REPLY, PORT } from "../connection.ts";
import { addressAfter, remediesAt } from "../doctor.ts";
import { slotOfKey } from "../hosts/disaster.ts";
import type { Server } from "../server.ts";
import { addServer, CONFIG_SAVED_MS, scenario, start, startCluster, untilInfo } from "../steps.ts";

/** The key "b" belongs to the first of three shards. */
const KEYS = [..."abcdefghijklmnopqrstuvwxyz"];
const DURABLE = { appendonly: "yes", appendfsync: "always" };
const OPTIONS = { node: "", by: "slots", weights: new Map<string, number>(), replicaOf: undefined } as const;

const entryOf = ({ host }: Server) => ({ host, port: PORT });
const live = (server: Server): Promise<LiveCluster> => LiveCluster.connect(entryOf(server), 5000);
const remedyOf = async (server: Server, id: FindingId) => (await remediesAt(entryOf(server))).get(id);

async function startWithKeys(sim: Simulation, options: ClusterOptions) {
  const cluster = await startCluster(sim, options);
  for (const key of KEYS) await (await cluster.ownerOf(slotOfKey(key)))!.must("SET", key, key);
  await cluster.untilHealthy();
  const [master, replica] = cluster.shards[0] as [Server, Server];
  return { cluster, master, replica, entry: cluster.shards[2]![0]! };
}

async function verify({ sim, servers }: Cluster): Promise<void> {
  await sim.sleep(10 * NODE_TIMEOUT_MS); // for a full sync or a deletion that would lose keys
  for (const key of KEYS)
    expect(
      await Promise.all(servers.filter(({ isMaster }) => isMaster).map((each) => each.call("GET", key))),
    ).toContain(key);
}

for (const noFailover of ["no", "yes"])
  scenario(
    `a majority without an AOF crashes, with cluster-replica-no-failover ${noFailover}`,
    async (sim) => {
      const { cluster, master, entry } = await startWithKeys(sim, { replicas: 1 });
      for (const server of cluster.servers)
        await server.must("CONFIG", "SET", "cluster-replica-no-failover", noFailover);
      const crashed = [master, cluster.shards[1]![0]!];
      for (const server of crashed) server.kill();
      await sim.sleep(3 * NODE_TIMEOUT_MS);
      const named =
        /TAKEOVER on (.*?)\. /.exec((await remedyOf(entry, "failover-blocked"))!)?.[1]!.split(", ") ?? [];
      expect(named).toHaveLength(noFailover === "yes" ? 2 : 0);
      for (const server of cluster.servers.filter(({ host }) => named.includes(`${host}:${PORT}`)))
        await server.must("CLUSTER", "FAILOVER", "TAKEOVER");
      for (const server of crashed) await start(sim, server);
      await verify(cluster);
    },
  );

scenario("a disconnected replica has the last copy: save it before the link is repaired", async (sim) => {
  const { master, replica, entry } = await startWithKeys(sim, { replicas: 1 });
  await replica.must("CONFIG", "SET", "masterauth", "wrong");
  await master.must("CLIENT", "KILL", "TYPE", "replica");
  await master.must("FLUSHALL");
  await untilInfo(sim, replica, "replication", "master_link_status", "down");
  expect(await remedyOf(entry, "no-replica")).toStartWith("Resolve replica-disconnected first");
  expect(await remedyOf(entry, "replica-disconnected")).toStartWith("Run BGSAVE");
  await replica.must("BGSAVE");
  await untilInfo(sim, replica, "persistence", "rdb_bgsave_in_progress", "0");
  expect((await readStrings(`${rootOf(replica.host)}/dump.rdb`)).get("b")).toBe("b");
});

scenario("the target of an open slot is down: start it before the slot is closed", async (sim) => {
  const { cluster, master, entry } = await startWithKeys(sim, { directives: DURABLE });
  const target = await addServer(cluster);
  await target.must("CLUSTER", "SETSLOT", slotOfKey("b"), "IMPORTING", master.id);
  await master.must("CLUSTER", "SETSLOT", slotOfKey("b"), "MIGRATING", target.id);
  await master.must("MIGRATE", target.host, PORT, "b", 0, 1000);
  await sim.sleep(CONFIG_SAVED_MS);
  target.kill();
  await sim.sleep(4 * NODE_TIMEOUT_MS);
  expect(await remedyOf(entry, "slots-open")).toStartWith("Start the missing nodes");
  const removal = drain(await live(entry), { ...OPTIONS, node: target.id }, new RecordingUi());
  expect(await failureOf(removal)).toContain("see slotmesh doctor");
  await start(sim, target);
  await cluster.untilHealthy();
  expect(await remedyOf(entry, "slots-open")).toContain("slotmesh rebalance");
  await rebalance(await live(entry), OPTIONS, new RecordingUi());
  await verify(cluster);
});

scenario("the masters have forgotten a dead master whose replica runs: recover", async (sim) => {
  const { cluster, master, entry } = await startWithKeys(sim, { replicas: 1, directives: DURABLE });
  master.kill();
  for (const server of cluster.shards.slice(1).flat()) await server.must("CLUSTER", "FORGET", master.id);
  await sim.sleep(3 * NODE_TIMEOUT_MS);
  const address = addressAfter("slotmesh recover", await remedyOf(entry, "slots-uncovered"));
  await recover(await LiveCluster.connect(address), undefined, new RecordingUi());
  await verify(cluster);
});

scenario("two masters have keys of a lost slot: the plan of recover names both", async (sim) => {
  const { cluster, master, entry } = await startWithKeys(sim, {});
  for (const [target] of cluster.shards.slice(1) as [Server][]) {
    await target.must("CLUSTER", "SETSLOT", slotOfKey("b"), "IMPORTING", master.id);
    await master.must("MIGRATE", target.host, PORT, "b", 0, 1000, "COPY");
  }
  master.kill();
  await sim.sleep(3 * NODE_TIMEOUT_MS);
  const ui = new RecordingUi(() => false);
  await recover(await live(entry), undefined, ui);
  expect(ui.text).toContain("keeps the 1 key that it already has");
  expect(ui.text).toContain("has 1 key in slots that another node takes. First run BGSAVE");
});

scenario("a replica is gone for good: drain it, and add another", async (sim) => {
  const { cluster, master, replica, entry } = await startWithKeys(sim, { replicas: 1 });
  replica.kill();
  await sim.sleep(4 * NODE_TIMEOUT_MS);
  expect(await remedyOf(entry, "node-unreachable")).toContain("slotmesh drain");
  await drain(await live(entry), { ...OPTIONS, node: replica.id }, new RecordingUi());
  expect(await remedyOf(entry, "no-replica")).toContain("--replica-of fewest");
  const added = (cluster.shards[0]![1] = await cluster.startServer());
  await addNode(
    await live(entry),
    { ...OPTIONS, node: `${added.host}:${PORT}`, replicaOf: "fewest" },
    new RecordingUi(),
  );
  await cluster.untilHealthy();
  master.kill();
  await verify(cluster);
});

scenario("each shard is in one domain: rebalance --placement", async (sim) => {
  const { cluster, master, replica, entry } = await startWithKeys(sim, { replicas: 1 });
  for (const [i, shard] of cluster.shards.entries())
    for (const server of shard) await server.must("CONFIG", "SET", "availability-zone", `zone-${i}`);
  expect(await remedyOf(entry, "shard-in-one-domain")).toContain("rebalance --placement");
  await rebalancePlacement(await live(entry), {}, new RecordingUi());
  await verify(cluster);
  for (const server of [master, replica]) server.kill();
  await verify(cluster);
});

scenario("the nodes save nothing: config set appendonly yes", async (sim) => {
  const { cluster, entry } = await startWithKeys(sim, {});
  const [, name = "", value = ""] = /config set (\S+) (\S+)/.exec(
    (await remedyOf(entry, "no-persistence"))!,
  )!;
  await setEverywhere(entryOf(entry), { name, value, ifUnchanged: "save" }, new RecordingUi());
  await verify(cluster);
  for (const server of cluster.servers) server.kill();
  for (const server of cluster.servers) await start(sim, server);
  await verify(cluster);
});

scenario("the remedy of indexes-out-of-memory keeps the documents of a TEMPORARY index", async (sim) => {
  const { master, entry } = await startWithKeys(sim, {});
  await entry.must("FT.CREATE", "idx", "TEMPORARY", 3600, "SCHEMA", "n", "NUMERIC");
  await master.must("HSET", "{b}doc", "n", 1);
  await entry.must("FT.DROPINDEX", "idx", "_FORCEKEEPDOCS");
  await sim.sleep(3000);
  expect([await master.call("FT._LIST"), await master.call("HGET", "{b}doc", "n")]).toEqual([[], "1"]);
});

scenario("a master is full: rebalance --by memory", async (sim) => {
  const { cluster, master, entry } = await startWithKeys(sim, {});
  const large = Array.from({ length: 150 }, (_, i) => `large${i}`).filter((key) => slotOfKey(key) < 5000);
  for (const key of large) await master.must("SETRANGE", key, 99_999, "x");
  const limitBytes = Number((await master.info("memory"))["used_memory"]) - 200_000;
  for (const server of cluster.servers) await server.must("CONFIG", "SET", "maxmemory", limitBytes);
  expect(await master.call("SET", "b", "b")).toStartWith("-OOM");
  expect(await remedyOf(entry, "memory-low")).toContain("rebalance --by memory");
  await rebalance(await live(entry), { ...OPTIONS, by: "memory" }, new RecordingUi());
  await verify(cluster);
  for (const key of large)
    expect(await (await cluster.ownerOf(slotOfKey(key)))!.must("APPEND", key, "")).toBe(100_000);
});

scenario("a disk is full: free it without a restart, and the node retries", async (sim) => {
  const { cluster, master, entry } = await startWithKeys(sim, {
    directives: { appendonly: "yes", appendfsync: "everysec" },
  });
  master.volume.capacityBytes = master.volume.usedBytes;
  const reply = master.call("SET", "{b}late", "x".repeat(10_000));
  await untilInfo(sim, master, "persistence", "aof_last_write_status", "err");
  expect(await remedyOf(entry, "persistence-failing")).toMatch(/^Do not restart.*retries by itself/);
  master.volume.capacityBytes = Infinity;
  await untilInfo(sim, master, "persistence", "aof_last_write_status", "ok");
  expect(await reply).toBe(NO_REPLY);
  await master.must("SET", "{b}late", "x".repeat(10_000));
  master.kill();
  await start(sim, master);
  await verify(cluster);
  expect(await master.must("STRLEN", "{b}late")).toBe(10_000);
});

scenario("a pinned database is stranded: BGSAVE, then restore --keep-existing", async (sim) => {
  const directives = { "cluster-pinned-databases": "yes" };
  const { cluster, master, entry } = await startWithKeys(sim, { directives });
  await master.connect().mustAll([
    ["SELECT", 1],
    ["MSET", "stranded", "old", "shared", "old"],
  ]);
  await entry.must("CLUSTER", "SETSLOT", PINNED_SLOTS[0]!, "NODE", entry.id);
  await sim.sleep(10 * NODE_TIMEOUT_MS);
  const client = entry.connect();
  await client.mustAll([
    ["SELECT", 1],
    ["SET", "shared", "new"],
  ]);
  expect(await remedyOf(entry, "database-stranded")).toMatch(/BGSAVE.*restore --keep-existing/);
  await master.must("BGSAVE");
  await untilInfo(sim, master, "persistence", "rdb_bgsave_in_progress", "0");
  const options = { selection: new Selection({}), replaces: false, keepsExisting: true };
  await restore(
    { path: `${rootOf(master.host)}/dump.rdb`, entry: entryOf(entry), ...options },
    new RecordingUi(),
  );
  await verify(cluster);
  expect(await client.must("MGET", "stranded", "shared")).toEqual(["old", "new"]);
});
