// Recovery of a master that restarts, with cluster-write-acks, before any replica has replaced it.
// Acknowledged writes may now exist only in its replicas' memory. So the master serves no client and starts
// no sync until each known replica has reported its status. A redis-server replica never reports and is never
// in sync, so it is not waited for.
//
// 1. If any replica is still in sync, the master asks the one with the most data to take over. A replica that
//    still has the previous master's stream ranks below any replica with this master's stream. If all
//    replicas have replied, none can have more data, so the candidate only has to fence the remaining in-sync
//    siblings to keep them from winning too.
// 2. If no replica is in sync, all of them have restarted too. The master resumes with the data from its own
//    disk.
import type { NodeId } from "../../bus/message.ts";
import { isMaster, type ClusterNode } from "../../node.ts";
import { type ClusterState, isRedisServer } from "../../state.ts";
import type { StepContext } from "../../step-context.ts";
import { requestStatus, type ReplicaStatus, sendToPeer, sendStatus } from "./messages.ts";

export type ReplicaStatuses = Map<NodeId, ReplicaStatus>;

/** Returns true if this node, at startup, may have lost writes that it acknowledged. */
export function mustRecover(state: ClusterState): boolean {
  const { myself, options } = state;
  return (
    options.writeAcks > 0 && isMaster(myself) && myself.slotCount > 0 && possibleCandidates(state).length > 0
  );
}

const possibleCandidates = (state: ClusterState): ClusterNode[] =>
  [...state.nodes.values()].filter((node) => state.isPossibleCandidate(node));

/** Advances the recovery. Called at every tick. */
export function recover(step: StepContext): void {
  const { state } = step;
  const { recovery } = state;
  if (recovery === undefined) return;
  const replicas = possibleCandidates(state);
  for (const replica of replicas) requestStatus(step, replica); // ask all again, because a replica may have restarted since its reply
  const silent = replicas.filter((replica) => !recovery.has(replica.id) && !isRedisServer(state, replica));
  const inSyncReplicas = [...recovery].filter(([, { isInSync }]) => isInSync);
  if (inSyncReplicas.length === 0) return silent.length === 0 ? endRecovery(step) : undefined;
  if (silent.some(({ linkUp }) => linkUp)) return; // a connected replica that has not replied may have more data
  const [best] = inSyncReplicas.reduce((a, b) => (hasMore(b[1], a[1]) ? b : a));
  const replica = state.nodes.get(best);
  const ids = silent.length === 0 ? inSyncReplicas.map(([id]) => id) : [];
  if (replica !== undefined) sendToPeer(step, replica, "takeOver", ids.join(" "));
}

const hasMore = (a: ReplicaStatus, b: ReplicaStatus): boolean =>
  a.epoch === b.epoch ? a.offset > b.offset : a.epoch > b.epoch;

/**
 * Replica: replies to a recovering master's status request. Sends nothing if the status is not known yet,
 * because the master retries.
 */
export function answerMaster(step: StepContext, sender: ClusterNode, requestToken: string): void {
  const { state } = step;
  const { acked, isLoadingFullSync, masterLinkUp } = state.replication;
  const master = state.masterOf(state.myself);
  if (master === undefined || isLoadingFullSync === true) return;
  if (master === sender) return sendStatus(step, sender, requestToken, acked);
  // The sender asks the replicas of every master without slots, because it may have replaced one of them. If
  // this replica's master is simply a new, empty master, reply that there is no data from the sender.
  const mayBeReplaced = !masterLinkUp && acked?.inSyncReplicas.includes(sender.id) === true;
  if (isMaster(master) && master.slotCount === 0 && !mayBeReplaced)
    sendStatus(step, sender, requestToken, undefined);
}

export function recordRecoveryStatus(step: StepContext, sender: ClusterNode, status: ReplicaStatus): void {
  const { recovery } = step.state;
  if (recovery === undefined) return;
  recovery.set(sender.id, status);
}

export function endRecovery(step: StepContext): void {
  if (step.state.recovery === undefined) return;
  step.state.recovery = undefined;
  step.markTopologyChanged();
}
