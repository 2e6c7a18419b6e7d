// Applies the slots, epochs and roles that other nodes announce in heartbeats and UPDATE messages. A master's
// "claim" is the set of slots that it announces as its own, together with its configEpoch. That master is the
// "claimant". Two rules resolve conflicts: the claim with the greater configEpoch wins a slot, and no two
// masters keep the same configEpoch.
//
// A master is "up to date" (`state.isCurrent`) if it has been in contact with a majority of the masters for
// long enough to learn of any failover. `step` is the context of the event being handled (see
// step-context.ts).
import {
  bitmapsEqual,
  countSlots,
  forEachSlotNotIn,
  isSubset,
  type SlotBitmap,
  slotRanges,
  slotsIn,
} from "../base/slot-bitmap.ts";
import { pinnedDatabaseOf } from "../engine/pinned-slots.ts";
import { FLAG_NOADDR, FLAG_NOFAILOVER, type BusMessage, type Header } from "./bus/message.ts";
import {
  replicateSuccessor,
  isBeingReplaced,
  noteMemberRole,
  noteTakenSlots,
  rejoinShard,
  replicateFromGrandmaster,
  replicateUnnoticedSuccessor,
} from "./failover/successor.ts";
import { challenge } from "./failover/in-sync/list-changes.ts";
import { isUnelectedClaim, ownRecord, releaseForeignShard } from "./failover/in-sync/records.ts";
import { restoreForgottenRole } from "./failover/in-sync/recovery.ts";
import { postponeDemotion, resumeDemotions } from "./gossip/demotions.ts";
import { broadcastPong } from "./gossip/heartbeats.ts";
import { RESTART_DELAY_MS } from "./health.ts";
import { senderAddress, openLink } from "./links.ts";
import { noteLost, noteReplaced } from "./lost-slots.ts";
import { addFlags, dropFlags, isMaster, isReplica, setAddress, type ClusterNode } from "./node.ts";
import { hasNextEpoch } from "./packet-validation.ts";
import { becomeReplicaOf, replicateFromMaster } from "./roles.ts";
import { adoptSlots, UNFILLED } from "./slot-table.ts";
import { keepsKeys } from "./solo.ts";
import { checkClaims, markDeparted, openImport } from "./stale-keys.ts";
import { type ClusterState, isFailingOver } from "./state.ts";
import type { Link } from "./state/link.ts";
import type { StepContext } from "./step-context.ts";
import { adoptClosedImports, isTakenBack, masterReopens, noteConfirmations } from "./unconfirmed-imports.ts";

/** Applies the currentEpoch and replication offset from any packet of a known node. */
export function applyHeader(step: StepContext, sender: ClusterNode, header: Header): void {
  const { state } = step;
  if (header.currentEpoch > state.currentEpoch) {
    state.currentEpoch = header.currentEpoch;
    step.saveSoon();
  }
  sender.replicationOffset = header.offset;
  sender.replicationOffsetAtMs = step.nowMs;
}

/** Applies the flags, role and slots that a heartbeat reports for its sender. */
export function applyClaims(step: StepContext, sender: ClusterNode, header: Header): void {
  const { state } = step;
  dropFlags(sender, FLAG_NOFAILOVER);
  addFlags(sender, header.flags & FLAG_NOFAILOVER);
  if (state.isLoading) return;
  restoreForgottenRole(step, header);
  if (postponeDemotion(step, sender, header)) return;
  if (header.master === null) adoptClosedImports(step, sender, header);
  if (header.master === null && isUnelectedClaim(state, sender, header)) {
    // The sender replies if its record is newer. It does not resend one that this node acknowledged before its disk was rolled back.
    step.sendTo(sender, { type: "record", record: ownRecord(state)!, voters: undefined });
    return challenge(step, true);
  }
  // Update the sender's configEpoch here, together with its slots, and not in `applyHeader`. Otherwise the
  // sender could appear to own slots that it has given away, under its new epoch, and the new owner's claim
  // would lose. A replica's header carries its master's configEpoch, so the value is recorded only if the
  // sender is a master.
  if (header.master === null && header.configEpoch > sender.configEpoch) {
    sender.configEpoch = header.configEpoch;
    step.saveSoon();
  }
  const isPromotedReplica = state.isReplicaInShard(sender);
  applyRole(step, sender, header);
  if (isPromotedReplica) noteMemberRole(step, sender);
  replicateFromGrandmaster(step, isPromotedReplica);
  const shardMaster = state.shardMasterOf(sender);
  if (shardMaster !== undefined && !hasSlots(shardMaster, header.slots)) {
    if (isMaster(sender)) applyClaim(step, sender, header.configEpoch, header.slots, isPromotedReplica);
    correctStaleClaim(step, sender, header);
  }
  replicateSuccessor(step);
  noteConfirmations(step, sender, header);
  if (!isMaster(sender)) return;
  if (sender.slotCount > 0) releaseForeignShard(step, sender);
  replicateUnnoticedSuccessor(step, sender);
  checkClaims(step, sender, header);
  if (!isPromotedReplica) unmarkSlotsOf(step, sender);
  resolveEpochCollision(step, sender, header.configEpoch);
  resumeDemotions(step, sender, applyClaims);
}

