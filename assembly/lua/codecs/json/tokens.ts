// Splits JSON into tokens. It accepts the same input as Redis's cjson, including the numbers of C's strtod. A NUL byte
// ends the input. A token that is a complete value is also pushed on Lua's stack.
import { parsedDouble, readDouble } from "../../../base/double";
import { Message } from "../message";
import { push, Type } from "../values";
import * as Char from "./characters";
import { LETTER_U, readString } from "./strings";

/** This many decimal digits always fit in a signed 64-bit integer. */
const MAX_INTEGER_DIGITS: usize = 18;
const CURRENT: usize = memory.data(32, 4);

/** The value of a punctuation token is its character. The tokens up to `Null` are complete values. */
export const enum Token {
  String = 1,
  Number,
  Boolean,
  Null,
  End,
  InvalidToken,
  InvalidNumber,
  InvalidEscape,
  InvalidUnicodeEscape,
  UnterminatedString,
  Comma = 0x2c,
  Colon = 0x3a,
  ArrayBegin = 0x5b,
  ArrayEnd = 0x5d,
  ObjectBegin = 0x7b,
  ObjectEnd = 0x7d,
}

/** | L | text | end | at | tokenAt | allowsInvalidNumbers | */
@unmanaged
export class Tokens {
  L: usize;
  private text: usize;
  private end: usize;
  private at: usize;
  /** The address of the last token, or of the error in it. */
  private tokenAt: usize;
  private allowsInvalidNumbers: bool;

  static begin(L: usize, text: usize, length: u32, allowsInvalidNumbers: bool): Tokens {
    const tokens = changetype<Tokens>(CURRENT);
    tokens.L = L;
    tokens.text = tokens.at = text;
    tokens.end = text + length;
    tokens.allowsInvalidNumbers = allowsInvalidNumbers;
    return tokens;
  }

  get consumedBytes(): usize {
    return this.at - this.text;
  }

  /** Skips the next token if it is this punctuation and no whitespace precedes it. This is faster than `next`. */
  @inline skip(token: Token): bool {
    if (load<u8>(this.at) != token) return false;
    this.at++;
    return true;
  }

  next(): Token {
    let at = this.at;
    let byte = <u32>load<u8>(at);
    while (byte <= 0x20 && isWhitespace(byte)) byte = load<u8>(++at);
    this.tokenAt = at;
    if (byte == Char.QUOTE) return this.string(at + 1);
    if (byte - Char.ZERO < 10 || byte == Char.MINUS) return this.number(at);
    if (!isPunctuation(byte)) return this.word(at);
    this.at = at + 1;
    return <Token>byte;
  }

  /** Raises the error for the last token. */
  raiseUnexpected(expected: string, found: Token): void {
    const message = Message.begin("Expected ").text(expected).text(" but found ").text(describe(found));
    message
      .text(" at character ")
      .integer(this.tokenAt - this.text + 1)
      .raise(this.L);
  }

  private string(text: usize): Token {
    const stop = readString(this.L, text);
    this.at = stop + 1;
    if (load<u8>(stop) == Char.QUOTE) return Token.String;
    this.tokenAt = stop;
    if (load<u8>(stop) == 0) return Token.UnterminatedString;
    return load<u8>(stop, 1) == LETTER_U ? Token.InvalidUnicodeEscape : Token.InvalidEscape;
  }

  private number(at: usize): Token {
    if (!this.allowsInvalidNumbers && isInvalidNumber(at)) return Token.InvalidNumber;
    return this.integer(at) ? Token.Number : this.anyNumber(at);
  }

  /** Reads the most common number, which is a short unsigned integer before punctuation. Otherwise returns false. */
  @inline private integer(start: usize): bool {
    let at = start;
    let value: i64 = 0;
    for (let digit: u32; (digit = <u32>load<u8>(at) - Char.ZERO) < 10; at++) value = value * 10 + digit;
    const next = <u32>load<u8>(at);
    if (at == start || at - start > MAX_INTEGER_DIGITS || !isPunctuation(next)) return false;
    this.at = at;
    push(this.L, Type.Number).number = <f64>value;
    return true;
  }

  private anyNumber(at: usize): Token {
    const stop = readDouble(at, this.end);
    if (stop == at) return Token.InvalidNumber;
    this.at = isNaN(parsedDouble) ? skipNanPayload(stop) : stop;
    push(this.L, Type.Number).number = parsedDouble;
    return Token.Number;
  }

  private word(at: usize): Token {
    if (load<u8>(at) == 0) return Token.End;
    if (load<u32>(at) == Char.NULL) {
      this.at = at + 4;
      push(this.L, Type.LightUserdata).content = 0;
      return Token.Null;
    }
    const isTrue = load<u32>(at) == Char.TRUE;
    if (isTrue || (load<u64>(at) & 0xffffffffff) == Char.FALSE) {
      this.at = at + (isTrue ? 4 : 5);
      push(this.L, Type.Boolean).content = usize(isTrue);
      return Token.Boolean;
    }
    return this.allowsInvalidNumbers && isInvalidNumber(at) ? this.number(at) : Token.InvalidToken;
  }
}

function isWhitespace(byte: u32): bool {
  return byte == 0x20 || byte == 0x0a || byte == 0x09 || byte == 0x0d;
}

function isPunctuation(byte: u32): bool {
  const brace = byte | 0x20; // a square bracket differs from a brace in this bit
  return brace == Char.OBJECT_BEGIN || brace == Char.OBJECT_END || byte == Char.COMMA || byte == Char.COLON;
}

/** Returns true for a plus sign, a leading zero, a hexadecimal number, infinity and NaN. */
function isInvalidNumber(text: usize): bool {
  if (load<u8>(text) == Char.PLUS) return true;
  const at = text + usize(load<u8>(text) == Char.MINUS);
  const second = <u32>load<u8>(at, 1);
  if (load<u8>(at) == Char.ZERO) return (second | 0x20) == 0x78 || second - Char.ZERO < 10;
  const lowerCase = (load<u32>(at) & 0xffffff) | 0x202020;
  return lowerCase == Char.INF || lowerCase == Char.NAN;
}

/** Skips the letters, digits and underscores in parentheses that strtod allows after "nan". */
function skipNanPayload(start: usize): usize {
  if (load<u8>(start) != 0x28) return start;
  let at = start + 1;
  while (isWordCharacter(load<u8>(at))) at++;
  return load<u8>(at) == 0x29 ? at + 1 : start;
}

function isWordCharacter(byte: u32): bool {
  return byte - Char.ZERO < 10 || (byte | 0x20) - 0x61 < 26 || byte == 0x5f;
}

// prettier-ignore
function describe(token: Token): string {
  switch (token) {
    case Token.String: return "T_STRING";
    case Token.Number: return "T_NUMBER";
    case Token.Boolean: return "T_BOOLEAN";
    case Token.Null: return "T_NULL";
    case Token.End: return "T_END";
    case Token.Comma: return "T_COMMA";
    case Token.Colon: return "T_COLON";
    case Token.ArrayBegin: return "T_ARR_BEGIN";
    case Token.ArrayEnd: return "T_ARR_END";
    case Token.ObjectBegin: return "T_OBJ_BEGIN";
    case Token.ObjectEnd: return "T_OBJ_END";
    case Token.InvalidNumber: return "invalid number";
    case Token.InvalidEscape: return "invalid escape code";
    case Token.InvalidUnicodeEscape: return "invalid unicode escape code";
    case Token.UnterminatedString: return "unexpected end of string";
    default: return "invalid token";
  }
}
