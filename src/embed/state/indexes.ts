// Chooses the catalog entries with which `reset` and `restore` replace the search indexes. The masters of a cluster
// exchange their entries, and a message with an old one may be in flight. So every name that any node knows gets a
// version that is newer than all: a definition, or else a tombstone. The indexes of a pinned database go only to its shard.
import { DATABASE_COUNT } from "../../../assembly/abi.ts";
import { nowMs } from "../../io/clock.ts";
import { randomHex } from "../../io/random.ts";
import { supersedes, type Version } from "../../catalog/catalog.ts";
import { Catalog, type CatalogEntries, type CatalogEntry } from "../../search/catalog.ts";
import type { IndexDefinition } from "../../search/definition/model.ts";
import type { Node } from "../../server/node.ts";
import type { EmbeddedNode } from "../nodes/node.ts";

const ORIGIN_BYTES = 8;

/** The definitions of each database that has an index. */
export type Definitions = ReadonlyMap<number, readonly IndexDefinition[]>;

/** Returns the newest definitions of database 0 among the nodes, and those of each other database on its master. */
export function definitionsOf(nodes: readonly EmbeddedNode[]): Definitions {
  const merged = new Catalog();
  for (const entry of sharedEntriesOf(nodes))
    if (supersedes(entry, merged.get(entry.name))) merged.put(entry, "replayed");
  const definitions = new Map([[0, merged.definitions()]]);
  // A replica or a stopped node may have an index that was dropped since, and no tombstone records that.
  const rankOf = (node: EmbeddedNode): number =>
    Number(node.isRunning && !node.running.layers.base.role.isReplica) + Number(node.isRunning);
  const ranked = nodes.toSorted((a, b) => rankOf(b) - rankOf(a));
  for (let database = 1; database < DATABASE_COUNT; database++) {
    const own = ranked
      .find((node) => hasDatabase(node.latest, database))
      ?.latest.layers.base.catalogs.of(database)
      .definitions();
    if (own !== undefined && own.length > 0) definitions.set(database, own);
  }
  return definitions;
}

const sharedEntriesOf = (nodes: readonly EmbeddedNode[]): readonly CatalogEntry[] =>
  nodes.flatMap(({ latest }) => latest.layers.base.catalog.entries());

/** True if the node has the keys of a database other than 0. */
function hasDatabase({ cluster, keys, layers }: Node, database: number): boolean {
  const slot = keys.pinned.slotOf(database);
  if (slot === undefined || cluster === undefined) return layers.base.databaseScope.hasAll;
  const { state } = cluster;
  return state.slots.owner(slot) === state.shardMasterOf(state.myself);
}

export class IndexReplacement {
  readonly #names: ReadonlySet<string>;
  readonly #version: Version;

  /** @param nodes all nodes of the handle, stopped ones too, before any of them changes */
  constructor(nodes: readonly EmbeddedNode[]) {
    const entries = sharedEntriesOf(nodes);
    this.#names = new Set(entries.map(({ name }) => name));
    const counter = entries.reduce((least, { version }) => Math.max(least, version.counter + 1), nowMs());
    this.#version = { counter, origin: randomHex(ORIGIN_BYTES) };
  }

  entriesFor(node: Node, definitions: Definitions): CatalogEntries {
    const hasPeers = (node.cluster?.state.nodes.size ?? 1) > 1;
    const entries = new Map([[0, this.#entries(definitions.get(0) ?? [], hasPeers ? this.#names : [])]]);
    for (const [database, own] of definitions)
      if (database !== 0 && hasDatabase(node, database)) entries.set(database, this.#entries(own, []));
    return entries;
  }

  #entries(definitions: readonly IndexDefinition[], knownNames: Iterable<string>): readonly CatalogEntry[] {
    const byName = new Map(definitions.map((definition) => [definition.name, definition]));
    const names = new Set([...byName.keys(), ...knownNames]);
    return Array.from(names, (name) => ({ name, version: this.#version, definition: byName.get(name) }));
  }
}
