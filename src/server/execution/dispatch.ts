// From bytes to replies: the path every request takes. One event of a socket is one batch: its chunk is decoded in
// place, each request runs as soon as its last byte is found, replies gather in the arena, and the socket gets them in
// one write. Nothing here makes an object, a string or a closure for a request that an engine command serves.
import { STATE_DB } from "../../../assembly/abi.ts";
import { wrongArity } from "../../commands/refusal.ts";
import { UNKNOWN } from "../../commands/table.ts";
import { INCOMPLETE, MALFORMED } from "../../resp/decoder.ts";
import { OUT_OF_MEMORY } from "../../resp/errors.ts";
import { READY } from "../connections/client-state.ts";
import { ReplyOutput } from "../connections/reply-output.ts";
import type { BlockedKeys } from "../pubsub/blocked-keys.ts";
import { PREPARING } from "./admission.ts";
import { CallTimer } from "./call-timer.ts";
import type { ClientConnection, Logs } from "../connections/client.ts";
import { CommandRunner, type RunnerParts } from "./command-runner.ts";
import { Exec, type ExecParts } from "./exec.ts";
import type { ExecutionFrame } from "../writes/frame.ts";
import {
  POSTPONE,
  NEEDS_PERMISSION,
  NEEDS_AUTH,
  NEEDS_NORMAL_CLIENT,
  NEEDS_SCRIPT_FLAGS,
  PRE_RUN_GATES,
  NEEDS_TRACKING,
} from "../base/gates.ts";
import { RequestErrors, type RequestErrorsParts } from "./request-errors.ts";
import { type ScriptCallParts, ScriptCalls } from "./script-calls.ts";
import type { Transaction } from "../connections/transaction.ts";
import type { DeclaredFlags } from "./scripting/declared-flags.ts";

/** With more than this still to decode, it pays to look at the keys of the requests ahead. */
const PIPELINE_BYTES = 128;

const QUEUED = new TextEncoder().encode("+QUEUED\r\n");

/** Gates asked before routing. */
const PRE_ROUTING_GATES = NEEDS_AUTH | NEEDS_PERMISSION | NEEDS_NORMAL_CLIENT | NEEDS_SCRIPT_FLAGS;

const DB = STATE_DB >> 2;

export interface DispatchParts extends RunnerParts, ExecParts, RequestErrorsParts, ScriptCallParts, Logs {
  readonly blocking: BlockedKeys;
  readonly declared: DeclaredFlags;
  readonly frame: ExecutionFrame;
}

export class Dispatcher {
  readonly #replyOutput: ReplyOutput;
  readonly #requestErrors: RequestErrors;
  readonly #runner: CommandRunner;
  readonly #exec: Exec;
  #scriptCalls: ScriptCalls | undefined;

  constructor(
    private readonly parts: DispatchParts,
    private readonly timer: CallTimer,
  ) {
    const { requests, replies, reply } = parts;
    this.#replyOutput = new ReplyOutput(requests.memory, replies, reply);
    this.#requestErrors = new RequestErrors(parts, this.#replyOutput);
    this.#runner = new CommandRunner(parts, timer, this.#replyOutput, this.#requestErrors);
    this.#exec = new Exec(parts, this.#runner, timer, this.#replyOutput, this.#requestErrors);
  }

