// Checks whether the cluster survives the loss of any one failure domain.
import { count } from "../../../base/numbers.ts";
import { findViolations } from "../../placement/violations.ts";
import { isRunning, isWorking, type NodeFacts, type DoctorSurvey } from "../facts.ts";
import { type Draft, listOf, subject } from "./draft.ts";

/** A majority must remain after the loss of one master, or of one domain. */
const MIN_VOTERS = 3;
const REPAIR = "slotmesh rebalance --placement";

export function* checkPlacement({ isCluster, nodes }: DoctorSurvey): Iterable<Draft> {
  const masters = nodes.filter(({ hasSlots }) => hasSlots);
  if (!isCluster || masters.length === 0) return;
  if (masters.length < MIN_VOTERS)
    yield {
      id: "too-few-masters",
      severity: "serious",
      message: `Only ${subject(masters, "master", "has", "have")} slots. If one fails, no majority remains to elect a replica.`,
      remedy: `Add masters until there are ${MIN_VOTERS}: slotmesh add-node NEW_HOST:PORT`,
      nodes: masters,
    };
  const located = nodes.filter(({ domain }) => domain !== "");
  if (new Set(located.map(({ domain }) => domain)).size > 1)
    return yield* checkDomains(nodes, masters.length);
  yield {
    id: "single-domain",
    severity: "serious",
    message: `All nodes are in the failure domain ${listOf(located.map(({ domainName }) => domainName))}. Its loss takes the whole cluster down.`,
    remedy: `Add nodes in two more domains with slotmesh host or slotmesh add-node, then run: ${REPAIR}`,
    nodes: located,
  };
}

function* checkDomains(nodes: readonly NodeFacts[], masterCount: number): Iterable<Draft> {
  const violations = findViolations(nodes.map((node) => ({ ...node, isAlive: isWorking(node) })));
  const withIds = (ids: readonly string[]): NodeFacts[] => {
    const wanted = new Set(ids);
    return nodes.filter(({ id }) => wanted.has(id));
  };
  const domainsOf = (group: readonly NodeFacts[]): string =>
    listOf(group.map(({ domainName }) => domainName));
  const liveDomains = new Set(nodes.filter(isRunning).map(({ domain }) => domain)).size;
  const remedyFor = (neededDomains: number): string =>
    liveDomains >= neededDomains
      ? `Run: ${REPAIR}`
      : `Start or add nodes until they span ${neededDomains} domains, then run: ${REPAIR}`;
  const shardsWith = (wanted: "one-domain" | "shared-domain"): [masters: string[], nodes: NodeFacts[]] => {
    const found = violations.flatMap((each) => (each.kind === wanted ? each : []));
    return [[...new Set(found.map(({ master }) => master))], withIds(found.flatMap((each) => each.nodes))];
  };

  const [confined, confinedNodes] = shardsWith("one-domain");
  yield {
    id: "shard-in-one-domain",
    severity: "serious",
    message: `${subject(confined, "shard", "has", "have")} all working nodes in one failure domain (${domainsOf(confinedNodes)}). The loss of the domain loses the shard.`,
    remedy: nodes.some((node) => confined.includes(node.masterId ?? node.id) && !isWorking(node))
      ? `Start or reconnect the shard's other nodes. If they are gone for good, run: ${REPAIR}`
      : remedyFor(2),
    nodes: confinedNodes,
  };
  const [crowded, crowdedNodes] = shardsWith("shared-domain");
  yield {
    id: "shard-shares-domain",
    severity: "warning",
    message: `${subject(crowded, "shard", "has", "have")} several nodes in one failure domain (${domainsOf(crowdedNodes)}), although another domain has none.`,
    remedy: remedyFor(2),
    nodes: crowdedNodes,
  };
  if (masterCount < MIN_VOTERS) return;
  for (const violation of violations) {
    if (violation.kind !== "majority") continue;
    const voters = withIds(violation.masters);
    yield {
      id: "majority-in-one-domain",
      severity: "serious",
      message: `The failure domain ${domainsOf(voters)} has ${voters.length} of ${count(masterCount, "master")}. After its loss, no majority remains to elect replicas.`,
      remedy: remedyFor(MIN_VOTERS),
      nodes: voters,
    };
  }
}
