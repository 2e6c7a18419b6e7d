// This node's own role: whom it follows, and becoming a master again.
import { forEachSlot, slotRanges, slotsIn } from "./bus/slot-bitmap.ts";
import { withdraw } from "./failover/heirs/standing.ts";
import { releaseWinner } from "./failover/heirs/withholding.ts";
import { endManual } from "./failover/manual-failover.ts";
import { type ClusterNode, hasFailed, isMaster } from "./node.ts";
import { markDeparted, suspectDepartedKeys } from "./stale-keys.ts";
import { NOTHING_REPLICATED } from "./state.ts";
import { isBeingReplaced, successorOf } from "./failover/successor.ts";
import type { Turn } from "./turn.ts";

/**
 * Makes this node the replica of a master; slots it held and slots being moved are let go. The others are to hear of them
 * from whoever took them: one that first hears that their owner is a replica takes them for nobody's, and answers its
 * clients that the cluster is down.
 * @param isHeir it took over from our master, or from us: our data is an earlier state of its own
 */
export function becomeReplicaOf(turn: Turn, master: ClusterNode, isHeir = false): void {
  const { state } = turn;
  endManual(turn); // a master that yielded has done so
  withdraw(turn);
  releaseWinner(turn, master.id);
  state.recovery = undefined;
  state.election = { phase: "idle" }; // votes were for another master's place
  state.askedSiblingsAtMs = 0;
  const seat = state.mastersSeat(state.myself);
  const formerSlots = seat === undefined ? [] : slotsIn(slotRanges(seat.slots));
  // This node's imports are in its data until a full sync replaces it.
  for (const slot of state.slots.importing.keys()) state.slots.replicatedImports.add(slot);
  state.turnIntoReplica(state.myself, master.id);
  state.slots.migrating.clear();
  state.slots.importing.clear();
  state.slots.leaving.clear();
  state.lostSlots.clear();
  state.replacedTicks = 0;
  state.shardChange = undefined;
  forEachSlot(master.slots, (slot) => void state.slots.unmarkGiven(slot));
  suspectDepartedKeys(turn);
  markDeparted(turn, formerSlots);
  // What we have is another master's, and no reason to take this one's place before its own has come.
  // So it is where our stream names holders without the heir: the old master went on after it was replaced.
  const sharesHistory = isHeir && state.replication.acked?.holders.includes(master.id) !== false;
  if (!sharesHistory) state.replication = NOTHING_REPLICATED;
  turn.followed = undefined;
  followMaster(turn, sharesHistory);
  turn.saveNow();
  turn.noteTopology();
  turn.notes.announceLater = true;
}

/** Has replication follow our master where it is now, as soon as its address is known. */
export function followMaster(turn: Turn, sharesHistory = true): void {
  const { state } = turn;
  const { myself } = state;
  const master = isMaster(myself) ? undefined : state.masterOf(myself);
  if (master === undefined || master.ip === "" || master.port === 0) return;
  const target = `${master.id} ${master.ip} ${master.port}`;
  if (turn.followed === target) return;
  turn.followed = target;
  turn.do({ type: "replicateFrom", node: master.id, ip: master.ip, port: master.port, sharesHistory });
}

/** Makes this node a master: of what slots, the caller knows. */
export function becomeMaster(turn: Turn): void {
  const { state } = turn;
  if (!state.turnIntoMaster(state.myself)) return;
  turn.followed = undefined;
  state.shardChange = undefined;
  releaseWinner(turn, state.myself.id);
  turn.do({ type: "promote" });
  turn.saveNow();
  turn.noteTopology();
  turn.notes.announce = true;
}

/**
 * When our master became a replica itself, we follow whom it follows: replicas do not chain.
 * @param isHeir as in `becomeReplicaOf`
 */
export function followMastersMaster(turn: Turn, isHeir = false): void {
  const { state } = turn;
  const master = isMaster(state.myself) ? undefined : state.masterOf(state.myself);
  if (master === undefined || isMaster(master)) return;
  // A master that was replaced may have joined another shard: Redis follows the node that takes its last slot.
  const successor = isBeingReplaced(state) ? successorOf(state) : undefined;
  const grandmaster = successor ?? state.masterOf(master);
  if (grandmaster === undefined || grandmaster === state.myself || !isMaster(grandmaster)) return;
  // An old packet: it has just taken that one's place, and will say so once more.
  if (hasFailed(grandmaster) && grandmaster.slotCount === 0) return;
  turn.log("notice", `My master ${master.id} is a replica now. Replicating ${grandmaster.id}.`);
  becomeReplicaOf(turn, grandmaster, isHeir || state.heirs.get(master.id) === grandmaster.id);
}
