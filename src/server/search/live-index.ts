// One index on this node: its entries in the engine, and the work that makes them match its database.
import { IMPORTING_DATABASE, SLOT_COUNT } from "../../../assembly/abi.ts";
import { bytesOf } from "../../base/byte-text.ts";
import { emptyBitmap, fullBitmap, type SlotBitmap } from "../../base/slot-bitmap.ts";
import { isImporting, liveDatabase } from "../../engine/keyspace/staging.ts";
import { EngineIndex } from "../../engine/search/index.ts";
import { monotonicMs } from "../../io/clock.ts";
import type { Log } from "../../io/serving/log.ts";
import { nameText } from "../../rdb/indexes/stored-index.ts";
import { OUT_OF_MEMORY } from "../../resp/errors.ts";
import type { IndexDefinition } from "../../search/definition/model.ts";
import { DocumentReader } from "../../search/documents/reader.ts";
import { IndexCounters } from "./counters.ts";
import { HiddenSlots } from "./hidden-slots.ts";
import { scanKeys, type Keyspace } from "./key-scan.ts";
import { UnreadySlots } from "./unready-slots.ts";

/** The work of one step. Inserting a key into an HNSW graph can take a millisecond. */
const STEP_KEYS = 8;
/** A step also ends after this much `DocumentReader.work`. */
const STEP_WORK = 256 * 1024;
/** An update defers its remaining keys after this much work, plus the work of one ordinary document per key. */
const UPDATE_WORK = 4 * 2 ** 20;
const ORDINARY_WORK = 64 * 1024;
/** Beyond these limits, keys are indexed at once, which slows their writers down. */
const MAX_DEFERRED_KEYS = 1024;
const MAX_DEFERRED_KEY_BYTES = 4096;
/** The entries that one step removes. Removing one from an HNSW graph costs almost as much as inserting it. */
const PURGE_BUDGET = 256;
const GRAPH_PURGE_BUDGET = STEP_KEYS;
/** A purge tests this many entries in about the time that indexing one key takes. */
const TESTS_PER_KEY = 256;
/** The time after which indexing is tried again when memory was full. */
const RETRY_MS = 1000;
/** The least time between two warnings about documents that exceed a limit. */
const WARNING_INTERVAL_MS = 60_000;

export interface LiveIndexParts extends Keyspace {
  readonly log: Log;
  readonly userPatterns: () => Iterable<string>;
  /** Receives entries that are no longer needed, to free them in steps. */
  retire(entries: EngineIndex): void;
}

export class LiveIndex {
  /** The database whose clients use the index. During its import, `reader` reads the importing database. */
  readonly database: number;
  readonly reader: DocumentReader;
  readonly counters: IndexCounters;
  /** Undefined until the first step, which may fail to allocate them. */
  entries: EngineIndex | undefined;
  unready = new UnreadySlots(fullBitmap());
  /** The start of the idle time, on the monotonic clock. If undefined, the next cron run starts it. */
  usedAtMs: number | undefined;
  /** The number of times that room was made for the next step. */
  attempts = 0;
  /** Keys whose entries may be outdated, because large documents had used up the work of a step or an update. */
  readonly #deferred = new Set<string>();
  /** Defined together with `entries`, in database 0. A pinned database is imported as a whole. */
  #hidden: HiddenSlots | undefined;
  /** The time until which imported keys are not indexed, because memory was full. On the monotonic clock. */
  #importRetryAtMs = 0;
  readonly #purgeBudget: number;
  /** Defined from `pause` until the scan continues, on the monotonic clock. */
  #retryAtMs: number | undefined;
  /** The last time at which the index dropped something because it had expired. */
  #recheckedAtMs = 0;
  /** On the monotonic clock. */
  #warnedAtMs = -Infinity;

