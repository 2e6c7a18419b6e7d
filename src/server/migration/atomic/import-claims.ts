// Logs the claims with which this node takes imported slots. The source deletes its keys when the target confirms a
// transfer, so the confirmation waits until every replica that may be promoted has the claim.
import type { ClusterNode } from "../../../cluster/node.ts";
import { formatClaim } from "../../../migration/control-records.ts";
import type { AckWaiters } from "../../replication/ack-waiters.ts";
import type { Changes } from "../../writes/changes.ts";
import type { ExecutionFrame } from "../../writes/frame.ts";

interface ImportClaimsParts {
  readonly changes: Changes;
  readonly frame: ExecutionFrame;
  readonly waiters: AckWaiters;
}

export class ImportClaims {
  /** Returns true once the last claim is committed. */
  isCommitted = (): boolean => true;

  constructor(private readonly parts: ImportClaimsParts) {}

  log(myself: ClusterNode, slots: readonly number[]): void {
    const { changes, frame } = this.parts;
    frame.run(() => changes.logControlRecord(formatClaim(myself, slots), slots[0]!));
    this.restart();
  }

  /** Also call it after a startup or a promotion, when the log may end with a claim that a replica lacks. */
  restart(): void {
    this.isCommitted = this.parts.waiters.requestCommit();
  }
}
