// Replaces the keys, function libraries and search indexes of a master with those of a snapshot. The master loads
// the RDB entries directly, so no limit on commands applies. Its replicas and its AOF receive one transaction that has the same
// effect. Unlike a full sync, that keeps the replication history, and no replica ever replies with LOADING.
import { KeyspaceSink } from "../../rdb/keyspace-sink.ts";
import type { RdbKey } from "../../rdb/sink.ts";
import type { Node } from "../../server/node.ts";
import { describeDataError, isDataError } from "../../server/persistence/load-errors.ts";
import type { SlotRange } from "../api.ts";
import { inDomain, replaceLibraries } from "../nodes/node-reset.ts";
import type { EmbeddedNode } from "../nodes/node.ts";
import type { Dataset } from "./dataset.ts";
import { keyCommands } from "./key-commands.ts";
import type { CatalogEntries } from "../../search/catalog.ts";

/** Returns an error message if the keys do not fit in memory. The master then has no keys. */
export function replaceData(
  node: Node,
  dataset: Dataset,
  slots: readonly SlotRange[],
  libraries: readonly Uint8Array[],
  indexes: CatalogEntries,
): string | undefined {
  const { changes, frame } = node.layers.writes;
  const { databases } = node.layers.persistence;
  // Replicas and the AOF loader do not recognize a renamed command. They get a full sync and a new base instead.
  const isPropagated = node.config.renames.length === 0;
  let failure: string | undefined;
  const flush = (): void => {
    databases.flush();
    if (isPropagated) changes.propagate(0, ["FLUSHALL"]);
  };
  const replace = (): void => {
    if (!isPropagated) {
      databases.discard(true);
      node.replication.onDataDiscarded();
    }
    node.layers.execution.transactions.beforeReplace();
    changes.beginUnit();
    flush(); // also marks the keys of blocked clients as ready, and the frame serves them when it ends
    replaceLibraries(node, libraries, isPropagated);
    try {
      changes.sinceSave += loadKeys(node, dataset, slots) + 1;
      if (isPropagated && changes.isLogged) propagateKeys(node, dataset, slots);
    } catch (error) {
      if (!isDataError(error)) throw error;
      failure = `the master on port ${node.port} is now empty: ${describeDataError(error)}`;
      flush();
    }
    node.layers.base.catalogs.replace(indexes, isPropagated ? "local" : "replayed");
    changes.endUnit();
    if (!isPropagated) databases.finishLoad();
  };
  inDomain(node, () => frame.run(replace));
  return failure;
}

const isLive = ({ expireAtMs }: Pick<RdbKey, "expireAtMs">, nowMs: number): boolean =>
  expireAtMs === undefined || expireAtMs >= nowMs;

/** Stores the keys that have not expired, and returns their number. */
function loadKeys(
  { layers, memory: { nowMs } }: Node,
  dataset: Dataset,
  slots: readonly SlotRange[],
): number {
  const { keyspace } = layers.persistence;
  const sink = new KeyspaceSink(keyspace, {
    aux: () => {},
    shouldKeep: (key) => isLive(key, nowMs),
    keepsFromMs: nowMs,
  });
  dataset.readInto(sink, keyspace.rdb, slots);
  return sink.keys;
}

/** Logs the commands that create the keys that `loadKeys` has stored. */
function propagateKeys(node: Node, dataset: Dataset, slots: readonly SlotRange[]): void {
  for (const batch of keyCommands(node, dataset, slots))
    if (isLive(batch, node.memory.nowMs))
      node.layers.writes.changes.propagateEncoded(batch.database, batch.pieces);
}

/** Brings the files that a restart loads up to date. Throws an Error if one cannot be written. */
export function persistData({ running: node, files, port }: EmbeddedNode): void {
  const { aof, persistence } = node;
  let isSaved = true;
  inDomain(node, () => {
    isSaved = aof.finish();
    if (persistence.path === "" || !(persistence.hasSavePoints || files.hasUnmaintainedSnapshot)) return;
    persistence.abandonSave();
    isSaved = persistence.save(false) && isSaved;
  });
  if (!isSaved) throw new Error(`the snapshot was restored, but port ${port} could not save it: see its log`);
}
