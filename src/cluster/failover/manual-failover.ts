// Implements manual failover (CLUSTER FAILOVER). The replica sends an MFSTART message to its master. The
// master pauses writes and reports its final replication offset. Once the replica has reached that offset, it
// has all the data. The replica then holds a normal election, with a flag that makes the masters vote
// although the replica's master has not failed. If the replica does not take over in time, the master resumes.
// That is safe even if the replica has won, because writes wait for it (in-sync/records.ts).
//
// A comment that starts with "Master:" or "Replica:" names the role in which the function runs.
import type { Header } from "../bus/message.ts";
import { ping } from "../gossip/heartbeats.ts";
import { isMaster, isReplica, type ClusterNode } from "../node.ts";
import { type ClusterState, isOffsetFinal } from "../state.ts";
import { SERVING, type Stamp } from "../state/in-sync.ts";
import type { StepContext } from "../step-context.ts";
import { PINNED_SLOTS } from "../../engine/pinned-slots.ts";
import { endHandover, prepareHandover } from "../handover.ts";
import { ASK_EVERY_MS } from "./majority.ts";

export function mayElectManually(state: ClusterState): boolean {
  const { manual, myself } = state;
  return (
    manual.phase === "ready" && (manual.masterEpoch ?? Infinity) >= (state.masterOf(myself)?.configEpoch ?? 0)
  );
}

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
 * @param nomination see `ManualFailover`
 */
export function startForced(step: StepContext, nomination?: Stamp): void {
  endManual(step);
  step.state.manual = {
    phase: "ready",
    endAtMs: step.nowMs + step.state.options.manualFailoverTimeoutMs,
    hasAllData: false,
    nomination,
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
  const { status } = state;
  if (status.kind === "recovering" || status.kind === "blocked") return;
  // Only a slotmesh replica repeats its request. Any other replica has restarted its own timeout.
  const isKnown = status.kind === "yielding" && status.to === sender.id && sender.dialect === "slotmesh";
  if (isKnown && status.endAtMs - nowMs >= ASK_EVERY_MS / 2) return; // a repeated request
  const endAtMs = nowMs + state.options.manualFailoverTimeoutMs;
  state.status = { kind: "yielding", to: sender.id, endAtMs, isListed: false };
  step.do({ type: "listChanged" }); // a replica that is barred from failover may be listed now
  step.do({ type: "pauseWrites" });
  step.log("notice", `Manual failover requested by replica ${sender.id}.`);
}

/**
 * Master: sends the final offset to the replica in a PING. Called when the server reports that writes are
 * paused, and at every tick.
 */
export function pingSuccessor(step: StepContext): void {
  const { state } = step;
  if (state.status.kind !== "yielding" || !isOffsetFinal(state)) return;
  const node = state.nodes.get(state.status.to);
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

/**
 * Called at every tick, and when a handover advances. Times out the failover, or repeats MFSTART, which a
 * master ignores until it knows the sender as its replica.
 */
export function driveManual(step: StepContext): void {
  expireManual(step);
  const { manual } = step.state;
  if (manual.phase === "waiting" && step.nowMs - manual.askedAtMs >= ASK_EVERY_MS)
    askMaster(step, manual.endAtMs);
}

function expireManual(step: StepContext): void {
  const { manual, status } = step.state;
  const { endAtMs = Infinity } = status.kind === "yielding" ? status : manual.phase === "idle" ? {} : manual;
  if (step.nowMs <= endAtMs) return;
  step.log("warning", "Manual failover timed out.");
  if (status.kind === "yielding") step.state.handovers.outgoing.clear(); // a later transfer is not the prepared one
  endManual(step);
}

/**
 * Replica: subtracts the duration of a stall (a period in which this process did not run) from the failover's
 * remaining time. The state machine's clock stops during a stall (../clock.ts), but the master kept running
 * and may have resumed writes.
 */
export function ageManual(step: StepContext, stalledMs: number): void {
  const { state } = step;
  const { manual } = state;
  if (manual.phase === "idle") return;
  state.manual = { ...manual, endAtMs: manual.endAtMs - stalledMs };
  expireManual(step);
  if (!mayElectManually(state)) state.election = { phase: "idle" }; // discard the votes of the expired failover
}

/** Ends the manual failover, whatever its outcome. A master resumes writes. */
export function endManual(step: StepContext): void {
  const { state } = step;
  if (state.status.kind === "yielding") {
    state.status = SERVING;
    step.do({ type: "resumeWrites" });
  } else if (state.manual.phase !== "idle") endHandover(step, PINNED_SLOTS, false);
  state.manual = { phase: "idle" };
}
