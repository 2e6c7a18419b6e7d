// Notices that the AOF makes no progress, although the process keeps running.
import type { Config } from "../../config/config.ts";
import { steadyMs } from "../../io/clock.ts";
import type { Conditions } from "../base/conditions.ts";
import type { NodeAof } from "../persistence/aof/aof.ts";

interface DiskWatchParts {
  readonly aof: NodeAof;
  readonly conditions: Conditions;
  readonly config: Config;
}

export class DiskWatch {
  #syncedTo = 0;
  #stalledSinceMs = Infinity;

  constructor(private readonly parts: DiskWatchParts) {}

  /** For how long writes have failed, or replies have waited for one fsync. Read it at every tick. */
  get stalledMs(): number {
    const { aof, conditions } = this.parts;
    const { isSyncing, hasQueuedReplies, syncedTo } = aof.writer;
    const isHanging = isSyncing && hasQueuedReplies && syncedTo === this.#syncedTo;
    this.#syncedTo = syncedTo;
    const nowMs = steadyMs();
    if (!isHanging && conditions.aofError === undefined) this.#stalledSinceMs = Infinity;
    else this.#stalledSinceMs = Math.min(this.#stalledSinceMs, nowMs);
    return Math.max(0, nowMs - this.#stalledSinceMs);
  }

  get isFailing(): boolean {
    return this.stalledMs > this.parts.config.number("cluster-node-timeout");
  }
}
