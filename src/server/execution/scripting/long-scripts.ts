// Scripts that run longer than `busy-reply-threshold`. Such a script runs in slices. Between them the node serves the cluster bus
// and replies -BUSY to clients. The script stays atomic:
// - Its records enter the mutation log as one unit when it ends.
// - Nothing else changes keys: clients, expiry, eviction, the master's stream and the deletion of lost slots wait.
// - No snapshot starts after its first write (`hasPartialWrites`).
// - After its first write, a change of the cluster's state does not affect its commands (`ScriptCalls.pinRoutes`).
//
// What cannot be suspended, a script within EXEC for one, is ended by an error instead after twice the time, unless it has written.
import type { RunningFunction } from "../../../commands/scripts.ts";
import type { Config } from "../../../config/config.ts";
import type { Memory } from "../../../engine/memory.ts";
import { nowMs, soon } from "../../../io/clock.ts";
import type { Log } from "../../../io/serving/log.ts";
import {
  busyWith,
  NOT_BUSY,
  type ReplyError,
  UNKILLABLE,
  UNKILLABLE_OF_MASTER,
} from "../../../resp/errors.ts";
import type { Verdict } from "../../../scripting/sandbox/long-runs.ts";
import { Emitter } from "../../base/emitter.ts";
import type { NodeRole } from "../../base/role.ts";
import type { NodeStatus } from "../../base/status.ts";
import type { ClientConnection } from "../../connections/client.ts";
import type { BlockedClients } from "../../pubsub/blocked-clients.ts";
import type { ExecutionFrame } from "../../writes/frame.ts";
import type { Pauses } from "../../writes/pauses.ts";

/** How long it runs between two suspensions. */
const SLICE_MS = 10;
/** A slice may overrun at least this long where the script cannot be suspended, so that a brief stall does not end it. */
const MIN_OVERRUN_MS = 1000;

/** Functions are told the same. */
const KILLED: Verdict = { error: "ERR Script killed by user with SCRIPT KILL..." };
const TOO_LONG: Verdict = { error: "ERR Script timed out at a point where it cannot be suspended" };

export type ScriptKind = "SCRIPT" | "FUNCTION";

export interface LongScriptsParts {
  readonly config: Config;
  readonly log: Log;
  readonly memory: Memory;
  readonly role: NodeRole;
  readonly status: NodeStatus;
  readonly frame: ExecutionFrame;
  readonly pauses: Pauses;
  readonly blockedClients: BlockedClients;
}

export class LongScripts {
  /** Emitted when a script is first suspended, and when it ends. The master's stream must wait in between. */
  readonly suspended = new Emitter();
  readonly finished = new Emitter();
  /** What requests are told meanwhile; undefined = no script was suspended. */
  busy: ReplyError | undefined;
  #client: ClientConnection | undefined;
  #running: Omit<RunningFunction, "durationMs"> | undefined;
  #kind: ScriptKind = "SCRIPT";
  #calls = { hasWritten: false };
  #isKilled = false;
  /** When it began, by the clock that stands still for it, and when it is to be suspended next. */
  #startMs = 0;
  #sliceEndMs = Infinity;
  #thresholdMs = 0;
  /** The node was a master when the script was first suspended. */
  #wasMaster = false;
  readonly #postponed: (() => void)[] = [];

  constructor(private readonly parts: LongScriptsParts) {
    parts.config.watch("busy-reply-threshold", (ms) => (this.#thresholdMs = ms === 0 ? Infinity : ms));
  }

  begin(client: ClientConnection, kind: ScriptKind, calls: { hasWritten: boolean }): void {
    this.#client = client;
    this.#calls = calls;
    this.#kind = kind;
    this.#startMs = this.parts.memory.nowMs;
    this.#sliceEndMs = this.#startMs + this.#thresholdMs;
  }

  checkProgress(canSuspend: boolean): Verdict {
    if (this.#isKilled) return KILLED;
    const now = nowMs();
    if (now < this.#sliceEndMs) return "continue";
    if (canSuspend && this.#client?.transaction === undefined && this.#client?.isMaster === false)
      return "suspended";
    const deadlineAtMs =
      this.busy === undefined
        ? this.#startMs + 2 * this.#thresholdMs
        : this.#sliceEndMs + Math.max(2 * this.#thresholdMs, MIN_OVERRUN_MS);
    return now > deadlineAtMs && !this.#calls.hasWritten ? TOO_LONG : "continue";
  }

  /**
   * The script of the request at hand was suspended: its client is answered when it has ended.
   * @param running as FUNCTION STATS tells it
   * @param runSlice runs a slice of it; true = that was the last
   */
  suspend(running: Omit<RunningFunction, "durationMs">, runSlice: () => boolean): void {
    this.#running = running;
    const { log, pauses, role, blockedClients } = this.parts;
    log.warn(
      `Slow script detected: still in execution after ${nowMs() - this.#startMs} milliseconds. ` +
        `You can try killing the script using the ${this.#kind} KILL command.`,
    );
    this.busy = busyWith(this.#kind);
    blockedClients.block(this.#client!, 0, {});
    pauses.begin("script", "all", Infinity);
    this.suspended.emit();
    this.#wasMaster = !role.isReplica;
    soon(() => this.#slice(runSlice));
  }

  #slice(runSlice: () => boolean): void {
    const { frame, memory, pauses, status } = this.parts;
    if (status.isStopped) return;
    frame.begin();
    const { nowMs: realNowMs } = memory;
    memory.nowMs = this.#startMs;
    this.#sliceEndMs = realNowMs + SLICE_MS;
    const isFinished = runSlice();
    memory.nowMs = realNowMs;
    if (isFinished) {
      this.busy = undefined;
      this.#isKilled = false;
      pauses.end("script");
      this.finished.emit();
      for (const work of this.#postponed.splice(0)) work();
      frame.serveBlocked();
      frame.flushLog();
    }
    frame.end();
    if (!isFinished) soon(() => this.#slice(runSlice));
  }

  /** The script was suspended, and has changed something: that is half of what it is to change. */
  get hasPartialWrites(): boolean {
    return this.busy !== undefined && this.#calls.hasWritten;
  }

  /** The script has written on a master that has become a replica since. */
  get wasDemotedAfterWrite(): boolean {
    return this.#wasMaster && this.hasPartialWrites && this.parts.role.isReplica;
  }

  /** Runs `work` now, or when the suspended script has ended. */
  whenIdle(work: () => void): void {
    if (this.busy === undefined) work();
    else this.#postponed.push(work);
  }

  /** Undefined = nothing runs. Throws a ReplyError when a script does. */
  get runningFunction(): RunningFunction | undefined {
    if (this.busy === undefined) return undefined;
    if (this.#kind === "SCRIPT") throw this.busy;
    return { ...this.#running!, durationMs: nowMs() - this.#startMs };
  }

  /** Throws a ReplyError when no script runs, or it must not end. */
  kill(kind: ScriptKind): void {
    if (this.busy === undefined) throw NOT_BUSY;
    if (this.#client?.isMaster === true) throw UNKILLABLE_OF_MASTER;
    if (this.#calls.hasWritten) throw UNKILLABLE;
    if (kind !== this.#kind) throw this.busy;
    this.#isKilled = true;
  }
}
