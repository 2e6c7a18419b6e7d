// Changes a shard's slots or master while one of the shard's nodes lags, is down or has no data. The scenarios
// check which keys that node keeps, which master it replicates, and whether it can be promoted. All failovers
// are manual.
import { describe, expect } from "bun:test";
import { tagsFor } from "../../../support/load/slots.ts";
import { rootOf, type Simulation } from "../../io/simulation.ts";
import { type Cluster, ownsSlot } from "../cluster.ts";
import { PORT } from "../connection.ts";
import type { Directives, Server } from "../server.ts";
import {
  addReplica,
  addServer,
  CONFIG_SAVED_MS,
  cut,
  killAndRestart,
  lineOf,
  migrateSlot,
  scenario,
  shutDown,
  start,
  startCluster,
  untilPromoted,
  untilState,
} from "../steps.ts";

const SLOT = 5;
const [TAG, OTHER_TAG] = tagsFor([SLOT, SLOT + 1]);
const [FIRST, SECOND, STAYING] = [`{${TAG}}first`, `{${TAG}}second`, `{${OTHER_TAG}}staying`];
const ALL_KEYS = [FIRST, SECOND, STAYING].toSorted();

interface Masters {
  readonly cluster: Cluster;
  /** The owner of SLOT. It has ALL_KEYS. */
  readonly master: Server;
  readonly other: Server;
}

async function startMasters(sim: Simulation, directives: Directives = {}): Promise<Masters> {
  const cluster = await startCluster(sim, { directives: { "cluster-node-timeout": 60_000, ...directives } });
  const [master, other] = cluster.servers as [Server, Server];
  for (const key of ALL_KEYS) await master.must("SET", key, "value");
  return { cluster, master, other };
}

async function startShards(
  sim: Simulation,
  directives?: Directives,
): Promise<Masters & { readonly replica: Server }> {
  const masters = await startMasters(sim, directives);
  return { ...masters, replica: await addReplica(masters.cluster, masters.master) };
}

const keysOf = async (server: Server): Promise<string[]> =>
  ((await server.must("KEYS", "*")) as string[]).toSorted();

function untilKeys(sim: Simulation, server: Server, keys: readonly string[]): Promise<void> {
  const hasThem = async (): Promise<boolean> => Bun.deepEquals(await keysOf(server), keys.toSorted());
  return sim.until(`${server.name} has exactly ${keys.join(", ")}`, hasThem);
}

async function untilKnown(
  sim: Simulation,
  servers: readonly Server[],
  owner: Server,
  slot = SLOT,
): Promise<void> {
  for (const server of servers)
    await sim.until(`${server.name} knows that ${owner.name} owns slot ${slot}`, async () =>
      ownsSlot((await lineOf(server, owner))!, slot),
    );
}

async function migrateKeys(from: Server, to: Server, keys: readonly string[]): Promise<void> {
  await to.must("CLUSTER", "SETSLOT", SLOT, "IMPORTING", from.id);
  await from.must("CLUSTER", "SETSLOT", SLOT, "MIGRATING", to.id);
  expect(await from.call("MIGRATE", to.host, PORT, "", 0, 1000, "KEYS", ...keys)).toBe("OK");
}

async function moveKeyByKey(_sim: Simulation, from: Server, to: Server, slot: number): Promise<void> {
  await migrateKeys(from, to, [FIRST, SECOND]);
  for (const server of [to, from]) await server.must("CLUSTER", "SETSLOT", slot, "NODE", to.id);
}

async function replaceMaster(sim: Simulation, master: Server, replica: Server): Promise<void> {
  master.kill();
  await replica.must("CLUSTER", "FAILOVER", "FORCE");
  await untilPromoted(sim, replica);
}

describe.each([
  ["atomically", migrateSlot],
  ["key by key", moveKeyByKey],
])("after a slot moved %s", (_, move) => {
  scenario(
    "with async-replication, a lagging replica deletes the slot's keys when it is promoted",
    async (sim) => {
      const { cluster, master, replica, other } = await startShards(sim, { "async-replication": "yes" });
      cut(sim, [master], [replica]);
      await move(sim, master, other, SLOT);
      await untilKnown(sim, cluster.servers, other);
      expect(await other.call("DEL", FIRST)).toBe(1);
      await replaceMaster(sim, master, replica);
      await untilKeys(sim, replica, [STAYING]);

      await untilKnown(sim, [other], replica, SLOT + 1);
      await migrateKeys(other, replica, [SECOND]);
      await replica.must("CLUSTER", "SETSLOT", SLOT, "NODE", replica.id);
      expect(await keysOf(replica)).toEqual([SECOND, STAYING].toSorted());
    },
  );

  scenario(
    "a promoted replica deletes the slot's keys after loading them from an older RDB file",
    async (sim) => {
      const { cluster, master, replica, other } = await startShards(sim);
      await replica.must("SAVE");
      await move(sim, master, other, SLOT);
      await untilKnown(sim, cluster.servers, other);
      await untilKeys(sim, replica, [STAYING]);
      await replaceMaster(sim, master, replica);
      await killAndRestart(sim, replica);
      await untilKeys(sim, replica, [STAYING]);
      expect(await replica.must("CLUSTER", "NODES")).not.toContain("-<-");
    },
  );
});

