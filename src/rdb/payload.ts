// The footer of a DUMP payload: the RDB version (u16), then the CRC-64 of all preceding bytes.
import { RDB_PAYLOAD_CHECKSUM, RDB_PAYLOAD_FOOTER } from "../../assembly/rdb/format.ts";
import type { Rdb } from "../engine/rdb.ts";

const VERSION_BYTES = RDB_PAYLOAD_FOOTER - RDB_PAYLOAD_CHECKSUM;

/** Returns the footer that follows the concatenated blocks. */
export function payloadFooter(rdb: Rdb, blocks: readonly Uint8Array[], version: number): Uint8Array {
  const footer = new Uint8Array(RDB_PAYLOAD_FOOTER);
  const view = new DataView(footer.buffer);
  view.setUint16(0, version, true);
  const summed = [...blocks, footer.subarray(0, VERSION_BYTES)];
  const checksum = summed.reduce((crc, bytes) => rdb.crc64(crc, bytes), 0n);
  view.setBigUint64(VERSION_BYTES, checksum, true);
  return footer;
}

/** @param payload at least as long as a footer */
export function payloadVersion(payload: Uint8Array): number {
  const at = payload.length - RDB_PAYLOAD_FOOTER;
  return payload[at]! | (payload[at + 1]! << 8);
}
