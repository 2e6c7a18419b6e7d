// Encodes RESP2 and RESP3 replies into an arena (a growable output buffer). Command handlers write all their
// replies through the `Reply` class.
import { Buffer } from "node:buffer";
import { isAscii } from "../base/ascii.ts";
import { fromUnicode } from "../base/byte-text.ts";
import { copyBytes } from "../base/copies.ts";
import type { ReplyError } from "./errors.ts";

/** A growable byte buffer to which replies are appended. */
export interface Arena {
  /**
   * The buffer, which `end` indexes. Read this property again after `reserve`, which may replace the buffer.
   */
  readonly bytes: Uint8Array;
  /** The write position. */
  end: number;
  /** Ensures space for `length` more bytes. Throws OUT_OF_MEMORY if that is not possible. */
  reserve(length: number): void;
}

/** A range of bytes, given by address and length, in the memory that contains the arena. */
export interface Slice {
  readonly ptr: number;
  readonly length: number;
}

const CR = 13;
const LF = 10;
const ZERO = 48;

/** Texts up to this length are copied in a loop, which is cheaper than creating a Buffer. */
const FEW_BYTES = 64;

const encoder = new TextEncoder();

/**
 * Returns the RESP line of an error reply as a latin1 string (one byte per character). A character above
 * U+00FF is encoded as UTF-8, because truncating it to its low byte could produce CR or LF.
 */
export const errorLine = (text: string): string =>
  `-${text.replace(/[\r\n]/g, " ").replace(/[\u0100-\uffff]+/g, fromUnicode)}\r\n`;

export class Reply {
  /** The RESP version of the current client. */
  protocol: 2 | 3 = 2;

  constructor(private readonly arena: Arena) {}

  /** Writes a simple string. The text must not contain CR or LF. */
  simple(text: string): void {
    this.#text(`+${text}\r\n`);
  }

  /**
   * Writes an error, one byte per character, because the text may quote arbitrary request bytes. CR and LF
   * become spaces.
   */
  error(error: ReplyError | string): void {
    this.#text(errorLine(typeof error === "string" ? error : error.message));
  }

  ok(): void {
    this.#text("+OK\r\n"); // `simple` would build a new string
  }

  /** Writes an integer. Pass a bigint for the full 64-bit range. */
  integer(value: number | bigint): void {
    this.#number(58, value);
  }

  /** Writes a boolean in RESP3, or 1 or 0 in RESP2. */
  boolean(value: boolean): void {
    if (this.protocol === 3) this.#text(value ? "#t\r\n" : "#f\r\n");
    else this.integer(value ? 1 : 0);
  }

  /** Writes a double in RESP3, or a bulk string in RESP2. `text` is the number formatted as Redis does. */
  double(text: string): void {
    if (this.protocol === 3) this.#text(`,${text}\r\n`);
    else this.bulk(text);
  }

  /**
   * Writes a big number in RESP3, or a bulk string in RESP2. It writes one byte per character, because a
   * script may supply arbitrary bytes.
   */
  bigNumber(digits: string): void {
    if (this.protocol === 3) this.#text(`(${digits}\r\n`);
    else this.bulkLatin1(digits);
  }

  /** Writes a bulk string from a string (as UTF-8), a byte array or a slice of the arena's memory. */
  bulk(value: string | Uint8Array | Slice): void {
    if (typeof value === "string")
      return value.length <= FEW_BYTES && isAscii(value)
        ? this.bulkLatin1(value)
        : this.bulk(encoder.encode(value));
    this.#number(36, value.length);
    this.#raw(value);
    this.#crlf();
  }

  /** Writes a byte string as a bulk string. */
  bulkLatin1(text: string): void {
    if (text.length > FEW_BYTES) return this.bulk(Buffer.from(text, "latin1"));
    this.#number(36, text.length);
    this.#text(text);
    this.#crlf();
  }

  /** Writes bytes[from, from + length) as a bulk string. `bytes` must not be the arena's memory. */
  bulkFrom(bytes: Uint8Array, from: number, length: number): void {
    this.#number(36, length);
    const { arena } = this;
    arena.reserve(length);
    arena.end = copyBytes(bytes, from, from + length, arena.bytes, arena.end);
    this.#crlf();
  }

  /**
   * Writes a verbatim string in RESP3, or a bulk string in RESP2. `format` has three letters: `txt` or `mkd`.
   */
  verbatim(format: string, value: string | Uint8Array): void {
    if (this.protocol === 2) return this.bulk(value);
    const bytes = typeof value === "string" ? encoder.encode(value) : value;
    this.#number(61, bytes.length + 4);
    this.#raw(encoder.encode(`${format}:`));
    this.#raw(bytes);
    this.#crlf();
  }

  /** Writes a null: `_` in RESP3, the null bulk string in RESP2. */
  null(): void {
    this.#text(this.protocol === 3 ? "_\r\n" : "$-1\r\n");
  }

  /** Writes a null array: `_` in RESP3, `*-1` in RESP2. */
  nullArray(): void {
    this.#text(this.protocol === 3 ? "_\r\n" : "*-1\r\n");
  }

  /** Writes the header of an array with `length` elements. */
  array(length: number): void {
    this.#number(42, length);
  }

  /** Writes the header of a map with `length` pairs (a flat array in RESP2). */
  map(length: number): void {
    if (this.protocol === 3) this.#number(37, length);
    else this.#number(42, length * 2);
  }

  /** Writes the header of a set with `length` elements (an array in RESP2). */
  set(length: number): void {
    this.#number(this.protocol === 3 ? 126 : 42, length);
  }

  /** Writes the header of an out-of-band push message with `length` elements (an array in RESP2). */
  push(length: number): void {
    this.#number(this.protocol === 3 ? 62 : 42, length);
  }

  /**
   * Writes the header of `length` attribute pairs, which describe the reply that follows them. RESP3 only.
   */
  attributes(length: number): void {
    this.#number(124, length);
  }

  /** Appends bytes that are already encoded as RESP. */
  raw(bytes: Uint8Array): void {
    this.#raw(bytes);
  }

  #text(text: string): void {
    const { arena } = this;
    arena.reserve(text.length);
    const { bytes, end } = arena;
    for (let i = 0; i < text.length; i++) bytes[end + i] = text.charCodeAt(i);
    arena.end = end + text.length;
  }

  #raw(value: Uint8Array | Slice): void {
    const { arena } = this;
    arena.reserve(value.length);
    if (value instanceof Uint8Array) copyBytes(value, 0, value.length, arena.bytes, arena.end);
    else copyBytes(arena.bytes, value.ptr, value.ptr + value.length, arena.bytes, arena.end);
    arena.end += value.length;
  }

  #crlf(): void {
    const { arena } = this;
    arena.reserve(2);
    const { bytes, end } = arena;
    bytes[end] = CR;
    bytes[end + 1] = LF;
    arena.end = end + 2;
  }

  #number(type: number, value: number | bigint): void {
    const { arena } = this;
    arena.reserve(24);
    const { bytes } = arena;
    let at = arena.end;
    bytes[at++] = type;
    if (typeof value === "number" && value >= 0 && value < 10) {
      bytes[at++] = ZERO + value;
    } else {
      const digits = value.toString();
      for (let i = 0; i < digits.length; i++) bytes[at++] = digits.charCodeAt(i);
    }
    bytes[at++] = CR;
    bytes[at++] = LF;
    arena.end = at;
  }
}
