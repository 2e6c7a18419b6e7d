// Slots, epochs and roles as others claim them. The rule that settles everything: of two claims to a slot, the one
// with the greater configEpoch holds; and no two masters keep the same configEpoch.
import {
  FLAG_NOADDR,
  FLAG_NOFAILOVER,
  type BusMessage,
  type Header,
  type SlotBitmap,
} from "./bus/message.ts";
import { hasNextEpoch } from "./door.ts";
import { broadcastPong } from "./gossip/heartbeats.ts";
import { noteLost, noteReplaced } from "./lost-slots.ts";
import { addFlags, dropFlags, isMaster, isReplica, setAddress, type ClusterNode } from "./node.ts";
import { senderAddress } from "./links.ts";
import { becomeReplicaOf, followMaster, followMastersMaster } from "./roles.ts";
import { adoptSlots } from "./slot-table.ts";
import { keepsKeys } from "./solo.ts";
import { checkClaims, markDeparted, openImport } from "./stale-keys.ts";
import {
  followSuccessor,
  isBeingReplaced,
  noteMemberRole,
  noteTakenSlots,
  rejoinShard,
} from "./failover/successor.ts";
import {
  bitmapsEqual,
  countSlots,
  forEachSlotBeyond,
  isSubset,
  slotRanges,
  slotsIn,
} from "./bus/slot-bitmap.ts";
import type { ClusterState, Link } from "./state.ts";
import type { Turn } from "./turn.ts";

/** Any packet of a known node: the epoch it knows, and its offset. */
export function hearHeader(turn: Turn, sender: ClusterNode, header: Header): void {
  const { state } = turn;
  if (header.currentEpoch > state.currentEpoch) {
    state.currentEpoch = header.currentEpoch;
    turn.saveSoon();
  }
  sender.replicationOffset = header.offset;
  sender.replicationOffsetAtMs = turn.nowMs;
}

/** What a heartbeat says of its sender: flags, role, slots. */
export function hearClaims(turn: Turn, sender: ClusterNode, header: Header): void {
  const { state } = turn;
  dropFlags(sender, FLAG_NOFAILOVER);
  addFlags(sender, header.flags & FLAG_NOFAILOVER);
  if (state.isLoading) return;
  // Its epoch is learned with what it claims under it: else slots it had before would win against their new owner. A replica
  // speaks with its master's epoch; only a master's is its own.
  if (header.master === null && header.configEpoch > sender.configEpoch) {
    sender.configEpoch = header.configEpoch;
    turn.saveSoon();
  }
  const isHeir = state.isOfOurShard(sender);
  hearRole(turn, sender, header);
  if (isHeir) noteMemberRole(turn, sender);
  followMastersMaster(turn, isHeir);
  const seat = state.mastersSeat(sender);
  if (seat !== undefined && !hasSlots(seat, header.slots)) {
    if (isMaster(sender)) takeClaim(turn, sender, header.configEpoch, header.slots, isHeir);
    correct(turn, sender, header);
  }
  followSuccessor(turn);
  if (!isMaster(sender)) return;
  checkClaims(turn, sender, header);
  settleCollision(turn, sender, header.configEpoch);
}

/** Whether a node has just these slots. Its next heartbeat says so with the same bitmap, mostly, so that one is kept. */
function hasSlots(node: ClusterNode, claimed: SlotBitmap): boolean {
  if (node.slots === claimed) return true;
  if (!bitmapsEqual(node.slots, claimed)) return false;
  adoptSlots(node, claimed);
  return true;
}

function hearRole(turn: Turn, sender: ClusterNode, header: Header): void {
  const { state } = turn;
  if (header.master === null) {
    if (!state.turnIntoMaster(sender)) return;
  } else {
    if (isReplica(sender) && sender.masterId === header.master) return;
    if (state.nodes.get(header.master)?.masterId === sender.id) state.heirs.set(sender.id, header.master);
    const released = state.myself.masterId === sender.id ? slotsIn(slotRanges(sender.slots)) : [];
    state.turnIntoReplica(sender, header.master);
    markDeparted(turn, released);
  }
  turn.saveSoon();
  turn.noteTopology();
}

/**
 * Takes over a master's claim to slots where it beats what we know.
 * @param claimed all slots it says it owns
 * @param isHeir it was a replica of ours so far, or of our master
 */
