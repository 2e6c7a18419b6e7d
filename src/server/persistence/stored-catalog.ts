// Saves, loads, logs and replays the definitions of the search indexes.
import { ALL_DATABASES, EXPORTED_DATABASE, IMPORTING_DATABASE } from "../../../assembly/abi.ts";
import { stageOf } from "../../engine/keyspace/staging.ts";
import { RdbError } from "../../rdb/errors.ts";
import { UNRELATED_SLOT } from "../../log/mutation-log.ts";
import { parseRediSearchRecord } from "../../rdb/indexes/redisearch-commands.ts";
import {
  databaseOfChange,
  formatIndexChange,
  type IndexChange,
  parseIndexChange,
  type StoredIndex,
} from "../../rdb/indexes/stored-index.ts";
import { codecOf, type IndexLoader, type KeyspaceParts } from "../../rdb/keyspace-sink.ts";
import type { CatalogEntry, Catalogs } from "../../search/catalog.ts";
import { addSynonyms, changesOfRediSearch, changeTo, fromStored, toStored } from "../../search/stored.ts";
import type { Changes } from "../writes/changes.ts";

export class StoredCatalog {
  /** Validates the definitions of an RDB without loading them. */
  readonly checker: IndexLoader = { add: (index) => void entryOf(index), commit: () => {} };

  constructor(
    private readonly catalogs: Catalogs,
    private readonly changes: Changes,
    private readonly keyspace: KeyspaceParts,
  ) {
    catalogs.onChange((database, name, entry, source, previous) => {
      if (database !== 0 && entry !== undefined) keyspace.onOtherDatabase?.();
      if (source !== "local") return;
      this.#log(
        entry === undefined ? { type: "remove", database, name } : changeTo(entry, previous, database),
      );
    });
  }

  /** The current entries, tombstones included. */
  get indexes(): readonly StoredIndex[] {
    return this.catalogs.databases.flatMap((database) => this.indexesOf(database));
  }

  indexesOf(database: number): readonly StoredIndex[] {
    return this.catalogs
      .of(database)
      .entries()
      .map((entry) => toStored(entry, database));
  }

  /** The entries take effect after the last key of the RDB, so each index is built once, from complete data. */
  createLoader(): IndexLoader {
    const entries: [database: number, CatalogEntry][] = [];
    return {
      add: (index) => void entries.push([index.database, entryOf(index)]),
      commit: () => {
        for (const [database, entry] of entries) this.catalogs.of(database).put(entry, "replayed");
      },
    };
  }

  /** Forgets all entries without a log record. */
  clear(): void {
    this.catalogs.replace(new Map(), "replayed");
  }

  /** Applies a control record of the master or the AOF, if it concerns an index. Throws RdbError. */
  replay(record: string): void {
    const change = parseIndexChange(record);
    if (change !== undefined) return this.apply(change);
    const command = parseRediSearchRecord(record);
    if (command === undefined) return;
    const codec = codecOf(this.keyspace.rdb);
    for (const each of changesOfRediSearch(command, this.catalogs.of(0), codec, refuse)) this.apply(each);
  }

  /** Applies a change that another node has made. Throws RdbError. */
  apply(change: IndexChange): void {
    const catalog = this.catalogs.of(checked(databaseOfChange(change)));
    if (change.type === "remove") catalog.forget(change.name, "replayed");
    else if (change.type === "addSynonyms") addSynonyms(catalog, change.index);
    else catalog.put(fromStored(change.index), "replayed");
    this.#log(change); // for the AOF of a replica
  }

  /** The export of a pinned database carries the record. Database 0's definitions spread through the cluster by themselves. */
  #log(change: IndexChange): void {
    const database = databaseOfChange(change);
    const slot = stageOf(database) === 0 ? this.keyspace.keys.pinned.slotOf(database) : undefined;
    this.changes.logControlWrite(formatIndexChange(change), slot ?? UNRELATED_SLOT);
  }
}

/** Throws RdbError unless the database can have indexes. */
function checked(database: number): number {
  if (database < ALL_DATABASES && database !== IMPORTING_DATABASE && stageOf(database) !== EXPORTED_DATABASE)
    return database;
  throw new RdbError(`a search index belongs to database ${database}, which slotmesh does not have`);
}

function entryOf(index: StoredIndex): CatalogEntry {
  checked(index.database);
  return fromStored(index);
}

function refuse(error: Error): never {
  throw error;
}
