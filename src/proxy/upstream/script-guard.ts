// Keeps a restricted user's scripts and searches from a shard that would run them with the permissions of the proxy's own user.
import { isConfined } from "../../acl/script-user.ts";
import { byteText } from "../../base/byte-text.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { ReplyError } from "../../resp/errors.ts";
import { decodeRequest } from "../routing/request-table.ts";
import type { ConnectionProfile } from "./profile.ts";
import { deliverReply, errorBytes, type ReplyReceiver } from "./reply-collector.ts";

const SCRIPT_COMMAND = /^(eval|evalsha|fcall)(_ro)?$/i;
/** The commands of suggestion dictionaries use keys, not indexes. */
const INDEX_COMMAND = /^ft\.(?!sug)/i;
const WELL_FORMED_NAME = /^\*[1-9]\d*\r\n\$\d+\r\n(\w{2})/;
const HEADER_BYTES = 24;
const SCRIPT_DENIED = errorBytes(
  new ReplyError(
    "NOPERM the proxy cannot enforce this user's permissions inside a script or function: this requires a user with '~* &* +@all'",
  ),
);
const SEARCH_DENIED = errorBytes(
  new ReplyError(
    "NOPERM this shard cannot keep a search within this user's databases: its indexes belong to database 0",
  ),
);

/** Replaces a denied call. The shard's arity error keeps the order of the replies, and aborts a transaction. */
export const INVALID_CALL = encodeRequest(["EVAL"]);

/**
 * Returns the name of a request that may be a script or a search, and otherwise "". Uses the request decoder when in
 * doubt, because a client's request need not be well-formed RESP.
 */
function guardedNameOf(bytes: Uint8Array, from: number, to: number): string {
  const prefix = WELL_FORMED_NAME.exec(byteText(bytes, from, Math.min(to, from + HEADER_BYTES)))?.[1];
  if (prefix !== undefined && !/ev|fc|ft/i.test(prefix)) return "";
  return decodeRequest(bytes.slice(from, to)).latin1(0);
}

export const isScript = (bytes: Uint8Array): boolean =>
  SCRIPT_COMMAND.test(guardedNameOf(bytes, 0, bytes.length));

/** Returns the error reply for a request that a shard must not run without the profile's script user. */
export function denialOf(
  { database, scriptUser }: ConnectionProfile,
  bytes: Uint8Array,
  from: number,
  to: number,
): Uint8Array | undefined {
  const name = guardedNameOf(bytes, from, to);
  if (SCRIPT_COMMAND.test(name)) return SCRIPT_DENIED;
  return database !== 0 && INDEX_COMMAND.test(name) && isConfined(scriptUser) ? SEARCH_DENIED : undefined;
}

/** Returns the receiver for the reply to `INVALID_CALL`. */
export const denialFor = (receiver: ReplyReceiver, denial: Uint8Array): ReplyReceiver => ({
  take: (_bytes, _from, _to, isLast) => void (isLast && deliverReply(receiver, denial)),
  fail: (error, isUnsent) => receiver.fail(error, isUnsent),
});
