// Implements `slotmesh drain`: moves a node's slots and replicas to other masters, then removes the node with
// CLUSTER FORGET, so that the node can be stopped. The drained node keeps its own view of the cluster. As
// long as it runs, it can therefore still redirect clients that have outdated slot maps. drain-host.ts handles
// a whole host.
import type { OperatorUi } from "../operator-ui.ts";
import { findNode, isAlive, type LiveCluster } from "../live-cluster.ts";
import type { NodeLine } from "../node-view.ts";
import { placeReplicas } from "../placement/fewest.ts";
import { forget } from "../placement/forget.ts";
import { applySteps, type Step } from "../placement/model.ts";
import { checkReplicaMemory } from "../placement/replica-memory.ts";
import { withoutReplicaMigration } from "../placement/replica-migration.ts";
import { readPlacement } from "../placement/survey.ts";
import { placementWarnings, stepText } from "../placement/texts.ts";
import type { Options } from "../reshard/operation.ts";
import { requireCommand } from "../reshard/permissions.ts";
import { surveyCluster } from "../reshard/survey.ts";
import { drainHost, findHost } from "./drain-host.ts";
import { areEmptied, planEmptying, rejoinWarnings, reportRemoval, requireAllAlive } from "./emptying.ts";
import { requirePinningReplicas } from "../pinned/guards.ts";

export async function drain(cluster: LiveCluster, options: Options, ui: OperatorUi): Promise<void> {
  const survey = await surveyCluster(cluster, ui);
  const { nodes, nameOf } = survey;
  const host = findHost(nodes, options.node);
  if (host !== undefined) return await drainHost(cluster, survey, host, options, ui);
  const line = await findNode(nodes, options.node);
  const name = nameOf(line.id);
  const others = nodes.filter((each) => each !== line);
  if (isAlive(line)) requireAllAlive(others, survey, name);
  await cluster.untilAgreed({ without: line.id, includeLoading: true }); // a node that is loading cannot run CLUSTER FORGET

  const { moves, slotMoves } = await planEmptying(cluster, survey, [line.id], options, ui);
  const placed = await readPlacement(cluster, nodes);
  const staying = placed.filter(({ id }) => id !== line.id);
  const newMasters = placeReplicas(
    staying,
    staying.filter((each) => each.masterId === line.id && each.isAlive),
  );
  await requirePinningReplicas(cluster, survey, newMasters);
  const steps = Array.from(newMasters, ([node, master]): Step => ({ kind: "replicate", node, master }));
  const plan = [
    moves.isEmpty ? "" : moves.text,
    ...steps.map((step) => stepText(step, nameOf)),
    ...(await checkReplicaMemory(cluster, survey, newMasters, slotMoves, options.allowEviction)),
    ...placementWarnings(placed, applySteps(staying, steps), survey),
    `${name} is removed from the cluster`,
    ...(await rejoinWarnings(cluster, [line], nameOf)),
  ];
  const question = moves.isEmpty ? `Remove ${name}?` : `Move ${moves.size} and remove ${name}?`;
  if (!(await ui.confirm(plan.filter(Boolean).join("\n"), question))) return;

  for (const { id } of moves.isEmpty ? [] : others) await requireCommand(cluster.node(id), "FORGET", "none");
  const shard = moves.isEmpty ? [] : nodes.filter((each) => each === line || newMasters.has(each.id));
  await withoutReplicaMigration(cluster, shard, ui, async () => {
    await moves.run();
    ui.interruptMessage = undefined; // ignore Ctrl-C: if only some nodes ran FORGET, gossip would soon add the node back
    await removeNode(cluster, line.id, others, newMasters);
  });
  await reportRemoval(cluster, others, name, ui);
}

/** Assigns the drained node's replicas to other masters, and makes all other nodes forget it. */
async function removeNode(
  cluster: LiveCluster,
  id: string,
  others: readonly NodeLine[],
  newMasters: ReadonlyMap<string, string>,
): Promise<void> {
  await cluster.untilAgreed({
    isSatisfied: (view) => areEmptied(view, [id]),
    without: id,
    includeLoading: true,
  });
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
