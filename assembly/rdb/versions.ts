// Relates RDB versions to value types.
import {
  RDB_TYPE_HASH_LISTPACK_EX,
  RDB_TYPE_STREAM_2,
  RDB_TYPE_STREAM_3,
  RDB_TYPE_STREAM_4,
  RDB_VALKEY_TYPE_BIT,
  RDB_VERSION,
  RDB_VERSION_FIELD_EXPIRY,
  RDB_VERSION_NEWEST,
  RDB_VERSION_PRODUCERS,
  RDB_VERSION_SHARED,
  RDB_VERSION_TEMPLATES,
  RDB_VERSION_VALKEY,
} from "./format";

/** Returns true if the footer of a DUMP payload may have this version. */
export function rdbIsReadable(version: u32): bool {
  return version <= <u32>RDB_VERSION_TEMPLATES || version == RDB_VERSION_VALKEY;
}

/** Returns the RDB_TYPE_ constant for a type byte in a file or payload of the given version. */
export function rdbTypeOfByte(byte: u32, version: u32): u32 {
  return version == RDB_VERSION_VALKEY && byte > <u32>RDB_TYPE_STREAM_3 ? byte | RDB_VALKEY_TYPE_BIT : byte;
}

/** Returns the version for the footer of a DUMP payload that contains a value of this RDB type. */
export function rdbVersionOfType(type: u32): u32 {
  if (type <= <u32>RDB_TYPE_STREAM_2) return RDB_VERSION;
  if (type <= <u32>RDB_TYPE_STREAM_3) return RDB_VERSION_SHARED;
  if (type <= <u32>RDB_TYPE_HASH_LISTPACK_EX) return RDB_VERSION_FIELD_EXPIRY;
  if (type == RDB_TYPE_STREAM_4) return RDB_VERSION_PRODUCERS;
  return type < <u32>RDB_VALKEY_TYPE_BIT ? RDB_VERSION_NEWEST : RDB_VERSION_VALKEY;
}
