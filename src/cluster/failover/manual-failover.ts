// Implements manual failover (CLUSTER FAILOVER). The replica sends an MFSTART message to its master. The
// master pauses writes and reports its final replication offset. Once the replica has reached that offset, it
// has all the data. The replica then holds a normal election, with a flag that makes the masters vote
// although the replica's master has not failed. If the replica does not take over in time,
// ../failover-abort.ts applies.
//
// A comment that starts with "Master:" or "Replica:" names the role in which the function runs.
import type { Header, NodeId } from "../bus/message.ts";
import { ping } from "../gossip/heartbeats.ts";
import { isMaster, isReplica, type ClusterNode } from "../node.ts";
import { type ClusterState, isOffsetFinal } from "../state.ts";
import type { ManualFailover } from "../state/failover.ts";
import type { StepContext } from "../step-context.ts";
import { PINNED_SLOTS } from "../../engine/pinned-slots.ts";
import { endHandover, prepareHandover } from "../handover.ts";

/**
 * Retry interval of MFSTART. The master ignores the request if it does not yet know the sender as its
 * replica, for example just after a role change.
 */
const ASK_EVERY_MS = 500;

export function mayElectManually(state: ClusterState): boolean {
  const { manual, myself } = state;
  return (
    manual.phase === "ready" && (manual.masterEpoch ?? Infinity) >= (state.masterOf(myself)?.configEpoch ?? 0)
  );
}

/** Returns true for the phases of a master, in which its writes are paused. */
export const pausesWrites = (
  manual: ManualFailover,
): manual is Extract<ManualFailover, { phase: "yielding" | "aborting" }> =>
  manual.phase === "yielding" || manual.phase === "aborting";

/** Master: returns the replicas for which writes are paused. */
export const candidatesOf = ({ manual }: ClusterState): readonly NodeId[] =>
  pausesWrites(manual) ? manual.candidates : [];

/**
 * Returns true if a manual failover has established that this replica has all the data, and no full sync is
 * replacing that data.
 */
export function hasAllData(state: ClusterState): boolean {
  const { manual, replication } = state;
  const isCaughtUp = manual.phase === "ready" && manual.hasAllData && mayElectManually(state);
  return isCaughtUp && replication.isLoadingFullSync !== true;
}

/** Replica: starts a failover that is coordinated with the master. */
export function startManual(step: StepContext): void {
  endManual(step);
  askMaster(step, step.nowMs + step.state.options.manualFailoverTimeoutMs);
}

/**
 * Replica: starts a failover without pausing the master.
 * @param inSyncReplicas set only if a restarted master asks this replica to take over (see
 * write-acks/recovery.ts). Lists the replicas that must be fenced. The master has confirmed that no node
 * has more data than this replica.
 */
export function startForced(step: StepContext, inSyncReplicas?: readonly NodeId[]): void {
  endManual(step);
  step.state.manual = {
    phase: "ready",
    endAtMs: step.nowMs + step.state.options.manualFailoverTimeoutMs,
    hasAllData: inSyncReplicas !== undefined,
    inSyncReplicas,
  };
}

function askMaster(step: StepContext, endAtMs: number): void {
  const { state, nowMs } = step;
  const master = state.masterOf(state.myself);
  const pinnedSlots = PINNED_SLOTS.filter((slot) => state.slots.owner(slot) === master);
  const isPrepared = master === undefined || prepareHandover(step, pinnedSlots, master.id);
  state.manual = { phase: "waiting", endAtMs, askedAtMs: isPrepared ? nowMs : -Infinity };
  if (isPrepared && master?.link !== undefined) step.send(master.link, { type: "mfStart" });
}

/** Master: handles MFSTART, a replica's request to pause writes. */
export function handleManualStart(step: StepContext, sender: ClusterNode): void {
  const { state, nowMs } = step;
  if (!isMaster(state.myself) || state.masterOf(sender) !== state.myself || state.isLoading) return;
  if (state.recovery !== undefined) return; // a recovering master may lack acknowledged writes
  const { manual } = state;
  // Only a slotmesh replica repeats its request. Any other replica has restarted its own timeout.
  const isKnown =
    manual.phase === "yielding" && manual.replica === sender.id && sender.dialect === "slotmesh";
  if (isKnown && manual.endAtMs - nowMs >= ASK_EVERY_MS / 2) return; // a repeated request
  const candidates = [...new Set([...candidatesOf(state), sender.id])];
  const endAtMs = nowMs + state.options.manualFailoverTimeoutMs;
  state.manual = { phase: "yielding", replica: sender.id, endAtMs, candidates };
  step.saveSoon(); // a master with a failing disk must be able to yield
  step.do({ type: "pauseWrites" });
  step.log("notice", `Manual failover requested by replica ${sender.id}.`);
}

/**
 * Master: sends the final offset to the replica in a PING. Called when the server reports that writes are
 * paused, and at every tick.
 */
