// Replaces the cursor in a shard's reply to SCAN.
import { bytesOf, byteText } from "../../base/byte-text.ts";
import { joinBytes } from "../../base/copies.ts";
import { ReplyError } from "../../resp/errors.ts";
import { errorBytes } from "./reply-collector.ts";

const CURSOR_LIMIT = 2n ** 64n;

export function withCursor(reply: Uint8Array, convert: (local: bigint) => bigint): Uint8Array {
  const head = /^\*2\r\n\$\d+\r\n(\d+)\r\n/.exec(byteText(reply, 0, Math.min(reply.length, 64)));
  if (head === null) return reply;
  const cursor = convert(BigInt(head[1]!));
  if (cursor >= CURSOR_LIMIT)
    return errorBytes(new ReplyError("ERR the SCAN cursor of a shard is too large for the proxy to encode"));
  const text = String(cursor);
  return joinBytes([bytesOf(`*2\r\n$${text.length}\r\n${text}\r\n`), reply.subarray(head[0].length)]);
}
