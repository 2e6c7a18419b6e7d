// Splits a multi-key request, such as MGET or MSET, into parts: one sub-request per destination shard or
// slot. Each part contains the command name, that destination's keys with their arguments, and the options.
import { bytesOf } from "../../base/byte-text.ts";
import { copyBytes } from "../../base/copies.ts";
import { head, headerLength } from "../../resp/encode.ts";
import { GrowingBytes } from "../../resp/growing-bytes.ts";
import { acquireBuffer, MAX_POOLED_BUFFERS } from "./buffer-pool.ts";
import type { KeyRun } from "./key-run.ts";

const CR = 13;
const LF = 10;
const ARRAY = "*".charCodeAt(0);
const BULK = "$".charCodeAt(0);
/** A request can have a part for each slot, and that many buffers of the pool's size would take 512 MiB. */
const SMALL_BUFFER_BYTES = 64;

/**
 * The arguments of a parsed request. From index `argv` on, `u32` contains an (offset into `bytes`, length)
 * pair per argument.
 */
export interface Words {
  readonly bytes: Uint8Array;
  readonly u32: Uint32Array;
  readonly argv: number;
  readonly count: number;
}

export interface Parts {
  /** The part index of each key. */
  readonly ofKey: readonly number[];
  /** The number of keys in each part. */
  readonly keyCounts: readonly number[];
}

/** Encodes each part as a RESP request in a pooled buffer. The caller must release the buffers. */
export function writeParts(
  words: Words,
  { first, step, end, isCounted }: KeyRun,
  { ofKey, keyCounts }: Parts,
): readonly GrowingBytes[] {
  const buffers = keyCounts.map((count) => {
    const buffer =
      keyCounts.length > MAX_POOLED_BUFFERS ? new GrowingBytes(SMALL_BUFFER_BYTES) : acquireBuffer();
    putHead(buffer, ARRAY, first + count * step + words.count - end);
    putWord(buffer, words, 0);
    if (isCounted) putCount(buffer, count);
    return buffer;
  });
  for (let n = 0, at = first; n < ofKey.length; n++) {
    const buffer = buffers[ofKey[n]!]!;
    for (const next = at + step; at < next; at++) putWord(buffer, words, at);
  }
  for (let at = end; at < words.count; at++) for (const buffer of buffers) putWord(buffer, words, at);
  return buffers;
}

function putWord(buffer: GrowingBytes, { bytes, u32, argv }: Words, index: number): void {
  putBulk(buffer, bytes, u32[argv + index * 2]!, u32[argv + index * 2 + 1]!);
}

function putCount(buffer: GrowingBytes, count: number): void {
  const digits = bytesOf(String(count));
  putBulk(buffer, digits, 0, digits.length);
}

function putBulk(buffer: GrowingBytes, bytes: Uint8Array, from: number, length: number): void {
  putHead(buffer, BULK, length);
  buffer.reserve(length + 2);
  buffer.end = copyBytes(bytes, from, from + length, buffer.bytes, buffer.end);
  buffer.bytes[buffer.end++] = CR;
  buffer.bytes[buffer.end++] = LF;
}

function putHead(buffer: GrowingBytes, type: number, value: number): void {
  buffer.reserve(headerLength(value));
  buffer.end = head(buffer.bytes, buffer.end, type, value);
}
