// Decides which keys of a source are copied or compared, and the target database of each key.
import { byteText } from "../base/byte-text.ts";
import { Glob } from "../base/glob.ts";
import { addCount, count } from "../base/numbers.ts";
import { OperatorError } from "../client/errors.ts";
import { keyText } from "../rdb/errors.ts";
import type { StoredIndex, UnsupportedSearchError } from "../rdb/indexes/stored-index.ts";
import { requireSupported } from "./completeness.ts";
import { indexId, type IndexName } from "./index-names.ts";
import { type KeySink, type PieceSink, type PiecesType, qualifiedName, type SourceKey } from "./model.ts";
import { type Omission, Omissions } from "./omissions.ts";
import { SourceIndexes } from "./source/indexes.ts";
import { isMarkerKey } from "./target/marker.ts";

export interface SelectionOptions {
  /** A glob-style pattern, as in SCAN. With a pattern, libraries and search indexes are left out. Default: all keys. */
  readonly match?: Uint8Array | undefined;
  /** Target databases by source database. Default: each key keeps its database. */
  readonly mappedDatabases?: ReadonlyMap<number, number>;
  readonly skippedDatabases?: ReadonlySet<number>;
  /** True to skip the keys, indexes and other data that cannot be copied. Default: such data stops the operation. */
  readonly skipsUnsupported?: boolean;
}

export class Selection {
  /** The pattern for keys. Undefined if every key matches. */
  readonly pattern: Uint8Array | undefined;
  readonly includesLibraries: boolean;
  readonly #glob: Glob | undefined;

  constructor(readonly options: SelectionOptions = {}) {
    const text = options.match === undefined ? "*" : byteText(options.match);
    this.includesLibraries = text === "*";
    // `**` selects all keys without the libraries. As a glob, it would not match the empty key.
    this.pattern = /^\*+$/.test(text) ? undefined : options.match;
    this.#glob = this.pattern && new Glob(this.pattern);
  }

  get includesAllKeys(): boolean {
    return this.#glob === undefined && !this.options.skippedDatabases?.size;
  }

  /** Equal for selections that were made with the same flags, but for `--skip-unsupported`, which a second run may add. */
  get fingerprint(): string {
    const { match = [], mappedDatabases = [], skippedDatabases = [] } = this.options;
    return JSON.stringify([[...match], [...mappedDatabases], [...skippedDatabases], this.includesLibraries]);
  }

  /** Returns undefined if the database is skipped. */
  targetDatabase(database: number): number | undefined {
    const { mappedDatabases, skippedDatabases } = this.options;
    return skippedDatabases?.has(database) ? undefined : (mappedDatabases?.get(database) ?? database);
  }

  /** An index travels with its database, if all keys of that database are selected. */
  includesIndexesOf(database: number): boolean {
    return this.includesLibraries && this.targetDatabase(database) !== undefined;
  }

  /** Returns an empty collection for the selected indexes. */
  createIndexes(): SourceIndexes {
    return new SourceIndexes(this.options.skipsUnsupported === true, (database) =>
      this.targetDatabase(database)!,
    );
  }

  /** Returns the selected ones of a source's indexes, with their target databases. */
  targetIndexes<Index extends IndexName>(indexes: readonly Index[]): Index[] {
    const selected = indexes.filter(({ database }) => this.includesIndexesOf(database));
    const mapped = Array.from(selected, (index) => ({
      ...index,
      database: this.targetDatabase(index.database)!,
    }));
    return [...new Map(mapped.map((index) => [indexId(index), index])).values()];
  }

  includes(database: number, key: Uint8Array): boolean {
    if (isMarkerKey(key)) return false;
    return this.targetDatabase(database) !== undefined && this.#glob?.matches(key) !== false;
  }

  /** Returns the line of a plan that names the mapped and skipped databases, if there are any. */
  databaseLines(): string[] {
    const { mappedDatabases = [], skippedDatabases = [] } = this.options;
    const parts = [
      ...Array.from(mappedDatabases, ([from, to]) => `${from} goes to ${to}`),
      ...Array.from(skippedDatabases, (database) => `${database} is skipped`),
    ];
    return parts.length === 0 ? [] : [`Databases: ${parts.join(", ")}.`];
  }

  /** Returns a warning if the pattern has selected nothing. */
  matchWarnings(selectedKeys: number): string[] {
    if (this.pattern === undefined || selectedKeys > 0) return [];
    return [`--match ${keyText(this.pattern)} selects no key. Check the pattern.`];
  }
}

/** The error for a key that exists in two databases that `--map-db` merges. */
export const collisionError = (key: Uint8Array, database: number, target: number): OperatorError =>
  new OperatorError(
    `key ${keyText(key)} exists in database ${database} and in another database that also goes to database ${target}, so one value would be lost. Leave out one of them with --skip-db, or map them to different databases.`,
  );

