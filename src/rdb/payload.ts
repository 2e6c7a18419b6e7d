// Builds DUMP payloads. Their footer is the RDB version (u16), then the CRC-64 of all preceding bytes.
import { RDB_PAYLOAD_CHECKSUM, RDB_PAYLOAD_FOOTER } from "../../assembly/rdb/format.ts";
import type { Rdb } from "../engine/rdb.ts";

const VERSION_BYTES = RDB_PAYLOAD_FOOTER - RDB_PAYLOAD_CHECKSUM;
const SLAB_BYTES = 65_536;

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

/** Builds many DUMP payloads. Small ones share a buffer, because an ArrayBuffer costs more than their checksum. */
export class PayloadBuilder {
  #slab = new Uint8Array(0);
  #view = new DataView(this.#slab.buffer);
  #usedBytes = 0;

  constructor(private readonly rdb: Rdb) {}

  /** Returns the blocks of the payload, which stay valid. They may include the given blocks. */
  build(type: number, value: readonly Uint8Array[], version: number): Uint8Array[] {
    const size = value.reduce((sum, block) => sum + block.length, 1 + RDB_PAYLOAD_FOOTER);
    if (size > SLAB_BYTES / 4) {
      const blocks = [Uint8Array.of(type), ...value];
      return [...blocks, payloadFooter(this.rdb, blocks, version)];
    }
    if (this.#usedBytes + size > this.#slab.length) {
      this.#slab = new Uint8Array(SLAB_BYTES);
      this.#view = new DataView(this.#slab.buffer);
      this.#usedBytes = 0;
    }
    const slab = this.#slab;
    const start = this.#usedBytes;
    let at = start;
    slab[at++] = type;
    for (const block of value) {
      slab.set(block, at);
      at += block.length;
    }
    this.#view.setUint16(at, version, true);
    at += VERSION_BYTES;
    this.#view.setBigUint64(at, this.rdb.crc64(0n, slab.subarray(start, at)), true);
    this.#usedBytes += size;
    return [slab.subarray(start, this.#usedBytes)];
  }
}
