// Connects the Lua interpreter to the node: runs scripts and functions, and implements the host interface.
import { toUnicode } from "../../../base/byte-text.ts";
import type { LogLevel } from "../../../cluster/events.ts";
import type { ScriptStats } from "../../../commands/administration.ts";
import { copyArguments } from "../../../commands/blocking.ts";
import type { Context, RunningFunction, ScriptForm, Scripting } from "../../../commands/context.ts";
import { UNKNOWN } from "../../../commands/table.ts";
import { readModule } from "../../../engine/wasm-files.ts";
import { digest } from "../../../io/hash.ts";
import { cpuSeconds } from "../../../io/process.ts";
import type { PropagationTarget } from "../../../log/mutation-log.ts";
import { RETRIED_ERROR, SCRIPT_ERROR_MARK } from "../../../resp/bound-connection.ts";
import { NO_SCRIPT, ReplyError } from "../../../resp/errors.ts";
import { ScriptEngine } from "../../../scripting/engine.ts";
import type { RuntimeParts } from "../../../scripting/runtime.ts";
import type { Verdict } from "../../../scripting/sandbox/long-runs.ts";
import { type ScriptFailure, type ScriptStop, SUSPENDED } from "../../../scripting/sandbox/sandbox.ts";
import {
  type PermissionVerdict,
  REPLICATE_AOF,
  REPLICATE_REPLICAS,
  type ScriptHost,
} from "../../../scripting/script-host.ts";
import { cachedSize, type Script } from "../../../scripting/scripts.ts";
import type { ScriptFlag } from "../../../scripting/shebang.ts";
import { type ClientConnection, connectionOf } from "../../connections/client.ts";
import type { Parts } from "../parts.ts";
import type { ScriptCalls } from "../script-calls.ts";
import type { LongScripts, ScriptKind } from "./long-scripts.ts";

const LEVELS: readonly LogLevel[] = ["debug", "verbose", "notice", "warning"];
/** Index of the first key in EVAL and FCALL. */
const KEYS_AT = 3;

const OVER_WRITE_LIMIT = {
  error: "ERR Script aborted: its writes exceed lua-write-limit. Its earlier writes stay",
};
/** The memory of a deferred message, without its text. */
const MESSAGE_BYTES = 256;
const OVER_LOAD_LIMIT = new ReplyError("OOM the loaded Lua code would exceed lua-load-limit");

/** The interpreter for scripts, or the one for functions. */
interface Engine<Code> {
  /** @param keyAt index of the first key; the script's other arguments follow the keys */
  run(code: Code, keyAt: number, keyCount: number): ScriptStop | undefined;
  resume(): ScriptStop | undefined;
  reply(): ScriptFailure | undefined;
}

interface Executable {
  /** The name in error messages. */
  readonly name: string;
  /** Undefined for a script without a shebang. */
  readonly flags: ReadonlySet<ScriptFlag> | undefined;
}

interface ScriptingParts extends Parts<
  | "acl"
  | "requests"
  | "replies"
  | "args"
  | "reply"
  | "table"
  | "config"
  | "log"
  | "stats"
  | "logs"
  | "changes"
  | "frame"
  | "blockedClients"
  | "clients"
  | "conditions"
> {
  readonly longScripts: LongScripts;
}

/** Compiled when the first node of the process runs a script. */
let lua: WebAssembly.Module | undefined;

export class NodeScripting implements Scripting, ScriptHost {
  /** Shared with the function interpreter. */
  readonly runtime: RuntimeParts;
  /** Upward link. It is constructed later, because its router reads the flags of the scripts that this class stores. */
  calls!: ScriptCalls;
  readonly #engine: ScriptEngine;
  /** Readers of the log that the script has excluded with `redis.set_repl`. */
  #excludedReaders: readonly PropagationTarget[] = [];
  allowsAll = false;
  #protocol: 2 | 3 = 2;
  #writeLimitBytes = 0;
  #isOverWriteLimit = false;
  /** The errors that get SCRIPT_ERROR_MARK if the running script returns them. */
  #markedErrors: "all" | "retried" | "none" = "none";
  /** See `sendAfterWrites`. */
  readonly #deferredSends: (() => void)[] = [];

