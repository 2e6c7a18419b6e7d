// The commands that create the keys of a snapshot, for replicas and the AOF. Deriving them costs several times as much
// as loading the keys, and a test suite restores the same snapshot after every test, so they are cached.
import { joinBytes } from "../../base/copies.ts";
import { RequestSink } from "../../rdb/as-requests.ts";
import { KeyspaceSink } from "../../rdb/keyspace-sink.ts";
import type { Node } from "../../server/node.ts";
import type { SlotRange } from "../api.ts";
import type { Dataset } from "./dataset.ts";

const MAX_PIECES_PER_BATCH = 1024;

/** Encoded commands for keys that have the same database and the same expiry time. */
interface Batch {
  readonly database: number;
  readonly expireAtMs: number | undefined;
  pieces: Uint8Array[];
}

/** An entry lives as long as both the snapshot and the master do. */
const cache = new WeakMap<Dataset, WeakMap<Node, { slots: string; batches: readonly Batch[] }>>();

/** Returns the commands for the keys of a master's slots. Throws OUT_OF_MEMORY. */
export function keyCommands(node: Node, dataset: Dataset, ranges: readonly SlotRange[]): readonly Batch[] {
  const byMaster = cache.getOrInsertComputed(dataset, () => new WeakMap());
  const slots = JSON.stringify(ranges);
  if (byMaster.get(node)?.slots !== slots)
    byMaster.set(node, { slots, batches: derive(node, dataset, ranges) });
  return byMaster.get(node)!.batches;
}

function derive(node: Node, dataset: Dataset, slots: readonly SlotRange[]): readonly Batch[] {
  const { keyspace } = node.layers.persistence;
  const batches: Batch[] = [];
  const parser = new KeyspaceSink(keyspace, { aux: () => {}, shouldKeep: () => false });
  const sink = new RequestSink(parser, keyspace.rdb, ({ database, expireAtMs }, request) => {
    const pieces =
      request instanceof Uint8Array ? [request] : [request.head, ...request.blocks, request.tail];
    const last = batches.at(-1);
    const isSameKind = last?.database === database && last.expireAtMs === expireAtMs;
    if (isSameKind && last.pieces.length < MAX_PIECES_PER_BATCH) last.pieces.push(...pieces);
    else batches.push({ database, expireAtMs, pieces });
  });
  dataset.readInto(sink, keyspace.rdb, slots);
  for (const batch of batches) if (batch.pieces.length > 1) batch.pieces = [joinBytes(batch.pieces)];
  return batches;
}