export function takeClaim(
  turn: Turn,
  claimant: ClusterNode,
  configEpoch: number,
  claimed: SlotBitmap,
  isHeir: boolean,
): void {
  const { state, keyspace } = turn;
  const { myself, slots } = state;
  if (claimant === myself) return;
  const mySeat = state.mastersSeat(myself);
  const withKeys: number[] = [];
  const handedOver: number[] = [];
  const lost: number[] = [];
  let changed = false;
  slots.confirmAll(claimant, claimed);
  forEachSlotBeyond(claimed, claimant.slots, (slot) => {
    const isImported = slots.importing.has(slot);
    if (isImported && !replacesSource(turn, slot, claimed)) return;
    const owner = slots.owner(slot);
    const isExpected = slots.leaving.get(slot) === claimant.id && state.isUnclaimed(slot);
    // A promoted replica wins a tie with its old master, which took the same epoch without a vote and failed before announcing it.
    const winsTie = isHeir && owner === mySeat && owner?.configEpoch === configEpoch;
    const isOutranked = owner !== undefined && owner.configEpoch >= configEpoch && !winsTie;
    if (isOutranked && !slots.isDisowned(slot) && !isExpected) return;
    slots.migrating.delete(slot);
    if (slots.leaving.delete(slot)) handedOver.push(slot);
    else if (owner === myself && keyspace.countKeysInSlot(slot) > 0) withKeys.push(slot);
    if (owner !== undefined && owner === mySeat) lost.push(slot);
    slots.assign(slot, claimant);
    if (claimant === mySeat) slots.unmarkGiven(slot);
    if (isImported || holdsStray(turn, slot, owner)) openImport(turn, slot, claimant.id);
    changed = true;
  });
  // What it has and does not claim. A packet overtaken by a newer one says nothing of the present.
  if (configEpoch >= claimant.configEpoch)
    forEachSlotBeyond(claimant.slots, claimed, (slot) => {
      if (!slots.isDisowned(slot)) turn.saveSoon();
      slots.disown(slot);
    });
  if (changed) {
    // Others' slots can be learned again after a crash; that ours are lost must not be forgotten. Of those that were being handed
    // over it is on disk that they may be.
    if (lost.length > handedOver.length) turn.saveBriefly();
    else turn.saveSoon();
    turn.noteTopology();
  }
  if (mySeat === undefined || lost.length === 0) return;
  const isWholeClaim = countSlots(claimed) === lost.length;
  settleLoss(turn, {
    claimant,
    isHeir,
    isWholeClaim,
    isLast: mySeat.slotCount === 0,
    lost,
    withKeys,
    handedOver,
  });
}

/** Slots that one claim took from this node, or from its master. */
interface Loss {
  readonly claimant: ClusterNode;
  /** The claimant was a replica in this shard. */
  readonly isHeir: boolean;
  /** The claimant claims no other slots. */
  readonly isWholeClaim: boolean;
  /** The shard's master has no slots left. */
  readonly isLast: boolean;
  readonly lost: readonly number[];
  /** The lost slots that were migrated atomically, and the others that contain keys here. */
  readonly handedOver: readonly number[];
  readonly withKeys: readonly number[];
}

/** Decides what becomes of the keys in lost slots, and which master this node replicates after the last slot. */
function settleLoss(turn: Turn, loss: Loss): void {
  const { state } = turn;
  const { myself } = state;
  const { claimant, isHeir, isWholeClaim, isLast, lost, handedOver, withKeys } = loss;
  // What an heir takes it has newer copies of. One that was given more meanwhile, unheard of, stays a master.
  const isReplaced = isHeir || (isLast && isWholeClaim);
  if (isHeir && isMaster(myself)) noteReplaced(turn);
  const wasAway = isMaster(myself) ? !state.current : !state.replication.masterLinkUp;
  const isMigration = handedOver.length === lost.length && !isHeir;
  if (isHeir || (wasAway && !isMigration) || isBeingReplaced(state))
    noteTakenSlots(turn, claimant, lost.length);
  const isUpToDate = state.current && !isReplaced && state.replacedTicks === 0;
  const kept = withKeys.filter((slot) => isUpToDate || keepsKeys(turn, slot));
  const mustStay = kept.length > 0 || (isUpToDate && holdsImported(turn));
  if (isLast && !mustStay) {
    if (isBeingReplaced(state)) rejoinShard(turn);
    else if (state.options.allowReplicaMigration || isWholeClaim) {
      turn.log(
        "notice",
        "Configuration change detected. Reconfiguring myself as a replica of " + claimant.id,
      );
      becomeReplicaOf(turn, claimant);
    }
  }
  if (isMaster(myself)) settleLost(turn, claimant, withKeys, new Set(kept));
  markDeparted(turn, lost);
  if (isMaster(myself) && handedOver.length > 0) {
    turn.do({ type: "disownSlotKeys", slots: handedOver });
    turn.do({ type: "deleteSlotKeys", slots: handedOver }); // the claimant has all of them
  }
}

/**
 * A slot being imported is settled by SETSLOT NODE alone, and only its source may be replaced meanwhile: by a replica that
 * took it over, which claims all the source had, or by any claimant once the source let go of it. redis-server 7.0
 * takes no claim at all, and so finds the slot without a living owner, and the cluster down, until it is fixed.
 */
function replacesSource({ state }: Turn, slot: number, claimed: SlotBitmap): boolean {
  const owner = state.slots.owner(slot);
  if (owner === undefined || state.slots.isDisowned(slot)) return true;
  return owner.id === state.slots.importing.get(slot) && isSubset(owner.slots, claimed);
}

/** Keys are here of a slot that was nobody's: they stay in sight, as they do at a restart. */
function holdsStray({ state, keyspace }: Turn, slot: number, owner: ClusterNode | undefined): boolean {
  if (owner !== undefined || state.slots.unverified.has(slot)) return false;
  return isMaster(state.myself) && !state.solo && keyspace.countKeysInSlot(slot) > 0;
}

