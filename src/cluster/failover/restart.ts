// A master that restarts before it is replaced can have less data than a replica that kept running: its AOF has
// lost an unsynced tail, its snapshot is old, or it keeps no files. A full sync would destroy the replica's newer
// writes. So the master serves no client and no replica until it has compared their data with its own:
//
// 1. The heartbeats show which replicas have a greater offset than the loaded files. Usually none has.
// 2. The master asks those replicas for the position of their last write, because PINGs also advance an offset.
// 3. The master asks the replica with the latest write to take over, and votes for it.
//
// The wait for a reply ends after the node timeout, so that the only survivor of a shard can serve and be backed up.
// With cluster-write-acks, write-acks/recovery.ts applies instead.
import type { NodeId } from "../bus/message.ts";
import { requestStatus, sendToPeer } from "./write-acks/messages.ts";
import {
  type ClusterNode,
  hasNoAddress,
  isBarredFromFailover,
  isReplica,
  isSuspectedOrFailed,
} from "../node.ts";
import { isRedisServer } from "../state.ts";
import type { DataPosition, ReplicaStatus } from "../state/failover.ts";
import type { StepContext } from "../step-context.ts";
import { isVoter } from "./majority.ts";
import { abortElections } from "./manual-failover.ts";
import { membersOf } from "./write-acks/members.ts";
import { endRecovery } from "./write-acks/recovery.ts";

/** Time to connect to a replica that an outdated nodes.conf flags FAIL. ../health.ts waits only for the other peers. */
const CONNECT_MS = 300;

const hasReportedOffset = (node: ClusterNode): boolean => node.replicationOffsetAtMs !== 0;

export class RestartCheck {
  /** The replicas that were asked to take over. */
  readonly #asked = new Set<NodeId>();
  /** The wait for the other peers can use up a short node timeout before the first status request. */
  #firstRequestMs: number | undefined;

  /**
   * Advances the comparison. Call at every tick, once the peers have had time to reply.
   * @param waitedMs the time since the master has loaded its data
   */
  advance(step: StepContext, waitedMs: number): void {
    const { state } = step;
    const { myself, options, recovery } = state;
    if (recovery === undefined || options.writeAcks > 0 || state.isLoading) return;
    const loaded = step.keyspace.dataPosition?.();
    if (loaded === undefined || !isVoter(myself)) return endRecovery(step);

    const mayBeAhead = (node: ClusterNode): boolean =>
      node.replicationOffset > loaded.offset || !hasReportedOffset(node);
    // A master that has crashed just after its election may still see its siblings as replicas of its predecessor.
    const siblings = membersOf(state, myself, 0).filter(isReplica);
    const replicas = [...new Set([...state.replicasOf(myself), ...siblings])].filter(mayBeAhead);
    const candidates = replicas.filter((node) => !isBarredFromFailover(node) && !isRedisServer(state, node));
    // The requests are repeated, because a replica may have restarted since its reply.
    for (const node of candidates) requestStatus(step, node);
    const mayReply = (node: ClusterNode): boolean => waitedMs < CONNECT_MS || isWorthWaitingFor(step, node);
    const isReplyDue = candidates.some((node) => mayReply(node) && !recovery.has(node.id));
    this.#firstRequestMs ??= waitedMs;
    if (isReplyDue && waitedMs < Math.max(options.nodeTimeoutMs, this.#firstRequestMs + CONNECT_MS)) return;

    // This master's predecessor may have a high offset from writes that it accepted after it was replaced.
    const recency = ({ id }: ClusterNode): number => Number(recovery.get(id)?.lastWrite?.isRecent === true);
    const [best] = candidates
      .filter((node) => !isSuspectedOrFailed(node) && isAhead(recovery.get(node.id), loaded))
      .toSorted((a, b) => recency(b) - recency(a) || b.replicationOffset - a.replicationOffset);
    if (best !== undefined) return this.#yieldTo(step, best);
    for (const node of replicas) warnOfLoss(step, node, loaded);
    if (this.#asked.size > 0) abortElections(step, [...this.#asked]);
    endRecovery(step);
  }

  #yieldTo(step: StepContext, replica: ClusterNode): void {
    if (!this.#asked.has(replica.id))
      step.log(
        "warning",
        `Replica ${replica.id} has writes that this master lost in its restart. Serving no clients until a majority of the masters has elected that replica. If no election succeeds although the masters are reachable, see the log of that replica, or send it CLUSTER FAILOVER TAKEOVER.`,
      );
    this.#asked.add(replica.id);
    sendToPeer(step, replica, "takeOver");
  }
}

function isWorthWaitingFor({ state }: StepContext, replica: ClusterNode): boolean {
  // A test that has paused or partitioned a replica relies on the master serving after the delay of ../health.ts.
  if (state.options.isTemporary === true && !hasReportedOffset(replica)) return false;
  // Silence alone proves nothing: after a reboot, the network can come up later than this process.
  return replica.linkUp || !(isSuspectedOrFailed(replica) || replica.wasLinkRefused || hasNoAddress(replica));
}

/** Warns if a replica that is not promoted may have later writes than the master. */
function warnOfLoss(step: StepContext, replica: ClusterNode, loaded: DataPosition): void {
  const { id, replicationOffset } = replica;
  if (!hasReportedOffset(replica))
    step.log(
      "warning",
      `Replica ${id} has not replied since this master's restart. If it has writes that this master's files lack, it will discard them when it resynchronizes.`,
    );
  else if ((step.state.recovery?.get(id)?.lastWrite?.offset ?? replicationOffset) > loaded.offset)
    step.log(
      "warning",
      `Replica ${id} may have writes that this master lost in its restart, but cannot be promoted. It will resynchronize to this master's data.`,
    );
}

/**
 * Offsets of different replication IDs prove nothing, because a master that has restarted without a position counts
 * from 0 again. Such a replica counts only if it was recently linked to this master, or if the master has no data.
 */
function isAhead(status: ReplicaStatus | undefined, loaded: DataPosition): boolean {
  const lastWrite = status?.lastWrite;
  if (lastWrite === undefined || lastWrite.offset <= loaded.offset) return false;
  return lastWrite.replId === loaded.replId || lastWrite.isRecent || (loaded.offset === 0 && !loaded.hasKeys);
}
