// Requests that end in an error: malformed and unknown ones, those refused before they run, and those whose command fails.
// The client gets the error; statistics, the transaction and client tracking are told.
import { notFound } from "../../commands/refusal.ts";
import type { CommandTable } from "../../commands/table.ts";
import type { ReplyArena } from "../../engine/arena.ts";
import type { Args } from "../../engine/args.ts";
import type { ReplyError } from "../../resp/errors.ts";
import type { ReplyOutput } from "../connections/reply-output.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { CommandObserver } from "./observer.ts";
import type { Stats } from "../base/stats.ts";
import type { KeyTracking } from "../pubsub/tracking.ts";
import type { NodeTransactions } from "./transactions.ts";

export interface RequestErrorsParts {
  readonly table: CommandTable;
  readonly args: Args;
  readonly replies: ReplyArena;
  readonly output: ReplyOutput;
  readonly stats: Stats;
  readonly observer: CommandObserver;
  readonly tracking: KeyTracking;
  readonly transactions: NodeTransactions;
}

export class RequestErrors {
  constructor(private readonly parts: RequestErrorsParts) {}

  /** No row has the name of the request at hand. */
  rejectUnknown(client: ClientConnection): void {
    const { table, args, replies, stats, tracking } = this.parts;
    // What a browser sends: no client of ours, and maybe one that was tricked into talking to us.
    if (args.is(0, "POST") || args.is(0, "HOST:"))
      return client.close(
        "Possible SECURITY ATTACK detected: received POST or Host:, which suggests Cross Protocol Scripting",
      );
    if (client.onUnknownCommand?.(args.text(0)) === true) return;
    if (client.transaction === undefined) client.asking = false;
    else client.transaction.isAborted = true;
    if (tracking.isActive) tracking.onRejected(client, undefined);
    const refusal = notFound(table, args);
    client.onError?.(refusal.message);
    stats.recordErrorReply(refusal.message);
    const replyAt = replies.length;
    this.parts.output.error(refusal.message);
    if (client.replyMode !== "on") this.parts.output.suppressReply(client, replyAt);
  }

  /** Refused before it ran, and with it the transaction it was to be part of. */
  reject(client: ClientConnection, id: number, refusal: ReplyError): void {
    const { transactions, observer } = this.parts;
    this.replyRejection(client, id, transactions.onRejected(client, id, refusal));
    if (observer.hasMonitors && transactions.isExec(id)) observer.feedMonitors(client, id, true);
  }

  /** Refused before it ran. */
  replyRejection(client: ClientConnection, id: number, refusal: ReplyError): void {
    const { table, replies, stats, tracking } = this.parts;
    const replyAt = replies.length;
    client.onError?.(refusal.message);
    stats.recordRejection(id, refusal.message);
    this.parts.output.error(refusal.message);
    if (client.transaction === undefined && table.rows[id]!.command.keepsAsking !== true)
      client.asking = false;
    if (tracking.isActive) tracking.onRejected(client, id);
    if (client.replyMode !== "on") this.parts.output.suppressReply(client, replyAt);
  }

  /** Ran, and ended in an error: that is its whole reply, which begins at `replyAt`. */
  fail(client: ClientConnection, id: number, replyAt: number, error: ReplyError): void {
    const { replies, stats } = this.parts;
    client.onError?.(error.message);
    replies.truncate(replyAt);
    this.parts.output.error(error.message);
    stats.recordFailure(id, error.message);
  }

  /** What the client sends is no request: nothing behind it can be read. */
  rejectMalformed(client: ClientConnection): void {
    const text = `ERR ${client.decoder.error}`;
    this.parts.stats.recordErrorReply(text);
    this.parts.output.error(text);
    client.finish();
  }
}