  constructor(
    private readonly parts: LiveIndexParts,
    /** Its aliases and synonyms can change. */
    public definition: IndexDefinition,
    database: number,
  ) {
    this.database = liveDatabase(database);
    this.reader = new DocumentReader(parts.memory, definition, database);
    this.counters = new IndexCounters(parts.userPatterns);
    const hasGraph = definition.fields.some((field) => field.type === "VECTOR" && field.algorithm === "HNSW");
    this.#purgeBudget = hasGraph ? GRAPH_PURGE_BUDGET : PURGE_BUDGET;
  }

  /** True until the import of its pinned database is complete. */
  get isStaged(): boolean {
    return isImporting(this.reader.database);
  }

  get isOutOfMemory(): boolean {
    return this.#retryAtMs !== undefined && this.#hasKeysToIndex;
  }

  get hasHiddenSlots(): boolean {
    return this.#hidden?.isEmpty === false;
  }

  /** True for a TEMPORARY index whose idle time has passed. */
  get isIdle(): boolean {
    const { usedAtMs = Infinity, definition } = this;
    return monotonicMs() - usedAtMs > (definition.idleSeconds ?? Infinity) * 1000;
  }

  get #hasKeysToIndex(): boolean {
    return !this.unready.isEmpty || this.#deferred.size > 0;
  }

  /** True while keys are deferred, or the index has keys or hash fields that have expired. No slot is ready then. */
  get hasDueKeys(): boolean {
    return this.#deferred.size > 0 || (this.entries?.dueKeys(this.parts.memory.nowMs, 1).length ?? 0) > 0;
  }

  /** @param slots undefined for all slots */
  isReady(slots: SlotBitmap | undefined): boolean {
    // The system clock was set back, so expired keys may be alive again.
    if (this.parts.memory.nowMs < this.#recheckedAtMs) this.rescan();
    return this.entries !== undefined && !this.unready.hasAny(slots) && !this.hasDueKeys;
  }

  /** Returns the number of keys in the unready slots, and at least 1 if there is such a slot. */
  countPendingKeys(): number {
    if (this.unready.isEmpty) return 0;
    return Math.max(1, this.#countKeys(this.unready, this.reader.database));
  }

  #countKeys(unready: UnreadySlots, database: number): number {
    return unready.countKeys((slot) => this.parts.keys.slots.countInSlot(slot, database));
  }

  /**
   * Returns about the number of keys to index before the imported keys can be searched.
   * Undefined if memory is full, or no import concerns the index.
   */
  countImportWork(): number | undefined {
    if (this.isOutOfMemory || monotonicMs() < this.#importRetryAtMs) return undefined;
    if (this.isStaged) return this.countPendingKeys() + this.#deferred.size;
    if (this.database !== 0 || this.parts.keys.databases.size(IMPORTING_DATABASE) === 0) return undefined;
    const hidden = this.#hidden;
    const liveKeys = this.#countKeys(this.unready, 0) + this.#deferred.size;
    if (hidden === undefined) return liveKeys + this.parts.keys.databases.size(IMPORTING_DATABASE);
    if (!hidden.hasWork) return liveKeys;
    const { documentIds } = this.entries!.stats();
    const untested = this.unready.countUntested(documentIds) + hidden.unready.countUntested(documentIds);
    const importedKeys = this.#countKeys(hidden.unready, IMPORTING_DATABASE) + hidden.queuedKeys;
    return liveKeys + importedKeys + Math.floor(untested / TESTS_PER_KEY);
  }

  /** Discards all entries. */
  reset(): void {
    if (this.entries !== undefined) this.parts.retire(this.entries);
    this.entries = undefined;
    this.#hidden = undefined;
    this.unready = new UnreadySlots(fullBitmap());
    this.#deferred.clear();
    this.#retryAtMs = undefined;
  }

  /** Makes a new index ready without the existing keys. Any later scan adds them. */
  skipScan(): void {
    try {
      this.#allocate();
      this.unready = new UnreadySlots(emptyBitmap());
    } catch (error) {
      if (error !== OUT_OF_MEMORY) throw error;
    }
  }

  #allocate(): EngineIndex {
    const entries = (this.entries ??= new EngineIndex(this.parts.memory, this.definition.fields));
    if (this.database === 0) this.#hidden ??= new HiddenSlots(this.parts, entries);
    return entries;
  }

  /** Reads every key again. The existing entries stay. */
  rescan(): void {
    this.#recheckedAtMs = 0;
    for (let slot = 0; slot < SLOT_COUNT; slot++) this.unready.addIncomplete(slot);
    this.#hidden?.rescan();
  }

  /** Call after keys of these slots have changed without a report. */
  invalidate(slots: readonly number[]): void {
    if (slots.length === SLOT_COUNT) this.reset();
    if (this.entries === undefined || slots.length === 0) return;
    if (this.#hidden === undefined) return this.unready.addStale(slots);
    const hasKeys = (slot: number): boolean => this.parts.keys.slots.countInSlot(slot, 0) > 0;
    const live = slots.filter(hasKeys);
    this.#hidden.hide(slots.filter((slot) => !hasKeys(slot)));
    this.reveal(live);
    if (live.length > 0) this.unready.addStale(live);
  }

  /** Call after the imported keys of these slots have moved to database 0. */
  reveal(slots: readonly number[]): void {
    for (const key of this.#hidden?.reveal(slots, this.unready) ?? []) this.#deferred.add(key);
  }

  /** Brings the entries of keys that the index covers up to date, at once unless several documents are large. */
  update(keys: readonly string[]): void {
    const visible = this.#hidden?.filter(keys, (slots) => this.invalidate(slots)) ?? keys;
    if (this.entries === undefined) return;
    const maxWork = this.reader.work + UPDATE_WORK;
    for (const [i, key] of visible.entries())
      if (!this.#deferAfter(maxWork + i * ORDINARY_WORK, key)) this.#updateNow(key);
  }

  #updateNow(key: string): void {
    this.#deferred.delete(key);
    if (this.#index(this.entries!, key)) return;
    const { unready } = this.#hidden?.hasKey(key) === true ? this.#hidden : this;
    unready.addIncomplete(this.parts.keys.slotOf(bytesOf(key)));
  }

  /**
   * Removes some stale entries. Returns false if there are none. Skips the purge of imported slots: each chunk of a
   * snapshot starts another one, so an eviction would never get past them.
   */
  purge(): boolean {
    const hidden = this.#hidden?.unready;
    return this.#purge(this.unready) || (hidden?.canFreeMemory === true && this.#purge(hidden));
  }

  #purge(unready: UnreadySlots): boolean {
    return unready.purge((slots, cursor) => this.entries!.removeSlots(slots, cursor, this.#purgeBudget));
  }

  /**
   * Does a bounded amount of work on the hidden slots. Returns false if there is none, or if it must wait.
   * @param mayGrow false to remove entries only
   */
  stepHidden(mayGrow: boolean): boolean {
    const hidden = this.#hidden;
    if (hidden === undefined) return false;
    if (this.#purge(hidden.unready)) return true;
    hidden.settle();
    if (!hidden.hasWork) return false;
    const canGrow = (): boolean => mayGrow && !this.isOutOfMemory && monotonicMs() >= this.#importRetryAtMs;
    if (hidden.queuedKeys === 0 && !canGrow()) return false;
    try {
      if (hidden.queuedKeys === 0) hidden.scan(STEP_KEYS, (key) => this.reader.covers(key));
    } catch (error) {
      if (error !== OUT_OF_MEMORY) throw error;
      this.#importRetryAtMs = monotonicMs() + RETRY_MS;
    }
    const index = (key: string): boolean => {
      if (!canGrow()) return false;
      const isStored = this.#index(this.entries!, key);
      if (!isStored) this.#importRetryAtMs = monotonicMs() + RETRY_MS;
      return isStored;
    };
    const maxWork = this.reader.work + STEP_WORK;
    for (let i = 0; i < STEP_KEYS && hidden.queuedKeys > 0 && this.reader.work < maxWork; i++)
      hidden.takeKey(index);
    return true;
  }

  /** Does a bounded amount of work. It fails if memory is full, and the next step then tries the same again. */
  step(): "worked" | "idle" | "failed" {
    if (this.#purge(this.unready) || this.#recheck()) return "worked";
    if (!this.#hasKeysToIndex || monotonicMs() < (this.#retryAtMs ?? 0)) return "idle";
    try {
      if (!(this.#deferred.size > 0 ? this.#indexDeferred() : this.#scan())) return "failed";
    } catch (error) {
      if (error !== OUT_OF_MEMORY) throw error;
      return "failed";
    }
    this.#retryAtMs = undefined;
    this.attempts = 0;
    return "worked";
  }

  /** Call when no memory can be found for the index. */
  pause(): void {
    this.#retryAtMs = monotonicMs() + RETRY_MS;
    this.attempts = 0;
  }

  /** Makes the next step try again, because memory may have become free. */
  resume(): void {
    if (this.isOutOfMemory) this.#retryAtMs = 0;
  }

  #recheck(): boolean {
    const { nowMs } = this.parts.memory;
    const due = this.entries?.dueKeys(nowMs, STEP_KEYS) ?? [];
    const maxWork = this.reader.work + STEP_WORK;
    for (const key of due) if (this.reader.work < maxWork) this.#updateNow(key);
    if (due.length > 0) this.#recheckedAtMs = nowMs;
    return due.length > 0;
  }

  /** Returns false if out of memory. The next call then repeats the same keys. */
  #scan(): boolean {
    const entries = this.#allocate();
    const step = scanKeys(this.parts, this.unready.nextCursor(), STEP_KEYS, this.reader.database);
    const maxWork = this.reader.work + STEP_WORK;
    for (const key of step.names)
      if (this.reader.covers(key) && !this.#deferAfter(maxWork, key) && !this.#index(entries, key))
        return false;
    this.unready.advance(step);
    return true;
  }

  /** Defers the key if the work has reached `maxWork`. Returns false if the caller must index the key. */
  #deferAfter(maxWork: number, key: string): boolean {
    const hasRoom = this.#deferred.size < MAX_DEFERRED_KEYS && key.length <= MAX_DEFERRED_KEY_BYTES;
    if (this.reader.work < maxWork || !hasRoom) return false;
    this.#deferred.add(key);
    return true;
  }

  /** Indexes one key. Returns false if out of memory. */
  #indexDeferred(): boolean {
    const [key] = this.#deferred;
    return this.#index(this.entries!, key!) && this.#deferred.delete(key!);
  }

  /** Returns false if out of memory. The key then has no entry. */
  #index(entries: EngineIndex, key: string): boolean {
    const read = this.reader.read(key, entries.revisionOf(key));
    if (read.kind === "unchanged") return true;
    if (read.kind === "document") return entries.put(key, read.document, read.recheckAtMs);
    if (read.kind === "failed") {
      this.counters.recordFailure(read.field, { key, message: read.message });
      if (read.isOverLimit) this.#warnOfLimit(read.message);
    }
    // The key becomes a document if the hash field that excludes it expires.
    if ("recheckAtMs" in read && read.recheckAtMs !== 0) return entries.putExcluded(key, read.recheckAtMs);
    entries.remove(key);
    return read.kind !== "outOfMemory";
  }

  #warnOfLimit(message: string): void {
    if (monotonicMs() - this.#warnedAtMs < WARNING_INTERVAL_MS) return;
    this.#warnedAtMs = monotonicMs();
    const name = nameText(this.definition.name);
    this.parts.log.warn(`Searches of the index ${name} omit a key, which FT.INFO names: ${message}`);
  }
}
