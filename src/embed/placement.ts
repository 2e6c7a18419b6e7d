// Finds the slot of a key, and the master that owns a slot, in an embedded cluster. During a failover,
// several masters may claim the same slot. This module then picks the master with the highest configEpoch, as
// the nodes themselves eventually will.
import type { ClusterNode } from "../cluster/node.ts";
import { slotOf } from "../client/slots.ts";
import type { EmbeddedNode } from "./nodes/node.ts";

const encoder = new TextEncoder();

export function slotOfKey(key: string | Uint8Array): number {
  const bytes = typeof key === "string" ? encoder.encode(key) : key;
  return slotOf(bytes, 0, bytes.length);
}

/**
 * Returns the master that owns a slot. Each running node is asked only about its own shard: a master about
 * itself, and a replica about its master. The result may therefore be a stopped master whose replica is still
 * running.
 */
export function masterOfSlot(slot: number, nodes: readonly EmbeddedNode[]): ClusterNode | undefined {
  let found: ClusterNode | undefined;
  for (const { cluster, isRunning } of nodes) {
    if (!isRunning) continue;
    const { state } = cluster;
    const master = state.shardMasterOf(state.myself);
    if (master === undefined || state.slots.owner(slot) !== master) continue;
    if (found === undefined || master.configEpoch > found.configEpoch) found = master;
  }
  return found;
}
