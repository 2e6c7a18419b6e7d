// Chooses the RDB type of a hash and writes the expiry times of its fields. in.ts describes the formats. In
// Redis's dialect, a time after REDIS_MAX_TIME is written as that time.
import { ENCODING_LISTPACK, ENCODING_LISTPACK_EX, ENCODING_RECORD } from "../../abi";
import { NEVER, REDIS_MAX_TIME } from "../../base/fieldtime";
import { Listpack, skipElements } from "../../formats/listpack";
import { elementLength, elementPtr, readText } from "../../formats/listpackelement";
import { tripleTime } from "../../formats/listpackex";
import { TimedHash } from "../../kinds/timedhash";
import { Entry } from "../../table/entry";
import { ItemExpiry } from "../../table/itemexpiry";
import {
  RDB_TYPE_HASH,
  RDB_TYPE_HASH_LISTPACK,
  RDB_TYPE_HASH_LISTPACK_EX,
  RDB_TYPE_HASH_METADATA,
  RDB_TYPE_HASH_VALKEY,
  RDB_VERSION_VALKEY,
} from "../format";
import { Out, readerVersion, reserve, writeLong, writeString } from "../write";

/** Size of the longest RDB length. */
const MAX_LENGTH_BYTES: u32 = 9;

export function rdbTypeOfHash(entry: usize): u32 {
  const encoding = Entry.encoding(entry);
  if (encoding == ENCODING_LISTPACK) return RDB_TYPE_HASH_LISTPACK;
  if (encoding != ENCODING_LISTPACK_EX && encoding != ENCODING_RECORD) unreachable();
  if (!TimedHash.hasExpiringField(entry)) return RDB_TYPE_HASH;
  if (readerVersion == RDB_VERSION_VALKEY) return RDB_TYPE_HASH_VALKEY;
  return encoding == ENCODING_LISTPACK_EX ? RDB_TYPE_HASH_LISTPACK_EX : RDB_TYPE_HASH_METADATA;
}

/** For a hash with an expiring field. Each function returns false if out of memory. */
export abstract class TimesOut {
  static beforeHash(entry: usize): bool {
    return readerVersion == RDB_VERSION_VALKEY || writeTime(min(TimedHash.earliest(entry), REDIS_MAX_TIME));
  }

  static beforeItem(record: usize, item: usize): bool {
    if (readerVersion == RDB_VERSION_VALKEY) return true;
    if (!reserve(MAX_LENGTH_BYTES)) return false;
    const atMs = ItemExpiry.time(record, item);
    if (atMs == NEVER) writeLong(0);
    else writeLong(min(atMs, REDIS_MAX_TIME) - min(ItemExpiry.earliest(record), REDIS_MAX_TIME) + 1);
    return true;
  }

  static afterItem(record: usize, item: usize): bool {
    return readerVersion != RDB_VERSION_VALKEY || writeTime(ItemExpiry.time(record, item));
  }
}

function writeTime(atMs: u64): bool {
  if (!reserve(8)) return false;
  Out.u64(atMs);
  return true;
}

let listpack: usize = 0;
let triple: usize = 0;

/** Resumable writer for a listpack of triples as separate fields: RDB_TYPE_HASH or RDB_TYPE_HASH_VALKEY. */
export abstract class TriplesOut {
  static isNeeded(entry: usize): bool {
    return Entry.encoding(entry) == ENCODING_LISTPACK_EX && rdbTypeOfHash(entry) != RDB_TYPE_HASH_LISTPACK_EX;
  }

  static begin(lp: usize): void {
    listpack = lp;
    triple = Listpack.first(lp);
  }

  static isOpen(): bool {
    return triple != 0;
  }

  /** Continues until the output has about `budget` bytes. Returns false if out of memory. */
  static more(budget: u32): bool {
    while (triple != 0 && Out.length() < budget) {
      if (!writeElementText(triple) || !writeElementText(Listpack.next(triple))) return false;
      const hasTimes = tripleTime(Listpack.first(listpack)) != NEVER;
      if (hasTimes && !writeTime(tripleTime(triple))) return false;
      triple = skipElements(triple, 3);
      if (Listpack.isEnd(triple)) triple = 0;
    }
    return true;
  }

  static suspend(to: usize): void {
    store<u32>(to, <u32>(triple - listpack));
  }

  static resume(from: usize, lp: usize): void {
    listpack = lp;
    triple = lp + load<u32>(from);
  }
}

function writeElementText(at: usize): bool {
  readText(at);
  return writeString(elementPtr, elementLength);
}
