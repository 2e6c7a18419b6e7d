// Splits a multi-key request, such as MGET or MSET, into parts: one sub-request per destination shard or
// slot. Each part contains the command name and that destination's keys with their arguments.
import { copyBytes } from "../../resp/copies.ts";
import { head, headerLength } from "../../resp/encode.ts";
import type { GrowingBytes } from "../../resp/growing-bytes.ts";
import { acquireBuffer } from "../buffer-pool.ts";

const CR = 13;
const LF = 10;
const ARRAY = "*".charCodeAt(0);
const BULK = "$".charCodeAt(0);

/**
 * The arguments of a parsed request. From index `argv` on, `u32` contains an (offset into `bytes`, length)
 * pair per argument.
 */
export interface Words {
  readonly bytes: Uint8Array;
  readonly u32: Uint32Array;
  readonly argv: number;
}

/**
 * The positions of a request's keys: the index of the first key, and the number of arguments per key,
 * including the key itself.
 */
export interface KeyRun {
  readonly first: number;
  readonly step: number;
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
  { first, step }: KeyRun,
  { ofKey, keyCounts }: Parts,
): readonly GrowingBytes[] {
  const buffers = keyCounts.map((count) => {
    const buffer = acquireBuffer();
    putHead(buffer, ARRAY, 1 + count * step);
    putWord(buffer, words, 0);
    return buffer;
  });
  for (let n = 0, at = first; n < ofKey.length; n++) {
    const buffer = buffers[ofKey[n]!]!;
    for (const end = at + step; at < end; at++) putWord(buffer, words, at);
  }
  return buffers;
}

function putWord(buffer: GrowingBytes, { bytes, u32, argv }: Words, index: number): void {
  const from = u32[argv + index * 2]!;
  const length = u32[argv + index * 2 + 1]!;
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
