// Scripts that run longer than `busy-reply-threshold`. Such a script runs in slices. Between them the node
// serves the cluster bus and replies -BUSY to clients. The script stays atomic:
// - Its records enter the mutation log as one unit when it ends.
// - Clients, expiry, eviction, the master's stream and the deletion of lost slots all wait.
// - No snapshot starts after its first write (`hasPartialWrites`).
// - After its first write, cluster state changes do not affect its commands (`ScriptCalls.keepRoutes`).
//
// A script that cannot be suspended (inside EXEC, for example) fails after twice the threshold instead,
// unless it has written.
import type { RunningFunction } from "../../../commands/context.ts";
import { soon, steadyMs } from "../../../io/clock.ts";
import {
  busyWith,
  NOT_BUSY,
  type ReplyError,
  UNKILLABLE,
  UNKILLABLE_OF_MASTER,
} from "../../../resp/errors.ts";
import type { Verdict } from "../../../scripting/sandbox/long-runs.ts";
import { Emitter } from "../../base/emitter.ts";
import type { ClientConnection } from "../../connections/client.ts";
import type { Parts } from "../parts.ts";

const SLICE_MS = 10;
/** Minimum grace period for a slice that cannot be suspended, so that a brief stall does not abort it. */
const MIN_OVERRUN_MS = 1000;
/** TIME advances after this long even if the script is not busy, so that a script that polls TIME always ends. */
const MAX_CONSTANT_TIME_MS = 5000;

/** Functions get the same text. */
const KILLED: Verdict = { error: "ERR Script killed by user with SCRIPT KILL..." };
const TOO_LONG: Verdict = { error: "ERR Script timed out at a point where it cannot be suspended" };

export type ScriptKind = "SCRIPT" | "FUNCTION";

type LongScriptsParts = Parts<
  "config" | "log" | "memory" | "role" | "status" | "frame" | "pauses" | "blockedClients"
>;

export class LongScripts {
  /** Emitted when a script is first suspended, and when it ends. The master's stream must wait in between. */
  readonly suspended = new Emitter<[ClientConnection, busy: ReplyError]>();
  readonly finished = new Emitter();
  /** The error for other requests while a script is suspended. */
  busy: ReplyError | undefined;
  #client: ClientConnection | undefined;
  #running: Omit<RunningFunction, "durationMs"> | undefined;
  #kind: ScriptKind = "SCRIPT";
  #calls = { hasWritten: false };
  #isKilled = false;
  /** A time of `steadyMs`. */
  #startMs = 0;
  /** The wall-clock time of the start. A key that is alive at this time does not expire before the script ends. */
  #frozenMs = 0;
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
    this.#frozenMs = this.parts.memory.nowMs;
    this.#startMs = this.parts.memory.steadyMs;
    this.#sliceEndMs = this.#startMs + this.#thresholdMs;
  }

  checkProgress(canSuspend: boolean): Verdict {
    if (this.#isKilled) return KILLED;
    const now = steadyMs();
    this.#advanceTime(now);
    if (now < this.#sliceEndMs) return "continue";
    if (canSuspend && this.#client?.transaction === undefined && this.#client?.isMaster === false)
      return "suspended";
    const deadlineAtMs =
      this.busy === undefined
        ? this.#startMs + 2 * this.#thresholdMs
        : this.#sliceEndMs + Math.max(2 * this.#thresholdMs, MIN_OVERRUN_MS);
    return now > deadlineAtMs && !this.#calls.hasWritten ? TOO_LONG : "continue";
  }

  /** TIME is constant until the script is busy. */
  #advanceTime(now: number): void {
    if (
      this.#client !== undefined &&
      now - this.#startMs >= Math.min(this.#thresholdMs, MAX_CONSTANT_TIME_MS)
    )
      this.#client.scriptTimeUs = undefined;
  }

  /** Suspends the current script and blocks its client. `runSlice` returns true after the last slice. */
  suspend(running: Omit<RunningFunction, "durationMs">, runSlice: () => boolean): void {
    this.#running = running;
    const { log, pauses, role, blockedClients } = this.parts;
    log.warn(
      `Slow script detected: still in execution after ${steadyMs() - this.#startMs} milliseconds. ` +
        `You can try killing the script using the ${this.#kind} KILL command.`,
    );
    this.busy = busyWith(this.#kind);
    blockedClients.block(this.#client!, 0, {});
    pauses.begin("script", "all", Infinity);
    this.suspended.emit(this.#client!, this.busy);
    this.#wasMaster = !role.isReplica;
    soon(() => this.#slice(runSlice));
  }

  #slice(runSlice: () => boolean): void {
    const { frame, memory, pauses, status } = this.parts;
    if (status.isStopped) return;
    frame.begin();
    const { nowMs: realNowMs } = memory;
    memory.nowMs = this.#frozenMs;
    this.#advanceTime(memory.steadyMs);
    this.#sliceEndMs = memory.steadyMs + SLICE_MS;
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

  /** A suspended script has written, so the keyspace shows an incomplete atomic unit. */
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

  /** For FUNCTION STATS. Undefined if nothing is running. Throws a ReplyError if an EVAL script is. */
  get runningFunction(): RunningFunction | undefined {
    if (this.busy === undefined) return undefined;
    if (this.#kind === "SCRIPT") throw this.busy;
    return { ...this.#running!, durationMs: steadyMs() - this.#startMs };
  }

  /** Throws a ReplyError if no script is running, or if it cannot be killed. */
  kill(kind: ScriptKind): void {
    if (this.busy === undefined) throw NOT_BUSY;
    if (this.#client?.isMaster === true) throw UNKILLABLE_OF_MASTER;
    if (this.#calls.hasWritten) throw UNKILLABLE;
    if (kind !== this.#kind) throw this.busy;
    this.#isKilled = true;
  }
}
