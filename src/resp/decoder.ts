// Incremental parser for RESP requests, both multibulk and inline. It records the address and length of each
// argument in an argv table, without copying or allocating per request. Inline arguments are unescaped in
// place.
//
// Each connection has its own decoder, and a request may be split at any byte. For an incomplete request, the
// decoder stores its progress relative to the request's first byte, so the caller may move the bytes before
// more arrive. Earlier chunks are not parsed again, so the cost is linear in the request size.
//
// The grammar, limits and error messages are those of Redis 7.0. As in Redis, the two bytes after a bulk
// string's data are skipped without checking that they are CRLF.

import { integerAt, NOT_INTEGER } from "../base/integer.ts";
import { argumentCountAt, decodeArguments, MAX_SHORT_BULK_BYTES } from "./short-requests.ts";

/**
 * The memory that contains the request bytes and the argv table. Implemented on top of WebAssembly memory.
 */
export interface RequestMemory {
  /** The whole memory as bytes. */
  readonly bytes: Uint8Array;
  /** The same memory as 32-bit words. */
  readonly u32: Uint32Array;
  /** Index in `u32` of the argv table, which has an address and a length for each argument. */
  readonly argv: number;
  /**
   * Grows the argv table to fit `count` arguments. This may move the table and replace the views. Returns
   * false if out of memory.
   */
  reserveArgv(count: number): boolean;
}

/** Results of `next`. */
export const INCOMPLETE = 0;
export const REQUEST = 1;
export const MALFORMED = 2;
export type Decoded = typeof INCOMPLETE | typeof REQUEST | typeof MALFORMED;

/** Maximum length in bytes of an inline request or a length header. */
const LINE_LIMIT = 65536;
/** The argv table grows by this many arguments at a time. */
const ARGV_STEP = 1024;
const INT_MAX = 2147483647;
/** Limits for unauthenticated clients: the number of arguments, and the bytes per argument. */
const UNAUTHENTICATED_MAX_ARGS = 10;
const UNAUTHENTICATED_MAX_BULK_BYTES = 16384;

const CR = 13;
const LF = 10;
const ASTERISK = 42;
const DOLLAR = 36;
const ZERO = 48;
const NINE = 57;
const QUOTE = 34;
const APOSTROPHE = 39;
const BACKSLASH = 92;

/**
 * An incomplete line up to this length is rescanned from its start. The fast paths do not reset `#lineSeen`,
 * so that field must stay 0 for every line that is short enough for them.
 */
const SHORT_LINE = 32;
export class Decoder {
  /** The number of arguments of the current request. Final once `next` returns REQUEST. */
  argc = 0;
  /** Address of the first byte of the current request. */
  start = 0;
  /** Address of the next byte to decode. */
  at = 0;
  /** The protocol error after `next` returns MALFORMED, without the `ERR ` prefix. */
  error = "";
  /** True if the current request is a multibulk, so its bytes are already valid RESP. */
  multibulk = false;
  /** False while the client still has to authenticate. Only small requests are accepted then. */
  trusted = true;
  /** The value of `proto-max-bulk-len`, in bytes. */
  bulkLimit = 536870912;

  /** The number of bulk strings still expected in the current multibulk. 0 between requests. */
  #remaining = 0;
  /** Length of the bulk string whose data is expected next, or -1 if its `$` header is expected. */
  #bulkLength = -1;
  /**
   * Arguments of an incomplete request that were found in earlier chunks, as pairs of offset (from the
   * request's start) and length. All connections share one argv table, so the arguments are saved here until
   * the request is complete, and then merged back into the table.
   */
  #saved: Uint32Array | undefined;
  /** The number of arguments in `#saved`, which may have spare capacity. */
  #savedCount = 0;
  /** The number of bytes of the current line already scanned without finding its end. */
  #lineSeen = 0;

