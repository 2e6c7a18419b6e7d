// Tracks the longest elements of loaded listpacks, for the consistency checks of the debug build
// (debug/checkvalue.ts). The release build does not run this code.
//
// As in redis-server, loading a listpack enforces the configured limit on the number of elements, but not the
// limit on their length. The checks must therefore tolerate elements that were stored under other settings.
import { ENCODING_LISTPACK, TYPE_HASH, TYPE_ZSET } from "../abi";
import { Entry } from "../table/entry";
import { Listpack } from "../formats/listpack";
import { textLength } from "../formats/listpackelement";

/**
 * Maximum lengths loaded so far, in bytes. `longestInHash` is for the fields and values of listpack-encoded
 * hashes, and `longestMember` for the members of listpack-encoded sorted sets.
 */
export let longestInHash: u32 = 0;
export let longestMember: u32 = 0;

/** Updates the maximum lengths for a loaded value that is about to be stored. */
export function trackLoaded(entry: usize): void {
  if (Entry.encoding(entry) != ENCODING_LISTPACK) return;
  const type = Entry.type(entry);
  if (type == TYPE_HASH) longestInHash = max(longestInHash, longestOfPairs(Entry.value(entry), false));
  else if (type == TYPE_ZSET) longestMember = max(longestMember, longestOfPairs(Entry.value(entry), true));
}

/** Returns the length of the longest element in a listpack of pairs, ignoring scores. */
function longestOfPairs(lp: usize, isScored: bool): u32 {
  let longest: u32 = 0;
  for (let at = Listpack.first(lp); at < Listpack.end(lp);) {
    const second = Listpack.next(at);
    longest = max(longest, textLength(at));
    if (!isScored) longest = max(longest, textLength(second));
    at = Listpack.next(second);
  }
  return longest;
}
