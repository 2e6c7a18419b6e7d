// The invariants of one node's cluster state machine, which tests check after every step.
import { invariant } from "../base/invariant.ts";
import type { ClusterEffect } from "./events.ts";
import { pausesWrites } from "./failover/manual-failover.ts";
import { isMaster } from "./node.ts";
import type { ClusterState } from "./state.ts";

export function checkInvariants(state: ClusterState, effects: readonly ClusterEffect[]): void {
  const { currentEpoch, election, fence, manual, myself, recovery, replication } = state;
  const isPaused = pausesWrites(manual);
  invariant(myself.configEpoch <= currentEpoch, "the configEpoch is at most the currentEpoch");
  if (isMaster(myself)) {
    invariant(manual.phase === "idle" || isPaused, "a master requests no manual failover");
    invariant(election.phase !== "voting", "a master is not a candidate");
    invariant(!state.ok || recovery === undefined, "a master serves no client before its recovery");
    invariant(!state.ok || fence === undefined || isPaused, "a fenced master accepts no write");
  } else {
    invariant(myself.slotCount === 0, "a replica owns no slots");
    invariant(!isPaused && recovery === undefined, "only a master yields or recovers");
  }
  if (election.phase === "voting") invariant(election.epoch <= currentEpoch, "an election has a known epoch");

  const isSaved = effects[0]?.type === "persist" && effects[0].sync && effects[0].brief !== true;
  for (const effect of effects) {
    if (effect.type === "promote") invariant(isSaved, "a promotion is saved first");
    if (effect.type !== "send") continue;
    const { body, header } = effect.message;
    if (body.type === "authAck")
      invariant(isSaved && state.lastVoteEpoch === header.currentEpoch, "a vote is saved before it is sent");
    if (body.type === "authRequest" && replication.acked !== undefined && state.options.writeAcks > 0)
      invariant(
        header.currentEpoch <= (fence?.candidates.get(myself.id)?.untilEpoch ?? -1),
        "a candidate is fenced for the epoch of its election",
      );
  }
}
