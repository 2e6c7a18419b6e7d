// Decodes and merges the RESP2 replies of `command()`. Unlike ReplyReader, the decoder loses no bytes and no digits.
import { byteText, toUnicode } from "../../base/byte-text.ts";
import { type Merge, Merger } from "../../proxy/routing/merge.ts";
import { withoutScriptMark } from "../../resp/bound-connection.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { CommandReply } from "../api.ts";

const CR = 13;
const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Decodes one complete reply. Throws a ReplyError if the reply as a whole is an error. */
export function decodeReply(bytes: Uint8Array): CommandReply {
  let at = 0;
  const next = (): CommandReply => {
    const [start, end] = [at + 1, bytes.indexOf(CR, at)];
    const [type, line] = [String.fromCharCode(bytes[at]!), byteText(bytes, start, end)];
    at = end + 2;
    if (type === "+") return textOrBytes(bytes.subarray(start, end));
    if (type === "-") return new ReplyError(toUnicode(withoutScriptMark(line)));
    const number = Number(line);
    if (type === ":") return Number.isSafeInteger(number) ? number : BigInt(line);
    if (number < 0) return null;
    if (type === "*") return Array.from({ length: number }, next);
    at += number + 2;
    return textOrBytes(bytes.subarray(end + 2, at - 2));
  };
  const reply = next();
  if (reply instanceof ReplyError) throw reply;
  return reply;
}

/** Merges and decodes the replies of several nodes to a request without keys. */
export function mergeReplies(replies: readonly Uint8Array[], merge: Merge): CommandReply {
  const merger = new Merger();
  try {
    for (const [part, reply] of replies.entries()) merger.add(reply, 0, reply.length, part);
    const range = merger.merge(merge, { ofKey: [], keyCounts: [] });
    return decodeReply(merger.bytes.subarray(...range));
  } finally {
    merger.release();
  }
}

function textOrBytes(bytes: Uint8Array): string | Uint8Array {
  try {
    return utf8.decode(bytes);
  } catch {
    return new Uint8Array(bytes);
  }
}
