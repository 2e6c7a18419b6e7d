// Validates and encodes UTF-8.

/** Returns false for overlong forms, surrogates, code points above U+10FFFF and incomplete sequences. */
export function isUtf8(ptr: usize, length: u32): bool {
  const end = ptr + length;
  let at = ptr;
  while (at < end) {
    if (load<i8>(at) < 0) {
      const bytes = sequenceBytes(at, end);
      if (bytes == 0) return false;
      at += bytes;
    } else {
      at = skipAscii(at + 1, end);
    }
  }
  return true;
}

function skipAscii(from: usize, end: usize): usize {
  let at = from;
  for (; end - at >= 16; at += 16) {
    const high = i8x16.bitmask(v128.load(at));
    if (high != 0) return at + ctz(high);
  }
  while (at < end && load<i8>(at) >= 0) at++;
  return at;
}

/** Returns the length of the multi-byte sequence at `at`, or 0 if it is invalid. */
function sequenceBytes(at: usize, end: usize): u32 {
  const first = <u32>load<u8>(at);
  const bytes = clz(~first << 24);
  if (first < 0xc2 || bytes > 4 || bytes > <u32>(end - at)) return 0;
  let code = first & (0x7f >> bytes);
  for (let i: u32 = 1; i < bytes; i++) {
    const bits = (<u32>load<u8>(at + i)) ^ 0x80;
    if (bits > 0x3f) return 0;
    code = (code << 6) | bits;
  }
  return encodedBytes(code) == bytes && code <= 0x10ffff && code - 0xd800 >= 0x800 ? bytes : 0;
}

/** Returns the length of a code point in UTF-8. */
export function encodedBytes(code: u32): u32 {
  return code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
}

/** Writes the `encodedBytes(code)` bytes of a code point. */
export function encodeUtf8(code: u32, at: usize): void {
  const bytes = encodedBytes(code);
  let rest = code;
  for (let i = bytes - 1; i > 0; i--, rest >>= 6) store<u8>(at + i, 0x80 | (rest & 0x3f));
  store<u8>(at, bytes == 1 ? rest : (0xf00 >> bytes) | rest);
}
