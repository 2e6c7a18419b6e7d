// Handlers for the requests that change the cluster, mostly CLUSTER subcommands. Each handler validates the
// request before its first change. Error texts match Redis's where Redis has the same error.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { hasImportedKeys } from "../claims.ts";
import { takeOver, driveElection } from "../failover/election.ts";
import { inviteReplica } from "../failover/failover-invitation.ts";
import { ownRecord } from "../failover/in-sync/records.ts";
import { hasNextEpoch } from "../packet-validation.ts";
import { giveSlots, freezeSlots, releaseSlots, takeSlots } from "./ownership-transfer.ts";
import { startMeet } from "../gossip/handshake.ts";
import { endManual, startForced, startManual } from "../failover/manual-failover.ts";
import { hasNeverSynced } from "../failover/validity.ts";
import { hasFailed, isMaster, isReplica, type ClusterNode } from "../node.ts";
import {
  duplicateSlot,
  OK,
  refuse,
  truncateAtNul,
  saveFailedError,
  type Answer,
  type ClusterRequest,
} from "./request.ts";
import { claimLostSlots, finishRecovery, markUnfilled } from "./recover.ts";
import { publish } from "../bus/pubsub.ts";
import { cancelReservations, reserveEpoch } from "./reservations.ts";
import { becomeMaster, becomeReplicaOf } from "../roles.ts";
import { endSolo, isAlone } from "../solo.ts";
import { markDeparted, openImport } from "../stale-keys.ts";
import { greatestEpoch } from "../state.ts";
import type { StepContext } from "../step-context.ts";
import { awaitConfirmation } from "../unconfirmed-imports.ts";
import { endHandover, prepareHandover, sendHandoverReport } from "../handover.ts";

type Request<T extends ClusterRequest["type"]> = ClusterRequest & { readonly type: T };

export function answerRequest(step: StepContext, request: ClusterRequest): Answer {
  if (request.type === "publish") {
    publish(step, request);
    return OK;
  }
  if (request.type === "reportHandover") {
    sendHandoverReport(step, request.node, request.report);
    return OK;
  }
  if (request.type === "meet") return meet(step, request);
  if (request.type === "inviteReplica") {
    inviteReplica(step, request.node);
    return OK;
  }
  // These requests come from an atomic slot migration (see ownership-transfer.ts). They are handled before
  // the check for a save error below. The migration's target has taken the slots or not, whether or not this
  // node can save nodes.conf, so this node must be able to act on that outcome.
  if (request.type === "giveSlots") return giveSlots(step, request);
  if (request.type === "reserveEpoch") {
    const isPrepared = prepareHandover(step, request.slots, request.from);
    const answer = reserveEpoch(step, request.slots, request.from);
    return isPrepared ? answer : refuse("The handover of a pinned database is not prepared yet");
  }
  if (request.type === "cancelReservations") {
    endHandover(step, request.slots, false);
    return cancelReservations(step, request.slots, request.from);
  }
  if (request.type === "releaseSlots" && !request.isInDoubt) return releaseSlots(step, request);
  // An error reply must mean that nothing changed, so take a checkpoint to roll back to if the save fails.
  const { saveError } = step.state;
  if (saveError !== undefined) return saveFailedError(saveError);
  if (request.type !== "setSlot" || step.state.solo) step.checkpoint();
  else if (request.to !== "unreadable") step.checkpointSlot(request.slot);
  return answerChange(step, request);
}

function answerChange(
  step: StepContext,
  request: Exclude<
    ClusterRequest,
    {
      type:
        | "publish"
        | "reportHandover"
        | "meet"
        | "inviteReplica"
        | "giveSlots"
        | "reserveEpoch"
        | "cancelReservations";
    }
  >,
): Answer {
  switch (request.type) {
    case "forget":
      return forget(step, request.node);
    case "replicate":
      return replicate(step, request.node);
    case "replicateNoOne":
      if (isReplica(step.state.myself)) leaveShard(step);
      return OK;
    case "reset":
      return reset(step, request.hard);
    case "addSlots":
    case "delSlots":
      return changeSlots(step, request);
    case "flushSlots":
      return flushSlots(step);
    case "bumpEpoch":
      return bumpEpoch(step);
    case "saveConfig":
      step.saveNow();
      return OK;
    case "setConfigEpoch":
      return setConfigEpoch(step, request.epoch);
    case "setSlot":
      return setSlot(step, request);
    case "failover":
      return failover(step, request.how);
    case "claimLostSlots":
      return claimLostSlots(step, request);
    case "markUnfilled":
      return markUnfilled(step, request.ranges);
    case "finishRecovery":
      return finishRecovery(step);
    case "freezeSlots":
      return freezeSlots(step, request);
    case "releaseSlots":
      return releaseSlots(step, request);
    case "takeSlots":
      return takeSlots(step, request);
    default:
      return request satisfies never;
  }
}

