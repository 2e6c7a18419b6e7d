// Handlers for the requests that change the cluster, mostly CLUSTER subcommands. Each handler validates the
// request before its first change. Error texts match Redis's where Redis has the same error.
import { unfence } from "../failover/heirs/withholding.ts";
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { holdsImported } from "../claims.ts";
import { takeOver, driveElection } from "../failover/election.ts";
import { hasNextEpoch } from "../door.ts";
import { giveSlots, holdSlots, releaseSlots, takeSlots } from "./handover.ts";
import { introduceOurselves } from "../gossip/handshake.ts";
import { endManual, hasNeverSynced, startForced, startManual } from "../failover/manual-failover.ts";
import { hasFailed, isMaster, isReplica, type ClusterNode } from "../node.ts";
import { chosenTwice, OK, refuse, shown, unsaved, type Answer, type ClusterRequest } from "./request.ts";
import { publish } from "../bus/publications.ts";
import { forgoEpoch, greatestEpoch, reserveEpoch } from "./reservations.ts";
import { becomeMaster, becomeReplicaOf } from "../roles.ts";
import { endSolo, isAlone } from "../solo.ts";
import { markDeparted, openImport } from "../stale-keys.ts";
import type { Turn } from "../turn.ts";

type Request<T extends ClusterRequest["type"]> = ClusterRequest & { readonly type: T };

export function answerRequest(turn: Turn, request: ClusterRequest): Answer {
  if (request.type === "publish") {
    publish(turn, request);
    return OK;
  }
  if (request.type === "meet") return meet(turn, request);
  // These requests, from atomic slot migration, are handled even if nodes.conf cannot be saved: the target's
  // outcome is final either way.
  if (request.type === "giveSlots") return giveSlots(turn, request);
  if (request.type === "reserveEpoch") return reserveEpoch(turn, request.slots, request.from);
  if (request.type === "forgoEpoch") return forgoEpoch(turn, request.slots, request.from);
  if (request.type === "releaseSlots" && !request.isDoubtful) return releaseSlots(turn, request);
  // An error reply must mean that nothing changed, so take a checkpoint to roll back to if the save fails.
  const { saveFault } = turn.state;
  if (saveFault !== undefined) return unsaved(saveFault);
  if (request.type !== "setSlot" || turn.state.solo) turn.beginVenture();
  else if (request.to !== "unreadable") turn.beginSlotVenture(request.slot);
  return answerChange(turn, request);
}

function answerChange(
  turn: Turn,
  request: Exclude<
    ClusterRequest,
    { type: "publish" | "meet" | "giveSlots" | "reserveEpoch" | "forgoEpoch" }
  >,
): Answer {
  switch (request.type) {
    case "forget":
      return forget(turn, request.node);
    case "replicate":
      return replicate(turn, request.node);
    case "reset":
      return reset(turn, request.hard);
    case "addSlots":
    case "delSlots":
      return changeSlots(turn, request);
    case "flushSlots":
      return flushSlots(turn);
    case "bumpEpoch":
      return bumpEpoch(turn);
    case "saveConfig":
      turn.saveNow();
      return OK;
    case "setConfigEpoch":
      return setConfigEpoch(turn, request.epoch);
    case "setSlot":
      return setSlot(turn, request);
    case "failover":
      return failover(turn, request.how);
    case "holdSlots":
      return holdSlots(turn, request);
    case "releaseSlots":
      return releaseSlots(turn, request);
    case "takeSlots":
      return takeSlots(turn, request);
    default:
      return request satisfies never;
  }
}

/**
 * Saves a change without announcing it, so peers learn of it from the regular heartbeats. `redis-cli
 * --cluster fix` updates one node after another, and an immediate announcement would make the nodes not yet
 * updated delete their keys in the slot.
 */
function changed(turn: Turn): void {
  turn.saveNow();
  turn.noteTopology();
}

/**
 * Like `saveChange`, but without fsync, for slot changes. Thousands of slots may move in a row, and a slow
 * reply would let a heartbeat reach the next node before the tool's next command. The cluster converges again
 * if a power failure loses the change.
 */
function changedSlots(turn: Turn): void {
  turn.saveBriefly();
  turn.noteTopology();
}

function meet(turn: Turn, { ip, port, busPort }: Request<"meet">): Answer {
  if (!introduceOurselves(turn, ip, port, busPort)) return refuse("Too many known nodes");
  endSolo(turn);
  return OK;
}

