// Checks whether the cluster serves all slots now, and whether its nodes agree.
import { count } from "../../../base/numbers.ts";
import { rangesOf } from "../../../base/slot-bitmap.ts";
import { countSlots, rangesText, unfilledSlotsOf } from "../../node-view.ts";
import { isPinning } from "../../pinned/databases.ts";
import { ownersOf } from "../../slot-owners.ts";
import type { NodeFacts, DoctorSurvey } from "../facts.ts";
import { type Draft, listOf, subject } from "./draft.ts";
import { hasKeys, isFilling, lostMastersRemedy } from "./last-copies.ts";

export function* checkTopology(survey: DoctorSurvey): Iterable<Draft> {
  if (!survey.isCluster) return;
  const { nodes } = survey;
  const down = nodes.filter(({ clusterInfo }) => clusterInfo?.get("cluster_state") === "fail");
  yield {
    id: "cluster-down",
    severity: "serious",
    message: `${subject(down, "node", "reports", "report")} cluster_state:fail, so clients get CLUSTERDOWN.`,
    remedy: lostMastersRemedy(nodes),
    nodes: down,
  };
  yield* checkReachability(nodes);
  yield* checkSlots(survey);
  yield* checkViews(nodes);
}

function* checkReachability(nodes: readonly NodeFacts[]): Iterable<Draft> {
  const unreachable = nodes.filter(({ failure }) => failure?.kind === "unreachable");
  for (const [hasSlots, group] of Map.groupBy(unreachable, (node) => node.hasSlots)) {
    const slots = countSlots(group.flatMap((node) => node.slots));
    const what = hasSlots
      ? `${count(group.length, "master")} with ${count(slots, "slot")}`
      : `${count(group.length, "node")} without slots`;
    const reasons = listOf(
      group.map(({ failure }) => failure!.reason),
      "; ",
    );
    yield {
      id: "node-unreachable",
      severity: hasSlots ? "serious" : "warning",
      message: `${what} cannot be queried: ${reasons}.`,
      remedy: hasSlots
        ? masterRemedy(nodes)
        : "Start the node. If it is gone for good, remove it with: slotmesh drain HOST:PORT",
      nodes: group,
    };
  }
  const suspects = new Set(nodes.flatMap(({ view }) => view?.suspects ?? []));
  const suspected = nodes.filter(({ id, failure }) => failure === undefined && suspects.has(id));
  yield {
    id: "node-suspected",
    severity: "warning",
    message: `${subject(suspected, "node", "answers", "answer")} clients, but other nodes report PFAIL or FAIL.`,
    remedy:
      "Unless the node has just returned, check its bus port, passwords, cluster-bus-secret and certificate. Redis and Valkey cannot prove a password: see cluster-bus-port-protected-mode.",
    nodes: suspected,
  };
}

/** The settings of the nodes that answer stand in for those of a master that is down. */
function masterRemedy(nodes: readonly NodeFacts[]): string {
  const answering = nodes.filter(({ failure }) => failure === undefined);
  const rules = new Set(answering.flatMap(({ info }) => info?.get("in_sync_rules") ?? []));
  if (rules.size === 1 && rules.has("slotmesh"))
    return "Start the node with its data. It serves only if no node of its in-sync list has newer data.";
  const isDurable = ({ info, settings }: NodeFacts): boolean =>
    info?.get("aof_enabled") === "1" && settings?.get("appendfsync") === "always";
  return answering.every(isDurable)
    ? "Start the node with its data. With appendfsync always, its files have every acknowledged write. If they are lost, first wait for a replica to take over."
    : "Wait for a replica to take over, then start the node. A master that returns earlier with older data can overwrite its replicas.";
}

function* checkSlots({ nodes, redisCli }: DoctorSurvey): Iterable<Draft> {
  const answering = nodes.filter(({ view }) => view !== undefined);
  // `fix` looks for keys only on the running masters that its entry node knows.
  const ids = new Set(nodes.map(({ id }) => id));
  const isWhole = nodes.every(({ view }) => view?.memberIds.every((id) => ids.has(id)));
  const fix =
    isWhole && !nodes.some(isFilling) ? `${redisCli} --cluster fix ${nodes[0]!.address}` : undefined;
  const uncovered = ownersOf(nodes).flatMap((owner, slot) => (owner === undefined ? slot : []));
  if (uncovered.length > 0)
    yield {
      id: "slots-uncovered",
      severity: "serious",
      message: `${subject(uncovered, "slot", "has", "have")} no master: ${rangesText(rangesOf(uncovered))}.`,
      remedy: uncoveredRemedy(nodes, fix),
      protectsLastCopy: true,
      nodes: answering,
    };
  const filling = answering.filter(isFilling);
  const unfilled = [...new Set(filling.flatMap(({ view }) => unfilledSlotsOf(view!.myself)))];
  yield {
    id: "slots-uncovered",
    severity: "serious",
    message: `${subject(unfilled, "slot", "is", "are")} not served, because a recovery has not finished: ${rangesText(rangesOf(unfilled))}.`,
    remedy: lostMastersRemedy(nodes),
    protectsLastCopy: true,
    nodes: filling,
  };
  const migrating = answering.filter(
    (node) => node.view!.myself.openSlots.length > 0 && !filling.includes(node),
  );
  const open = [...new Set(migrating.flatMap(({ view }) => view!.myself.openSlots))];
  yield {
    id: "slots-open",
    severity: "warning",
    message: `${subject(open, "slot", "is", "are")} migrating or importing: ${rangesText(rangesOf(open))}.`,
    remedy:
      fix === undefined
        ? 'Start the missing nodes, which may have the keys that have moved, and run slotmesh doctor again. If a node cannot return, see "Recovering an interrupted migration".'
        : `Wait if a migration is running. Otherwise finish it with: slotmesh rebalance ${nodes[0]!.address}`,
    nodes: migrating,
  };
}

/** @param fix undefined unless every node that any view lists has answered */
function uncoveredRemedy(nodes: readonly NodeFacts[], fix: string | undefined): string {
  if (fix === undefined) return lostMastersRemedy(nodes);
  if (!nodes.some((node) => node.hasSlots || hasKeys(node)))
    return nodes.some(({ settings }) => settings?.get("cluster-host-state"))
      ? "This host has not joined a cluster yet, and its log has the reason. Start its peers, and run slotmesh doctor at one that has data."
      : "If these nodes replace lost ones, run slotmesh doctor at a surviving node. Form a new cluster with: slotmesh create HOST:PORT...";
  // `fix` counts only the keys of database 0.
  if (nodes.some(({ info }) => isPinning(info))) return lostMastersRemedy(nodes);
  return `If a removed node has the keys, add it again with CLUSTER MEET. Otherwise run: ${fix}`;
}

function* checkViews(nodes: readonly NodeFacts[]): Iterable<Draft> {
  const answering = nodes.filter(({ view }) => view !== undefined);
  const groups = [...Map.groupBy(answering, ({ view }) => view!.signature).values()];
  const minority = groups
    .toSorted((a, b) => b.length - a.length)
    .slice(1)
    .flat();
  yield {
    id: "views-differ",
    severity: "warning",
    message: `${subject(minority, "node", "disagrees", "disagree")} with the others about the members, their roles or their slots.`,
    remedy:
      "Views converge within seconds of a change. If they do not, compare CLUSTER NODES and check the bus.",
    nodes: minority,
  };
}
