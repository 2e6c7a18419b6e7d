// BITOP: bitwise AND, OR, XOR and NOT over strings. Shorter strings are treated as if padded with zeros.
//
// The result is computed in pieces that fit in the L1 cache. Each source is combined into the piece in turn,
// with 16-byte SIMD operations.
import {
  ENCODING_INT,
  ENCODING_RAW,
  EVENT_DEL,
  EVENT_SET,
  REFUSED_BITOP_NOT,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_SYNTAX,
  REFUSED_WRONG_TYPE,
  TYPE_STRING,
} from "../abi";
import { Args, isWord } from "../wire/args";
import { slotOf } from "../base/crc16";
import { Entry, createEntry, isString, stringBytes, stringLength } from "../table/entry";
import { Events } from "../keyspace/events";
import { lookupRead, lookupWrite } from "../keyspace/expiry";
import { alloc, free } from "../heap/heap";
import { MAX_LINE_BYTES, Reply, replyInteger } from "../wire/reply";
import { find, foundHash, insert, removeFound, replaceFound } from "../keyspace/slottable";

const AND: u32 = 0;
const OR: u32 = 1;
const XOR: u32 = 2;
const NOT: u32 = 3;
const UNKNOWN: u32 = 4;

const PIECE: u32 = 8192;
/**
 * Size in bytes of the descriptor of one source string:
 *
 *   | ptr u32 | length u32 | 24 bytes for the digits of an integer-encoded string |
 */
const SOURCE: u32 = 32;

/** BITOP operation destkey key … */
export function bitop(): i32 {
  const operation = operationAt(1);
  if (operation == UNKNOWN) return REFUSED_SYNTAX;
  const count = Args.count() - 3;
  if (operation == NOT && count != 1) return REFUSED_BITOP_NOT;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const sources = alloc(count * SOURCE);
  if (sources == 0) return REFUSED_OUT_OF_MEMORY;
  const length = collectSources(sources, count);
  const done = length < 0 ? REFUSED_WRONG_TYPE : storeCombined(operation, sources, count, <u32>length);
  free(sources);
  return done;
}

function operationAt(index: u32): u32 {
  if (isWord(index, "AND")) return AND;
  if (isWord(index, "OR")) return OR;
  if (isWord(index, "XOR")) return XOR;
  return isWord(index, "NOT") ? NOT : UNKNOWN;
}

/**
 * Fills in a descriptor for each source key. Returns the length of the longest string, or -1 if a key has the
 * wrong type.
 */
function collectSources(sources: usize, count: u32): i32 {
  let longest: u32 = 0;
  for (let i: u32 = 0; i < count; i++) {
    const key = Args.ptr(i + 3);
    const keyLength = Args.length(i + 3);
    const source = sources + i * SOURCE;
    const entry = lookupRead(slotOf(key, keyLength), key, keyLength);
    if (entry != 0 && !isString(entry)) return -1;
    const length = entry == 0 ? 0 : stringLength(entry);
    store<u32>(source, entry == 0 ? 0 : <u32>stringBytes(entry, source + 8));
    store<u32>(source, length, 4);
    longest = max(longest, length);
  }
  return <i32>longest;
}

function storeCombined(operation: u32, sources: usize, count: u32, length: u32): i32 {
  const slot = Args.slot();
  const key = Args.ptr(2);
  const keyLength = Args.length(2);
  if (length == 0) {
    replyInteger(0);
    // An empty result deletes the destination. The `del` event fires even if that key has already expired.
    if (find(slot, key, keyLength) == 0) return 0;
    removeFound(slot);
    Events.changed(EVENT_DEL, key, keyLength);
    return 1;
  }
  const old = lookupWrite(slot, key, keyLength);
  if (old != 0 && canOverwriteInPlace(old, length, sources, count)) {
    Entry.setEncoding(old, ENCODING_RAW);
    combine(operation, Entry.value(old), length, sources, count);
    Events.changed(EVENT_SET, key, keyLength);
    replyInteger(length);
    return 1;
  }
  const hash = foundHash;
  const fresh = createEntry(key, keyLength, TYPE_STRING, ENCODING_RAW, length, length, 0);
  if (fresh == 0) return REFUSED_OUT_OF_MEMORY;
  combine(operation, Entry.value(fresh), length, sources, count);
  if (old != 0) {
    Entry.inheritFrequency(fresh, old);
    replaceFound(slot, fresh);
  } else if (!insert(slot, fresh, hash)) {
    free(fresh);
    return REFUSED_OUT_OF_MEMORY;
  }
  Events.changed(EVENT_SET, key, keyLength);
  replyInteger(length);
  return 1;
}

