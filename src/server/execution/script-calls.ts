// Runs the commands that a script calls. Each is routed, run and observed like a request of the script's
// client. However, it cannot wait, and the server's state does not reject it once the script has written. The
// commands overwrite the argv table of the request that runs the script, and `end` restores it.
import {
  CALL_BUFFER_BYTES,
  STATE_ARGC,
  STATE_CALL_ID,
  STATE_CALL_STATUS,
  STATE_LAST_REPLY_AT,
  STATE_DB,
  STATE_NO_TOUCH,
  STATE_PROTOCOL,
  STATE_SLOT,
  NO_SLOT,
} from "../../../assembly/abi.ts";
import { READ_ONLY_CLIENT_NAME, READ_ONLY_SCRIPT_ERROR } from "../../acl/read-only-client.ts";
import { flagBit } from "../../commands/flags.ts";
import { UNKNOWN } from "../../commands/table.ts";
import { SavedRequest } from "../../engine/request-memory.ts";
import { Decoder } from "../../resp/decoder.ts";
import { type ReplyError, STALE_FOR_SCRIPT } from "../../resp/errors.ts";
import type { ScriptFlag } from "../../scripting/shebang.ts";
import type { ClientConnection } from "../connections/client.ts";
import { NEEDS_MEMORY, NEEDS_WRITES_UNPAUSED, POSTPONE, PRE_RUN_GATES } from "../base/gates.ts";
import type { CallTimer } from "./call-timer.ts";
import type { CommandRunner } from "./command-runner.ts";
import { hasEffect, type RouteRejection, type Router } from "./router.ts";
import { type DirectCallParts, DirectCalls } from "./scripting/direct-calls.ts";
import { PartialCalls } from "./scripting/partial-calls.ts";
import { type PermissionParts, permissionsOf, type ScriptPermissions } from "./scripting/permissions.ts";
import type { Parts } from "./parts.ts";
import type { User } from "../../acl/users.ts";

const STATE = [STATE_DB, STATE_NO_TOUCH, STATE_PROTOCOL].map((at) => at >> 2);
const ARGC = STATE_ARGC >> 2;
const SLOT = STATE_SLOT >> 2;

const UNKNOWN_COMMAND = "ERR Unknown Redis command called from script";
const WRONG_ARITY = "ERR Wrong number of args calling Redis command from script";
const NOT_ALLOWED = "ERR This Redis command is not allowed from script";
const READ_ONLY = "ERR Write commands are not allowed from read-only scripts.";
const READ_ONLY_TOKEN = `${READ_ONLY_SCRIPT_ERROR} run administrative commands or list keys`;
const OUT_OF_MEMORY = "OOM command not allowed when used memory > 'maxmemory'.";
const CROSS_SLOT = "ERR Script attempted to access keys that do not hash to the same slot";
const NON_LOCAL_KEY = "ERR Script attempted to access a non local key in a cluster node";
const DOWN = "ERR Script attempted to execute a command while the cluster is down";
const DOWN_FOR_WRITES =
  "ERR Script attempted to execute a write command while the cluster is down and readonly";

interface ScriptCallParts
  extends
    DirectCallParts,
    PermissionParts,
    Parts<
      | "acl"
      | "args"
      | "changes"
      | "config"
      | "gates"
      | "keys"
      | "replies"
      | "reply"
      | "requests"
      | "stats"
      | "table"
    > {
  /** Its timer times the request that runs the script. */
  readonly dispatcher: { readonly timer: CallTimer };
  readonly scripting: { readonly allowsAll: boolean };
}

