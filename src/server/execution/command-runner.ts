// Runs one admitted request, in the engine or in its TypeScript handler. Then propagates it and notifies
// monitors, keyspace subscribers and tracking clients. An engine command allocates nothing here.
import {
  AHEAD_COMMAND,
  AHEAD_WRITE_KIND,
  LARGEST_STRING,
  NO_SLOT,
  READ_ONLY,
  STATE_ARGC,
  STATE_DB,
  STATE_EVENT_COUNT,
  STATE_FOUND_LARGE,
  STATE_LACKED_RUN,
  STATE_NO_TOUCH,
  STATE_PROTOCOL,
  STATE_RECORD_COUNT,
  STATE_REPLY,
  STATE_REPLY_END,
  STATE_SLOT,
  STATE_STRING_MAX,
  STATE_TAGS_CURSORS,
  STATE_WRITE_KIND,
  WRITE_ADDS,
  WRITE_CHANGES,
  WRITE_NONE,
} from "../../../assembly/abi.ts";
import {
  LEFT_TO_HANDLER,
  RECORDED,
  REFUSED_OUT_OF_MEMORY,
  REPLY_BY_REFERENCE,
} from "../../../assembly/status.ts";
import { flagBit } from "../../commands/flags.ts";
import { replyErrorOf } from "../../commands/long-arguments.ts";
import { engineRefusal, wrongArity } from "../../commands/refusal.ts";
import type { Handler } from "../../commands/context.ts";
import { type Row, UNKNOWN } from "../../commands/table.ts";
import { chosenEngine } from "../../engine/binary.ts";
import { registerCommands } from "../../engine/exports.ts";
import type { Decoder } from "../../resp/decoder.ts";
import { bulkBytes } from "../../resp/encode.ts";
import { OUT_OF_MEMORY, ReplyError } from "../../resp/errors.ts";
import type { CallTimer } from "./call-timer.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { CommandObserver } from "./observer.ts";
import { wordOf } from "./pipeline/lookahead.ts";
import { withPropagationCheck } from "./propagation-check.ts";
import { CHANGES_ALL, replyScopeOf, REVEALS_ALL, REVEALS_KEYS } from "./reply-scope.ts";
import type { RequestErrors } from "./request-errors.ts";
import type { RequestContext } from "./request-context.ts";
import type { Parts } from "./parts.ts";

const ARGC = STATE_ARGC >> 2;
const DB = STATE_DB >> 2;
const PROTOCOL = STATE_PROTOCOL >> 2;
const NO_TOUCH = STATE_NO_TOUCH >> 2;
const TAGS_CURSORS = STATE_TAGS_CURSORS >> 2;
const STRING_MAX = STATE_STRING_MAX >> 2;
const EVENT_COUNT = STATE_EVENT_COUNT >> 2;
const FOUND_LARGE = STATE_FOUND_LARGE >> 2;
const RECORD_COUNT = STATE_RECORD_COUNT >> 2;
const REPLY = STATE_REPLY >> 2;
const SLOT = STATE_SLOT >> 2;
const REPLY_END = STATE_REPLY_END >> 2;
const WRITE_KIND = STATE_WRITE_KIND >> 2;
const LACKED_RUN = STATE_LACKED_RUN >> 2;

/** A longer reply also ends an engine call of the fast path, because it fills the reply arena. */
const LARGE_REPLY_BYTES = 262_144;

function writeKindOf(row: Row): number {
  const { flags } = row.command;
  if (flags.includes("write")) return flags.includes("denyoom") ? WRITE_ADDS : WRITE_CHANGES;
  return flags.includes("readonly") || replyScopeOf(row) === REVEALS_KEYS ? READ_ONLY : WRITE_NONE;
}

interface RunnerParts extends Parts<
  | "requests"
  | "replies"
  | "args"
  | "reply"
  | "table"
  | "output"
  | "changes"
  | "generations"
  | "memoryCeiling"
  | "feed"
  | "tracking"
  | "pushes"
> {
  readonly errors: RequestErrors;
  readonly context: RequestContext;
  readonly observer: CommandObserver;
}

export class CommandRunner {
  /** Index of command 0 in the engine's function table. */
  readonly #firstCommand: number;
  /** By command id, 1 if the command runs in the engine, at least first. */
  readonly #inEngine: Uint8Array;
  readonly #handlers: (Handler | undefined)[];
  /** By command id, a WRITE_ constant. */
  readonly #writeKinds: Uint8Array;
  readonly #deletesExpiredKeys: Uint8Array;
  readonly #replyScopes: Uint8Array;

