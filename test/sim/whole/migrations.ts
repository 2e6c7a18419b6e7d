// Moves slots between simulated servers with the commands that redis-cli and `slotmesh rebalance` use.
import type { Plain } from "../../support/resp.ts";
import type { Cluster } from "./cluster.ts";
import { PORT } from "./connection.ts";
import type { Server } from "./server.ts";

const MIGRATE_TIMEOUT_MS = 1500;

/** Starts an atomic migration. Returns the source's reply. */
export function beginAtomicMigration(
  source: Server,
  target: Server,
  from: number,
  to = from,
): Promise<Plain> {
  return source.call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", from, to, "NODE", target.id);
}

/** Returns the states of a server's atomic migrations; undefined if the server does not reply. */
export async function migrationStates(server: Server): Promise<string[] | undefined> {
  const jobs = await server.call("CLUSTER", "GETSLOTMIGRATIONS");
  if (!Array.isArray(jobs)) return undefined;
  return jobs.map((fields: string[]) => fields[fields.indexOf("state") + 1]!);
}

export const isFinished = (state: string): boolean => ["success", "failed", "cancelled"].includes(state);

/**
 * Moves a slot key by key. Rejects at the first error, and may leave the slot open.
 * @param savesOwnership true to send CLUSTER SAVECONFIG to the target together with SETSLOT NODE
 */
export async function migrateKeyByKey(
  cluster: Cluster,
  source: Server,
  target: Server,
  slot: number,
  savesOwnership = false,
): Promise<void> {
  await target.must("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id);
  await source.must("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id);
  await moveKeys(cluster, source, target, slot);
  const assign = (server: Server): Promise<Plain> =>
    server.must("CLUSTER", "SETSLOT", slot, "NODE", target.id);
  await Promise.all([assign(target), savesOwnership && target.must("CLUSTER", "SAVECONFIG")]);
  await assign(source);
}

async function moveKeys({ sim }: Cluster, source: Server, target: Server, slot: number): Promise<void> {
  for (;;) {
    const keys = (await source.must("CLUSTER", "GETKEYSINSLOT", slot, sim.random.between(1, 10))) as string[];
    if (keys.length === 0) return;
    await source.must("MIGRATE", target.host, PORT, "", 0, MIGRATE_TIMEOUT_MS, "REPLACE", "KEYS", ...keys);
    await sim.sleep(sim.random.below(30));
  }
}

/**
 * Repairs a slot after an interrupted key-by-key migration, as `redis-cli --cluster fix` does: moves the keys
 * of all other masters to the owner and closes the slot. The masters must agree on the owner.
 */
export async function repairSlot(cluster: Cluster, slot: number): Promise<void> {
  const owner = await cluster.ownerOf(slot);
  if (owner === undefined) throw new Error(`slot ${slot} does not have exactly one owner`);
  await owner.must("CLUSTER", "SETSLOT", slot, "STABLE");
  for (const master of cluster.servers.filter((server) => server.isMaster && server !== owner)) {
    await master.must("CLUSTER", "SETSLOT", slot, "IMPORTING", owner.id);
    await moveKeys(cluster, master, owner, slot);
    await master.must("CLUSTER", "SETSLOT", slot, "STABLE");
  }
}
