// Explains why a shard has no serving master, and reports a cluster whose failovers can lose writes.
import { findWaitingShards, waitText } from "../../health/waiting-shards.ts";
import { isRunning, type NodeFacts, type DoctorSurvey } from "../facts.ts";
import { type Draft, subject } from "./draft.ts";
import { cannotJoinElection, lostMastersRemedy } from "./last-copies.ts";

export function* checkElections({ nodes }: DoctorSurvey): Iterable<Draft> {
  const waiting = findWaitingShards(nodes);
  const nameOf = (id: string): string => nodes.find((node) => node.id === id)?.address ?? id;
  for (const shard of waiting)
    yield {
      id: "shard-waiting",
      severity: "serious",
      message: `Slots are down, because ${waitText(shard, nameOf)}.`,
      remedy: lostMastersRemedy(nodes),
      protectsLastCopy: true,
      nodes: shard.awaitedIds.map((id) => ({ address: nameOf(id) })),
    };
  yield* checkLostMasters(nodes);
  const masters = nodes.filter(({ hasSlots, info }) => hasSlots && info?.get("in_sync_rules") === "redis");
  yield {
    id: "redis-rules",
    severity: "warning",
    message: `${subject(masters, "shard", "follows", "follow")} Redis's failover rules, because half or more of the masters run Redis, Valkey or an older slotmesh. A failover can lose acknowledged writes.`,
    remedy: "Replace or upgrade those masters. The nodes then change the rules by themselves.",
    nodes: masters,
  };
}

function* checkLostMasters(nodes: readonly NodeFacts[]): Iterable<Draft> {
  const masters = nodes.filter(({ hasSlots }) => hasSlots);
  // Without a majority, the flag never changes from PFAIL to FAIL.
  const down = masters.filter(
    ({ failure, isAlive, flags }) => failure?.kind === "unreachable" && (!isAlive || flags.has("fail?")),
  );
  const causeOf = ({ id }: NodeFacts): string | undefined => {
    const running = nodes.filter((node) => node.masterId === id && isRunning(node));
    if (running.length === 0) return "no replica is running";
    if (2 * down.length >= masters.length) return "an election needs a majority of the masters";
    return running.every(cannotJoinElection) ? "no running replica can save nodes.conf" : undefined;
  };
  for (const [cause, group] of Map.groupBy(down, causeOf)) {
    if (cause === undefined) continue;
    yield {
      id: "failover-blocked",
      severity: "serious",
      message: `${subject(group, "master", "is", "are")} down and cannot be replaced: ${cause}.`,
      remedy: lostMastersRemedy(nodes),
      protectsLastCopy: true,
      nodes: group,
    };
  }
}