export function pingSuccessor(step: StepContext): void {
  const { state } = step;
  if (state.manual.phase !== "yielding" || !isOffsetFinal(state)) return;
  const node = state.nodes.get(state.manual.replica);
  if (node !== undefined) ping(step, node);
}

/** Replica: takes the final offset from a packet of the paused master. */
export function handlePausedMaster(step: StepContext, sender: ClusterNode, header: Header): void {
  const { state } = step;
  const { manual } = state;
  if (manual.phase !== "waiting" || !header.paused || !isReplica(state.myself)) return;
  if (state.masterOf(state.myself) !== sender) return;
  state.manual = {
    phase: "catchingUp",
    offset: header.offset,
    endAtMs: manual.endAtMs,
    masterEpoch: header.configEpoch,
  };
  step.log("notice", `Manual failover: the master paused its clients at offset ${header.offset}`);
  checkCaughtUp(step);
}

/**
 * Replica: allows the election once the replica has reached the master's final offset. Offsets are comparable
 * only while the replication link is up, because only then are both nodes known to share a replication
 * history.
 */
export function checkCaughtUp(step: StepContext): void {
  const { state } = step;
  const { manual } = state;
  const { masterLinkUp, offset } = state.replication;
  if (manual.phase !== "catchingUp" || !masterLinkUp || offset !== manual.offset) return;
  state.manual = {
    phase: "ready",
    endAtMs: manual.endAtMs,
    hasAllData: true,
    masterEpoch: manual.masterEpoch,
  };
  step.log("notice", "All master replication stream processed, manual failover can start.");
}

/** Called at every tick, and when a handover advances. Times out the failover, or sends MFSTART. */
export function driveManual(step: StepContext): void {
  expireManual(step);
  const { manual } = step.state;
  if (manual.phase === "waiting" && step.nowMs - manual.askedAtMs >= ASK_EVERY_MS)
    askMaster(step, manual.endAtMs);
}

function expireManual(step: StepContext): void {
  const { manual } = step.state;
  if (manual.phase === "idle" || manual.phase === "aborting" || step.nowMs <= manual.endAtMs) return;
  step.log("warning", "Manual failover timed out.");
  if (manual.phase === "yielding") abortElections(step);
  else endManual(step);
}

/**
 * Replica: subtracts the duration of a stall (a period in which this process did not run) from the failover's
 * remaining time. The state machine's clock stops during a stall (../clock.ts), but the master kept running
 * and may have resumed writes.
 */
export function ageManual(step: StepContext, stalledMs: number): void {
  const { state } = step;
  const { manual } = state;
  if (manual.phase === "idle" || pausesWrites(manual)) return;
  state.manual = { ...manual, endAtMs: manual.endAtMs - stalledMs };
  expireManual(step);
  if (!mayElectManually(state)) state.election = { phase: "idle" }; // discard the votes of the expired failover
}

/** Ends the manual failover, whatever its outcome. A master resumes writes. */
export function endManual(step: StepContext): void {
  const { state } = step;
  if (pausesWrites(state.manual)) {
    step.do({ type: "resumeWrites" });
    step.saveSoon();
    step.pending.health = true; // a fenced master must stop serving now
  } else if (state.manual.phase !== "idle") endHandover(step, PINNED_SLOTS, false);
  state.manual = { phase: "idle" };
}

// --- Aborting (see ../failover-abort.ts) ---

/** Master: pauses writes until the given replicas, and those of a manual failover, can no longer replace it. */
export function abortElections(step: StepContext, candidates: readonly NodeId[] = []): void {
  const { state, nowMs } = step;
  if (state.manual.phase === "idle") step.do({ type: "pauseWrites" });
  const all = [...new Set([...candidatesOf(state), ...candidates])];
  state.manual = { phase: "aborting", candidates: all, sinceMs: nowMs };
  step.saveSoon();
}

/** Master: handles the status of a replica, which was requested at `askedAtMs`. */
export function confirmAbort(step: StepContext, replica: ClusterNode, askedAtMs: number): void {
  const { state } = step;
  const { manual } = state;
  if (manual.phase !== "aborting" || !(askedAtMs >= manual.sinceMs)) return;
  const candidates = manual.candidates.filter((id) => id !== replica.id);
  state.manual = { ...manual, candidates };
  if (candidates.length === 0) resumeAfterAbort(step);
}

export function resumeAfterAbort(step: StepContext): void {
  step.state.handovers.outgoing.clear(); // a later transfer of the pinned databases is not the prepared one
  endManual(step);
}

/** Replica: gives up a failover that the master has agreed to. A request that is still unanswered stays valid. */
export function handleAbort(step: StepContext, sender: ClusterNode): void {
  const { manual, myself } = step.state;
  if (myself.masterId !== sender.id || (manual.phase !== "catchingUp" && manual.phase !== "ready")) return;
  step.log("warning", "Manual failover timed out.");
  endManual(step);
}
