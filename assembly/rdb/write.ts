// Encodes RDB primitives (lengths, integers and strings) into an output buffer on the heap. The TypeScript
// host reads the buffer through STATE_RESULT_PTR and STATE_RESULT_LENGTH, and must do so before the next call
// that writes RDB data.
//
//   length:   1, 2, 5 or 9 bytes; the first byte selects the form (format.ts)
//   string:   | length | bytes |, an encoded integer, or LZF data, whichever Redis would choose
import { STATE_RESULT_LENGTH, STATE_RESULT_PTR } from "../abi";
import { crc64 } from "../base/crc64";
import { resizeBuffer } from "../heap/buffers";
import { free, sizeOf } from "../heap/heap";
import { parse, parsedInteger, render } from "../base/integers";
import { lzfCompress } from "../base/lzf";
import {
  RDB_ENCODED,
  RDB_ENCODED_INT16,
  RDB_ENCODED_INT32,
  RDB_ENCODED_INT8,
  RDB_ENCODED_LZF,
  RDB_LENGTH_14,
  RDB_LENGTH_32,
  RDB_LENGTH_64,
  RDB_PAYLOAD_FOOTER,
  RDB_UNCOMPRESSED_LIMIT,
  RDB_VERSION,
} from "./format";
import { rdbVersionOfType } from "./versions";

/** Upper bound on the size of a string's header: one byte and two lengths. */
export const HEAD_ROOM: u32 = 16;
const FIRST_ROOM: u32 = 65536;
/** A buffer that has grown beyond this many bytes is freed when it is next reset. */
const KEPT_ROOM: u32 = 1048576;
/** Longest string that can have an RDB integer encoding: "-2147483648". */
const INTEGER_LIMIT: u32 = 11;
const DIGITS: usize = memory.data(24);

let block: usize = 0;
let capacity: u32 = 0;
let length: u32 = 0;
/** True if strings are compressed (rdbcompression). */
export let compressesStrings: bool = true;
/** Longest string to compress, in bytes. */
let compressUpTo: u32 = u32.MAX_VALUE;
/**
 * The newest RDB version that the reader of the output understands. A value is written as the oldest type that
 * holds it, in this version's dialect.
 */
export let readerVersion: u32 = RDB_VERSION;

export function setRdbCompression(on: bool): void {
  compressesStrings = on;
}

export abstract class Out {
  /** Returns the number of bytes written since `beginWriting`. */
  @inline static length(): u32 {
    return length;
  }
  @inline static ptr(): usize {
    return block;
  }
  /** Returns the address of the reserved room. */
  @inline static end(): usize {
    return block + length;
  }
  /** Appends `count` bytes that the caller has stored at `end()`. */
  @inline static extend(count: u32): void {
    length += count;
  }
  /** Appends one byte. The caller must call `reserve` before this or any other appending method. */
  @inline static byte(value: u32): void {
    store<u8>(block + length, <u8>value);
    length += 1;
  }
  @inline static u16(value: u32): void {
    store<u16>(block + length, <u16>value);
    length += 2;
  }
  @inline static u64(value: u64): void {
    store<u64>(block + length, value);
    length += 8;
  }
  @inline static f64(value: f64): void {
    store<f64>(block + length, value);
    length += 8;
  }
  @inline static bytes(from: usize, count: u32): void {
    memory.copy(block + length, from, count);
    length += count;
  }
}

/** Returns true if compression should be attempted for a string of this size. */
export function shouldCompress(size: u32): bool {
  return compressesStrings && size > <u32>RDB_UNCOMPRESSED_LIMIT && size <= compressUpTo;
}

/**
 * Resets the output buffer.
 * @param upTo the longest string to compress from now on, in bytes
 * @param version the new `readerVersion`
 */
export function beginWriting(upTo: u32, version: u32): void {
  readerVersion = version;
  compressUpTo = upTo;
  trimOutput(KEPT_ROOM);
}

/** Empties the output buffer, and frees it if it is larger than `keptBytes`. */
export function trimOutput(keptBytes: u32): void {
  length = 0;
  if (capacity <= keptBytes) return;
  free(block);
  block = 0;
  capacity = 0;
}

/**
 * Appends the footer of a DUMP payload: the RDB version and the checksum.
 * @param type the RDB type of the value
 * @param crc the checksum of the payload's earlier pieces, or 0 if there are none
 * @returns false if out of memory
 */
export function endPayload(type: u32, crc: u64): bool {
  if (!reserve(RDB_PAYLOAD_FOOTER)) return false;
  Out.u16(rdbVersionOfType(type));
  Out.u64(crc64(crc, Out.ptr(), Out.length()));
  return true;
}

/** Exposes the output buffer to the host in STATE_RESULT_PTR and STATE_RESULT_LENGTH. */
export function publishWritten(): void {
  store<u32>(STATE_RESULT_PTR, <u32>block);
  store<u32>(STATE_RESULT_LENGTH, length);
}

