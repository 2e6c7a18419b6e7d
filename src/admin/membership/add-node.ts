// Implements `slotmesh add-node`: adds a running, empty node to a cluster, as a master with its share of the
// slots or as a replica. If the node is already a member, for example after an interrupted run, only the
// remaining steps are performed.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { printableLine } from "../../base/printable.ts";
import { OperatorError } from "../../client/errors.ts";
import { readInfo } from "../../client/info.ts";
import { PASSWORD_ADVICE } from "../../cluster/bus/transport.ts";
import { otherDatabasesText } from "../../cluster/solo.ts";
import { resolveHost } from "../../io/dns.ts";
import { pollUntil } from "../../io/time/polling.ts";
import { keyCountsIn, otherDatabasesIn } from "../../resp/info-fields.ts";
import { copyFunctions } from "../functions.ts";
import { healthOf, isInSync } from "../health/health.ts";
import {
  findNode,
  isAlive,
  type LiveCluster,
  type LiveNode,
  namesOf,
  parseAddress,
} from "../live-cluster.ts";
import type { NodeLine, NodeView } from "../node-view.ts";
import type { OperatorUi } from "../operator-ui.ts";
import { PINNED_DIRECTIVE } from "../pinned/databases.ts";
import { placeReplicas } from "../placement/fewest.ts";
import type { PlacedNode } from "../placement/model.ts";
import { readPlacement } from "../placement/survey.ts";
import { placementWarnings } from "../placement/texts.ts";
import { Capacity } from "../reshard/memory/capacity.ts";
import type { Options } from "../reshard/operation.ts";
import { makePlan } from "../reshard/planning.ts";
import { mastersOf } from "../reshard/rebalance.ts";
import { SlotMoves } from "../reshard/slot-moves.ts";
import { type SlotSurvey, surveyCluster } from "../reshard/survey.ts";
import { NO_COPY, openNewNode, planUserCopy } from "../users/copy.ts";
import { enablePinning, needsPinning } from "./pinning.ts";

const POLL_INTERVAL_MS = 50;

export async function addNode(cluster: LiveCluster, options: Options, ui: OperatorUi): Promise<void> {
  const { replicaOf } = options;
  const entry = cluster.entry.target;
  const node = await openNewNode({ ...entry, ...parseAddress(options.node, entry.host) });
  const before = await surveyCluster(cluster, ui);
  const isNew = !before.nodes.some(({ id }) => id === node.id);
  if (isNew) await requireEmpty(node);
  if (cluster.isAlone) await requireOnlyDatabaseZero(cluster.entry);
  const users = isNew ? await planUserCopy(cluster.entry, node, replicaOf !== undefined) : NO_COPY;
  const mustPin = await needsPinning(
    node,
    before.masters.map(({ id }) => cluster.node(id)),
  );
  const preparations = [...users.plan, ...(mustPin ? [`${node.address} gets ${PINNED_DIRECTIVE} yes.`] : [])];
  const prepare = async (): Promise<void> => {
    await users.run(ui);
    if (mustPin) await enablePinning(node, ui);
  };
  cluster.add(node);
  const survey = isNew ? await surveyWithNode(before, node) : before;
  const line = survey.nodes.find(({ id }) => id === node.id)!;
  const placed = await readPlacement(cluster, survey.nodes);
  const warningsFor = (role: Partial<PlacedNode>): string[] =>
    placementWarnings(
      placed,
      Array.from(placed, (each) => (each.id === node.id ? { ...each, ...role } : each)),
      survey,
    );

  if (replicaOf !== undefined) {
    if (line.slots.length > 0) {
      const name = survey.nameOf(node.id);
      throw new OperatorError(
        `${node.address} owns slots: move them away first with slotmesh rebalance --weight ${name}=0`,
      );
    }
    const master = await masterFor(survey, placed, line, replicaOf);
    const plan = `${node.address} becomes a replica of ${survey.nameOf(master)}.`;
    const capacity = await Capacity.read(cluster, survey, options.allowEviction);
    const warnings = [
      ...(await capacity.checkReplica(node, survey.nameOf(node.id), master)),
      ...warningsFor({ masterId: master }),
    ];
    if (!(await ui.confirm([...preparations, plan, ...warnings].join("\n"), "Add it?"))) return;
    await prepare();
    if (isNew) await meet(cluster, before, node, ui);
    await replicate(node, master, survey, ui);
    // Redis does not broadcast its new role, and a master ignores the failover request of an unknown replica.
    await cluster.untilAgreed();
    return;
  }
  if (line.masterId !== undefined)
    throw new OperatorError(`${node.address} is already a replica of ${survey.nameOf(line.masterId)}`);
  const masters = await mastersOf(survey, options, (id) => (id === node.id ? "take" : "give"));
  const slotPlan = await makePlan(cluster, survey, masters, options, ui);
  const moves = new SlotMoves(cluster, survey, masters, ui, slotPlan);
  await moves.check(mustPin ? node.id : undefined);
  const question = isNew ? `Add ${node.address} and give it ${moves.size}?` : `Give it ${moves.size}?`;
  if (!isNew && moves.isEmpty)
    return ui.printLine(`${moves.text}\n${node.address} already has its share of the slots.`);
  const plan = [...preparations, moves.text, ...warningsFor({ hasSlots: true })];
  if (!(await ui.confirm(plan.join("\n"), question))) return;
  await prepare();
  if (isNew) {
    await copyFunctions(cluster.entry, node);
    await meet(cluster, before, node, ui);
  }
  await moves.run();
}

