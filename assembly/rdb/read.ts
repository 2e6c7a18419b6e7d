// Decodes RDB primitives (lengths, strings and doubles) from a buffer that may end at any byte.
//
// Each `read…` function returns true on success. After a failure, `Input.isOutOfMemory()` and
// `Input.isDamaged()` report an allocation failure and corrupt input; check them in that order. If neither is
// set, the input is incomplete, and at least `Input.wanted()` more bytes are needed.
import { LARGEST_STRING, STATE_RESULT_LENGTH, STATE_RESULT_PTR } from "../abi";
import { REFUSED_OUT_OF_MEMORY } from "../status";
import { parseDouble, parsedDouble } from "../base/double";
import { allocBuffer } from "../heap/buffers";
import { free, sizeOf } from "../heap/heap";
import { render } from "../base/integers";
import { lzfDecompress } from "../base/lzf";
import {
  RDB_ENCODED,
  RDB_ENCODED_INT16,
  RDB_ENCODED_INT32,
  RDB_ENCODED_LZF,
  RDB_LENGTH_14,
  RDB_LENGTH_32,
  RDB_LENGTH_6,
  RDB_LENGTH_64,
  RDB_PAYLOAD_DAMAGED,
} from "./format";

/** A decompression buffer larger than this many bytes is not reused for smaller strings. */
const KEPT_ROOM: u32 = 1048576;
/**
 * Maximum LZF expansion ratio: 264 bytes from 3. A larger declared size is rejected before any memory is
 * allocated.
 */
const MAX_LZF_RATIO: u64 = 88;

/**
 * Special values of the length byte of a double stored as text: 253 is NaN, 254 is +infinity, and 255 is
 * -infinity.
 */
const TEXT_NAN: u32 = 253;
const TEXT_INFINITY: u32 = 254;

/** Maximum length of a string. A larger declared length is rejected without waiting for the data. */
const MAX_STRING_BYTES: u64 = LARGEST_STRING;

let at: usize = 0;
let end: usize = 0;
let wanted: u32 = 0;
let isDamaged: bool = false;
let isOutOfMemory: bool = false;
let isUnsupported: bool = false;

/**
 * Two decompression buffers and two digit buffers, so that two strings (a field and its value) can be valid
 * at the same time.
 */
const BLOCKS: usize = memory.data(8);
const DIGITS: usize = memory.data(48);
/** Set by `readString`. Points into the input, or into a buffer that the next call with the same `which` overwrites. */
export let stringRead: usize = 0;
export let stringReadLength: u32 = 0;
/** The result of `readDouble` or `readTextDouble`. */
export let doubleRead: f64 = 0;
/** The result of `readLength`. */
export let lengthRead: u64 = 0;

export abstract class Input {
  static begin(ptr: usize, length: u32): void {
    at = ptr;
    end = ptr + length;
    wanted = 0;
    isDamaged = false;
    isOutOfMemory = false;
    isUnsupported = false;
  }
  @inline static at(): usize {
    return at;
  }
  @inline static left(): u32 {
    return <u32>(end - at);
  }
  @inline static wanted(): u32 {
    return wanted;
  }
  @inline static isDamaged(): bool {
    return isDamaged;
  }
  @inline static isOutOfMemory(): bool {
    return isOutOfMemory;
  }
  @inline static isUnsupported(): bool {
    return isUnsupported;
  }
  /** Records that a refused value is not corrupt, but beyond a limit. A refusal (wire/refusal.ts) describes it. */
  static markUnsupported(): void {
    isUnsupported = true;
  }
  /** Marks the input as failed: out of memory if `forMemory` is true, otherwise corrupt. */
  static refuse(forMemory: bool): void {
    isOutOfMemory = forMemory;
    isDamaged = true;
  }
  /** Consumes the next `length` bytes and returns their address. Returns 0 if the input is too short. */
  static take(length: u32): usize {
    const left = <u32>(end - at);
    if (length > left) {
      wanted = length - left;
      return 0;
    }
    const taken = at;
    at += length;
    return taken;
  }
}