/** Whether keys are here that a replica, which holds its master's alone, would lose. */
export function holdsImported({ state, keyspace }: Turn): boolean {
  for (const slot of state.slots.importing.keys()) if (keyspace.countKeysInSlot(slot) > 0) return true;
  return false;
}

/**
 * Slots that went to another and hold keys here. A node that is up to date may have the only copy: a move was closed
 * before its last key had left, or two moves met. Its keys stay, in slots that are open as importing, where redis-server
 * deletes them. One that was away is the one whose keys are out of date: they are deleted, after a moment.
 */
function settleLost(
  turn: Turn,
  claimant: ClusterNode,
  withKeys: readonly number[],
  kept: ReadonlySet<number>,
): void {
  for (const slot of kept) openImport(turn, slot, claimant.id);
  // A replica that is promoted keeps the keys only after a heartbeat without the slot (see stale-keys.ts).
  if (kept.size > 0) broadcastPong(turn, turn.state.replicasOf(turn.state.myself));
  if (withKeys.length > 0) turn.do({ type: "disownSlotKeys", slots: withKeys });
  noteLost(
    turn,
    withKeys.filter((slot) => !kept.has(slot)),
  );
}

/** A sender that claims a slot with an epoch that lost is told of one owner that won. */
function correct(turn: Turn, sender: ClusterNode, header: Header): void {
  const { state } = turn;
  if (sender.link === undefined || !sender.linkUp) return;
  const { link } = sender;
  forEachSlotBeyond(header.slots, sender.slots, (slot) => {
    const owner = state.slots.owner(slot);
    if (owner === undefined || owner.configEpoch <= header.configEpoch) return true;
    if (state.slots.isDisowned(slot)) return true;
    sendUpdate(turn, link, owner);
    return false;
  });
}

function sendUpdate(turn: Turn, link: number, owner: ClusterNode): void {
  turn.log("verbose", `Sending UPDATE about ${owner.id}: its slots are claimed with an older epoch`);
  const { id, configEpoch } = owner;
  turn.send(link, { type: "update", node: id, configEpoch, slots: turn.state.slots.claimedBy(owner) });
}

/** Somebody tells us of an owner we are not up to date with. */
export function hearUpdate(turn: Turn, body: Extract<BusMessage["body"], { type: "update" }>): void {
  const { state } = turn;
  if (state.isLoading) return;
  const node = state.nodes.get(body.node);
  if (node === undefined || node === state.myself || node.configEpoch >= body.configEpoch) return;
  const isHeir = state.isOfOurShard(node);
  if (state.turnIntoMaster(node)) turn.noteTopology();
  if (isHeir) noteMemberRole(turn, node);
  node.configEpoch = body.configEpoch;
  turn.saveSoon();
  takeClaim(turn, node, body.configEpoch, body.slots, isHeir);
  followSuccessor(turn);
}

/**
 * Two masters with one configEpoch: the one with the smaller id moves to a fresh epoch. No vote is needed, for
 * neither claims what the other has; and both orders of the same meeting come to the same end.
 */
function settleCollision(turn: Turn, sender: ClusterNode, senderEpoch: number): void {
  const { state } = turn;
  const { myself } = state;
  if (!isMaster(myself) || senderEpoch !== myself.configEpoch || sender.id <= myself.id) return;
  // Settled at a later heartbeat, then.
  if (mayBeReplaced(state)) return;
  if (state.saveFault !== undefined || !hasNextEpoch(state.currentEpoch)) return;
  turn.promise();
  state.currentEpoch++;
  myself.configEpoch = state.currentEpoch;
  turn.notes.announce = true;
  turn.log(
    "verbose",
    `configEpoch collision with node ${sender.id}. Updating my configEpoch to ${state.currentEpoch}`,
  );
}

/** True for a master that was away and has not heard from the cluster yet. A new epoch would outrank a replica that was promoted meanwhile. */
export function mayBeReplaced(state: Readonly<ClusterState>): boolean {
  return (
    !state.current && state.myself.slotCount > 0 && state.peers().some((node) => state.isOfOurShard(node))
  );
}

/** A PING that says another address than we have for the node: it moved. A link that leads both ways is still good. */
export function updateAddress(turn: Turn, sender: ClusterNode, link: Link, header: Header): boolean {
  const address = senderAddress(link, header);
  if (sender.ip === address.ip && sender.port === address.port && sender.busPort === address.busPort)
    return false;
  if (address.ip === "") return false;
  const isReached = link.id === sender.link;
  if (!isReached) turn.dropLink(sender);
  setAddress(sender, address);
  dropFlags(sender, FLAG_NOADDR);
  turn.log("notice", `Address updated for node ${sender.id}, now ${address.ip}:${address.port}`);
  turn.saveSoon();
  turn.noteTopology();
  if (!isReached) turn.openLink(sender);
  if (turn.state.masterOf(turn.state.myself) === sender) followMaster(turn);
  return true;
}
