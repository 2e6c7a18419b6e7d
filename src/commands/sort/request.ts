// Parses the arguments of SORT and finds its keys.
//
//   SORT key [BY pattern] [LIMIT offset count] [GET pattern …] [ASC | DESC] [ALPHA] [STORE destination]
import type { Args } from "../../engine/args.ts";
import { SYNTAX } from "../../resp/errors.ts";
import type { Slice } from "../../resp/reply.ts";
import { roundedIntegerAt } from "../arguments.ts";
import type { KeyFinder, KeyPositions, Words } from "../key-finders.ts";
import { readPattern, type SortPattern } from "./pattern.ts";

/** The options that determine the sort order. */
export interface SortOrder {
  /** True to keep the elements in their stored order. */
  readonly isUnsorted: boolean;
  readonly isDescending: boolean;
  /** True to compare bytewise, false to compare numerically. */
  readonly isAlpha: boolean;
  /** The BY pattern, which selects the weights to compare instead of the elements. */
  readonly by: SortPattern | undefined;
  /**
   * True if the result must be identical on every node, as with STORE. ALPHA then compares whole values,
   * including NUL bytes.
   */
  readonly isStored: boolean;
}

export interface SortRequest extends SortOrder {
  readonly offset: number;
  /** Negative means no limit. */
  readonly limit: number;
  readonly gets: readonly SortPattern[];
  readonly store: Slice | undefined;
}

/** Returns an order with the same direction that compares the elements bytewise. */
export function byBytes(order: SortOrder): SortOrder {
  return {
    isUnsorted: false,
    isDescending: order.isDescending,
    isAlpha: true,
    by: undefined,
    isStored: true,
  };
}

/**
 * @param checkPattern throws a ReplyError if the pattern at `index` may not read other keys. `isFirst` is true for the
 * request's first such pattern.
 */
export function readSort(
  args: Args,
  canStore: boolean,
  checkPattern: (option: "BY" | "GET", index: number, isFirst: boolean) => void,
): SortRequest {
  let [offset, limit] = [0, -1];
  let [isUnsorted, isDescending, isAlpha] = [false, false, false];
  let patternCount = 0;
  let by: SortPattern | undefined;
  let store: Slice | undefined;
  const gets: SortPattern[] = [];
  for (let i = 2; i < args.count; i++) {
    const left = args.count - i - 1;
    if (args.is(i, "ASC")) isDescending = false;
    else if (args.is(i, "DESC")) isDescending = true;
    else if (args.is(i, "ALPHA")) isAlpha = true;
    else if (args.is(i, "LIMIT") && left >= 2) {
      offset = roundedIntegerAt(args, ++i);
      limit = roundedIntegerAt(args, ++i);
    } else if (args.is(i, "STORE") && left >= 1 && canStore) store = args.at(++i);
    else if (args.is(i, "BY") && left >= 1) {
      by = readPattern(args, ++i);
      // A pattern without a star gives every element the same weight, which means "do not sort".
      if (typeof by === "string") isUnsorted = true;
      else checkPattern("BY", i, patternCount++ === 0);
    } else if (args.is(i, "GET") && left >= 1) {
      checkPattern("GET", ++i, patternCount++ === 0);
      gets.push(readPattern(args, i));
    } else throw SYNTAX;
  }
  return { offset, limit, isUnsorted, isDescending, isAlpha, by, gets, store, isStored: store !== undefined };
}

export const findSourceKey: KeyFinder = (_, found) => {
  found.add(1, ["RO", "access"]);
  return true;
};

export const findSourceAndStoreKeys: KeyFinder = (words, found) => {
  found.add(1, ["RO", "access"]);
  addStore(words, found);
  return true;
};

/**
 * Adds the key of the last STORE option. Unlike Redis 7.0, this never reads a destination such as "get" as an
 * option, because the real destination would then escape the ACL check.
 */
function addStore(words: Words, found: KeyPositions): void {
  let store = 0;
  for (let i = 2; i < words.count; i++) {
    if (words.is(i, "LIMIT")) i += 2;
    else if (words.is(i, "GET") || words.is(i, "BY")) i++;
    else if (words.is(i, "STORE") && i + 1 < words.count) store = ++i;
  }
  if (store !== 0) found.add(store, ["OW", "update"]);
}
