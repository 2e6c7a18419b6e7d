// Converts the RDB encoding of a large value into commands that each add a part of it to the key.
import {
  RDB_TYPE_HASH,
  RDB_TYPE_LIST,
  RDB_TYPE_LIST_QUICKLIST,
  RDB_TYPE_LIST_QUICKLIST_2,
  RDB_TYPE_LIST_ZIPLIST,
  RDB_PAYLOAD_FOOTER,
  RDB_TYPE_SET,
  RDB_TYPE_ZSET,
  RDB_TYPE_ZSET_2,
  RDB_VERSION,
} from "../../../assembly/rdb/format.ts";
import { bytesOf } from "../../base/byte-text.ts";
import { joinBytes } from "../../base/copies.ts";
import { SMALL_VALUE_BYTES } from "../../rdb/collected-value.ts";
import { corruptValue } from "../../rdb/errors.ts";
import { LzfStream } from "../../rdb/lzf-stream.ts";
import type { RdbValue } from "../../rdb/sink.ts";
import { type Parse, type TextHead, ValueParser } from "../../rdb/value-parser.ts";
import { rdbLength } from "../../rdb/writer.ts";
import { encodeRequest } from "../../resp/encode.ts";
import type { KeySink, PieceSink, SourceKey, SplittableType } from "../model.ts";
import type { ValueEngine } from "./value-engine.ts";

/** The RDB types that store a sequence of elements. The other types, except streams, are a single string. */
export const SEQUENCE_TYPES: ReadonlyMap<number, SplittableType> = new Map([
  [RDB_TYPE_LIST, "list"],
  [RDB_TYPE_LIST_QUICKLIST, "list"],
  [RDB_TYPE_LIST_QUICKLIST_2, "list"],
  [RDB_TYPE_SET, "set"],
  [RDB_TYPE_ZSET, "zset"],
  [RDB_TYPE_ZSET_2, "zset"],
  [RDB_TYPE_HASH, "hash"],
]);

/** In RDB_TYPE_ZSET, these length bytes stand for a score without digits. */
const INFINITE_SCORES: ReadonlyMap<number, string> = new Map([
  [254, "inf"],
  [255, "-inf"],
]);
const NAN_SCORE = 253;

/** Parses the bytes of a string that follow its head. */
export function* stringPieces(
  input: ValueParser,
  key: SourceKey,
  { length, packedLength }: TextHead,
  sink: KeySink,
): Parse {
  const pieces = sink.pieces(key, "string");
  const append = (bytes: Uint8Array): void => pieces.add(encodeRequest(["APPEND", key.key, bytes]));
  if (packedLength === undefined) yield* input.stream(length, append);
  else {
    const lzf = new LzfStream(length, append);
    yield* input.stream(packedLength, (bytes) => lzf.feed(bytes));
    lzf.finish();
  }
  pieces.end();
}

/** @param type one of SEQUENCE_TYPES, or a hash with field expiries */
export function collectionPieces(engine: ValueEngine, key: SourceKey, type: number, sink: KeySink): RdbValue {
  // A collection without elements is not a key, so the value starts with its first command.
  let pieces: PieceSink | undefined;
  const add = (requests: Uint8Array): void =>
    (pieces ??= sink.pieces(key, SEQUENCE_TYPES.get(type) ?? "hash")).add(requests);
  const elements = elementsOf(engine, key.key, type, add);
  return {
    get needed(): number {
      return elements.needed;
    },
    feed(bytes) {
      const taken = elements.feed(bytes);
      if (elements.needed > 0) return taken;
      if (pieces === undefined) sink.skipped?.("emptyKeys");
      else pieces.end();
      return taken;
    },
    abandon: () => {},
  };
}

type Add = (requests: Uint8Array) => void;

function elementsOf(engine: ValueEngine, key: Uint8Array, type: number, add: Add): Omit<RdbValue, "abandon"> {
  if (type === RDB_TYPE_LIST_QUICKLIST) return new ValueParser((input) => ziplists(input, engine, key, add));
  if (type === RDB_TYPE_LIST || type === RDB_TYPE_ZSET)
    return new ValueParser((input) => legacyElements(input, engine, key, type, add));
  return engine.rdb.additions(key, type, add, () => {
    throw corruptValue(key);
  });
}

/** Parses a list of Redis 3.2 to 6.2. The engine converts each node as if the node were a whole list. */
function* ziplists(input: ValueParser, engine: ValueEngine, key: Uint8Array, add: Add): Parse {
  for (let left = yield* input.length(); left > 0; left--) {
    const node = yield* input.string(engine.codec);
    const encoded = joinBytes([Uint8Array.from(rdbLength(node.length)), node]);
    const payload = engine.convert(key, RDB_TYPE_LIST_ZIPLIST, [encoded], RDB_VERSION);
    if (payload !== undefined)
      elementsOf(engine, key, RDB_TYPE_LIST_QUICKLIST_2, add).feed(payload.subarray(1, -RDB_PAYLOAD_FOOTER));
  }
}

/** Parses a list before Redis 3.2, or a sorted set before Redis 4. */
function* legacyElements(
  input: ValueParser,
  engine: ValueEngine,
  key: Uint8Array,
  type: number,
  add: Add,
): Parse {
  let batch: Uint8Array[] = [];
  let batchBytes = 0;
  for (let left = yield* input.length(); left > 0; left--) {
    const element = yield* input.string(engine.codec);
    if (type === RDB_TYPE_ZSET) batch.push(yield* textScore(input, key));
    batch.push(element);
    batchBytes += element.length;
    if (left > 1 && batchBytes + batch.length < SMALL_VALUE_BYTES) continue;
    add(encodeRequest([type === RDB_TYPE_ZSET ? "ZADD" : "RPUSH", key, ...batch]));
    batch = [];
    batchBytes = 0;
  }
}

function* textScore(input: ValueParser, key: Uint8Array): Parse<Uint8Array> {
  const length = yield* input.byte();
  if (length === NAN_SCORE) throw corruptValue(key);
  const infinity = INFINITE_SCORES.get(length);
  return infinity === undefined ? (yield* input.bytes(length)).slice() : bytesOf(infinity);
}
