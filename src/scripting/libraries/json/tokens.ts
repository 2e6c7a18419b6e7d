// A JSON tokenizer that matches the one in Redis's cjson (lua_cjson.c). The input is NUL-terminated, and an
// embedded NUL byte also ends the input.
import type { Lua } from "../../lua/lua.ts";
import { NumberReader } from "../number-reader.ts";
import type { Output } from "../output.ts";
import { option, OPTIONS } from "./options.ts";

export type Token =
  | "T_OBJ_BEGIN"
  | "T_OBJ_END"
  | "T_ARR_BEGIN"
  | "T_ARR_END"
  | "T_STRING"
  | "T_NUMBER"
  | "T_BOOLEAN"
  | "T_NULL"
  | "T_COLON"
  | "T_COMMA"
  | "T_END"
  | "T_ERROR";

const PUNCTUATION = new Map<number, Token>([
  [0, "T_END"],
  [0x2c, "T_COMMA"],
  [0x3a, "T_COLON"],
  [0x5b, "T_ARR_BEGIN"],
  [0x5d, "T_ARR_END"],
  [0x7b, "T_OBJ_BEGIN"],
  [0x7d, "T_OBJ_END"],
]);
const PUNCTUATION_BY_BYTE = Array.from({ length: 256 }, (_, byte) => PUNCTUATION.get(byte));

const LITERALS = [
  { text: "true", token: "T_BOOLEAN" },
  { text: "false", token: "T_BOOLEAN" },
  { text: "null", token: "T_NULL" },
] as const;

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const MINUS = 0x2d;

/** Maps the character after a backslash to the byte that it represents. */
const ESCAPES = new Map(
  Array.from('"\\/btnfr', (letter, i) => [letter.charCodeAt(0), '"\\/\b\t\n\f\r'.charCodeAt(i)]),
);

export class JsonTokens {
  /**
   * For T_STRING: the address and length of the bytes in Lua's memory. Valid until the next token is read.
   */
  start = 0;
  length = 0;
  /** For T_NUMBER: the value. For T_BOOLEAN: 1 or 0. */
  number = 0;
  /** Zero-based offset of the token, or of the error. */
  index = 0;
  /** For T_ERROR: the error description. */
  problem = "";
  readonly #numbers = new NumberReader();
  #text = 0;
  #at = 0;
  #options = 0;

  /** @param unescaped buffer for decoding strings that contain escape sequences */
  constructor(
    private readonly lua: Lua,
    private readonly unescaped: Output,
  ) {}

  /** @param text address of the input's first byte */
  begin(text: number, options: number): void {
    this.#text = text;
    this.#at = text;
    this.#options = options;
  }

  /** Number of bytes consumed. */
  get offset(): number {
    return this.#at - this.#text;
  }

  next(): Token {
    const { bytes } = this.lua;
    let byte = bytes[this.#at]!;
    while (byte === 0x20 || byte === 0x0a || byte === 0x09 || byte === 0x0d) byte = bytes[++this.#at]!;
    this.index = this.offset;
    if (byte === QUOTE) return this.#string();
    const punctuation = PUNCTUATION_BY_BYTE[byte];
    if (punctuation === undefined) return this.#numberOrLiteral(byte);
    if (byte !== 0) this.#at++;
    return punctuation;
  }

  #numberOrLiteral(byte: number): Token {
    const allowsInvalidNumbers = option(this.lua, this.#options, OPTIONS.decodeInvalidNumbers) !== 0;
    if (byte === MINUS || (byte >= 0x30 && byte <= 0x39))
      return !allowsInvalidNumbers && this.#isInvalidNumber()
        ? this.#error("invalid number")
        : this.#number();
    for (const { text, token } of LITERALS) {
      if (!this.#startsWith(text, this.#at)) continue;
      this.#at += text.length;
      this.number = text === "true" ? 1 : 0;
      return token;
    }
    const mayBeNumber = byte === 0x2b || (byte | 0x20) === 0x69 || (byte | 0x20) === 0x6e;
    return mayBeNumber && allowsInvalidNumbers && this.#isInvalidNumber()
      ? this.#number()
      : this.#error("invalid token");
  }

  #error(problem: string): Token {
    this.problem = problem;
    this.index = this.offset;
    return "T_ERROR";
  }

  #number(): Token {
    this.number = this.#numbers.read(this.lua.bytes, this.#at);
    if (this.#numbers.end === this.#at) return this.#error("invalid number");
    this.#at = this.#numbers.end;
    return "T_NUMBER";
  }

  /** Returns true if the input continues with a number that C's strtod accepts but JSON does not allow. */
  #isInvalidNumber(): boolean {
    const { bytes } = this.lua;
    let at = this.#at;
    if (bytes[at] === 0x2b) return true;
    if (bytes[at] === MINUS) at++;
    const first = bytes[at]!;
    const second = bytes[at + 1]!;
    if (first === 0x30) return (second | 0x20) === 0x78 || (second >= 0x30 && second <= 0x39);
    return (
      first > 0x39 && first < 0x80 && (this.#startsWith("inf", at, 0x20) || this.#startsWith("nan", at, 0x20))
    );
  }

  /** @param ignored bit mask to ignore in the comparison; 0x20 makes it case-insensitive */
  #startsWith(text: string, at: number, ignored = 0): boolean {
    const { bytes } = this.lua;
    for (let i = 0; i < text.length; i++) if ((bytes[at + i]! | ignored) !== text.charCodeAt(i)) return false;
    return true;
  }

  #string(): Token {
    const { bytes } = this.lua;
    const start = ++this.#at;
    let at = start;
    for (let byte = bytes[at]; byte !== QUOTE; byte = bytes[++at]) {
      if (byte !== BACKSLASH && byte !== 0) continue;
      this.#at = at;
      return byte === 0 ? this.#error("unexpected end of string") : this.#escapedString(start);
    }
    this.start = start;
    this.length = at - start;
    this.#at = at + 1;
    return "T_STRING";
  }