  /** What runs the commands that scripts call; made when the first script comes. */
  get scriptCalls(): ScriptCalls {
    const { parts } = this;
    if (this.#scriptCalls !== undefined) return this.#scriptCalls;
    // A script is one call, however many it makes: these are timed by themselves.
    const timer = new CallTimer(parts.stats, parts.observer);
    const runner = new CommandRunner(parts, timer, this.#replyOutput, this.#requestErrors);
    return (this.#scriptCalls = new ScriptCalls(parts, runner, timer, this.timer));
  }

  /** Runs every whole request of a client's chunk and sends the replies. */
  receive(client: ClientConnection, chunk: Uint8Array): void {
    if (client.state !== READY) return client.bufferChunk(chunk);
    if (!client.input.receive(chunk)) return client.close("out of memory for the query buffer");
    const { stats } = this.parts;
    stats.totals.reads++;
    stats.totals.inputBytes += chunk.length;
    this.run(client);
  }

  /** Runs every whole request of a client's input and sends the replies. */
  run(client: ClientConnection): void {
    const { frame, requests, replies } = this.parts;
    const { memory } = requests;
    frame.begin();
    client.lastActiveAtMs = memory.nowMs;
    this.timer.restart(client);
    client.isRunning = true;
    const { decoder, input } = client;
    client.batchStart = decoder.keepFrom;
    // A request that began in an earlier chunk lies before this one, whole: the look ahead begins with it.
    let prefetchedTo = decoder.keepFrom;
    while (client.state === READY) {
      if (decoder.keepFrom === prefetchedTo && input.end - prefetchedTo > PIPELINE_BYTES) {
        memory.u32[DB] = client.database;
        prefetchedTo = memory.wasm.lookAhead(prefetchedTo, input.end) >>> 0;
      }
      const found = decoder.next(requests, input.end);
      if (found === INCOMPLETE) break;
      if (found === MALFORMED) {
        this.#requestErrors.rejectMalformed(client);
        break;
      }
      this.#processRequest(client);
      if (this.parts.blocking.hasReady) this.#serveBlockedClients(client);
      this.#replyOutput.ensureCapacity(client);
    }
    this.timer.stop(client);
    frame.flushLog();
    if (client.transaction === undefined) client.recordLogOffsets(this.parts);
    client.sendReplies(replies);
    client.isRunning = false;
    frame.end();
    if (client.state === READY) input.bufferRemainder();
    else input.release();
    if (client.isFinishing) this.parts.transactions.onClientClosed(client);
    if (client.isOverInputLimit) client.close("reached max query buffer length (client-query-buffer-limit)");
    requests.trim();
  }

  /** Keys have come to be that clients wait for. */
  #serveBlockedClients(client: ClientConnection): void {
    this.timer.stop(client);
    this.parts.frame.serveBlocked();
    this.parts.tracking.flush();
    this.timer.restart(client);
  }

  /** The request in the argv table. */
  #processRequest(client: ClientConnection): void {
    const { table, gates, router, transactions } = this.parts;
    const { decoder, transaction } = client;
    const id = this.#runner.prepareRequest(client, decoder.argc);
    client.lastCommand = id; // though it may be refused or have to wait
    if (id === UNKNOWN) return this.#requestErrors.rejectUnknown(client);
    if (!table.acceptsCount(id, decoder.argc))
      return this.#requestErrors.reject(client, id, wrongArity(table, id));
    let needs = gates.needs[id]!;
    if (transaction !== undefined) needs |= transactions.needs(transaction, id);
    if ((needs & (client.closedGates | gates.closed) & PRE_ROUTING_GATES) !== 0) {
      const refusal = this.parts.admission.checkBeforeRouting(gates.needs[id]!, id, client);
      if (refusal !== undefined) return this.#requestErrors.reject(client, id, refusal);
      if ((needs & NEEDS_SCRIPT_FLAGS) !== 0) {
        needs = gates.needsWith(id, this.parts.declared.of(id));
        if (transaction !== undefined) needs |= transactions.needs(transaction, id);
      }
    }
    if (transaction !== undefined) {
      const refusal = transactions.refusal(client, id);
      if (refusal === POSTPONE) return client.postpone(this.parts.args);
      if (refusal !== undefined) return this.#requestErrors.replyRejection(client, id, refusal);
    }
    if (router.hasKeys[id] === 1) {
      const refusal = router.route(id, decoder.argc, client);
      if (refusal === POSTPONE) return client.postpone(this.parts.args);
      if (refusal !== undefined) return this.#requestErrors.reject(client, id, refusal);
    }
    const closedGates = needs & (client.closedGates | gates.closed);
    if (closedGates !== 0 && !client.isMaster) {
      const verdict = this.parts.admission.checkAfterRouting(closedGates, id, client);
      if (verdict === POSTPONE) return client.postpone(this.parts.args);
      if (verdict === PREPARING) return;
      if (verdict !== undefined) return this.#requestErrors.reject(client, id, verdict);
    }
    if (transaction !== undefined) return this.#runInTransaction(client, transaction, id, closedGates);
    if ((closedGates & PRE_RUN_GATES) !== 0) this.parts.admission.beforeRun(closedGates, id, client);
    const { asking } = client;
    this.#runner.run(client, id, decoder);
    // It holds for one request, or for all that MULTI begins.
    if (asking && client.transaction === undefined && table.rows[id]!.command.keepsAsking !== true)
      client.asking = false;
  }

  /** A request after MULTI: it waits, unless it is one of those that do not. */
  #runInTransaction(
    client: ClientConnection,
    transaction: Transaction,
    id: number,
    closedGates: number,
  ): void {
    const { transactions, reply } = this.parts;
    if (transactions.isExec(id)) {
      if ((closedGates & PRE_RUN_GATES) !== 0) this.parts.admission.beforeRun(closedGates, id, client);
      this.#exec.run(client, transaction, id);
    } else if (!transactions.isQueued(id)) {
      this.#runner.run(client, id, client.decoder);
    } else {
      if (!transactions.queue(client, transaction, id))
        return this.#requestErrors.reject(client, id, OUT_OF_MEMORY);
      if ((closedGates & NEEDS_TRACKING) !== 0) this.parts.admission.beforeRun(NEEDS_TRACKING, id, client);
      const replyAt = this.parts.replies.length;
      reply.raw(QUEUED);
      if (client.replyMode !== "on") this.#replyOutput.suppressReply(client, replyAt);
    }
    if (client.transaction === undefined) client.asking = false;
  }
}
