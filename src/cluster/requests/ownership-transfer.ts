// The ownership transfer that ends an atomic slot migration. Once the target has all the keys, all the slots
// change owner in one step. A node's "claim" is its announcement of the slots that it owns. If two nodes
// claim a slot, the greater configEpoch wins.
//
// 1. The target reserves an epoch: it has a majority of the masters vote for a new epoch, so that no other
//    node can use the same one (reservations.ts).
// 2. The source freezes the slots: it postpones all requests for them (`freezeSlots`).
// 3. The target takes the slots, with the reserved epoch as its configEpoch. It saves nodes.conf and then
//    announces its claim (`takeSlots`).
// 4. The source learns that the target has taken the slots (`giveSlots`), or that the target has not taken
//    them and never will (`releaseSlots`).
//
// After freezing, the source cannot know who owns the slots. It does not serve them until it learns the
// outcome. A target confirms the transfer once its replicas know of its claim (../open-slots.ts), and only the claim of
// a target without replicas needs no confirmation.
//
// The failure of the target decides nothing, because a target that is cut off may have acknowledged writes. The source
// takes the slots back only if a replica has replaced the target without them, or if the target is forgotten. It first
// has the masters vote for a greater epoch, which beats a claim of the target that some nodes have seen.
//
// A comment that starts with "Source:" or "Target:" names the node on which the function runs.
import { addSlot } from "../../base/slot-bitmap.ts";
import type { NodeId } from "../bus/message.ts";
import { applyClaim } from "../claims.ts";
import { endHandover } from "../handover.ts";
import { hasFailed, isMaster, isReplica } from "../node.ts";
import { maxAcceptedEpoch } from "../packet-validation.ts";
import { type ClusterState, isFailingOver } from "../state.ts";
import type { StepContext } from "../step-context.ts";
import { OK, refuse, truncateAtNul, type Answer, type ClusterRequest, type Refusal } from "./request.ts";
import { isPredecessor, isReserved, reserveEpoch, useEpoch } from "./reservations.ts";

type Request<T extends ClusterRequest["type"]> = ClusterRequest & { readonly type: T };

/**
 * Error of a node that cannot reach a majority of the masters. Such a node cannot know whether it, or the
 * other side of the migration, has been replaced.
 */
const CUT_OFF = "The node is cut off from the cluster";

const FAILOVER = "A failover is in progress";
const INVALID_EPOCH = "The epoch is too far ahead of this node's current epoch";
/** The reserved epoch is no longer usable. The target must reserve another. */
const SPENT: Refusal = { error: "EPOCH" };

/** Returns the error that prevents exporting these slots to node `id`, or undefined if there is none. */
export function checkCanExport(
  state: Readonly<ClusterState>,
  moved: readonly number[],
  id: NodeId,
): Refusal | undefined {
  const { nodes, myself } = state;
  const node = nodes.get(id);
  if (node === undefined) return refuse(`Unknown node ${truncateAtNul(id)}`);
  if (node === myself) return refuse("Target node is this node itself");
  if (isReplica(node)) return refuse("Target node is not a master");
  if (hasFailed(node)) return refuse("Target node has failed");
  if (isFailingOver(state)) return refuse(FAILOVER);
  return checkCanFreeze(state, moved, id);
}

function checkCanFreeze(
  { slots, myself }: Readonly<ClusterState>,
  moved: readonly number[],
  id: NodeId,
): Refusal | undefined {
  for (const slot of moved) {
    if (slots.owner(slot) !== myself) return refuse(`Slot ${slot} is not served by this node`);
    if (slots.migrating.has(slot) || (slots.leaving.get(slot) ?? id) !== id)
      return refuse(`Slot ${slot} is already being migrated`);
  }
  return undefined;
}

/**
 * Source: stops serving the slots until the transfer's outcome is known.
 *
 * The request has no epoch if this node found an unfinished transfer after a restart or a promotion. The
 * target may already have taken the slots, so they must be frozen at once. The checks of the target's state,
 * and of whether this node's view of the cluster is up to date, are then skipped.
 */
export function freezeSlots(step: StepContext, { slots, node, epoch }: Request<"freezeSlots">): Answer {
  const { state } = step;
  const refusal = (epoch === undefined ? checkCanFreeze : checkCanExport)(state, slots, node);
  if (refusal !== undefined) return refusal;
  if (state.slots.leaving.size === 0) state.transferEpoch = Infinity;
  if (epoch !== undefined) {
    if (!state.isCurrent) return refuse(CUT_OFF);
    if (epoch > maxAcceptedEpoch(state)) return refuse(INVALID_EPOCH);
    state.currentEpoch = Math.max(state.currentEpoch, epoch);
    state.transferEpoch = Math.min(state.transferEpoch, epoch);
  }
  for (const slot of slots) state.slots.leaving.set(slot, node);
  step.saveNow(); // the source must not serve the slots after a crash or a power failure either
  step.markTopologyChanged();
  return OK;
}

/**
 * Source: keeps the slots and serves them again.
 * @param request `isInDoubt` is true if the target may have taken the slots before it failed
 */