export class ScriptCalls {
  /** Offset of the last command's reply in the reply arena. */
  replyAt = 0;
  /** The last command belongs to one of Redis's modules. */
  wasCostly = false;
  /** The script has run a write command, successfully or not. */
  hasWritten = false;
  /** Set if the script must fail with this error, even if it catches the error of its call. */
  abortError: string | undefined;
  /** Set if the whole request must be answered with this error, so that the client sends it to the master. */
  redirect: ReplyError | undefined;
  readonly #partialCalls: PartialCalls;
  readonly #direct: DirectCalls;
  #client: ClientConnection | undefined;
  #permissions!: ScriptPermissions;
  /** The script began on a replica and may write, so it has no effect before its redirect. */
  #mayRedirect = false;
  /** Memory usage exceeded `maxmemory` when the script began. */
  #lacksMemory = false;
  /** The value of `#writtenBytes` at which the script reaches `lua-write-limit`. */
  #maxWrittenBytes = Infinity;
  /** The slot of the script's keys; NO_SLOT before the first key. */
  #slot = NO_SLOT;
  /** The arguments, engine state and client settings of the request that runs the script. */
  readonly #savedRequest: SavedRequest;
  readonly #savedState = new Uint32Array(STATE.length);
  #savedDatabase = 0;
  #savedUser!: User;
  /** The database that the script has selected. */
  #scriptDatabase = 0;
  /** ASKING before the script applies to all of its commands. */
  #wasAsking = false;
  #savedAsking = false;
  #savedReplyMode: ClientConnection["replyMode"] = "on";
  /** Stays empty: the commands have no RESP form, so their records are encoded from the arguments. */
  readonly #source = new Decoder();
  /** Routes by the cluster's state at an earlier time; see `keepRoutes`. */
  #earlierRouter: Router | undefined;

  constructor(
    private readonly parts: ScriptCallParts,
    /** Has its own timer, because the script counts as one call in addition to its commands. */
    private readonly runner: CommandRunner,
  ) {
    this.#savedRequest = new SavedRequest(parts.requests);
    this.#partialCalls = new PartialCalls(parts);
    this.#direct = new DirectCalls(parts, runner);
  }

  get client(): ClientConnection | undefined {
    return this.#client;
  }

  /** To be called before `begin`. Throws a ReplyError if the script may not start. */
  authorize(client: ClientConnection, flags: ReadonlySet<ScriptFlag> | undefined, isReadOnly: boolean): void {
    this.#permissions = permissionsOf(this.parts, client, flags, isReadOnly);
  }

  /** To be called before `begin`, with the position of the script's keys among its arguments. */
  declareKeys(client: ClientConnection, keysAt: number, keyCount: number): void {
    this.#partialCalls.begin(client, keysAt, keyCount);
  }

  /** @param writeLimitBytes 0 for no limit */
  begin(client: ClientConnection, writeLimitBytes: number): void {
    const { requests } = this.parts;
    const { u32 } = requests.memory;
    this.#savedRequest.save();
    for (let i = 0; i < STATE.length; i++) this.#savedState[i] = u32[STATE[i]!]!;
    this.#lacksMemory = !client.isMaster && this.parts.admission.lacksMemory(client);
    this.#slot = this.parts.keys.pinned.slotOf(client.database) ?? u32[SLOT]!;
    this.hasWritten = false;
    this.abortError = this.redirect = undefined;
    this.#mayRedirect = this.parts.conditions.isReadOnlyReplica && !this.#permissions.isReadOnly;
    this.#earlierRouter = undefined;
    this.#wasAsking = client.asking;
    client.scriptTimeUs = undefined;
    this.#maxWrittenBytes = writeLimitBytes === 0 ? Infinity : this.#writtenBytes + writeLimitBytes;
    this.#enter(client, client.database);
    this.#openDirect(client);
  }

  /** Continues a suspended script after `end`. */
  resume(client: ClientConnection): void {
    this.#savedRequest.clear(); // the original request is gone
    this.#savedState.fill(0);
    this.#enter(client, this.#scriptDatabase);
    this.runner.timer.restart(client);
  }

  /**
   * Called when the script is suspended. If it has written, its remaining commands are routed by the current
   * cluster state. Otherwise a failure elsewhere in the cluster could abort it between two writes.
   */
  keepRoutes(): void {
    if (this.hasWritten) this.#earlierRouter ??= this.parts.router.snapshot();
  }

  /** Keeps the time spent in Lua out of the next command's duration. */
  excludeScriptTime(): void {
    this.closeDirect();
    this.runner.timer.stop();
  }

  countTowardsWriteLimit(byteCount: number): void {
    this.#maxWrittenBytes -= byteCount;
  }

  get isOverWriteLimit(): boolean {
    return this.#writtenBytes > this.#maxWrittenBytes;
  }