  constructor(
    private readonly parts: RunnerParts,
    readonly timer: CallTimer,
    /** Set if the commands are already registered with the engine. */
    firstCommand?: number,
  ) {
    const { table, requests } = parts;
    const commands = table.rows.map(({ command: { run, shortcut } }) =>
      run !== undefined && "export" in run ? run : shortcut,
    );
    this.#firstCommand = firstCommand ?? registerCommands(requests.memory.wasm, commands);
    this.#inEngine = Uint8Array.from(commands, (command) => (command === undefined ? 0 : 1));
    this.#writeKinds = Uint8Array.from(table.rows, writeKindOf);
    this.#replyScopes = Uint8Array.from(table.rows, replyScopeOf);
    this.#deletesExpiredKeys = Uint8Array.from(table.rows, ({ command }) =>
      command.deletesExpiredKeys ? 1 : 0,
    );
    this.#handlers = table.rows.map(({ command: { run, blockingHandler } }) =>
      typeof run === "function" ? run : blockingHandler,
    );
    if (chosenEngine() === "debug")
      this.run = withPropagationCheck(
        { ...parts, memory: requests.memory },
        this.run.bind(this),
        (_, id) => id,
      );
  }

  withTimer(timer: CallTimer): CommandRunner {
    return new CommandRunner(this.parts, timer, this.#firstCommand);
  }

  /**
   * Sets up the engine's state block for the request in the argv table, and returns its command id. The
   * master's stream may use the original name of a renamed command.
   */
  prepareRequest(client: ClientConnection, argc: number, knownId = UNKNOWN): number {
    const { requests, table } = this.parts;
    const { bytes, u32 } = requests.memory;
    this.prepareClient(client);
    u32[ARGC] = argc;
    u32[SLOT] = NO_SLOT;
    if (knownId !== UNKNOWN) return knownId;
    const id = table.resolve(bytes, u32, requests.argv, argc);
    return id === UNKNOWN && client.isMaster ? table.resolveAny(bytes, u32, requests.argv, argc) : id;
  }

  prepareClient(client: ClientConnection): void {
    const { u32 } = this.parts.requests.memory;
    u32[DB] = client.database;
    u32[PROTOCOL] = client.replyProtocol;
    u32[NO_TOUCH] = client.isNoTouch ? 1 : 0;
    u32[TAGS_CURSORS] = client.sharding === undefined ? 0 : 1;
  }

  isInEngine(id: number): boolean {
    return this.#inEngine[id] === 1;
  }

  /** Returns the index of an engine command in the engine's function table. */
  functionIndexOf(id: number): number {
    return this.#firstCommand + id;
  }

  /** Returns a WRITE_ constant. */
  writeKindOf(id: number): number {
    return this.#writeKinds[id]!;
  }

  /** Runs the admitted request in the argv table. `source` has the position of its bytes. */
  run(client: ClientConnection, id: number, source: Decoder): void {
    const { u32 } = this.parts.requests.memory;
    const replyAt = u32[REPLY_END]! - u32[REPLY]!;
    const scope = this.#replyScopes[id];
    if (scope === REVEALS_ALL) this.parts.generations.revealAll();
    else if (scope === CHANGES_ALL) this.parts.generations.changeAll();
    if (!this.isInEngine(id)) return this.#runHandler(client, id, source, replyAt);
    this.timer.join(id, source.at - source.start);
    this.complete(client, id, source, this.#runInEngine(client, id), replyAt);
  }

  /** Prepares a request of the lookahead for `runStaged`. */
  stage(client: ClientConnection, id: number, index: number): void {
    const { u32 } = this.parts.requests.memory;
    u32[wordOf(index, AHEAD_COMMAND)] = this.#firstCommand + id;
    u32[wordOf(index, AHEAD_WRITE_KIND)] = client.isMaster ? WRITE_NONE : this.#writeKinds[id]!;
  }

  /** Runs one or more of the staged requests in [from, to). Returns the index of the last one, which needs `complete`. */
  runStaged(client: ClientConnection, from: number, to: number, isLogged: boolean): number {
    const { memory } = this.parts.requests;
    const limit = memory.u32[STRING_MAX]!;
    this.prepareClient(client);
    if (client.isMaster) memory.u32[STRING_MAX] = LARGEST_STRING;
    const last = memory.wasm.runRequests(from, to, isLogged ? 1 : 0);
    memory.u32[STRING_MAX] = limit;
    return last;
  }

  /** Handles the return value of an engine command, whose reply begins at `replyAt`. */
  complete(client: ClientConnection, id: number, source: Decoder, status: number, replyAt: number): void {
    let sentBytes = 0;
    if (status < 0) {
      const { memory } = this.parts.requests;
      const { wasm } = memory;
      if (status === LEFT_TO_HANDLER) {
        this.timer.leave();
        return this.#runHandler(client, id, source, replyAt);
      }
      if (status === REPLY_BY_REFERENCE) {
        sentBytes = this.#sendResult(client);
        if (sentBytes > 0) replyAt = 0; // the earlier replies were sent too
        status = sentBytes > 0 ? 0 : wasm.replyResult();
      }
      for (let attempt = 0; status === REFUSED_OUT_OF_MEMORY; attempt++) {
        this.parts.replies.truncate(replyAt);
        // Earlier replies may be using the memory. An eviction may add notifications for this client.
        const hasRoom = replyAt > 0 || this.#makeRoom(client, id, attempt);
        if (this.parts.replies.length > 0) client.sendReplies(this.parts.replies);
        if (!hasRoom) break;
        replyAt = 0;
        status = this.#runInEngine(client, id);
        if (status === REPLY_BY_REFERENCE) status = wasm.replyResult();
      }
      if (status < 0) {
        const { args, table } = this.parts;
        this.parts.errors.fail(client, id, replyAt, engineRefusal(table, id, status, memory, args));
      }
    }
    if (client.replyMode !== "on") this.parts.output.suppressReply(client, replyAt);
    const replyBytes = sentBytes + this.parts.replies.length - replyAt;
    this.#count(client, id, source.at - source.start, replyBytes);
    this.#stopTimerIfLarge(client, replyBytes);
    const { observer, feed } = this.parts;
    if (this.#needsUnit(id, status) || feed.isActive || observer.hasMonitors)
      return this.#propagateAndNotify(client, id, source, status, replyAt);
    this.#propagate(client, source, status);
    if (observer.isTimingEachCall) this.timer.stop(client);
  }

  #stopTimerIfLarge(client: ClientConnection, replyBytes: number): void {
    const { u32 } = this.parts.requests.memory;
    if (u32[FOUND_LARGE] === 0 && replyBytes <= LARGE_REPLY_BYTES) return;
    u32[FOUND_LARGE] = 0;
    this.timer.stopAfterLargeValue(client);
  }

  #runInEngine(client: ClientConnection, id: number): number {
    const { memory } = this.parts.requests;
    this.#prepareMemory(client, id);
    if (client.isMaster) return this.#runUnlimited(this.#firstCommand + id);
    const status = memory.wasm.runCommand(this.#firstCommand + id);
    memory.u32[WRITE_KIND] = WRITE_NONE;
    return status;
  }

  /**
   * Sets how much of the memory reserve the command may use. A replayed command may use all of it, and values may
   * move to make room for it.
   */
  #prepareMemory(client: ClientConnection, id: number): void {
    const { memory } = this.parts.requests;
    if (client.isMaster) memory.ceiling.shrinkEncodings();
    const { u32 } = memory;
    u32[WRITE_KIND] = client.isMaster ? WRITE_NONE : this.#writeKinds[id]!;
    u32[LACKED_RUN] = 0;
  }

  #makeRoom(client: ClientConnection, id: number, attempt: number): boolean {
    const { args, memoryCeiling, replies, table } = this.parts;
    if (replies.length === 0) replies.reset();
    const mayEvict =
      this.#writeKinds[id] === WRITE_ADDS && memoryCeiling.mayEvictFor(client, table.rows[id]!.command, args);
    return memoryCeiling.makeRoom(client, mayEvict, attempt);
  }

  /** Sends a REPLY_BY_REFERENCE. Returns the bytes sent, or 0 if the reply must go through the arena. */
  #sendResult(client: ClientConnection): number {
    const { replies, requests } = this.parts;
    const value = requests.memory.result();
    const isSent = !client.isExecuting && client.replyMode === "on" && client.sendValue(replies, value);
    return isSent ? bulkBytes(value.length) : 0;
  }

  /** Applies a write from the master regardless of the local `proto-max-bulk-len`. */
  #runUnlimited(command: number): number {
    const { memory } = this.parts.requests;
    const limit = memory.u32[STRING_MAX]!;
    memory.u32[STRING_MAX] = LARGEST_STRING;
    const status = memory.wasm.runCommand(command);
    memory.u32[STRING_MAX] = limit;
    return status;
  }

  /**
   * True if an engine command may log several records that readers must apply together: the expiry of a key and
   * the write that replaces it, the creation of a Bloom or cuckoo filter and its first items, or the push and the
   * pop of LMOVEM.
   */
  #needsUnit(id: number, status: number): boolean {
    const { requests, table } = this.parts;
    if (requests.memory.u32[EVENT_COUNT] !== 0) return true;
    if (status < RECORDED) return false;
    const { group } = table.rows[id]!;
    if (group === "list") return requests.memory.u32[RECORD_COUNT]! > 1;
    return group === "bf" || group === "cf";
  }

  /** The slow path after an engine command: it needs a unit, or there are key listeners or monitors. */
  #propagateAndNotify(
    client: ClientConnection,
    id: number,
    source: Decoder,
    status: number,
    replyAt: number,
  ): void {
    const { changes, feed, pushes, requests } = this.parts;
    if (feed.isActive) feed.currentClient = client;
    if (!client.isExecuting) pushes.begin(client, replyAt);
    const hasEvents = requests.memory.u32[EVENT_COUNT] !== 0;
    const isUnit = this.#needsUnit(id, status) && !client.isExecuting;
    if (isUnit) changes.beginUnit();
    if (hasEvents) changes.handleEvents();
    this.#propagate(client, source, status);
    if (isUnit) changes.endUnit();
    this.afterCommand(client, id);
  }

  /** Propagates an engine command according to its return value. */
  #propagate(client: ClientConnection, { start, at, multibulk }: Decoder, status: number): void {
    const { changes } = this.parts;
    if (status >= RECORDED) changes.propagateRewritten(status - RECORDED, client.database);
    else if (status > 0) changes.propagateVerbatim(status, client.database, multibulk ? start : at, at);
  }

  #runHandler(client: ClientConnection, id: number, source: Decoder, replyAt: number): void {
    const { reply, context, changes, feed, observer, pushes } = this.parts;
    const { database, writtenBytes } = client;
    const requestBytes = source.at - source.start; // blocking resets the decoder
    if (!client.isExecuting) pushes.begin(client, replyAt);
    const isQuick = this.timer.isQuick(id, requestBytes) && !this.timer.samplesEachCall;
    if (isQuick) this.timer.join(id, requestBytes);
    else this.timer.start(id);
    context.begin(client);
    if (observer.hasMonitors) observer.feedMonitorsBeforeRun(client, id);
    const isUnit = !client.isExecuting && this.#deletesExpiredKeys[id] === 0;
    if (isUnit) changes.beginUnit();
    if (feed.isActive) feed.currentClient = client;
    reply.protocol = client.replyProtocol;
    let { sinceSave } = changes;
    let error = this.#callHandler(client, id);
    for (let attempt = 0; error === OUT_OF_MEMORY && this.#isRepeatable(id); attempt++) {
      if (changes.isPending || changes.sinceSave !== sinceSave || client.writtenBytes !== writtenBytes) break;
      this.parts.replies.truncate(replyAt);
      // A full replica must apply the evictions before it queues the command.
      if (isUnit) changes.endUnit();
      const hasRoom = this.#makeRoom(client, id, attempt);
      if (isUnit) changes.beginUnit();
      // Deletions in exported slots are not this command's changes, and must not replace its record.
      changes.begin();
      ({ sinceSave } = changes);
      if (!hasRoom) break;
      error = this.#callHandler(client, id);
    }
    if (error !== undefined) this.parts.errors.fail(client, id, replyAt, error);
    if (client.replyMode !== "on") this.parts.output.suppressReply(client, replyAt);
    const { start, at, multibulk } = source;
    context.end(database, multibulk ? start : at, at);
    if (isUnit) changes.endUnit();
    const replyBytes = client.writtenBytes - writtenBytes + this.parts.replies.length - replyAt;
    this.#count(client, id, requestBytes, replyBytes);
    if (isQuick) this.#stopTimerIfLarge(client, replyBytes);
    else this.timer.stop(client);
    this.afterCommand(client, id);
    context.clearRedactions();
  }

  #callHandler(client: ClientConnection, id: number): ReplyError | undefined {
    const { args, context, reply, requests, table } = this.parts;
    const handler = this.#handlers[id];
    if (handler === undefined) return wrongArity(table, id); // a container without its subcommand
    this.#prepareMemory(client, id);
    try {
      handler(context, args, reply);
      return undefined;
    } catch (error) {
      return replyErrorOf(error);
    } finally {
      requests.memory.u32[WRITE_KIND] = WRITE_NONE;
    }
  }

  /** True for the commands on keys, which have no effect if they fail before their first change. */
  #isRepeatable(id: number): boolean {
    const { flags, rows } = this.parts.table;
    return (flags[id]! & (flagBit.write | flagBit.readonly)) !== 0 && rows[id]!.command.runs === undefined;
  }

  #count(client: ClientConnection, id: number, requestBytes: number, replyBytes: number): void {
    const { observer } = this.parts;
    client.traffic.commands++;
    observer.hotKeys?.record(client, id, requestBytes + replyBytes, this.timer);
    if (requestBytes + replyBytes >= observer.largeBytes)
      observer.recordSizes(client, requestBytes, replyBytes);
  }

  afterCommand(client: ClientConnection, id: number): void {
    const { observer, feed, tracking, pushes } = this.parts;
    if (observer.isTimingEachCall) this.timer.stop(client);
    if (observer.hasMonitors) observer.feedMonitors(client, id);
    if (tracking.isActive) tracking.afterCommand(client, id);
    if (feed.isActive) feed.betweenCommands();
    if (client.isExecuting) return; // push messages wait for the end of EXEC
    feed.currentClient = undefined;
    pushes.end();
  }
}