function failCorrupt(): bool {
  isDamaged = true;
  return false;
}

/** Reads a length into `lengthRead`. */
export function readLength(): bool {
  const first = Input.take(1);
  if (first == 0) return false;
  if (load<u8>(first) >> 6 == RDB_ENCODED) return failCorrupt();
  return readLengthFrom(load<u8>(first));
}

function readLengthFrom(first: u32): bool {
  const form = first >> 6;
  if (form == RDB_LENGTH_6) {
    lengthRead = first & 63;
    return true;
  }
  const isWide = first == RDB_LENGTH_64;
  if (form != RDB_LENGTH_14 && first != RDB_LENGTH_32 && !isWide) return failCorrupt();
  const rest = Input.take(form == RDB_LENGTH_14 ? 1 : isWide ? 8 : 4);
  if (rest == 0) return false;
  if (form == RDB_LENGTH_14) lengthRead = ((first & 63) << 8) | load<u8>(rest);
  else lengthRead = isWide ? bswap(load<u64>(rest)) : bswap(load<u32>(rest));
  return true;
}

/**
 * Reads a length whose first byte is `first`, then consumes that many bytes. Returns their address, or 0 on
 * failure.
 */
function takeCounted(first: u32): usize {
  if (!readLengthFrom(first)) return 0;
  if (lengthRead > MAX_STRING_BYTES) {
    isDamaged = true;
    return 0;
  }
  return Input.take(<u32>lengthRead);
}

/**
 * Reads a string into `stringRead` and `stringReadLength`.
 * @param which the buffer to use, 0 or 1; the string previously read into that buffer becomes invalid
 */
export function readString(which: u32): bool {
  const head = Input.take(1);
  if (head == 0) return false;
  const first = <u32>load<u8>(head);
  if (first >> 6 == RDB_ENCODED) return readEncoded(first & 63, which);
  const ptr = takeCounted(first);
  if (ptr == 0) return false;
  stringRead = ptr;
  stringReadLength = <u32>lengthRead;
  return true;
}

function readEncoded(encoding: u32, which: u32): bool {
  if (encoding == RDB_ENCODED_LZF) return readCompressed(which);
  if (encoding > <u32>RDB_ENCODED_INT32) return failCorrupt();
  const ptr = Input.take(1 << encoding);
  if (ptr == 0) return false;
  let value: i64 = load<i8>(ptr);
  if (encoding == RDB_ENCODED_INT16) value = load<i16>(ptr);
  else if (encoding == RDB_ENCODED_INT32) value = load<i32>(ptr);
  stringRead = DIGITS + which * 24;
  stringReadLength = render(value, stringRead);
  return true;
}

function readCompressed(which: u32): bool {
  const ptr = takePacked();
  return ptr != 0 && expand(ptr, packedRead, sizeRead, which);
}

/** Compressed and uncompressed size of the string that `takePacked` read last. */
let packedRead: u32 = 0;
let sizeRead: u32 = 0;

/**
 * Reads the header of an LZF string and consumes the compressed bytes. Returns their address, or 0 on
 * failure.
 */
function takePacked(): usize {
  if (!readLength()) return 0;
  const packed = lengthRead;
  if (!readLength()) return 0;
  const size = lengthRead;
  if (packed == 0 || packed > MAX_STRING_BYTES || size > packed * MAX_LZF_RATIO || size > MAX_STRING_BYTES) {
    isDamaged = true;
    return 0;
  }
  packedRead = <u32>packed;
  sizeRead = <u32>size;
  return Input.take(<u32>packed);
}

/**
 * Results of `readRaw`: the address of the stored bytes, the compressed size (0 if not compressed), and the
 * uncompressed size.
 */