export function releaseSlots(step: StepContext, { slots, isInDoubt }: Request<"releaseSlots">): Answer {
  const { state } = step;
  const { leaving } = state.slots;
  const kept = slots.filter((slot) => leaving.has(slot));
  const [first] = kept;
  if (first === undefined) return OK;
  if (isInDoubt) {
    const reserved = reserveEpoch(step, kept, leaving.get(first)!);
    if ("error" in reserved) return reserved;
    step.beginDurableChange();
    useEpoch(step, Number(reserved.status));
  }
  if (state.isUnclaimed(first)) step.pending.announce = true;
  for (const slot of kept) leaving.delete(slot);
  step.saveSoon();
  step.markTopologyChanged();
  return OK;
}

/** Returns the error that prevents importing these slots from `source`, or undefined if there is none. */
export function checkCanImport(
  state: Readonly<ClusterState>,
  moved: readonly number[],
  source: NodeId,
): Refusal | undefined {
  const { nodes, slots, myself, isLoading, isCurrent } = state;
  const sourceNode = nodes.get(source);
  if (!isMaster(myself)) return refuse("Target node is not a master");
  if (isLoading) return refuse("Target node is loading its data");
  if (!isCurrent) return refuse(CUT_OFF);
  if (isFailingOver(state)) return refuse(FAILOVER);
  if (sourceNode !== undefined && hasFailed(sourceNode)) return refuse("Source node has failed"); // the source's replica will take over the slots
  for (const slot of moved) {
    if (slots.owner(slot)?.id !== source)
      return refuse(`Slot ${slot} is not owned by the source node, according to the target node`);
    if (slots.importing.has(slot)) return refuse(`Slot ${slot} is already being imported`);
  }
  return undefined;
}

/** Target: takes ownership of the slots, if the source still owns them. */
export function takeSlots(
  step: StepContext,
  { slots, source, epoch, position }: Request<"takeSlots">,
): Answer {
  const { state } = step;
  const refusal = checkCanImport(state, slots, source);
  if (refusal !== undefined) return refusal;
  // The reservation has expired, or this node has taken a later epoch for other slots.
  if (!isReserved(step, epoch)) return SPENT;
  // The source deletes its keys once it learns of this, so the new ownership must survive a power failure.
  step.beginDurableChange();
  useEpoch(step, epoch);
  endHandover(step, slots, true, position);
  for (const slot of slots) {
    state.slots.close(slot);
    state.slots.assign(slot, state.myself);
  }
  step.markTopologyChanged();
  return OK;
}

/** Source: applies the target's confirmation that it has taken the slots. */
export function giveSlots(step: StepContext, { slots, node: id, epoch }: Request<"giveSlots">): Answer {
  const { state } = step;
  const node = state.nodes.get(id);
  const given = slots.filter((slot) => state.slots.leaving.get(slot) === id);
  if (node === undefined || given.length === 0) return OK; // the target's claim has already arrived over the bus
  if (epoch > maxAcceptedEpoch(state)) return refuse(INVALID_EPOCH);
  // Apply the transfer as if the target had sent a claim. Build that claim from the slots that the target is
  // already known to own, plus the transferred slots. Any other change to the target's slots is left to its
  // own heartbeats, because the target may be exporting slots right now.
  const claimed = state.slots.claimedBy(node);
  for (const slot of given) addSlot(claimed, slot);
  applyClaim(step, node, epoch, claimed, false, true);
  return OK;
}

/**
 * Target: returns the reply to a source that asks whether these slots were taken. The reply is `TAKEN epoch`,
 * or `NEVER` if the slots were not taken and never will be.
 * @returns undefined if a third node owns the slots by now; the source will learn that from the new owner
 */
export function outcomeOf(
  state: Readonly<ClusterState>,
  moved: readonly number[],
  source: NodeId,
): string | undefined {
  const { myself, slots } = state;
  const owners = new Set(moved.map((slot) => slots.owner(slot)));
  if (owners.size === 1 && owners.has(myself)) return `TAKEN ${myself.configEpoch}`;
  const asker = state.nodes.get(source);
  const isStillAtSource = [...owners].some(
    (owner) =>
      owner === undefined ||
      owner.id === source ||
      (asker !== undefined && isPredecessor(state, owner, asker)),
  );
  return isStillAtSource ? "NEVER" : undefined;
}

/** The status of slots that the source has frozen, according to this node's view of the cluster. */
export type TransferStatus =
  /** Another node owns the slots. */
  | "given"
  /** The target is alive and must be asked. */
  | "open"
  /** The target has failed. It or its successor must still be asked. */
  | "targetFailed"
  /** The target was forgotten. */
  | "abandoned"
  /** A replica has replaced the target without the slots. */
  | "replaced"
  /** The target was forgotten, but this node is cut off and cannot be sure. */
  | "unknown"
  /** This node is no longer the master of the slots, so there is nothing for it to decide. */
  | "notOwner";

export function transferStatusOf(
  state: Readonly<ClusterState>,
  moved: readonly number[],
  id: NodeId,
): TransferStatus {
  const { nodes, slots, myself, isCurrent } = state;
  const target = nodes.get(id);
  if (!moved.some((slot) => slots.leaving.has(slot))) {
    const owner = slots.owner(moved[0] ?? 0);
    if (owner === target || (isMaster(myself) && owner !== myself)) return "given";
    return "notOwner";
  }
  if (target === undefined) return isCurrent ? "abandoned" : "unknown";
  if (isCurrent && state.successorOf(target) !== undefined) return "replaced";
  return hasFailed(target) ? "targetFailed" : "open";
}
