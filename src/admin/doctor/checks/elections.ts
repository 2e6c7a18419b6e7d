// Explains why no replica replaces a master that is down.
import { count } from "../../../base/numbers.ts";
import { numberIn } from "../../../resp/info-fields.ts";
import { isRunning, type NodeFacts, type DoctorSurvey } from "../facts.ts";
import { type Draft, subject } from "./draft.ts";
import { cannotJoinElection, lostMastersRemedy } from "./last-copies.ts";

export function* checkElections({ nodes }: DoctorSurvey): Iterable<Draft> {
  const masters = nodes.filter(({ hasSlots }) => hasSlots);
  // Without a majority, the flag never changes from PFAIL to FAIL.
  const down = masters.filter(
    ({ failure, isAlive, flags }) => failure?.kind === "unreachable" && (!isAlive || flags.has("fail?")),
  );
  const replicasOf = ({ id }: NodeFacts): NodeFacts[] => nodes.filter(({ masterId }) => masterId === id);
  const causeOf = (master: NodeFacts): string | undefined => {
    const replicas = replicasOf(master);
    const running = replicas.filter(isRunning);
    if (running.length === 0) return "no replica is running";
    if (2 * down.length >= masters.length) return "an election needs a majority of the masters";
    // Any `acks` replicas may be the only ones with a write, so an election must ask all but `acks - 1` of them.
    const acks = numberIn(running[0]!.settings, "cluster-write-acks");
    const answering = running.filter((node) => !cannotJoinElection(node));
    if (acks === 0 || replicas.length - answering.length < acks) return undefined;
    return `with cluster-write-acks ${acks}, an acknowledged write may be only on the master and ${count(acks, "missing replica")}`;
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
