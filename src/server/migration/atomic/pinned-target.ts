// Decides whether the target of an atomic migration can store the pinned databases of the slots.
import type { Keys } from "../../../engine/keys.ts";
import { pinnedSlotOf } from "../../../engine/pinned-slots.ts";

export const cannotStoreText = (database: number): string =>
  `slot ${pinnedSlotOf(database)} has pinned database ${database}, which the target cannot store. The target and its replicas need a current slotmesh with 'cluster-pinned-databases yes'`;

/** @param highest the target's highest pinned database, or 0 */
export function pinnedTargetObstacle(
  keys: Keys,
  slots: readonly number[],
  highest: number,
): string | undefined {
  const database = keys.pinned.in(slots).find((each) => each > highest && keys.databases.size(each) > 0);
  return database === undefined ? undefined : cannotStoreText(database);
}
