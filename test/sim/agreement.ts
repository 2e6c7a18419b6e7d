// Compares the cluster states of running nodes. Both cluster simulators use it to detect convergence.
import { bitmapsEqual } from "../../src/base/slot-bitmap.ts";
import {
  FLAG_FAIL,
  FLAG_HANDSHAKE,
  FLAG_MASTER,
  FLAG_NOADDR,
  FLAG_PFAIL,
  FLAG_REPLICA,
} from "../../src/cluster/bus/message.ts";
import type { ClusterNode } from "../../src/cluster/node.ts";
import type { ClusterState } from "../../src/cluster/state.ts";

const SLOT_COUNT = 16_384;
const SHARED_FLAGS = FLAG_MASTER | FLAG_REPLICA | FLAG_PFAIL | FLAG_FAIL | FLAG_HANDSHAKE | FLAG_NOADDR;

/** Returns true if two views of one node agree on its flags, master and slots. */
function isSameView(a: ClusterNode, b: ClusterNode): boolean {
  return (
    ((a.flags ^ b.flags) & SHARED_FLAGS) === 0 &&
    a.masterId === b.masterId &&
    a.slotCount === b.slotCount &&
    bitmapsEqual(a.slots, b.slots)
  );
}

/**
 * Returns a description of the first difference between the running nodes' views (members, roles or slot
 * owners), or of a node that sees the cluster as down. Returns undefined if the cluster has converged.
 */
export function findDisagreement(
  running: readonly { readonly name: string; readonly state: Readonly<ClusterState> }[],
): string | undefined {
  // Checked first, because the comparison below is slow in large clusters.
  const unhealthy = running.find(({ state }) => !state.ok && state.slots.assigned === SLOT_COUNT);
  if (unhealthy !== undefined) return `${unhealthy.name} reports cluster_state:fail`;
  const names = new Map(running.map(({ name, state }) => [state.myself.id, name]));
  const [first] = running;
  for (const { name, state } of running) {
    let seenCount = 0;
    for (const seen of state.nodes.values()) {
      if (names.has(seen.id)) seenCount++;
      else if (seen.slotCount > 0) return `${name} still assigns slots to ${seen.id}, which is down`;
    }
    if (seenCount !== running.length) return `${name} knows only ${seenCount} of the running nodes`;
    for (const [id, seenName] of names)
      if (!isSameView(state.nodes.get(id)!, first!.state.nodes.get(id)!))
        return `${name} and ${first!.name} disagree about ${seenName}`;
  }
  return undefined;
}
