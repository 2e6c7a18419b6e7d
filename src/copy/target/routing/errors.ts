// The errors with which writing to the target stops. Each names the node, the cause and a next step.
import { connectionHint } from "../../../admin/text/connection-hints.ts";
import { sizeText } from "../../../base/numbers.ts";
import { printableLine } from "../../../base/printable.ts";
import { OperatorError } from "../../../client/errors.ts";
import { withoutSecret } from "../../../client/redirect.ts";
import type { Failure, Target } from "../../../client/resp-client.ts";
import { PINNED_SLOTS } from "../../../engine/pinned-slots.ts";
import { keyText } from "../../../rdb/errors.ts";
import { withoutArguments } from "../../../resp/errors.ts";
import { CommandCursor } from "../../resp-cursor.ts";
import type { Batch } from "./batch.ts";

export const RERUN = "run the same command again";

/** The lowest value that a server accepts for `proto-max-bulk-len` and `client-query-buffer-limit`. */
const SAFE_REQUEST_BYTES = 2 ** 20;
const RAISE_LIMITS = "Raise proto-max-bulk-len and client-query-buffer-limit on the target";

/** Errors that describe the node and not the request, with their next steps. */
const NODE_ERRORS: readonly (readonly [RegExp, string])[] = [
  [/^OOM /, "The node is out of memory. Raise its maxmemory or add masters"],
  [/^LOADING /, "The node has restarted. Wait until it has loaded its data"],
  [/^(CLUSTERDOWN|MASTERDOWN) /, "Wait until slotmesh doctor finds the cluster healthy"],
  [
    /^READONLY /,
    "The node has become a replica, and may have lost writes. Name the current master as the target",
  ],
  [/^(NOPERM|NOAUTH) /, "Grant the user this command and all keys (~*)"],
  [/^NOREPLICAS /, "Wait until the node has enough replicas"],
  [/^MISCONF /, "Repair the node's persistence"],
  [/^BUSY /, "Wait until the node's script has ended"],
];

const REQUEST_ERRORS: readonly (readonly [RegExp, string])[] = [
  [/unknown command .HPEXPIREAT/i, "Field expiries need slotmesh, Redis 7.4 or Valkey 9. Upgrade the target"],
  [
    /unknown (sub)?command/,
    "The target is too old for this command, or has renamed it. Upgrade or reconfigure it",
  ],
  [
    /payload version|Bad data format/,
    "The target is too old for this value, or lacks its type. Upgrade the target",
  ],
  [/invalid bulk length|exceeds maximum allowed size/, RAISE_LIMITS],
  [/^(TRYAGAIN|MOVED|ASK) /, "A slot migration is stuck. Finish it (see slotmesh doctor)"],
];

export const isNodeError = (error: string): boolean => NODE_ERRORS.some(([pattern]) => pattern.test(error));

/** Returns the name and the first argument of a request, such as `SET user:1`. */
export function requestText(bytes: Uint8Array): string {
  const cursor = new CommandCursor(bytes);
  cursor.nextCommand();
  if (cursor.is("MULTI") && cursor.nextCommand()) return `a transaction with ${commandText(cursor)}`;
  return commandText(cursor);
}

function commandText(cursor: CommandCursor): string {
  const name = printableLine(cursor.text());
  return cursor.nextArgument() ? `${name} ${keyText(cursor.bulk())}` : name;
}

export function refusalError(address: string, request: Uint8Array, error: string): OperatorError {
  const [, step = "Remove the cause"] =
    [...NODE_ERRORS, ...REQUEST_ERRORS].find(([pattern]) => pattern.test(error)) ?? [];
  // The error for an unknown command quotes the values.
  const reason = printableLine(withoutSecret(error).replace(/, with args beginning with:.*|\.$/s, ""));
  return new OperatorError(`${address} rejected ${requestText(request)}: ${reason}. ${step}, then ${RERUN}.`);
}

/** Returns a further sentence for the error with which a node has refused SELECT, if the directive resolves it. */
export const pinningAdvice = (error: string): string =>
  error.includes("cluster mode")
    ? ` To keep databases 1 to ${PINNED_SLOTS.length} in a slotmesh cluster, set cluster-pinned-databases yes on all of its nodes.`
    : "";

export const missingDatabaseError = (address: string, database: number, error: string): OperatorError =>
  new OperatorError(
    `${address} cannot select database ${database}: ${printableLine(error)}. Pass --map-db ${database}=0 or --skip-db ${database}.${pinningAdvice(error)}`,
  );

export const silenceError = (address: string, timeoutMs: number): OperatorError =>
  new OperatorError(`${address} has not answered for ${timeoutMs / 1000} s. Check the node, then ${RERUN}.`);

export const failoverError = (event: string): OperatorError =>
  new OperatorError(
    `${event}. A failover can lose acknowledged writes, so the copy may be incomplete: ${RERUN}.`,
  );

/** @param unanswered a server closes the connection if one of these requests is too large */
export function connectionError(
  target: Target,
  { kind, reason }: Failure,
  unanswered: readonly Batch[],
): OperatorError {
  const address = `${target.host}:${target.port}`;
  const cause = printableLine(withoutArguments(reason));
  if (kind === "connect" || kind === "auth")
    return new OperatorError(`cannot connect to ${address}: ${cause}${connectionHint(cause, target)}`);
  const large = unanswered.find(({ heldBytes }) => heldBytes > SAFE_REQUEST_BYTES);
  const hint =
    large === undefined
      ? ""
      : ` The node may have refused ${requestText(large.request(large.requests - 1).bytes)} for its size of ${sizeText(large.heldBytes)}. If so: ${RAISE_LIMITS}.`;
  return new OperatorError(
    `lost the connection to ${address} (${cause}). Writes may have been lost: check the node, then ${RERUN}.${hint}`,
  );
}
