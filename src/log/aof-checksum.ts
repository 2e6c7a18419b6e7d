// The AOF annotation `#CRC:xxxxxxxx`, which ends each written batch. It has the CRC-32 of all bytes since the previous
// `#CRC:` line. `#CRC:--------` leaves those bytes unverified. A node writes it before its first command in a file, because
// a crash or another program may have left commands without a checksum. docs/contributors/aof.md describes the format.
import { bytesOf } from "../base/byte-text.ts";

/** Returns the CRC-32 of `bytes[from, to)`, which follow bytes whose CRC-32 is `previous`. */
export type Crc32 = (bytes: Uint8Array, from: number, to: number, previous: number) => number;

const PREFIX = "#CRC:";
/** As long as a checksum, so that an operator's edit moves no offset. */
const NONE = `${PREFIX}--------`;
/** A bucket's log has this line between the bytes of the AOF, possibly inside a batch (see bucket/layout.ts). */
const FENCE_LINE = "#FENCE\r\n";
const HEX_DIGITS = bytesOf("0123456789abcdef");
const line = bytesOf(`${PREFIX}00000000\r\n`);

export const NO_CHECKSUM_LINE = bytesOf(`${NONE}\r\n`);
export const CHECKSUM_LINE_BYTES = line.length;

/** The result is valid until the next call. */
export function checksumLine(crc: number): Uint8Array {
  for (let i = 0; i < 8; i++) line[PREFIX.length + i] = HEX_DIGITS[(crc >>> (28 - 4 * i)) & 15]!;
  return line;
}

/** Verifies the checksums of one file. */
export class ChecksumVerifier {
  /** The offset after the last `#CRC:` line. Undefined before the first, so an older file costs nothing. */
  batchAt: number | undefined;
  #crc = 0;

  constructor(private readonly crc32: Crc32) {}

  add(bytes: Uint8Array, from: number, to: number): void {
    if (this.batchAt !== undefined) this.#crc = this.crc32(bytes, from, to, this.#crc);
  }

  /** Returns true if the line at `at` is complete, and is the checksum of the added bytes. */
  matchesAt(bytes: Uint8Array, at: number): boolean {
    const expected = checksumLine(this.#crc);
    if (at + expected.length > bytes.length) return false;
    for (let i = 0; i < expected.length; i++) if (bytes[at + i] !== expected[i]) return false;
    return true;
  }

  /** Reads any annotation, in place of `add`. Returns a description if it shows that the batch has changed. */
  readLine(text: string, offset: number): string | undefined {
    if (text === FENCE_LINE) return undefined;
    if (!text.startsWith(PREFIX)) return void this.add(bytesOf(text), 0, text.length);
    if (this.batchAt === undefined || text.trimEnd() === NONE || this.matchesAt(bytesOf(text), 0))
      return void this.beginBatch(offset + text.length);
    const name = /^#CRC:\w{8}/.exec(text)?.[0] ?? `at byte ${offset}`;
    return `the checksum at byte ${offset} does not match the preceding commands. If you have edited them, for example to delete a FLUSHALL, replace the line ${name} with ${NONE}. Otherwise use a backup or a replica. If this is the AOF's last file, you can instead back it up and truncate it to ${this.batchAt} bytes, which discards the later writes`;
  }

  beginBatch(offset: number): void {
    this.batchAt = offset;
    this.#crc = 0;
  }
}
