// Answers queries from this node's indexes of one database. No answer comes from a slot that is not ready.
import { fullBitmap, type SlotBitmap } from "../../base/slot-bitmap.ts";
import type { Config } from "../../config/config.ts";
import type { Keys } from "../../engine/keys.ts";
import type { Filter, Statistics, Visibility } from "../../engine/search/model.ts";
import { monotonicMs } from "../../io/clock.ts";
import type { ReplyError } from "../../resp/errors.ts";
import type { IndexStats } from "../../search/definition/stats.ts";
import type { SearchRequest } from "../../search/query/request.ts";
import { indexNotReady, indexOutOfMemory, noSuchIndex } from "../../search/results/errors.ts";
import type { Results } from "../../search/results/model.ts";
import type { Cron } from "../base/cron.ts";
import type { Changes } from "../writes/changes.ts";
import type { ExecutionFrame } from "../writes/frame.ts";
import type { LiveIndex } from "./live-index.ts";
import type { IndexMaintenance } from "./maintenance.ts";
import { listTags, type ReadyIndex, runQuery } from "./query.ts";
import { statsOf } from "./stats.ts";

/** The steps that a request does before it waits for an index: at least the first number, and within the time. */
const MIN_EAGER_STEPS = 32;
const MAX_EAGER_STEPS = 512;
const EAGER_MS = 50;
/** After this much `DocumentReader.work`, the time applies even to the first steps. */
const MIN_EAGER_WORK = 4 * 2 ** 20;
/** The length of a background step while clients wait. */
const AWAITED_STEP_MS = 4;
/** Skipping forbidden keys takes time, so a shorter TIMEOUT would reveal how many of them match a query. */
const MIN_RESTRICTED_TIMEOUT_MS = 5000;

interface IndexesParts {
  readonly changes: Changes;
  readonly config: Config;
  readonly cron: Cron;
  readonly frame: ExecutionFrame;
  readonly keys: Keys;
  readonly maintenance: IndexMaintenance;
  readonly scripting: { readonly busy: ReplyError | undefined };
}

interface Waiter {
  readonly database: number;
  readonly name: string;
  readonly run: () => void;
}

/** Returns a function that is true once `limitMs` have passed. 0 means no limit. */
export function deadline(limitMs: number): () => boolean {
  const endMs = monotonicMs() + limitMs;
  return () => limitMs > 0 && monotonicMs() >= endMs;
}

export class Indexes {
  /** @param waiters the clients that wait for an index of any database */
  constructor(
    private readonly parts: IndexesParts,
    private readonly database = 0,
    private readonly waiters = new Set<Waiter>(),
  ) {}

  /** Returns the indexes of another database. */
  of(database: number): Indexes {
    return database === this.database ? this : new Indexes(this.parts, database, this.waiters);
  }

  /** Returns the time for which a request may run, and may wait for its index. 0 means no limit. */
  timeLimitMs(request?: Pick<SearchRequest, "timeoutMs">, visibility?: Visibility): number {
    const minMs = visibility?.keyPatterns === undefined ? 0 : MIN_RESTRICTED_TIMEOUT_MS;
    const timeoutMs = request?.timeoutMs ? Math.max(request.timeoutMs, minMs) : 0;
    const configuredMs = this.parts.config.number("search-timeout");
    return Math.min(configuredMs || timeoutMs, timeoutMs || configuredMs);
  }

  /** Does a bounded amount of indexing. Returns the slots that are still unready, or undefined if there are none. */
  unreadySlots(name: string): SlotBitmap | undefined {
    const index = this.parts.maintenance.get(name, this.database);
    if (index === undefined || this.prepare(name, undefined)) return undefined;
    return index.entries === undefined || index.hasDueKeys ? fullBitmap() : index.unready.bitmap;
  }

  /**
   * Works on the index until `slots` are ready, and returns true if they are.
   * @param isOverdue Default: the work is bounded, but suffices for a small data set.
   */
  prepare(name: string, slots: SlotBitmap | undefined, isOverdue?: () => boolean): boolean {
    const { cron, frame, maintenance } = this.parts;
    return frame.run(() => {
      const index = this.#current(name);
      if (index.isReady(slots)) return true;
      cron.wake();
      index.resume();
      const isLate = isOverdue ?? deadline(EAGER_MS);
      const maxSteps = isOverdue === undefined ? MAX_EAGER_STEPS : Infinity;
      const minWork = index.reader.work + MIN_EAGER_WORK;
      for (let steps = 0; steps < maxSteps; steps++) {
        if ((steps >= MIN_EAGER_STEPS || index.reader.work > minWork) && isLate()) break;
        if (!maintenance.advance(index, false)) break;
        if (index.isReady(slots)) return true;
      }
      return false;
    });
  }

