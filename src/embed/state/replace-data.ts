// Replaces the keys and function libraries of a master with those of a snapshot. The master loads the RDB entries
// directly, so no limit on commands applies. Its replicas and its AOF receive one transaction that has the same
// effect. Unlike a full sync, that keeps the replication history, and no replica ever replies with LOADING.
import { RequestSink } from "../../rdb/as-requests.ts";
import { codecOf, KeyspaceSink } from "../../rdb/keyspace-sink.ts";
import { RdbReader } from "../../rdb/reader.ts";
import type { RdbKey, RdbSink } from "../../rdb/sink.ts";
import { joinBytes } from "../../resp/copies.ts";
import type { Node } from "../../server/node.ts";
import { describeDataError, isDataError } from "../../server/persistence/load-errors.ts";
import type { SlotRange } from "../api.ts";
import { inDomain, replaceLibraries } from "../nodes/node-reset.ts";
import type { EmbeddedNode } from "../nodes/node.ts";
import type { Dataset } from "./dataset.ts";

/** Passes the master's part of the snapshot to a sink. */
type ReadKeys = (sink: RdbSink) => void;

/** Throws an Error if the keys do not fit in memory. The master then has no keys. */
export function replaceData(
  node: Node,
  dataset: Dataset,
  slots: readonly SlotRange[],
  libraries: readonly Uint8Array[],
): void {
  const { changes, frame } = node.layers.writes;
  const { databases, keyspace } = node.layers.persistence;
  const read: ReadKeys = (sink) => dataset.readInto(new RdbReader(sink, codecOf(keyspace.rdb), false), slots);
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
      changes.sinceSave += loadKeys(node, read) + 1;
      if (isPropagated && changes.isLogged) propagateKeys(node, read);
    } catch (error) {
      if (!isDataError(error)) throw error;
      failure = describeDataError(error);
      flush();
    }
    changes.endUnit();
    if (!isPropagated) databases.finishLoad();
  };
  inDomain(node, () => frame.run(replace));
  if (failure !== undefined) throw new Error(`the node on port ${node.port} is now empty: ${failure}`);
}

const isLive = ({ expireAtMs }: RdbKey, nowMs: number): boolean =>
  expireAtMs === undefined || expireAtMs >= nowMs;

/** Stores the keys that have not expired, and returns their number. */
function loadKeys({ layers, memory: { nowMs } }: Node, read: ReadKeys): number {
  const sink = new KeyspaceSink(layers.persistence.keyspace, {
    aux: () => {},
    shouldKeep: (key) => isLive(key, nowMs),
    keepsFromMs: nowMs,
  });
  read(sink);
  return sink.keys;
}

/** Logs the commands that create the keys that `loadKeys` has stored. */
function propagateKeys({ layers, memory: { nowMs } }: Node, read: ReadKeys): void {
  const { keyspace } = layers.persistence;
  const parser = new KeyspaceSink(keyspace, { aux: () => {}, shouldKeep: () => false });
  read(
    new RequestSink(parser, keyspace.rdb, (key, request) => {
      if (!isLive(key, nowMs)) return;
      const bytes =
        request instanceof Uint8Array ? request : joinBytes([request.head, ...request.blocks, request.tail]);
      layers.writes.changes.propagateEncoded(key.database, [bytes]);
    }),
  );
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
