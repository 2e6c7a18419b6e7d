// A temporary hash table over a set listpack, so that an intersection or a difference takes linear time. It
// uses linear probing and is at most half full. A cell is the u16 offset of an element, or 0 if it is empty.
import { hashOf } from "../base/siphash";
import { Listpack, listpackCount } from "../formats/listpack";
import { elementIs, elementLength, elementPtr, readText, setSearchText } from "../formats/listpackelement";
import { tableCapacityFor } from "../heap/distinct";
import { alloc } from "../heap/heap";
import { Member } from "./member";

/** Returns a table that the caller must free, or 0 if out of memory. */
export function createLookupTable(lp: usize): usize {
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
export function isInLookupTable(table: usize, lp: usize): bool {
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
