// The value that `snapshot()` returns. The caller gets a frozen object without the contents, so that they cannot
// change, and the passwords among them are never printed.
import type { Snapshot } from "../api.ts";
import type { EmbeddedNode } from "../nodes/node.ts";
import { invalid } from "../validation/values.ts";
import { Dataset } from "./dataset.ts";
import { type Setup, setupOf } from "./setup.ts";
import type { EmbeddedShard, Topology } from "./topology.ts";
import { type Definitions, definitionsOf } from "./indexes.ts";

/** What a node has apart from its keys. */
export interface SavedNode {
  readonly setup: Setup;
  readonly libraries: readonly Uint8Array[];
}

export interface SavedKeyspace {
  readonly dataset: Dataset;
  readonly indexes: Definitions;
  /** The first master. It stands in for the nodes that the snapshot does not know. */
  readonly model: SavedNode;
}

export interface SavedState {
  readonly kind: Topology["name"];
  readonly keyspaces: readonly SavedKeyspace[];
  /** The nodes that were running. A snapshot does not keep them in memory. */
  readonly nodes: WeakMap<EmbeddedNode, SavedNode>;
  /** The setup with which the nodes had started. */
  readonly initialSetup: Setup;
}

const contents = new WeakMap<object, SavedState>();

/** Copies the state of all shards. Nothing runs meanwhile, because all nodes share this thread. */
export function takeSnapshot(
  kind: Topology["name"],
  shards: readonly EmbeddedShard[],
  initialSetup: Setup,
): Snapshot {
  const nodes = new WeakMap<EmbeddedNode, SavedNode>();
  for (const { master, replicas } of shards) {
    const { libraries } = master.code; // a replica's libraries may lag
    for (const node of [master, ...replicas]) nodes.set(node, { setup: setupOf(node.running), libraries });
  }
  const keyspaces = byKeyspace(shards).map((group) => ({
    dataset: new Dataset(group),
    indexes: definitionsOf(group.map(({ master }) => master)),
    model: nodes.get(group[0]!.master)!,
  }));
  const snapshot = Object.freeze({ type: "snapshot" as const });
  contents.set(snapshot, { kind, keyspaces, nodes, initialSetup });
  return snapshot;
}

/** Validates the argument of `restore`. */
export function readSnapshot(value: unknown): SavedState {
  const saved = contents.get(value as object);
  if (saved === undefined) throw invalid("snapshot", "the result of `await handle.snapshot()`", value);
  return saved;
}

/** Groups the shards. The index of a group is the number of its keyspace. */
export function byKeyspace(shards: readonly EmbeddedShard[]): readonly (readonly EmbeddedShard[])[] {
  const groups: EmbeddedShard[][] = [];
  for (const shard of shards) (groups[shard.keyspace] ??= []).push(shard);
  return groups;
}
