// Twemproxy's key hash functions, reproduced bit for bit so that every key maps to the same shard. Several of
// them deviate from the algorithm that they are named after, or treat bytes from 0x80 up as negative, like
// C's `char` on x86. These quirks are preserved on purpose.
import { crc16 } from "../../client/slots.ts";

/** Hashes `bytes[from, to)` to an unsigned 32-bit integer. */
export type Hash = (bytes: Uint8Array, from: number, to: number) => number;

/** Returns the 16-byte MD5 digest of the input. */
export type Md5 = (bytes: Uint8Array) => Uint8Array;

// The initial values are signed 32-bit integers, like the intermediate results. A variable that mixes signed
// and unsigned values is optimized poorly.
const FNV_32 = 0x811c9dc5 | 0;
const FNV_32_PRIME = 0x01000193;
/**
 * The 64-bit variants need only the low 32 bits of their constants, because the result is truncated to 32
 * bits.
 */
const FNV_64_LOW = 0x84222325 | 0;
const FNV_64_PRIME_LOW = 0x000001b3;

const signed = (byte: number): number => (byte << 24) >> 24;

const oneAtATime: Hash = (bytes, from, to) => {
  let hash = 0;
  for (let i = from; i < to; i++) {
    hash = (hash + signed(bytes[i]!)) | 0;
    hash = (hash + (hash << 10)) | 0;
    hash ^= hash >>> 6;
  }
  hash = (hash + (hash << 3)) | 0;
  hash ^= hash >>> 11;
  return (hash + (hash << 15)) >>> 0;
};

/** Four tables of 256 entries. Table N is for a byte that N more bytes follow. */
const CRC32 = Int32Array.from({ length: 1024 }, (_, i) => {
  let crc = i & 0xff;
  for (let bit = 8 * (1 + (i >> 8)); bit > 0; bit--) crc = (crc >>> 1) ^ ((crc & 1) === 0 ? 0 : 0xedb88320);
  return crc;
});

/** The standard CRC-32. For a key of usual length, a call of `zlib.crc32` takes two to three times as long. */
const crc32a: Hash = (bytes, from, to) => {
  let crc = -1;
  let i = from;
  for (; i + 4 <= to; i += 4) {
    crc ^= bytes[i]! | (bytes[i + 1]! << 8) | (bytes[i + 2]! << 16) | (bytes[i + 3]! << 24);
    const low = CRC32[768 + (crc & 0xff)]! ^ CRC32[512 + ((crc >>> 8) & 0xff)]!;
    crc = low ^ CRC32[256 + ((crc >>> 16) & 0xff)]! ^ CRC32[crc >>> 24]!;
  }
  for (; i < to; i++) crc = (crc >>> 8) ^ CRC32[(crc ^ bytes[i]!) & 0xff]!;
  return ~crc >>> 0;
};

/** Bits 16 to 30 of the standard CRC-32. */
const crc32: Hash = (bytes, from, to) => (crc32a(bytes, from, to) >>> 16) & 0x7fff;

const fnv1 =
  (start: number, prime: number): Hash =>
  (bytes, from, to) => {
    let hash = start;
    for (let i = from; i < to; i++) hash = Math.imul(hash, prime) ^ ((bytes[i]! << 24) >> 24);
    return hash >>> 0;
  };

const fnv1a =
  (start: number, prime: number): Hash =>
  (bytes, from, to) => {
    let hash = start;
    for (let i = from; i < to; i++) hash = Math.imul(hash ^ ((bytes[i]! << 24) >> 24), prime);
    return hash >>> 0;
  };

const wordAt = (bytes: Uint8Array, at: number): number => bytes[at]! | (bytes[at + 1]! << 8);

const hsieh: Hash = (bytes, from, to) => {
  if (from === to) return 0;
  let hash = 0;
  let at = from;
  for (; to - at >= 4; at += 4) {
    hash = (hash + wordAt(bytes, at)) | 0;
    hash = (hash << 16) ^ (wordAt(bytes, at + 2) << 11) ^ hash;
    hash = (hash + (hash >>> 11)) | 0;
  }
  switch (to - at) {
    case 3:
      hash = (hash + wordAt(bytes, at)) | 0;
      hash ^= hash << 16;
      hash ^= signed(bytes[at + 2]!) << 18;
      hash = (hash + (hash >>> 11)) | 0;
      break;
    case 2:
      hash = (hash + wordAt(bytes, at)) | 0;
      hash ^= hash << 11;
      hash = (hash + (hash >>> 17)) | 0;
      break;
    case 1:
      hash = (hash + bytes[at]!) | 0;
      hash ^= hash << 10;
      hash = (hash + (hash >>> 1)) | 0;
      break;
    default: // no remaining bytes
  }
  hash ^= hash << 3;
  hash = (hash + (hash >>> 5)) | 0;
  hash ^= hash << 4;
  hash = (hash + (hash >>> 17)) | 0;
  hash ^= hash << 25;
  return (hash + (hash >>> 6)) >>> 0;
};