/** A lost master can return after a recovery has marked its slots as unfilled, and before any node has claimed them. */
function unmarkSlotsOf(step: StepContext, master: ClusterNode): void {
  const { myself, slots } = step.state;
  if (master.id === myself.masterId) return;
  for (const [slot, target] of slots.migrating) {
    if (target !== UNFILLED || slots.owner(slot) !== master) continue;
    slots.migrating.delete(slot);
    step.saveSoon();
    step.markTopologyChanged();
  }
}

/**
 * Returns true if the node owns exactly the claimed slots. In that case the node keeps a reference to the
 * `claimed` bitmap. The next heartbeat usually carries the same object, so the next check only has to compare
 * references.
 */
function hasSlots(node: ClusterNode, claimed: SlotBitmap): boolean {
  if (node.slots === claimed) return true;
  if (!bitmapsEqual(node.slots, claimed)) return false;
  adoptSlots(node, claimed);
  return true;
}

function applyRole(step: StepContext, sender: ClusterNode, header: Header): void {
  const { state } = step;
  if (header.master === null) {
    if (!state.setMasterRole(sender)) return;
  } else {
    if (isReplica(sender) && sender.masterId === header.master) return;
    if (state.nodes.get(header.master)?.masterId === sender.id)
      state.replacedBy.set(sender.id, header.master);
    const released = state.myself.masterId === sender.id ? slotsIn(slotRanges(sender.slots)) : [];
    state.setReplicaRole(sender, header.master);
    markDeparted(step, released);
  }
  step.saveSoon();
  step.markTopologyChanged();
}

/**
 * Assigns each claimed slot to the claimant if the claim beats the slot's known owner.
 * @param claimed all slots that the claimant reports as its own
 * @param isPromotedReplica true if the claimant was a replica in this node's shard until now
 * @param isCommitted true if the claimant has confirmed that its replicas know of the claim
 */
