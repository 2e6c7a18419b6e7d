// The figures of a whole cluster, which replace those of the index in a score. The host encodes them
// (src/engine/search/query.ts):
//
//   | Statistics | TermCount | TermCount | …      in ascending order of the hashes
import { xxh3 } from "../../base/xxh3";
import { Scratch } from "../../heap/scratch";
import { Item } from "../../table/item";

/** Nodes identify a term by a hash without a seed, so the size of their messages does not depend on the term's length. */
export function hashOfTerm(item: usize): u64 {
  return xxh3(Item.key(item), Item.keyLength(item));
}

/** The host adds these records (src/search/cluster/statistics.ts). */
@unmanaged
export class TermCount {
  hash: u64;
  /** The number of documents that contain the term. */
  containing: u32;

  @inline isAfter(other: TermCount): bool {
    return this.hash > other.hash;
  }
}

/** Keeps one TermCount for each hash of a sorted list. Several patterns can match the same term. */
export function removeRepeatedTerms(list: Scratch): void {
  const size = offsetof<TermCount>();
  let end = list.start;
  for (let at = list.start; at < list.end(); at += size) {
    if (end > list.start && !changetype<TermCount>(at).isAfter(changetype<TermCount>(end - size))) continue;
    memory.copy(end, at, size);
    end += size;
  }
  list.length = <u32>(end - list.start);
}

@unmanaged
export class Statistics {
  totalLength: f64;
  documents: u32;
  terms: u32;

  /** Returns the number of documents that contain the term in an item. The list omits terms of one document, and new ones. */
  containing(item: usize): u32 {
    const hash = hashOfTerm(item);
    const list = changetype<usize>(this) + offsetof<Statistics>();
    for (let low: u32 = 0, high = this.terms; low < high;) {
      const middle = (low + high) >> 1;
      const entry = changetype<TermCount>(list + middle * offsetof<TermCount>());
      if (entry.hash == hash) return entry.containing;
      if (entry.hash < hash) low = middle + 1;
      else high = middle;
    }
    return 1;
  }
}
