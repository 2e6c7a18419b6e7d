// Does the slow part of a request in steps while other clients are served. The request then runs in one short step,
// so it stays atomic, and admission, propagation and notifications work as for any write.
// - One request is prepared at a time. For EXEC, that is the first queued request that needs it.
// - Other requests that need a preparation wait their turn, and so do writes to the preparation's locked key.
// - A result that has become invalid, for example through a script, is ignored: the command does the work itself.
import type { Command } from "../../../commands/family.ts";
import { chosenEngine } from "../../../engine/binary.ts";
import { monotonicUs } from "../../../io/clock.ts";
import { afterReplies } from "../../../io/output/write-batch.ts";
import type { Slice } from "../../../resp/reply.ts";
import { NEEDS_UNLOCKED_KEYS } from "../../base/gates.ts";
import type { ClientConnection } from "../../connections/client.ts";
import type { Parts } from "../parts.ts";
import type { Router } from "../router.ts";
import { advance, type Preparation, type Preparer } from "./preparer.ts";
import type { TrimPlanner } from "./streams.ts";

const MIN_SLICE_US = 500;
const MAX_SLICE_US = 10_000;

/**
 * Returns how long the steps may run after other work has taken `pauseUs`. A third of the time keeps a busy node
 * from starving the request and those that wait for it. With the debug engine, other clients run after every step.
 */
function sliceUs(pauseUs: number): number {
  return chosenEngine() === "debug" ? 0 : Math.min(MAX_SLICE_US, Math.max(MIN_SLICE_US, pauseUs / 2));
}

interface PreparationsParts extends Parts<"args" | "frame" | "gates" | "status" | "table"> {
  readonly claims: Preparer;
  readonly router: Router;
  readonly scripting: { readonly busy: unknown; whenIdle(work: () => void): void };
  readonly trims: TrimPlanner;
}

interface Job {
  readonly client: ClientConnection;
  readonly preparation: Preparation;
  /** "running" from the request's second admission until the client's buffered input has run. */
  phase: "stepping" | "prepared" | "running";
}

export class Preparations {
  /** Upward link. */
  slotFlushes!: Preparer;
  #job: Job | undefined;
  /** The deferred clients that wait for the job, oldest first. */
  #waiting: ClientConnection[] = [];
  /** By command id. Every XADD reads this, and the rows have too many shapes for a fast access. */
  readonly #kinds: readonly Command["preparation"][];

  constructor(private readonly parts: PreparationsParts) {
    this.#kinds = parts.table.rows.map(({ command }) => command.preparation);
  }

  /** Returns true for RESTORE, which stepped-restores.ts prepares. */
  isRestore(id: number): boolean {
    return this.#kinds[id] === "payload";
  }

  /** Returns true if the request in the argv table needs a preparation. */
  isNeeded(id: number): boolean {
    return this.#preparerOf(id)?.isNeeded() === true;
  }

  /** Defers the client and returns true if its request must wait for the end of the current preparation. */
  makesWait(id: number, client: ClientConnection): boolean {
    const job = this.#job!;
    if (job.phase === "prepared") return false;
    const lockedKey = job.phase === "stepping" ? job.preparation.lockedKey : undefined;
    const { args, router } = this.parts;
    let waits = false;
    router.eachRequest(id, client.transaction, (row) => {
      waits ||= this.isNeeded(row);
    });
    if (lockedKey !== undefined)
      router.eachWrittenKey(id, client.transaction, (key) => {
        waits ||= key !== undefined && isSameKey(args.buffer, key, lockedKey);
      });
    if (!waits) return false;
    client.defer(args);
    this.#waiting.push(client);
    return true;
  }

  /** Returns true, once, if the client's request has been prepared. */
  takePrepared(client: ClientConnection): boolean {
    const job = this.#job;
    if (job?.client !== client || job.phase !== "prepared") return false;
    job.phase = "running";
    return true;
  }

  /** Defers the client and returns true if its request, or the transaction of its EXEC, needs a preparation. */
  begin(id: number, client: ClientConnection): boolean {
    if (this.#job !== undefined) return false;
    const { transaction } = client;
    const preparation = transaction === undefined ? this.#beginRequest(id) : this.#beginQueued(id, client);
    if (preparation === undefined) return false;
    const job: Job = { client, preparation, phase: "stepping" };
    this.#setJob(job);
    client.defer(this.parts.args);
    this.#schedule(job);
    return true;
  }

  /** Runs all deferred requests now, while other clients wait. Call it outside any request. */
  runAll(): void {
    while (this.#job !== undefined && this.parts.scripting.busy === undefined)
      this.#continue(this.#job, Infinity);
  }

  /** Plans a trim in one step if it cannot wait, or if its plan has become invalid. That is faster than no plan. */
  beforeRun(id: number, client: ClientConnection): void {
    if (!client.cannotBlock && this.#job?.client !== client) return;
    const kind = this.#kinds[id];
    if (kind === "trim" || kind === "addAndTrim") this.parts.trims.planNow(kind === "addAndTrim");
  }

  #preparerOf(id: number): Preparer | undefined {
    const { claims, trims } = this.parts;
    const kind = this.#kinds[id];
    if (kind === "addAndTrim") return trims.forAdd;
    if (kind === "claimIndex") return claims;
    if (kind === "trim") return trims.forTrim;
    return kind === "slotFlush" ? this.slotFlushes : undefined;
  }

  #beginRequest(id: number): Preparation | undefined {
    const preparer = this.#preparerOf(id);
    return preparer?.isNeeded() === true ? preparer.begin() : undefined;
  }

  #beginQueued(id: number, client: ClientConnection): Preparation | undefined {
    let preparation: Preparation | undefined;
    this.parts.router.eachRequest(id, client.transaction, (row) => {
      preparation ??= this.#beginRequest(row);
    });
    return preparation;
  }

  #setJob(job: Job | undefined): void {
    this.#job = job;
    this.parts.gates.set(NEEDS_UNLOCKED_KEYS, job !== undefined);
  }

  #schedule(job: Job): void {
    const sinceUs = monotonicUs();
    afterReplies(() => {
      const { scripting, status } = this.parts;
      if (status.isStopped || job !== this.#job) return;
      // While a script is suspended, the request would get BUSY, although it has arrived before the script.
      if (scripting.busy !== undefined) scripting.whenIdle(() => this.#schedule(job));
      else this.#continue(job, sliceUs(monotonicUs() - sinceUs));
    });
  }

  #continue(job: Job, budgetUs: number): void {
    const hasMore = !job.client.isFinishing && this.parts.frame.run(() => advance(job.preparation, budgetUs));
    if (hasMore) this.#schedule(job);
    else this.#finish(job);
  }

  #finish(job: Job): void {
    job.phase = "prepared";
    job.client.runDeferred();
    job.preparation.close?.();
    this.#setJob(undefined);
    for (const client of this.#waiting.splice(0)) client.runDeferred();
  }
}

function isSameKey(linear: Uint8Array, { ptr, length }: Slice, key: Uint8Array): boolean {
  return length === key.length && key.every((byte, i) => byte === linear[ptr + i]);
}