/**
 * Saves a change without announcing it, so peers learn of it from the regular heartbeats. `redis-cli
 * --cluster fix` updates one node after another. An immediate announcement would reach nodes that the tool
 * has not updated yet, and those nodes would delete their keys in the slot.
 */
function saveChange(step: StepContext): void {
  step.saveNow();
  step.markTopologyChanged();
}

/**
 * Like `saveChange`, but without fsync. Used for slot changes, because a tool such as redis-cli may move
 * thousands of slots in a row. The tool sends each change to one node after another. If this node replied
 * slowly, its heartbeat could report the change to the next node before the tool does. If a power failure
 * loses the change, the nodes agree again through their heartbeats.
 */
function saveSlotChange(step: StepContext): void {
  step.saveWithoutFsync();
  step.markTopologyChanged();
}

function meet(step: StepContext, { ip, port, busPort }: Request<"meet">): Answer {
  if (!startMeet(step, ip, port, busPort)) return refuse("Too many known nodes");
  endSolo(step);
  return OK;
}

function forget(step: StepContext, id: string): Answer {
  const { state } = step;
  const node = state.nodes.get(id);
  // A tool may run CLUSTER FORGET on every node. FORGET also propagates over the cluster bus, so this node
  // may have forgotten the node before the tool's command arrives. That is not an error.
  if (node === undefined && state.isBlacklisted(id, step.nowMs)) return OK;
  if (node === undefined) return refuse(`Unknown node ${truncateAtNul(id)}`);
  if (node === state.myself) return refuse("I tried hard but I can't forget myself...");
  if (isReplica(state.myself) && state.masterOf(state.myself) === node)
    return refuse("Can't forget my master!");
  step.removeNode(node);
  state.forget(id, step.nowMs);
  step.saveNow();
  step.pending.announce = true;
  return OK;
}

function replicate(step: StepContext, id: string): Answer {
  const { state, keyspace } = step;
  const { myself } = state;
  const node = state.nodes.get(id);
  if (node === undefined) return refuse(`Unknown node ${truncateAtNul(id)}`);
  if (node === myself) return refuse("Can't replicate myself");
  if (isReplica(node)) return refuse("I can only replicate a master, not a replica.");
  if (isMaster(myself) && (myself.slotCount > 0 || !keyspace.isEmpty())) {
    return refuse("To set a master the node must be empty and without assigned slots.");
  }
  endSolo(step);
  becomeReplicaOf(step, node);
  // Announce the new role immediately. `becomeReplicaOf` normally delays the announcement, so that the peers
  // first learn who owns this node's former slots. Here this node had no slots.
  step.pending.announceLater = false;
  step.pending.announce = true;
  return OK;
}

/** Turns this replica into an empty master of a new shard. */
function leaveShard(step: StepContext): void {
  const { state } = step;
  endManual(step);
  becomeMaster(step);
  step.do({ type: "emptyKeyspace" });
  state.leaveShardId();
  state.election = { phase: "idle" };
  state.slots.clearHistory();
  state.lostSlots.clear();
}

function reset(step: StepContext, hard: boolean): Answer {
  const { state, keyspace } = step;
  const { myself, slots } = state;
  if (isMaster(myself) && !keyspace.isEmpty()) {
    return refuse("CLUSTER RESET can't be called with master nodes containing keys");
  }
  if (isReplica(myself)) leaveShard(step);
  endManual(step);
  if (ownRecord(state) !== undefined || state.status.kind === "recovering") state.leaveShardId();
  slots.migrating.clear();
  slots.importing.clear();
  slots.leaving.clear();
  slots.clearHistory();
  for (const node of state.nodes.values()) {
    slots.clear(node);
    if (node !== myself) step.removeNode(node);
  }
  state.election = { phase: "idle" };
  state.unsettledSinceMs = undefined;
  state.expectedPeers.clear();
  state.addressCheck = undefined;
  state.claimedForKeys.clear();
  state.lostSlots.clear();
  state.replacedTicks = 0;
  state.shardChange = undefined;
  if (hard) {
    state.currentEpoch = 0;
    state.lastVoteEpoch = 0;
    state.shards.clear(); // under the same ID, this node may still be a voter of other shards
    myself.configEpoch = 0;
    myself.shardId = undefined;
    state.renameNode(myself, state.randomId());
    step.log("notice", `Node hard reset, now I'm ${myself.id}`);
    state.solo = isAlone(state);
  }
  saveChange(step);
  return OK;
}

