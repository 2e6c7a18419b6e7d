// Union, intersection and difference of sorted sets. The inputs are in `Sources` and the output goes to
// `Result`. Members are collected in a hashtable first, and sorted by score at the end.
import { Item } from "../table/item";
import { Member } from "../set/member";
import { addUnsorted, removeUnsorted, seekResult, sortResult } from "./result";
import { Result } from "./result";
import {
  Sources,
  findInSource,
  sourceScore,
  nextSourceMember,
  firstSourceMember,
  currentScore,
} from "./sources";

/** Values of the AGGREGATE option, which combines the scores of a member that occurs in several inputs. */
export const AGGREGATE_SUM: u32 = 0;
export const AGGREGATE_MIN: u32 = 1;
export const AGGREGATE_MAX: u32 = 2;
/** Sums the weights of the inputs that contain the member. */
export const AGGREGATE_COUNT: u32 = 3;

/** Returns the contribution of a member that has `score` in input `index`. */
function weighted(score: f64, index: u32, aggregate: u32): f64 {
  return aggregate == AGGREGATE_COUNT ? Sources.weight(index) : score * Sources.weight(index);
}

/** Combines two scores. The sum of +inf and -inf is 0 instead of NaN. */
function combine(score: f64, other: f64, aggregate: u32): f64 {
  if (aggregate == AGGREGATE_MIN) return other < score ? other : score;
  if (aggregate == AGGREGATE_MAX) return other > score ? other : score;
  return orZero(score + other);
}

function orZero(score: f64): f64 {
  return score == score ? score : 0;
}

function seekMember(): usize {
  return seekResult(Member.hash(), Member.ptr(), Member.length());
}

/** Computes the union of all inputs. Returns false if out of memory. */
export function unite(aggregate: u32): bool {
  for (let i: u32 = 0; i < Sources.count(); i++) {
    for (let hasNext = firstSourceMember(i); hasNext; hasNext = nextSourceMember()) {
      const score = orZero(weighted(currentScore, i, aggregate));
      const item = seekMember();
      if (item != 0) Item.setScore(item, combine(Item.score(item), score, aggregate));
      else if (!addUnsorted(Member.ptr(), Member.length(), score)) return false;
    }
  }
  return sortResult();
}

/**
 * Computes the intersection by iterating over the first input, which must be the smallest. Returns false if
 * out of memory.
 */
export function intersect(aggregate: u32): bool {
  Sources.prepareLookups();
  for (let hasNext = firstSourceMember(0); hasNext; hasNext = nextSourceMember()) {
    let score = orZero(weighted(currentScore, 0, aggregate));
    let i: u32 = 1;
    for (; i < Sources.count() && findInSource(i); i++) {
      score = combine(score, weighted(sourceScore, i, aggregate), aggregate);
    }
    if (i != Sources.count()) continue;
    assert(seekMember() == 0);
    if (!addUnsorted(Member.ptr(), Member.length(), score)) return false;
  }
  return sortResult();
}

/** Returns the size of the intersection, counting at most to `limit`. 0 means no limit. */
export function intersectionSize(limit: i64): u32 {
  Sources.prepareLookups();
  let size: u32 = 0;
  for (let hasNext = firstSourceMember(0); hasNext; hasNext = nextSourceMember()) {
    let i: u32 = 1;
    while (i < Sources.count() && findInSource(i)) i++;
    if (i == Sources.count()) size++;
    if (limit != 0 && <i64>size == limit) break;
  }
  return size;
}

/** Computes the members of the first input that no other input contains. Returns false if out of memory. */
export function subtract(): bool {
  let others: u64 = 0;
  for (let i: u32 = 0; i < Sources.count(); i++) others += Sources.size(i);
  // Pick the cheaper method. `subtractEach` looks up each member of the first input in the other inputs.
  // `subtractAll` copies the first input and removes the members of the other inputs.
  const done = (<u64>Sources.size(0) * Sources.count()) >> 1 <= others ? subtractEach() : subtractAll();
  return done && sortResult();
}

function subtractEach(): bool {
  Sources.prepareLookups();
  for (let hasNext = firstSourceMember(0); hasNext; hasNext = nextSourceMember()) {
    let i: u32 = 1;
    while (i < Sources.count() && !findInSource(i)) i++;
    if (i != Sources.count()) continue;
    assert(seekMember() == 0);
    if (!addUnsorted(Member.ptr(), Member.length(), currentScore)) return false;
  }
  return true;
}

function subtractAll(): bool {
  for (let hasNext = firstSourceMember(0); hasNext; hasNext = nextSourceMember()) {
    assert(seekMember() == 0);
    if (!addUnsorted(Member.ptr(), Member.length(), currentScore)) return false;
  }
  for (let i: u32 = 1; i < Sources.count() && Result.count() != 0; i++) {
    for (let hasNext = firstSourceMember(i); hasNext; hasNext = nextSourceMember()) {
      if (seekMember() != 0) removeUnsorted();
    }
  }
  return true;
}
