// Removes nodes from a cluster with CLUSTER FORGET.
import { isAlive, type LiveCluster, type LiveNode, namesOf, NodeReplyError } from "../live-cluster.ts";
import { OperatorError } from "../operator-error.ts";

/**
 * Makes all other live nodes forget these nodes, which may be alive or dead. Rejects with an OperatorError, before
 * any change, if one of them owns slots or has a live replica that stays. A node that is down meanwhile still
 * knows them when it returns.
 */
export async function forgetNodes(cluster: LiveCluster, ids: ReadonlySet<string>): Promise<void> {
  const { nodes } = await cluster.untilAgreed({ includeLoading: true }); // a loading node rejects CLUSTER FORGET
  const nameOf = namesOf(nodes);
  const staying = nodes.filter((line) => isAlive(line) && !ids.has(line.id));
  const leaving = nodes.filter(({ id }) => ids.has(id));
  for (const { id, slots } of leaving) {
    if (slots.length > 0) throw new OperatorError(`${nameOf(id)} cannot be removed, because it owns slots`);
    if (staying.some(({ masterId }) => masterId === id))
      throw new OperatorError(`${nameOf(id)} cannot be removed, because it has a replica`);
  }
  await Promise.all(staying.flatMap((line) => Array.from(ids, (id) => forget(cluster.node(line.id), id))));
  // The removed nodes keep their views, which must no longer count.
  for (const { id } of leaving.filter(isAlive)) cluster.node(id).close();
  await cluster.untilAgreed({ isSatisfied: (view) => view.nodes.every(({ id }) => !ids.has(id)) });
}

export async function forget(node: LiveNode, id: string): Promise<void> {
  try {
    await node.ask("CLUSTER", "FORGET", id);
  } catch (error) {
    const isForgotten = error instanceof NodeReplyError && error.reply.startsWith("ERR Unknown node");
    if (!isForgotten) throw error;
  }
}