function changeSlots(step: StepContext, request: Request<"addSlots" | "delSlots">): Answer {
  const { state } = step;
  const adding = request.type === "addSlots";
  const isChosen = new Uint8Array(SLOT_COUNT);
  for (const { start, end } of request.ranges) {
    for (let slot = start; slot <= end; slot++) {
      const isOwned = state.slots.owner(slot) !== undefined;
      if (adding && isOwned) return refuse(`Slot ${slot} is already busy`);
      if (!adding && !isOwned) return refuse(`Slot ${slot} is already unassigned`);
      if (isChosen[slot] === 1) return duplicateSlot(slot);
      isChosen[slot] = 1;
    }
  }
  if (request.refusal !== undefined) return request.refusal;
  // redis-server accepts this, which leaves a replica with slots that no other node recognizes.
  if (adding && isReplica(state.myself)) return refuse("Please use ADDSLOTS only with masters.");
  for (let slot = 0; slot < SLOT_COUNT; slot++) {
    if (isChosen[slot] === 0) continue;
    state.slots.unassign(slot);
    // Whether the slot is added or deleted, there is no source left to import it from.
    state.slots.importing.delete(slot);
    if (adding) state.slots.assign(slot, state.myself);
  }
  if (adding) endSolo(step);
  saveSlotChange(step);
  return OK;
}

function flushSlots(step: StepContext): Answer {
  if (!step.keyspace.isEmpty()) return refuse("DB must be empty to perform CLUSTER FLUSHSLOTS.");
  step.state.slots.clear(step.state.myself);
  saveChange(step);
  return OK;
}

/**
 * Takes a new greatest configEpoch without a vote. Safe only if no other node claims this node's slots.
 * @returns false if this node already has the greatest epoch, or no epoch is left
 */
function bumpWithoutConsensus(step: StepContext): boolean {
  const { state } = step;
  const { myself } = state;
  const greatest = greatestEpoch(state);
  if (myself.configEpoch !== 0 && myself.configEpoch === greatest) return false;
  if (!hasNextEpoch(greatest)) return false;
  step.checkpoint();
  state.currentEpoch = greatest + 1;
  myself.configEpoch = state.currentEpoch;
  step.log("warning", `New configEpoch set to ${myself.configEpoch}`);
  saveChange(step);
  return true;
}

function bumpEpoch(step: StepContext): Answer {
  const bumped = bumpWithoutConsensus(step);
  endSolo(step);
  return { status: `${bumped ? "BUMPED" : "STILL"} ${step.state.myself.configEpoch}` };
}

function setConfigEpoch(step: StepContext, epoch: number): Answer {
  const { state } = step;
  if (state.nodes.size > 1) {
    return refuse("The user can assign a config epoch only when the node does not know any other node.");
  }
  if (state.myself.configEpoch !== 0) return refuse("Node config epoch is already non-zero");
  state.myself.configEpoch = epoch;
  state.currentEpoch = Math.max(state.currentEpoch, epoch);
  step.log("warning", `configEpoch set to ${epoch} via CLUSTER SET-CONFIG-EPOCH`);
  endSolo(step);
  saveChange(step);
  return OK;
}

// --- CLUSTER SETSLOT ---

function setSlot(step: StepContext, request: Request<"setSlot">): Answer {
  const { state } = step;
  if (isReplica(state.myself)) return refuse("Please use SETSLOT only with masters.");
  if (request.to === "unreadable") return request.refusal;
  const { slot } = request;
  switch (request.to) {
    case "stable":
      state.slots.close(slot);
      break;
    case "migrating":
    case "importing": {
      const refusal = openSlot(step, slot, request.to, request.node);
      if (refusal !== undefined) return refusal;
      break;
    }
    case "node": {
      const refusal = closeSlot(step, slot, request.node);
      if (refusal !== undefined) return refusal;
      break;
    }
    default:
      request satisfies never;
  }
  endSolo(step);
  saveSlotChange(step); // if the request also changed the epoch or the role, that change has already requested an fsync
  return OK;
}

