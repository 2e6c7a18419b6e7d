// The figures of a whole cluster, which replace those of the index in a score. The host encodes them
// (src/engine/search/query.ts):
//
//   | Statistics | `terms` offsets from its start, in the order of the terms | containing u32 | length u32 | term | …
import { compare } from "../../base/bytes";
import { Item } from "../../table/item";

@unmanaged
export class Statistics {
  totalLength: f64;
  documents: u32;
  terms: u32;

  /** Returns the number of documents that contain the term in an item. The list omits terms of one document, and new ones. */
  containing(item: usize): u32 {
    const start = changetype<usize>(this);
    for (let low: u32 = 0, high = this.terms; low < high;) {
      const middle = (low + high) >> 1;
      const entry = start + load<u32>(start + (middle << 2), offsetof<Statistics>());
      const order = compare(entry + 8, load<u32>(entry, 4), Item.key(item), Item.keyLength(item));
      if (order == 0) return load<u32>(entry);
      if (order < 0) low = middle + 1;
      else high = middle;
    }
    return 1;
  }
}
