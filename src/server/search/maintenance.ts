// Keeps one index for each definition in the catalogs, and keeps it equal to its database. Modified keys are
// indexed at the end of the frame. All other changes make slots unready, which background steps then complete.
//
// Data takes precedence over indexes: nothing is indexed while a file loads, and an index is discarded when data
// from a master or a file needs its memory. The entries of imported keys (hidden-slots.ts) wait for the import's
// snapshot, and stop growing above `maxmemory`.
import { IMPORTING_DATABASE } from "../../../assembly/abi.ts";
import { slotRanges, slotsIn } from "../../base/slot-bitmap.ts";
import { isSameLineage } from "../../catalog/catalog.ts";
import type { Keys } from "../../engine/keys.ts";
import { importingDatabase } from "../../engine/keyspace/staging.ts";
import type { Memory } from "../../engine/memory.ts";
import type { EngineIndex } from "../../engine/search/index.ts";
import { monotonicMs } from "../../io/clock.ts";
import type { Log } from "../../io/serving/log.ts";
import type { CatalogEntry, Catalogs } from "../../search/catalog.ts";
import type { IndexDefinition } from "../../search/definition/model.ts";
import { hasSameEntries } from "../../search/definition/words.ts";
import type { Conditions } from "../base/conditions.ts";
import type { Cron } from "../base/cron.ts";
import type { Eviction } from "../writes/eviction.ts";
import type { KeyFeed } from "../writes/key-feed.ts";
import type { MemoryCeiling } from "../writes/memory-ceiling.ts";
import { LiveIndex } from "./live-index.ts";
import { ModifiedKeys } from "./modified-keys.ts";

/** Blocks that one step frees. */
const RELEASE_BUDGET = 1024;
/** The share of the reserve that data may take before an index is discarded. Indexes can take half themselves. */
const TOLERATED_OVERFLOW_SHARE = 5 / 8;
/** A count visits every unready slot, and each REPLCONF ACK asks for one. A large count is therefore reused. */
const LARGE_IMPORT_WORK = 256;
const RECOUNT_MS = 50;

interface MaintenanceParts {
  readonly catalogs: Catalogs;
  readonly conditions: Conditions;
  readonly cron: Cron;
  readonly eviction: Eviction;
  readonly feed: KeyFeed;
  readonly importStaging: { readonly isLoading: boolean };
  readonly keys: Keys;
  readonly log: Log;
  readonly memory: Memory;
  readonly memoryCeiling: MemoryCeiling;
  readonly userPatterns: () => Iterable<string>;
}

const keyOf = (database: number, name: string): string => `${database} ${name}`;

export class IndexMaintenance {
  /** True if the node has an index. Every frame reads this field. */
  isActive = false;
  /** The key prefixes of all indexes. */
  prefixes: readonly string[] = [];
  /** The hash fields of all indexes. */
  fields: readonly string[] = [];
  /** By `keyOf`. */
  readonly #indexes = new Map<string, LiveIndex>();
  readonly #modified: ModifiedKeys;
  /** The entries of dropped and discarded indexes. */
  readonly #retired: EngineIndex[] = [];
  #largeImport = { work: 0, untilMs: -Infinity };

