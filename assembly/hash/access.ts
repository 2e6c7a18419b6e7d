// WebAssembly exports that let command handlers written in TypeScript read and write single hash fields in
// the selected database. Byte strings are passed as (address, length) pairs, as in keyspace/access.ts.
import { STATE_RESULT_LENGTH, STATE_RESULT_PTR } from "../abi";
import { REFUSED_OUT_OF_MEMORY, REFUSED_WRONG_TYPE } from "../status";
import { slotOf } from "../base/crc16";
import { lookup, lookupWrite } from "../keyspace/expiry";
import { putField } from "./create";
import { findField, isHash, readValue, lastReadLength, lastReadPtr, fieldTime } from "./value";
import { KEEP_TIME, NEVER } from "../base/fieldtime";
import { LazyExpiry } from "./expired";
import { Live } from "./live";
import { TimedHash } from "../kinds/timedhash";

/**
 * Reads a field without updating the key's access time or the hit statistics. Returns 1 with the value in
 * STATE_RESULT_PTR and STATE_RESULT_LENGTH, 0 if the key or field does not exist, or a REFUSED_ code.
 * An expired field is not deleted, because SORT keeps the addresses of earlier results.
 */
export function fieldOf(key: usize, length: u32, field: usize, fieldLength: u32): i32 {
  const entry = lookup(slotOf(key, length), key, length);
  if (entry == 0) return 0;
  if (!isHash(entry)) return REFUSED_WRONG_TYPE;
  const position = Live.find(entry, field, fieldLength);
  if (position == 0) return 0;
  readValue(entry, position);
  store<u32>(STATE_RESULT_PTR, <u32>lastReadPtr);
  store<u32>(STATE_RESULT_LENGTH, lastReadLength);
  return 1;
}

/**
 * Sets a field and keeps its expiry. Creates the hash if needed.
 * @returns 1 if the field has an expiry, 0 if not, or a REFUSED_ code
 */
export function setField(
  key: usize,
  keyLength: u32,
  field: usize,
  fieldLength: u32,
  value: usize,
  length: u32,
): i32 {
  const slot = slotOf(key, keyLength);
  const entry = LazyExpiry.beforeWrite(lookupWrite(slot, key, keyLength), field, fieldLength);
  if (entry != 0 && !isHash(entry)) return REFUSED_WRONG_TYPE;
  const position: usize = entry != 0 && TimedHash.is(entry) ? findField(entry, field, fieldLength) : 0;
  const expires = position != 0 && fieldTime(entry, position) != NEVER;
  const done = putField(slot, key, keyLength, entry, field, fieldLength, value, length, KEEP_TIME);
  return done ? i32(expires) : REFUSED_OUT_OF_MEMORY;
}
