// Reads the tokens of a path's text. Spaces are allowed between any two tokens; other whitespace is not.
import { Cause, Refusal } from "../../../wire/refusal";
import { Char } from "../characters";

/** The result of `peek` at the end of the text. */
export const END_OF_TEXT: i32 = -1;
/** Longer than any array, and small enough for sums of indexes to fit in an i32. */
export const MAX_INDEX: i32 = 1 << 29;

// Bitmaps of the ASCII characters that a name without quotes can contain: letters, digits and #$%+-/:^_`~
const NAME_CHARACTERS_LOW: u64 = 0x07ffa83800000000;
const NAME_CHARACTERS_HIGH: u64 = 0x47ffffffc7fffffe;

export function isDigit(byte: i32): bool {
  return <u32>(byte - Char.ZERO) <= 9;
}

export function isQuote(byte: i32): bool {
  return byte == Char.QUOTE || byte == Char.SINGLE_QUOTE;
}

export function isNameCharacter(byte: i32): bool {
  return <u32>byte < 128 && (((byte < 64 ? NAME_CHARACTERS_LOW : NAME_CHARACTERS_HIGH) >> byte) & 1) != 0;
}

@unmanaged
export class Scanner {
  start: usize;
  at: usize;
  end: usize;

  /** Returns the next byte, which may be a space. */
  @inline current(): i32 {
    return this.at < this.end ? <i32>load<u8>(this.at) : END_OF_TEXT;
  }

  /** Skips spaces, and returns the first byte of the next token. */
  peek(): i32 {
    while (this.current() == Char.SPACE) this.at++;
    return this.current();
  }

  /** Consumes the next token if it is the character `byte`. */
  @inline accept(byte: i32): bool {
    const isNext = this.peek() == byte;
    if (isNext) this.at++;
    return isNext;
  }

  /** Consumes the next token if it is the ASCII text `word`. */
  acceptWord(word: string): bool {
    this.peek();
    if (this.end - this.at < <usize>word.length) return false;
    for (let i = 0; i < word.length; i++) if (<i32>load<u8>(this.at + i) != word.charCodeAt(i)) return false;
    this.at += word.length;
    return true;
  }

  /** Returns true if the next token is a number. */
  isAtNumber(): bool {
    const byte = this.peek();
    return isDigit(byte) || (byte == Char.MINUS && this.isDigitAt(this.at + 1));
  }

  @inline isDigitAt(at: usize): bool {
    return at < this.end && isDigit(load<u8>(at));
  }

  /** Consumes an integer, and returns it clamped to ±MAX_INDEX. A leading zero is the whole integer. */
  integer(): i32 {
    const sign = this.accept(Char.MINUS) ? -1 : 1;
    if (this.accept(Char.ZERO)) return 0;
    let value: i64 = 0;
    while (this.isDigitAt(this.at)) value = min(value * 10 + load<u8>(this.at++) - Char.ZERO, MAX_INDEX);
    return sign * <i32>value;
  }

  /** Returns the refusal for a syntax error at the current position, which counts bytes from 0. */
  expected(what: string): i32 {
    const refusal = Refusal.begin("ERR invalid JSON path at position ", Cause.PathSyntax);
    return refusal
      .integer(this.at - this.start)
      .text(": expected ")
      .text(what)
      .status();
  }
}

/** Returns true if the latest `compilePath` has returned `status` because of the syntax, and not because of a limit. */
export function isInvalidPath(status: i32): bool {
  return Refusal.hasCause(status, Cause.PathSyntax);
}
