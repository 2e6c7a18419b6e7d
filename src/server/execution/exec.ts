// EXEC: runs the queued requests atomically, and replies with an array of their replies.
import { queuedRequestDenied } from "../../commands/acl/denials.ts";
import { SavedRequest } from "../../engine/request-memory.ts";
import type { Decoder } from "../../resp/decoder.ts";
import { OUT_OF_MEMORY, ReplyError } from "../../resp/errors.ts";
import type { Admission } from "./admission.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { CommandRunner } from "./command-runner.ts";
import { PRE_RUN_GATES } from "../base/gates.ts";
import type { RequestErrors } from "./request-errors.ts";
import type { Router } from "./router.ts";
import type { Transaction } from "../connections/transaction.ts";
import type { NodeTransactions } from "./transactions.ts";
import type { Parts } from "./parts.ts";

interface ExecParts extends Parts<
  "acl" | "requests" | "replies" | "reply" | "output" | "changes" | "clients" | "gates" | "stats" | "pushes"
> {
  readonly errors: RequestErrors;
  readonly admission: Admission;
  readonly router: Router;
  readonly transactions: NodeTransactions;
}

/** Admitted requests that EXEC runs in place of the transaction's queue. */
export interface UnqueuedRequests {
  readonly count: number;
  runAll(client: ClientConnection, runner: CommandRunner): void;
}

export class Exec {
  /** The EXEC request, whose argv table the queued requests overwrite. */
  readonly #savedRequest: SavedRequest;

  constructor(private readonly parts: ExecParts) {
    this.#savedRequest = new SavedRequest(parts.requests);
  }

  run(
    runner: CommandRunner,
    client: ClientConnection,
    transaction: Transaction,
    id: number,
    unqueued?: UnqueuedRequests,
  ): void {
    const { pushes, replies, stats, transactions } = this.parts;
    const isReplySuppressed = client.replyMode !== "on";
    const replyAt = replies.length;
    runner.timer.beginExec(transaction);
    const sinceUs = runner.timer.sinceUs;
    pushes.begin(client, replyAt);
    this.#savedRequest.save();
    try {
      this.#runAll(runner, client, transaction, isReplySuppressed, unqueued);
      this.#savedRequest.restore();
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      this.#savedRequest.restore();
      this.parts.errors.fail(client, id, replyAt, error);
    }
    runner.timer.stop(client);
    stats.recordCall(id, runner.timer.sinceUs - sinceUs, 1);
    transactions.discard(client);
    if (isReplySuppressed) this.parts.output.suppressReply(client, replyAt);
    else if (client.replyMode === "skip") client.consumeReplySuppression(); // SKIP is for the next request
    client.traffic.commands++;
    runner.afterCommand(client, id);
  }

  #runAll(
    runner: CommandRunner,
    client: ClientConnection,
    transaction: Transaction,
    isReplySuppressed: boolean,
    unqueued: UnqueuedRequests | undefined,
  ): void {
    const { changes, pushes, reply, transactions } = this.parts;
    reply.protocol = client.protocol;
    if (!transactions.mayRun(client, transaction)) {
      this.parts.clients.requireCommitFor(client); // the abort reveals a write to a watched key
      return reply.nullArray();
    }
    if (!this.parts.requests.reserveArgv(transaction.queue.maxArgumentCount)) throw OUT_OF_MEMORY;
    if (!isReplySuppressed) reply.array((unqueued ?? transaction.queue).count);
    const { writtenBytes } = client;
    transaction.isExecuting = true;
    changes.beginUnit();
    if (unqueued !== undefined) unqueued.runAll(client, runner);
    else
      transaction.queue.each(
        (decoder) => this.#runQueued(runner, client, decoder, isReplySuppressed),
        changes,
      );
    changes.endUnit();
    if (client.writtenBytes !== writtenBytes)
      pushes.onReplyPartlySent(); // no push can precede it now
    // Clients do not follow a redirect inside the array. The transaction has only read, so the master can repeat it.
    else if (transaction.redirect !== undefined) throw transaction.redirect;
  }

  #runQueued(
    runner: CommandRunner,
    client: ClientConnection,
    decoder: Decoder,
    isReplySuppressed: boolean,
  ): void {
    const { gates, replies, router } = this.parts;
    // The last reply must stay in the arena, because it completes EXEC's reply before the unit is logged.
    if (!client.isFinishing) this.parts.output.ensureCapacity(client);
    const id = runner.prepareRequest(client, decoder.argc);
    const knowsHashSlot = !client.isMaster && client.database === 0;
    if (router.hasKeys[id] === 1) router.locate(id, knowsHashSlot ? client.transaction!.commonSlot : -1);
    const closedGates = gates.needs[id]! & gates.closed;
    if ((closedGates & PRE_RUN_GATES) !== 0) this.parts.admission.beforeRun(closedGates, id, client);
    const replyAt = replies.length;
    // The user's rules may have changed since the request was queued.
    const denial = client.user.isRestricted ? this.parts.acl.denial(client, id) : undefined;
    if (denial === undefined) runner.run(client, id, decoder);
    else this.#replyDenied(queuedRequestDenied(denial));
    // A queued CLIENT REPLY OFF suppresses its own reply and all later ones.
    if (isReplySuppressed || client.replyMode === "off") replies.truncate(Math.min(replyAt, replies.length));
  }

  #replyDenied({ message }: ReplyError): void {
    this.parts.stats.recordErrorReply(message);
    this.parts.output.error(message);
  }
}