const MURMUR = 0x5bd1e995;

const murmur: Hash = (bytes, from, to) => {
  const length = to - from;
  let hash = Math.imul(0xdeadbeef, length) ^ length;
  let at = from;
  for (; to - at >= 4; at += 4) {
    let word = Math.imul(wordAt(bytes, at) | (wordAt(bytes, at + 2) << 16), MURMUR);
    word = Math.imul(word ^ (word >>> 24), MURMUR);
    hash = Math.imul(hash, MURMUR) ^ word;
  }
  const left = to - at;
  if (left > 2) hash ^= bytes[at + 2]! << 16;
  if (left > 1) hash ^= bytes[at + 1]! << 8;
  if (left > 0) hash = Math.imul(hash ^ bytes[at]!, MURMUR);
  hash = Math.imul(hash ^ (hash >>> 13), MURMUR);
  return (hash ^ (hash >>> 15)) >>> 0;
};

const rotateLeft = (word: number, bits: number): number => (word << bits) | (word >>> (32 - bits));

/** Reads up to four bytes as a little-endian integer. Bytes at or after `to` count as 0. */
function partialWordAt(bytes: Uint8Array, at: number, to: number): number {
  let word = 0;
  for (let i = Math.min(at + 4, to) - 1; i >= at; i--) word = (word << 8) | bytes[i]!;
  return word;
}

const jenkins: Hash = (bytes, from, to) => {
  let a = (0xdeadbeef + (to - from) + 13) | 0;
  let b = a;
  let c = a;
  let at = from;
  for (; to - at > 12; at += 12) {
    a = (a + partialWordAt(bytes, at, to)) | 0;
    b = (b + partialWordAt(bytes, at + 4, to)) | 0;
    c = (c + partialWordAt(bytes, at + 8, to)) | 0;
    a = ((a - c) | 0) ^ rotateLeft(c, 4);
    c = (c + b) | 0;
    b = ((b - a) | 0) ^ rotateLeft(a, 6);
    a = (a + c) | 0;
    c = ((c - b) | 0) ^ rotateLeft(b, 8);
    b = (b + a) | 0;
    a = ((a - c) | 0) ^ rotateLeft(c, 16);
    c = (c + b) | 0;
    b = ((b - a) | 0) ^ rotateLeft(a, 19);
    a = (a + c) | 0;
    c = ((c - b) | 0) ^ rotateLeft(b, 4);
    b = (b + a) | 0;
  }
  if (at === to) return c >>> 0;
  a = (a + partialWordAt(bytes, at, to)) | 0;
  b = (b + partialWordAt(bytes, at + 4, to)) | 0;
  c = (c + partialWordAt(bytes, at + 8, to)) | 0;
  c = ((c ^ b) - rotateLeft(b, 14)) | 0;
  a = ((a ^ c) - rotateLeft(c, 11)) | 0;
  b = ((b ^ a) - rotateLeft(a, 25)) | 0;
  c = ((c ^ b) - rotateLeft(b, 16)) | 0;
  a = ((a ^ c) - rotateLeft(c, 4)) | 0;
  b = ((b ^ a) - rotateLeft(a, 14)) | 0;
  return ((c ^ b) - rotateLeft(b, 24)) >>> 0;
};

const HASHES = {
  one_at_a_time: oneAtATime,
  crc16,
  crc32,
  crc32a,
  fnv1_64: fnv1(FNV_64_LOW, FNV_64_PRIME_LOW),
  fnv1a_64: fnv1a(FNV_64_LOW, FNV_64_PRIME_LOW),
  fnv1_32: fnv1(FNV_32, FNV_32_PRIME),
  fnv1a_32: fnv1a(FNV_32, FNV_32_PRIME),
  hsieh,
  murmur,
  jenkins,
} as const;

export type HashName = keyof typeof HASHES | "md5";

export const HASH_NAMES = [...(Object.keys(HASHES) as HashName[]), "md5"] as const;

export function hashNamed(name: HashName, md5: Md5): Hash {
  if (name !== "md5") return HASHES[name];
  return (bytes, from, to) => partialWordAt(md5(bytes.subarray(from, to)), 0, 4) >>> 0;
}
