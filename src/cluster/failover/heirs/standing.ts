// Which replica may take its master's place where writes are acknowledged only once replicas have them (cluster-write-acks;
// replication/holders.ts says who they are). It must have every write that was acknowledged, and nobody may add one meanwhile.
//
// 1. Of R holders `copies` have each write. A candidate asks its siblings how much they have. It stands once it has as much as
//    each of R - copies + 1, itself included: one of these has any given write, and the stream has no gaps.
// 2. The candidate, and a sibling that answers, acknowledge nothing to the old master any more, who may be alive and merely cut
//    off from the voters. So too few are left to complete a write, or to agree on other holders. They go on when the candidate
//    has given up, or when its election must be over.
// 3. A process that was started anew has lost what it had in memory: it neither stands nor answers until its master's stream
//    names it again.
//
// If too few answer the shard stays down: until they are back, or an operator says CLUSTER FAILOVER TAKEOVER.
import type { NodeId } from "../../bus/message.ts";
import { startManual } from "../manual-failover.ts";
import { isMaster, isReplica, type ClusterNode } from "../../node.ts";
import type { Turn } from "../../turn.ts";
import { ask, sendToPeer } from "./messages.ts";
import { HAS_ALL, hearHolding, type Holding } from "./recovery.ts";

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
  if (acked === undefined) return true;
  const needed = Math.max(1, acked.holders.length - acked.copies + 1);
  const siblings = acked.holders.filter((id) => id !== state.myself.id);
  const isBehindUs = (id: NodeId): boolean => {
    const told = state.standings.get(id);
    // It acknowledges nothing from then on for as long as two elections.
    if (told === undefined || nowMs - told.askedAtMs > electionMs(turn) / 2) return false;
    return told.replId === acked.replId && told.offset <= offset;
  };
  const isEnough = acked.isWithheld && 1 + siblings.filter(isBehindUs).length >= needed;
  if (nowMs - state.askedSiblingsAtMs < ASK_EVERY_MS) return isEnough;
  state.askedSiblingsAtMs = nowMs;
  withhold(turn, state.myself.id);
  if (needed === 1) return isEnough;
  for (const id of siblings) {
    const node = state.nodes.get(id);
    if (node !== undefined) ask(turn, node);
  }
  return isEnough;
}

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

/** What siblings said does not hold any more: this process may have stood still for longer than they wait. */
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
  if (state.replication.acked?.isHolder === true) startManual(turn, true, text === HAS_ALL);
}

/** Our master, back without its memory, is told at once; a sibling once nothing is acknowledged any more. */
export function hearAsk(turn: Turn, sender: ClusterNode, question: string): void {
  const { state } = turn;
  if (!isReplica(state.myself)) return;
  if (state.masterOf(state.myself) === sender) return tell(turn, sender, question);
  if (isMaster(sender) || sender.masterId !== state.myself.masterId) return;
  if (state.replication.acked?.isHolder !== true || state.saveFault !== undefined) return;
  withhold(turn, sender.id, question);
  turn.saveNow(); // a restart must not make it forget
}

/** @param question of a candidate that is to be told how much there is */
function withhold(turn: Turn, candidate: NodeId, question?: string): void {
  const { state, nowMs } = turn;
  const candidates = new Map(state.withholding?.candidates).set(candidate, question);
  state.withholding = { candidates, untilMs: nowMs + 2 * electionMs(turn) };
  turn.do({ type: "withholdAcks", on: true });
}

export function release(turn: Turn, candidate: NodeId): void {
  const { withholding } = turn.state;
  if (withholding?.candidates.delete(candidate) === true && withholding.candidates.size === 0)
    endWithholding(turn);
}

/** Replication stands as the shell says. If it acknowledges nothing any more, our offset is what candidates may go by. */
export function answerCandidates(turn: Turn): void {
  const { nodes, replication, withholding } = turn.state;
  if (withholding === undefined || replication.acked?.isWithheld !== true) return;
  for (const [id, question] of withholding.candidates) {
    const node = nodes.get(id);
    if (node !== undefined && question !== undefined) tell(turn, node, question);
    withholding.candidates.set(id, undefined);
  }
}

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

/** The last run had promised it, and nobody knows how long ago. */
export function withholdAgain(turn: Turn, nowMs: number): void {
  turn.state.withholding = { candidates: new Map(), untilMs: nowMs + 2 * electionMs(turn) };
}

export function expireWithholding(turn: Turn): void {
  const { withholding } = turn.state;
  if (withholding !== undefined && turn.nowMs > withholding.untilMs) endWithholding(turn);
}

/** There is another master, or the old one stays. */
export function endWithholding(turn: Turn): void {
  if (turn.state.withholding === undefined) return;
  turn.state.withholding = undefined;
  turn.saveSoon();
  turn.do({ type: "withholdAcks", on: false });
}
