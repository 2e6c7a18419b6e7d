// Crash-testing support: triggers a WebAssembly trap on purpose, and inspects a key for the crash report
// after a trap.
import { FAULT_ACCESS } from "../abi";
import { Bucket, bucketOf } from "../table/bucket";
import { Cell } from "../table/chain";
import { Database } from "./database";
import { ENTRIES, Element } from "../table/element";
import { Entry } from "../table/entry";
import { hashOf } from "../base/siphash";
import { TableRecord } from "../table/record";
import { reportedType } from "../kinds/kind";

/**
 * Address of the last word of the 32-bit address space. A load at an offset of 8 from here is always out of
 * bounds.
 */
const LAST_WORD: usize = 0xfffffffc;
/**
 * Maximum number of chained cache lines to follow in a hash table bucket. A longer chain is assumed to be a
 * cycle caused by corruption.
 */
const MAX_LINES: u32 = 64;

/** Always traps, with an out-of-bounds read (FAULT_ACCESS) or an `unreachable` instruction. */
export function fault(kind: u32): u32 {
  if (kind != FAULT_ACCESS) unreachable();
  return load<u32>(LAST_WORD, 8);
}

/**
 * Returns a key's type and encoding like `typeAndEncodingOf` (access.ts), or 0 if the key is not found. The
 * keyspace may be corrupt. This function writes nothing and always terminates, but may trap.
 */
export function inspect(slot: u32, key: usize, length: u32): u32 {
  const record = Database.slot(Database.selected(), slot);
  if (record == 0 || TableRecord.buckets(record) == 0) return 0;
  const hash = hashOf(key, length);
  let line = bucketOf(record, hash);
  for (let lines: u32 = 0; line != 0 && lines < MAX_LINES; lines++) {
    for (let matches = Bucket.matches(line, Bucket.tagOf(hash)); matches != 0; matches &= matches - 1) {
      const entry = Cell.element(Cell.of(line, ctz(matches)));
      if (Element.hasKey(entry, key, length, ENTRIES))
        return reportedType(entry) | (Entry.encoding(entry) << 8);
    }
    line = Bucket.next(line);
  }
  return 0;
}
