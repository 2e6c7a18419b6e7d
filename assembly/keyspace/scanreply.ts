// Filters the keys of a scan for SCAN and KEYS, and writes the matches as an array. A `pattern` of 0 matches all keys.
import { SLOT_COUNT, STATE_RESULT_NUMBER, TYPE_NONE } from "../abi";
import { REFUSED_OUT_OF_MEMORY } from "../status";
import { matchesGlob } from "../base/glob";
import { closeWithArray, NOT_OPEN, openReply } from "../wire/deferred";
import { MAX_LINE_BYTES, Reply, replyBulk } from "../wire/reply";
import { lookup } from "./expiry";
import { slotOf } from "../base/crc16";
import { List } from "./keylist";
import { scan } from "./scan";

/** Bounds the memory of the key list during KEYS. */
const KEYS_PER_STEP: u32 = 4096;

/**
 * Replies with the matches among the keys that `scan` has just listed, and then deletes the expired matches.
 * @param type the wanted `reportedType`, or -1 for all types. With TYPE_NONE, no key is returned.
 * @returns 0 or a REFUSED_ code
 */
export function replyScanned(pattern: usize, length: u32, type: i32): i32 {
  const start = openReply();
  const count = start == NOT_OPEN ? REFUSED_OUT_OF_MEMORY : appendMatches(pattern, length, type);
  if (count < 0) return count;
  closeWithArray(start, count);
  // A deletion moves no other entry, and one call of `scan` lists each key once.
  for (let i: u32 = 0; i < List.count(); i++) {
    if (List.type(i) == TYPE_NONE && matches(i, pattern, length))
      lookup(slotOf(List.key(i), List.keyLength(i)), List.key(i), List.keyLength(i));
  }
  return 0;
}

/** Replies with all matching keys of the selected database. Returns 0 or a REFUSED_ code. */
export function replyKeys(pattern: usize, length: u32): i32 {
  const start = openReply();
  if (start == NOT_OPEN) return REFUSED_OUT_OF_MEMORY;
  let total: u32 = 0;
  let cursor: u64 = 0;
  do {
    const listed = scan(<u32>(cursor % SLOT_COUNT), <u32>(cursor / SLOT_COUNT), KEYS_PER_STEP, false);
    cursor = <u64>load<f64>(STATE_RESULT_NUMBER);
    const count = listed < 0 ? listed : appendMatches(pattern, length, -1);
    if (count < 0) return count;
    total += count;
  } while (cursor != 0);
  closeWithArray(start, total);
  return 0;
}

function matches(index: u32, pattern: usize, length: u32): bool {
  return pattern == 0 || matchesGlob(pattern, length, List.key(index), List.keyLength(index));
}

/** Returns the number of keys appended, or a REFUSED_ code. */
function appendMatches(pattern: usize, length: u32, type: i32): i32 {
  let count = 0;
  for (let i: u32 = 0; i < List.count(); i++) {
    if (List.type(i) == TYPE_NONE || !matches(i, pattern, length)) continue;
    if (type >= 0 && List.type(i) != type) continue;
    if (!Reply.reserve(List.keyLength(i) + MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
    replyBulk(List.key(i), List.keyLength(i));
    count++;
  }
  return count;
}
