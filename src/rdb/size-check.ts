// Detects an RDB that cannot fit in memory while it is only being validated, so that a replica keeps its data.
// The `used-mem` field is no guide, because Redis can need several times as much memory for the same keys.
import {
  RDB_TYPE_LIST_QUICKLIST,
  RDB_TYPE_LIST_QUICKLIST_2,
  RDB_TYPE_MODULE,
} from "../../assembly/rdb/format.ts";
import { OUT_OF_MEMORY } from "../resp/errors.ts";
import type { KeyspaceSink } from "./keyspace-sink.ts";
import type { RdbSink, RdbValue } from "./sink.ts";

/** A shorter string may be stored as an integer. */
const MIN_TEXT_BYTES = 21;
/** A collection of numbers can take less memory than its RDB encoding, but not less than this share. */
const MIN_COLLECTION_SHARE = 1 / 3;
/** Lists are compressed in memory, and an extended kind may be, so their size in the RDB sets no bound. */
const UNBOUNDED_TYPES: ReadonlySet<number> = new Set([
  RDB_TYPE_LIST_QUICKLIST,
  RDB_TYPE_LIST_QUICKLIST_2,
  RDB_TYPE_MODULE,
]);

/** Wraps a sink. Throws OUT_OF_MEMORY once a lower bound on the size of the keys exceeds `limitBytes`. */
export function withSizeCheck(sink: KeyspaceSink, limitBytes: number): RdbSink {
  let totalBytes = 0;
  const add = (bytes: number): void => {
    if ((totalBytes += bytes) > limitBytes) throw OUT_OF_MEMORY;
  };
  const counted = (value: RdbValue): RdbValue => ({
    feed(bytes) {
      const taken = value.feed(bytes);
      add(taken * MIN_COLLECTION_SHARE);
      return taken;
    },
    get needed() {
      return value.needed;
    },
    abandon: () => value.abandon(),
  });
  return {
    aux: (name, value) => sink.aux(name, value),
    library: (code) => sink.library(code),
    index: (index) => sink.index(index),
    piece: (bytes) => sink.piece(bytes),
    string(keyInfo, value) {
      add(keyInfo.key.length + (value.length < MIN_TEXT_BYTES ? 0 : value.length));
      sink.string(keyInfo, value);
    },
    text(keyInfo, length) {
      add(keyInfo.key.length + length);
      return sink.text(keyInfo, length);
    },
    collection(keyInfo, type) {
      add(keyInfo.key.length);
      const value = sink.collection(keyInfo, type);
      return UNBOUNDED_TYPES.has(type) ? value : counted(value);
    },
  };
}
