// Refuses the CLUSTER requests that would separate a pinned database from its slot. An empty database hinders nothing.
import type { ClusterRequest } from "../../cluster/requests/request.ts";
import type { ClusterState } from "../../cluster/state.ts";
import type { Keys } from "../../engine/keys.ts";
import { pinnedSlotOf } from "../../engine/pinned-slots.ts";

/** Returns the reason to refuse the request, if there is one. */
export function pinnedRequestObstacle(
  keys: Keys,
  { myself, slots }: Readonly<ClusterState>,
  request: ClusterRequest,
): string | undefined {
  if (request.type !== "setSlot" && request.type !== "delSlots") return undefined;
  const givesUp = (slot: number): boolean => {
    if (request.type !== "setSlot")
      return request.ranges.some(({ start, end }) => start <= slot && slot <= end);
    const leaves = request.to === "migrating" || (request.to === "node" && request.node !== myself.id);
    return leaves && request.slot === slot;
  };
  for (let database = 1; database <= keys.pinned.highest; database++) {
    const slot = pinnedSlotOf(database)!;
    if (givesUp(slot) && slots.owner(slot) === myself && keys.pinned.hasContent(database))
      return `Slot ${slot} has pinned database ${database}, which only an atomic migration can move. Use slotmesh rebalance --database or CLUSTER MIGRATESLOTS`;
  }
  return undefined;
}
