// Names a host that is down as the cause of the findings that follow from it.
import type { NodeFacts, DoctorSurvey } from "../facts.ts";
import type { FindingId } from "../model.ts";
import { type Draft, listOf } from "./draft.ts";
import { lostMastersRemedy } from "./last-copies.ts";

/** The usual remedies of these findings add or move nodes, which is needless once the host is back. */
const CONSEQUENCES: ReadonlySet<FindingId> = new Set<FindingId>([
  "node-unreachable",
  "shard-in-one-domain",
  "majority-in-one-domain",
  "shard-shares-domain",
  "no-replica",
  "writes-refused",
  "writes-at-risk",
  "fewer-replicas",
  "replica-disconnected",
  "replica-unlisted",
]);

/** A node that is loading, or that has a bad certificate, is running. */
const isDown = ({ failure }: NodeFacts): boolean =>
  failure?.kind === "unreachable" && !/^LOADING |certificate/.test(failure.reason);

/** Returns the drafts, and one for the hosts of which no node answers. It is serious if another draft is. */
export function withLostHosts({ nodes }: DoctorSurvey, drafts: readonly Draft[]): readonly Draft[] {
  const hosts = [...Map.groupBy(nodes, ({ hostname, host }) => host || hostname).entries()];
  const lost = hosts.flatMap(([name, group]) => (name && group.every(isDown) ? [group] : []));
  if (lost.length === 0) return drafts;
  const names = listOf(lost.map(([first]) => first!.hostname ?? first!.host));
  const lostMasters = lost.flat().filter(({ hasSlots }) => hasSlots).length;
  const hasMajority = 2 * lostMasters < nodes.filter(({ hasSlots }) => hasSlots).length;
  const needsOperator = drafts.some(({ id }) =>
    ["slots-uncovered", "shard-waiting", "failover-blocked"].includes(id),
  );
  const cause: Draft = {
    id: "host-down",
    severity: drafts.some(({ severity }) => severity === "serious") ? "serious" : "warning",
    message: `${lost.length === 1 ? `Host ${names} is down: none of its` : `Hosts ${names} are down: none of their`} nodes answers.`,
    remedy:
      hasMajority && !needsOperator
        ? 'Start the host with its data, and stop no other host meanwhile. If its disk is lost, start slotmesh host with an empty directory under the same address. See the runbook "A lost host".'
        : lostMastersRemedy(nodes),
    nodes: lost.flat(),
  };
  const deferred = (draft: Draft): Draft => ({
    ...draft,
    remedy: `Resolve host-down first. If this finding remains: ${draft.remedy}`,
  });
  return [cause, ...drafts.map((draft) => (CONSEQUENCES.has(draft.id) ? deferred(draft) : draft))];
}
