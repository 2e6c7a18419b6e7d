// The index definitions of one node. A definition is the only part of an index that is stored and replicated.
import { EXPORTED_DATABASE } from "../../assembly/abi.ts";
import {
  type ChangeSource,
  type Entry,
  revisionOf,
  tieBreakerOf,
  VersionedCatalog,
} from "../catalog/catalog.ts";
import { stageOf } from "../engine/keyspace/staging.ts";
import type { IndexDefinition } from "./definition/model.ts";
import { noSuchIndex } from "./results/errors.ts";

export type CatalogEntry = Entry<IndexDefinition>;

/** The entries of each database. */
export type CatalogEntries = ReadonlyMap<number, readonly CatalogEntry[]>;

/** An entry that is not a tombstone. */
export type IndexEntry = CatalogEntry & { readonly definition: IndexDefinition };

const isIndex = (entry: CatalogEntry | undefined): entry is IndexEntry => entry?.definition !== undefined;

export class Catalog extends VersionedCatalog<IndexDefinition> {
  /** Built on demand. */
  #byAlias: Map<string, IndexEntry[]> | undefined;

  constructor() {
    super();
    this.onChange(() => (this.#byAlias = undefined));
  }

  /** Returns the index with this name, or else with this alias. */
  resolve(name: string): IndexEntry | undefined {
    const entry = this.get(name);
    return isIndex(entry) ? entry : this.indexesWithAlias(name)[0];
  }

  /** Like `resolve`, but throws the client's error if there is no such index. */
  definitionOf(name: string): IndexDefinition {
    const entry = this.resolve(name);
    if (entry === undefined) throw noSuchIndex(name);
    return entry.definition;
  }

  /**
   * Returns the indexes with an alias, the newest first. There are several during a switch, and if a single node has
   * brought the alias into a cluster. Such a node's indexes count as the oldest.
   */
  indexesWithAlias(alias: string): readonly IndexEntry[] {
    if (this.#byAlias === undefined) {
      const byAlias = (this.#byAlias = new Map<string, IndexEntry[]>());
      const indexes = this.entries().filter(isIndex);
      for (const entry of indexes.toSorted(
        (a, b) => b.version.counter - a.version.counter || (a.name < b.name ? -1 : 1),
      ))
        for (const each of entry.definition.aliases) byAlias.getOrInsert(each, []).push(entry);
    }
    return this.#byAlias.get(alias) ?? [];
  }

  /** Returns the entries that have one of the names, or have it as an alias. */
  entriesAbout(names: readonly string[]): CatalogEntry[] {
    return [...new Set(names.flatMap((name) => [this.get(name) ?? [], this.indexesWithAlias(name)].flat()))];
  }

  /** Returns the other entries that one command has revised together with this entry. */
  revisedWith({ name, version }: CatalogEntry): CatalogEntry[] {
    const tieBreaker = tieBreakerOf(version);
    if (tieBreaker === undefined) return [];
    return this.entries().filter((each) => each.name !== name && tieBreakerOf(each.version) === tieBreaker);
  }

  /**
   * Returns the entry that replaces the current one of the same index.
   * @param tieBreaker the same for all entries of one command
   */
  revised(definition: IndexDefinition, tieBreaker: string): IndexEntry {
    const { name } = definition;
    return { name, version: revisionOf(this.get(name)!.version, tieBreaker), definition };
  }
}

/** `entry` is undefined if the name is forgotten. `moved`: the change is one half of a move between two stages. */
type Listener = (
  database: number,
  name: string,
  entry: CatalogEntry | undefined,
  source: ChangeSource | "moved",
  previous: CatalogEntry | undefined,
) => void;

/**
 * One catalog per database. Only that of database 0 has tombstones, and is shared by the nodes of a cluster. The
 * definitions of a pinned database that is being imported are in the catalog of its importing database.
 */
export class Catalogs {
  readonly #catalogs = new Map<number, Catalog>();
  readonly #listeners: Listener[] = [];
  #isMoving = false;

  onChange(listener: Listener): void {
    this.#listeners.push(listener);
  }

  of(database: number): Catalog {
    const known = this.#catalogs.get(database);
    if (known !== undefined) return known;
    const catalog = new Catalog();
    catalog.onChange((name, entry, source, previous) => {
      for (const listener of this.#listeners)
        listener(database, name, entry, this.#isMoving ? "moved" : source, previous);
    });
    this.#catalogs.set(database, catalog);
    return catalog;
  }

  /** The databases that have entries, in ascending order. */
  get databases(): number[] {
    const used = [...this.#catalogs].filter(([, catalog]) => catalog.entries().length > 0);
    return used.map(([database]) => database).toSorted((a, b) => a - b);
  }

  count(database: number): number {
    return this.#catalogs.get(database)?.definitions().length ?? 0;
  }

  drop(database: number): void {
    this.#catalogs.get(database)?.replace([], "local");
  }

  /** Moves the definitions of a pinned database to another stage. An exported database keeps none. */
  move(from: number, to: number): void {
    this.of(to).replace([], "replayed");
    this.#isMoving = true;
    if (stageOf(to) !== EXPORTED_DATABASE) this.of(to).replace(this.of(from).entries(), "replayed");
    this.of(from).replace([], "replayed");
    this.#isMoving = false;
  }

  /** Makes the catalogs contain exactly these entries. */
  replace(entries: CatalogEntries, source: ChangeSource): void {
    for (const database of new Set([...this.databases, ...entries.keys()]))
      this.of(database).replace(entries.get(database) ?? [], source);
  }
}
