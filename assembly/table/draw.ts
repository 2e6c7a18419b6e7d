// Picks a uniformly random element of a hash table by rejection sampling. A random bucket with n elements is
// accepted with probability n/32, which compensates for unequal bucket sizes.
import { BUCKET_ENTRIES, Bucket, bucketAt } from "./bucket";
import { Cell, chainLength } from "./chain";
import { randomBelow } from "../base/random";
import { TableRecord } from "./record";

const SAMPLE_RANGE: u32 = 32;

/** The bucket that contains the element picked by the last `draw`. */
export let drawnBucket: usize = 0;

/** Returns the address of the pointer (the "cell") to a random element. The table must not be empty. */
export function draw(record: usize): usize {
  const buckets = TableRecord.buckets(record);
  for (;;) {
    const first = bucketAt(record, randomBelow(buckets));
    let position = randomBelow(SAMPLE_RANGE);
    // A bucket with more than 32 elements is always accepted; pick among all of its elements.
    const length = chainLength(first);
    if (length > SAMPLE_RANGE) position = randomBelow(length);
    if (position >= length) continue;
    drawnBucket = first;
    let line = first;
    for (; position >= BUCKET_ENTRIES; position -= BUCKET_ENTRIES) line = Bucket.next(line);
    return Cell.of(line, position);
  }
}
