// Blocks a client until a callback has the reply to its request.
import type { Reply } from "../../resp/reply.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { BlockedClients, LateReply } from "../pubsub/blocked-clients.ts";

/** Writes a reply, or throws a ReplyError. */
export type Write = (reply: Reply) => void;

/**
 * Returns the function that replies. It does nothing once the client has a reply or has disconnected, so a late
 * callback cannot answer the client's next request.
 * @param timeoutMs 0 means no timeout
 * @param timedOut without it, CLIENT UNBLOCK does not end the wait either
 * @param ended called when the wait ends for any reason
 */
export function deferReply(
  blockedClients: BlockedClients,
  client: ClientConnection,
  timeoutMs: number,
  timedOut: Write | undefined,
  ended?: () => void,
): (write: LateReply) => void {
  let isWaiting = true;
  blockedClients.block(client, timeoutMs, {
    ...(timedOut && { timedOut }),
    ended: () => {
      isWaiting = false;
      ended?.();
    },
  });
  return (write) => {
    if (isWaiting) blockedClients.unblockAfterWrite(client, write);
  };
}

/**
 * Replies at once if `start` calls `done` before it returns, and blocks the client otherwise.
 * @param start may return a function, which is called when a blocked client has its reply or disconnects
 */
export function replyWhenDone(
  blockedClients: BlockedClients,
  client: ClientConnection,
  reply: Reply,
  start: (done: (write: LateReply) => void) => (() => void) | void,
): void {
  let immediate: LateReply | undefined;
  let done = (write: LateReply): void => void (immediate = write);
  const ended = start((write) => done(write));
  if (immediate !== undefined)
    return typeof immediate === "function" ? immediate(reply) : reply.raw(immediate);
  done = deferReply(blockedClients, client, 0, undefined, ended ?? undefined);
}
