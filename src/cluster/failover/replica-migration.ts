// Replica migration: a spare replica moves to an orphaned master, which is a master that has lost all its
// replicas.
import { FLAG_MIGRATE_TO } from "../bus/message.ts";
import { hasFailed, isMaster, isReplica, isSuspectedOrFailed, type ClusterNode } from "../node.ts";
import { becomeReplicaOf } from "../roles.ts";
import type { ClusterState } from "../state.ts";
import type { StepContext } from "../step-context.ts";

/** How long a master must be orphaned before a replica migrates to it. */
const ORPHAN_DELAY_MS = 5000;

/**
 * Migrates this replica to an orphaned master if all of these conditions hold:
 * 1. The cluster state is ok and cluster-allow-replica-migration is enabled.
 * 2. No master has more working replicas than this replica's master, and their number exceeds
 *    cluster-migration-barrier.
 * 3. This replica has the smallest id among the working replicas of the masters with that many replicas, so
 *    that only one replica moves.
 * 4. cluster-write-acks is 0. Otherwise the current master relies on this replica's data.
 * 5. The orphaned master has had no working replica for at least ORPHAN_DELAY_MS.
 */
export function moveToOrphan(step: StepContext): void {
  const { state, nowMs } = step;
  const { myself, options } = state;
  if (!hasSibling(state)) return state.orphanedAtMs.clear();
  const counts = countWorkingReplicas(state);
  const orphan = noteOrphans(step, counts);
  if (orphan === undefined || !state.ok || !options.allowReplicaMigration || options.writeAcks > 0) return;
  const most = Math.max(...counts.values());
  const master = state.masterOf(myself);
  const own = master === undefined ? 0 : (counts.get(master) ?? 0);
  if (own < 2 || own < most || own <= options.migrationBarrier) return;
  if (nowMs - state.orphanedAtMs.get(orphan.id)! < ORPHAN_DELAY_MS) return;
  for (const node of state.peers()) {
    if (!isReplica(node) || isSuspectedOrFailed(node) || node.id > myself.id) continue;
    const other = state.masterOf(node);
    if (other !== undefined && counts.get(other) === most) return;
  }
  step.log("notice", `Migrating to orphaned master ${orphan.id}`);
  becomeReplicaOf(step, orphan);
}

/**
 * Returns true if this node is a replica and its master has another replica. Only such a node can migrate, so
 * all other nodes skip the search for orphaned masters.
 */
const hasSibling = (state: ClusterState): boolean =>
  isReplica(state.myself) && state.peers().some((node) => state.isReplicaInShard(node));

/** Returns the number of working replicas of each master. */
function countWorkingReplicas(state: ClusterState): Map<ClusterNode, number> {
  const counts = new Map<ClusterNode, number>();
  for (const node of [state.myself, ...state.peers()]) {
    const master = isReplica(node) && !isSuspectedOrFailed(node) ? state.masterOf(node) : undefined;
    if (master !== undefined) counts.set(master, (counts.get(master) ?? 0) + 1);
  }
  return counts;
}

/**
 * Updates `orphanedAtMs`.
 * @returns the first working master with slots that once had replicas and now has none
 */
function noteOrphans(
  { state, nowMs }: StepContext,
  counts: Map<ClusterNode, number>,
): ClusterNode | undefined {
  const isOrphan = (node: ClusterNode): boolean =>
    isMaster(node) &&
    node.slotCount > 0 &&
    !hasFailed(node) &&
    (node.flags & FLAG_MIGRATE_TO) !== 0 &&
    !counts.has(node);
  const orphans = state.peers().filter(isOrphan);
  state.orphanedAtMs = new Map(orphans.map(({ id }) => [id, state.orphanedAtMs.get(id) ?? nowMs]));
  return orphans[0];
}
