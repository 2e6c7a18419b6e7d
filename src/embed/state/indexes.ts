// Chooses the catalog entries with which `reset` and `restore` replace the search indexes. The masters of a cluster
// exchange their entries, and a message with an old one may be in flight. So every name that any node knows gets a
// version that is newer than all: a definition, or else a tombstone.
import { nowMs } from "../../io/clock.ts";
import { randomHex } from "../../io/random.ts";
import { supersedes, type Version } from "../../catalog/catalog.ts";
import { Catalog, type CatalogEntry } from "../../search/catalog.ts";
import type { IndexDefinition } from "../../search/definition/model.ts";
import type { Node } from "../../server/node.ts";
import type { EmbeddedNode } from "../nodes/node.ts";

const ORIGIN_BYTES = 8;

/** Returns the newest definitions among the nodes. */
export function definitionsOf(nodes: readonly EmbeddedNode[]): readonly IndexDefinition[] {
  const merged = new Catalog();
  for (const entry of nodes.flatMap(({ catalog }) => catalog.entries()))
    if (supersedes(entry, merged.get(entry.name))) merged.put(entry, "replayed");
  return merged.definitions();
}

export class IndexReplacement {
  readonly #names: ReadonlySet<string>;
  readonly #version: Version;

  /** @param nodes all nodes of the handle, stopped ones too, before any of them changes */
  constructor(nodes: readonly EmbeddedNode[]) {
    const entries = nodes.flatMap(({ catalog }) => catalog.entries());
    this.#names = new Set(entries.map(({ name }) => name));
    const counter = entries.reduce((least, { version }) => Math.max(least, version.counter + 1), nowMs());
    this.#version = { counter, origin: randomHex(ORIGIN_BYTES) };
  }

  entriesFor({ cluster }: Node, definitions: readonly IndexDefinition[]): readonly CatalogEntry[] {
    const byName = new Map(definitions.map((definition) => [definition.name, definition]));
    const hasPeers = (cluster?.state.nodes.size ?? 1) > 1;
    const names = new Set([...byName.keys(), ...(hasPeers ? this.#names : [])]);
    return Array.from(names, (name) => ({ name, version: this.#version, definition: byName.get(name) }));
  }
}
