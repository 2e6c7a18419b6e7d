// Deep-copies values for the COPY command. A key's "entry" is the heap block that contains the key and its
// value. A value that is stored entirely in the entry is copied as bytes. Any other value is copied block by
// block (kinds/kind.ts).
import { TYPE_EXTENDED } from "../abi";
import { Extended } from "../kinds/extended";
import { Entry, createEntry, isString } from "../table/entry";
import { copyRecord, isInlineValue } from "../kinds/kind";
import { dispose } from "./lazyfree";
import { stringEncodingOf } from "./stringvalue";

export function isCopyable(entry: usize): bool {
  return Entry.type(entry) != TYPE_EXTENDED || Extended.kind(Entry.value(entry)).isCopyable;
}

/**
 * Returns a deep copy of an entry under another key name, or 0 if out of memory. The copy is not yet inserted
 * into a database.
 */
export function copyOf(entry: usize, key: usize, keyLength: u32): usize {
  const length = Entry.valueLength(entry);
  const encoding = isString(entry) ? stringEncodingOf(entry) : Entry.encoding(entry);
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
