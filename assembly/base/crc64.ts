// CRC-64 (Jones polynomial, reflected, no inversion), the checksum of RDB files and DUMP payloads.
// Short inputs use slicing-by-8: table k contains the CRC of each byte followed by k zero bytes.
//
// WebAssembly has no carry-less multiplication, so a long input is first reduced modulo a sparse multiple of the
// polynomial, which takes only XORs. The multiple is x^SPAN plus x^(SPAN - d) for each distance d in `Crc64.carry`.
// Its eighth power is also a multiple and has the same terms, counted in bytes. Removing a byte from the input and
// XORing it into the bytes at those distances therefore leaves the CRC unchanged.

const REFLECTED_POLYNOMIAL: u64 = 0x95ac9329ac4bc9b5;
const TABLE_SIZE: usize = 256 << 3;
const tables = memory.data(16384, 64);
const SPAN: u32 = 1024;
const BLOCK: u32 = 8192;
/** The removed bytes: | the last SPAN bytes of the previous block | the current block, BLOCK bytes | */
const REMOVED = memory.data(SPAN + BLOCK, 64);
let ready = false;

function prepare(): void {
  for (let byte: usize = 0; byte < 256; byte++) {
    let crc = byte as u64;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >> 1) ^ REFLECTED_POLYNOMIAL : crc >> 1;
    store<u64>(tables + (byte << 3), crc);
  }
  for (let table: usize = 1; table < 8; table++) {
    const here = tables + table * TABLE_SIZE;
    for (let byte: usize = 0; byte < 256; byte++) {
      const before = load<u64>(here - TABLE_SIZE + (byte << 3));
      store<u64>(here + (byte << 3), (before >> 8) ^ load<u64>(tables + ((before as usize & 255) << 3)));
    }
  }
  ready = true;
}

abstract class Crc64 {
  @inline static from(table: usize, byte: u64): u64 {
    return load<u64>(tables + table * TABLE_SIZE + ((byte as usize & 255) << 3));
  }
  /** Returns the XOR of the removed bytes that are carried into the 16 bytes at `at` + SPAN. */
  @inline static carry(at: usize): v128 {
    let sum = v128.xor(v128.load(at), v128.load(at, SPAN - 950));
    sum = v128.xor(sum, v128.xor(v128.load(at, SPAN - 904), v128.load(at, SPAN - 897)));
    sum = v128.xor(sum, v128.xor(v128.load(at, SPAN - 809), v128.load(at, SPAN - 792)));
    sum = v128.xor(sum, v128.xor(v128.load(at, SPAN - 739), v128.load(at, SPAN - 709)));
    return v128.xor(sum, v128.xor(v128.load(at, SPAN - 320), v128.load(at, SPAN - 284)));
  }
}

/**
 * Updates the checksum `start` (0 initially) with `length` bytes and returns the result.
 * Check value: "123456789" gives e9c6d914c4b8d9ca.
 */
export function crc64(start: u64, ptr: usize, length: u32): u64 {
  if (!ready) prepare();
  if (length < 2 * SPAN) return crcByTable(start, ptr, length);
  const whole = length & ~15;
  return crcByTable(crcByReduction(start, ptr, whole), ptr + whole, length - whole);
}

/** `length` must be a multiple of 16, and greater than SPAN. */
function crcByReduction(start: u64, ptr: usize, length: u32): u64 {
  memory.fill(REMOVED, 0, SPAN);
  store<u64>(REMOVED, start); // only the distance SPAN reaches these bytes, and carries them into the first eight
  const rest = ptr + length - SPAN;
  for (let at = ptr; at < rest;) {
    const end = REMOVED + min<usize>(BLOCK, rest - at);
    for (let to = REMOVED; to < end; to += 16, at += 16)
      v128.store(to, v128.xor(v128.load(at), Crc64.carry(to)), SPAN);
    memory.copy(REMOVED, end, SPAN);
  }
  // The last SPAN bytes stay, so they carry nothing. Each result replaces 16 bytes that are not read again.
  memory.fill(REMOVED + SPAN, 0, SPAN);
  for (let i: usize = 0; i < SPAN; i += 16)
    v128.store(REMOVED + i, v128.xor(v128.load(rest + i), Crc64.carry(REMOVED + i)));
  return crcByTable(0, REMOVED, SPAN);
}

function crcByTable(start: u64, ptr: usize, length: u32): u64 {
  let crc = start;
  let at = ptr;
  const end = ptr + length;
  for (; at + 8 <= end; at += 8) {
    crc ^= load<u64>(at);
    crc =
      Crc64.from(7, crc) ^
      Crc64.from(6, crc >> 8) ^
      Crc64.from(5, crc >> 16) ^
      Crc64.from(4, crc >> 24) ^
      Crc64.from(3, crc >> 32) ^
      Crc64.from(2, crc >> 40) ^
      Crc64.from(1, crc >> 48) ^
      Crc64.from(0, crc >> 56);
  }
  for (; at < end; at++) crc = (crc >> 8) ^ Crc64.from(0, crc ^ load<u8>(at));
  return crc;
}
