// Saves, loads, logs and replays the definitions of the search indexes.
import { UNRELATED_SLOT } from "../../log/mutation-log.ts";
import { parseRediSearchRecord } from "../../rdb/indexes/redisearch-commands.ts";
import {
  formatIndexChange,
  type IndexChange,
  parseIndexChange,
  type StoredIndex,
} from "../../rdb/indexes/stored-index.ts";
import type { IndexLoader } from "../../rdb/keyspace-sink.ts";
import type { RdbCodec } from "../../rdb/sink.ts";
import type { Catalog, CatalogEntry } from "../../search/catalog.ts";
import { changesOfRediSearch, fromStored, toStored } from "../../search/stored.ts";
import type { Changes } from "../writes/changes.ts";

export class StoredCatalog {
  /** Validates the definitions of an RDB without loading them. */
  readonly checker: IndexLoader = { add: (index) => void fromStored(index), commit: () => {} };

  constructor(
    private readonly catalog: Catalog,
    private readonly changes: Changes,
    private readonly codec: RdbCodec,
  ) {
    catalog.onChange((name, entry, source) => {
      if (source === "replayed") return;
      this.#log(
        entry === undefined
          ? { type: "remove", database: 0, name }
          : { type: "store", index: toStored(entry, 0) },
      );
    });
  }

  /** The current entries, tombstones included. */
  get indexes(): readonly StoredIndex[] {
    return this.catalog.entries().map((entry) => toStored(entry, 0));
  }

  /** The entries take effect after the last key of the RDB, so each index is built once, from complete data. */
  createLoader(): IndexLoader {
    const entries: CatalogEntry[] = [];
    return {
      add: (index) => void entries.push(fromStored(index)),
      commit: () => {
        for (const entry of entries) this.catalog.put(entry, "replayed");
      },
    };
  }

  /** Forgets all entries without a log record. */
  clear(): void {
    this.catalog.replace([], "replayed");
  }

  /** Applies a control record of the master or the AOF, if it concerns an index. Throws RdbError. */
  replay(record: string): void {
    const change = parseIndexChange(record);
    if (change !== undefined) return this.#apply(change);
    const command = parseRediSearchRecord(record);
    if (command === undefined) return;
    for (const each of changesOfRediSearch(command, this.catalog, this.codec, refuse)) this.#apply(each);
  }

  #apply(change: IndexChange): void {
    if (change.type === "remove") this.catalog.forget(change.name, "replayed");
    else this.catalog.put(fromStored(change.index), "replayed");
    this.#log(change); // for the AOF of a replica
  }

  /** A slot migration does not carry the record: definitions spread through the cluster by themselves. */
  #log(change: IndexChange): void {
    this.changes.logControlWrite(formatIndexChange(change), UNRELATED_SLOT);
  }
}

function refuse(error: Error): never {
  throw error;
}
