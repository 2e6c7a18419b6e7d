// Recovery of a master that uses cluster-write-acks and restarts before any replica has replaced it. Writes
// that the master acknowledged may now exist only in its replicas' memory. So the master serves no client and
// starts no sync until its replicas have reported their status. A replica is "in sync" if it still has every
// write that it has acknowledged. A redis-server replica never reports and is never in sync, so the master
// does not wait for it.
//
// 1. If any replica is still in sync, the master asks the in-sync replica with the most data to take over.
//    Data from a later configEpoch counts as more data, whatever the offset. If all replicas have replied,
//    the request lists the in-sync replicas. Before its election, the chosen replica then needs replies only
//    from the listed replicas (see eligibility.ts).
// 2. If no replica is in sync, all replicas have restarted too. The master resumes with the data from its own
//    disk.
import { isMaster, type ClusterNode } from "../../node.ts";
import { type ClusterState, isRedisServer } from "../../state.ts";
import type { StepContext } from "../../step-context.ts";
import { requestStatus, sendToPeer, sendStatus } from "./messages.ts";
import type { ReplicaStatus } from "../../state/failover.ts";

/** Returns true if this node, at startup, may have lost writes that it acknowledged. */
export function mustRecover(state: ClusterState): boolean {
  const { myself, options } = state;
  if (!isMaster(myself) || myself.slotCount === 0) return false;
  // Without cluster-write-acks, a replica can attach before nodes.conf lists it as one (see ../restart.ts).
  return options.writeAcks > 0 ? possibleCandidates(state).length > 0 : state.nodes.size > 1;
}

const possibleCandidates = (state: ClusterState): ClusterNode[] =>
  [...state.nodes.values()].filter((node) => state.isPossibleCandidate(node));

/** Advances the recovery. Called at every tick. */
export function recover(step: StepContext): void {
  const { state } = step;
  const { recovery } = state;
  if (recovery === undefined || state.options.writeAcks === 0) return;
  const replicas = possibleCandidates(state);
  for (const replica of replicas) requestStatus(step, replica); // ask every replica again, because a replica may have restarted since its reply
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
  // The sender is not this replica's master. It asks anyway if this replica's master has no slots, because
  // the sender may have replaced that master before restarting. If that master is in fact just a new, empty
  // master, reply that this replica has no data from the sender.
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
