// The first nine bytes of an RDB file: `REDIS` and a version of four digits, or `VALKEY` and one of three.
import { RDB_VERSION_TEMPLATES, RDB_VERSION_VALKEY } from "../../assembly/rdb/format.ts";
import { bytesOf, byteText } from "../base/byte-text.ts";
import { quoteIfNeeded } from "../base/words.ts";
import { RdbError, SkippableDataError, UnsupportedDataError } from "./errors.ts";
import { otherFormatText } from "./foreign-formats.ts";

/** Redis and Valkey cannot read each other's RDB versions above 11. Redis 7.0 (`redis7`) reads only version 10. */
export type RdbDialect = "redis" | "redis7" | "valkey";

export const RDB_HEADER_BYTES = 9;
/** Length of the longest signature (`VALKEY`), in bytes. */
export const RDB_SIGNATURE_BYTES = 6;

const SIGNATURE = /^(?:REDIS|VALKEY)/;

/** Returns true if the bytes start like an RDB, whether or not its version is supported. */
export function hasRdbSignature(bytes: Uint8Array): boolean {
  return SIGNATURE.test(byteText(bytes.subarray(0, RDB_SIGNATURE_BYTES)));
}

export function encodeHeader(version: number): Uint8Array {
  const signature = version === RDB_VERSION_VALKEY ? "VALKEY" : "REDIS";
  return bytesOf(signature + String(version).padStart(RDB_HEADER_BYTES - signature.length, "0"));
}

/** Returns the newest version of the same dialect that slotmesh knows, or the version itself if it is older. */
export const knownVersion = (version: number): number =>
  version >= RDB_VERSION_VALKEY ? RDB_VERSION_VALKEY : Math.min(version, RDB_VERSION_TEMPLATES);

/**
 * Returns the RDB version. Throws RdbError.
 * @param bytes the header. Further bytes improve the error.
 * @param acceptsNewer true to also return a version above `knownVersion`
 */
export function parseHeader(bytes: Uint8Array, acceptsNewer = false): number {
  const header = byteText(bytes.subarray(0, RDB_HEADER_BYTES));
  const signature = SIGNATURE.exec(header)?.[0];
  if (signature === undefined) {
    const format = otherFormatText(byteText(bytes));
    throw new RdbError(`Wrong signature: this is not an RDB file${format ? `: ${format}` : ""}`);
  }
  const digits = header.slice(signature.length);
  const version = /^\d+$/.test(digits) ? Number(digits) : 0;
  const isValkey = signature === "VALKEY";
  const isInDialect = version >= 1 && isValkey === version >= RDB_VERSION_VALKEY;
  if (isInDialect && (acceptsNewer || version === knownVersion(version))) return version;
  throw new (isInDialect ? SkippableDataError : UnsupportedDataError)(
    `Can't handle RDB format version ${quoteIfNeeded(digits)}${isValkey ? " of Valkey" : ""}`,
  );
}
