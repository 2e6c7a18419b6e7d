// WebAssembly exports that let command handlers written in TypeScript read and write single hash fields in
// the selected database. Byte strings are passed as (address, length) pairs, as in keyspace/access.ts.
import { REFUSED_OUT_OF_MEMORY, REFUSED_WRONG_TYPE, STATE_RESULT_LENGTH, STATE_RESULT_PTR } from "../abi";
import { slotOf } from "../base/crc16";
import { lookup, lookupWrite } from "../keyspace/expiry";
import { putField } from "./create";
import { findField, isHash, readValue, textLength, textPtr } from "./value";

/**
 * Reads a field without updating the key's access time or the hit statistics. Returns 1 with the value in
 * STATE_RESULT_PTR and STATE_RESULT_LENGTH, 0 if the key or field does not exist, or a REFUSED_ code.
 */
export function fieldOf(key: usize, length: u32, field: usize, fieldLength: u32): i32 {
  const entry = lookup(slotOf(key, length), key, length);
  if (entry == 0) return 0;
  if (!isHash(entry)) return REFUSED_WRONG_TYPE;
  const position = findField(entry, field, fieldLength);
  if (position == 0) return 0;
  readValue(entry, position);
  store<u32>(STATE_RESULT_PTR, <u32>textPtr);
  store<u32>(STATE_RESULT_LENGTH, textLength);
  return 1;
}

/** Sets a field, and creates the hash if needed. Returns 1 or a REFUSED_ code. */
export function setField(
  key: usize,
  keyLength: u32,
  field: usize,
  fieldLength: u32,
  value: usize,
  length: u32,
): i32 {
  const slot = slotOf(key, keyLength);
  const entry = lookupWrite(slot, key, keyLength);
  if (entry != 0 && !isHash(entry)) return REFUSED_WRONG_TYPE;
  const done = putField(slot, key, keyLength, entry, field, fieldLength, value, length);
  return done ? 1 : REFUSED_OUT_OF_MEMORY;
}