function forget(turn: Turn, id: string): Answer {
  const { state } = turn;
  const node = state.nodes.get(id);
  // FORGET propagates over the bus, so it may arrive before the command from a tool that runs it on every
  // node.
  if (node === undefined && state.isBlacklisted(id, turn.nowMs)) return OK;
  if (node === undefined) return refuse(`Unknown node ${shown(id)}`);
  if (node === state.myself) return refuse("I tried hard but I can't forget myself...");
  if (isReplica(state.myself) && state.masterOf(state.myself) === node)
    return refuse("Can't forget my master!");
  turn.removeNode(node);
  state.forget(id, turn.nowMs);
  turn.saveNow();
  turn.notes.announce = true;
  return OK;
}

function replicate(turn: Turn, id: string): Answer {
  const { state, keyspace } = turn;
  const { myself } = state;
  const node = state.nodes.get(id);
  if (node === undefined) return refuse(`Unknown node ${shown(id)}`);
  if (node === myself) return refuse("Can't replicate myself");
  if (isReplica(node)) return refuse("I can only replicate a master, not a replica.");
  if (isMaster(myself) && (myself.slotCount > 0 || !keyspace.isEmpty())) {
    return refuse("To set a master the node must be empty and without assigned slots.");
  }
  endSolo(turn);
  unfence(turn);
  becomeReplicaOf(turn, node);
  // Announce immediately: this node lost no slots, so there is no other claim to wait for.
  turn.notes.announceLater = false;
  turn.notes.announce = true;
  return OK;
}

function reset(turn: Turn, hard: boolean): Answer {
  const { state, keyspace } = turn;
  const { myself, slots } = state;
  if (isMaster(myself) && !keyspace.isEmpty()) {
    return refuse("CLUSTER RESET can't be called with master nodes containing keys");
  }
  unfence(turn);
  if (isReplica(myself)) {
    becomeMaster(turn);
    turn.do({ type: "emptyKeyspace" });
  }
  endManual(turn);
  slots.migrating.clear();
  slots.importing.clear();
  slots.leaving.clear();
  slots.clearHistory();
  for (const node of state.nodes.values()) {
    slots.clear(node);
    if (node !== myself) turn.removeNode(node);
  }
  state.election = { phase: "idle" };
  state.unsettledSinceMs = undefined;
  state.expectedPeers.clear();
  state.claimedForKeys.clear();
  state.lostSlots.clear();
  state.replacedTicks = 0;
  state.shardChange = undefined;
  if (hard) {
    state.currentEpoch = 0;
    state.lastVoteEpoch = 0;
    myself.configEpoch = 0;
    state.renameNode(myself, state.randomId());
    turn.log("notice", `Node hard reset, now I'm ${myself.id}`);
    state.solo = isAlone(state);
  }
  changed(turn);
  return OK;
}

