// Recovery of a master that uses cluster-write-acks and restarts before any replica has replaced it. Writes that the
// master acknowledged may now exist only on other nodes. So the master serves no client and starts no sync until it
// has compared their statuses with its own files. A redis-server never reports, so the master does not wait for it.
//
// 1. If the master is complete (see eligibility.ts), it may resume whatever the others have. It still prefers a
//    replica that has kept running and is not behind, because the other replicas need no full sync from that one.
// 2. Otherwise the node with the latest data continues, once all nodes have replied. Until then, the master asks the
//    best complete replica to take over, which succeeds only if that replica finds a quorum.
//
// A master that resumes may have forgotten the last lists that it announced. It therefore acknowledges no write until
// every replica that may have such a list has received a new one. If one of them stays away, unblocking.ts applies.
import type { NodeId } from "../../bus/message.ts";
import { NO_POSITION, positionOf, requestStatus, sendToPeer, sendStatus } from "./messages.ts";
import {
  isBarredFromFailover,
  isMaster,
  isReplica,
  isSuspectedOrFailed,
  type ClusterNode,
} from "../../node.ts";
import { type ClusterState, isRedisServer } from "../../state.ts";
import type { ReplicaStatus } from "../../state/failover.ts";
import type { StepContext } from "../../step-context.ts";
import { startForced } from "../manual-failover.ts";
import { hasShardData } from "../validity.ts";
import { isAhead, membersOf } from "./members.ts";

/** Returns true if this node, at startup, may have lost writes that it acknowledged. */
export function mustRecover(state: ClusterState): boolean {
  const { myself, options } = state;
  if (!isMaster(myself) || myself.slotCount === 0) return false;
  // Without cluster-write-acks, a replica can attach before nodes.conf lists it as one (see ../restart.ts).
  return options.writeAcks > 0 ? peersToCompare(state).length > 0 : state.nodes.size > 1;
}

function peersToCompare(state: ClusterState): ClusterNode[] {
  const { myself, replication } = state;
  const members = membersOf(state, myself, replication.acked?.epoch ?? 0);
  return state
    .peers()
    .filter((node) => members.includes(node) || mayReplicateMe(state, node) || isListed(state, node));
}

const mayReplicateMe = (state: ClusterState, node: ClusterNode): boolean =>
  isReplica(node) && (state.masterOf(node) ?? state.myself) === state.myself;

const isListed = (state: ClusterState, node: ClusterNode): boolean =>
  state.replication.acked?.inSyncReplicas.includes(node.id) === true && state.isPossibleCandidate(node);

/** True if this master would ask the replica after a restart without files. Only such a replica may count. */
export const isKnownReplica = (state: ClusterState, node: ClusterNode): boolean =>
  mayReplicateMe(state, node) || (isReplica(node) && membersOf(state, state.myself, 0).includes(node));

/**
 * Advances the recovery. Called at every tick.
 * @param mayLog true at the ticks at which a wait is logged
 */
