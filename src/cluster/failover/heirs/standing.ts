// Which replica may take its master's place where writes are acknowledged only once replicas have them (cluster-write-acks;
// replication/holders.ts says who they are). It must have every write that was acknowledged, and nobody may add one meanwhile.
//
// 1. Of R holders `copies` have each write. A candidate asks its siblings how much they have. It stands once it has as much as
//    each of R - copies + 1, itself included: one of these has any given write, and the stream has no gaps.
// 2. The candidate, and a sibling that answers, acknowledge nothing to the old master any more, who may be alive and merely cut
//    off from the voters. So too few are left to complete a write, or to agree on other holders. They go on when the candidate
//    says that it has given up, never because time has passed: it may have won, and been cut off before anybody heard so.
//    That holds for a manual failover too, whose master goes on after a while. It holds under the next master as well, for the
//    candidate may win after that one, with what it was told before. So a winner that has answered others serves once they withdraw.
// 3. A process that was started anew has lost what it had in memory: it neither stands nor answers until its master's stream
//    names it again.
//
// If too few answer the shard stays down: until they are back, or an operator says CLUSTER FAILOVER TAKEOVER. If a candidate is gone
// without a word, it takes no writes: until that one is back, or an operator says CLUSTER FORGET.
import type { NodeId } from "../../bus/message.ts";
import { startForced } from "../manual-failover.ts";
import { isMaster, isReplica, type ClusterNode } from "../../node.ts";
import type { AckedWrites, ClusterState, Withholding } from "../../state.ts";
import type { Turn } from "../../turn.ts";
import { ask, sendToPeer } from "./messages.ts";
import { hearHolding, type Holding } from "./recovery.ts";

const ASK_EVERY_MS = 500;
const ELECTION_MIN_MS = 2000;

/** How long an election may take. */
export function electionMs({ state }: Turn): number {
  return Math.max(2 * state.options.nodeTimeoutMs, ELECTION_MIN_MS);
}

// --- The candidate --------------------------------------------------------------------------------------------

/** Why this replica must not stand, whatever others have. */
export function whyItMayLackWrites({ state }: Turn): string | undefined {
  const { options, replication } = state;
  if (replication.acked === undefined ? options.writeAcks === 0 : replication.acked.isHolder)
    return undefined;
  return "it may lack acknowledged writes; CLUSTER FAILOVER TAKEOVER takes over all the same";
}

/** Whether this replica is known to have every acknowledged write; as long as it is not, siblings are asked. */
export function hasEveryWrite(turn: Turn): boolean {
  const { state, nowMs } = turn;
  const { acked, offset } = state.replication;
  // Without names of holders nobody can be asked. A master that stands still for a manual failover does not tell them.
  if (acked === undefined) return state.options.writeAcks === 0 || !hasSibling(state);
  const { each, some, someCount } = whomToAsk(state, acked);
  const answerOf = (id: NodeId): Holding | undefined => {
    const told = state.standings.get(id);
    return told !== undefined && nowMs - told.askedAtMs <= electionMs(turn) / 2 ? told : undefined;
  };
  const isBehindUs = (id: NodeId): boolean => {
    const told = answerOf(id);
    return told?.replId === acked.replId && told.offset <= offset;
  };
  const hasOlderStream = (id: NodeId): boolean => (answerOf(id)?.epoch ?? Infinity) < acked.epoch;
  const isEnough =
    acked.isWithheld &&
    each.every((id) => isBehindUs(id) || hasOlderStream(id)) &&
    some.filter(isBehindUs).length >= someCount;
  if (nowMs - state.askedSiblingsAtMs < ASK_EVERY_MS) return isEnough;
  state.askedSiblingsAtMs = nowMs;
  withhold(turn, state.myself.id);
  for (const id of [...each, ...some]) {
    const node = state.nodes.get(id);
    if (node !== undefined) ask(turn, node);
  }
  return isEnough;
}

/** Siblings whose answers a candidate needs: of `each` all, of `some` so many. */
interface Asked {
  readonly each: readonly NodeId[];
  readonly some: readonly NodeId[];
  readonly someCount: number;
}

function whomToAsk(state: ClusterState, { holders, copies }: AckedWrites): Asked {
  const { manual, myself } = state;
  const isOther = (id: NodeId): boolean => id !== myself.id;
  if (manual.phase === "ready" && manual.holders !== undefined)
    return { each: manual.holders.filter(isOther), some: [], someCount: 0 };
  const siblings = holders.filter(isOther);
  const someCount = Math.max(1, holders.length - copies + 1) - (holders.length - siblings.length);
  // Our master may have left out one that has taken its place, and has writes of its own acknowledged.
  const each = rivalsOf(state).filter((id) => !siblings.includes(id));
  return { each, some: someCount > 0 ? siblings : [], someCount };
}

