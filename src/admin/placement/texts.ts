// Describes placement steps and violations to the operator.
import { count, countOf } from "../../base/numbers.ts";
import type { SlotSurvey } from "../reshard/survey.ts";
import { type PlacedNode, shardsOf, type Step } from "./model.ts";
import { domainNamesOf } from "./survey.ts";
import { findViolations, type Violation } from "./violations.ts";

type Names = Pick<SlotSurvey, "nodes" | "nameOf">;

/** Fewer domains, or fewer masters, cannot have a majority after the loss of one. */
const MIN_FOR_MAJORITY = 3;

export const stepText = ({ kind, node, master }: Step, nameOf: Names["nameOf"]): string =>
  kind === "failover"
    ? `${nameOf(node)} replaces ${nameOf(master)} as master`
    : `${nameOf(node)} becomes a replica of ${nameOf(master)}`;

function violationText(violation: Violation, { nodes, nameOf }: Names): string {
  const domain = domainNamesOf(nodes)(violation.domain);
  if (violation.kind === "majority")
    return `${domain} has ${countOf(violation.masters.length, violation.totalMasters, "master")}, so its loss stops the cluster`;
  const part = violation.kind === "one-domain" ? "all" : violation.nodes.length;
  return `${domain} has ${part} nodes of the shard of ${nameOf(violation.master)}`;
}

const countLiveDomains = (nodes: readonly PlacedNode[]): number =>
  new Set(nodes.filter(({ isAlive }) => isAlive).map(({ domain }) => domain)).size;

/** Returns a warning for each violation that a change introduces. A cluster in one domain gets none. */
export function placementWarnings(
  before: readonly PlacedNode[],
  after: readonly PlacedNode[],
  names: Names,
): string[] {
  if (countLiveDomains(after) === 1) return [];
  const textsOf = (nodes: readonly PlacedNode[]): string[] =>
    findViolations(nodes).map((violation) => violationText(violation, names));
  const known = new Set(textsOf(before));
  return textsOf(after).flatMap((text) => (known.has(text) ? [] : `Warning: afterwards ${text}.`));
}

/** Returns what is still unsafe in the best placement of these nodes, and why. */
export function remainingProblems(nodes: readonly PlacedNode[], names: Names): string[] {
  const domains = countLiveDomains(nodes);
  const shards = shardsOf(nodes).filter(({ master }) => master.hasSlots);
  const unreplicated = shards
    .filter(({ replicas }) => replicas.length === 0)
    .map(({ master }) => names.nameOf(master.id));
  const problems =
    domains === 1
      ? ["all running nodes are in one failure domain. Add nodes on other hosts or in other zones."]
      : findViolations(nodes).map(
          (violation) => `${violationText(violation, names)}. ${causeOf(violation, domains)}`,
        );
  if (unreplicated.length > 0)
    problems.push(
      `no replica is available for ${unreplicated.join(", ")}. Add replicas with slotmesh add-node --replica-of fewest.`,
    );
  const lines = problems.map((problem) => `Cannot be repaired: ${problem}`);
  const down = nodes.filter(({ isAlive }) => !isAlive).length;
  return down === 0 || lines.length === 0
    ? lines
    : [...lines, `The plan leaves out ${count(down, "failed node")}.`];
}

function causeOf(violation: Violation, domains: number): string {
  if (violation.kind !== "majority") return "The other domains have too few nodes for this shard.";
  if (domains < MIN_FOR_MAJORITY) return "A safe majority needs nodes in three domains.";
  if (violation.totalMasters < MIN_FOR_MAJORITY) return "A safe majority needs three masters.";
  return "The other domains cannot take more masters. Add a domain, or change the number of masters.";
}
