// Deep-copies values for the COPY command. Inline values are copied as bytes; larger values are copied piece
// by piece.
import { Entry, createEntry } from "../table/entry";
import { copyRecord, isInlineValue } from "../kinds/kind";
import { dispose } from "./lazyfree";

/**
 * Returns a deep copy of an entry under another key name, not yet inserted into a database, or 0 if out of
 * memory.
 */
export function copyOf(entry: usize, key: usize, keyLength: u32): usize {
  const length = Entry.valueLength(entry);
  const encoding = Entry.encoding(entry);
  const expireAtMs = Entry.expires(entry) ? Entry.expireAt(entry) : 0;
  const fresh = createEntry(key, keyLength, Entry.type(entry), encoding, length, length, expireAtMs);
  if (fresh == 0) return 0;
  const to = Entry.value(fresh);
  if (isInlineValue(entry)) {
    memory.copy(to, Entry.value(entry), length);
    return fresh;
  }
  memory.fill(to, 0, length);
  if (copyRecord(entry, to)) return fresh;
  dispose(fresh);
  return 0;
}
