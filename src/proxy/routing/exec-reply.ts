// Corrects single elements of the reply to EXEC.
import { joinBytes } from "../../resp/copies.ts";
import { ReplyScanner } from "../../resp/reply-scanner.ts";

const LF = 10;

/** @param rewrites by position. An error or a null reply has no elements. */
export function withRewrittenElements(
  reply: Uint8Array,
  rewrites: ReadonlyMap<number, ((element: Uint8Array) => Uint8Array) | undefined>,
): Uint8Array {
  const scanner = new ReplyScanner();
  const parts = [reply.subarray(0, reply.indexOf(LF) + 1)];
  for (let at = parts[0]!.length, i = 0; at < reply.length; i++) {
    const element = reply.subarray(at, (at = scanner.next(reply, at)));
    parts.push(rewrites.get(i)?.(element) ?? element);
  }
  return joinBytes(parts);
}
