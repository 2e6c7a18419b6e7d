// Implements Redis's approximate access counter for the LFU eviction policies. The counter is stored in the
// 24-bit "access clock" field of each key (entry.ts):
//
//   | count u8 | time of the last update in minutes u16 |    (lowest bits first)
//
// The counter is logarithmic: the higher it is, the less likely an access is to increment it. It decreases by
// 1 every `lfu-decay-time` minutes. New keys start above zero, so that they are not evicted first.
import {
  LFU_INITIAL,
  LFU_LIMIT,
  STATE_ACCESS_CLOCK,
  STATE_LFU_DECAY_MINUTES,
  STATE_LFU_LOG_FACTOR,
} from "../abi";
import { randomBelow } from "../base/random";

const RANDOM_RANGE: u32 = 1 << 24;

/** Returns the LFU counter of an access clock, after applying decay up to the current time. */
export function frequencyOf(clock: u32): u32 {
  const count = clock & (<u32>LFU_LIMIT);
  const period = load<u32>(STATE_LFU_DECAY_MINUTES);
  if (period == 0) return count;
  const now = load<u32>(STATE_ACCESS_CLOCK) >> 8;
  const since = clock >> 8;
  const minutes = now >= since ? now - since : 65535 - since + now;
  return count - min(count, minutes / period);
}

/** Returns the new access clock for a key that is accessed now. */
export function clockAfterAccess(clock: u32): u32 {
  let count = frequencyOf(clock);
  if (count < <u32>LFU_LIMIT) {
    const above = <f64>(count - min(count, <u32>LFU_INITIAL));
    const odds = above * <f64>load<u32>(STATE_LFU_LOG_FACTOR) + 1;
    if (<f64>randomBelow(RANDOM_RANGE) * odds < <f64>RANDOM_RANGE) count++;
  }
  return (load<u32>(STATE_ACCESS_CLOCK) & 0xffff00) | count;
}
