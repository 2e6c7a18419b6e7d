// Which replica may take its master's place where writes are acknowledged only once replicas have them (cluster-write-acks;
// replication/holders.ts says who they are). It must have every write that was acknowledged, and nobody may add one meanwhile.
//
// 1. Of R holders `copies` have each write. A candidate asks its siblings how much they have. It stands once it has as much as
//    each of R - copies + 1, itself included: one of these has any given write, and the stream has no gaps.
// 2. The candidate, and a sibling that answers, acknowledge nothing to the old master any more, who may be alive and merely cut
//    off from the voters. So too few are left to complete a write, or to agree on other holders. They go on when the candidate
//    says that it has given up (withholding.ts), never because time has passed: it may have won, and been cut off before anybody heard so.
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
import { electionMs } from "../../options.ts";
import type { AckedWrites, ClusterState } from "../../state.ts";
import type { Turn } from "../../turn.ts";
import { ask, ASK_EVERY_MS, type Holding, parseHolding, sendToPeer } from "./messages.ts";
import { answerMaster, hearHolding } from "./recovery.ts";
import { release, rivalsOf, withhold } from "./withholding.ts";

// --- The candidate --------------------------------------------------------------------------------------------

/** Why this replica must not stand, whatever others have. */
export function whyItMayLackWrites({ state }: Turn): string | undefined {
  const { options, replication } = state;
  if (replication.acked === undefined ? options.writeAcks === 0 : replication.acked.isHolder)
    return undefined;
  return "it may lack acknowledged writes; start the master again, or accept losing them with CLUSTER FAILOVER TAKEOVER";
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
    return told !== undefined && nowMs - told.askedAtMs <= electionMs(state.options) / 2 ? told : undefined;
  };
  const isBehindUs = (id: NodeId): boolean => {
    const told = answerOf(id);
    return told?.replId === acked.replId && told.offset <= offset;
  };
  const hasOlderStream = (id: NodeId): boolean => {
    const told = answerOf(id);
    if (told === undefined || told.replId === acked.replId) return false;
    // A master that has named no holders yet has taken no writes: its stream is the one before it, by another name. Only that master knows.
    return told.epoch < acked.epoch || (told.epoch === acked.epoch && chosenAmong(state) !== undefined);
  };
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

/** The holders that our master, back without its memory, has compared, and of which none has more than we; undefined = it has not. */
const chosenAmong = ({ manual }: ClusterState): readonly NodeId[] | undefined =>
  manual.phase === "ready" ? manual.holders : undefined;

/** Siblings whose answers a candidate needs: of `each` all, of `some` so many. */
interface Asked {
  readonly each: readonly NodeId[];
  readonly some: readonly NodeId[];
  readonly someCount: number;
}

function whomToAsk(state: ClusterState, { holders, copies }: AckedWrites): Asked {
  const isOther = (id: NodeId): boolean => id !== state.myself.id;
  const compared = chosenAmong(state);
  if (compared !== undefined) return { each: compared.filter(isOther), some: [], someCount: 0 };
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

/** A sibling is told once nothing is acknowledged any more. */
export function hearAsk(turn: Turn, sender: ClusterNode, question: string): void {
  const { state } = turn;
  if (!isReplica(state.myself)) return;
  if (isMaster(sender)) return answerMaster(turn, sender, question);
  if (sender.masterId !== state.myself.masterId) return;
  if (state.replication.acked?.isHolder !== true || state.saveFault !== undefined) return;
  turn.promise(); // a restart must not make it forget
  withhold(turn, sender.id, question);
}