  /** Returns the index with every earlier write applied. Throws a ReplyError if there is none. */
  #current(name: string): LiveIndex {
    const { changes, maintenance } = this.parts;
    const index = maintenance.get(name, this.database);
    if (index === undefined) throw noSuchIndex(name);
    changes.handleEvents();
    maintenance.update();
    return index;
  }

  /**
   * Calls `run` once, from the background task, when the index is ready or waiting has become useless. Returns a
   * function that cancels the wait.
   */
  whenReady(name: string, run: () => void): () => void {
    const waiter = { database: this.database, name, run };
    this.waiters.add(waiter);
    this.parts.maintenance.get(name, this.database)?.resume(); // the background task may evict keys, which a request may not
    this.parts.cron.wake();
    return () => void this.waiters.delete(waiter);
  }

  /** The background task. Returns true if work may remain. */
  step(): boolean {
    const { maintenance, scripting } = this.parts;
    // The writes of a suspended script are incomplete, and its values must not move.
    if (scripting.busy !== undefined) return false;
    let hasWorked = maintenance.step();
    if (this.waiters.size > 0)
      for (const isLate = deadline(AWAITED_STEP_MS); hasWorked && !isLate();) hasWorked = maintenance.step();
    for (const waiter of this.waiters) {
      const index = maintenance.get(waiter.name, waiter.database);
      if (index !== undefined && !index.isReady(undefined) && (hasWorked || !index.isOutOfMemory)) continue;
      this.waiters.delete(waiter);
      waiter.run();
      return true;
    }
    return hasWorked;
  }

  /** Throws a ReplyError if the index is missing, a visible slot is unready, or the query exceeds a limit. */
  search(
    name: string,
    request: SearchRequest,
    visibility: Visibility,
    isOverdue = deadline(this.timeLimitMs(request, visibility)),
  ): Results {
    return this.read(name, request, visibility, (index) => runQuery(index, request, visibility, isOverdue));
  }

  /** Returns the tags of a field. Throws like `search`. */
  tags(
    name: string,
    field: number,
    visibility: Visibility,
    isOverdue = deadline(this.timeLimitMs()),
  ): string[] {
    return this.read(name, undefined, visibility, (index) => listTags(index, field, visibility, isOverdue));
  }

  /** Calls `use` with the index. Throws a ReplyError if the index is missing, or a visible slot is unready. */
  read<T>(
    name: string,
    request: Pick<SearchRequest, "dialect"> | undefined,
    visibility: Visibility,
    use: (index: ReadyIndex) => T,
  ): T {
    return this.parts.frame.run(() => {
      const index = this.#use(name);
      const { counters, definition, entries, reader } = index;
      if (entries === undefined || !index.isReady(visibility.slots)) throw this.#notReady(index, visibility);
      if (request !== undefined)
        counters.dialectUses[request.dialect - 1] = (counters.dialectUses[request.dialect - 1] ?? 0) + 1;
      return use({ definition, entries, reader });
    });
  }

  /** Measures what the scores of a request need. It does not count as a use. Throws like `search`. */
  statistics(
    name: string,
    request: Pick<SearchRequest, "timeoutMs">,
    filter: Filter,
    visibility: Visibility,
  ): Statistics {
    return this.parts.frame.run(() => {
      const index = this.#current(name);
      if (index.entries === undefined || !index.isReady(visibility.slots))
        throw this.#notReady(index, visibility);
      return index.entries.statistics(filter, visibility, deadline(this.timeLimitMs(request, visibility)));
    });
  }

  #notReady(index: LiveIndex, { keyPatterns }: Visibility): ReplyError {
    const { name } = index.definition;
    if (index.isOutOfMemory) return indexOutOfMemory(name);
    if (keyPatterns !== undefined) return indexNotReady(name, undefined);
    const pendingShare =
      index.countPendingKeys() / Math.max(1, this.parts.keys.databases.size(this.database));
    return indexNotReady(name, Math.min(0.99, 1 - pendingShare));
  }

  /** Does a bounded amount of indexing first. Throws a ReplyError if the index is missing. */
  stats(name: string, visibility: Visibility): IndexStats {
    return this.parts.frame.run(() => {
      const isReady = this.prepare(name, visibility.slots);
      const index = this.#use(name);
      const pendingWork = isReady ? 0 : Math.max(1, index.countPendingKeys());
      // The progress counts all keys, so a user that may not read every document sees none.
      const keyCount =
        visibility.keyPatterns === undefined ? this.parts.keys.databases.size(this.database) : 0;
      const doneWork = Math.max(0, keyCount - pendingWork);
      return { ...statsOf(index, visibility, deadline(this.timeLimitMs())), doneWork, pendingWork };
    });
  }

  #use(name: string): LiveIndex {
    const index = this.#current(name);
    index.counters.uses++;
    index.usedAtMs = monotonicMs();
    return index;
  }
}
