// What slot migration needs from the cluster layer.
import type { SlotClaim } from "../../cluster/events.ts";
import type { Answer, ClusterRequest } from "../../cluster/requests/request.ts";
import type { ClusterState } from "../../cluster/state.ts";
import type { SlotOwnership } from "../pubsub/pubsub.ts";
import type { ImportProgress } from "../../cluster/slot-table.ts";

export interface ClusterAccess {
  readonly state: Readonly<ClusterState>;
  readonly isMaster: boolean;
  ask(request: ClusterRequest): Answer;
  /** Runs `work` after the current step, before any client's request. Outside a step, runs it `soon`. */
  afterStep(work: () => void): void;
  prepareSave(): void;
  ownershipOf(slot: number): SlotOwnership;
  noteImport(slot: number, progress?: ImportProgress): void;
  /** Replica: applies a claim from the master's stream. */
  noteClaim(claim: SlotClaim): void;
}
