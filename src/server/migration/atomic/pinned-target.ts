// Decides whether the target of an atomic migration can store the pinned databases of the slots.
import type { ClusterState } from "../../../cluster/state.ts";
import type { Keys } from "../../../engine/keys.ts";
import { pinnedSlotOf } from "../../../engine/pinned-slots.ts";

export const cannotStoreText = (database: number): string =>
  `slot ${pinnedSlotOf(database)} has pinned database ${database}, which the target cannot store. The target and its replicas need slotmesh with 'cluster-pinned-databases yes'`;

/** @param highest the target's highest pinned database, or 0 */
export function pinnedTargetObstacle(
  keys: Keys,
  slots: readonly number[],
  highest: number,
): string | undefined {
  const database = keys.pinned.in(slots).find((each) => each > highest && keys.databases.size(each) > 0);
  return database === undefined ? undefined : cannotStoreText(database);
}

/**
 * Target: returns the reason to refuse an import that would overwrite a pinned database, which this node has kept
 * after its slot was reassigned by force. The keys of a departed slot are only stale (cluster/stale-keys.ts).
 */
export function keptDatabaseObstacle(
  keys: Keys,
  { slots: { departed } }: Readonly<ClusterState>,
  slots: readonly number[],
): string | undefined {
  const database = keys.pinned
    .in(slots)
    .find((each) => keys.databases.size(each) > 0 && !departed.has(pinnedSlotOf(each)!));
  if (database === undefined) return undefined;
  return `ERR the target has keys of pinned database ${database}, which may be the only copy. Run slotmesh doctor. If the keys are obsolete, send CLUSTER FLUSHSLOT ${pinnedSlotOf(database)} to the target`;
}
