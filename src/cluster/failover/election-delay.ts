// Computes how long a candidate waits before it requests votes, so that candidates do not split the vote.
// A "sibling" is another replica of the same master. A replica's "rank" is its place in the order in which
// siblings request votes: the replica with the greatest replication offset goes first.
import { lists, ownRecord } from "./in-sync/records.ts";
import { hasNeverSynced } from "./validity.ts";
import { isBarredFromFailover, isMaster, isSuspectedOrFailed, type ClusterNode } from "../node.ts";
import type { ClusterState } from "../state.ts";
import type { StepContext } from "../step-context.ts";

/**
 * Redis's election delays. A redis-server replica waits 500 ms for FAIL to reach the voters, a random time of
 * up to 500 ms more, and one second for each replica with a greater offset.
 */
const FIXED_DELAY_MS = 500;

const RANK_DELAY_MS = 1000;
/**
 * The stagger interval is a short delay between the vote requests of slotmesh candidates that would otherwise
 * start at the same time. It is the node timeout divided by STAGGER_TIMEOUT_DIVISOR, and at most
 * STAGGER_MAX_MS.
 */
const STAGGER_MAX_MS = 500;

const STAGGER_TIMEOUT_DIVISOR = 30;
/**
 * Returns how long this replica waits so that other candidates go first. The delay is the sum of three parts:
 *
 * 1. If healthy siblings have a greater offset: FIXED_DELAY_MS, plus RANK_DELAY_MS for each of them, as in
 *    redis-server. The sibling with the most data normally starts at once, but it may be held up. If this
 *    replica won instead, the writes that only that sibling has would be lost.
 *
 *    A replica that has never synced with this master waits for every healthy sibling, because its offset
 *    cannot be compared with theirs. For example, the offset may come from a different master. Or the offset
 *    is 0, and so is the offset of a sibling that has synced with a master that only loaded keys from disk.
 *
 * 2. One stagger interval for each other sibling that might request votes at the same time. Such a sibling
 *    has a greater offset but is unreachable, or has the same offset and wins the tie (`tieBreaker`), or has
 *    not reported its offset since the master went silent.
 *
 * 3. One stagger interval for each other failed master with a smaller id. The replicas of that master need
 *    votes too, and each voter has only one vote per epoch.
 */
export function electionDelayMs({ state }: StepContext, master: ClusterNode): number {
  const { options, replication } = state;
  const record = ownRecord(state);
  const siblings = state
    .peers()
    .filter((node) => node.masterId === master.id && !isBarredFromFailover(node))
    .filter(({ id }) => record?.isBinding !== true || lists(record, id));
  const goesFirst = tieBreaker(state, siblings);
  const lacksData = hasNeverSynced(state);
  let rank = 0;
  let staggerSteps = mastersAhead(state, master);
  for (const node of siblings) {
    const leadBytes = node.replicationOffset - replication.offset;
    const isOffsetStale = node.replicationOffsetAtMs < master.pingSentAtMs;
    // This replica has no data, but its offset may look greater than the sibling's. The sibling then waits
    // one RANK_DELAY_MS for this replica. Count the sibling twice, so that the sibling still goes first.
    if (lacksData && !isSuspectedOrFailed(node)) rank += 2;
    else if (leadBytes > 0 && !isSuspectedOrFailed(node)) rank++;
    else if (leadBytes > 0 || isOffsetStale || (leadBytes === 0 && goesFirst(node))) staggerSteps++;
  }
  const staggerMs = Math.min(STAGGER_MAX_MS, options.nodeTimeoutMs / STAGGER_TIMEOUT_DIVISOR);
  return staggerSteps * staggerMs + (rank === 0 ? 0 : FIXED_DELAY_MS + rank * RANK_DELAY_MS);
}

/**
 * Returns a function that is true if a sibling with this replica's offset goes first. Built search indexes win, and
 * then the smaller id. Redis and Valkey know only the id. All candidates must agree on the order, so the
 * indexes count only if each of them reports their state.
 */
function tieBreaker(
  { myself, replication }: ClusterState,
  siblings: readonly ClusterNode[],
): (sibling: ClusterNode) => boolean {
  const rivals = siblings.filter(
    (node) => node.replicationOffset === replication.offset && !isSuspectedOrFailed(node),
  );
  const doAllReport = [replication, ...rivals].every(({ indexes }) => indexes !== undefined);
  return (node) =>
    doAllReport && rivals.includes(node) && node.indexes !== replication.indexes
      ? node.indexes === "built"
      : node.id < myself.id;
}

export function mastersAhead(state: ClusterState, master: ClusterNode): number {
  let count = 0;
  for (const node of state.peers())
    if (isMaster(node) && isSuspectedOrFailed(node) && node.slotCount > 0 && node.id < master.id) count++;
  return count;
}

/**
 * Returns the delay before the next attempt after an election has expired. By then, each voter's preference
 * for a candidate has expired too (see voting.ts), so the voter votes for the first candidate that
 * asks. If all candidates asked at once, they would split the vote again. So a candidate that has no election
 * delay retries within a quarter of the node timeout. The other candidates retry at a random time between 0.5
 * and 1.5 node timeouts.
 */
export function retryDelayMs(step: StepContext, master: ClusterNode): number {
  const jitter = step.state.random();
  return step.state.options.nodeTimeoutMs * (electionDelayMs(step, master) === 0 ? jitter / 4 : 0.5 + jitter);
}

/**
 * Returns true if the node is a sibling whose offset should be refreshed. Once the master has been silent for
 * half the node timeout, each sibling must report its offset again. The offsets decide the order of
 * candidates if the master fails.
 */
export function needsFreshOffset({ state, nowMs }: StepContext, node: ClusterNode): boolean {
  if (node.masterId === null || node.masterId !== state.myself.masterId) return false; // called for every peer, so check this first
  const master = state.masterOf(node);
  if (master === undefined || master.pingSentAtMs === 0) return false;
  const quietAtMs = master.pingSentAtMs + state.options.nodeTimeoutMs / 2;
  return nowMs >= quietAtMs && node.replicationOffsetAtMs < quietAtMs;
}
