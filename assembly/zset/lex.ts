// Parses lexicographical ranges and converts them to rank ranges. A bound is `[member` (inclusive), `(member`
// (exclusive), `-` or `+`.
//
// Redis defines the result only if all members have the same score. With mixed scores, Redis's result for a
// listpack is still deterministic: Redis scans from one end to the first member in range, and continues while
// members are in range. This file does the same for a listpack. For a large sorted set, this file searches
// the B+tree, so with mixed scores the result may differ from Redis's.
import { Args } from "../wire/args";
import { compare } from "../base/bytes";
import { Zset, cellLength, cellMember, nextCell, previousCell, rankOfLex, readCell, seekCell } from "./zset";
import { setRanks } from "./bounds";

const OPEN: u8 = 0x28;
const CLOSED: u8 = 0x5b;
const LEAST: u8 = 0x2d;
const GREATEST: u8 = 0x2b;

/** Argument indexes of the lower and upper bound. */
let lowMember: u32 = 0;
let highMember: u32 = 0;

/**
 * Uses the arguments at indexes `low` and `high` as the range. Returns false if either is not a valid bound.
 */
export function readLexBounds(low: u32, high: u32): bool {
  lowMember = low;
  highMember = high;
  return isLexBound(low) && isLexBound(high);
}

function isLexBound(index: u32): bool {
  const length = Args.length(index);
  if (length == 0) return false;
  const ptr = Args.ptr(index);
  const head = load<u8>(ptr);
  if (head == OPEN || head == CLOSED) return true;
  return (head == LEAST || head == GREATEST) && (length == 1 || load<u8>(ptr, 1) == 0);
}

/**
 * Converts the range to `firstRank` and `endRank`, for the sorted set selected with `Zset.open`.
 * @param isReverse true if the iteration starts at the greatest member
 * @param skipped the number of members to skip at the start of the iteration (the LIMIT offset); must not be
 * negative
 */
export function lexRanks(isReverse: bool, skipped: i64): void {
  setRanks(0, 0);
  if (isEmptyRange() || !overlapsRange()) return;
  if (Zset.isPacked()) {
    if (isReverse) walkBackward(skipped);
    else walkForward(skipped);
    return;
  }
  const first = lexRank(lowMember, OPEN);
  const end = max(first, lexRank(highMember, CLOSED));
  const left = <u32>min(skipped, <i64>(end - first));
  if (isReverse) setRanks(first, end - left);
  else setRanks(first + left, end);
}

/**
 * Returns the number of members before the bound in argument `index`. A member equal to the bound is counted
 * only if the bound's prefix, `(` or `[`, equals `past`.
 */
function lexRank(index: u32, past: u8): u32 {
  const ptr = Args.ptr(index);
  const head = load<u8>(ptr);
  if (head == LEAST) return 0;
  if (head == GREATEST) return Zset.count();
  return rankOfLex(ptr + 1, Args.length(index) - 1, head == past);
}

/** Returns true if the bounds describe an empty range, whatever the sorted set contains. */
function isEmptyRange(): bool {
  const low = Args.ptr(lowMember);
  const high = Args.ptr(highMember);
  const lowHead = load<u8>(low);
  const highHead = load<u8>(high);
  if (lowHead == GREATEST || highHead == LEAST) return true;
  if (lowHead == LEAST || highHead == GREATEST) return false;
  const order = compare(low + 1, Args.length(lowMember) - 1, high + 1, Args.length(highMember) - 1);
  return order > 0 || (order == 0 && (lowHead == OPEN || highHead == OPEN));
}

/**
 * Returns true if the range overlaps the sorted set: the last member satisfies the lower bound and the first
 * member satisfies the upper bound.
 */
function overlapsRange(): bool {
  const count = Zset.count();
  if (count == 0) return false;
  goTo(count - 1);
  if (!isAboveLow()) return false;
  goTo(0);
  return isBelowHigh();
}

function goTo(rank: u32): void {
  seekCell(rank);
  readCell();
}

/** Returns true if the current member satisfies the lower bound. */
function isAboveLow(): bool {
  const ptr = Args.ptr(lowMember);
  const head = load<u8>(ptr);
  if (head == LEAST || head == GREATEST) return head == LEAST;
  const order = compare(cellMember, cellLength, ptr + 1, Args.length(lowMember) - 1);
  return head == OPEN ? order > 0 : order >= 0;
}

/** Returns true if the current member satisfies the upper bound. */
function isBelowHigh(): bool {
  const ptr = Args.ptr(highMember);
  const head = load<u8>(ptr);
  if (head == LEAST || head == GREATEST) return head == GREATEST;
  const order = compare(cellMember, cellLength, ptr + 1, Args.length(highMember) - 1);
  return head == OPEN ? order < 0 : order <= 0;
}

/**
 * Scans forwards to the first member that satisfies the lower bound. If that member is in range, the result
 * extends to the first member above the range.
 */
function walkForward(skipped: i64): void {
  const count = Zset.count();
  let rank: u32 = 0;
  for (goTo(0); !isAboveLow(); readCell()) {
    rank++; // cannot pass the end: the last member satisfies the lower bound
    nextCell();
  }
  if (!isBelowHigh() || skipped >= <i64>(count - rank)) return;
  // Skipped members are not compared with the bounds.
  const first = rank + <u32>skipped;
  rank = first;
  for (goTo(rank); isBelowHigh(); readCell()) {
    if (++rank == count) break;
    nextCell();
  }
  setRanks(first, rank);
}

/**
 * Scans backwards to the first member that satisfies the upper bound. If that member is in range, the result
 * extends to the first member below the range.
 */
function walkBackward(skipped: i64): void {
  let end = Zset.count();
  for (goTo(end - 1); !isBelowHigh(); readCell()) {
    end--; // cannot pass the start: the first member satisfies the upper bound
    previousCell();
  }
  if (!isAboveLow() || skipped >= <i64>end) return;
  end -= <u32>skipped;
  let rank = end;
  for (goTo(rank - 1); isAboveLow(); readCell()) {
    if (--rank == 0) break;
    previousCell();
  }
  setRanks(rank, end);
}
