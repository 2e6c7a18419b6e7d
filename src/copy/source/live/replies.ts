// Decodes RESP2 and RESP3 replies of any size, and keeps their strings as bytes.
import { byteText } from "../../../resp/byte-text.ts";
import { ReplyError } from "../../../resp/errors.ts";
import { integerAt } from "../../../resp/integer.ts";
import { printableLine } from "../../../resp/printable.ts";
import { OperatorError } from "../../../admin/operator-error.ts";

/** A bulk string is a view of the encoded reply. A status is a string, and a map is a flat array. */
export type Reply = Uint8Array | string | number | null | ReplyError | readonly Reply[];

const CR = 13;

/** @param bytes one complete reply, as `ReplyReader.nextEncoded` returns it */
export function decodeReply(bytes: Uint8Array): Reply {
  let at = 0;
  const next = (): Reply => {
    const type = String.fromCharCode(bytes[at]!);
    const from = at + 1;
    const to = bytes.indexOf(CR, from);
    if (to < 0) throw new Error("reply line does not end in CRLF");
    at = to + 2;
    if (type === "_") return null;
    if (type === "-") return new ReplyError(printableLine(byteText(bytes, from, to)));
    if ("+,#(".includes(type)) return byteText(bytes, from, to);
    const value = integerAt(bytes, from, to);
    if (type === ":") return value;
    if (value < 0) return null;
    if ("*~>%".includes(type)) return Array.from({ length: type === "%" ? 2 * value : value }, next);
    at += value + 2;
    return bytes.subarray(to + 2, at - 2);
  };
  return next();
}

export const isError = (reply: Reply | undefined): reply is ReplyError => reply instanceof ReplyError;

/** Returns true if the server lacks the command, or denies it to the user. */
export const isRefusal = (reply: Reply | undefined): reply is ReplyError =>
  isError(reply) && /^(NOPERM|ERR) /.test(reply.message);

export const isUnknownCommand = (reply: Reply | undefined): boolean =>
  isError(reply) && /^ERR unknown command/i.test(reply.message);

export function itemsOf(reply: Reply | undefined): readonly Reply[] {
  if (!Array.isArray(reply)) throw new OperatorError("the server's reply is not an array");
  return reply as readonly Reply[];
}

export function bulkOf(reply: Reply | undefined): Uint8Array {
  if (!(reply instanceof Uint8Array)) throw new OperatorError("the server's reply is not a string");
  return reply;
}

/** Returns a bulk string or a status as a byte string. */
export const textOf = (reply: Reply | undefined): string =>
  typeof reply === "string" ? reply : byteText(bulkOf(reply));