export function recover(step: StepContext, mayLog: boolean): void {
  const { state } = step;
  const { recovery } = state;
  if (recovery === undefined || state.options.writeAcks === 0) return;
  const peers = peersToCompare(state);
  for (const node of peers) {
    requestStatus(step, node); // again, because the node may have restarted since its reply
    if (isSuspectedOrFailed(node)) recovery.delete(node.id);
  }
  // A replaced master whose process has ended has nothing that its successor did not have too.
  const isExempt = (node: ClusterNode): boolean =>
    (isMaster(node) && node.wasLinkRefused) || isRedisServer(state, node);
  const silent = peers.filter((node) => !recovery.has(node.id) && !isExempt(node));
  if (mayLog && silent.length > 0)
    step.log(
      "warning",
      `Still waiting for ${silent.map(({ id }) => id).join(" and ")}, which may have acknowledged writes that this master lost in its restart. If such a node is lost, CLUSTER FORGET it on all nodes.`,
    );
  const mayReply = silent.filter((node) => !isSuspectedOrFailed(node));
  if (mayReply.some(({ linkUp }) => linkUp)) return;

  const statuses = peers.flatMap((node) => {
    const status = recovery.get(node.id);
    return status === undefined || status.epoch < 0 || isBarredFromFailover(node) ? [] : [{ node, status }];
  });
  const successor = chooseSuccessor(step, statuses, silent);
  if (successor !== undefined) {
    const toFence = statuses.filter(({ node, status }) => status.isComplete || node === successor);
    const ids = silent.length === 0 ? toFence.map(({ node }) => node.id) : [];
    return sendToPeer(step, successor, "takeOver", ids.join(" "));
  }
  const isComplete = state.replication.acked?.isComplete === true;
  if (silent.length > 0 && !(isComplete && mayReply.every((node) => node.wasLinkRefused))) return;
  const mayHaveList = ({ id }: ClusterNode): boolean => (recovery.get(id)?.epoch ?? 0) >= 0;
  const awaited = peers.filter((node) => mayHaveList(node) && !isBarredFromFailover(node) && !isExempt(node));
  step.do({ type: "awaitListReceipt", nodes: awaited.map(({ id }): NodeId => id) });
  // The master has forgotten how it was elected.
  if (peers.some(({ id }) => !recovery.has(id))) state.rivalReports = new Map();
  endRecovery(step);
}

function chooseSuccessor(
  step: StepContext,
  statuses: readonly { readonly node: ClusterNode; readonly status: ReplicaStatus }[],
  silent: readonly ClusterNode[],
): ClusterNode | undefined {
  const own = positionOf(step);
  const { state } = step;
  const { acked } = state.replication;
  const haveAllReplied = silent.length === 0;
  // A complete master knows its lists, so an unlisted replica of an unknown master belongs to another shard.
  const members = membersOf(state, state.myself, acked?.epoch ?? 0);
  const silentCount = silent.filter((node) => members.includes(node) || isListed(state, node)).length;
  // With more silent nodes, only a replica's list quorum can exclude them.
  const mayResume = acked?.isComplete === true && silentCount <= acked.requiredAcks;
  const [best] = statuses
    .filter(({ status }) => haveAllReplied || status.isComplete)
    .toSorted((a, b) => Number(isAhead(b.status, a.status)) - Number(isAhead(a.status, b.status)));
  if (best === undefined || (mayResume && !best.status.isInSync)) return undefined;
  if (haveAllReplied) return isAhead(best.status, own) ? best.node : undefined;
  return mayResume && isAhead(own, best.status) ? undefined : best.node;
}

/** Replies to a master's status request. Sends nothing if the status is not known yet, because the master retries. */
export function answerMaster(step: StepContext, sender: ClusterNode, token: string): void {
  const { state } = step;
  const { myself, replication } = state;
  const master = state.shardMasterOf(myself);
  if (master === undefined || replication.isLoadingFullSync === true) return;
  if (master === sender) return sendStatus(step, sender, token);
  // The sender asks the nodes of a master without slots too, because it may have replaced that master before its
  // restart. If that master is in fact just an empty master, this node has no data from the sender.
  const mayBeReplaced =
    state.shardChange !== undefined ||
    (!replication.masterLinkUp && replication.acked?.inSyncReplicas.includes(sender.id) === true);
  if (isMaster(master) && master.slotCount === 0 && !mayBeReplaced)
    sendStatus(step, sender, token, NO_POSITION);
}

/** Replica: handles a master's request to take over. ../restart.ts and rivals.ts send it too. */
export function handleTakeOver(step: StepContext, sender: ClusterNode, text: string): void {
  const { state } = step;
  if (state.masterOf(state.myself) !== sender || state.manual.phase !== "idle") return;
  if (state.replication.acked === undefined && !hasShardData(state)) return;
  startForced(step, text === "" ? undefined : text.split(" "));
}

export function endRecovery(step: StepContext): void {
  if (step.state.recovery === undefined) return;
  step.state.recovery = undefined;
  step.markTopologyChanged();
}
