// Parses score ranges and converts them to rank ranges. Each bound is a number, and a leading `(` makes it
// exclusive. Lexicographical ranges are in lex.ts.
import { Args } from "../wire/args";
import { parseBound, parsedDouble } from "../base/double";
import { rankOfScore } from "./zset";

const OPEN: u8 = 0x28;

/** The result of `scoreRanks`, `lexRanks` or `setRanks`, until the sorted set changes. `endRank` is exclusive. */
export let firstRank: u32 = 0;
export let endRank: u32 = 0;

let lowScore: f64 = 0;
let highScore: f64 = 0;
let isLowOpen: bool = false;
let isHighOpen: bool = false;

/** Parses the arguments at indexes `low` and `high` as a score range. Returns false if either is invalid. */
export function readScoreBounds(low: u32, high: u32): bool {
  isLowOpen = isOpen(low);
  if (!readScore(low, isLowOpen)) return false;
  lowScore = parsedDouble;
  isHighOpen = isOpen(high);
  if (!readScore(high, isHighOpen)) return false;
  highScore = parsedDouble;
  return true;
}

function isOpen(index: u32): bool {
  return Args.length(index) != 0 && load<u8>(Args.ptr(index)) == OPEN;
}

function readScore(index: u32, isPrefixed: bool): bool {
  const skipped = u32(isPrefixed);
  return parseBound(Args.ptr(index) + skipped, Args.length(index) - skipped);
}

/**
 * Converts the parsed score range to `firstRank` and `endRank`, for the sorted set selected with `Zset.open`.
 */
export function scoreRanks(): void {
  setRanks(rankOfScore(lowScore, isLowOpen), rankOfScore(highScore, !isHighOpen));
}

/** Sets the rank range. If `end` is before `first`, the range is empty. */
export function setRanks(first: u32, end: u32): void {
  firstRank = first;
  endRank = max(first, end);
}