/** Limits the warnings about compaction rules. The omissions count all such rules. */
const MAX_NAMED_RULES = 10;

/** Passes the selected keys on, with their target databases. Never calls the next sink's `unsupported`. */
export class SelectingSink implements KeySink {
  /** The number of skipped keys, by the description of their unsupported type. */
  readonly skippedTypes = new Map<string, number>();
  /** True if the source has the marker key of an unfinished restore or import. */
  isUnfinished = false;
  /** The keys that `--match` or `--skip-db` has left out, unless the source has not even listed them. */
  unselectedKeys = 0;
  readonly omissions = new Omissions();
  /** Includes the gaps, and the losses that `--skip-unsupported` has accepted. */
  readonly warnings = new Set<string>();
  readonly gaps = new Set<string>();
  /** The search indexes stay here: a target can create them only when all shards have reported theirs. */
  readonly indexes: SourceIndexes;

  /** @param slotOf returns the slot of a key on the target. Without it, compaction rules are not checked. */
  constructor(
    private readonly selection: Selection,
    private readonly next: Omit<KeySink, "unsupported">,
    private readonly slotOf?: (database: number, key: Uint8Array) => number,
  ) {
    this.indexes = selection.createIndexes();
  }

  wants(key: SourceKey): boolean {
    if (this.selection.includes(key.database, key.key)) return this.next.wants(this.#mapped(key));
    if (isMarkerKey(key.key)) this.isUnfinished = true;
    else this.unselectedKeys++;
    return false;
  }

  library(code: Uint8Array): void {
    if (this.selection.includesLibraries) this.next.library(code);
    else this.omissions.add("unselectedLibraries", byteText(code));
  }

  index(index: StoredIndex): void {
    if (this.selection.includesIndexesOf(index.database)) this.indexes.add(index);
    else if (index.options.length > 0) this.omissions.add("unselectedIndexes", indexId(index));
  }

  unsupportedSearch(error: UnsupportedSearchError): void {
    if (this.selection.includesIndexesOf(0)) this.indexes.unsupported(error);
    else if (error.indexName !== undefined)
      this.omissions.add("unselectedIndexes", indexId({ database: 0, name: error.indexName }));
  }

  skipped(kind: Omission): void {
    this.omissions.add(kind);
  }

  warning(text: string): void {
    this.warnings.add(text);
  }

  gap(text: string): void {
    this.gaps.add(text);
    this.warning(text);
  }

  loss(text: string): void {
    requireSupported([text], this.selection.options.skipsUnsupported);
    this.warning(text);
  }

  rule(source: SourceKey, destination: Uint8Array): void {
    if (this.slotOf === undefined) return;
    const { database, key } = this.#mapped(source);
    const isSelected = this.selection.includes(source.database, destination);
    if (isSelected && this.slotOf(database, key) === this.slotOf(database, destination)) return;
    // A destination has only one rule.
    this.omissions.add("separatedRules", qualifiedName({ ...source, key: destination }));
    if (this.omissions.counts.separatedRules! > MAX_NAMED_RULES) return;
    const cause = isSelected
      ? "the keys are in different slots of the target. The series refuses samples until TS.DELETERULE removes the rule. To keep the rule, use one hash tag or a pinned database"
      : "its destination is not selected";
    this.loss(
      `The compaction rule from ${keyText(key)} to ${keyText(destination)} is lost, because ${cause}.`,
    );
  }

  string(key: SourceKey, value: Uint8Array): void {
    this.next.string(this.#mapped(key), value);
  }

  payload(key: SourceKey, blocks: readonly Uint8Array[]): void {
    this.next.payload(this.#mapped(key), blocks);
  }

  pieces(key: SourceKey, type: PiecesType): PieceSink {
    return this.next.pieces(this.#mapped(key), type);
  }

  unsupported({ key }: SourceKey, description: string, server = "slotmesh"): void {
    if (this.selection.options.skipsUnsupported !== true)
      throw new OperatorError(
        `key ${keyText(key)} is ${description}, which ${server} does not support. Pass --skip-unsupported to leave out such keys.`,
      );
    addCount(this.skippedTypes, description);
  }

  ready(): Promise<void> {
    return this.next.ready();
  }

  /** Returns one line for each unsupported type that was skipped. */
  skippedLines(): string[] {
    return Array.from(this.skippedTypes, ([type, keys]) => `Skipped ${count(keys, "key")}: ${type}.`);
  }

  #mapped(key: SourceKey): SourceKey {
    const database = this.selection.targetDatabase(key.database)!;
    return database === key.database ? key : { ...key, database };
  }
}
