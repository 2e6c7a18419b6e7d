// A "timed" hash is a hash in a form that can store field expiry times. The first command that tries to set
// an expiry converts the hash, and the hash is never converted back.
//
//   ENCODING_LISTPACK_EX  | triples (formats/listpackex.ts) | padding, INDEX_BYTES |
//   ENCODING_RECORD       | table header (table/itemexpiry.ts) | padding, INDEX_BYTES |
//
// The padding keeps the last word of the key's entry free for keyspace/fieldschedule.ts.
import { ENCODING_LISTPACK_EX, ENCODING_RECORD, TYPE_HASH } from "../abi";
import { NEVER, liveFromMs } from "../base/fieldtime";
import { Listpack } from "../formats/listpack";
import { tripleTime } from "../formats/listpackex";
import { INDEX_BYTES } from "../table/deadlines";
import { Entry } from "../table/entry";
import { ItemExpiry } from "../table/itemexpiry";
import { TABLE_RECORD } from "../table/record";

export const TIMED_RECORD: u32 = TABLE_RECORD + INDEX_BYTES;

/** The predicates accept an entry of any type. */
export abstract class TimedHash {
  @inline static is(entry: usize): bool {
    if (Entry.type(entry) != TYPE_HASH) return false;
    const encoding = Entry.encoding(entry);
    return encoding == ENCODING_RECORD
      ? Entry.valueLength(entry) == TIMED_RECORD
      : encoding == ENCODING_LISTPACK_EX;
  }
  @inline static hasExpiringField(entry: usize): bool {
    return TimedHash.is(entry) && TimedHash.earliest(entry) != NEVER;
  }
  @inline static hasExpiredField(entry: usize): bool {
    return TimedHash.is(entry) && TimedHash.earliest(entry) < liveFromMs();
  }

  /** Returns the earliest expiry time in a timed hash, or NEVER. */
  static earliest(entry: usize): u64 {
    const value = Entry.value(entry);
    if (Entry.encoding(entry) == ENCODING_RECORD) return ItemExpiry.earliest(value);
    return Listpack.isEmpty(value) ? NEVER : tripleTime(Listpack.first(value));
  }
}
