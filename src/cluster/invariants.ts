// The invariants of one node's cluster state machine, which tests check after every step.
import { invariant } from "../base/invariant.ts";
import type { ClusterEffect } from "./events.ts";
import { ownRecord } from "./failover/in-sync/records.ts";
import { isMaster } from "./node.ts";
import type { ClusterState } from "./state.ts";

export function checkInvariants(state: ClusterState, effects: readonly ClusterEffect[]): void {
  const { currentEpoch, election, manual, myself, status, term } = state;
  invariant(myself.configEpoch <= currentEpoch, "the configEpoch is at most the currentEpoch");
  if (isMaster(myself)) {
    invariant(manual.phase === "idle", "a master requests no manual failover");
    invariant(election.phase !== "voting", "a master is not a candidate");
    invariant(!state.ok || status.kind !== "recovering", "a master serves no client before its recovery");
    invariant(
      term === undefined || ownRecord(state)?.master === myself.id,
      "a term belongs to the record's master",
    );
  } else {
    invariant(myself.slotCount === 0, "a replica owns no slots");
    invariant(status.kind === "serving" && term === undefined, "only a master yields or recovers");
  }
  if (election.phase === "voting") invariant(election.epoch <= currentEpoch, "an election has a known epoch");

  const isSaved = effects[0]?.type === "persist" && effects[0].sync && effects[0].brief !== true;
  for (const effect of effects) {
    if (effect.type === "promote") invariant(isSaved, "a promotion is saved first");
    if (effect.type !== "send") continue;
    const { body, header } = effect.message;
    if (body.type === "authAck")
      invariant(isSaved && state.lastVoteEpoch === header.currentEpoch, "a vote is saved before it is sent");
  }
}