export function applyClaim(
  step: StepContext,
  claimant: ClusterNode,
  configEpoch: number,
  claimed: SlotBitmap,
  isPromotedReplica: boolean,
  isCommitted = false,
): void {
  const { state, keyspace } = step;
  const { myself, slots } = state;
  if (claimant === myself) return;
  const myShardMaster = state.shardMasterOf(myself);
  const isOwnShard = isReplica(myself) && (claimant === myShardMaster || isPromotedReplica);
  const isFirstOfOwnMaster = claimant === myShardMaster && claimant.slotCount === 0;
  // A source deletes its keys when it lets go, and a replica of the target could still be elected without the slots.
  // A replaced target may have restarted without the keys.
  const mayTransfer =
    slots.leaving.size === 0 ||
    (state.successorOf(claimant) === undefined && (isCommitted || state.replicasOf(claimant).length === 0));
  const withKeys: number[] = [];
  const transferred: number[] = [];
  const takenBack: number[] = [];
  const lost: number[] = [];
  let changed = false;
  slots.confirmAll(claimant, claimed);
  forEachSlotNotIn(claimed, claimant.slots, (slot) => {
    const isImported = slots.importing.has(slot);
    if (isImported && !replacesOwner(step, slot, claimed)) return;
    if (slots.leaving.get(slot) === claimant.id && !mayTransfer) return;
    const owner = slots.owner(slot);
    const isExpected = state.isUnclaimed(slot) && mayOwnLeavingSlot(state, slot, claimant, configEpoch);
    // A promoted replica wins against its old master even if their configEpochs are equal. They can be equal
    // if the old master raised its configEpoch without a vote and failed before announcing that. The replica
    // then wins its election with the same number.
    const winsTie = isPromotedReplica && owner === myShardMaster && owner?.configEpoch === configEpoch;
    const isOutranked = owner !== undefined && owner.configEpoch >= configEpoch && !winsTie;
    if (isOutranked && !slots.isDisowned(slot) && !isExpected) return;
    if (!isOwnShard || slots.migrating.get(slot) !== UNFILLED) slots.migrating.delete(slot);
    if (owner === myself && isTakenBack(state, slot, claimant)) takenBack.push(slot);
    if (slots.leaving.delete(slot)) transferred.push(slot);
    else if (owner === myself && keyspace.countKeysInSlot(slot) > 0) withKeys.push(slot);
    if (owner !== undefined && owner === myShardMaster) lost.push(slot);
    slots.assign(slot, claimant);
    if (owner?.slotCount === 0) noteReplacedTarget(state, owner, claimant);
    if (claimant === myShardMaster) slots.unmarkDeparted(slot);
    if (isImported || hasUnownedKeys(step, slot, owner)) openImport(step, slot, claimant.id);
    changed = true;
  });
  // Some slots that are assigned to the claimant may be missing from its claim. Mark them as "disowned", so
  // that the next node to claim them gets them whatever its configEpoch. Skip this if the packet's
  // configEpoch shows that the packet is outdated.
  if (configEpoch >= claimant.configEpoch)
    forEachSlotNotIn(claimant.slots, claimed, (slot) => {
      if (!slots.isDisowned(slot)) step.saveSoon();
      slots.disown(slot);
    });
  if (changed) {
    // If this shard has lost slots, write nodes.conf before continuing. Do the same if this node's master has
    // gained slots. If a replica forgets those slots and is promoted, the old master keeps them, and the shard has
    // two masters. Other changes can be saved later, because they can be learned again after a crash. Slots that
    // this node was handing over in an atomic slot migration need no immediate save either. nodes.conf already
    // lists them as `leaving`, so they are not served after a restart.
    if (lost.length > transferred.length || claimant === myShardMaster) step.saveWithoutFsync();
    else step.saveSoon();
    // Only this master sends its first slots, and a replica that has forgotten them cannot replace it.
    if (isFirstOfOwnMaster) step.saveNow();
    step.markTopologyChanged();
  }
  if (myShardMaster === undefined || lost.length === 0) return;
  const isWholeClaim = countSlots(claimed) === lost.length;
  handleSlotLoss(step, {
    claimant,
    isPromotedReplica,
    isWholeClaim,
    isLast: myShardMaster.slotCount === 0,
    lost,
    withKeys,
    transferred,
    takenBack,
  });
}

/** Returns true if the claim decides the transfer of a leaving slot, although this node's configEpoch may be greater. */
function mayOwnLeavingSlot(state: ClusterState, slot: number, claimant: ClusterNode, epoch: number): boolean {
  const shardId = state.shardIdOf(claimant);
  const target = state.nodes.get(state.slots.leaving.get(slot)!);
  const isSuccessor =
    target !== undefined && state.shardIdOf(target) === shardId && epoch > target.configEpoch;
  // Under Redis's rules, a replaced master forms a new shard with the slots that its successor has frozen.
  const hasSplitOff = claimant.id === state.term?.predecessor && shardId !== state.shardIdOf(state.myself);
  return claimant === target || isSuccessor || hasSplitOff;
}

/** Call when a master has lost its last slot. If a failover is the cause, this node's migrations to that master follow it. */
function noteReplacedTarget(state: ClusterState, former: ClusterNode, claimant: ClusterNode): void {
  const { migrating } = state.slots;
  if (!state.areInOneShard(former, claimant)) return;
  for (const [slot, id] of migrating) if (id === former.id) migrating.set(slot, claimant.id);
}

