// Collects and reads the inputs of ZUNION, ZINTER and ZDIFF. An input is a sorted set, or a plain set whose
// members all have score 1. Each input has a weight. Iterating over an input sets the "current member"
// (set/member.ts), which can then be looked up in the other inputs.
//
// Each input is described by 16 bytes:
//
//   | keyspace entry u32 (0 if the key does not exist) | member count u32 | weight f64 |
import { ENCODING_LISTPACK, TYPE_SET, TYPE_ZSET } from "../abi";
import { REFUSED_OUT_OF_MEMORY, REFUSED_WRONG_TYPE } from "../status";
import { Args } from "../wire/args";
import { slotOf } from "../base/crc16";
import { mergeSort } from "../base/sort";
import { Entry } from "../table/entry";
import { lookupRead } from "../keyspace/expiry";
import { alloc, free } from "../heap/heap";
import { Item } from "../table/item";
import { findHashed } from "../table/members";
import { LookupTables } from "../set/lookuptable";
import { Member } from "../set/member";
import { SetValue } from "../set/value";
import { SetWalk } from "../set/walk";
import { Zset, cellLength, cellMember, cellScore, nextCell, readCell, seekCell } from "./zset";
import { findPacked, packedScore } from "./pack";

const RECORD_SHIFT: u32 = 4;

let records: usize = 0;
let count: u32 = 0;

/**
 * Iteration state. `currentSource` is the keyspace entry of the input. `setPosition` is the position in a
 * plain set. `cellsLeft` is the number of members left in a sorted set.
 */
let currentSource: usize = 0;
let setPosition: u64 = 0;
let cellsLeft: u32 = 0;

/** The score of the current member in the input being iterated. */
export let currentScore: f64 = 0;
/** The score that `findInSource` found last. */
export let sourceScore: f64 = 0;

export abstract class Sources {
  @inline static count(): u32 {
    return count;
  }
  @inline static entry(index: u32): usize {
    return load<u32>(records + (index << RECORD_SHIFT));
  }
  @inline static size(index: u32): u32 {
    return load<u32>(records + (index << RECORD_SHIFT), 4);
  }
  @inline static weight(index: u32): f64 {
    return load<f64>(records + (index << RECORD_SHIFT), 8);
  }
  @inline static setWeight(index: u32, weight: f64): void {
    store<f64>(records + (index << RECORD_SHIFT), weight, 8);
  }
  /** Prepares to look up each member of the first input in the other inputs. Call it at most once. */
  static prepareLookups(): void {
    for (let i: u32 = 0; i < count; i++) LookupTables.add(Sources.entry(i), i == 0 ? 0 : Sources.size(0));
  }
  static end(): void {
    LookupTables.end();
    free(records);
  }
}

/**
 * Looks up `number` keys, starting at argument `first`. Returns 0 or a REFUSED_ code. After success, the
 * caller must call `Sources.end`.
 */
export function gatherSources(first: u32, number: u32): i32 {
  // Allocate twice the size; `sortSources` uses the second half as scratch space.
  records = alloc(number << (RECORD_SHIFT + 1));
  if (records == 0) return REFUSED_OUT_OF_MEMORY;
  count = number;
  for (let i: u32 = 0; i < number; i++) {
    const key = Args.ptr(first + i);
    const length = Args.length(first + i);
    const entry = lookupRead(slotOf(key, length), key, length);
    const type = entry == 0 ? TYPE_ZSET : Entry.type(entry);
    if (type != TYPE_ZSET && type != TYPE_SET) {
      Sources.end();
      return REFUSED_WRONG_TYPE;
    }
    const at = records + (i << RECORD_SHIFT);
    store<u32>(at, <u32>entry);
    store<u32>(at, entry == 0 ? 0 : sizeOfSource(entry), 4);
    store<f64>(at, 1, 8);
  }
  return 0;
}

function sizeOfSource(entry: usize): u32 {
  if (Entry.type(entry) == TYPE_SET) return SetValue.count(entry);
  Zset.open(entry);
  return Zset.count();
}

/**
 * Sorts the inputs by size, smallest first. The sort is stable, because floating-point sums depend on the
 * order.
 */
export function sortSources(): void {
  mergeSort<SizedSource>(records, records + (count << RECORD_SHIFT), count);
}

@unmanaged
class SizedSource {
  entry: u32;
  size: u32;
  weight: f64;

  @inline isAfter(other: SizedSource): bool {
    return this.size > other.size;
  }
}

/**
 * Starts iterating over an input and makes its first member the current member. Returns false if the input is
 * empty.
 */
export function firstSourceMember(index: u32): bool {
  currentSource = Sources.entry(index);
  if (currentSource == 0) return false;
  currentScore = 1;
  if (Entry.type(currentSource) == TYPE_SET) {
    setPosition = SetWalk.first(currentSource);
    return setPosition != 0;
  }
  Zset.open(currentSource);
  cellsLeft = Zset.count();
  seekCell(0);
  takeCell();
  return true;
}

/** Advances to the next member. Returns false at the end. */
export function nextSourceMember(): bool {
  if (Entry.type(currentSource) == TYPE_SET) {
    setPosition = SetWalk.next(currentSource, setPosition);
    return setPosition != 0;
  }
  if (--cellsLeft == 0) return false;
  nextCell();
  takeCell();
  return true;
}

function takeCell(): void {
  readCell();
  currentScore = cellScore;
  Member.fromText(cellMember, cellLength);
}

/**
 * Returns true if an input contains the current member, and sets `sourceScore`. Does not affect the
 * iteration.
 */
export function findInSource(index: u32): bool {
  const entry = Sources.entry(index);
  if (entry == 0) return false;
  if (Entry.type(entry) == TYPE_SET) {
    sourceScore = 1;
    return LookupTables.has(index, entry);
  }
  const value = Entry.value(entry);
  if (Entry.encoding(entry) == ENCODING_LISTPACK) {
    const at = findPacked(value, Member.ptr(), Member.length());
    if (at != 0) sourceScore = packedScore(at);
    return at != 0;
  }
  const item = findHashed(value, Member.hash(), Member.ptr(), Member.length());
  if (item != 0) sourceScore = Item.score(item);
  return item != 0;
}
