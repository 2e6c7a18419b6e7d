// Keeps a restricted user's scripts from a shard that would run them with the permissions of the proxy's own user.
import { byteText } from "../../resp/byte-text.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { ReplyError } from "../../resp/errors.ts";
import { decodeRequest } from "../routing/request-table.ts";
import { deliverReply, errorBytes, type ReplyReceiver } from "./reply-collector.ts";

const SCRIPT_COMMAND = /^(eval|evalsha|fcall)(_ro)?$/i;
const WELL_FORMED_NAME = /^\*[1-9]\d*\r\n\$\d+\r\n(\w{2})/;
const HEADER_BYTES = 24;
const SCRIPT_DENIED = errorBytes(
  new ReplyError(
    "NOPERM the proxy cannot enforce this user's permissions inside a script or function: this requires a user with '~* &* +@all'",
  ),
);

/** Replaces a denied call. The shard's arity error keeps the order of the replies, and aborts a transaction. */
export const INVALID_CALL = encodeRequest(["EVAL"]);

/** Uses the request decoder when in doubt, because a client's request need not be well-formed RESP. */
export function isScript(bytes: Uint8Array, from = 0, to = bytes.length): boolean {
  const prefix = WELL_FORMED_NAME.exec(byteText(bytes, from, Math.min(to, from + HEADER_BYTES)))?.[1];
  if (prefix !== undefined && !/ev|fc/i.test(prefix)) return false;
  return SCRIPT_COMMAND.test(decodeRequest(bytes.slice(from, to)).latin1(0));
}

/** Returns the receiver for the reply to `INVALID_CALL`. */
export const denialFor = (receiver: ReplyReceiver): ReplyReceiver => ({
  take: (_bytes, _from, _to, isLast) => void (isLast && deliverReply(receiver, SCRIPT_DENIED)),
  fail: (error, isUnsent) => receiver.fail(error, isUnsent),
});