  /**
   * Decodes a string that contains escape sequences. The string begins at `start`, and `#at` is at its first
   * backslash.
   */
  #escapedString(start: number): Token {
    const { lua, unescaped } = this;
    unescaped.clear();
    let copied = start;
    for (;;) {
      const byte = lua.bytes[this.#at]!;
      if (byte !== QUOTE && byte !== BACKSLASH && byte !== 0) {
        this.#at++;
        continue;
      }
      unescaped.copy(copied, this.#at - copied);
      if (byte === 0) return this.#error("unexpected end of string");
      if (byte === QUOTE) break;
      const letter = lua.bytes[this.#at + 1]!;
      const plain = ESCAPES.get(letter);
      if (plain !== undefined) {
        unescaped.byte(plain);
        this.#at += 2;
      } else if (letter !== 0x75) return this.#error("invalid escape code");
      else if (!this.#unicode()) return this.#error("invalid unicode escape code");
      copied = this.#at;
    }
    this.#at++;
    this.start = unescaped.start;
    this.length = unescaped.length;
    return "T_STRING";
  }

  /**
   * Decodes a \uXXXX escape or a surrogate pair and writes it as UTF-8. Returns false if the escape is
   * invalid.
   */
  #unicode(): boolean {
    let code = this.#hexadecimal(this.#at + 2);
    if (code < 0) return false;
    let length = 6;
    if ((code & 0xf800) === 0xd800) {
      const { bytes } = this.lua;
      if ((code & 0x400) !== 0 || bytes[this.#at + 6] !== BACKSLASH || bytes[this.#at + 7] !== 0x75)
        return false;
      const low = this.#hexadecimal(this.#at + 8);
      if (low < 0 || (low & 0xfc00) !== 0xdc00) return false;
      code = 0x10000 + ((code & 0x3ff) << 10) + (low & 0x3ff);
      length = 12;
    }
    const { unescaped } = this;
    if (code <= 0x7f) unescaped.byte(code);
    else {
      if (code <= 0x7ff) unescaped.byte(0xc0 | (code >> 6));
      else {
        if (code <= 0xffff) unescaped.byte(0xe0 | (code >> 12));
        else {
          unescaped.byte(0xf0 | (code >> 18));
          unescaped.byte(0x80 | ((code >> 12) & 0x3f));
        }
        unescaped.byte(0x80 | ((code >> 6) & 0x3f));
      }
      unescaped.byte(0x80 | (code & 0x3f));
    }
    this.#at += length;
    return true;
  }

  /** Parses four hexadecimal digits. Returns -1 if they are invalid. */
  #hexadecimal(at: number): number {
    let value = 0;
    for (let i = 0; i < 4; i++) {
      const byte = this.lua.bytes[at + i]!;
      const letter = byte | 0x20;
      if (byte >= 0x30 && byte <= 0x39) value = value * 16 + byte - 0x30;
      else if (letter >= 0x61 && letter <= 0x66) value = value * 16 + letter - 0x57;
      else return -1;
    }
    return value;
  }
}
