// Guards against an argument that does not fit in a JavaScript string. Under Node and Deno, the longest string is a
// little shorter than the default `proto-max-bulk-len`. A value is handled as bytes, so it may have the full size.
import { constants } from "node:buffer";
import type { Args } from "../engine/args.ts";
import { ReplyError } from "../resp/errors.ts";
import { findKeys } from "./getkeys.ts";
import { KeyPositions } from "./key-finders.ts";
import type { CommandTable } from "./table.ts";

/** The longest text that can still become part of a message. */
export const MAX_TEXT_BYTES: number = constants.MAX_STRING_LENGTH - 2 ** 20;

export const TEXT_TOO_LONG = new ReplyError(
  `ERR a key, a name or an option exceeds ${MAX_TEXT_BYTES} bytes, the limit of this runtime`,
);

/** V8's messages for a conversion and for a concatenation. */
const STRING_LIMIT_MESSAGE = /^(Cannot create a string longer than|Invalid string length$)/;

/**
 * Returns true if an argument is too long that becomes a string outside the command's handler: a key, or the
 * name after the command's own. Also checks every channel, because a subscription must not fail halfway.
 */
export function hasOverlongName(table: CommandTable, id: number, args: Args): boolean {
  const isOverlong = (index: number): boolean => args.length(index) > MAX_TEXT_BYTES;
  if (isOverlong(1) && !args.is(0, "ECHO") && !args.is(0, "PING")) return true;
  if (table.rows[id]!.fullName.endsWith("subscribe"))
    return Array.from({ length: args.count }, (_, index) => index).some(isOverlong);
  const keys = new KeyPositions();
  try {
    findKeys(table, id, args, keys);
  } catch (error) {
    return replyErrorOf(error) === TEXT_TOO_LONG; // the number of keys is read as text
  }
  return Array.from({ length: keys.count }, (_, n) => keys.position(n)).some(isOverlong);
}

/** Returns the reply for an exception of a handler. Throws the exception again if it is an internal error. */
export function replyErrorOf(error: unknown): ReplyError {
  if (error instanceof ReplyError) return error;
  if (error instanceof Error && STRING_LIMIT_MESSAGE.test(error.message)) return TEXT_TOO_LONG;
  throw error;
}
