// A replica's promise to candidates for its master's place: it acknowledges nothing until each of them has withdrawn, is the master, or
// is forgotten. The promise is saved before it is given. standing.ts says why elections need it.
import type { NodeId } from "../../bus/message.ts";
import { isMaster } from "../../node.ts";
import { electionMs } from "../../options.ts";
import type { ClusterState, Withholding } from "../../state.ts";
import type { Turn } from "../../turn.ts";
import { ASK_EVERY_MS, sendToPeer, tell } from "./messages.ts";

/** @param question of a candidate that is to be told how much there is */
export function withhold(turn: Turn, candidate: NodeId, question?: string): void {
  const { state, nowMs } = turn;
  const candidates = new Map(state.withholding?.candidates).set(candidate, question);
  const first = { inquireAtMs: nowMs + 2 * electionMs(state.options), isOverdue: false };
  state.withholding = { ...(state.withholding ?? first), candidates };
  turn.do({ type: "withholdAcks", on: true });
}

export function release(turn: Turn, candidate: NodeId): void {
  const { withholding } = turn.state;
  if (withholding?.candidates.has(candidate) !== true) return;
  const candidates = new Map([...withholding.candidates].filter(([id]) => id !== candidate));
  if (candidates.size === 0) endWithholding(turn);
  else turn.state.withholding = { ...withholding, candidates };
}

/** Replication stands as the shell says. If it acknowledges nothing any more, our offset is what candidates may go by. */
export function answerCandidates(turn: Turn): void {
  const { nodes, replication, saveFault, withholding } = turn.state;
  if (withholding === undefined || replication.acked?.isWithheld !== true || saveFault !== undefined) return;
  for (const [id, question] of withholding.candidates) {
    const node = nodes.get(id);
    if (node !== undefined && question !== undefined) tell(turn, node, question, replication.acked);
  }
  turn.state.withholding = {
    ...withholding,
    candidates: withoutQuestions([...withholding.candidates.keys()]),
  };
}

const withoutQuestions = (ids: readonly NodeId[]): Withholding["candidates"] =>
  new Map(ids.map((id) => [id, undefined]));

/** The siblings that this replica has promised to acknowledge nothing. */
export function rivalsOf({ myself, withholding }: ClusterState): NodeId[] {
  return [...(withholding?.candidates.keys() ?? [])].filter((id) => id !== myself.id);
}

/** The last run had promised it to these. */
export function withholdAgain({ state }: Turn, rivals: readonly NodeId[]): void {
  state.withholding = { candidates: withoutQuestions(rivals), inquireAtMs: 0, isOverdue: false };
}

/** At every tick. Once their elections must be over, candidates are asked how they ended: a word of theirs may have been lost. */
export function inquire(turn: Turn): void {
  const { state, nowMs } = turn;
  const { myself, nodes, withholding } = state;
  if (withholding === undefined || nowMs <= withholding.inquireAtMs) return;
  if (isMaster(myself) && myself.slotCount === 0) return endWithholding(turn); // it has been overruled
  state.withholding = { ...withholding, inquireAtMs: nowMs + ASK_EVERY_MS, isOverdue: true };
  if (state.election.phase === "idle") release(turn, myself.id);
  for (const id of rivalsOf(state)) {
    const node = nodes.get(id);
    if (node === undefined) {
      release(turn, id);
      continue;
    }
    if (!withholding.isOverdue)
      turn.log(
        "warning",
        `Replica ${id} may have taken over: no write is acknowledged until it answers, or CLUSTER FORGET says it is gone for good.`,
      );
    sendToPeer(turn, node, "inquire", myself.masterId ?? myself.id);
  }
}

/** The shard has another master, which may be this node. Other candidates are still waited for, and soon asked. */
export function releaseWinner(turn: Turn, winner: NodeId): void {
  const { state, nowMs } = turn;
  release(turn, winner);
  release(turn, state.myself.id);
  if (state.withholding !== undefined)
    state.withholding = { ...state.withholding, inquireAtMs: nowMs + ASK_EVERY_MS };
}

/** Whether this master may yet be overruled by a sibling that it answered while it was a replica. */
export const awaitsRivals = ({ myself, withholding }: ClusterState): boolean =>
  withholding !== undefined && isMaster(myself);

/** Nobody is waited for any more, or an operator has decided. */
export function endWithholding(turn: Turn): void {
  if (turn.state.withholding === undefined) return;
  turn.state.withholding = undefined;
  turn.notes.health = true;
  turn.saveSoon();
  turn.do({ type: "withholdAcks", on: false });
}
