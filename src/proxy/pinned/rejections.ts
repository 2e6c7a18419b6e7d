// Classifies the errors of a pinned database's owner. After a rejection, the request has not run, and a later attempt
// may succeed. After a refusal, the owner accepts no connection of the client for now, so the client gets the error.
import { MESSAGE_OUT_OF_ORDER, OWNER_TOO_OLD, SLOT_IS_OPEN } from "../../resp/bound-connection.ts";
import { LOADING, MASTER_DOWN, ReplyError, WAIT_ON_REPLICA, WAITAOF_ON_REPLICA } from "../../resp/errors.ts";
import { ShardError } from "../upstream/destination.ts";

const REJECTIONS: ReadonlySet<string> = new Set(
  [LOADING, MASTER_DOWN, MESSAGE_OUT_OF_ORDER, SLOT_IS_OPEN, WAIT_ON_REPLICA, WAITAOF_ON_REPLICA].map(
    ({ message }) => message,
  ),
);

const codeOf = (error: string): string => error.split(" ", 1)[0]!;

/** Covers the rejections that depend on neither the request nor the database. */
export const isRejection = (error: string): boolean =>
  REJECTIONS.has(error) || codeOf(error) === "CLUSTERDOWN";

/** Returns the refusal that a failed connection attempt has met, if any. */
export function refusalIn(error: ReplyError): ReplyError | undefined {
  if (error === OWNER_TOO_OLD) return error;
  const text = error instanceof ShardError ? error.shardReply : error.message;
  if (text === undefined) return undefined;
  if (codeOf(text) === "BUSY") return new ReplyError(text);
  return ["WRONGPASS", "NOAUTH", "NOPERM"].includes(codeOf(text)) ? error : undefined;
}

export const isFull = (error: ReplyError): boolean =>
  error instanceof ShardError && error.shardReply?.startsWith("ERR max number of clients") === true;
