// The eviction policy (maxmemory-policy): which keys are eligible and how they are ranked.
import { EVICT_LFU, EVICT_NONE, EVICT_RANDOM, EVICT_TTL, LFU_LIMIT, STATE_ACCESS_CLOCK } from "../abi";
import { Database } from "../keyspace/database";
import { Entry } from "../table/entry";
import { clearCandidates } from "./pool";
import { frequencyOf } from "../table/frequency";

/** The ranking of keys, an EVICT_ constant. */
export let evictionRule: u32 = EVICT_NONE;
/** True if only keys with an expiry may be evicted (the volatile-* policies). */
export let isVolatile: bool = false;
/** Number of keys sampled per database for each eviction (maxmemory-samples). */
export let evictionSamples: u32 = 5;
/** Bit n is set if no key of database n may be evicted (maxmemory-exempt-databases). */
let exemptDatabases: u32 = 0;

/**
 * Sets the eviction policy. `which` is an EVICT_ constant, `count` is maxmemory-samples, and `exempt` has one
 * bit per database. Empties the eviction pool, so that the pool never has a key of an exempt database.
 */
export function setEviction(which: u32, onlyVolatile: bool, count: u32, exempt: u32): void {
  evictionRule = which;
  isVolatile = onlyVolatile;
  evictionSamples = count;
  exemptDatabases = exempt;
  clearCandidates();
}

/** Returns the number of keys in a database that are eligible for eviction. */
export function candidatesIn(index: u32): u32 {
  if (((exemptDatabases >> index) & 1) != 0) return 0;
  const db = Database.at(index);
  return isVolatile ? Database.expiring(db) : Database.keys(db);
}

/** Returns a key's eviction score. Keys with higher scores are evicted first. */
export function scoreOf(entry: usize): f64 {
  if (evictionRule == EVICT_RANDOM) return 0;
  if (evictionRule == EVICT_TTL) return -Entry.expireAt(entry);
  if (evictionRule == EVICT_LFU) return <f64>(<u32>LFU_LIMIT - frequencyOf(Entry.clock(entry)));
  return <f64>((load<u32>(STATE_ACCESS_CLOCK) - Entry.clock(entry)) & 0xffffff);
}
