// Checks how close the nodes and their hosts are to their limits of memory and connections.
import { percent } from "../../../base/numbers.ts";
import { keyCountsIn, numberIn } from "../../../resp/info-fields.ts";
import { evictableIn, exemptIn } from "../../pinned/eviction.ts";
import { type NodeFacts, servingShards, type DoctorSurvey } from "../facts.ts";
import type { Severity } from "../model.ts";
import { type Draft, listOf, subject } from "./draft.ts";

/** Fractions of a limit. */
const WARNING_USE = 0.8;
const SERIOUS_USE = 0.9;

const severityAt = (use: number): Severity | undefined =>
  use >= SERIOUS_USE ? "serious" : use >= WARNING_USE ? "warning" : undefined;

/** The bytes that count towards `maxmemory`. */
const usedBytes = ({ info }: NodeFacts): number =>
  numberIn(info, "used_memory") - numberIn(info, "mem_not_counted_for_evict");

/** The bytes that fit below a slotmesh node's ceiling. Infinity for other servers. */
const ceilingBytes = (node: NodeFacts): number =>
  node.info?.has("memory_headroom") ? usedBytes(node) + numberIn(node.info, "memory_headroom") : Infinity;

const limitBytes = (node: NodeFacts): number =>
  Math.min(numberIn(node.info, "maxmemory") || Infinity, ceilingBytes(node));

/** The lower of the two settings. Unlike `limitBytes`, it is equal on nodes that are configured alike. */
const configuredBytes = ({ info }: NodeFacts): number =>
  Math.min(numberIn(info, "maxmemory") || Infinity, numberIn(info, "memory_ceiling") || Infinity);

const hasExemptKeys = ({ info }: NodeFacts): boolean =>
  exemptIn(info).some((database) => keyCountsIn(info).has(database));

/** True under an `allkeys` policy, unless only exempt keys remain. */
const isCache = (node: NodeFacts): boolean =>
  node.info?.get("maxmemory_policy")?.startsWith("allkeys-") === true &&
  (!hasExemptKeys(node) || evictableIn(node.info, exemptIn(node.info)).length > 0);

const evictsSomeKeys = ({ info }: NodeFacts): boolean =>
  info?.get("maxmemory_policy")?.startsWith("volatile-") === true &&
  evictableIn(info, exemptIn(info)).some((database) => numberIn(database, "expires") > 0);

interface Use {
  readonly node: NodeFacts;
  readonly fraction: number;
  /** Undefined if the use is no finding. */
  readonly severity: Severity | undefined;
}

/** Returns the nodes of each severity, with their highest use as a percentage. */
function bySeverity(uses: readonly Use[]): { severity: Severity; nodes: NodeFacts[]; peak: string }[] {
  return [...Map.groupBy(uses, ({ severity }) => severity)].flatMap(([severity, group]) => {
    const peak = percent(Math.max(...group.map(({ fraction }) => fraction)));
    return severity === undefined ? [] : { severity, nodes: group.map(({ node }) => node), peak };
  });
}

export function* checkCapacity(survey: DoctorSurvey): Iterable<Draft> {
  const nodes = survey.nodes.filter(({ info }) => info !== undefined);
  yield* checkMasters(nodes, survey.isCluster);
  yield* checkReplicas(survey);
  yield* checkHosts(nodes);
  const crowded = nodes.filter(
    ({ info }) =>
      numberIn(info, "connected_clients") - numberIn(info, "bound_clients") >=
      SERIOUS_USE * (numberIn(info, "maxclients") || Infinity),
  );
  yield {
    id: "clients-near-limit",
    severity: "warning",
    message: `${subject(crowded, "node", "uses", "use")} at least ${percent(SERIOUS_USE)} of maxclients. At the limit, replicas cannot connect either.`,
    remedy: "Look for leaked connections in CLIENT LIST, or run: slotmesh config set maxclients COUNT",
    nodes: crowded,
  };
}

function* checkMasters(nodes: readonly NodeFacts[], isCluster: boolean): Iterable<Draft> {
  const uses = nodes
    .filter(({ masterId }) => masterId === undefined)
    .map((node): Use => {
      const fraction = usedBytes(node) / limitBytes(node);
      const severity = severityAt(fraction);
      // A cache is meant to be full.
      const eased = isCache(node) ? "note" : evictsSomeKeys(node) ? "warning" : severity;
      return { node, fraction, severity: severity && eased };
    });
  for (const { severity, nodes: full, peak } of bySeverity(uses))
    yield {
      id: "memory-low",
      severity,
      message: `${subject(full, "master", "uses", "use")} up to ${peak} of the memory limit. A full master ${severity === "note" ? "evicts keys" : "refuses writes unless it can evict keys"}.`,
      remedy: isCluster
        ? "Run slotmesh rebalance --by memory, add a master with slotmesh add-node, or raise maxmemory if the host has room."
        : "Raise maxmemory if the host has room, or move the data to a cluster.",
      nodes: full,
    };
}

/** A replica ignores `maxmemory` until it is promoted, but it can never exceed its ceiling. */
function* checkReplicas(survey: DoctorSurvey): Iterable<Draft> {
  const uses = servingShards(survey).flatMap(({ master, replicas }) =>
    replicas
      .filter((node) => configuredBytes(node) < configuredBytes(master))
      .map((node): Use => {
        const fraction = usedBytes(master) / limitBytes(node);
        const canShrink =
          isCache(node) && !hasExemptKeys(node) && usedBytes(master) < SERIOUS_USE * ceilingBytes(node);
        const severity = severityAt(fraction);
        return { node, fraction, severity: severity && canShrink ? "warning" : severity };
      }),
  );
  for (const { severity, nodes, peak } of bySeverity(uses))
    yield {
      id: "replica-too-small",
      severity,
      message: `${subject(nodes, "replica", "has", "have")} a lower memory limit than the master, whose data needs up to ${peak} of it.`,
      remedy:
        "Give the replica its master's maxmemory and memory-ceiling, or add a master: slotmesh add-node",
      nodes,
    };
}

function* checkHosts(nodes: readonly NodeFacts[]): Iterable<Draft> {
  const uses = [...Map.groupBy(nodes, ({ host }) => host).values()].flatMap((members) => {
    // The nodes of an embedded cluster share one process, and each reports the memory of all.
    const processes = new Map(members.map(({ id, info }) => [info?.get("process_id") ?? id, info]));
    const residentBytes = [...processes.values()].reduce(
      (sum, info) => sum + numberIn(info, "used_memory_rss"),
      0,
    );
    const fraction = residentBytes / (numberIn(members[0]!.info, "total_system_memory") || Infinity);
    return members.map((node): Use => ({ node, fraction, severity: severityAt(fraction) }));
  });
  for (const { severity, nodes: members, peak } of bySeverity(uses))
    yield {
      id: "host-memory-low",
      severity,
      message: `The nodes on ${listOf(members.map(({ host }) => host))} use up to ${peak} of the host's memory. The kernel kills a process when the memory runs out.`,
      remedy: "Give the host more memory, or add a host and run: slotmesh rebalance --by memory",
      nodes: members,
    };
}
