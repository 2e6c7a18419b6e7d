// Recognizes what other programs put in place of an RDB or add to it, so that a message can name the cause.
import { RDB_TYPE_GCRA, RDB_VERSION_SHARED, RDB_VERSION_TEMPLATES } from "../../assembly/rdb/format.ts";

/** KeyDB writes this AUX field after a key, once for each field or member that EXPIREMEMBER has given an expiry. */
export const KEYDB_EXPIRY_FIELD = "keydb-subexpire-when";
export const KEYDB_EXPIRIES_LOST =
  "Hash fields and members lose the expiry times of KeyDB's EXPIREMEMBER, and never expire. For hash fields, set them again with HPEXPIREAT.";

/** A string with the document's text. */
export const DRAGONFLY_JSON = 30;
const FOREIGN_TYPES: ReadonlyMap<number, string> = new Map([
  [DRAGONFLY_JSON, "a JSON document of Dragonfly"],
  [31, "a hash with field expiries of Dragonfly"],
  [32, "a set with member expiries of Dragonfly"],
  ...[33, 34, 35, 36, 37].map((type) => [type, "a filter or sketch of Dragonfly"] as const),
  [64, "a cron job of KeyDB"],
]);

/**
 * Names a type that KeyDB or Dragonfly has added to an old RDB version, or that only a special build of Redis writes.
 * Redis later reuses some of the numbers.
 */
export function foreignTypeName(type: number, version: number): string | undefined {
  if (version === RDB_VERSION_TEMPLATES && type === RDB_TYPE_GCRA)
    return `a GCRA rate limiter (RDB type ${type})`;
  const name = version <= RDB_VERSION_SHARED ? FOREIGN_TYPES.get(type) : undefined;
  return name && `${name} (RDB type ${type})`;
}

export const GZIP_SIGNATURE = "\x1f\x8b";
const CONTAINERS: readonly (readonly [signature: string, offset: number, name: string])[] = [
  [GZIP_SIGNATURE, 0, "gzip"],
  ["\x28\xb5\x2f\xfd", 0, "zstd"],
  ["\xfd7zXZ", 0, "xz"],
  ["BZh", 0, "bzip2"],
  ["\x04\x22\x4d\x18", 0, "lz4"],
  ["PK\x03\x04", 0, "zip"],
  ["7z\xbc\xaf", 0, "7z"],
  ["ustar", 257, "tar"],
];

/** @param head the first bytes of a file that is not an RDB, as a byte string */
export function otherFormatText(head: string): string | undefined {
  const name = CONTAINERS.find(([signature, offset]) => head.startsWith(signature, offset))?.[2];
  return name && `it is packed with ${name}, so unpack it first`;
}
