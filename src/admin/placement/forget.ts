// Removes nodes from a cluster with CLUSTER FORGET.
import { ignoreReply, OperatorError } from "../../client/errors.ts";
import { retryWhile } from "../../io/time/polling.ts";
import { isAlive, isLoadingError, type LiveCluster, type LiveNode, namesOf } from "../live-cluster.ts";
import { type NodeLine, viewOf } from "../node-view.ts";

const POLL_INTERVAL_MS = 100;

/**
 * Makes all other live nodes forget these nodes, which may be alive or dead. Rejects with an OperatorError, before
 * any change, if one of them owns slots or has a live replica that stays. A node that is down meanwhile still
 * knows them when it returns.
 */
export async function forgetNodes(cluster: LiveCluster, ids: ReadonlySet<string>): Promise<void> {
  const { nodes } = await cluster.untilAgreed();
  const nameOf = namesOf(nodes);
  const staying = nodes.filter((line) => isAlive(line) && !ids.has(line.id));
  const leaving = nodes.filter(({ id }) => ids.has(id));
  for (const { id, slots } of leaving) {
    if (slots.length > 0) throw new OperatorError(`${nameOf(id)} cannot be removed, because it owns slots`);
    if (staying.some(({ masterId }) => masterId === id))
      throw new OperatorError(`${nameOf(id)} cannot be removed, because it has a replica`);
  }
  const connections = await Promise.all(staying.map((line) => untilLoaded(cluster, line)));
  await Promise.all(connections.flatMap((node) => Array.from(ids, (id) => forget(node, id))));
  // The removed nodes keep their views, which must no longer count.
  await Promise.allSettled(
    leaving.filter(isAlive).map(async (line) => (await cluster.connectTo(line)).close()),
  );
  await cluster.untilAgreed({ isSatisfied: (view) => view.nodes.every(({ id }) => !ids.has(id)) });
}

/** A node that is loading data rejects CLUSTER FORGET, like most CLUSTER requests. */
function untilLoaded(cluster: LiveCluster, line: NodeLine): Promise<LiveNode> {
  const connect = async (): Promise<LiveNode> => {
    const node = await cluster.connectTo(line);
    await viewOf(node);
    return node;
  };
  return retryWhile(isLoadingError, connect, { intervalMs: POLL_INTERVAL_MS });
}

export async function forget(node: LiveNode, id: string): Promise<void> {
  await node.ask("CLUSTER", "FORGET", id).catch(ignoreReply(/^ERR Unknown node/));
}