const hasSibling = (state: ClusterState): boolean =>
  state.peers().some(({ masterId }) => masterId === state.myself.masterId);

/** This replica does not stand any more: siblings need not wait for the end of its election. */
export function withdraw(turn: Turn): void {
  const { state } = turn;
  if (state.askedSiblingsAtMs === 0) return;
  forgetStandings(turn);
  release(turn, state.myself.id);
  for (const id of state.replication.acked?.holders ?? []) {
    const node = state.nodes.get(id);
    if (node !== undefined && node !== state.myself) sendToPeer(turn, node, "withdraw");
  }
}

/** A sibling that we once asked has not heard how it ended. If we took this master's place, our heartbeats tell it so. */
export function hearInquire(turn: Turn, sender: ClusterNode, masterId: NodeId): void {
  const { election, nodes } = turn.state;
  const isUnreplaced = (nodes.get(masterId)?.slotCount ?? 0) > 0;
  if (election.phase !== "idle" || !isUnreplaced) return;
  withdraw(turn);
  forgetStandings(turn); // what it has told us is void from now on
  sendToPeer(turn, sender, "withdraw");
}

/** What siblings said does not hold any more: this process has withdrawn, or has stood still. */
export function forgetStandings({ state, nowMs }: Turn): void {
  if (state.replication.acked === undefined) return;
  state.standings.clear();
  state.standingsSinceMs = nowMs; // some may be on their way
  state.askedSiblingsAtMs = 0;
  if (state.election.phase === "voting") state.election = { phase: "idle" };
}

// --- Its siblings ---------------------------------------------------------------------------------------------

export function hearTell(turn: Turn, sender: ClusterNode, text: string): void {
  const { state } = turn;
  const holding = parseHolding(text);
  if (holding.isHolder && holding.askedAtMs >= state.standingsSinceMs)
    state.standings.set(sender.id, holding);
  hearHolding(turn, sender, holding);
}

/** Our master has come back without its memory: we are to take its place. */
export function hearSucceed(turn: Turn, sender: ClusterNode, text: string): void {
  const { state } = turn;
  if (state.masterOf(state.myself) !== sender || state.manual.phase !== "idle") return;
  if (state.replication.acked?.isHolder === true)
    startForced(turn, text === "" ? undefined : text.split(" "));
}

/** Our master, back without its memory, is told at once; a sibling once nothing is acknowledged any more. */
export function hearAsk(turn: Turn, sender: ClusterNode, question: string): void {
  const { state } = turn;
  if (!isReplica(state.myself)) return;
  if (state.masterOf(state.myself) === sender) return tell(turn, sender, question);
  if (isMaster(sender) || sender.masterId !== state.myself.masterId) return;
  if (state.replication.acked?.isHolder !== true || state.saveFault !== undefined) return;
  turn.promise(); // a restart must not make it forget
  withhold(turn, sender.id, question);
}

/** @param question of a candidate that is to be told how much there is */
function withhold(turn: Turn, candidate: NodeId, question?: string): void {
  const { state, nowMs } = turn;
  const candidates = new Map(state.withholding?.candidates).set(candidate, question);
  const first = { inquireAtMs: nowMs + 2 * electionMs(turn), isOverdue: false };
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
    if (node !== undefined && question !== undefined) tell(turn, node, question);
  }
  turn.state.withholding = {
    ...withholding,
    candidates: withoutQuestions([...withholding.candidates.keys()]),
  };
}

const withoutQuestions = (ids: readonly NodeId[]): Withholding["candidates"] =>
  new Map(ids.map((id) => [id, undefined]));

function tell(turn: Turn, node: ClusterNode, question: string): void {
  const { acked, offset } = turn.state.replication;
  const words = [question, acked?.replId ?? "-", acked?.epoch ?? 0, offset, acked?.isHolder === true ? 1 : 0];
  sendToPeer(turn, node, "tell", words.join(" "));
}

function parseHolding(text: string): Holding {
  const [askedAtMs, replId = "", epoch, offset, isHolder] = text.split(" ");
  return {
    askedAtMs: Number(askedAtMs),
    replId,
    epoch: Number(epoch),
    offset: Number(offset),
    isHolder: isHolder === "1",
  };
}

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
