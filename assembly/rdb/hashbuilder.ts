// Builds a hash from its RDB elements. See builder.ts for the shared state and the error convention.
import { ENCODING_RECORD, ENCODING_LISTPACK, STATE_HASH_MAX_ENTRIES } from "../abi";
import { built, fillBuilt, failOutOfMemory, failCorrupt } from "./builder";
import { appendText } from "./listpackbuilder";
import { Entry } from "../table/entry";
import { tableFrom } from "../hash/convert";
import { itemIsNew, setItem } from "../hash/item";
import { LISTPACK_LIMIT, countFields, isSmallPair } from "../hash/value";
import { Listpack, findElement } from "../formats/listpack";
import { releaseMembers } from "../table/members";
import { TABLE_RECORD } from "../table/record";

/** Adds a field. A duplicate field means that the input is corrupt. */
export function addField(field: usize, fieldLength: u32, value: usize, length: u32): bool {
  if (Entry.encoding(built) == ENCODING_LISTPACK) {
    const lp = Entry.value(built);
    if (findElement(Listpack.first(lp), field, fieldLength, 2) != 0) return failCorrupt();
    if (staysSmall(fieldLength, length)) return appendText(field, fieldLength) && appendText(value, length);
    if (!convertToHashtable()) return false;
  }
  if (!setItem(Entry.value(built), field, fieldLength, value, length)) return failOutOfMemory();
  return itemIsNew || failCorrupt();
}

function staysSmall(fieldLength: u32, length: u32): bool {
  if (!isSmallPair(fieldLength, length, countFields(built) + 1)) return false;
  return <u64>Entry.valueLength(built) + fieldLength + length <= <u64>LISTPACK_LIMIT;
}

/** Converts the listpack, which must not have duplicate fields, to a hashtable. */
function convertToHashtable(): bool {
  const record = tableFrom(Entry.value(built));
  if (record == 0) return failOutOfMemory();
  if (fillBuilt(ENCODING_RECORD, record, TABLE_RECORD)) return true;
  assert(releaseMembers(record, u32.MAX_VALUE));
  return false;
}

/** Converts a loaded listpack to a hashtable if it has more than hash-max-listpack-entries fields. */
export function convertHashIfLarge(): bool {
  if (Entry.encoding(built) != ENCODING_LISTPACK) return true;
  return countFields(built) <= load<u32>(STATE_HASH_MAX_ENTRIES) || convertToHashtable();
}
