// Takes one decoded request through command lookup, admission and routing, and then runs or queues it.
import { flagBit } from "../../commands/flags.ts";
import { hasOverlongName, MAX_TEXT_BYTES, TEXT_TOO_LONG } from "../../commands/long-arguments.ts";
import { wrongArity } from "../../commands/refusal.ts";
import { UNKNOWN } from "../../commands/table.ts";
import { NOT_IN_TRANSACTION, OUT_OF_MEMORY, SELECT_IN_TRANSACTION } from "../../resp/errors.ts";
import {
  NEEDS_AUTH,
  NEEDS_DATABASE,
  NEEDS_NORMAL_CLIENT,
  NEEDS_PERMISSION,
  NEEDS_SCRIPT_FLAGS,
  NEEDS_TRACKING,
  POSTPONE,
  PRE_RUN_GATES,
} from "../base/gates.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Transaction } from "../connections/transaction.ts";
import { type Admission, PREPARING } from "./admission.ts";
import type { CommandRunner } from "./command-runner.ts";
import type { Exec } from "./exec.ts";
import type { RequestErrors } from "./request-errors.ts";
import type { Router } from "./router.ts";
import type { DeclaredFlags } from "./scripting/declared-flags.ts";
import type { NodeTransactions } from "./transactions.ts";
import type { Parts } from "./parts.ts";

export const QUEUED = new TextEncoder().encode("+QUEUED\r\n");
export const PRE_ROUTING_GATES =
  NEEDS_AUTH | NEEDS_PERMISSION | NEEDS_NORMAL_CLIENT | NEEDS_SCRIPT_FLAGS | NEEDS_DATABASE;

interface ProcessorParts extends Parts<
  "acl" | "table" | "args" | "replies" | "reply" | "output" | "gates" | "memoryCeiling"
> {
  readonly errors: RequestErrors;
  readonly admission: Admission;
  readonly router: Router;
  readonly declared: DeclaredFlags;
  readonly transactions: NodeTransactions;
  readonly exec: Exec;
}

export class RequestProcessor {
  constructor(private readonly parts: ProcessorParts) {}

  /** Processes the request in the argv table. The lookahead passes its command and the slot of its first key. */
  process(client: ClientConnection, runner: CommandRunner, knownId = UNKNOWN, knownSlot = -1): void {
    const { table, errors, gates, admission, router, transactions } = this.parts;
    const { decoder, transaction } = client;
    const id = runner.prepareRequest(client, decoder.argc, knownId);
    client.lastCommand = id; // even if the request is then rejected or postponed
    if (client.movedError !== undefined) return this.parts.output.error(client.movedError.message);
    if (id === UNKNOWN) return errors.rejectUnknown(client);
    if (!table.acceptsCount(id, decoder.argc)) return errors.reject(client, id, wrongArity(table, id));
    if (
      decoder.at - decoder.start > MAX_TEXT_BYTES &&
      !client.isMaster &&
      hasOverlongName(table, id, this.parts.args)
    )
      return errors.reject(client, id, TEXT_TOO_LONG);
    let needs = gates.needs[id]!;
    if (transaction !== undefined) needs |= transactions.needs(transaction, id);
    if ((needs & (client.closedGates | gates.closed) & PRE_ROUTING_GATES) !== 0) {
      const refusal = admission.checkBeforeRouting(gates.needs[id]!, id, client);
      if (refusal !== undefined) return errors.reject(client, id, refusal);
      if ((needs & NEEDS_SCRIPT_FLAGS) !== 0) {
        needs = gates.needsWith(id, this.parts.declared.of(id));
        if (transaction !== undefined) needs |= transactions.needs(transaction, id);
      }
    }
    if (transaction !== undefined && (table.flags[id]! & flagBit.no_multi) !== 0)
      return errors.reject(client, id, NOT_IN_TRANSACTION);
    if (client.user.isRestricted) {
      const refusal = this.parts.acl.refusal(client, id);
      if (refusal !== undefined) return errors.reject(client, id, refusal);
    }
    if (transaction !== undefined) {
      if (transactions.leavesDatabase(client, id)) return errors.reject(client, id, SELECT_IN_TRANSACTION);
      const refusal = transactions.route(client, id);
      if (refusal === POSTPONE) return client.postpone(this.parts.args);
      if (refusal !== undefined) return errors.replyRejection(client, id, refusal);
    }
    if (router.isRouted(id, client)) {
      const refusal = router.route(id, decoder.argc, client, knownSlot);
      if (refusal === POSTPONE) return client.postpone(this.parts.args);
      if (refusal !== undefined) return errors.reject(client, id, refusal);
    }
    const closed = needs & (client.closedGates | gates.closed);
    if (closed !== 0 && !client.isMaster) {
      const verdict = admission.checkAfterRouting(closed, id, client);
      if (verdict === POSTPONE) return client.postpone(this.parts.args);
      if (verdict === PREPARING) return;
      if (verdict !== undefined) return errors.reject(client, id, verdict);
    }
    if (transaction !== undefined) return this.#processAfterMulti(client, transaction, runner, id, closed);
    if ((closed & PRE_RUN_GATES) !== 0) admission.beforeRun(closed, id, client);
    const { asking } = client;
    runner.run(client, id, decoder);
    // ASKING applies to one request, or to a whole transaction.
    if (asking && client.transaction === undefined && table.rows[id]!.command.keepsAsking !== true)
      client.asking = false;
  }

  #processAfterMulti(
    client: ClientConnection,
    transaction: Transaction,
    runner: CommandRunner,
    id: number,
    closed: number,
  ): void {
    const { admission, errors, exec, output, replies, reply, transactions } = this.parts;
    if (transactions.isExec(id)) {
      if ((closed & PRE_RUN_GATES) !== 0) admission.beforeRun(closed, id, client);
      exec.run(runner, client, transaction, id);
    } else if (!transactions.isQueued(id)) {
      runner.run(client, id, client.decoder);
    } else {
      for (let attempt = 0; !transactions.queue(client, transaction, id); attempt++)
        if (!this.parts.memoryCeiling.makeRoom(client, true, attempt))
          return errors.reject(client, id, OUT_OF_MEMORY);
      if ((closed & NEEDS_TRACKING) !== 0) admission.beforeRun(NEEDS_TRACKING, id, client);
      const replyAt = replies.length;
      reply.raw(QUEUED);
      if (client.replyMode !== "on") output.suppressReply(client, replyAt);
    }
    if (client.transaction === undefined) client.asking = false;
  }
}
