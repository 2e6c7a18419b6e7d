// Evicts keys to keep memory usage below `maxmemory`. As in Redis, the choice is approximate: a few keys are
// sampled, and the best candidate under the policy (LRU, LFU, TTL or random) is deleted.
import { DATABASE_COUNT, EVENT_EVICTED, EVICT_NONE, EVICT_RANDOM, STATE_DB } from "../abi";
import { Bucket, bucketOf } from "../table/bucket";
import { Cell } from "../table/chain";
import { Database } from "../keyspace/database";
import { Entry } from "../table/entry";
import { record as recordEvent } from "../keyspace/events";
import { Candidate, clearCandidates, takeCandidate } from "./pool";
import { candidatesIn, evictionRule, isVolatile, evictionSamples, scoreOf } from "./rule";
import { sampleKeys } from "./sample";
import { shrink } from "../table/growth";
import { hashOf } from "../base/siphash";
import { usedBytes } from "../heap/heap";
import { dispose, hasPendingFrees, releaseWaiting } from "../keyspace/lazyfree";
import { isPinned, pinCount } from "../keyspace/pins";
import { removeAt } from "../keyspace/slottable";
import { hasTransfers, isInTransfer } from "../keyspace/transfers";
import { TableRecord } from "../table/record";

/** Number of heap blocks of already deleted values to free per step. */
const RELEASE_STEP: u32 = 64;

/** Database of the last random eviction. */
let lastDatabase: u32 = 0;

/**
 * Frees memory until at most `limit` bytes are in use, for up to `steps` steps. A step evicts one key or
 * continues the pending lazy frees. Lazy frees are completed before any key is evicted, because deleted
 * values still count as used memory. Each eviction is recorded as a key event (keyspace/events.ts).
 * @returns false if memory is above the limit and no evictable key was found
 */
export function evict(limit: f64, steps: u32): bool {
  const selected = load<u32>(STATE_DB);
  let canEvict = true;
  for (let step: u32 = 0; step < steps && canEvict && usedBytes() > limit; step++) {
    if (hasPendingFrees()) releaseWaiting(RELEASE_STEP);
    else canEvict = evictOne();
  }
  store<u32>(STATE_DB, selected);
  return canEvict;
}

/** Call when `evict` has failed. Returns true if keys can be evicted once their transfer has ended. */
export function isEvictionDelayed(): bool {
  if (evictionRule == EVICT_NONE || !hasTransfers()) return false;
  for (let index: u32 = 0; index < <u32>DATABASE_COUNT; index++) if (candidatesIn(index) != 0) return true;
  return false;
}

function evictOne(): bool {
  if (evictionRule == EVICT_NONE) return false;
  return evictionRule == EVICT_RANDOM ? evictRandom() : evictBest();
}

/** Evicts a random key, visiting the databases round-robin. */
function evictRandom(): bool {
  for (let tries: u32 = 0; tries < <u32>DATABASE_COUNT; tries++) {
    lastDatabase = (lastDatabase + 1) % <u32>DATABASE_COUNT;
    if (candidatesIn(lastDatabase) == 0) continue;
    clearCandidates();
    sampleKeys(lastDatabase, 1);
    if (evictFromPool()) return true;
  }
  return false;
}

function evictBest(): bool {
  let hasCandidates = false;
  for (let index: u32 = 0; index < <u32>DATABASE_COUNT; index++) {
    if (candidatesIn(index) == 0) continue;
    hasCandidates = true;
    sampleKeys(index, evictionSamples);
  }
  return hasCandidates && evictFromPool();
}

/** Evicts the best candidate in the eviction pool (pool.ts) that is still eligible. */
function evictFromPool(): bool {
  for (let candidate = takeCandidate(); candidate != 0; candidate = takeCandidate()) {
    if (evictCandidate(candidate)) return true;
  }
  return false;
}

/**
 * Evicts a candidate. Returns false, without evicting, in these cases:
 * - The key was deleted after it was sampled, or its eviction score has dropped (for example by an access).
 * - The key has no expiry, and the policy is a volatile-* policy.
 * - The key is pinned by a snapshot in progress, so deleting it would not free memory yet.
 * - The key's transfer to another node has begun after it was sampled.
 */
function evictCandidate(candidate: usize): bool {
  const index = Candidate.database(candidate);
  const slot = Candidate.slot(candidate);
  const hash = Candidate.hash(candidate);
  const db = Database.at(index);
  const record = Database.slot(db, slot);
  if (record == 0 || TableRecord.buckets(record) == 0) return false;
  const first = bucketOf(record, hash);
  const cell = cellOf(first, hash);
  if (cell == 0) return false;
  const entry = Cell.element(cell);
  if (isVolatile && !Entry.expires(entry)) return false;
  if (scoreOf(entry) < Candidate.score(candidate)) return false;
  if (pinCount != 0 && isPinned(entry)) return false;
  if (isInTransfer(index, slot, entry)) return false;
  store<u32>(STATE_DB, index);
  recordEvent(EVENT_EVICTED, Entry.key(entry), Entry.keyLength(entry));
  assert(removeAt(db, slot, first, cell) == entry);
  shrink(record);
  dispose(entry);
  return true;
}

function cellOf(first: usize, hash: u64): usize {
  const tag = Bucket.tagOf(hash);
  for (let line = first; line != 0; line = Bucket.next(line)) {
    for (let matches = Bucket.matches(line, tag); matches != 0; matches &= matches - 1) {
      const cell = Cell.of(line, ctz(matches));
      const entry = Cell.element(cell);
      if (hashOf(Entry.key(entry), Entry.keyLength(entry)) == hash) return cell;
    }
  }
  return 0;
}
