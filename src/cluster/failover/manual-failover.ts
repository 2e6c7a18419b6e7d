// Manual failover (CLUSTER FAILOVER). The master pauses writes until the replica has caught up, so that no
// data is lost. The replica then holds a normal election, with a flag that makes the masters vote although
// its master has not failed.
import type { Header, NodeId } from "../bus/message.ts";
import { ping } from "../gossip/heartbeats.ts";
import { isMaster, isReplica, type ClusterNode } from "../node.ts";
import type { ClusterState } from "../state.ts";
import type { Turn } from "../turn.ts";

/** Timeout of a manual failover. */
export const MANUAL_LIMIT_MS = 5000;
/** The master pauses writes for longer than the failover timeout, so that it has time to learn the result. */
const PAUSE_MS = MANUAL_LIMIT_MS * 2;
/**
 * Retry interval of MFSTART. The master ignores the request if it does not yet know the sender as its
 * replica, for example just after a role change.
 */
const ASK_EVERY_MS = 500;

export function mayElectManually(state: ClusterState): boolean {
  return state.manual.phase === "ready";
}

/**
 * Replica: returns true if the link to the master has not been up since this process started or joined the
 * shard.
 */
export function hasNeverSynced({ replication }: ClusterState): boolean {
  return !replication.masterLinkUp && replication.masterLastSeenAtMs === 0;
}

/** Replica: starts a failover that is coordinated with the master. */
export function startManual(turn: Turn): void {
  endManual(turn);
  askMaster(turn, turn.nowMs + MANUAL_LIMIT_MS);
}

/**
 * Replica: starts a failover without pausing the master.
 * @param inSyncReplicas all remaining in-sync replicas, if a restarted master has confirmed that none has
 * more data than this replica
 */
export function startForced(turn: Turn, inSyncReplicas?: readonly NodeId[]): void {
  endManual(turn);
  turn.state.manual = {
    phase: "ready",
    endAtMs: turn.nowMs + MANUAL_LIMIT_MS,
    hasAll: inSyncReplicas !== undefined,
    inSyncReplicas,
  };
}

function askMaster(turn: Turn, endAtMs: number): void {
  const { state, nowMs } = turn;
  state.manual = { phase: "waiting", endAtMs, askedAtMs: nowMs };
  const master = state.masterOf(state.myself);
  if (master?.link !== undefined) turn.send(master.link, { type: "mfStart" });
}

/** Master: handles MFSTART, a replica's request to pause writes. */
export function hearManualStart(turn: Turn, sender: ClusterNode): void {
  const { state, nowMs } = turn;
  if (!isMaster(state.myself) || state.masterOf(sender) !== state.myself || state.isLoading) return;
  if (state.recovery !== undefined) return; // a recovering master may lack acknowledged writes
  const { manual } = state;
  const isKnown = manual.phase === "yielding" && manual.replica === sender.id;
  if (isKnown && manual.endAtMs - nowMs >= ASK_EVERY_MS / 2) return; // a repeated request
  endManual(turn);
  state.manual = { phase: "yielding", replica: sender.id, endAtMs: nowMs + MANUAL_LIMIT_MS };
  turn.do({ type: "pauseWrites", untilMs: turn.clock.outer(nowMs + PAUSE_MS) });
  turn.log("notice", `Manual failover requested by replica ${sender.id}.`);
}

/**
 * Master: returns true if writes are paused and the replica may take over at the current offset. Returns
 * false during an ownership transfer (see ../requests/ownership-transfer.ts), because the promoted replica
 * would claim those slots too.
 */
export function isOffsetFinal({ myself, manual, replication, slots }: Readonly<ClusterState>): boolean {
  return (
    isMaster(myself) && manual.phase === "yielding" && replication.writesPaused && slots.leaving.size === 0
  );
}

/**
 * Master: sends the final offset to the replica in a PING. Called when the server reports that writes are
 * paused, and at every tick.
 */
export function pingSuccessor(turn: Turn): void {
  const { state } = turn;
  if (state.manual.phase !== "yielding" || !isOffsetFinal(state)) return;
  const node = state.nodes.get(state.manual.replica);
  if (node !== undefined) ping(turn, node);
}

/** Replica: takes the final offset from a packet of the paused master. */
export function hearPaused(turn: Turn, sender: ClusterNode, header: Header): void {
  const { state } = turn;
  const { manual } = state;
  if (manual.phase !== "waiting" || !header.paused || !isReplica(state.myself)) return;
  if (state.masterOf(state.myself) !== sender) return;
  state.manual = { phase: "catchingUp", offset: header.offset, endAtMs: manual.endAtMs };
  turn.log("notice", `Received replication offset for paused master manual failover: ${header.offset}`);
  catchUp(turn);
}

/**
 * Replica: allows the election once it has reached the master's final offset. Offsets are comparable only
 * while the link is up, which shows that both nodes share a replication history.
 */
export function catchUp(turn: Turn): void {
  const { state } = turn;
  const { manual } = state;
  const { masterLinkUp, offset } = state.replication;
  if (manual.phase !== "catchingUp" || !masterLinkUp || offset !== manual.offset) return;
  state.manual = { phase: "ready", endAtMs: manual.endAtMs, hasAll: true };
  turn.log("notice", "All master replication stream processed, manual failover can start.");
}

/** Called at every tick. Times out the failover, or repeats MFSTART. */
export function driveManual(turn: Turn): void {
  expireManual(turn);
  const { manual } = turn.state;
  if (manual.phase === "waiting" && turn.nowMs - manual.askedAtMs >= ASK_EVERY_MS)
    askMaster(turn, manual.endAtMs);
}

function expireManual(turn: Turn): void {
  const { manual } = turn.state;
  if (manual.phase === "idle" || turn.nowMs <= manual.endAtMs) return;
  turn.log("warning", "Manual failover timed out.");
  endManual(turn);
}

/**
 * Replica: subtracts a process stall, which the steady clock skips, from the failover's remaining time. The
 * master kept running and may have resumed writes. A stalled master keeps waiting instead, because it may
 * have been replaced.
 */
export function ageManual(turn: Turn, sleptMs: number): void {
  const { state } = turn;
  const { manual } = state;
  if (manual.phase === "idle" || manual.phase === "yielding") return;
  state.manual = { ...manual, endAtMs: manual.endAtMs - sleptMs };
  expireManual(turn);
  if (!mayElectManually(state)) state.election = { phase: "idle" }; // discard the votes of the expired failover
}

/** Ends the manual failover, whatever its outcome. A master resumes writes. */
export function endManual(turn: Turn): void {
  const { state } = turn;
  if (state.manual.phase === "yielding") turn.do({ type: "resumeWrites" });
  state.manual = { phase: "idle" };
}
