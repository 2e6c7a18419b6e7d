// Implements `slotmesh drain`: moves a node's slots and replicas to other masters, then removes the node with
// CLUSTER FORGET, so that the node can be stopped. The drained node keeps its own view of the cluster. As
// long as it runs, it can therefore still redirect clients that have outdated slot maps.
import type { NodeLine, NodeView } from "../node-view.ts";
import { OperatorError } from "../operator-error.ts";
import { fieldsOf } from "../../resp/reply-reader.ts";
import { findNode, isAlive, type LiveCluster, type LiveNode, NodeReplyError } from "../live-cluster.ts";
import type { Dialogue } from "../dialogue.ts";
import type { Options } from "./operation.ts";
import { Capacity } from "./memory/capacity.ts";
import { requireCommand } from "./permissions.ts";
import { receivedBy, type SlotMove } from "./slot-plan.ts";
import { makePlan } from "./planning.ts";
import { mastersOf } from "./rebalance.ts";
import { placeReplicas } from "./replicas.ts";
import { SlotMoves } from "./slot-moves.ts";
import { measureBytes, type Survey, surveyCluster } from "./survey.ts";

export async function drain(cluster: LiveCluster, options: Options, dialogue: Dialogue): Promise<void> {
  const survey = await surveyCluster(cluster, dialogue);
  const { nodes, nameOf } = survey;
  const line = await findNode(nodes, options.node);
  const name = nameOf(line.id);
  const others = nodes.filter((each) => each !== line);
  if (isAlive(line)) requireAllAlive(others, survey, name);
  await cluster.untilAgreed({ without: line.id, includeLoading: true }); // a node that is loading cannot run CLUSTER FORGET

  const weights = new Map([...options.weights, [line.id, 0]]);
  const masters = await mastersOf(survey, { ...options, weights }, (id) =>
    id === line.id ? "give" : "take",
  );
  const slotPlan =
    line.slots.length > 0
      ? await makePlan(cluster, survey, masters, options, dialogue)
      : { moves: [], notes: [] };
  const moves = new SlotMoves(cluster, survey, masters, dialogue, slotPlan);
  await moves.check((commands) => [...commands, `del-node ${cluster.entry.address} ${line.id}`]);
  const replicas = others.filter((each) => each.masterId === line.id && isAlive(each));
  const newMasters = placeReplicas(others, replicas);
  const plan = [
    moves.isEmpty ? "" : moves.text,
    ...Array.from(
      newMasters,
      ([replica, master]) => `${nameOf(replica)} becomes a replica of ${nameOf(master)}`,
    ),
    ...(await checkReplicas(cluster, survey, slotPlan.moves, newMasters, options)),
    `${name} is removed from the cluster`,
  ];
  const question = moves.isEmpty ? `Remove ${name}?` : `Move ${moves.size} and remove ${name}?`;
  if (!(await dialogue.confirm(plan.filter(Boolean).join("\n"), question))) return;

  for (const { id } of moves.isEmpty ? [] : others) await requireCommand(cluster.node(id), "FORGET", "none");
  const shardNodes = moves.isEmpty ? [] : [line, ...replicas].map(({ id }) => cluster.node(id));
  const restore = await disableReplicaMigration(shardNodes);
  dialogue.cleanUp = restore;
  try {
    await moves.run();
    dialogue.interruptMessage = undefined; // ignore Ctrl-C: if only some nodes ran FORGET, gossip would soon add the node back
    await removeNode(cluster, line.id, others, newMasters);
  } finally {
    await restore();
  }
  dialogue.printLine(`${name} has no slots and was removed from the cluster: it can be stopped.`);
}

/** Rejects if a replica lacks the memory for the data of its new master. Returns warnings for the plan. */
async function checkReplicas(
  cluster: LiveCluster,
  survey: Survey,
  moves: readonly SlotMove[],
  newMasters: ReadonlyMap<string, string>,
  { allowEviction }: Options,
): Promise<string[]> {
  if (newMasters.size === 0) return [];
  const { bytes, masters, nameOf } = survey;
  const capacity = await Capacity.read(cluster, survey, allowEviction);
  const sources = masters.filter(({ id }) => moves.some(({ source }) => source === id));
  if (bytes.every((size) => size === 0)) await measureBytes(cluster, { ...survey, masters: sources });
  const checks = Array.from(newMasters, ([id, master]) =>
    capacity.checkReplica(cluster.node(id), nameOf(id), master, receivedBy(master, moves, bytes)),
  );
  return (await Promise.all(checks)).flat();
}

/**
 * Temporarily disables `cluster-allow-replica-migration` on the nodes. Otherwise, when a master loses its
 * last slot, the master and its replicas would all become replicas of the slot's new owner and start needless
 * full syncs.
 * @returns a function that restores the setting
 */
async function disableReplicaMigration(nodes: readonly LiveNode[]): Promise<() => Promise<void>> {
  const name = "cluster-allow-replica-migration";
  const set =
    (value: string) =>
    async (node: LiveNode): Promise<void> => {
      await node.ask("CONFIG", "SET", name, value).catch(() => {}); // a failure only costs a needless full sync
    };
  const allowed = await Promise.all(
    nodes.map(
      async (node) => fieldsOf(await node.ask("CONFIG", "GET", name).catch(() => null)).get(name) === "yes",
    ),
  );
  const changed = nodes.filter((_, i) => allowed[i]);
  await Promise.all(changed.map(set("no")));
  return async () => void (await Promise.all(changed.map(set("yes"))));
}

/** Assigns the drained node's replicas to other masters, and makes all other nodes forget it. */
async function removeNode(
  cluster: LiveCluster,
  id: string,
  others: readonly NodeLine[],
  newMasters: ReadonlyMap<string, string>,
): Promise<void> {
  const isEmptied = (view: NodeView): boolean =>
    view.nodes.every((each) => each.id !== id || each.slots.length === 0);
  await cluster.untilAgreed({ isSatisfied: isEmptied, without: id, includeLoading: true });
  await Promise.all(
    others.filter(isAlive).map(async (other) => {
      const node = cluster.node(other.id);
      const master = newMasters.get(other.id);
      // Pipeline both commands, so that FORGET runs before the full sync starts. A replica that is loading
      // its new master's data would reject FORGET.
      await Promise.all([master && node.ask("CLUSTER", "REPLICATE", master), forget(node, id)]);
    }),
  );
  await cluster.untilAgreed({
    isSatisfied: ({ nodes }) => nodes.every((each) => each.id !== id),
    without: id,
  });
}

/** Throws if another node is down: it would miss CLUSTER FORGET, and later gossip the drained node back. */
function requireAllAlive(others: readonly NodeLine[], { nameOf }: Survey, name: string): void {
  const absent = others.find((each) => !isAlive(each));
  if (absent === undefined) return;
  throw new OperatorError(
    `${nameOf(absent.id)} is down and would add ${name} back when it restarts: start it, or drain it first`,
  );
}

async function forget(node: LiveNode, id: string): Promise<void> {
  try {
    await node.ask("CLUSTER", "FORGET", id);
  } catch (error) {
    const isForgotten = error instanceof NodeReplyError && error.reply.startsWith("ERR Unknown node");
    if (!isForgotten) throw error;
  }
}
