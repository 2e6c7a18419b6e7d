// The requests between MULTI and EXEC. The proxy sends them together at EXEC, so they cannot interleave with other
// clients' requests on a shared connection.
import type { UserRules } from "../../acl/user-rules.ts";
import type { Row } from "../../commands/table.ts";
import { abortedBy, NOT_IN_TRANSACTION, ReplyError, TRANSACTION_ABORTED } from "../../resp/errors.ts";
import { refusalOfEncoded, type Requester } from "./access/permissions.ts";

export interface QueuedRequest {
  readonly row: Row;
  readonly bytes: Uint8Array;
}

export class QueuedTransaction {
  readonly queue: QueuedRequest[] = [];
  sizeBytes = 0;
  /** True if a request was rejected, so EXEC must fail. */
  isAborted = false;

  /** @param rules the user's rules at MULTI */
  constructor(private readonly rules: UserRules) {}

  add(request: QueuedRequest): void {
    this.queue.push(request);
    this.sizeBytes += request.bytes.length;
  }

  /** Returns the error for EXEC, if any. A reload may have revoked the permission for a queued request. */
  refusalFor(client: Requester): ReplyError | undefined {
    if (this.isAborted) return TRANSACTION_ABORTED;
    if (client.user.rules === this.rules) return undefined;
    for (const { bytes } of this.queue) {
      const refusal = refusalOfEncoded(client, bytes);
      if (refusal !== undefined) return abortedBy(refusal);
    }
    return undefined;
  }
}

export const cannotQueue = ({ fullName }: Row): ReplyError =>
  new ReplyError(`${NOT_IN_TRANSACTION.message}: the proxy cannot queue '${fullName}'`);
