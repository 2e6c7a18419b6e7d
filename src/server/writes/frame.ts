// The execution frame. Every change to keys runs inside a frame: a client's batch of requests, or work that
// the node starts itself, such as expiry or the deletion of migrated keys.
//
//   begin   freezes the clock and starts to buffer pushes
//   end     follows the flush of the log to replicas; updates search indexes; sends invalidations, then pushes
//
// A nested frame is part of the outermost frame.
import type { Memory } from "../../engine/memory.ts";
import { keyTimeMs, steadyMs } from "../../io/clock.ts";
import type { Backlog } from "../../replication/backlog.ts";
import { ReplyError } from "../../resp/errors.ts";
import { Emitter } from "../base/emitter.ts";
import type { Changes } from "./changes.ts";

/** Shorter than any stall during which a failover can complete, even with a short node timeout. */
const STALL_MS = 200;

export class ExecutionFrame {
  /**
   * Emitted when no frame has run for `STALL_MS`: the node was idle, or its process or machine was suspended.
   * A failover may have replaced the node meanwhile. Requests that waited in sockets run before any timer, so
   * the cluster must check the time now.
   */
  readonly stalled = new Emitter();
  /** Upward links to the modules that act in every frame. They are called directly: this is the hot path. */
  pushes!: { beginBatch(): void; endBatch(): void };
  tracking!: { readonly isActive: boolean; flush(): void };
  blocking!: { readonly hasReady: boolean; serve(): void };
  /** Blocked clients are not served while a script is suspended, because its writes are incomplete. */
  scripting!: { readonly busy: ReplyError | undefined };
  replicas!: { flush(): void };
  indexes!: { readonly isActive: boolean; update(): void };
  #depth = 0;

  constructor(
    private readonly memory: Memory,
    private readonly changes: Changes,
    private readonly backlog: Backlog,
  ) {}

  /**
   * Runs `work` in a frame. A ReplyError is rethrown after the frame has ended normally. Any other error
   * crashes the node, and the partial changes reach neither replicas nor clients.
   */
  run<T>(work: () => T): T {
    if (this.#depth > 0) return work();
    this.begin();
    let outcome: { readonly value: T } | { readonly error: ReplyError };
    try {
      outcome = { value: work() };
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      outcome = { error };
    }
    this.changes.handleEvents();
    this.serveBlocked();
    this.flushLog();
    this.end();
    if ("error" in outcome) throw outcome.error;
    return outcome.value;
  }

  /** A client's batch calls `begin` and `end` instead of `run`, to avoid allocating a closure. */
  begin(): void {
    if (this.#depth++ > 0) return;
    this.#readClock();
    this.pushes.beginBatch();
  }

  #readClock(): void {
    const { memory } = this;
    const lastMs = memory.nowMs;
    const lastSteadyMs = memory.steadyMs;
    memory.nowMs = keyTimeMs();
    memory.steadyMs = steadyMs();
    // Only the wall clock counts the time during which the machine was suspended.
    if (memory.steadyMs - lastSteadyMs > STALL_MS || memory.nowMs - lastMs > STALL_MS) this.stalled.emit();
  }

  /** Call `flushLog` first, so that a client that is notified of a change soon finds it on a replica. */
  end(): void {
    if (--this.#depth > 0) return;
    const { indexes, pushes, tracking } = this;
    if (indexes.isActive) indexes.update();
    if (tracking.isActive) tracking.flush();
    pushes.endBatch();
  }

  /** Serves clients that are blocked on ready keys. Reads the clock first, because a key may have expired. */
  serveBlocked(): void {
    if (!this.blocking.hasReady || this.scripting.busy !== undefined) return;
    this.#readClock();
    this.blocking.serve();
  }

  /** True if a key may have changed whose record is not in the log yet. A suspended script has no frame. */
  get hasUnloggedWrites(): boolean {
    return this.#depth > 0 || this.changes.isInsideUnit;
  }

  /** Sends all logged records to the replicas. */
  flushLog(): void {
    this.changes.flush();
    if (this.backlog.wanted) this.replicas.flush();
  }
}
