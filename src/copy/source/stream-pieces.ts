// Converts a large stream into commands, so that its size affects neither memory usage nor the size of a request.
//
// No command can recreate a consumer group exactly: XCLAIM ignores the pending IDs of deleted entries. The first
// command therefore restores the stream's skeleton, which has the groups and no entries. XADD and XSETID follow.
// An RDB has the groups after the entries, so that order is possible only for a source that is read twice:
//
//   | node count | per node: first ID, listpack | length | last ID | first ID | greatest deleted ID | entries added | groups |
import { RDB_NODE_PACKED, RDB_TYPE_LIST_QUICKLIST_2 } from "../../../assembly/rdb/format.ts";
import { byteText } from "../../base/byte-text.ts";
import { joinBytes } from "../../base/copies.ts";
import { corruptValue } from "../../rdb/errors.ts";
import type { RdbValue } from "../../rdb/sink.ts";
import { type Parse, ValueParser } from "../../rdb/value-parser.ts";
import { rdbLength } from "../../rdb/writer.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { type KeySink, qualifiedName, type SourceKey } from "../model.ts";
import { CommandCursor } from "../resp-cursor.ts";
import { longLength } from "./plain/model.ts";
import type { ValueEngine } from "./value-engine.ts";

// The flags of an entry in a node.
const DELETED = 1;
const SAME_FIELDS = 2;

type StreamId = readonly [ms: bigint, sequence: bigint];

const idText = ([ms, sequence]: StreamId): string => `${ms}-${sequence}`;
const isAfter = (a: StreamId, b: StreamId): boolean => (a[0] === b[0] ? a[1] > b[1] : a[0] > b[0]);

/** Remembers the skeletons of the large streams from the first read of a source, for its later reads. */
export class StreamSplitter {
  /** While true, the skeleton is the last piece, so a sink can measure or compare the pieces but not execute them. */
  isFirstRead = true;
  readonly #skeletons = new Map<string, Uint8Array>();

  /** @param thresholdBytes a stream whose RDB encoding is longer is split. Default: 16 MiB. */
  constructor(readonly thresholdBytes = 2 ** 24) {}

  /** True if the first read has split this stream. */
  has(key: SourceKey): boolean {
    return !this.isFirstRead && this.#skeletons.size > 0 && this.#skeletons.has(qualifiedName(key));
  }

  /**
   * @param type a stream type of Redis 7.0 or later
   * @param toPayload converts a value of that type into a DUMP payload for the target
   */
  open(
    engine: ValueEngine,
    key: SourceKey,
    type: number,
    sink: KeySink,
    toPayload: (value: Uint8Array) => readonly Uint8Array[],
  ): RdbValue {
    const pieces = sink.pieces(key, "stream");
    const addSkeleton = (): void =>
      pieces.add(encodeRequest(["RESTORE", key.key, 0, this.#skeletons.get(qualifiedName(key))!]));
    if (!this.isFirstRead) addSkeleton();
    const skeleton: Uint8Array[] = [];
    const parser = new ValueParser((input) =>
      parseStream(input, engine, key.key, (requests) => pieces.add(requests), skeleton),
    );
    // The engine validates each part before the parser sees it, and finds the end of the groups.
    const checked = engine.open(key.key, type, false);
    const end = (): void => {
      checked.abandon();
      if (this.isFirstRead) {
        this.#skeletons.set(qualifiedName(key), joinBytes(toPayload(joinBytes(skeleton))));
        addSkeleton();
      }
      pieces.end();
    };
    return {
      get needed(): number {
        return checked.needed;
      },
      feed(bytes) {
        const taken = checked.feed(bytes);
        parser.feed(bytes.subarray(0, taken));
        if (checked.needed === 0) end();
        return taken;
      },
      abandon: () => checked.abandon(),
    };
  }
}

/** Passes XADD and XSETID commands to `add`, and appends the stream without its entries to `skeleton`. */
function* parseStream(
  input: ValueParser,
  engine: ValueEngine,
  key: Uint8Array,
  add: (requests: Uint8Array) => void,
  skeleton: Uint8Array[],
): Parse {
  for (let left = yield* input.length(); left > 0; left--) {
    const id = new DataView((yield* input.string(engine.codec)).buffer);
    const elements = listpackElements(engine, key, yield* input.string(engine.codec));
    add(joinBytes(entryRequests(key, [id.getBigUint64(0), id.getBigUint64(8)], elements)));
  }
  yield* input.length();
  const lastId = yield* streamId(input);
  yield* streamId(input); // the first XADD sets the first ID
  const deletedId = yield* streamId(input);
  const added = yield* input.longLength();
  // Redis 7.0 can lower the last ID below the greatest deleted ID, but no server accepts both in one command.
  const deleted = idText(isAfter(deletedId, lastId) ? lastId : deletedId);
  add(encodeRequest(["XSETID", key, idText(lastId), "ENTRIESADDED", `${added}`, "MAXDELETEDID", deleted]));
  // The node count, the length and the three IDs are 0. Servers check the groups' counters against `added`.
  skeleton.push(new Uint8Array(8), longLength(added));
  yield* input.stream(Infinity, (bytes) => skeleton.push(bytes.slice()));
}

function* streamId(input: ValueParser): Parse<StreamId> {
  return [yield* input.longLength(), yield* input.longLength()];
}

/** Returns a cursor before the first element. The engine converts the listpack as if it were a list's only node. */
function listpackElements(engine: ValueEngine, key: Uint8Array, listpack: Uint8Array): CommandCursor {
  let cursor: CommandCursor | undefined;
  const list = joinBytes([Uint8Array.of(1, RDB_NODE_PACKED, ...rdbLength(listpack.length)), listpack]);
  const onRequest = (request: Uint8Array): void => void (cursor = new CommandCursor(request));
  const refuse = (): never => {
    throw corruptValue(key);
  };
  engine.rdb.additions(key, RDB_TYPE_LIST_QUICKLIST_2, onRequest, refuse).feed(list);
  cursor!.nextCommand();
  cursor!.nextArgument(); // the key
  return cursor!;
}

/**
 * Returns an XADD for each entry of a node that is not deleted. The node's elements are:
 *
 *   | live count | deleted count | field count | fields | 0 | entries |
 *   entry: | flags | ID minus the node's first ID | values, or a count with fields and values | element count |
 */
function entryRequests(key: Uint8Array, [ms, sequence]: StreamId, elements: CommandCursor): Uint8Array[] {
  const next = (): Uint8Array => (elements.nextArgument(), elements.bulk());
  const nextNumber = (): number => Number(byteText(next()));
  const plusNext = (base: bigint): bigint => BigInt.asUintN(64, base + BigInt(byteText(next())));
  const requests: Uint8Array[] = [];
  next();
  next();
  const fields = Array.from({ length: nextNumber() }, next);
  for (next(); elements.argumentsLeft > 0; next()) {
    const flags = nextNumber();
    const parts = ["XADD", key, idText([plusNext(ms), plusNext(sequence)])];
    if (flags & SAME_FIELDS) for (const field of fields) parts.push(field, next());
    else for (let left = nextNumber(); left > 0; left--) parts.push(next(), next());
    if (!(flags & DELETED)) requests.push(encodeRequest(parts));
  }
  return requests;
}
