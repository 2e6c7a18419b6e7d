// Collects the search indexes of a source. Every shard of a cluster reports its own copy of database 0's indexes, and
// the newest version wins.
import { OperatorError } from "../../client/errors.ts";
import {
  type IndexChange,
  type StoredIndex,
  UnsupportedSearchError,
} from "../../rdb/indexes/stored-index.ts";
import type { RdbCodec } from "../../rdb/sink.ts";
import { supersedes } from "../../catalog/catalog.ts";
import { Catalog } from "../../search/catalog.ts";
import type { IndexDefinition } from "../../search/definition/model.ts";
import { synonymsMissingFrom } from "../../search/definition/synonyms.ts";
import { creationWords, definitionWords } from "../../search/definition/words.ts";
import { addSynonyms, changesOfRediSearch, fromStored } from "../../search/stored.ts";
import { indexId, type IndexName, namesText } from "../index-names.ts";

/** An index in its target database. */
export interface CopiedIndex extends IndexName {
  readonly definition: IndexDefinition;
}

/** A copy covers all copied keys. target/indexes.ts explains why it is never TEMPORARY. */
const copyOf = ({ definition }: CopiedIndex): IndexDefinition => ({
  ...definition,
  idleSeconds: undefined,
  skipsInitialScan: false,
});

/** Returns the arguments of the FT.CREATE that copies an index. */
export const copiedWords = (index: CopiedIndex): string[] => creationWords(copyOf(index));

/** Returns the arguments of each FT.SYNUPDATE that a copy needs. @param before the definition that was copied last */
export const synonymUpdates = ({ name, definition }: CopiedIndex, before?: IndexDefinition): string[][] =>
  synonymsMissingFrom(before?.synonyms, definition.synonyms).map(([id, words]) => [name, id].concat(words));

/** Equal for two indexes whose copies are equal, with their aliases and synonyms. */
export const copiedText = (index: CopiedIndex): string => JSON.stringify(definitionWords(copyOf(index)));

/** For an index on a master that has lost its pinned database by force. The owner's index of that name supersedes the result. */
export const asStranded = (index: StoredIndex): StoredIndex => ({
  ...index,
  version: { ...index.version, counter: 0 },
});

/** The methods take the source's database numbers. They throw an OperatorError for unsupported data, unless it is skipped. */
export class SourceIndexes {
  /** One sentence for each index or dictionary that was left out. */
  readonly skipped = new Set<string>();
  readonly #catalogs = new Map<number, Catalog>();

  constructor(
    readonly skipsUnsupported: boolean,
    private readonly targetDatabase = (database: number): number => database,
  ) {}

  /** Returns the indexes to create. If merged databases define one name differently, the lower database wins. */
  copied(): CopiedIndex[] {
    const indexes = new Map<string, CopiedIndex>();
    for (const [database, catalog] of [...this.#catalogs].toSorted(([a], [b]) => a - b))
      for (const stored of catalog.definitions()) {
        const { name } = stored;
        // Several indexes can have one alias: see `indexesWithAlias`.
        const aliases = stored.aliases.filter((alias) => catalog.resolve(alias)!.name === name);
        const index = { database: this.targetDatabase(database), name, definition: { ...stored, aliases } };
        const other = indexes.get(indexId(index));
        if (other === undefined) indexes.set(indexId(index), index);
        else if (copiedText(other) !== copiedText(index)) {
          const reason = `another database that also goes to database ${index.database} defines that name differently`;
          this.#leaveOut(namesText({ ...index, database }), reason);
        }
      }
    return [...indexes.values()];
  }

  /** Adds an entry of a snapshot. */
  add(index: StoredIndex): void {
    this.#store(index, false);
  }

  /** Replaces all entries. */
  replace(indexes: readonly StoredIndex[]): void {
    this.#catalogs.clear();
    for (const index of indexes) this.add(index);
  }

  /** Applies a control record of a replication stream. */
  apply(change: IndexChange): void {
    if (change.type === "store") this.add(change.index);
    else if (change.type === "addSynonyms") addSynonyms(this.#catalogOf(change.index.database), change.index);
    else this.#catalogOf(change.database).forget(change.name, "replayed");
  }

  /** Applies a command of RediSearch's replication stream. Also throws RdbError. */
  applyRediSearch(command: readonly string[], codec: RdbCodec): void {
    const skip = (error: UnsupportedSearchError): void => this.unsupported(error);
    for (const change of changesOfRediSearch(command, this.#catalogOf(0), codec, skip)) {
      if (change.type === "store") this.#store(change.index, true);
      else this.apply(change);
    }
  }

  /** An index that has become unsupported is removed, because its earlier definition gives other results. */
  unsupported({ subject, reason, indexName }: UnsupportedSearchError, database = 0): void {
    this.#leaveOut(subject, reason);
    if (indexName !== undefined) this.#catalogOf(database).forget(indexName, "replayed");
  }

  #leaveOut(subject: string, reason: string): void {
    if (!this.skipsUnsupported)
      throw new OperatorError(`cannot copy ${subject}: ${reason}. Pass --skip-unsupported to leave it out.`);
    this.skipped.add(`The ${subject} is left out: ${reason}.`);
  }

  #catalogOf(database: number): Catalog {
    if (!this.#catalogs.has(database)) this.#catalogs.set(database, new Catalog());
    return this.#catalogs.get(database)!;
  }

  #store(index: StoredIndex, ignoresVersion: boolean): void {
    const catalog = this.#catalogOf(index.database);
    try {
      const entry = fromStored(index);
      if (ignoresVersion || supersedes(entry, catalog.get(entry.name))) catalog.put(entry, "replayed");
    } catch (error) {
      if (!(error instanceof UnsupportedSearchError)) throw error;
      this.unsupported(error, index.database);
    }
  }
}