function openSlot(
  step: StepContext,
  slot: number,
  to: "migrating" | "importing",
  id: string,
): Answer | undefined {
  const { slots, nodes, myself } = step.state;
  const isOwned = slots.owner(slot) === myself;
  if (to === "migrating" && !isOwned) return refuse(`I'm not the owner of hash slot ${slot}`);
  if (to === "importing" && isOwned) return refuse(`I'm already the owner of hash slot ${slot}`);
  const node = nodes.get(id);
  if (node === undefined) return refuse(`I don't know about node ${truncateAtNul(id)}`);
  if (isReplica(node)) return refuse("Target node is not a master");
  if (to === "migrating") slots.migrating.set(slot, id);
  else openImport(step, slot, id);
  slots.unconfirmed.delete(slot); // the new migration may return the slot to its former source
  // A power failure must not keep the deletion of the moved keys and lose the state that redirects their clients.
  if (to === "migrating" && step.keyspace.isDurable?.() === true) step.saveNow();
  return undefined;
}

/** Handles SETSLOT NODE: assigns the slot to node `id`, which ends its migration. */
function closeSlot(step: StepContext, slot: number, id: string): Answer | undefined {
  const { state, keyspace } = step;
  const { slots, myself } = state;
  const node = state.nodes.get(id);
  if (node === undefined) return refuse(`Unknown node ${truncateAtNul(id)}`);
  if (isReplica(node)) return refuse("Target node is not a master");
  const wasOwned = slots.owner(slot) === myself;
  const keys = keyspace.countKeysInSlot(slot);
  if (wasOwned && node !== myself && keys > 0) {
    return refuse(
      `Can't assign hashslot ${slot} to a different node while I still hold keys for this hash slot.`,
    );
  }
  if (keys === 0 || node !== myself) slots.migrating.delete(slot);
  slots.assign(slot, node);
  // This node still has keys in a slot that now belongs to another node. Set the slot to importing, as a
  // restart would, so that tools can find the keys. Skip a slot in `unverified`: its keys are old copies that
  // will be deleted (see ../stale-keys.ts).
  if (node !== myself && keys > 0 && !slots.importing.has(slot) && !slots.unverified.has(slot))
    openImport(step, slot, id);
  if (wasOwned) markDeparted(step, [slot]);
  if (node === myself && slots.importing.has(slot)) takeImported(step, slot);
  else if (wasOwned && node !== myself) replicateIfSlotless(step, node);
  return undefined;
}

/** Completes an import. The new epoch makes this node's claim beat the former owner's on every node. */
function takeImported(step: StepContext, slot: number): void {
  bumpWithoutConsensus(step);
  awaitConfirmation(step, slot, step.state.slots.importing.get(slot)!);
  step.state.slots.importing.delete(slot);
  step.pending.announce = true;
}

/**
 * Makes a master that has lost its last slot a replica of the slot's new owner, unless it has keys in
 * importing slots.
 */
function replicateIfSlotless(step: StepContext, node: ClusterNode): void {
  const { state } = step;
  if (state.myself.slotCount > 0 || !state.options.allowReplicaMigration || hasImportedKeys(step)) return;
  step.log(
    "notice",
    `Configuration change detected: the last slot of this node has migrated. Reconfiguring myself as a replica of ${node.id}`,
  );
  step.checkpoint();
  becomeReplicaOf(step, node);
}

// --- CLUSTER FAILOVER ---

function failover(step: StepContext, how: "normal" | "force" | "takeover"): Answer {
  const { state } = step;
  const { myself } = state;
  if (isMaster(myself)) return refuse("You should send CLUSTER FAILOVER to a replica");
  const master = state.masterOf(myself);
  if (master === undefined) return refuse("I'm a replica but my master is unknown to me");
  if ((hasFailed(master) || !master.linkUp) && how === "normal") {
    return refuse("Master is down or failed, please use CLUSTER FAILOVER FORCE");
  }
  if (how === "normal" && hasNeverSynced(state) && state.replication.offset === 0) {
    return refuse(
      "This replica has not synchronized with its master yet, retry when master_link_status is up",
    );
  }
  if (how === "takeover") {
    step.log("notice", "CLUSTER FAILOVER TAKEOVER: becoming master without an election");
    bumpWithoutConsensus(step);
    takeOver(step, master);
    return OK;
  }
  if (how === "force") startForced(step);
  else startManual(step);
  driveElection(step);
  return OK;
}
