// Collects the search indexes of a source. Every shard of a cluster reports its own copy, and the newest version wins.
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
import { changesOfRediSearch, fromStored } from "../../search/stored.ts";

/** The methods throw an OperatorError for unsupported data, unless it is skipped. */
export class SourceIndexes {
  /** One sentence for each index, alias or dictionary that was left out. */
  readonly skipped = new Set<string>();
  readonly #catalog = new Catalog();

  constructor(public skipsUnsupported: boolean) {}

  get definitions(): readonly IndexDefinition[] {
    return this.#catalog.definitions();
  }

  /** Adds an entry of a snapshot. */
  add(index: StoredIndex): void {
    this.#store(index, false);
  }

  /** Applies a control record of a replication stream. */
  apply(change: IndexChange): void {
    if (change.type === "store") this.add(change.index);
    else this.#catalog.forget(change.name, "replayed");
  }

  /** Applies a command of RediSearch's replication stream. Also throws RdbError. */
  applyRediSearch(command: readonly string[], codec: RdbCodec): void {
    const skip = (error: UnsupportedSearchError): void => this.unsupported(error);
    for (const change of changesOfRediSearch(command, this.#catalog, codec, skip)) {
      if (change.type === "store") this.#store(change.index, true);
      else this.apply(change);
    }
  }

  /** An index that has become unsupported is removed, because its earlier definition gives other results. */
  unsupported({ subject, reason, indexName }: UnsupportedSearchError): void {
    if (!this.skipsUnsupported)
      throw new OperatorError(`cannot copy ${subject}: ${reason}. Pass --skip-unsupported to leave it out.`);
    this.skipped.add(`The ${subject} is left out: ${reason}.`);
    if (indexName !== undefined) this.#catalog.forget(indexName, "replayed");
  }

  #store(index: StoredIndex, ignoresVersion: boolean): void {
    try {
      const entry = fromStored(index);
      if (ignoresVersion || supersedes(entry, this.#catalog.get(entry.name)))
        this.#catalog.put(entry, "replayed");
    } catch (error) {
      if (!(error instanceof UnsupportedSearchError)) throw error;
      this.unsupported(error);
    }
  }
}