  /** A running total. After an earlier write of the same transaction, a script's records are logged at once. */
  get #writtenBytes(): number {
    const { changes } = this.parts;
    return changes.loggedBytes + changes.log.pendingBytes;
  }

  #openDirect(client: ClientConnection): void {
    if (this.abortError !== undefined || this.#earlierRouter !== undefined) return;
    if (this.#writtenBytes + CALL_BUFFER_BYTES > this.#maxWrittenBytes) return; // direct calls check no limit
    // These gates select the commands that `#refusal` examines.
    const writes = this.#permissions.isReadOnly ? NEEDS_WRITES_UNPAUSED : 0;
    this.#direct.open(client, this.#slot, writes | (this.#lacksMemory ? NEEDS_MEMORY : 0));
  }

  /** Counts and logs the direct calls. The script's next call goes through the host. */
  closeDirect(): void {
    if (this.#client !== undefined && this.#direct.close(this.#client)) this.hasWritten = true;
  }

  /** True if the engine has run the current call, which now needs `call` only to be completed. */
  get isCallUnfinished(): boolean {
    return this.#direct.isUnfinished;
  }

  #enter(client: ClientConnection, database: number): void {
    this.#client = client;
    this.#savedUser = client.user;
    client.user = client.scriptUser ?? client.user;
    this.#savedDatabase = client.database;
    client.database = database;
    this.#savedReplyMode = client.replyMode;
    client.replyMode = "on";
    client.replyProtocol = 2;
    client.isInScript = true;
    this.#savedAsking = client.asking;
    client.asking = this.#wasAsking;
    this.runner.timer.sinceUs = this.parts.dispatcher.timer.sinceUs;
  }

  end(): void {
    const { changes, reply, requests } = this.parts;
    const client = this.#client!;
    this.runner.timer.stop();
    this.parts.dispatcher.timer.cachedNowUs = this.runner.timer.sinceUs;
    this.#client = undefined;
    client.asking = this.#savedAsking;
    client.user = this.#savedUser;
    client.isInScript = false;
    client.replyProtocol = client.protocol;
    client.replyMode = this.#savedReplyMode;
    this.#scriptDatabase = client.database;
    client.database = this.#savedDatabase;
    const { memory } = requests;
    for (let i = 0; i < STATE.length; i++) memory.u32[STATE[i]!] = this.#savedState[i]!;
    this.#savedRequest.restore();
    changes.begin(); // the commands were propagated, so the script itself is not
    reply.protocol = client.protocol;
  }

  /** Runs the command in the argv table. If it is rejected, returns the error, one character per byte. */
  call(): string | undefined {
    const { isCallUnfinished } = this;
    this.closeDirect();
    return isCallUnfinished ? void this.#completeDirect(this.#client!) : this.#admitAndRun(this.#client!);
  }

  #completeDirect(client: ClientConnection): void {
    const { memory, table } = this.parts;
    const { writtenBytes } = client;
    const id = memory.getU32(STATE_CALL_ID);
    const replyAt = memory.getU32(STATE_LAST_REPLY_AT);
    if ((table.flags[id]! & flagBit.write) !== 0) this.hasWritten = true;
    this.runner.timer.addUntimed(id);
    this.runner.complete(client, id, this.#source, memory.getU32(STATE_CALL_STATUS) | 0, replyAt);
    this.wasCostly = false;
    this.replyAt = client.writtenBytes === writtenBytes ? replyAt : 0;
    this.#openDirect(client);
  }

  #admitAndRun(client: ClientConnection): string | undefined {
    const { gates, replies, requests, router, stats } = this.parts;
    const argc = requests.memory.u32[ARGC]!;
    const id = this.runner.prepareRequest(client, argc);
    if (id === UNKNOWN) {
      stats.recordErrorReply(UNKNOWN_COMMAND);
      this.#reportReplayError(client, UNKNOWN_COMMAND);
      return UNKNOWN_COMMAND;
    }
    const closedGates = gates.needs[id]! & (client.closedGates | gates.closed);
    const refusal = this.#refusal(client, id, argc, closedGates);
    if (refusal !== undefined) {
      stats.recordRejection(id, refusal);
      if (refusal === WRONG_ARITY) this.#reportReplayError(client, refusal);
      return refusal;
    }
    if (router.isRouted(id, client)) {
      const rejection = this.#routingError(client, id, argc);
      if (rejection !== undefined) {
        stats.recordRejection(id, rejection);
        return rejection;
      }
    }
    if ((closedGates & PRE_RUN_GATES) !== 0) this.parts.admission.beforeRun(closedGates, id, client);
    const { writtenBytes } = client;
    const replyAt = replies.length;
    this.runner.run(client, id, this.#source);
    this.wasCostly = (this.parts.table.flags[id]! & flagBit.module) !== 0;
    this.replyAt = client.writtenBytes === writtenBytes ? replyAt : 0; // earlier replies may be sent
    this.#openDirect(client);
    this.#direct.learn(id);
    return undefined;
  }

  /** Redis 6 can propagate a whole script, and the call may have succeeded there. */
  #reportReplayError(client: ClientConnection, error: string): void {
    if (client.onError === undefined) return;
    this.parts.stats.totals.replayErrors++;
    client.onError(error, this.parts.args.text(0).toLowerCase());
  }

  #refusal(client: ClientConnection, id: number, argc: number, closedGates: number): string | undefined {
    const { table } = this.parts;
    if (!table.acceptsCount(id, argc)) return WRONG_ARITY;
    const flags = table.flags[id]!;
    if ((flags & flagBit.noscript) !== 0 && !this.parts.scripting.allowsAll) return NOT_ALLOWED;
    const isToken = client.name === READ_ONLY_CLIENT_NAME;
    if (isToken && ((flags & flagBit.admin) !== 0 || table.rows[id]!.command.listsNames === true))
      return READ_ONLY_TOKEN;
    const denial = client.user.isRestricted ? this.parts.acl.refusal(client, id) : undefined;
    if (denial !== undefined) return denial.message;
    if (this.#mayRedirect && !this.hasWritten && hasEffect(flags))
      this.redirect ??= this.parts.router.redirectToMaster(id, this.#slot, client);
    this.abortError ??= this.redirect?.message ?? this.#partialCalls.refusal(client, id, this.#slot);
    if (this.abortError !== undefined) return this.abortError;
    const isChecked = closedGates !== 0 && !client.isMaster && !this.hasWritten;
    if (isChecked && this.parts.admission.wouldReadStale(closedGates)) return STALE_FOR_SCRIPT.message;
    if ((flags & (flagBit.write | flagBit.may_replicate)) !== 0 && this.#permissions.isReadOnly)
      return READ_ONLY;
    if (isChecked) {
      const refusal = this.parts.admission.checkInScript(closedGates);
      if (refusal !== undefined) return refusal.message;
    }
    if ((flags & flagBit.write) === 0) return undefined;
    const skipped = client.isMaster ? undefined : this.parts.admission.checkReplicaFeatures(closedGates, id);
    if (skipped !== undefined) return skipped.message;
    const isDenyOom = (flags & flagBit.denyoom) !== 0 && !this.#permissions.allowsOom;
    if (this.#lacksMemory && isDenyOom && !this.hasWritten) return OUT_OF_MEMORY;
    this.hasWritten = true;
    return undefined;
  }

  #routingError(client: ClientConnection, id: number, argc: number): string | undefined {
    const { requests } = this.parts;
    const router = this.#earlierRouter ?? this.parts.router;
    const rejection = router.route(id, argc, client);
    if (rejection !== undefined) return routingErrorText(rejection, this.parts.table.rows[id]!.fullName);
    const slot = router.pinnedSlot(id, client) ?? requests.memory.u32[SLOT]!;
    if (slot === NO_SLOT || slot === this.#slot || this.#permissions.allowsCrossSlot) return undefined;
    if (this.#slot !== NO_SLOT) return router.bindsKeys ? CROSS_SLOT : undefined;
    this.#slot = slot;
    this.parts.dispatcher.timer.attributeTo(slot);
    return undefined;
  }
}

function routingErrorText(rejection: RouteRejection, command: string): string {
  const text = rejection === POSTPONE ? "" : rejection.message;
  if (text.startsWith("CLUSTERDOWN The cluster is down"))
    return text.endsWith("read commands") ? DOWN_FOR_WRITES : DOWN;
  if (text.startsWith("CROSSSLOT"))
    return `ERR Command '${command}' in script attempted to access keys that don't hash to the same slot`;
  if (text.startsWith("TRYAGAIN"))
    return `ERR Unable to execute command '${command}' in script because undeclared keys were accessed during rehashing of the slot`;
  return text.startsWith("CLUSTERDOWN") ? "ERR Script attempted to access a slot not served" : NON_LOCAL_KEY;
}