  constructor(private readonly parts: MaintenanceParts) {
    this.#modified = new ModifiedKeys(parts.keys, this);
    parts.catalogs.onChange((database, name, entry, _source, previous) =>
      this.#setEntry(database, name, entry, previous),
    );
    parts.feed.add(this.#modified);
    parts.feed.importedKeyChanged.on((database, key) => this.#modified.changed(database, key));
    parts.memory.ceiling.giveWay = (isUrgent) => this.#giveWayToData(isUrgent);
  }

  get(name: string, database = 0): LiveIndex | undefined {
    return this.#indexes.get(keyOf(database, name));
  }

  all(): Iterable<LiveIndex> {
    return this.#indexes.values();
  }

  /** The memory of all indexes, without those that are being freed. */
  get usedBytes(): number {
    return [...this.all()].reduce((sum, { entries }) => sum + (entries?.stats().totalBytes ?? 0), 0);
  }

  /** Whether the indexes can answer for all live keys. Undefined without an index. */
  get buildState(): "built" | "building" | undefined {
    if (!this.isActive) return undefined;
    return [...this.all()].every(({ isStaged, unready }) => isStaged || unready.isEmpty)
      ? "built"
      : "building";
  }

  /**
   * Returns about the number of keys to index before the imported keys can be searched. An index that lacks memory
   * does not count. Returns undefined if no index counts.
   */
  countImportWork(): number | undefined {
    const { eviction, keys } = this.parts;
    if (!this.isActive || keys.pinned.countInStage(IMPORTING_DATABASE) === 0 || eviction.isOverLimit)
      return undefined;
    if (monotonicMs() < this.#largeImport.untilMs) return this.#largeImport.work;
    const counts = [...this.all()].flatMap((index) => index.countImportWork() ?? []);
    const work = counts.reduce((sum, count) => sum + count, 0);
    if (work >= LARGE_IMPORT_WORK) this.#largeImport = { work, untilMs: monotonicMs() + RECOUNT_MS };
    return counts.length === 0 ? undefined : work;
  }

  covers(database: number, key: string): boolean {
    for (const index of this.all()) if (index.database === database && index.reader.covers(key)) return true;
    return false;
  }

  /** An index keeps its entries when only its aliases or synonyms change. */
  #setEntry(database: number, name: string, entry?: CatalogEntry, previous?: CatalogEntry): void {
    if (entry?.definition === undefined) return this.#setDefinition(database, name, undefined);
    const { definition, version } = entry;
    const index = this.get(name, database);
    const isRevision = index !== undefined && isSameLineage(previous!.version, version);
    if (isRevision && hasSameEntries(index.definition, definition)) index.definition = definition;
    else this.#setDefinition(database, name, definition);
  }

  /** Applies SKIPINITIALSCAN. Call it in the same step that has stored the new definition. */
  skipScan(name: string, database = 0): void {
    const index = this.get(name, database)!;
    this.#takeUnreported(); // earlier changes must not start a scan
    this.#work(index, () => index.skipScan());
  }

  #setDefinition(database: number, name: string, definition: IndexDefinition | undefined): void {
    const { cron, feed } = this.parts;
    const key = keyOf(database, name);
    this.#indexes.get(key)?.reset();
    this.#indexes.delete(key);
    if (definition !== undefined) this.#indexes.set(key, this.#indexFor(database, definition));
    for (const index of this.all()) index.resume();
    this.isActive = this.#indexes.size > 0;
    this.prefixes = [...new Set([...this.all()].flatMap((index) => index.definition.prefixes))];
    const ofHashes = [...this.all()].filter((index) => index.definition.keyType === "HASH");
    this.fields = ofHashes.flatMap((index) =>
      index.definition.fields.map(({ identifier }) => identifier).concat(index.reader.rules.hashFields),
    );
    if (!this.isActive) this.#modified.take();
    feed.refresh();
    cron.wake();
  }

  /** An index that was built during an import keeps its entries when its database becomes live. */
  #indexFor(database: number, definition: IndexDefinition): LiveIndex {
    const { keys, log, memory, userPatterns } = this.parts;
    const stagedKey = keyOf(importingDatabase(database), definition.name);
    const staged = this.#indexes.get(stagedKey);
    if (staged?.definition === definition) {
      this.#indexes.delete(stagedKey);
      staged.reader.database = database;
      return staged;
    }
    const retire = (entries: EngineIndex): void => void this.#retired.push(entries);
    return new LiveIndex({ keys, log, memory, retire, userPatterns }, definition, database);
  }

  /** Applies the changes to the keys since the last call. Call it between commands. */
  update(): void {
    if (!this.isActive) return;
    this.#takeUnreported();
    if (this.#modified.isEmpty) return;
    for (const [database, { keys, slots }] of this.#modified.take()) {
      if (slots.size > 0) this.#invalidate([...slots], (each) => each === database);
      for (const index of this.all()) if (index.database === database) this.#updateKeys(index, keys);
    }
  }

  #updateKeys(index: LiveIndex, keys: Iterable<string>): void {
    const covered = [...keys].filter((key) => index.reader.covers(key));
    if (covered.length === 0) return;
    if (this.parts.conditions.isLoading) index.reset();
    else this.#work(index, () => index.update(covered));
  }