/** Slots that one claim took from this node, or from its master. */
interface Loss {
  readonly claimant: ClusterNode;
  /** True if the claimant was a replica in this shard. */
  readonly isPromotedReplica: boolean;
  /** True if the claimant claims no slots other than the ones in `lost`. */
  readonly isWholeClaim: boolean;
  /** True if the shard's master has no slots left. */
  readonly isLast: boolean;
  readonly lost: readonly number[];
  /**
   * `transferred` lists the lost slots that this node was handing over in an atomic slot migration.
   * `withKeys` lists the other lost slots in which this master still has keys.
   */
  readonly transferred: readonly number[];
  readonly withKeys: readonly number[];
  /** The lost slots that this master had just imported from the claimant's shard (see unconfirmed-imports.ts). */
  readonly takenBack: readonly number[];
}

/**
 * Decides what happens to the keys in lost slots, and which master this node replicates once the last slot is
 * lost.
 */
function handleSlotLoss(step: StepContext, loss: Loss): void {
  const { state } = step;
  const { myself } = state;
  const { claimant, isPromotedReplica, isWholeClaim, isLast, lost, transferred, withKeys } = loss;
  // This master counts as replaced if the claimant was its replica, or if the claimant took all its remaining
  // slots and owns no others. The claimant then has newer data, so this node's keys in the lost slots are
  // outdated. A replaced master still stays a master if it owns other slots that the replica never learned
  // about.
  const isReplaced = isPromotedReplica || (isLast && isWholeClaim && !isForcedDatabaseMove(step, loss));
  if (isPromotedReplica && isMaster(myself)) noteReplaced(step);
  const isMigration = transferred.length === lost.length && !isPromotedReplica;
  if (isPromotedReplica || (wasAway(step) && !isMigration) || isBeingReplaced(state))
    noteTakenSlots(step, claimant, lost.length);
  const isUpToDate = state.isCurrent && !isReplaced && state.replacedTicks === 0;
  const kept = new Set([
    ...loss.takenBack,
    ...withKeys.filter((slot) => isUpToDate || keepsKeys(step, slot)),
  ]);
  const mustStay =
    kept.size > 0 || (isUpToDate && hasImportedKeys(step)) || (isLast && masterReopens(step, lost, claimant));
  const hasExportedAll = isLast && isMigration && state.slots.importing.size === 0;
  if (hasExportedAll && state.status.kind === "serving") step.do({ type: "exportedLastSlot" });
  if (isLast && !mustStay) {
    if (isBeingReplaced(state)) rejoinShard(step);
    else if (state.options.allowReplicaMigration || isWholeClaim) {
      step.log(
        "notice",
        "Configuration change detected. Reconfiguring myself as a replica of " + claimant.id,
      );
      becomeReplicaOf(step, claimant);
    }
  }
  if (isMaster(myself)) handleLostKeys(step, claimant, withKeys, kept);
  markDeparted(step, lost);
  if (isMaster(myself) && transferred.length > 0) {
    step.do({ type: "disownSlotKeys", slots: transferred });
    step.do({ type: "deleteSlotKeys", slots: transferred }); // the claimant has all of their keys
  }
}

/**
 * Returns true if another shard took only the slots of pinned databases. A master may own nothing but such a slot,
 * so this claim does not show that the claimant has the data.
 */
function isForcedDatabaseMove({ state, keyspace }: StepContext, { claimant, lost }: Loss): boolean {
  if (state.areInOneShard(claimant, state.myself)) return false;
  return lost.every((slot) => keyspace.hasPinnedKeys?.(slot) === true);
}

/**
 * Returns true if this node may have missed a failover. A replica that has just restarted cannot rely on its
 * replication link: its master may have restarted too, and accepts replicas before it knows of the failover.
 */
function wasAway({ state, nowMs }: StepContext): boolean {
  if (isMaster(state.myself)) return !state.isCurrent;
  const master = state.masterOf(state.myself);
  const hasRestarted = master?.knownSinceMs === 0 && nowMs - master.createdAtMs < RESTART_DELAY_MS;
  return hasRestarted || !state.replication.masterLinkUp;
}

/**
 * Returns true if a claim may change the owner of a slot that this node is importing. Normally such claims
 * are ignored, and only CLUSTER SETSLOT NODE changes the owner. There are two exceptions, in which the
 * claimant becomes the new source of the import:
 * - The claimant claims all of the owner's slots, so it is the owner's promoted replica.
 * - The slot has no owner, or its owner has stopped claiming it.
 *
 * redis-server 7.0 ignores these claims too. If the owner fails, it therefore reports the cluster as down
 * until an operator fixes the slot.
 */
