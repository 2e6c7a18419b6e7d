// Implements `slotmesh drain HOST`: empties the shards that the remaining nodes cannot sustain, replaces the host's
// masters and replicas, and removes its nodes. Each phase is planned from the cluster's state, so a second run
// finishes an interrupted one.
import { count } from "../../base/numbers.ts";
import { printableLine } from "../../base/printable.ts";
import { OperatorError } from "../../client/errors.ts";
import { isAlive, type LiveCluster, namesOf } from "../live-cluster.ts";
import { countSlots, type NodeLine } from "../node-view.ts";
import type { OperatorUi } from "../operator-ui.ts";
import { forgetNodes } from "../placement/forget.ts";
import { Repair, type RepairOptions } from "../placement/repair.ts";
import { withoutReplicaMigration } from "../placement/replica-migration.ts";
import { planShrinkage } from "../placement/shrink.ts";
import { readPlacement } from "../placement/survey.ts";
import { untilInSync } from "../placement/sync.ts";
import { remainingProblems } from "../placement/texts.ts";
import type { Options } from "../reshard/operation.ts";
import { requireCommand } from "../reshard/permissions.ts";
import { requireNoOpenSlots, type SlotSurvey, surveyCluster } from "../reshard/survey.ts";
import { missingReplicas } from "../reshard/transfer/obstacles.ts";
import { areEmptied, planEmptying, rejoinWarnings, reportRemoval, requireAllAlive } from "./emptying.ts";

/**
 * Returns the nodes that have `text` as their IP address or announced hostname, or undefined if `text` has the form
 * of a single node's name. Throws an OperatorError if there is no such host.
 */
export function findHost(nodes: readonly NodeLine[], text: string): readonly NodeLine[] | undefined {
  if (/^(\d+|[0-9a-f]{8,40}|)$/.test(text)) return undefined;
  // An IPv6 address with a port and without brackets can also be the address of another host.
  if (nodes.some(({ ip, port }) => text === `${ip}:${port}`)) return undefined;
  const name = text.replace(/^\[(.*)\]$/, "$1").toLowerCase();
  const found = nodes.filter(({ ip, hostname }) => ip === name || hostname?.toLowerCase() === name);
  if (found.length > 0) return found;
  if (/[:@]/.test(text)) return undefined;
  throw new OperatorError(
    `there is no host ${printableLine(text)} in this cluster: use an IP address or a hostname that CLUSTER NODES shows`,
  );
}

export async function drainHost(
  cluster: LiveCluster,
  survey: SlotSurvey,
  lines: readonly NodeLine[],
  options: Options,
  ui: OperatorUi,
): Promise<void> {
  const { node: host, allowEviction } = options;
  const leaving = new Set(lines.map(({ id }) => id));
  const staying = survey.nodes.filter(({ id }) => !leaving.has(id));
  if (!staying.some(isAlive)) throw new OperatorError(`no running node would be left without ${host}`);
  if (lines.some(isAlive)) requireAllAlive(staying, survey, host);

  const nodes = await readPlacement(cluster, survey.nodes);
  const slotCounts = new Map(survey.nodes.map(({ id, slots }) => [id, countSlots(slots)]));
  const { replicas, dissolved } = planShrinkage(nodes, leaving, (id) => slotCounts.get(id)!);
  const serving = { ...survey, masters: survey.masters.filter(({ slots }) => slots.length > 0) };
  // An interrupted migration is finished first, unless it would add a shard that the plan does not count.
  if (survey.unfinished.some(({ target }) => slotCounts.get(target) === 0)) requireNoOpenSlots(survey);
  const excluded = dissolved.length === 0 ? [] : await findRefusingMasters(cluster, serving, dissolved);
  const { moves, slotMoves } = await planEmptying(cluster, serving, dissolved, options, ui, excluded);
  const repairOptions: RepairOptions = { replicas, leaving, removeEmptyShards: true, allowEviction };
  const emptied = Array.from(nodes, (node) =>
    dissolved.includes(node.id) ? { ...node, hasSlots: false } : node,
  );
  const preview = new Repair(cluster, survey, emptied, repairOptions);
  const stuck = preview.result.find(({ id, hasSlots }) => hasSlots && leaving.has(id));
  if (stuck !== undefined)
    throw new OperatorError(
      `no other node may replace ${survey.nameOf(stuck.id)}: check cluster-replica-no-failover, or drain that node first`,
    );
  const result = preview.result.filter(({ id }) => !leaving.has(id));
  const plan = [
    ...(moves.isEmpty ? [] : [moves.text]),
    ...excluded.map(
      (id) => `${survey.nameOf(id)} lacks replicas and takes no slots: run slotmesh rebalance afterwards`,
    ),
    ...(await preview.describe(slotMoves)),
    ...lines.map(({ id }) => `${survey.nameOf(id)} is removed from the cluster`),
    ...(await rejoinWarnings(cluster, lines, survey.nameOf)),
    ...remainingProblems(result, survey),
  ];
  const removal = `the ${count(lines.length, "node")} of ${host}`;
  const question = moves.isEmpty ? `Remove ${removal}?` : `Move ${moves.size} and remove ${removal}?`;
  if (!(await ui.confirm(plan.join("\n"), question))) return;

  for (const line of staying.filter(isAlive))
    await requireCommand(await cluster.connectTo(line), "FORGET", "none");
  const inDissolved = survey.nodes.filter(
    (line) => isAlive(line) && dissolved.includes(line.masterId ?? line.id),
  );
  await withoutReplicaMigration(cluster, inDissolved, ui, async () => {
    await moves.run();
    await cluster.untilAgreed({ isSatisfied: (view) => areEmptied(view, dissolved) });
    const now = await surveyCluster(cluster, ui);
    await new Repair(cluster, now, await readPlacement(cluster, now.nodes), repairOptions).run(ui);
  });
  await untilStayingInSync(cluster, leaving);
  ui.interruptMessage = undefined; // if only some nodes ran FORGET, gossip would soon add the host back
  await forgetNodes(cluster, leaving);
  await reportRemoval(cluster, staying, host, ui);
}

/**
 * Returns the remaining masters that cannot import slots, because they have lost the replicas that their writes
 * need. They get new replicas only from the emptied shards. Rejects if no other master remains.
 */
async function findRefusingMasters(
  cluster: LiveCluster,
  { masters }: SlotSurvey,
  dissolved: readonly string[],
): Promise<string[]> {
  const ids = masters.map(({ id }) => id).filter((id) => !dissolved.includes(id));
  const reasons = await Promise.all(ids.map((id) => missingReplicas(cluster.node(id))));
  if (!reasons.includes(undefined)) throw new OperatorError(`${reasons[0]} Nothing was changed.`);
  return ids.filter((_, i) => reasons[i] !== undefined);
}

/** An interrupted run may have left full syncs under way. The leaving replicas must outlast them. */
async function untilStayingInSync(cluster: LiveCluster, leaving: ReadonlySet<string>): Promise<void> {
  const { nodes } = await cluster.untilAgreed();
  const staying = nodes.filter((line) => isAlive(line) && !leaving.has(line.id));
  const masters = staying.filter(({ slots }) => slots.length > 0);
  await Promise.all(
    masters.map((master) => {
      const replicas = staying.filter(({ masterId }) => masterId === master.id);
      return untilInSync(cluster, master, replicas, namesOf(nodes));
    }),
  );
}
