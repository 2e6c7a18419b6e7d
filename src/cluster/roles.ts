// Changes this node's own role: becoming a replica, switching to another master, and promotion to master.
import { forEachSlot, slotRanges, slotsIn } from "../base/slot-bitmap.ts";
import { endManual } from "./failover/manual-failover.ts";
import { ownRecord } from "./failover/in-sync/records.ts";
import { broadcastPong } from "./gossip/heartbeats.ts";
import { type ClusterNode, isMaster, isReplica } from "./node.ts";
import { portOf } from "./options.ts";
import { markDeparted, markMovedSlotsUnverified } from "./stale-keys.ts";
import { NOTHING_REPLICATED } from "./state.ts";
import { SERVING } from "./state/in-sync.ts";
import type { StepContext } from "./step-context.ts";

/**
 * Makes this node a replica of `master`, and drops this node's slots and open migrations. The new role is
 * announced after a delay, so that the peers first learn who now owns this node's former slots. Otherwise a
 * peer would see the slots as unassigned and reply CLUSTERDOWN to its clients.
 * @param isPromotedReplica true if `master` has replaced this node or this node's master in a failover. This
 * node then has an earlier version of the same data set.
 */
export function becomeReplicaOf(step: StepContext, master: ClusterNode, isPromotedReplica = false): void {
  const { state } = step;
  endManual(step); // resumes writes if this master was paused for a manual failover
  state.status = SERVING;
  state.campaign = state.term = undefined;
  state.election = { phase: "idle" }; // any votes were for replacing the previous master
  const shardMaster = state.shardMasterOf(state.myself);
  const formerSlots = shardMaster === undefined ? [] : slotsIn(slotRanges(shardMaster.slots));
  // A node that has missed a failover keeps its position too. It may have the last copy of some writes.
  const record = ownRecord(state);
  const isSameShard = formerSlots.length === 0 && state.areInOneShard(master, state.myself);
  const sharesHistory =
    isPromotedReplica || record?.master === master.id || (isSameShard && record !== undefined);
  // Imported keys stay in this node's data until a full sync replaces them. The new master may never have owned them.
  const { importing, replicatedImports } = state.slots;
  for (const slot of [...importing.keys(), ...replicatedImports.keys()])
    replicatedImports.set(slot, "partial");
  // A replica's only migrating slots are those that a recovery has not filled. They stay so after a failover.
  if (!isPromotedReplica || !isReplica(state.myself)) state.slots.migrating.clear();
  state.setReplicaRole(state.myself, master.id);
  state.slots.importing.clear();
  state.slots.leaving.clear();
  state.lostSlots.clear();
  state.replacedTicks = 0;
  state.shardChange = undefined;
  forEachSlot(master.slots, (slot) => void state.slots.unmarkDeparted(slot));
  markMovedSlotsUnverified(step);
  markDeparted(step, formerSlots);
  // Data of another shard must not let this replica start a failover before its first sync.
  if (!sharesHistory) state.replication = NOTHING_REPLICATED;
  step.replicationTarget = undefined;
  replicateFromMaster(step, sharesHistory);
  step.saveNow();
  step.markTopologyChanged();
  step.pending.announceLater = true;
  if (sharesHistory) broadcastPong(step, [master]); // the master lists only nodes that it knows as its replicas
}

/**
 * Starts replicating from this node's master once its address is known, and again whenever the address
 * changes.
 */
export function replicateFromMaster(step: StepContext, sharesHistory = true): void {
  const { state } = step;
  const { myself } = state;
  const master = isMaster(myself) ? undefined : state.masterOf(myself);
  if (master === undefined || master.ip === "" || master.port === 0) return;
  const port = portOf(state.options, master, state.options.replicatesOverTls);
  const target = `${master.id} ${master.ip} ${port}`;
  if (step.replicationTarget === target) return;
  step.replicationTarget = target;
  step.do({ type: "replicateFrom", node: master.id, ip: master.ip, port, sharesHistory });
}

/** Makes this node a master. The caller assigns its slots. */
export function becomeMaster(step: StepContext): void {
  const { state } = step;
  if (!state.setMasterRole(state.myself)) return;
  step.replicationTarget = undefined;
  state.shardChange = undefined;
  step.do({ type: "promote" });
  step.saveNow();
  step.markTopologyChanged();
  step.pending.announce = true;
}