  /**
   * The minimum number of bytes, counted from `keepFrom`, that decoding needs to continue. Used to size the
   * input buffer.
   */
  get wanted(): number {
    return this.at - this.keepFrom + (this.#bulkLength < 0 ? 1 : this.#bulkLength + 2);
  }

  /**
   * Address of the first byte that the caller must keep: the start of the incomplete request, or the start of
   * the next request if no request is in progress.
   */
  get keepFrom(): number {
    return this.#remaining > 0 ? this.start : this.at;
  }

  /** The number of bytes decoded so far of an incomplete request. */
  get decodedBytes(): number {
    return this.at - this.keepFrom;
  }

  /** Total size in bytes of the arguments that `suspend` has saved. */
  get argumentBytes(): number {
    let total = 0;
    for (let i = 0; i < this.#savedCount; i++) total += this.#saved![i * 2 + 1]!;
    return total;
  }

  /** Resumes decoding after the caller has moved the bytes that started at `keepFrom` to address `from`. */
  resume(from: number): void {
    this.at = from + (this.at - this.keepFrom);
    this.start = from;
  }

  get isBetweenRequests(): boolean {
    return this.#remaining === 0;
  }

  /** Makes the multibulk at [start, end) the current request. The caller has decoded it. */
  skipTo(start: number, end: number, argc: number): void {
    this.start = start;
    this.at = end;
    this.argc = argc;
    this.multibulk = true;
  }

  /** Discards the current request. Decoding continues with a new request. */
  reset(): void {
    this.#remaining = 0;
    this.#saved = undefined;
    this.#savedCount = 0;
    this.#lineSeen = 0;
    this.argc = 0;
  }

  /**
   * Saves the arguments found so far of an incomplete request. The caller must keep the request's bytes from
   * `start` on.
   */
  suspend(memory: RequestMemory): void {
    const known = this.#savedCount;
    if (this.#remaining === 0 || this.argc === known) return;
    const words = this.argc * 2;
    if (this.#saved === undefined || words > this.#saved.length) {
      const larger = new Uint32Array(known === 0 ? words : words * 2);
      if (this.#saved !== undefined) larger.set(this.#saved);
      this.#saved = larger;
    }
    const { u32, argv } = memory;
    for (let from = argv, to = known * 2; to < words; from += 2, to += 2) {
      this.#saved[to] = u32[from]! - this.start;
      this.#saved[to + 1] = u32[from + 1]!;
    }
    this.#savedCount = this.argc;
  }

  /** Inserts the saved arguments at the front of the argv table. Returns false if out of memory. */
  #mergeSaved(memory: RequestMemory): boolean {
    const saved = this.#saved!;
    if (!memory.reserveArgv(this.argc)) return false;
    const { u32, argv } = memory;
    const words = this.#savedCount * 2;
    u32.copyWithin(argv + words, argv, argv + this.argc * 2 - words);
    for (let i = 0; i < words; i += 2) {
      u32[argv + i] = saved[i]! + this.start;
      u32[argv + i + 1] = saved[i + 1]!;
    }
    this.#saved = undefined;
    this.#savedCount = 0;
    return true;
  }

  /**
   * Decodes up to the end of the next request.
   * @param end address after the last byte received
   * @returns REQUEST with its arguments in the argv table, INCOMPLETE, or MALFORMED with `error` set.
   */
  next(memory: RequestMemory, end: number): Decoded {
    for (;;) {
      if (this.#remaining === 0) {
        this.start = this.at;
        this.argc = 0;
        if (this.at >= end) return INCOMPLETE;
        this.multibulk = memory.bytes[this.at] === ASTERISK;
        if (this.multibulk && this.#decodeShort(memory, end)) return REQUEST;
        const found = this.multibulk ? this.#head(memory, end) : this.#inline(memory, end);
        if (found !== REQUEST) return found;
        if (!this.multibulk) {
          if (this.argc === 0) continue; // ignore an empty line
          return REQUEST;
        }
        if (this.#remaining === 0) continue; // ignore an empty multibulk (*0)
      }
      return this.#bulks(memory, end);
    }
  }

  /** Returns false and leaves the decoder unchanged if the next request is not a short one. */
  #decodeShort(memory: RequestMemory, end: number): boolean {
    const count =
      this.trusted && this.bulkLimit >= MAX_SHORT_BULK_BYTES ? argumentCountAt(memory.bytes, this.at) : 0;
    if (count === 0 || !memory.reserveArgv(count)) return false;
    const after = decodeArguments(memory.bytes, this.at, end, count, memory.u32, memory.argv);
    if (after !== 0) this.skipTo(this.at, after, count);
    return after !== 0;
  }

  /** Parses the `*count` header. Here REQUEST means that the header was consumed and `#remaining` is set. */
  #head(memory: RequestMemory, end: number): Decoded {
    const { bytes } = memory;
    const eol = lineEnd(bytes, this.at + this.#lineSeen, end, true);
    if (eol < 0) return this.#awaitLine(-1 - eol, end, "too big mbulk count string");
    this.#lineSeen = 0;
    const count = integerAt(bytes, this.at + 1, eol);
    if (count === NOT_INTEGER || count > INT_MAX) return this.#malformed("invalid multibulk length");
    if (count > UNAUTHENTICATED_MAX_ARGS && !this.trusted)
      return this.#malformed("unauthenticated multibulk length");
    this.at = eol + 2;
    this.#remaining = count > 0 ? count : 0;
    this.#bulkLength = -1;
    return REQUEST;
  }

  #bulks(memory: RequestMemory, end: number): Decoded {
    let { bytes, u32, argv } = memory;
    while (this.#remaining > 0) {
      if (this.#bulkLength < 0) {
        const found = this.#bulkHead(bytes, end);
        if (found !== REQUEST) return found;
      }
      const length = this.#bulkLength;
      if (end - this.at < length + 2) return INCOMPLETE;
      // Grow the table as arguments arrive, not by the count that the client declared.
      const index = this.argc - this.#savedCount;
      if (index % ARGV_STEP === 0) {
        if (!memory.reserveArgv(index + ARGV_STEP)) return this.#malformed("too many arguments for memory");
        ({ bytes, u32, argv } = memory);
      }
      const pair = argv + index * 2;
      u32[pair] = this.at;
      u32[pair + 1] = length;
      this.argc++;
      this.at += length + 2;
      this.#bulkLength = -1;
      this.#remaining--;
    }
    if (this.#savedCount > 0 && !this.#mergeSaved(memory))
      return this.#malformed("too many arguments for memory");
    return REQUEST;
  }

  /** Parses the `$length` header. */
  #bulkHead(bytes: Uint8Array, end: number): Decoded {
    const at = this.at;
    // Fast path: most lengths have one or two digits, so there is no need to search for the end of the line.
    if (at + 5 < end && bytes[at] === DOLLAR) {
      const first = bytes[at + 1]! - ZERO;
      if (first >= 0 && first <= 9) {
        if (bytes[at + 2] === CR) {
          this.#bulkLength = first;
          this.at = at + 4;
          return REQUEST;
        }
        const second = bytes[at + 2]! - ZERO;
        if (first > 0 && second >= 0 && second <= 9 && bytes[at + 3] === CR) {
          this.#bulkLength = first * 10 + second;
          this.at = at + 5;
          return REQUEST;
        }
      }
    }
    const eol = lineEnd(bytes, at + this.#lineSeen, end, false);
    if (eol < 0) return this.#awaitLine(-1 - eol, end, "too big bulk count string");
    this.#lineSeen = 0;
    if (bytes[at] !== DOLLAR) {
      return this.#malformed(`expected '$', got '${String.fromCharCode(bytes[at]!)}'`);
    }
    const length = integerAt(bytes, at + 1, eol);
    if (length === NOT_INTEGER || length < 0 || length > this.bulkLimit) {
      return this.#malformed("invalid bulk length");
    }
    if (length > UNAUTHENTICATED_MAX_BULK_BYTES && !this.trusted)
      return this.#malformed("unauthenticated bulk length");
    this.#bulkLength = length;
    this.at = eol + 2;
    return REQUEST;
  }

  /**
   * Parses an inline request: a line of words with shell-like quoting. `"..."` supports the escapes \n \r \t
   * \b \a and \xhh; `'...'` supports only \'.
   */
  #inline(memory: RequestMemory, end: number): Decoded {
    let eol = this.at + this.#lineSeen;
    const { bytes } = memory;
    while (eol < end && bytes[eol] !== LF && bytes[eol] !== 0) eol++;
    if (eol === end || bytes[eol] !== LF) return this.#awaitLine(eol, end, "too big inline request");
    this.#lineSeen = 0;
    const next = eol + 1;
    if (eol > this.at && bytes[eol - 1] === CR) eol--;
    let at = this.at;
    for (;;) {
      while (at < eol && isSpace(bytes[at]!)) at++;
      if (at === eol) break;
      // `#word` returns -1 for unbalanced quotes, and also if the argv table cannot grow. Both cases produce
      // the same error.
      const after = this.#word(memory, at, eol);
      if (after < 0) return this.#malformed("unbalanced quotes in request");
      at = after;
    }
    this.at = next;
    return REQUEST;
  }

  /**
   * Unescapes the word at `at` in place and adds it to the argv table. Returns the address after the word.
   * Returns -1 if a quote is not closed, if a closing quote is followed by a non-space, or if the argv table
   * cannot grow.
   */
  #word(memory: RequestMemory, at: number, eol: number): number {
    if (!memory.reserveArgv(this.argc + 1)) return -1;
    const { bytes, u32, argv } = memory;
    const begin = at;
    let out = at;
    while (at < eol && !endsWord(bytes[at]!)) {
      const quote = bytes[at]!;
      if (quote !== QUOTE && quote !== APOSTROPHE) {
        bytes[out++] = bytes[at++]!;
        continue;
      }
      at++;
      for (;;) {
        if (at >= eol) return -1;
        const byte = bytes[at]!;
        if (byte === quote) break;
        if (byte !== BACKSLASH || at + 1 >= eol) {
          bytes[out++] = byte;
          at++;
        } else if (quote === APOSTROPHE) {
          if (bytes[at + 1] === APOSTROPHE) at++;
          bytes[out++] = bytes[at++]!;
        } else if (bytes[at + 1] === 120 && at + 3 < eol && isHex(bytes[at + 2]!) && isHex(bytes[at + 3]!)) {
          bytes[out++] = hexValue(bytes[at + 2]!) * 16 + hexValue(bytes[at + 3]!);
          at += 4;
        } else {
          bytes[out++] = unescape(bytes[at + 1]!);
          at += 2;
        }
      }
      at++;
      if (at === eol || isSpace(bytes[at]!)) break; // a closing quote ends the word
      return -1;
    }
    u32[argv + this.argc * 2] = begin;
    u32[argv + this.argc * 2 + 1] = out - begin;
    this.argc++;
    return at;
  }

  /** Handles a line whose end has not arrived yet. `seenTo` is the address at which to resume the search. */
  #awaitLine(seenTo: number, end: number, tooLong: string): Decoded {
    if (end - this.at > LINE_LIMIT) return this.#malformed(tooLong);
    if (seenTo - this.at > SHORT_LINE) this.#lineSeen = seenTo - this.at;
    return INCOMPLETE;
  }

  #malformed(reason: string): Decoded {
    this.error = `Protocol error: ${reason}`;
    return MALFORMED;
  }
}

