// Writes and validates DUMP payloads, which have the same format as in Redis:
//
//   | RDB type u8 | value | RDB version u16 | CRC-64 of all preceding bytes u64 |
import { LOOKUP_NO_TOUCH, STATE_SKIP_CHECKSUM } from "../abi";
import { REFUSED_OUT_OF_MEMORY } from "../status";
import { lookupByMode } from "../keyspace/access";
import {
  RDB_PAYLOAD_DAMAGED,
  RDB_PAYLOAD_FOOTER,
  RDB_PAYLOAD_REJECTED,
  RDB_VERSION_FIELD_EXPIRY,
  RDB_VERSION_NEWEST,
  RDB_VERSION_VALKEY,
} from "./format";
import { rdbTypeOf, writeMore, writeValue } from "./value";
import { rdbIsReadable, rdbTypeOfByte } from "./versions";
import { Out, beginWriting, endPayload, publishWritten, reserve } from "./write";

/**
 * Writes the DUMP payload of a key in the selected database, and returns it in STATE_RESULT_PTR and
 * STATE_RESULT_LENGTH.
 * @param how the lookup mode, a LOOKUP_ constant from abi.ts
 * @returns 1 on success, 0 if the key does not exist, or REFUSED_OUT_OF_MEMORY
 */
export function rdbDump(key: usize, keyLength: u32, how: u32): i32 {
  return writePayload(key, keyLength, how, RDB_VERSION_NEWEST);
}

/** Like `rdbDump`, for a server that reads RDB versions up to `version`. */
export function rdbDumpFor(key: usize, keyLength: u32, version: u32): i32 {
  return writePayload(key, keyLength, LOOKUP_NO_TOUCH, version);
}

function writePayload(key: usize, keyLength: u32, how: u32, version: u32): i32 {
  beginWriting(u32.MAX_VALUE, version);
  const entry = lookupByMode(key, keyLength, how);
  if (entry == 0) return 0;
  if (!reserve(1)) return REFUSED_OUT_OF_MEMORY;
  const type = rdbTypeOf(entry);
  Out.byte(type);
  if (!writeValue(entry) || !writeMore(u32.MAX_VALUE) || !endPayload(type, 0)) return REFUSED_OUT_OF_MEMORY;
  publishWritten();
  return 1;
}

/**
 * Validates the footer (version and checksum) of a DUMP payload.
 * @param crc the CRC-64 of the payload without its last eight bytes
 * @returns the RDB type in the first byte, RDB_PAYLOAD_REJECTED or RDB_PAYLOAD_DAMAGED
 */
export function rdbCheckPayload(ptr: usize, size: u32, crc: u64): i32 {
  if (size < <u32>RDB_PAYLOAD_FOOTER) return RDB_PAYLOAD_REJECTED;
  const footer = ptr + size - RDB_PAYLOAD_FOOTER;
  const version = <u32>load<u16>(footer);
  if (!rdbIsReadable(version)) return RDB_PAYLOAD_REJECTED;
  const checksum = load<u64>(footer, 2);
  // Redis 8 writes 0 in place of the checksum during its atomic slot migrations.
  const isOmitted =
    checksum == 0 && version >= <u32>RDB_VERSION_FIELD_EXPIRY && version != <u32>RDB_VERSION_VALKEY;
  if (checksum != crc && !isOmitted && load<u32>(STATE_SKIP_CHECKSUM) == 0) return RDB_PAYLOAD_REJECTED;
  return ptr == footer ? RDB_PAYLOAD_DAMAGED : rdbTypeOfByte(load<u8>(ptr), version);
}
