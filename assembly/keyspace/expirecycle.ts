// Active expiry: finds and deletes expired keys that no client accesses.
//
// The sweep cycles through the hash buckets of all databases, does a bounded amount of work per call, and
// resumes where it stopped. A bucket is a chain of cache lines, each with up to twelve keys
// (table/bucket.ts). The sweep reads only keys that have an expiry: a flag in the line marks such keys, and
// counters identify the slots and databases that have no such keys.
import {
  DATABASE_COUNT,
  SLOT_COUNT,
  STATE_DB,
  STATE_NOW_MS,
  STATE_RESULT_LENGTH,
  STATE_RESULT_NUMBER,
} from "../abi";
import { Bucket, bucketAt } from "../table/bucket";
import { Cell, hasFreedLine } from "../table/chain";
import { Database, Slot } from "./database";
import { Entry } from "../table/entry";
import { recordExpired } from "./expiry";
import { shrink } from "../table/growth";
import { dispose } from "./lazyfree";
import { removeAt } from "./slottable";
import { TableRecord } from "../table/record";
import { isFrozen, isInTransfer } from "./transfers";

/** Budget cost of checking a slot, where visiting one bucket line costs 1. */
const SLOT_COST: f64 = 0.0625;
/** Budget cost of deleting a key and recording its event. */
const DELETE_COST: f64 = 10;
/** Weight of the latest sample in the moving average of TTLs. */
const SAMPLE_WEIGHT: f64 = 0.1;

let database: u32 = 0;
let slot: u32 = 0;
let bucket: u32 = 0;

let expired: i32 = 0;
let examined: f64 = 0;
let shortestTtlMs: f64 = 0;
let ttlSum: f64 = 0;
let ttlCount: f64 = 0;

/**
 * Continues the sweep for about `budget` bucket lines, and for at most about one full cycle. Sets
 * STATE_RESULT_NUMBER to the number of keys examined, and STATE_RESULT_LENGTH to the shortest TTL among them in
 * milliseconds. The TypeScript host calls this function repeatedly while there is time and many keys are expiring.
 * The host must not call it while expired keys must be kept, as on a replica.
 * @returns the number of keys deleted
 */
export function expireCycle(budget: f64): i32 {
  const selected = load<u32>(STATE_DB);
  expired = 0;
  examined = 0;
  shortestTtlMs = i32.MAX_VALUE;
  let left = budget;
  for (let databasesVisited = 0; left > 0 && databasesVisited <= DATABASE_COUNT;) {
    store<u32>(STATE_DB, database);
    const db = Database.at(database);
    ttlSum = 0;
    ttlCount = 0;
    while (left > 0 && slot < <u32>SLOT_COUNT && Database.expiring(db) != 0) left -= sweepSlot(db, left);
    updateAverageTtl(db);
    if (slot < <u32>SLOT_COUNT && Database.expiring(db) != 0) break;
    database = (database + 1) % DATABASE_COUNT;
    slot = 0;
    bucket = 0;
    databasesVisited++;
  }
  store<u32>(STATE_DB, selected);
  store<f64>(STATE_RESULT_NUMBER, examined);
  store<u32>(STATE_RESULT_LENGTH, <u32>max(shortestTtlMs, 0));
  return expired;
}

/** Continues sweeping the current slot until the budget `left` is used up. Returns the cost. */
function sweepSlot(db: usize, left: f64): f64 {
  const record = Database.slot(db, slot);
  let cost: f64 = SLOT_COST;
  if ((slot & 127) == 0 && Database.blockKeys(db, slot >> 7) == 0) {
    slot += 128;
    return cost;
  }
  if (Slot.expiring(record) != 0 && !isFrozen(database, slot)) {
    while (bucket < TableRecord.buckets(record)) {
      if (cost >= left) return cost;
      cost += sweepChain(db, bucketAt(record, bucket));
      bucket++;
    }
    for (let buckets = TableRecord.buckets(record); buckets != 0;) {
      shrink(record);
      if (TableRecord.buckets(record) == buckets) break;
      buckets = TableRecord.buckets(record);
    }
  }
  slot++;
  bucket = 0;
  return cost;
}

function sweepChain(db: usize, first: usize): f64 {
  const nowMs = load<f64>(STATE_NOW_MS);
  let cost: f64 = 0;
  for (let line = first; line != 0;) {
    cost += 1;
    let lanes = Bucket.expiring(line);
    while (lanes != 0) {
      const index = <u32>ctz(lanes);
      const entry = Bucket.entry(line, index);
      examined += 1;
      cost += 0.25;
      const restMs = Entry.expireAt(entry) - nowMs;
      if (restMs < shortestTtlMs) shortestTtlMs = restMs;
      if (restMs < 0 && !isInTransfer(database, slot, entry)) {
        recordExpired(entry);
        const isLast = Bucket.next(line) == 0;
        dispose(removeAt(db, slot, first, Cell.of(line, index)));
        expired++;
        cost += DELETE_COST;
        if (hasFreedLine && isLast) return cost;
        // The bucket's last key has moved into this position, so examine the position again.
        lanes = Bucket.expiring(line) & (-1 << index);
      } else {
        if (restMs >= 0) {
          ttlSum += restMs;
          ttlCount += 1;
        }
        lanes &= lanes - 1;
      }
    }
    line = Bucket.next(line);
  }
  return cost;
}

function updateAverageTtl(db: usize): void {
  if (ttlCount == 0) return;
  const sample = ttlSum / ttlCount;
  const before = Database.averageTtl(db);
  Database.setAverageTtl(db, before == 0 ? sample : before + (sample - before) * SAMPLE_WEIGHT);
}