scenario("a promoted replica keeps the keys of a slot that was being imported back", async (sim) => {
  const { cluster, master, replica, other } = await startShards(sim);
  // The replica drops PONG packets and receives nothing from the other nodes. It therefore learns of the
  // import only from the replication stream, and no heartbeat confirms that the slot had moved away.
  await replica.must("DEBUG", "DROP-CLUSTER-PACKET-FILTER", 1);
  const heal = cut(
    sim,
    cluster.servers.filter((server) => server !== master),
    [replica],
  );
  await migrateSlot(sim, master, other, SLOT);
  await untilKeys(sim, replica, [STAYING]);
  await migrateKeys(other, master, [FIRST]);
  await untilKeys(sim, replica, [FIRST, STAYING]);
  master.kill();
  await replica.must("DEBUG", "DROP-CLUSTER-PACKET-FILTER", -1);
  heal();
  await untilKnown(sim, [replica], other);
  await replaceMaster(sim, master, replica);
  await replica.must("SAVE");
  await killAndRestart(sim, replica);
  expect(await keysOf(replica)).toEqual([FIRST, STAYING].toSorted());
  expect(await replica.must("CLUSTER", "NODES")).toContain(`[${SLOT}-<-${other.id}]`);
});

scenario(
  "a master keeps the keys of a slot that it regained after its nodes.conf was written",
  async (sim) => {
    const { cluster, master, other } = await startMasters(sim);
    const path = `${rootOf(master.host)}/nodes.conf`;
    await migrateSlot(sim, master, other, SLOT);
    await master.must("CLUSTER", "SAVECONFIG");
    const outdated = sim.disk.readFileSync(path);
    await migrateSlot(sim, other, master, SLOT);
    await untilKnown(sim, cluster.servers, master);
    await master.must("SAVE");
    await shutDown(sim, master);
    sim.disk.rmSync(path);
    sim.disk.appendFileSync(path, outdated);
    await untilState(sim, [await start(sim, master)], "ok");
    expect(await keysOf(master)).toEqual(ALL_KEYS);
  },
);

scenario("a restarted master rejoins its shard although another master took its last slot", async (sim) => {
  const { cluster, master, replica, other } = await startShards(sim);
  await cluster.retry(master, "SET", STAYING, "value");
  await sim.sleep(CONFIG_SAVED_MS);
  await replaceMaster(sim, master, replica);
  const running = cluster.servers.filter((server) => server !== master);
  await untilKnown(sim, running, replica);
  await migrateSlot(sim, replica, other, SLOT);
  await untilKnown(sim, running, other);
  // The restarted master receives packets from its promoted replica first.
  const heal = cut(
    sim,
    running.filter((server) => server !== replica),
    [master],
  );
  await start(sim, master);
  await sim.until("the master has at most the migrated slot", async () =>
    (await lineOf(master, master))!.ranges.flat().every((slot) => slot === SLOT),
  );
  heal();
  await sim.until("the master is demoted", () => !master.isMaster);
  expect((await lineOf(master, master))!.masterId).toBe(replica.id);
  await cluster.retry(replica, "SET", STAYING, "new");
});

scenario("CLUSTER FAILOVER is refused until the replica has synchronized", async (sim) => {
  const { cluster, master } = await startMasters(sim);
  const replica = await addServer(cluster);
  await replica.must("CONFIG", "SET", "masterauth", "wrong");
  await replica.must("CLUSTER", "REPLICATE", master.id);
  expect(await replica.call("CLUSTER", "FAILOVER")).toStartWith("-ERR This replica has not synchronized");

  await replica.must("CONFIG", "SET", "masterauth", "");
  cluster.shardOf(master).push(...cluster.shards.pop()!);
  await cluster.untilHealthy();
  await replica.must("CLUSTER", "FAILOVER");
  await untilPromoted(sim, replica);
  expect(await keysOf(replica)).toEqual(ALL_KEYS);
});
