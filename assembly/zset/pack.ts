// Implements the listpack encoding of a small sorted set. As in Redis, the listpack is a sequence of
// member-score pairs, ordered by score and then by the member's bytes. An integral score is stored as an
// integer, and any other score as text, which has 17 digits if Redis 7.0 wrote it.
//
// A pair is identified by the address of its member element. Nothing here allocates: the caller resizes the
// listpack's heap block before inserting and after removing.
import { compare } from "../base/bytes";
import { parseDouble, parsedDouble } from "../base/double";
import { MAX_DOUBLE_BYTES, isInteger, renderShortDouble } from "../base/doubletext";
import { Listpack, findElement, listpackCount, replaceBytes } from "../formats/listpack";
import {
  elementBytes,
  elementInteger,
  elementLength,
  elementPtr,
  elementSize,
  integerSize,
  readElement,
  readText,
  writeElement,
  writeInteger,
} from "../formats/listpackelement";

const TEXT: usize = memory.data(MAX_DOUBLE_BYTES);

export abstract class Pack {
  @inline static count(lp: usize): u32 {
    return listpackCount(lp) >> 1;
  }
  /** Returns the address of the score element of the pair at `at`. */
  @inline static scoreOf(at: usize): usize {
    return Listpack.next(at);
  }
  @inline static next(at: usize): usize {
    return Listpack.next(Listpack.next(at));
  }
  @inline static previous(at: usize): usize {
    return Listpack.previous(Listpack.previous(at));
  }
}

/** Returns the address of a member's pair, or 0 if the member does not exist. */
export function findPacked(lp: usize, member: usize, length: u32): usize {
  return findElement(Listpack.first(lp), member, length, 2);
}

/** Returns the score of the pair at `at`. */
export function packedScore(at: usize): f64 {
  if (readElement(Pack.scoreOf(at))) return <f64>elementInteger;
  return parseDouble(elementPtr, elementLength) ? parsedDouble : 0;
}

/** Compares the member at `at` bytewise with `member`. Returns a negative number, 0 or a positive number. */
export function comparePacked(at: usize, member: usize, length: u32): i32 {
  readText(at);
  return compare(elementPtr, elementLength, member, length);
}

/** Returns the encoded size of a new pair, in bytes. */
export function pairSize(member: usize, length: u32, score: f64): u32 {
  return elementSize(member, length) + scoreSize(score);
}

/** Returns the size of the pair at `at`, in bytes. */
export function pairBytes(at: usize): u32 {
  const member = elementBytes(at);
  return member + elementBytes(at + member);
}

function scoreSize(score: f64): u32 {
  if (isInteger(score)) return integerSize(<i64>score);
  return elementSize(TEXT, renderShortDouble(score, TEXT));
}

/** Inserts a pair in sort order. The block must have enough space, and the member must not be present. */
export function insertPair(lp: usize, member: usize, length: u32, score: f64): void {
  const at = insertionPoint(lp, member, length, score);
  replaceBytes(lp, at, 0, pairSize(member, length, score), 2);
  writePair(at, member, length, score);
}

/** Writes a pair into the space at `at`. Returns the address after it. */
export function writePair(at: usize, member: usize, length: u32, score: f64): usize {
  const next = writeElement(at, member, length);
  if (isInteger(score)) return writeInteger(next, <i64>score);
  return writeElement(next, TEXT, renderShortDouble(score, TEXT));
}

/** Removes `count` pairs, starting at `at`. */
export function removePairs(lp: usize, at: usize, count: u32): void {
  let end = at;
  for (let i: u32 = 0; i < count; i++) end = Pack.next(end);
  replaceBytes(lp, at, <u32>(end - at), 0, -2 * <i32>count);
}

/**
 * Returns the address of the first pair that sorts after the given member and score, or the end of the
 * listpack.
 */
function insertionPoint(lp: usize, member: usize, length: u32, score: f64): usize {
  const end = Listpack.end(lp);
  let at = Listpack.first(lp);
  for (; at < end; at = Pack.next(at)) {
    const other = packedScore(at);
    if (other > score || (other == score && comparePacked(at, member, length) > 0)) break;
  }
  return at;
}
