// Replica migration: a spare replica moves to a master that has lost all of its own.
import { FLAG_MIGRATE_TO } from "../bus/message.ts";
import { hasFailed, isMaster, isReplica, isSuspectedOrFailed, type ClusterNode } from "../node.ts";
import { becomeReplicaOf } from "../roles.ts";
import type { ClusterState } from "../state.ts";
import type { Turn } from "../turn.ts";

/** How long a master must be without a replica before one moves to it. */
const ORPHAN_DELAY_MS = 5000;

/**
 * Moves this replica to a master that lost all of its own, when
 * 1. the cluster is well and the configuration allows it,
 * 2. our master has the most working replicas, and keeps more than the migration barrier asks for,
 * 3. we have the smallest id among the working replicas of such masters, so that one moves and not all,
 * 4. no master counts on what its replicas hold (cluster-write-acks).
 */
export function moveToOrphan(turn: Turn): void {
  const { state, nowMs } = turn;
  const { myself, options } = state;
  if (!hasSibling(state)) return state.orphanedAtMs.clear();
  const counts = countWorkingReplicas(state);
  const orphan = noteOrphans(turn, counts);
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
  turn.log("notice", `Migrating to orphaned master ${orphan.id}`);
  becomeReplicaOf(turn, orphan);
}

/** Only a replica that has a sibling may move, so no other node looks for orphans. */
const hasSibling = (state: ClusterState): boolean =>
  isReplica(state.myself) && state.peers().some((node) => state.isOfOurShard(node));

/** Working replicas of every master. */
function countWorkingReplicas(state: ClusterState): Map<ClusterNode, number> {
  const counts = new Map<ClusterNode, number>();
  for (const node of [state.myself, ...state.peers()]) {
    const master = isReplica(node) && !isSuspectedOrFailed(node) ? state.masterOf(node) : undefined;
    if (master !== undefined) counts.set(master, (counts.get(master) ?? 0) + 1);
  }
  return counts;
}

/** Keeps `orphanedAtMs`. @returns the first working master with slots that had replicas and has none */
function noteOrphans({ state, nowMs }: Turn, counts: Map<ClusterNode, number>): ClusterNode | undefined {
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