  constructor(private readonly parts: ScriptingParts) {
    const { requests, replies, args, reply, config, stats } = parts;
    this.runtime = {
      requests,
      replies,
      args,
      reply,
      host: this,
      limitBytes: () => config.number("lua-memory-limit"),
      lua: () => (lua ??= new WebAssembly.Module(readModule("lua"))),
      writeReturnedError: (text, isCounted, isWhole) => {
        const marked = isWhole ? this.#markedErrors : "none";
        const isMarked = marked === "all" || (marked === "retried" && RETRIED_ERROR.test(text));
        reply.error(isMarked ? text + SCRIPT_ERROR_MARK : text);
        if (!isCounted) stats.recordErrorReply(text);
        if (isWhole) this.#countFailure();
      },
    };
    this.#engine = new ScriptEngine(this.runtime);
    this.#engine.onEvicted = () => void stats.totals.evictedScripts++;
    config.watch("lua-write-limit", () => (this.#writeLimitBytes = config.number("lua-write-limit")));
  }

  get facts(): ScriptStats {
    const { memoryBytes, scripts } = this.#engine;
    return { count: scripts.count, codeBytes: scripts.codeBytes, memoryBytes };
  }

  loadArgument(index: number): string {
    const recent = this.#engine.findRecent(index);
    return recent?.isEvictable === false ? recent.name : this.load(this.parts.args.bytes(index));
  }

  load(code: Uint8Array): string {
    const engine = this.#engine;
    const isLoaded = engine.find(this.sha1(code))?.isEvictable === false;
    if (!isLoaded) this.checkLoadLimit(() => engine.scripts.pinnedBytes + cachedSize(code));
    return engine.load(code).name;
  }

  /** Throws a ReplyError if sources of this total size exceed `lua-load-limit`. */
  checkLoadLimit(totalBytes: () => number): void {
    const limitBytes = this.parts.config.number("lua-load-limit");
    if (limitBytes > 0 && totalBytes() > limitBytes) throw OVER_LOAD_LIMIT;
  }

  find(sha: Uint8Array): Script | undefined {
    return this.#engine.scripts.find(sha, 0, sha.length);
  }

  /** The source code of the cached scripts. */
  get sources(): readonly Uint8Array[] {
    return Array.from(this.#engine.scripts.all(), ({ code }) => code);
  }

  /** Like `sources`, without the scripts that the cache may evict. */
  get loadedSources(): readonly Uint8Array[] {
    return [...this.#engine.scripts.all()].flatMap(({ code, isEvictable }) => (isEvictable ? [] : [code]));
  }

  prepareInterpreter(): void {
    this.#engine.prepareInterpreter();
  }

  flush(): void {
    this.#engine.clear();
  }

  kill(kind: ScriptKind = "SCRIPT"): void {
    this.parts.longScripts.kill(kind);
  }

  get runningFunction(): RunningFunction | undefined {
    return this.parts.longScripts.runningFunction;
  }

  /** See LongScripts for this member and the next two. */
  get busy(): ReplyError | undefined {
    return this.parts.longScripts.busy;
  }

  get hasPartialWrites(): boolean {
    return this.parts.longScripts.hasPartialWrites;
  }

  whenIdle(work: () => void): void {
    this.parts.longScripts.whenIdle(work);
  }

  sendAfterWrites(sizeBytes: number, send: () => void): void {
    if (!this.isRunning || !this.parts.changes.isInsideUnit) return send();
    this.calls.countTowardsWriteLimit(MESSAGE_BYTES + sizeBytes);
    this.#deferredSends.push(send);
  }

  checkProgress(canSuspend: boolean): Verdict {
    if (this.isRunning) this.calls.excludeScriptTime();
    if (this.#isOverWriteLimit) return OVER_WRITE_LIMIT; // the script has caught the error of a call
    if (this.isRunning && this.calls.abortError !== undefined) return { error: this.calls.abortError };
    return this.parts.longScripts.checkProgress(canSuspend);
  }

  run(ctx: Context, form: ScriptForm, keyCount: number): void {
    const { args, requests } = this.parts;
    const engine = this.#engine;
    const cached = form.byDigest
      ? engine.scripts.find(requests.memory.bytes, args.ptr(1), args.length(1))
      : engine.findRecent(1);
    if (cached === undefined && form.byDigest) throw NO_SCRIPT;
    const script = cached ?? engine.loadArgument(1);
    this.execute(ctx, "SCRIPT", engine, script, form, keyCount, cached === undefined);
  }

  /** Runs a script or a function and writes its reply. `isNewlyLoaded` is true if this request has loaded the code. */
  execute<Code extends Executable>(
    ctx: Context,
    kind: ScriptKind,
    engine: Engine<Code>,
    code: Code,
    { isReadOnly }: Pick<ScriptForm, "isReadOnly">,
    keyCount: number,
    isNewlyLoaded = false,
  ): void {
    const { changes, replies, reply } = this.parts;
    const client = connectionOf(ctx.client);
    const { calls } = this;
    calls.authorize(client, code.flags, isReadOnly);
    calls.declareKeys(client, KEYS_AT, keyCount);
    const replyAt = replies.length;
    const { writtenBytes } = client;
    if (client.isExecuting) this.#markedErrors = "none";
    else if (client.boundDatabase !== 0) this.#markedErrors = "all";
    else this.#markedErrors = client.sharding === "slot" ? "retried" : "none";
    calls.begin(client, client.isMaster ? 0 : this.#writeLimitBytes);
    changes.deferUnit();
    this.parts.longScripts.begin(client, kind, calls);
    if (isNewlyLoaded) calls.excludeScriptTime(); // excludes compilation
    const stop = engine.run(code, KEYS_AT, keyCount);
    this.#endSlice(stop);
    if (stop === SUSPENDED) return this.#suspend(client, engine, code.name);
    const failure = this.#reply(engine, stop);
    if (failure === undefined) return;
    if (client.transaction !== undefined) client.transaction.redirect ??= calls.redirect;
    replies.truncate(client.writtenBytes === writtenBytes ? replyAt : 0);
    const text = formatFailure(code.name, failure);
    if (!failure.isCounted) throw new ReplyError(text);
    client.onError?.(text, "eval"); // a replayed script has skipped its remaining writes
    reply.error(text);
    this.#countFailure();
  }

  /** Writes the script's result. After a failure, the caller must discard what was written. */
  #reply(engine: Engine<never>, failure: ScriptFailure | undefined): ScriptFailure | undefined {
    const { abortError: text, redirect } = this.calls;
    // Clients parse a redirect, so it has no location.
    if (redirect !== undefined) return { text: redirect.message, location: undefined, isCounted: true };
    return (
      failure ??
      engine.reply() ??
      (text === undefined ? undefined : { text, location: undefined, isCounted: true })
    );
  }

  /** Separate from `execute`, where the closure would allocate a scope on every call. */
  #suspend(client: ClientConnection, engine: Engine<never>, name: string): void {
    const { args, longScripts } = this.parts;
    const running = { name, words: copyArguments(args, 0, args.count) };
    longScripts.suspend(running, () => this.#resumeSlice(client, engine, name));
  }

  /** Ends a slice of the script. A suspended script keeps its records and its routes for the next slice. */
  #endSlice(stop: ScriptStop | undefined): void {
    const { calls } = this;
    const { changes } = this.parts;
    calls.closeDirect();
    changes.handleEvents();
    if (this.#excludedReaders.length > 0) changes.excludeReaders([]);
    calls.end();
    this.#isOverWriteLimit = false;
    if (stop === SUSPENDED) {
      changes.suspendUnit();
      calls.keepRoutes();
      return;
    }
    if (this.#excludedReaders.length > 0) this.#excludedReaders = [];
    if (this.#deferredSends.length === 0) return;
    const sends = this.#deferredSends.splice(0);
    if (!this.parts.longScripts.wasDemotedAfterWrite) for (const send of sends) send();
  }

  /** Counts the current request as failed. Its error reply has already been counted. */
  #countFailure(): void {
    const { args, requests, stats, table } = this.parts;
    const { bytes, u32 } = requests.memory;
    const id = table.resolveAny(bytes, u32, requests.argv, args.count);
    if (args.count > 0 && id !== UNKNOWN) stats.failed[id]!++;
  }

  /** Runs a slice of a suspended script. After the last slice, replies to the client and returns true. */
  #resumeSlice(client: ClientConnection, engine: Engine<never>, name: string): boolean {
    const { blockedClients, changes, clients, conditions, frame, longScripts } = this.parts;
    const { calls, protocol } = this;
    calls.resume(client);
    this.protocol = protocol;
    changes.resumeUnit();
    if (this.#excludedReaders.length > 0) changes.excludeReaders(this.#excludedReaders);
    const stop = engine.resume();
    this.#endSlice(stop);
    if (stop === SUSPENDED) return false;
    changes.endUnit();
    frame.flushLog();
    client.recordLogOffsets(this.parts.logs);
    // In both states, the reply barrier no longer waits for replicas.
    if (longScripts.wasDemotedAfterWrite || (this.hasPartialWrites && conditions.areKeysUnavailable.value))
      clients.closeRecipientsOfUnit("its output reveals the writes of a script, which may be lost");
    // The full sync from the new master will discard the script's writes, so they must not be acknowledged.
    if (longScripts.wasDemotedAfterWrite) blockedClients.unblockForRoleChange(client);
    else
      blockedClients.unblockWithReply(client, () => {
        const failure = this.#reply(engine, stop);
        if (failure !== undefined) throw new ReplyError(formatFailure(name, failure));
      });
    return true;
  }

  get protocol(): 2 | 3 {
    return this.#protocol;
  }

  set protocol(version: 2 | 3) {
    const { client } = this.calls;
    this.#protocol = version;
    if (client === undefined || client.replyProtocol === version) return;
    this.calls.closeDirect();
    client.replyProtocol = version;
  }

  get isRunning(): boolean {
    return this.calls.client !== undefined;
  }

  call(): string | undefined {
    if (!this.calls.isOverWriteLimit) return this.calls.call();
    this.#isOverWriteLimit = true;
    this.parts.stats.recordErrorReply(OVER_WRITE_LIMIT.error);
    return OVER_WRITE_LIMIT.error;
  }

  get isCallUnfinished(): boolean {
    return this.calls.isCallUnfinished;
  }

  get replyAt(): number {
    return this.calls.replyAt;
  }

  get wasCostly(): boolean {
    return this.calls.wasCostly;
  }

  discardReply(): void {
    this.parts.replies.truncate(this.calls.replyAt);
  }

  checkPermission(): PermissionVerdict {
    const { acl, args, table } = this.parts;
    const id = table.resolveArgs(args);
    if (id === UNKNOWN) return "unknownCommand";
    if (!table.acceptsCount(id, args.count)) return "wrongArity";
    const { user, database } = this.calls.client!;
    return acl.permissions.denial(user, database, id, args) === undefined ? "allowed" : "denied";
  }

  replicateTo(readers: number): void {
    this.calls.closeDirect();
    const excludedReaders: PropagationTarget[] = [];
    if ((readers & REPLICATE_AOF) === 0) excludedReaders.push("file");
    if ((readers & REPLICATE_REPLICAS) === 0) excludedReaders.push("replicas");
    this.#excludedReaders = excludedReaders;
    this.parts.changes.excludeReaders(excludedReaders);
  }

  log(level: number, text: string): void {
    this.parts.log.write(LEVELS[level]!, toUnicode(text));
  }

  cpuSeconds(): number {
    const { user, system } = cpuSeconds();
    return user + system;
  }

  sha1(bytes: Uint8Array): string {
    return digest("sha1", bytes);
  }
}

function formatFailure(name: string, { text, location }: ScriptFailure): string {
  return location === undefined ? text : `${text} script: ${name}, on ${location}.`;
}
