// A master that was started anew before anybody took its place. What it had acknowledged was in its memory, and in that of its
// replicas (cluster-write-acks). So it serves nobody and copies to nobody until each replica it knows has said what it holds
// (a redis-server never does, and is no holder):
//
// 1. One that holds all acknowledged writes takes its place. Of several it is the one with most of the stream; one that still has
//    the stream of the master before, and waits for a copy, has less than any that has ours. Once all have answered nobody can have
//    more, so it asks only those of its siblings that are holders still, lest one of them win too.
// 2. If there is none they were all started anew. What is on its own disk is what there is, and it goes on.
import type { NodeId } from "../../bus/message.ts";
import { isMaster, type ClusterNode } from "../../node.ts";
import { type ClusterState, isForeign } from "../../state.ts";
import type { Turn } from "../../turn.ts";
import { ask, type Holding, sendToPeer, tell } from "./messages.ts";

export type Holdings = Map<NodeId, Holding>;

/** Whether a node that starts may have acknowledged what it does not have any more. */
export function mustRecover(state: ClusterState): boolean {
  const { myself, options } = state;
  return options.writeAcks > 0 && isMaster(myself) && myself.slotCount > 0 && heirsOf(state).length > 0;
}

const heirsOf = (state: ClusterState): ClusterNode[] =>
  [...state.nodes.values()].filter((node) => state.mayInherit(node));

/** At every tick. */
export function recover(turn: Turn): void {
  const { state } = turn;
  const { recovery } = state;
  if (recovery === undefined) return;
  const heirs = heirsOf(state);
  for (const heir of heirs) ask(turn, heir); // one that has answered may have been started anew since
  const silent = heirs.filter((heir) => !recovery.has(heir.id) && !isForeign(state, heir));
  const holders = [...recovery].filter(([, { isHolder }]) => isHolder);
  if (holders.length === 0) return silent.length === 0 ? endRecovery(turn) : undefined;
  if (silent.some(({ linkUp }) => linkUp)) return; // it may have more
  const [best] = holders.reduce((a, b) => (hasMore(b[1], a[1]) ? b : a));
  const heir = state.nodes.get(best);
  const ids = silent.length === 0 ? holders.map(([id]) => id) : [];
  if (heir !== undefined) sendToPeer(turn, heir, "succeed", ids.join(" "));
}

const hasMore = (a: Holding, b: Holding): boolean =>
  a.epoch === b.epoch ? a.offset > b.offset : a.epoch > b.epoch;

/** Replica: a master that recovers asks what we hold. It asks again where we cannot say yet. */
export function answerMaster(turn: Turn, sender: ClusterNode, question: string): void {
  const { state } = turn;
  const { acked, isLoadingCopy, masterLinkUp } = state.replication;
  const master = state.masterOf(state.myself);
  if (master === undefined || isLoadingCopy === true) return;
  if (master === sender) return tell(turn, sender, question, acked);
  // It asks the replicas of all masters without slots, for it may have replaced one of these. Ours may as well be new.
  const mayBeReplaced = !masterLinkUp && acked?.holders.includes(sender.id) === true;
  if (isMaster(master) && master.slotCount === 0 && !mayBeReplaced) tell(turn, sender, question, undefined);
}

export function hearHolding(turn: Turn, sender: ClusterNode, holding: Holding): void {
  const { recovery } = turn.state;
  if (recovery === undefined) return;
  recovery.set(sender.id, holding);
}

export function endRecovery(turn: Turn): void {
  if (turn.state.recovery === undefined) return;
  turn.state.recovery = undefined;
  turn.noteTopology();
}