/**
 * Rejects with an OperatorError unless the node is empty and in no cluster. Any keys, slots or peers of the
 * node would conflict with the cluster that it joins.
 */
async function requireEmpty(node: LiveNode): Promise<void> {
  const { myself, nodes } = node.initialView;
  const problem = [
    nodes.length > 1 && `belongs to another cluster of ${nodes.length} nodes`,
    keyCountsIn(await readInfo(node, "keyspace")).size > 0 && "contains keys",
    myself.slots.length > 0 && "already owns slots",
  ].find((text) => text !== false);
  if (problem !== undefined)
    throw new OperatorError(
      `${node.address} ${problem}: check the address, or start a new node in an empty directory`,
    );
}

/** A solo node would refuse to join, but only after the new node has received users and functions. */
async function requireOnlyDatabaseZero(node: LiveNode): Promise<void> {
  const databases = otherDatabasesIn(await readInfo(node, "keyspace"));
  if (databases.length > 0)
    throw new OperatorError(`${node.address} cannot join a cluster: ${otherDatabasesText(databases)}`);
}

/** Returns the survey as it will be once the new node has joined. */
async function surveyWithNode(survey: SlotSurvey, node: LiveNode): Promise<SlotSurvey> {
  const { host } = node.target;
  const ip = (await resolveHost(host)) ?? host;
  const line: NodeLine = { ...node.initialView.myself, ip };
  // The only node of a cluster is listed under the name that the user typed, which may be the new node's too.
  const nodes = [...Array.from(survey.nodes, (each) => (each.ip === host ? { ...each, ip } : each)), line];
  return { ...survey, nodes, masters: [...survey.masters, line], nameOf: namesOf(nodes) };
}

async function masterFor(
  { nodes, nameOf }: SlotSurvey,
  placed: readonly PlacedNode[],
  line: NodeLine,
  masterName: string,
): Promise<string> {
  if (masterName === "fewest") {
    const master = placeReplicas(
      placed,
      placed.filter(({ id }) => id === line.id),
    ).get(line.id);
    if (master === undefined) throw new OperatorError("there is no other master");
    return master;
  }
  const { id, masterId } = await findNode(nodes, masterName);
  if (id === line.id) throw new OperatorError("a node cannot replicate itself");
  if (masterId !== undefined)
    throw new OperatorError(`${nameOf(id)} is a replica of ${nameOf(masterId)}: --replica-of needs a master`);
  return id;
}

/** Introduces the node with CLUSTER MEET, and waits until all nodes know each other. */
async function meet(
  cluster: LiveCluster,
  { nodes }: SlotSurvey,
  node: LiveNode,
  ui: OperatorUi,
): Promise<void> {
  ui.interruptMessage = () =>
    `Interrupted: ${node.address} may have joined the cluster. Run the same command again to resume.`;
  const { entry, isAlone } = cluster;
  if (isAlone) await entry.ask("CLUSTER", "ADDSLOTSRANGE", 0, SLOT_COUNT - 1);
  if (nodes.length === 1) {
    const { host, port } = node.target;
    const { busPort } = node.initialView.myself;
    await entry.ask("CLUSTER", "MEET", (await resolveHost(host)) ?? host, port, busPort);
  } else {
    // The new node meets every other node directly, which is faster than waiting for gossip.
    const others = nodes.filter(isAlive);
    await Promise.all(others.map(({ ip, port, busPort }) => node.ask("CLUSTER", "MEET", ip, port, busPort)));
  }
  const isKnown = ({ nodes: seen }: NodeView): boolean =>
    seen.some(({ id }) => id === node.id) && seen.filter(isAlive).every(({ connected }) => connected);
  await cluster.untilAgreed({ isSatisfied: isKnown }).catch((error: unknown) => {
    if (!(error instanceof OperatorError)) throw error;
    throw new OperatorError(
      `${error.message}\nThe log of ${node.address} names a refused link. ${PASSWORD_ADVICE}.`,
    );
  });
  ui.printLine(`${node.address} has joined, and every other node knows it.`);
}

async function replicate(
  node: LiveNode,
  master: string,
  { nameOf }: SlotSurvey,
  ui: OperatorUi,
): Promise<void> {
  await node.ask("CLUSTER", "REPLICATE", master);
  ui.interruptMessage = () =>
    `Interrupted: ${node.address} continues to sync with ${nameOf(master)} in the background.`;
  const hasSynced = async (): Promise<boolean> => {
    const info = await readInfo(node, "replication");
    const error = info.get("master_sync_error");
    if (error === undefined) return info.get("role") !== "master" && isInSync(healthOf(info));
    throw new OperatorError(
      `${node.address} has joined, but cannot sync with ${nameOf(master)} and keeps retrying: ${printableLine(error)}`,
    );
  };
  await pollUntil(hasSynced, { intervalMs: POLL_INTERVAL_MS });
  ui.printLine(`${node.address} is a replica of ${nameOf(master)} and has finished its full sync.`);
}