  #takeUnreported(): void {
    const marks = this.parts.keys.slots.takeUnreported();
    if (marks === undefined) return;
    const arrived = slotsIn(slotRanges(marks.arrived));
    for (const index of this.all()) index.reveal(arrived);
    this.#invalidate(slotsIn(slotRanges(marks.changed)), (database) => database === 0);
    const hasChanged = (database: number): boolean => (marks.otherDatabases & (1 << database)) !== 0;
    if ([...this.all()].some(({ database }) => hasChanged(database)))
      this.#invalidate(slotsIn(slotRanges(marks.changedElsewhere)), hasChanged);
  }

  #invalidate(slots: readonly number[], hasChanged: (database: number) => boolean): void {
    for (const index of this.all()) if (hasChanged(index.database)) index.invalidate(slots);
    this.parts.cron.wake();
  }

  /**
   * Does one step for the index. Returns false if it has no work, or cannot continue now. Call `update` first.
   * @param mayEvict false within a request, which may be part of a transaction
   */
  advance(index: LiveIndex, mayEvict: boolean): boolean {
    const { conditions, eviction, memoryCeiling } = this.parts;
    if (conditions.isLoading || index.isReady(undefined)) return false;
    const outcome = this.#work(index, () => index.step());
    // No client's write precedes background indexing, so nothing else evicts keys for it.
    if (outcome === "worked" && mayEvict) eviction.step();
    if (outcome !== "failed") return outcome === "worked";
    if (this.#release()) return true;
    if (memoryCeiling.makeRoom({ isMaster: false, isExecuting: !mayEvict }, true, index.attempts++))
      return true;
    index.pause();
    return false;
  }

  /** Indexing has the memory limit of a write that adds data. */
  #work<T>(index: LiveIndex, work: () => T): T {
    const startMs = monotonicMs();
    const result = this.parts.memory.ceiling.whileAdding(work);
    index.counters.indexingMs += monotonicMs() - startMs;
    return result;
  }

  /** The background task. Returns true if it has done work. */
  step(): boolean {
    let hasWorked = this.#release();
    this.update();
    for (const index of this.all()) {
      if (index.isStaged && this.parts.eviction.isOverLimit) continue;
      if (this.advance(index, !index.isStaged) || this.#advanceHidden(index)) hasWorked = true;
    }
    return hasWorked;
  }

  #advanceHidden(index: LiveIndex): boolean {
    const { conditions, eviction, importStaging } = this.parts;
    if (conditions.isLoading || !index.hasHiddenSlots) return false;
    if (importStaging.isLoading) return index.purge();
    return this.#work(index, () => index.stepHidden(!eviction.isOverLimit));
  }

  /** Frees some entries that no query needs. Returns false if there are none. */
  reclaim(): boolean {
    if (!this.isActive) return this.#release();
    this.#takeUnreported();
    if (this.#release()) return true;
    for (const index of this.all()) if (index.purge()) return true;
    return false;
  }

  #release(): boolean {
    const entries = this.#retired.at(-1);
    if (entries?.release(RELEASE_BUDGET) === true) this.#retired.pop();
    return entries !== undefined;
  }

  #giveWayToData(isUrgent: boolean): void {
    const { ceiling } = this.parts.memory;
    while (this.reclaim());
    for (const index of this.all()) {
      if (!isUrgent && -ceiling.headroomBytes <= ceiling.fixedReserveBytes * TOLERATED_OVERFLOW_SHARE) return;
      if (index.entries === undefined) continue;
      index.reset();
      index.pause();
      while (this.#release());
    }
  }

  /** Call after the clock was set back. Keys that had expired may be alive again. */
  onClockSetBack(): void {
    for (const index of this.all()) index.rescan();
  }
}