/** Ensures that there is space for `more` additional bytes. Returns false if out of memory. */
export function reserve(more: u32): bool {
  const need = <u64>length + more;
  if (need <= capacity) return true;
  // Grow by an extra 50%, so that many small writes do not each reallocate the buffer.
  return (
    need <= 0xf0000000 && (growTo(<u32>min(need + (capacity >> 1), <u64>0xf0000000)) || growTo(<u32>need))
  );
}

function growTo(size: u32): bool {
  const wanted = max(size, FIRST_ROOM);
  const moved = resizeBuffer(block, length, wanted);
  if (moved == 0) return false;
  block = moved;
  capacity = sizeOf(moved);
  return true;
}

/** Writes a length. The caller must have reserved 5 bytes. */
export function writeLength(value: u32): void {
  if (value < 64) {
    Out.byte(value);
  } else if (value < 16384) {
    Out.byte((RDB_LENGTH_14 << 6) | (value >> 8));
    Out.byte(value);
  } else {
    Out.byte(RDB_LENGTH_32);
    store<u32>(block + length, bswap(value));
    length += 4;
  }
}

/** Like `writeLength`, for a 64-bit value. The caller must have reserved 9 bytes. */
export function writeLong(value: u64): void {
  if (value <= <u64>u32.MAX_VALUE) return writeLength(<u32>value);
  Out.byte(RDB_LENGTH_64);
  Out.u64(bswap(value));
}

/**
 * Writes an integer in the smallest RDB integer encoding. Returns false if it does not fit in 32 bits. The
 * caller must have reserved HEAD_ROOM bytes.
 */
function writeEncoded(value: i64): bool {
  const at = block + length + 1;
  if (value >= -128 && value <= 127) {
    Out.byte((RDB_ENCODED << 6) | RDB_ENCODED_INT8);
    store<u8>(at, <u8>value);
    length += 1;
  } else if (value >= -32768 && value <= 32767) {
    Out.byte((RDB_ENCODED << 6) | RDB_ENCODED_INT16);
    store<u16>(at, <u16>value);
    length += 2;
  } else if (value >= -2147483648 && value <= 2147483647) {
    Out.byte((RDB_ENCODED << 6) | RDB_ENCODED_INT32);
    store<u32>(at, <u32>value);
    length += 4;
  } else {
    return false;
  }
  return true;
}

/**
 * Writes an integer as an RDB string, in an integer encoding if possible and otherwise as digits. Returns
 * false if out of memory.
 */
export function writeInteger(value: i64): bool {
  if (!reserve(HEAD_ROOM + 24)) return false;
  if (writeEncoded(value)) return true;
  const digits = render(value, DIGITS);
  writeLength(digits);
  memory.copy(block + length, DIGITS, digits);
  length += digits;
  return true;
}

/** Writes a string in the encoding that Redis would choose. Returns false if out of memory. */
export function writeString(ptr: usize, size: u32): bool {
  if (!reserve(HEAD_ROOM + size)) return false;
  if (size <= INTEGER_LIMIT && parse(ptr, size) && writeEncoded(parsedInteger)) return true;
  if (shouldCompress(size) && compress(ptr, size)) return true;
  writeLength(size);
  memory.copy(block + length, ptr, size);
  length += size;
  return true;
}

/** Engine export: encodes one string and exposes it to the host. Returns false if out of memory. */
export function rdbText(ptr: usize, size: u32): bool {
  beginWriting(u32.MAX_VALUE, RDB_VERSION);
  if (!writeString(ptr, size)) return false;
  publishWritten();
  return true;
}

/** Writes a string that is already LZF-compressed. Returns false if out of memory. */
export function writeCompressed(packed: usize, packedSize: u32, size: u32): bool {
  if (!reserve(HEAD_ROOM + packedSize)) return false;
  writeCompressedHead(packedSize, size);
  memory.copy(block + length, packed, packedSize);
  length += packedSize;
  return true;
}

/** Writes the header of an LZF string. The caller must have reserved HEAD_ROOM bytes. */
export function writeCompressedHead(packedSize: u32, size: u32): void {
  Out.byte((RDB_ENCODED << 6) | RDB_ENCODED_LZF);
  writeLength(packedSize);
  writeLength(size);
}

/**
 * Writes a string with LZF compression if that saves at least 4 bytes. Otherwise writes nothing and returns
 * false.
 */
function compress(ptr: usize, size: u32): bool {
  // The header's size depends on the compressed size. Leave space for the longest possible header, compress
  // into the bytes after that space, then move the compressed bytes back to the end of the actual header.
  const start = length;
  const packed = lzfCompress(ptr, size, block + start + HEAD_ROOM, size - 4);
  if (packed == 0) return false;
  writeCompressedHead(packed, size);
  memory.copy(block + length, block + start + HEAD_ROOM, packed);
  length += packed;
  return true;
}
