// Reads the value of a module's type with that module's commands, and encodes it as an RDB value.
import { Buffer } from "node:buffer";
import {
  RDB_MODULE_DOUBLE,
  RDB_MODULE_END,
  RDB_MODULE_INTEGER,
  RDB_MODULE_TEXT,
} from "../../../../assembly/rdb/format.ts";
import { joinBytes } from "../../../base/copies.ts";
import type { Request } from "../../../client/command-link.ts";
import { bulkOf, fieldOf, itemsOf } from "../../../client/replies.ts";
import { BLOOM_TYPE, CUCKOO_TYPE, JSON_TYPE, type ModuleType } from "../../../rdb/module-types.ts";
import { moduleIdFor } from "../../../rdb/unsupported.ts";
import type { RawReply } from "../../../resp/reply-reader.ts";
import type { ValueDecoder } from "../values.ts";
import { asUnsupported, type Delivery, longLength, type Reading } from "./model.ts";

const JSON_ID = moduleIdFor(JSON_TYPE.name, 3);
const BLOOM_ID = moduleIdFor(BLOOM_TYPE.name, 4);
const CUCKOO_ID = moduleIdFor(CUCKOO_TYPE.name, 4);

// The sizes in the first chunk of BF.SCANDUMP. See header.ts and rdb.ts in assembly/modules/bloom/ for both layouts.
const CHAIN_BYTES = 20;
const SUB_FILTER_BYTES = 53;

/** The fields of CF.INFO that start the RDB value of a cuckoo filter, in that order. */
const CUCKOO_FIELDS = [
  "Number of filters",
  "Number of buckets",
  "Number of items inserted",
  "Number of items deleted",
  "Bucket size",
  "Max iterations",
  "Expansion rate",
];

/** The commands of the other types do not return a value's whole state. */
const READERS = new Map([
  [JSON_TYPE, readJson],
  [BLOOM_TYPE, readBloom],
  [CUCKOO_TYPE, readCuckoo],
]);

export function* readModuleValue(type: ModuleType, key: Uint8Array, decoder: ValueDecoder): Reading {
  const read = READERS.get(type);
  return read ? yield* read(key, decoder) : asUnsupported(`a ${type.noun} without a readable DUMP payload`);
}

/** An opcode with its encoded content. */
type Field = readonly [opcode: number, content: Uint8Array];

const integer = (value: number | bigint): Field => [RDB_MODULE_INTEGER, longLength(value)];

function asModule(decoder: ValueDecoder, id: bigint, fields: readonly Field[]): Delivery {
  const blocks = fields.flatMap(([opcode, content]) => [Uint8Array.of(opcode), content]);
  return (key, sink) => decoder.module(key, [longLength(id), ...blocks, Uint8Array.of(RDB_MODULE_END)], sink);
}

function* readJson(key: Uint8Array, decoder: ValueDecoder): Reading {
  const text = yield ["JSON.GET", key];
  if (text === null) return "missing";
  return asModule(decoder, JSON_ID, [[RDB_MODULE_TEXT, decoder.rdb.text(bulkOf(text))]]);
}

/** An add between the chunks only sets bits, so the filter contains every item that its header counts. */
function* readBloom(key: Uint8Array, decoder: ValueDecoder): Reading {
  let [iterator, chunk] = itemsOf(yield ["BF.SCANDUMP", key, 0]);
  const header = bulkOf(chunk);
  const view = new DataView(header.buffer, header.byteOffset, header.length);
  if (
    header.length < CHAIN_BYTES ||
    header.length !== CHAIN_BYTES + SUB_FILTER_BYTES * view.getUint32(8, true)
  )
    return asUnsupported("a Bloom filter whose BF.SCANDUMP is not in RedisBloom's format");
  const u32 = (at: number): Field => integer(view.getUint32(at, true));
  const u64 = (at: number): Field => integer(view.getBigUint64(at, true));
  const f64 = (at: number): Field => [RDB_MODULE_DOUBLE, header.subarray(at, at + 8)];
  const fields = [u64(0), u32(8), u32(12), u32(16)];
  for (let at = CHAIN_BYTES; at < header.length; at += SUB_FILTER_BYTES) {
    const chunks: Uint8Array[] = [];
    for (let left = Number(view.getBigUint64(at, true)); left > 0; left -= chunks.at(-1)!.length) {
      [iterator, chunk] = itemsOf(yield ["BF.SCANDUMP", key, Number(iterator)]);
      // No chunk spans two bitmaps, unless another filter has replaced this one.
      if (iterator === 0 || bulkOf(chunk).length === 0 || bulkOf(chunk).length > left) return "changed";
      chunks.push(bulkOf(chunk));
    }
    fields.push(
      u64(at + 44),
      f64(at + 24),
      u32(at + 40),
      f64(at + 32),
      u64(at + 8),
      integer(header[at + 52]!),
    );
    fields.push([RDB_MODULE_TEXT, decoder.rdb.text(joinBytes(chunks))], u64(at + 16));
  }
  return asModule(decoder, BLOOM_ID, fields);
}

/** An add can move an entry into a chunk that was already read, so the counters must not change during the read. */
function* readCuckoo(key: Uint8Array, decoder: ValueDecoder): Reading {
  const countersOf = (info: RawReply): number[] => CUCKOO_FIELDS.map((name) => Number(fieldOf(info, name)));
  const counters = countersOf(yield ["CF.INFO", key]);
  const [filters = 0, firstBuckets = 0, items = 0, , bucketSize = 0, , expansion = 0] = counters;
  const entries = yield* readCuckooEntries(key);
  // CF.COMPACT also moves entries, and may leave the counters as they are. A partly loaded filter lacks entries too.
  const lacksEntries = entries.reduce((used, entry) => used + Math.sign(entry), 0) < items;
  if (lacksEntries && Buffer.compare(entries, yield* readCuckooEntries(key)) !== 0) return "changed";
  if (String(countersOf(yield ["CF.INFO", key])) !== String(counters)) return "changed";
  const fields = counters.map(integer);
  for (let i = 0, at = 0; i < filters; i++) {
    const buckets = firstBuckets * expansion ** i;
    const size = buckets * bucketSize;
    // CF.SCANDUMP returns no chunks for a filter without items.
    const filter = items === 0 ? new Uint8Array(size) : entries.subarray(at, (at += size));
    fields.push(integer(buckets), [RDB_MODULE_TEXT, decoder.rdb.text(filter)]);
  }
  return asModule(decoder, CUCKOO_ID, fields);
}

function* readCuckooEntries(key: Uint8Array): Generator<Request, Uint8Array, RawReply> {
  const chunks: Uint8Array[] = [];
  // The first chunk only repeats the counters.
  for (let iterator = 1; iterator !== 0;) {
    const [next, chunk] = itemsOf(yield ["CF.SCANDUMP", key, iterator]);
    iterator = Number(next);
    if (iterator !== 0) chunks.push(bulkOf(chunk));
  }
  return joinBytes(chunks);
}
