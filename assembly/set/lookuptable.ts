// A temporary hash table over a set listpack, so that an intersection or a difference takes linear time. It
// uses linear probing and is at most half full. A cell is the u16 offset of an element, or 0 if it is empty.
import { TYPE_SET } from "../abi";
import { hashOf } from "../base/siphash";
import { Listpack, listpackCount } from "../formats/listpack";
import { elementIs, elementLength, elementPtr, readText, setSearchText } from "../formats/listpackelement";
import { tableCapacityFor } from "../heap/capacity";
import { alloc, free } from "../heap/heap";
import { Entry } from "../table/entry";
import { Member } from "./member";
import { SetValue, hasMember } from "./value";

/** A lookup table pays off from this number of members and this number of lookups. */
const MIN_FOR_TABLE: u32 = 32;
/** Only the first inputs get a lookup table, which bounds the memory of a request that repeats a key. */
const MAX_TABLES: u32 = 256;
/** The lookup table of each of the first `tableCount` inputs, or 0. */
const TABLES: usize = memory.data(MAX_TABLES * 4, 4);

let tableCount: u32 = 0;

/** The lookup tables of the inputs of the current command. */
export abstract class LookupTables {
  /** Registers the next input, a keyspace entry or 0, which is searched up to `lookups` times. */
  static add(input: usize, lookups: u32): void {
    if (tableCount == MAX_TABLES) return;
    const table =
      lookups >= MIN_FOR_TABLE && isLongListpack(input) ? createLookupTable(Entry.value(input)) : 0;
    store<u32>(TABLES + (tableCount++ << 2), <u32>table);
  }
  /** Returns true if `set`, which is input `index`, contains the current member (member.ts). */
  @inline static has(index: u32, set: usize): bool {
    const table = tableOf(index);
    return table == 0 ? hasMember(set) : isInLookupTable(table, Entry.value(set));
  }
  static end(): void {
    for (let i: u32 = 0; i < tableCount; i++) if (tableOf(i) != 0) free(tableOf(i));
    tableCount = 0;
  }
}

function isLongListpack(input: usize): bool {
  if (input == 0 || Entry.type(input) != TYPE_SET) return false;
  return SetValue.isListpack(input) && SetValue.count(input) >= MIN_FOR_TABLE;
}

function tableOf(index: u32): usize {
  return index < tableCount ? <usize>load<u32>(TABLES + (index << 2)) : 0;
}

/** Returns a table that the caller must free, or 0 if out of memory. */
function createLookupTable(lp: usize): usize {
  const capacity = tableCapacityFor(listpackCount(lp));
  const table = alloc(capacity << 1);
  if (table == 0) return 0;
  memory.fill(table, 0, capacity << 1);
  for (let at = Listpack.first(lp); !Listpack.isEnd(at); at = Listpack.next(at)) {
    readText(at);
    let hash = <u32>hashOf(elementPtr, elementLength);
    while (load<u16>(cellOf(table, capacity, hash)) != 0) hash++;
    store<u16>(cellOf(table, capacity, hash), <u16>(at - lp));
  }
  return table;
}

/** Returns true if the listpack contains the current member (member.ts). */
function isInLookupTable(table: usize, lp: usize): bool {
  const capacity = tableCapacityFor(listpackCount(lp));
  setSearchText(Member.ptr(), Member.length());
  for (let hash = <u32>Member.hash(); load<u16>(cellOf(table, capacity, hash)) != 0; hash++) {
    if (elementIs(lp + load<u16>(cellOf(table, capacity, hash)), Member.ptr(), Member.length())) return true;
  }
  return false;
}

function cellOf(table: usize, capacity: u32, hash: u32): usize {
  return table + ((hash & (capacity - 1)) << 1);
}