/**
 * Returns true if the result can overwrite the destination in place. The destination must be a string of the
 * same length, without a TTL and not integer-encoded. The destination may also be the first or second source,
 * because each byte of these two sources is read before it is overwritten. It must not be a later source.
 */
function canOverwriteInPlace(old: usize, length: u32, sources: usize, count: u32): bool {
  if (!isString(old) || Entry.encoding(old) == ENCODING_INT) return false;
  if (Entry.expires(old) || Entry.valueLength(old) != length) return false;
  for (let i: u32 = 2; i < count; i++)
    if (load<u32>(sources + i * SOURCE) == <u32>Entry.value(old)) return false;
  return true;
}

function combine(operation: u32, to: usize, length: u32, sources: usize, count: u32): void {
  for (let from: u32 = 0; from < length; from += PIECE)
    combinePiece(operation, to + from, from, min(PIECE, length - from), sources, count);
}

function combinePiece(operation: u32, to: usize, from: u32, size: u32, sources: usize, count: u32): void {
  // The left operand: initially the first source, then the partial result in `to`.
  let left = Source.bytes(sources, from);
  let leftSize = Source.size(sources, from, size);
  if (operation == NOT) invert(to, left, leftSize);
  else if (count == 1) memory.copy(to, left, leftSize);
  for (let i: u32 = 1; i < count; i++) {
    const source = sources + i * SOURCE;
    const right = Source.bytes(source, from);
    const rightSize = Source.size(source, from, size);
    const common = min(leftSize, rightSize);
    if (operation == AND) Piece.merge(AND, to, left, right, common);
    else if (operation == OR) Piece.merge(OR, to, left, right, common);
    else Piece.merge(XOR, to, left, right, common);
    if (operation == AND) {
      leftSize = common;
    } else if (rightSize > common) {
      memory.copy(to + common, right + common, rightSize - common);
      leftSize = rightSize;
    } else if (left != to) {
      memory.copy(to + common, left + common, leftSize - common);
    }
    left = to;
  }
  memory.fill(to + leftSize, 0, size - leftSize);
}

function invert(to: usize, from: usize, length: u32): void {
  let i: u32 = 0;
  for (; i + 32 <= length; i += 32) {
    v128.store(to + i, v128.not(v128.load(from + i)));
    v128.store(to + i, v128.not(v128.load(from + i, 16)), 16);
  }
  for (; i < length; i++) store<u8>(to + i, ~load<u8>(from + i));
}

abstract class Source {
  /**
   * Returns the address of the byte at index `from` of a source, clamped to the end of the string. An address
   * past the end may be outside WebAssembly memory, and even a zero-length copy from such an address traps.
   */
  @inline static bytes(source: usize, from: u32): usize {
    return <usize>load<u32>(source) + min(from, load<u32>(source, 4));
  }
  /** Returns how many of the `size` bytes starting at `from` exist in the source. */
  @inline static size(source: usize, from: u32, size: u32): u32 {
    return min(load<u32>(source, 4) - min(from, load<u32>(source, 4)), size);
  }
}

abstract class Piece {
  /**
   * Combines `left` and `right` into `to`, which may equal `left`. Callers pass a constant `operation` so
   * that inlining produces a specialized loop.
   */
  @inline static merge(operation: u32, to: usize, left: usize, right: usize, length: u32): void {
    let at = to;
    let a = left;
    let b = right;
    for (const end = to + (length & ~63); at < end; at += 64) {
      v128.store(at, Piece.one(operation, v128.load(a), v128.load(b)));
      v128.store(at, Piece.one(operation, v128.load(a, 16), v128.load(b, 16)), 16);
      v128.store(at, Piece.one(operation, v128.load(a, 32), v128.load(b, 32)), 32);
      v128.store(at, Piece.one(operation, v128.load(a, 48), v128.load(b, 48)), 48);
      a += 64;
      b += 64;
    }
    for (const end = to + length; at < end; at++) {
      const x = <u32>load<u8>(a++);
      const y = <u32>load<u8>(b++);
      store<u8>(at, operation == AND ? x & y : operation == OR ? x | y : x ^ y);
    }
  }
  @inline static one(operation: u32, a: v128, b: v128): v128 {
    if (operation == AND) return v128.and(a, b);
    return operation == OR ? v128.or(a, b) : v128.xor(a, b);
  }
}
