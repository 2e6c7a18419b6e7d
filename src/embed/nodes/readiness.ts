// Waits for an embedded cluster to become healthy. The checks read each node's state directly, because
// polling with commands would slow down the startup of a large cluster.
import { isJoiningList } from "../../cluster/failover/in-sync/joining.ts";
import {
  isInHandshake,
  isMaster,
  isReplica,
  isSuspectedOrFailed,
  type ClusterNode,
} from "../../cluster/node.ts";
import { after, processMs } from "../../io/clock.ts";
import type { NodeId } from "../../cluster/bus/message.ts";
import { pollUntilMet } from "../../io/time/polling.ts";
import type { EmbeddedNode } from "./node.ts";

/** Default timeout for connecting to a node and for waiting on a cluster condition. */
export const READY_TIMEOUT_MS = 30_000;
const POLL_MS = 5;

/** A description of what is still unmet, or undefined if the condition is met. */
export type UnmetCondition = string | undefined;

/**
 * Polls `check` until it returns undefined. Rejects if `check` throws. On timeout, rejects with an Error that
 * contains the last unmet condition, even if a check is still pending. The timeout uses real time, because a
 * test may advance the nodes' clock during the wait.
 */
export async function untilMet(
  check: () => UnmetCondition | Promise<UnmetCondition>,
  timeoutMs: number,
  failure: string,
): Promise<void> {
  const deadlineMs = processMs() + timeoutMs;
  let unmet: UnmetCondition = "the first check did not finish";
  const timeoutError = (): Error => new Error(`${failure}: ${unmet}`);
  const options = { intervalMs: POLL_MS, timeoutMs, clock: processMs };
  await new Promise<void>((resolve, reject) => {
    const end = (): void => {
      const leftMs = deadlineMs - processMs();
      if (leftMs <= 0) reject(timeoutError());
      else timer = after(leftMs, end);
    };
    let timer = after(timeoutMs, end);
    void pollUntilMet(async () => (unmet = await check()), options, timeoutError)
      .then(resolve, reject)
      .finally(() => timer.stop());
  });
}

/** Waits until every node is healthy. */
export async function untilHealthy(nodes: readonly EmbeddedNode[], timeoutMs: number): Promise<void> {
  const deadlineMs = processMs() + timeoutMs;
  for (const node of nodes)
    await untilMet(() => checkNodeHealth(node), deadlineMs - processMs(), "the cluster is not ready");
}

const NO_NODES: ReadonlySet<NodeId> = new Set();

/**
 * Checks that a node is in the `ok` state, is connected to all other nodes, and sees every replica as synced.
 * A replica must be able to take over. Returns the first unmet condition. Throws an Error if the node is not running.
 * @param stopped IDs of stopped nodes; these nodes need not be reachable, but must not own slots
 */
export function checkNodeHealth({ running, port }: EmbeddedNode, stopped = NO_NODES): UnmetCondition {
  const { state } = running.cluster!;
  const { myself, replication } = state;
  if (!state.ok) return `port ${port} reports cluster_state:fail`;
  const unhealthy = state
    .peers()
    .find((node) => (stopped.has(node.id) ? node.slotCount > 0 : !isHealthyPeer(node)));
  if (unhealthy !== undefined) {
    if (!stopped.has(unhealthy.id) && isReachable(unhealthy))
      return `port ${port} has not yet seen the replica on port ${unhealthy.port} in sync with its master`;
    const problem = stopped.has(unhealthy.id)
      ? "still assigns slots to the stopped node on"
      : "has not yet seen a healthy node on";
    return `port ${port} ${problem} port ${unhealthy.port}`;
  }
  if (isReplica(myself)) {
    const isInSync = replication.masterLinkUp && replication.offset > 0;
    if (!isInSync) return `port ${port} is not in sync with its master`;
    return isJoiningList(state) ? `port ${port} is not on its master's in-sync list yet` : undefined;
  }
  const online = running.replication.master.replicas.filter(({ phase }) => phase === "online").length;
  const wanted = state.replicasOf(myself).filter(({ id }) => !stopped.has(id)).length;
  return online < wanted ? `port ${port} has ${online} of ${wanted} replicas online` : undefined;
}

/** A replica must have a nonzero replication offset, because CLUSTER SLOTS omits it until then. */
const isHealthyPeer = (node: ClusterNode): boolean =>
  isReachable(node) && (isMaster(node) || node.replicationOffset > 0);

const isReachable = (node: ClusterNode): boolean =>
  node.linkUp && !isInHandshake(node) && !isSuspectedOrFailed(node);

/** Returns the first unmet condition among the items. */
export function firstUnmet<T>(items: readonly T[], check: (item: T) => UnmetCondition): UnmetCondition {
  return items.map(check).find((unmet) => unmet !== undefined);
}

/** Returns a check that is met once the replicas have applied everything that their masters have logged by now. */
export function createCatchUpCheck(
  shards: readonly { readonly master: EmbeddedNode; readonly replicas: readonly EmbeddedNode[] }[],
): () => UnmetCondition {
  const targets = shards.map((shard) => ({ ...shard, offset: shard.master.running.replication.offset }));
  return () =>
    firstUnmet(targets, ({ master, replicas, offset }) => {
      const { history } = master.running.replication.state;
      const lagging = replicas.find(({ running: { replication } }) => {
        const isLinked = replication.replica.machine.isOnline;
        return (
          !isLinked || replication.state.history.replId !== history.replId || replication.offset < offset
        );
      });
      return lagging && `port ${lagging.port} has not caught up with its master`;
    });
}
