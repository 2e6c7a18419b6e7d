// A failover an operator asks for. The master stands still until the replica has all its data, so that nothing is
// lost; then the replica is elected as if the master had failed, with voters told to answer all the same.
import type { Header, NodeId } from "../bus/message.ts";
import { ping } from "../gossip/heartbeats.ts";
import { isMaster, isReplica, type ClusterNode } from "../node.ts";
import type { ClusterState } from "../state.ts";
import type { Turn } from "../turn.ts";

/** How long a manual failover may take. */
export const MANUAL_LIMIT_MS = 5000;
/** The master holds writes for longer than that: until it has heard who its successor is. */
const PAUSE_MS = MANUAL_LIMIT_MS * 2;
/** A master that does not stand still by then may not have known that we are its replica: it became one a moment ago, or we did. */
const ASK_EVERY_MS = 500;

export function mayElectManually(state: ClusterState): boolean {
  return state.manual.phase === "ready";
}

/** Replica: its link to the master has not been up since this process started, or since it joined the shard. */
export function hasNeverSynced({ replication }: ClusterState): boolean {
  return !replication.masterLinkUp && replication.masterLastSeenAtMs === 0;
}

/** Replica: begins, with the master's help. */
export function startManual(turn: Turn): void {
  endManual(turn);
  askMaster(turn, turn.nowMs + MANUAL_LIMIT_MS);
}

/** Replica: begins without it. @param holders all that are left, where a master that was started anew knows that none has more than we */
export function startForced(turn: Turn, holders?: readonly NodeId[]): void {
  endManual(turn);
  turn.state.manual = {
    phase: "ready",
    endAtMs: turn.nowMs + MANUAL_LIMIT_MS,
    hasAll: holders !== undefined,
    holders,
  };
}

function askMaster(turn: Turn, endAtMs: number): void {
  const { state, nowMs } = turn;
  state.manual = { phase: "waiting", endAtMs, askedAtMs: nowMs };
  const master = state.masterOf(state.myself);
  if (master?.link !== undefined) turn.send(master.link, { type: "mfStart" });
}

/** Master: one of our replicas asks us to stand still. */
export function hearManualStart(turn: Turn, sender: ClusterNode): void {
  const { state, nowMs } = turn;
  if (!isMaster(state.myself) || state.masterOf(sender) !== state.myself || state.isLoading) return;
  if (state.recovery !== undefined) return; // what we have is not all there is
  const { manual } = state;
  const isKnown = manual.phase === "yielding" && manual.replica === sender.id;
  if (isKnown && manual.endAtMs - nowMs >= ASK_EVERY_MS / 2) return; // it asks again
  endManual(turn);
  state.manual = { phase: "yielding", replica: sender.id, endAtMs: nowMs + MANUAL_LIMIT_MS };
  turn.do({ type: "pauseWrites", untilMs: turn.clock.outer(nowMs + PAUSE_MS) });
  turn.log("notice", `Manual failover requested by replica ${sender.id}.`);
}

/**
 * Master: its successor can have all it has. While another node may be taking slots whole (see requests/handover.ts) that waits: the
 * successor would claim them too.
 */
export function standsStill({ myself, manual, replication, slots }: Readonly<ClusterState>): boolean {
  return (
    isMaster(myself) && manual.phase === "yielding" && replication.writesPaused && slots.leaving.size === 0
  );
}

/** Master: once the shell reports that writes are held, the successor hears our final offset, and again each tick. */
export function pingSuccessor(turn: Turn): void {
  const { state } = turn;
  if (state.manual.phase !== "yielding" || !standsStill(state)) return;
  const node = state.nodes.get(state.manual.replica);
  if (node !== undefined) ping(turn, node);
}

/** Replica: the master stands still, and its header says at which offset. */
export function hearPaused(turn: Turn, sender: ClusterNode, header: Header): void {
  const { state } = turn;
  const { manual } = state;
  if (manual.phase !== "waiting" || !header.paused || !isReplica(state.myself)) return;
  if (state.masterOf(state.myself) !== sender) return;
  state.manual = { phase: "catchingUp", offset: header.offset, endAtMs: manual.endAtMs };
  turn.log("notice", `Received replication offset for paused master manual failover: ${header.offset}`);
  catchUp(turn);
}

/** Replica: all the master's data is here. Offsets are comparable only while the link is up: the master has accepted our history. */
export function catchUp(turn: Turn): void {
  const { state } = turn;
  const { manual } = state;
  const { masterLinkUp, offset } = state.replication;
  if (manual.phase !== "catchingUp" || !masterLinkUp || offset !== manual.offset) return;
  state.manual = { phase: "ready", endAtMs: manual.endAtMs, hasAll: true };
  turn.log("notice", "All master replication stream processed, manual failover can start.");
}

/** At every tick. */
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
 * Replica: this process stood still for so long, which its clock leaves out. Its master did not, and may have gone on with its
 * writes. (A master that stood still goes on waiting: it may have been replaced.)
 */
export function ageManual(turn: Turn, sleptMs: number): void {
  const { state } = turn;
  const { manual } = state;
  if (manual.phase === "idle" || manual.phase === "yielding") return;
  state.manual = { ...manual, endAtMs: manual.endAtMs - sleptMs };
  expireManual(turn);
  if (!mayElectManually(state)) state.election = { phase: "idle" }; // votes that were given then count no more
}

/** However it went: writes the master held go on. */
export function endManual(turn: Turn): void {
  const { state } = turn;
  if (state.manual.phase === "yielding") turn.do({ type: "resumeWrites" });
  state.manual = { phase: "idle" };
}
