// Replica migration: a spare replica moves to an orphaned master, which is a master that has lost all its
// replicas.
import { FLAG_MIGRATE_TO } from "../bus/message.ts";
import { hasFailed, isMaster, isReplica, isSuspectedOrFailed, type ClusterNode } from "../node.ts";
import { becomeReplicaOf } from "../roles.ts";
import { type ClusterState, isRedisServer } from "../state.ts";
import type { StepContext } from "../step-context.ts";
import { isElectable } from "./in-sync/records.ts";

/** How long a master must be orphaned before a replica migrates to it. */
const ORPHAN_DELAY_MS = 5000;

/** The working replicas of each master that has any. */
type Shards = ReadonlyMap<ClusterNode, readonly ClusterNode[]>;

type DomainOf = (node: ClusterNode) => string;

/**
 * Returns the function that gives a node's failure domain: its availability-zone, or else its IP address. A
 * redis-server ignores domains, and all replicas must agree on the one that moves. So if any working replica is a
 * redis-server, all nodes count as one domain.
 */
function domainRule(state: ClusterState, shards: Shards): DomainOf {
  if ([...shards.values()].flat().some((node) => isRedisServer(state, node))) return () => "";
  return ({ clientAttributes, ip }) => clientAttributes?.availabilityZone ?? ip;
}

/**
 * Migrates this replica to an orphaned master if all of these conditions hold:
 * 1. The cluster state is ok and cluster-allow-replica-migration is enabled.
 * 2. cluster-write-acks is 0. Otherwise the current master may need this replica to accept writes.
 * 3. The orphaned master has had no working replica for at least ORPHAN_DELAY_MS.
 * 4. This replica is the best spare replica. All nodes choose the same one, so only one replica moves.
 * 5. If this replica is in the in-sync list, its master is up. Otherwise it may have the last copy of some writes.
 */
export function moveToOrphan(step: StepContext): void {
  const { state, nowMs } = step;
  const { myself, options } = state;
  if (!hasSibling(state)) return state.orphanedAtMs.clear();
  const shards = workingReplicas(state);
  const domainOf = domainRule(state, shards);
  const orphan = noteOrphans(step, shards, domainOf);
  if (orphan === undefined || !state.ok || !options.allowReplicaMigration || options.writeAcks > 0) return;
  if (nowMs - state.orphanedAtMs.get(orphan.id)! < ORPHAN_DELAY_MS) return;
  if (!state.replication.masterLinkUp && isElectable(state)) return;
  if (bestSpare(shards, orphan, options.migrationBarrier, domainOf) !== myself) return;
  step.log("notice", `Migrating to orphaned master ${orphan.id}`);
  becomeReplicaOf(step, orphan);
}

/**
 * Chooses the replica to migrate. A replica is spare if its master has other working replicas, at least `barrier`
 * of them, and the shard does not shrink to a single failure domain without it. The order of preference is: outside
 * the orphan's domain, from the master with the most replicas, the smallest id.
 */
function bestSpare(
  shards: Shards,
  orphan: ClusterNode,
  barrier: number,
  domainOf: DomainOf,
): ClusterNode | undefined {
  const spares = [...shards].flatMap(([master, replicas]) => {
    if (replicas.length <= Math.max(1, barrier)) return [];
    const isSpread = (others: readonly ClusterNode[]): boolean =>
      others.some((node) => domainOf(node) !== domainOf(master));
    return replicas
      .filter((node) => !isSpread([node]) || isSpread(replicas.filter((other) => other !== node)))
      .map((node) => ({ node, isNear: domainOf(node) === domainOf(orphan), count: replicas.length }));
  });
  const [best] = spares.toSorted(
    (a, b) => Number(a.isNear) - Number(b.isNear) || b.count - a.count || (a.node.id < b.node.id ? -1 : 1),
  );
  return best?.node;
}

/**
 * Returns true if this node is a replica and its master has another replica. Only such a node can migrate, so
 * all other nodes skip the search for orphaned masters.
 */
const hasSibling = (state: ClusterState): boolean =>
  isReplica(state.myself) && state.peers().some((node) => state.isReplicaInShard(node));

function workingReplicas(state: ClusterState): Shards {
  const shards = new Map<ClusterNode, readonly ClusterNode[]>();
  for (const node of [state.myself, ...state.peers()]) {
    const master = isReplica(node) && !isSuspectedOrFailed(node) ? state.masterOf(node) : undefined;
    if (master !== undefined) shards.set(master, [...(shards.get(master) ?? []), node]);
  }
  return shards;
}

/**
 * Updates `orphanedAtMs`.
 * @returns a working master with slots that once had replicas and now has none. All nodes return one in the same
 * failure domain, because the choice of the replica depends on that domain.
 */
function noteOrphans(
  { state, nowMs }: StepContext,
  shards: Shards,
  domainOf: DomainOf,
): ClusterNode | undefined {
  const isOrphan = (node: ClusterNode): boolean =>
    isMaster(node) &&
    node.slotCount > 0 &&
    !hasFailed(node) &&
    (node.flags & FLAG_MIGRATE_TO) !== 0 &&
    !shards.has(node);
  const orphans = state.peers().filter(isOrphan);
  state.orphanedAtMs = new Map(orphans.map(({ id }) => [id, state.orphanedAtMs.get(id) ?? nowMs]));
  const [domain] = orphans.map(domainOf).toSorted();
  return orphans.find((node) => domainOf(node) === domain);
}