/**
 * Returns the address of the first CR at or after `from`, provided that the byte after it has arrived. If there
 * is no such CR, returns -1 minus the address at which the search stopped. (Bitwise NOT would fail for addresses
 * of 2 GiB and above.)
 * @param stopsAtNul true for the header of a request, which Redis searches as a C string
 */
function lineEnd(bytes: Uint8Array, from: number, end: number, stopsAtNul: boolean): number {
  let at = from;
  for (; at < end - 1; at++) {
    const byte = bytes[at]!;
    if (byte === CR) return at;
    if (byte === 0 && stopsAtNul) break;
  }
  return -1 - at;
}

function isSpace(byte: number): boolean {
  return byte === 32 || (byte >= 9 && byte <= 13);
}

/**
 * Returns true if the byte ends an unquoted word. Vertical tab and form feed are skipped between words, but
 * do not end a word.
 */
function endsWord(byte: number): boolean {
  return byte === 32 || byte === 9 || byte === LF || byte === CR;
}

function isHex(byte: number): boolean {
  return (byte >= ZERO && byte <= NINE) || (byte >= 97 && byte <= 102) || (byte >= 65 && byte <= 70);
}

function hexValue(byte: number): number {
  return byte <= NINE ? byte - ZERO : (byte | 32) - 87;
}

function unescape(byte: number): number {
  switch (byte) {
    case 110:
      return LF;
    case 114:
      return CR;
    case 116:
      return 9;
    case 98:
      return 8;
    case 97:
      return 7;
    default:
      return byte;
  }
}