function changeSlots(turn: Turn, request: Request<"addSlots" | "delSlots">): Answer {
  const { state } = turn;
  const adding = request.type === "addSlots";
  const isChosen = new Uint8Array(SLOT_COUNT);
  for (const { start, end } of request.ranges) {
    for (let slot = start; slot <= end; slot++) {
      const isOwned = state.slots.owner(slot) !== undefined;
      if (adding && isOwned) return refuse(`Slot ${slot} is already busy`);
      if (!adding && !isOwned) return refuse(`Slot ${slot} is already unassigned`);
      if (isChosen[slot] === 1) return chosenTwice(slot);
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
  if (adding) endSolo(turn);
  changedSlots(turn);
  return OK;
}

function flushSlots(turn: Turn): Answer {
  if (!turn.keyspace.isEmpty()) return refuse("DB must be empty to perform CLUSTER FLUSHSLOTS.");
  turn.state.slots.clear(turn.state.myself);
  changed(turn);
  return OK;
}

/**
 * Takes a new greatest configEpoch without a vote. Safe only if no other node claims this node's slots.
 * @returns false if this node already has the greatest epoch, or no epoch is left
 */
function bumpWithoutConsensus(turn: Turn): boolean {
  const { state } = turn;
  const { myself } = state;
  const greatest = greatestEpoch(state);
  if (myself.configEpoch !== 0 && myself.configEpoch === greatest) return false;
  if (!hasNextEpoch(greatest)) return false;
  turn.beginVenture();
  state.currentEpoch = greatest + 1;
  myself.configEpoch = state.currentEpoch;
  turn.log("warning", `New configEpoch set to ${myself.configEpoch}`);
  changed(turn);
  return true;
}

function bumpEpoch(turn: Turn): Answer {
  const bumped = bumpWithoutConsensus(turn);
  endSolo(turn);
  return { status: `${bumped ? "BUMPED" : "STILL"} ${turn.state.myself.configEpoch}` };
}

function setConfigEpoch(turn: Turn, epoch: number): Answer {
  const { state } = turn;
  if (state.nodes.size > 1) {
    return refuse("The user can assign a config epoch only when the node does not know any other node.");
  }
  if (state.myself.configEpoch !== 0) return refuse("Node config epoch is already non-zero");
  state.myself.configEpoch = epoch;
  state.currentEpoch = Math.max(state.currentEpoch, epoch);
  turn.log("warning", `configEpoch set to ${epoch} via CLUSTER SET-CONFIG-EPOCH`);
  endSolo(turn);
  changed(turn);
  return OK;
}

// --- CLUSTER SETSLOT ---------------------------------------------------------------------------------------

function setSlot(turn: Turn, request: Request<"setSlot">): Answer {
  const { state } = turn;
  if (isReplica(state.myself)) return refuse("Please use SETSLOT only with masters.");
  if (request.to === "unreadable") return request.refusal;
  const { slot } = request;
  switch (request.to) {
    case "stable":
      state.slots.close(slot);
      break;
    case "migrating":
    case "importing": {
      const refusal = openSlot(turn, slot, request.to, request.node);
      if (refusal !== undefined) return refusal;
      break;
    }
    case "node": {
      const refusal = closeSlot(turn, slot, request.node);
      if (refusal !== undefined) return refusal;
      break;
    }
    default:
      request satisfies never;
  }
  endSolo(turn);
  changedSlots(turn); // a new epoch or role, if any, has already requested an fsync
  return OK;
}

function openSlot(turn: Turn, slot: number, to: "migrating" | "importing", id: string): Answer | undefined {
  const { slots, nodes, myself } = turn.state;
  const isOurs = slots.owner(slot) === myself;
  if (to === "migrating" && !isOurs) return refuse(`I'm not the owner of hash slot ${slot}`);
  if (to === "importing" && isOurs) return refuse(`I'm already the owner of hash slot ${slot}`);
  const node = nodes.get(id);
  if (node === undefined) return refuse(`I don't know about node ${shown(id)}`);
  if (isReplica(node)) return refuse("Target node is not a master");
  if (to === "migrating") slots.migrating.set(slot, id);
  else openImport(turn, slot, id);
  return undefined;
}

/** Handles SETSLOT NODE: assigns the slot to node `id`, which ends its migration. */
function closeSlot(turn: Turn, slot: number, id: string): Answer | undefined {
  const { state, keyspace } = turn;
  const { slots, myself } = state;
  const node = state.nodes.get(id);
  if (node === undefined) return refuse(`Unknown node ${shown(id)}`);
  if (isReplica(node)) return refuse("Target node is not a master");
  const wasOurs = slots.owner(slot) === myself;
  const keys = keyspace.countKeysInSlot(slot);
  if (wasOurs && node !== myself && keys > 0) {
    return refuse(
      `Can't assign hashslot ${slot} to a different node while I still hold keys for this hash slot.`,
    );
  }
  if (keys === 0 || node !== myself) slots.migrating.delete(slot);
  slots.assign(slot, node);
  // Keys remain in another node's slot. Set it to importing, as at a restart, so that the keys can be found.
  if (node !== myself && keys > 0 && !slots.importing.has(slot) && !slots.unverified.has(slot))
    openImport(turn, slot, id);
  if (wasOurs) markDeparted(turn, [slot]);
  if (node === myself && slots.importing.has(slot)) takeImported(turn, slot);
  else if (wasOurs && node !== myself) followIfSlotless(turn, node);
  return undefined;
}

/** Completes an import. The new epoch makes this node's claim beat the former owner's on every node. */
function takeImported(turn: Turn, slot: number): void {
  bumpWithoutConsensus(turn);
  turn.state.slots.importing.delete(slot);
  turn.notes.announce = true;
}

/**
 * Makes a master that has lost its last slot a replica of the slot's new owner, unless it has keys in
 * importing slots.
 */
function followIfSlotless(turn: Turn, node: ClusterNode): void {
  const { state } = turn;
  if (state.myself.slotCount > 0 || !state.options.allowReplicaMigration || holdsImported(turn)) return;
  turn.log(
    "notice",
    `Configuration change detected: lost my last slot during slot migration. Reconfiguring myself as a replica of ${node.id}`,
  );
  turn.beginVenture();
  becomeReplicaOf(turn, node);
}

// --- CLUSTER FAILOVER --------------------------------------------------------------------------------------

function failover(turn: Turn, how: "normal" | "force" | "takeover"): Answer {
  const { state } = turn;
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
    turn.log("notice", "Taking over the master (user request).");
    bumpWithoutConsensus(turn);
    unfence(turn);
    takeOver(turn, myself.configEpoch);
    return OK;
  }
  if (how === "force") startForced(turn);
  else startManual(turn);
  driveElection(turn);
  return OK;
}