export let rawPtr: usize = 0;
export let rawPacked: u32 = 0;
export let rawSize: u32 = 0;

/**
 * Reads a string without decompressing it. For an integer-encoded string, sets `rawSize` to 0 and does not
 * consume the integer.
 */
export function readRaw(): bool {
  const head = Input.take(1);
  if (head == 0) return false;
  const first = <u32>load<u8>(head);
  const isEncoded = first >> 6 == RDB_ENCODED;
  rawPacked = 0;
  rawSize = 0;
  if (isEncoded && (first & 63) != RDB_ENCODED_LZF) return true;
  rawPtr = isEncoded ? takePacked() : takeCounted(first);
  if (rawPtr == 0) return false;
  rawPacked = isEncoded ? packedRead : 0;
  rawSize = isEncoded ? sizeRead : <u32>lengthRead;
  return true;
}

function expand(ptr: usize, packed: u32, size: u32, which: u32): bool {
  const block = blockFor(which, size);
  if (block == 0) {
    isOutOfMemory = true;
    return failCorrupt();
  }
  stringRead = block;
  stringReadLength = size;
  return lzfDecompress(ptr, packed, block, size) || failCorrupt();
}

/** Frees the buffers for decompressed strings that are larger than `keptBytes`. */
export function trimReadBuffers(keptBytes: u32): void {
  for (let blockAt = BLOCKS; blockAt < BLOCKS + 8; blockAt += 4) {
    const block = <usize>load<u32>(blockAt);
    if (block == 0 || sizeOf(block) <= keptBytes) continue;
    free(block);
    store<u32>(blockAt, 0);
  }
}

function blockFor(which: u32, size: u32): usize {
  const blockAt = BLOCKS + (which << 2);
  const existing = <usize>load<u32>(blockAt);
  if (existing != 0 && size <= sizeOf(existing) && (size > KEPT_ROOM || sizeOf(existing) <= KEPT_ROOM))
    return existing;
  if (existing != 0) free(existing);
  const fresh = allocBuffer(max(size, 64));
  store<u32>(blockAt, <u32>fresh);
  return fresh;
}

/** Reads a binary double into `doubleRead`. */
export function readDouble(): bool {
  const ptr = Input.take(8);
  if (ptr != 0) doubleRead = load<f64>(ptr);
  return ptr != 0;
}

/**
 * Reads a text double into `doubleRead`: a length byte followed by digits, or a single byte for NaN or an
 * infinity.
 */
export function readTextDouble(): bool {
  const head = Input.take(1);
  if (head == 0) return false;
  const length = <u32>load<u8>(head);
  if (length >= TEXT_NAN) {
    doubleRead = length == TEXT_NAN ? NaN : length == TEXT_INFINITY ? Infinity : -Infinity;
    return true;
  }
  const ptr = Input.take(length);
  if (ptr == 0) return false;
  if (!parseDouble(ptr, length)) return failCorrupt();
  doubleRead = parsedDouble;
  return true;
}

/**
 * Decompresses an LZF string for the TypeScript host. The result, in STATE_RESULT_PTR and
 * STATE_RESULT_LENGTH, is valid until the next RDB read.
 * @returns 0 on success, RDB_PAYLOAD_DAMAGED if the data does not decompress to `size` bytes, or
 * REFUSED_OUT_OF_MEMORY
 */
export function rdbExpand(ptr: usize, packed: u32, size: u32): i32 {
  Input.begin(ptr, packed);
  if (<u64>size > <u64>packed * MAX_LZF_RATIO) return RDB_PAYLOAD_DAMAGED;
  if (!expand(ptr, packed, size, 0)) return isOutOfMemory ? REFUSED_OUT_OF_MEMORY : RDB_PAYLOAD_DAMAGED;
  store<u32>(STATE_RESULT_PTR, <u32>stringRead);
  store<u32>(STATE_RESULT_LENGTH, stringReadLength);
  return 0;
}
