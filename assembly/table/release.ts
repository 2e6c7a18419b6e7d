// Frees a deleted hash table incrementally. `record` is the address of the table's header. Buckets are freed
// from last to first and the header's bucket count is decremented, so no other state is needed between calls.
// The table must not be used for lookups once freeing has started.
import { Bucket, SEGMENTED, bucketAt } from "./bucket";
import { releaseBuckets, trimBuckets } from "./bucketstorage";
import { free } from "../heap/heap";
import { TableRecord } from "./record";

/** Frees an element and everything it owns. */
type FreeElement = (element: usize) => void;

/**
 * Frees about `budget` elements. The table is fully freed when its bucket count reaches 0.
 * @param freeElement frees one element
 * @returns the number of elements freed
 */
export function releaseElements(record: usize, budget: u32, freeElement: FreeElement): u32 {
  let freed: u32 = 0;
  while (freed < budget && TableRecord.buckets(record) != 0) {
    const last = TableRecord.buckets(record) - 1;
    freed += releaseChain(bucketAt(record, last), freeElement);
    if (last == 0) {
      releaseBuckets(record);
      break;
    }
    TableRecord.setBuckets(record, last);
    if ((TableRecord.root(record) & SEGMENTED) != 0) trimBuckets(record, last);
  }
  return freed;
}

/**
 * Frees the elements of one bucket and the overflow lines chained to it (bucket.ts). Returns the number of
 * elements freed.
 */
export function releaseChain(first: usize, freeElement: FreeElement): u32 {
  let freed: u32 = 0;
  for (let line = first; line != 0;) {
    for (let taken = Bucket.taken(line); taken != 0; taken &= taken - 1) {
      freeElement(Bucket.entry(line, ctz(taken)));
      freed++;
    }
    const next = Bucket.next(line);
    if (line != first) free(line);
    line = next;
  }
  return freed;
}