function replacesOwner({ state }: StepContext, slot: number, claimed: SlotBitmap): boolean {
  const owner = state.slots.owner(slot);
  return owner === undefined || state.slots.isDisowned(slot) || isSubset(owner.slots, claimed);
}

/**
 * Returns true if this master has keys in a slot that had no owner. The caller then sets the slot to
 * importing, so that an operator can find the keys. A node does the same when it restarts with such keys.
 */
function hasUnownedKeys(
  { state, keyspace }: StepContext,
  slot: number,
  owner: ClusterNode | undefined,
): boolean {
  if (owner !== undefined || state.slots.unverified.has(slot)) return false;
  return isMaster(state.myself) && !state.solo && keyspace.countKeysInSlot(slot) > 0;
}

/** Returns true if an importing slot contains keys. This node would lose those keys by becoming a replica. */
export function hasImportedKeys({ state, keyspace }: StepContext): boolean {
  for (const slot of state.slots.importing.keys()) if (keyspace.countKeysInSlot(slot) > 0) return true;
  return false;
}

/**
 * Handles the keys in slots that this master has lost to another node.
 *
 * If this master is up to date, it may have the only copy of the keys. That happens if a migration was closed
 * before its last key moved, or if two migrations overlapped. The master then keeps the keys and sets the
 * slots to importing, whereas redis-server would delete the keys. If this master was offline or cut off, its
 * keys are outdated and are deleted after a short delay.
 * @param kept the slots whose keys are kept. An unconfirmed import is among them even if this master was away.
 */
function handleLostKeys(
  step: StepContext,
  claimant: ClusterNode,
  withKeys: readonly number[],
  kept: ReadonlySet<number>,
): void {
  for (const slot of kept) {
    openImport(step, slot, claimant.id);
    if (step.keyspace.hasPinnedKeys?.(slot) !== true) continue;
    step.log(
      "warning",
      `Node ${claimant.id} has taken slot ${slot} without a migration. This node keeps the keys of pinned database ${pinnedDatabaseOf(slot)}, but clients cannot reach them. To serve them again, send CLUSTER SETSLOT ${slot} NODE ${step.state.myself.id} to this node.`,
    );
  }
  // Send a heartbeat to the replicas now, so that they learn that this master has kept the keys on purpose. A
  // replica concludes this when keys remain in a slot that its master no longer claims. Without the
  // heartbeat, the replica would delete the keys as stale if it were promoted (see stale-keys.ts).
  if (kept.size > 0) broadcastPong(step, step.state.replicasOf(step.state.myself));
  if (withKeys.length > 0) step.do({ type: "disownSlotKeys", slots: withKeys });
  noteLost(
    step,
    withKeys.filter((slot) => !kept.has(slot)),
  );
}

/**
 * If the sender claims slots with an outdated configEpoch, sends the sender an UPDATE about each current
 * owner. A replica is also corrected if its master's configEpoch is the greater one: the replica may have
 * missed a migration to a node that is now down, and would take that slot back if it were promoted.
 */
function correctStaleClaim(step: StepContext, sender: ClusterNode, header: Header): void {
  const { state } = step;
  if (sender.link === undefined || !sender.linkUp) return;
  const { link } = sender;
  const owners = new Set<ClusterNode>();
  forEachSlotNotIn(header.slots, sender.slots, (slot) => {
    const owner = state.slots.owner(slot);
    if (owner === undefined || state.slots.isDisowned(slot)) return;
    const isOtherShard = !isMaster(sender) && owner.id !== sender.masterId;
    if (isOtherShard || owner.configEpoch > header.configEpoch) owners.add(owner);
  });
  for (const owner of owners) sendUpdate(step, link, owner);
}

/**
 * Sends an UPDATE to a candidate that has missed its master's last configEpoch, and would never get a vote.
 * Heartbeats do not correct the candidate if the master's slots have stayed the same.
 */
export function correctStaleEpoch(step: StepContext, candidate: ClusterNode, header: Header): void {
  const master = step.state.masterOf(candidate);
  if (master === undefined || !isMaster(master) || master.configEpoch <= header.configEpoch) return;
  if (candidate.link !== undefined && candidate.linkUp) sendUpdate(step, candidate.link, master);
}

