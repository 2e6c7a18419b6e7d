// A master that answers on the bus but cannot commit is never flagged as failed, so it starts its own replacement.
import { type ClusterNode, hasFailed, isBarredFromFailover } from "../../node.ts";
import type { StepContext } from "../../step-context.ts";
import { ASK_EVERY_MS } from "../majority.ts";
import { lists, ownRecord } from "./records.ts";
import { isReachable, neighboursOf } from "./voter-sets.ts";

/** Flags this master as failed on the other nodes. That starts the election of a replica that no `takeOver` can reach. */
export function declareFailure(step: StepContext): void {
  step.broadcast({ type: "fail", node: step.state.myself.id });
}

/** Master: returns true while a listed replica should replace it. */
export function resignIfUnable(step: StepContext): boolean {
  const { state, keyspace, nowMs } = step;
  const { myself, options, replication } = state;
  if (replication.isDiskFailing !== true && options.writeAcks === 0) return false;
  const replicas = neighboursOf(step).shardPeers.filter(
    (node) => node.masterId === myself.id && !hasFailed(node) && !isBarredFromFailover(node),
  );
  const isInSync = ({ id }: ClusterNode): boolean => keyspace.replicaProgress?.(id)?.phase === "inSync";
  // The replicas must be enough without this master. A dead one has been flagged FAIL after two node timeouts.
  const hasEnough = replicas.filter(isInSync).length >= options.writeAcks;
  const isShort = !hasEnough && replicas.length > options.writeAcks;
  const shortSinceMs = isShort ? (state.term!.shortSinceMs ?? nowMs) : undefined;
  const term = (state.term = { ...state.term!, shortSinceMs, hadEnough: state.term!.hadEnough || hasEnough });
  const isCutOff = nowMs - (shortSinceMs ?? nowMs) > 2 * options.nodeTimeoutMs;
  const listed = replicas.filter(({ id }) => lists(ownRecord(state), id));
  // If no replica has ever connected, the cause may be a setting that would stop each successor too.
  const successors = isCutOff ? listed.filter((node) => term.hadEnough || !isReachable(node)) : [];
  // A hung disk silences the stream, so the replicas disconnect.
  if (replication.isDiskFailing === true)
    successors.push(...listed.filter((node) => isInSync(node) || isReachable(node)));
  if (successors.length === 0 || myself.slotCount === 0) return false;
  if (nowMs - term.resignedAtMs < ASK_EVERY_MS) return true;

  const cause =
    replication.isDiskFailing === true ? "its disk fails or hangs" : "it reaches too few replicas";
  if (term.resignationCount === 0)
    step.log(
      "warning",
      `This master cannot commit writes, because ${cause}. Yielding to an in-sync replica.`,
    );
  state.term = { ...term, resignedAtMs: nowMs, resignationCount: term.resignationCount + 1 };
  // The replicas are asked in turn, because one may have restarted, or have a failing disk too.
  const canBeAsked = (node: ClusterNode): boolean => node.release === "current" && isReachable(node);
  successors.sort((a, b) => Number(canBeAsked(b)) - Number(canBeAsked(a)));
  const successor = successors[term.resignationCount % successors.length]!;
  if (canBeAsked(successor)) step.sendTo(successor, { type: "takeOver" });
  else declareFailure(step);
  return true;
}
