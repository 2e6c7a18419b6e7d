// WebAssembly exports that open a key for a search index (src/engine/search/source.ts). The functions of this folder
// take the key's entry, change nothing, and return byte strings in STATE_RESULT_PTR and STATE_RESULT_LENGTH.
import { SOURCE_BUFFER_BYTES, STATE_RESULT_LENGTH, STATE_RESULT_PTR } from "../../abi";
import { slotOf } from "../../base/crc16";
import { isHash } from "../../hash/value";
import { lookupPeek } from "../../keyspace/expiry";
import { JSON_KIND } from "../../modules/json/value";
import { Entry } from "../../table/entry";
import { FINGERPRINT } from "./fingerprint";

const BUFFER: usize = memory.data(SOURCE_BUFFER_BYTES, 16);

/** Returns static space for one argument or result, so that reading a document needs no free memory. */
export function sourceBuffer(): usize {
  return BUFFER;
}

/** Returns a key's entry, or 0 if the key is missing, has expired or has another type. */
export function sourceOpen(key: usize, length: u32, isJson: bool): usize {
  const entry = lookupPeek(slotOf(key, length), key, length);
  if (entry == 0) return 0;
  FINGERPRINT.bytes = 0;
  return (isJson ? JSON_KIND.isKindOf(entry) : isHash(entry)) ? entry : 0;
}

/** Returns the key's expiry time in Unix milliseconds, or Infinity. */
export function sourceExpiry(entry: usize): f64 {
  return Entry.expires(entry) ? Entry.expireAt(entry) : Infinity;
}

/** Returns the size of the values that fingerprints have covered since `sourceOpen`. */
export function sourceFingerprintedBytes(): f64 {
  return FINGERPRINT.bytes;
}

export function setResult(ptr: usize, length: u32): void {
  store<usize>(STATE_RESULT_PTR, ptr);
  store<u32>(STATE_RESULT_LENGTH, length);
}
