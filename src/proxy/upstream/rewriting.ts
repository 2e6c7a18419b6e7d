// Changes a shard's reply on its way to the client.
import { joinBytes } from "../../base/copies.ts";
import { ReplyScanner } from "../../resp/reply-scanner.ts";
import { deliverReply, ReplyCollector, type ReplyReceiver } from "./reply-collector.ts";

export type ReplyRewrite = (reply: Uint8Array) => Uint8Array;

export const rewriting = (receiver: ReplyReceiver, rewrite: ReplyRewrite | undefined): ReplyReceiver =>
  rewrite === undefined ? receiver : new ReplyCollector((reply) => deliverReply(receiver, rewrite(reply)));

/** Returns the rewrite for the reply to EXEC, from those of the queued requests. */
export function rewriteOfExec(rewrites: readonly (ReplyRewrite | undefined)[]): ReplyRewrite | undefined {
  if (!rewrites.some(Boolean)) return undefined;
  return (reply) => {
    const scanner = new ReplyScanner();
    // An error or a null reply has only this line.
    const parts = [reply.subarray(0, reply.indexOf("\n".charCodeAt(0)) + 1)];
    for (let at = parts[0]!.length, i = 0; at < reply.length; i++) {
      const element = reply.subarray(at, (at = scanner.next(reply, at)));
      parts.push(rewrites[i]?.(element) ?? element);
    }
    return joinBytes(parts);
  };
}
