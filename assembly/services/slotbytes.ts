// Estimates the memory usage of a hash slot on demand, a few buckets per call. A running total per slot would
// slow down every write.
import { STATE_RESULT_NUMBER } from "../abi";
import { sizeOf } from "../heap/heap";
import { Database } from "../keyspace/database";
import { slotQueue } from "../keyspace/fieldschedule";
import { externalBytes } from "../kinds/kind";
import { Bucket, LINE, bucketAt } from "../table/bucket";
import { Deadlines } from "../table/deadlines";
import { TableRecord } from "../table/record";

/** Number of elements of a large value to measure before extrapolating, as in MEMORY USAGE. */
const SAMPLES: u32 = 5;

/**
 * Returns the bytes used by up to `limit` buckets of a slot, including their keys and values. Stores the
 * index of the next bucket in STATE_RESULT_NUMBER, or 0 after the last bucket.
 * @param from index of the first bucket
 */
export function slotBytes(database: u32, slot: u32, from: u32, limit: u32): f64 {
  const record = Database.slot(Database.at(database), slot);
  const buckets: u32 = record == 0 ? 0 : TableRecord.buckets(record);
  const to = min(from + limit, buckets);
  const schedule = slotQueue(database, slot);
  let bytes: f64 = from == 0 && schedule != 0 ? Deadlines.bytes(schedule) : 0;
  for (let i = from; i < to; i++) {
    for (let line = bucketAt(record, i); line != 0; line = Bucket.next(line)) {
      bytes += LINE;
      for (let taken = Bucket.taken(line); taken != 0; taken &= taken - 1) {
        const entry = Bucket.entry(line, ctz(taken));
        bytes += <f64>sizeOf(entry) + externalBytes(entry, SAMPLES);
      }
    }
  }
  store<f64>(STATE_RESULT_NUMBER, to < buckets ? to : 0);
  return bytes;
}
