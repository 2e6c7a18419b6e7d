// The execution frame: whatever changes keys does so inside one. A client's batch of requests is a frame; so is what the
// node changes by itself, such as keys found expired, keys that left for another server, a slot that is not ours any more.
//
//   begin   the clock stands still, and what clients are to be told gathers
//   end     replicas are sent what was logged, then clients are told: of keys they cache, of what they subscribed to
//
// A frame inside another is part of it: all of it is told when the outermost ends.
import type { Memory } from "../../engine/memory.ts";
import { nowMs } from "../../io/clock.ts";
import type { Backlog } from "../../replication/backlog.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { NodeReplication } from "../replication/replication.ts";
import type { BlockedKeys } from "../pubsub/blocked-keys.ts";
import type { Pushes } from "../pubsub/pushes.ts";
import type { KeyTracking } from "../pubsub/tracking.ts";
import type { Changes } from "./changes.ts";

/** Nothing has run for so long: the process may have been stopped, or its machine asleep, unless the node was only idle. */
const STALL_MS = 1000;

export interface FrameParts {
  readonly cluster: { reportReplication(): void } | undefined;
  readonly memory: Memory;
  readonly changes: Changes;
  readonly backlog: Backlog;
  readonly pushes: Pushes;
  readonly tracking: KeyTracking;
  readonly blocking: BlockedKeys;
  /** While a script runs for long, nobody is served what it has half done. */
  readonly scripting: { readonly busy: ReplyError | undefined };
  readonly replication: NodeReplication;
}

export class ExecutionFrame {
  /** Frames begun and not ended, one within the other. */
  #depth = 0;

  constructor(private readonly parts: FrameParts) {}

  /**
   * Runs changes that no client's request makes. A ReplyError is a refusal like any other. After any other error the node
   * ends, and neither replicas nor clients are told what was done halfway.
   */
  run<T>(work: () => T): T {
    if (this.#depth > 0) return work();
    this.begin();
    let outcome: { readonly value: T } | { readonly refusal: ReplyError };
    try {
      outcome = { value: work() };
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      outcome = { refusal: error };
    }
    this.parts.changes.handleEvents();
    this.serveBlocked();
    this.flushLog();
    this.end();
    if ("refusal" in outcome) throw outcome.refusal;
    return outcome.value;
  }

  /** For a client's batch, which need not pay for a closure. */
  begin(): void {
    if (this.#depth++ > 0) return;
    this.#readClock();
    this.parts.pushes.beginBatch();
  }

  #readClock(): void {
    const { cluster, memory } = this.parts;
    const lastMs = memory.nowMs;
    memory.nowMs = nowMs();
    // Requests that waited in sockets meanwhile come before any timer: the cluster looks at the clock first, for this node may
    // have been replaced.
    if (memory.nowMs - lastMs > STALL_MS) cluster?.reportReplication();
  }

  /** To be called after `flushLog`: whoever hears of a change can find it on a replica soon. */
  end(): void {
    if (--this.#depth > 0) return;
    const { pushes, tracking } = this.parts;
    if (tracking.isActive) tracking.flush();
    pushes.endBatch();
  }

  /** Clients that wait for keys which have come to be get them, unless their time has come since the request that made them began. */
  serveBlocked(): void {
    if (!this.parts.blocking.hasReady || this.parts.scripting.busy !== undefined) return;
    this.#readClock();
    this.parts.blocking.serve();
  }

  /** What was logged so far goes to replicas. */
  flushLog(): void {
    const { backlog, changes } = this.parts;
    changes.flush();
    if (backlog.wanted) this.parts.replication.master.flush();
  }
}
