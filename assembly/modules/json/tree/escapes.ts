// The bytes that a string in JSON text cannot contain unescaped: quotes, backslashes and control characters.
import { Char } from "../characters";

/** The letters of the escapes for the bytes 8 to 13. */
const CONTROL_LETTERS: usize = memory.data<u8>([0x62, 0x74, 0x6e, 0x75, 0x66, 0x72]); // b t n u f r

export abstract class Escapes {
  @inline static isNeeded(code: u32): bool {
    return code < <u32>Char.SPACE || code == Char.QUOTE || code == Char.BACKSLASH;
  }

  /** Returns the address of the first byte that needs an escape, or `end`. Reads nothing beyond `end`. */
  @inline static find(from: usize, end: usize): usize {
    let at = from;
    for (; end - at >= 16; at += 16) {
      const found = Escapes.mask(v128.load(at));
      if (found != 0) return at + ctz(found);
    }
    while (at < end && !Escapes.isNeeded(load<u8>(at))) at++;
    return at;
  }

  /** Returns one bit for each of 16 bytes, which is set if the byte needs an escape. */
  @inline static mask(bytes: v128): i32 {
    // Flipping bit 1 turns the quote into 0x20, and keeps the control characters below it.
    const isLow = i8x16.le_u(v128.xor(bytes, i8x16.splat(2)), i8x16.splat(0x20));
    return i8x16.bitmask(v128.or(isLow, i8x16.eq(bytes, i8x16.splat(<i8>Char.BACKSLASH))));
  }

  /** Returns the character after the backslash in the escape of a byte that needs one. */
  @inline static letter(byte: u32): u32 {
    if (byte >= <u32>Char.SPACE) return byte;
    return byte - 8 < 6 ? <u32>load<u8>(CONTROL_LETTERS + byte - 8) : Char.U;
  }
}
