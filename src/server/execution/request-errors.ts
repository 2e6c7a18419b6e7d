// Replies to malformed, unknown, rejected and failed requests, and updates the statistics, the transaction
// and client tracking.
import { notFound } from "../../commands/refusal.ts";
import { OUT_OF_MEMORY, type ReplyError } from "../../resp/errors.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { CommandObserver } from "./observer.ts";
import type { NodeTransactions } from "./transactions.ts";
import type { Parts } from "./parts.ts";

interface RequestErrorsParts extends Parts<
  "table" | "args" | "clients" | "replies" | "output" | "stats" | "tracking"
> {
  readonly observer: CommandObserver;
  readonly transactions: NodeTransactions;
}

export class RequestErrors {
  constructor(private readonly parts: RequestErrorsParts) {}

  rejectUnknown(client: ClientConnection): void {
    const { table, args, replies, stats, tracking } = this.parts;
    // An HTTP request: a web page may have tricked a browser into connecting.
    if (args.is(0, "POST") || args.is(0, "HOST:"))
      return client.close(
        "Possible SECURITY ATTACK detected: received POST or Host:, which suggests Cross Protocol Scripting",
      );
    if (client.onUnknownCommand?.(args) === true) return;
    if (client.transaction === undefined) client.asking = false;
    else client.transaction.isAborted = true;
    if (tracking.isActive) tracking.onRejected(client, undefined);
    const refusal = notFound(table, args);
    if (client.onError !== undefined) this.#reportReplayError(client, refusal, args.text(0));
    stats.recordErrorReply(refusal.message);
    const replyAt = replies.length;
    this.parts.output.error(refusal.message);
    if (client.replyMode !== "on") this.parts.output.suppressReply(client, replyAt);
  }

  /** Rejects a request before it runs, and aborts the client's transaction. */
  reject(client: ClientConnection, id: number, refusal: ReplyError): void {
    const { transactions, observer } = this.parts;
    this.replyRejection(client, id, transactions.onRejected(client, id, refusal));
    if (observer.hasMonitors && transactions.isExec(id)) observer.feedMonitors(client, id);
  }

  /** Like `reject`, but leaves the transaction unchanged. */
  replyRejection(client: ClientConnection, id: number, refusal: ReplyError): void {
    const { table, replies, stats, tracking } = this.parts;
    const replyAt = replies.length;
    this.#reportReplayError(client, refusal, table.rows[id]!.fullName);
    stats.recordRejection(id, refusal.message);
    // The client may then write on the target, so a promoted replica must know that the slot is open and the key is gone.
    if (refusal.message.startsWith("ASK ")) this.parts.clients.requireCommitFor(client);
    this.parts.output.error(refusal.message);
    if (client.transaction === undefined && table.rows[id]!.command.keepsAsking !== true)
      client.asking = false;
    if (tracking.isActive) tracking.onRejected(client, id);
    if (client.replyMode !== "on") this.parts.output.suppressReply(client, replyAt);
  }

  /** Replaces the reply of a failed command, which starts at `replyAt`, with the error. */
  fail(client: ClientConnection, id: number, replyAt: number, error: ReplyError): void {
    const { table, replies, stats } = this.parts;
    this.#reportReplayError(client, error, table.rows[id]!.fullName);
    replies.truncate(replyAt);
    this.parts.output.error(error.message);
    stats.recordFailure(id, error.message);
  }

  /** Closes the connection, because the input after a protocol error cannot be parsed. */
  rejectMalformed(client: ClientConnection): void {
    const text = `ERR ${client.decoder.error}`;
    this.parts.stats.recordErrorReply(text);
    this.parts.output.error(text);
    client.finish();
  }

  /** Closes the connection, because a request that does not fit in memory cannot be parsed or skipped. */
  rejectOversized(client: ClientConnection): void {
    this.#reportReplayError(client, OUT_OF_MEMORY, "unknown");
    this.parts.stats.recordErrorReply(OUT_OF_MEMORY.message);
    if (client.replyMode === "on") this.parts.output.error(OUT_OF_MEMORY.message);
    client.finish();
  }

  #reportReplayError(client: ClientConnection, error: ReplyError, command: string): void {
    if (client.onError === undefined) return;
    this.parts.stats.totals.replayErrors++;
    client.onError(error.message, command);
  }
}
