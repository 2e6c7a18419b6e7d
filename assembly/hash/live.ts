// Lets read commands skip the fields that have expired but have not been deleted.
import { liveFromMs } from "../base/fieldtime";
import { Listpack, skipElements } from "../formats/listpack";
import { tripleTime } from "../formats/listpackex";
import { TimedHash } from "../kinds/timedhash";
import { Deadlines } from "../table/deadlines";
import { Entry } from "../table/entry";
import { ItemExpiry } from "../table/itemexpiry";
import { countFields, fieldTime, findField, isListpack } from "./value";

export abstract class Live {
  /** Returns the position of a field, or 0 if it does not exist or has expired. */
  @inline static find(entry: usize, field: usize, length: u32): usize {
    const position = findField(entry, field, length);
    if (position == 0 || !TimedHash.hasExpiredField(entry)) return position;
    return fieldTime(entry, position) < liveFromMs() ? 0 : position;
  }

  static count(entry: usize): u32 {
    return countFields(entry) - countExpired(entry);
  }

  /** Returns the position after the expired fields of a listpack, which are stored first. */
  static first(entry: usize): usize {
    return skipElements(Listpack.first(Entry.value(entry)), 3 * countExpired(entry));
  }
}

function countExpired(entry: usize): u32 {
  if (!TimedHash.hasExpiredField(entry)) return 0;
  const value = Entry.value(entry);
  const limitMs = liveFromMs();
  if (!isListpack(entry)) return Deadlines.countBefore(ItemExpiry.queue(value), limitMs);
  let count: u32 = 0;
  for (
    let at = Listpack.first(value);
    !Listpack.isEnd(at) && tripleTime(at) < limitMs;
    at = skipElements(at, 3)
  )
    count++;
  return count;
}