function sendUpdate(step: StepContext, link: number, owner: ClusterNode): void {
  step.log("verbose", `A node has old slots configuration, sending an UPDATE message about ${owner.id}`);
  const { id, configEpoch } = owner;
  step.send(link, { type: "update", node: id, configEpoch, slots: step.state.slots.claimedBy(owner) });
}

/** Handles an UPDATE message, which carries a node's newer configEpoch and slots. */
export function handleUpdate(step: StepContext, body: Extract<BusMessage["body"], { type: "update" }>): void {
  const { state } = step;
  if (state.isLoading) return;
  const node = state.nodes.get(body.node);
  if (node === undefined || node === state.myself || node.configEpoch >= body.configEpoch) return;
  if (isUnelectedClaim(state, node, body)) return challenge(step, true);
  const isPromotedReplica = state.isReplicaInShard(node);
  if (state.setMasterRole(node)) step.markTopologyChanged();
  if (isPromotedReplica) noteMemberRole(step, node);
  node.configEpoch = body.configEpoch;
  step.saveSoon();
  applyClaim(step, node, body.configEpoch, body.slots, isPromotedReplica);
  replicateSuccessor(step);
  resumeDemotions(step, node, applyClaims);
}

/**
 * Resolves a collision, in which this master and the sender have the same configEpoch. The master with the
 * smaller id takes a new epoch, so the result is the same whichever master detects the collision first. No
 * vote is needed, because the new epoch is not used to take slots from another master.
 */
function resolveEpochCollision(step: StepContext, sender: ClusterNode, senderEpoch: number): void {
  const { state } = step;
  const { myself } = state;
  if (!isMaster(myself) || senderEpoch !== myself.configEpoch || sender.id <= myself.id) return;
  // Do not take a new epoch if this master may have been replaced or cannot save the epoch. A later heartbeat
  // then resolves the collision.
  if (mayBeReplaced(state) || isFailingOver(state)) return;
  if (state.saveError !== undefined || !hasNextEpoch(state.currentEpoch)) return;
  step.beginDurableChange();
  state.currentEpoch++;
  myself.configEpoch = state.currentEpoch;
  step.pending.announce = true;
  step.log(
    "verbose",
    `WARNING: configEpoch collision with node ${sender.id}. configEpoch set to ${state.currentEpoch}`,
  );
}

/**
 * Returns true if a replica may have replaced this master without this master knowing. That is possible if
 * the master has slots and replicas, and is not up to date after being offline or cut off. Such a master must
 * not take a new epoch, because its outdated claim would then beat the promoted replica's claim.
 */
export function mayBeReplaced(state: Readonly<ClusterState>): boolean {
  return (
    !state.isCurrent &&
    state.myself.slotCount > 0 &&
    state.peers().some((node) => state.isReplicaInShard(node))
  );
}

/**
 * Updates the sender's address if its packet shows a different address. Also reconnects to the sender, unless
 * the packet arrived on the link that this node already uses to send to the sender.
 * @returns true if the address changed
 */
export function updateAddress(step: StepContext, sender: ClusterNode, link: Link, header: Header): boolean {
  const address = senderAddress(link, header);
  if (sender.ip === address.ip && sender.port === address.port && sender.busPort === address.busPort)
    return false;
  if (address.ip === "") return false;
  const isReached = link.id === sender.link;
  if (!isReached) step.dropLink(sender);
  setAddress(sender, address);
  dropFlags(sender, FLAG_NOADDR);
  step.log("notice", `Address updated for node ${sender.id}, now ${address.ip}:${address.port}`);
  step.saveSoon();
  step.markTopologyChanged();
  if (!isReached) openLink(step, sender);
  if (step.state.masterOf(step.state.myself) === sender) replicateFromMaster(step);
  return true;
}

/**
 * Updates the sender's second client port, which neither nodes.conf nor CLUSTER MEET provides. A PONG counts
 * too, because the peer on a shared link may never need to send a PING.
 */
export function updateOtherPort(step: StepContext, sender: ClusterNode, header: Header): void {
  if (sender.otherPort === header.otherPort) return;
  sender.otherPort = header.otherPort;
  if (step.state.masterOf(step.state.myself) === sender) replicateFromMaster(step);
}
