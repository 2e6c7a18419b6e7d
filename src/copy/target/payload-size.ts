// Measures what a DUMP payload expands to, from its length prefixes alone. Its strings are often compressed, so the
// size of the payload says little about the memory of the value.
import {
  RDB_ENCODED,
  RDB_ENCODED_LZF,
  RDB_LENGTH_14,
  RDB_LENGTH_32,
  RDB_LENGTH_6,
  RDB_MODULE_DOUBLE,
  RDB_MODULE_END,
  RDB_MODULE_TEXT,
  RDB_PAYLOAD_FOOTER,
  RDB_TYPE_HASH,
  RDB_TYPE_HASH_LISTPACK,
  RDB_TYPE_LIST,
  RDB_TYPE_LIST_QUICKLIST_2,
  RDB_TYPE_MODULE,
  RDB_TYPE_SET,
  RDB_TYPE_SET_INTSET,
  RDB_TYPE_SET_LISTPACK,
  RDB_TYPE_STRING,
  RDB_TYPE_ZSET_2,
  RDB_TYPE_ZSET_LISTPACK,
} from "../../../assembly/rdb/format.ts";
import { STREAM_TYPES } from "../../rdb/collected-value.ts";
import { JSON_TYPE } from "../../rdb/module-types.ts";
import { MODULE_ID_BYTES, moduleTypeName } from "../../rdb/unsupported.ts";

export interface ValueSize {
  /** The uncompressed bytes. */
  readonly dataBytes: number;
  /** The members or fields of a set, a sorted set or a hash that is not stored in one piece. Otherwise 0. */
  readonly elements: number;
  readonly isList: boolean;
}

/** The parts of one entry of a collection. A score is a binary double. */
type Part = "string" | "length" | "score";

const SINGLE_STRING_TYPES: ReadonlySet<number> = new Set([
  RDB_TYPE_STRING,
  RDB_TYPE_SET_INTSET,
  RDB_TYPE_SET_LISTPACK,
  RDB_TYPE_HASH_LISTPACK,
  RDB_TYPE_ZSET_LISTPACK,
]);
const HASHTABLE_TYPES: ReadonlySet<number> = new Set([RDB_TYPE_SET, RDB_TYPE_HASH, RDB_TYPE_ZSET_2]);
const ENTRIES = new Map<number, readonly Part[]>([
  [RDB_TYPE_LIST, ["string"]],
  [RDB_TYPE_SET, ["string"]],
  [RDB_TYPE_HASH, ["string", "string"]],
  [RDB_TYPE_ZSET_2, ["string", "score"]],
  [RDB_TYPE_LIST_QUICKLIST_2, ["length", "string"]],
  ...Array.from(STREAM_TYPES, (type) => [type, ["string", "string"]] as const),
]);

/** A document of long numbers takes less memory than its text, and the low estimate must not exceed it. */
const JSON_SHARE = 0.75;

/** Bytes that it cannot interpret, such as consumer groups, count as they are. */
export function measurePayload(blocks: readonly Uint8Array[], length: number): ValueSize {
  const reader = new LengthReader(blocks);
  const type = reader.byte();
  const parts = ENTRIES.get(type);
  let [entries, share] = [0, 1];
  if (SINGLE_STRING_TYPES.has(type)) reader.skip("string");
  else if (type === RDB_TYPE_MODULE) share = skipModuleValue(reader) === JSON_TYPE.name ? JSON_SHARE : 1;
  else if (parts !== undefined) {
    const total = reader.length();
    for (; entries < total && !reader.isAtEnd; entries++) for (const part of parts) reader.skip(part);
  }
  return {
    dataBytes: Math.ceil(share * Math.max(0, length - RDB_PAYLOAD_FOOTER + reader.expansionBytes)),
    elements: HASHTABLE_TYPES.has(type) ? entries : 0,
    isList: type === RDB_TYPE_LIST || type === RDB_TYPE_LIST_QUICKLIST_2,
  };
}

/** Returns the name of the value's type. */
function skipModuleValue(reader: LengthReader): string {
  const name = moduleTypeName(Uint8Array.from({ length: MODULE_ID_BYTES }, () => reader.byte()));
  for (let opcode = reader.length(); opcode !== RDB_MODULE_END; opcode = reader.length())
    reader.skip(opcode === RDB_MODULE_TEXT ? "string" : opcode === RDB_MODULE_DOUBLE ? "score" : "length");
  return name;
}

/** Returns the RDB version in the footer of a payload. */
export function versionOfPayload(blocks: readonly Uint8Array[], length: number): number {
  const reader = new LengthReader(blocks);
  reader.advance(length - RDB_PAYLOAD_FOOTER);
  return reader.byte() + 256 * reader.byte();
}

class LengthReader {
  /** The bytes that the skipped strings gain when they are decompressed. */
  expansionBytes = 0;
  #block = 0;
  #at = 0;

  constructor(private readonly blocks: readonly Uint8Array[]) {
    this.advance(0);
  }

  get isAtEnd(): boolean {
    return this.#block === this.blocks.length;
  }

  advance(bytes: number): void {
    this.#at += bytes;
    while (!this.isAtEnd && this.#at >= this.blocks[this.#block]!.length)
      this.#at -= this.blocks[this.#block++]!.length;
  }

  /** Returns 0 at the end. */
  byte(): number {
    const byte = this.blocks[this.#block]?.[this.#at] ?? 0;
    this.advance(1);
    return byte;
  }

  length(first = this.byte()): number {
    if (first >> 6 === RDB_LENGTH_6) return first;
    if (first >> 6 === RDB_LENGTH_14) return (first & 63) * 256 + this.byte();
    let value = 0;
    for (let left = first === RDB_LENGTH_32 ? 4 : 8; left > 0; left--) value = value * 256 + this.byte();
    return value;
  }

  skip(part: Part): void {
    if (part === "score") return this.advance(8);
    if (part === "length") {
      this.length();
      return;
    }
    const first = this.byte();
    if (first >> 6 !== RDB_ENCODED) return this.advance(this.length(first));
    // The other encodings are integers of 1, 2 and 4 bytes.
    if ((first & 63) !== RDB_ENCODED_LZF) return this.advance(1 << (first & 3));
    const compressed = this.length();
    this.expansionBytes += this.length() - compressed;
    this.advance(compressed);
  }
}
