// Fast path for RDB loading: loads a run of consecutive keys from an input buffer in one call. With one
// WebAssembly call per key, the TypeScript host would spend as much time on the calls as on the loading.
//
// The run stops at anything unusual, which the host then handles: an opcode other than a millisecond expiry,
// an expired key, or a value that is incomplete, corrupt, empty or of an unsupported type.
import { STATE_DB, STATE_RESULT_LENGTH, STATE_RESULT_NUMBER, STATE_RESULT_PTR } from "../abi";
import { setString } from "../keyspace/access";
import { RDB_EXPIRE_MS, RDB_SLOT_INFO, RDB_TYPE_STRING, RDB_VALUE_WHOLE } from "./format";
import { rdbClose, rdbFeed, rdbOpen, rdbStore } from "./load";
import { Input, readString, textLength, textPtr } from "./read";
import { rdbTypeOfByte } from "./versions";

/**
 * Loads keys into the selected database, and returns their number in STATE_RESULT_NUMBER.
 * @param liveFromMs the run stops at a key that expires before this time
 * @param version the RDB version in the header
 * @returns the number of bytes consumed
 */
export function rdbLoadKeys(ptr: usize, length: u32, liveFromMs: f64, version: u32): u32 {
  const end = ptr + length;
  let at = ptr;
  let count: u32 = 0;
  while (at < end) {
    const next = loadKey(at, <u32>(end - at), liveFromMs, version);
    if (next == 0) break;
    at = next;
    count++;
  }
  store<f64>(STATE_RESULT_NUMBER, count);
  return <u32>(at - ptr);
}

/**
 * Loads one key and returns the address after it. Returns 0 and changes nothing if the host has to handle
 * this key.
 */
function loadKey(from: usize, length: u32, liveFromMs: f64, version: u32): usize {
  Input.begin(from, length);
  let type = <u32>load<u8>(Input.take(1));
  let expireAtMs: f64 = 0;
  if (type == RDB_EXPIRE_MS) {
    const expiryAt = Input.take(8);
    const typeAt: usize = expiryAt == 0 ? 0 : Input.take(1);
    if (typeAt == 0) return 0;
    expireAtMs = <f64>load<i64>(expiryAt);
    if (expireAtMs <= 0 || expireAtMs < liveFromMs) return 0;
    type = load<u8>(typeAt);
  }
  if (type >= <u32>RDB_SLOT_INFO || !readString(0)) return 0;
  const key = textPtr;
  const keyLength = textLength;
  if (type != RDB_TYPE_STRING)
    return loadCollection(rdbTypeOfByte(type, version), key, keyLength, expireAtMs, from + length);
  if (!readString(1)) return 0;
  return setString(key, keyLength, textPtr, textLength, expireAtMs, false) == 1 ? Input.at() : 0;
}

function loadCollection(type: u32, key: usize, keyLength: u32, expireAtMs: f64, end: usize): usize {
  const from = Input.at();
  if (rdbOpen(type, key, keyLength, expireAtMs, true) != 0) return 0;
  const value = <usize>load<u32>(STATE_RESULT_PTR);
  if (rdbFeed(value, from, <u32>(end - from)) == RDB_VALUE_WHOLE) {
    const taken = load<u32>(STATE_RESULT_LENGTH);
    if (rdbStore(value, load<u32>(STATE_DB)) == 1) return from + taken;
  }
  rdbClose(value);
  return 0;
}
