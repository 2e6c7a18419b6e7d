// Parses a server's replies, for code in which slotmesh acts as a client. An incomplete reply is parsed again
// from its start when more bytes arrive. That would take quadratic time for a long reply, so a scanner first
// finds the end of such a reply.
import { bytesOf, byteText } from "../base/byte-text.ts";
import { integerAt, NOT_INTEGER } from "../base/integer.ts";
import { printableLine } from "../base/printable.ts";
import { ReplyError } from "./errors.ts";
import { ReplyScanner } from "./reply-scanner.ts";

/**
 * A parsed reply. Errors are returned as values, not thrown, because they can also appear inside an array.
 */
export type ReplyValue = string | number | null | ReplyError | readonly ReplyValue[];

/**
 * A reply whose bulk strings are bytes. A status is a byte string, an error is printable, and a map is a flat array.
 * Inside an array, an integer that a number would round is a string of digits.
 */
export type RawReply = Uint8Array | string | number | null | ReplyError | readonly RawReply[];

/** Maximum size of a decoded reply in bytes. */
const REPLY_LIMIT = 67_108_864;
/** An incomplete reply above this size is not parsed again until it is complete. */
const LONG_REPLY_BYTES = 16_384;
const MAX_LINE_BYTES = 65_536;

const CR = 13;
const LF = 10;
const DOLLAR = 36;
const COLON = 58;
const PUSH = 62;
/** The RESP2 type that represents each RESP3 type in a RawReply. */
const RESP2_TYPES: Readonly<Record<string, string>> = {
  ",": "+",
  "#": "+",
  "(": "+",
  "=": "$",
  _: "$",
  "~": "*",
  ">": "*",
  "%": "*",
};
/** The length of the longest integer reply. */
const INTEGER_BYTES = 23;
const NO_BYTES = new Uint8Array(0);
const OK = bytesOf("+OK\r\n");
const decoder = new TextDecoder();
type Decode = (bytes: Uint8Array) => string;
const decodeUtf8: Decode = (bytes) => decoder.decode(bytes);

/** Thrown when the input ends in the middle of a reply. `next` catches it. */
const UNFINISHED = Symbol("unfinished");

export class ReplyReader {
  /** The input buffer. The unread bytes are in [#at, #end). */
  #bytes: Uint8Array;
  #at = 0;
  #end: number;
  /** The reply that starts at `#at` cannot be complete until `#end` reaches this offset. */
  #neededEnd = 0;
  #scanner: ReplyScanner | undefined;
  /** Number of unread bytes that `#scanner` has already seen. */
  #scanned = 0;

  /** @param input the first input, which is not copied */
  constructor(input: Uint8Array = NO_BYTES) {
    this.#bytes = input;
    this.#end = input.length;
  }

  feed(chunk: Uint8Array): void {
    const kept = this.#end - this.#at;
    if (this.#end + chunk.length > this.#bytes.length) {
      const larger = new Uint8Array(Math.max(kept + chunk.length, kept * 2));
      larger.set(this.#bytes.subarray(this.#at, this.#end));
      this.#bytes = larger;
      this.#neededEnd -= this.#at;
      this.#at = 0;
      this.#end = kept;
    }
    this.#bytes.set(chunk, this.#end);
    this.#end += chunk.length;
  }

  /** Returns the next line as a byte string, without its line ending. Throws an Error if it is too long. */
  nextLine(): string | undefined {
    const unread = this.#bytes.subarray(this.#at, this.#end);
    const end = unread.indexOf(LF);
    if (end < 0 && unread.length > MAX_LINE_BYTES)
      throw new Error("protocol error: the reply line is too long");
    if (end < 0) return undefined;
    this.#at += end + 1;
    return byteText(unread, 0, unread[end - 1] === CR ? end - 1 : end);
  }

  /** Returns a copy of the next RESP2 or RESP3 reply, undecoded and of any size. Throws like `next`. */
  nextEncoded(): Uint8Array | undefined {
    const unread = this.#bytes.subarray(this.#at, this.#end);
    const end = this.#scan();
    if (end < 0) return undefined;
    this.#at += end;
    // A subscriber's reader is long-lived, so it must not keep the buffer of a large message.
    if (this.#at === this.#end) {
      this.#bytes = NO_BYTES;
      this.#at = this.#end = this.#neededEnd = 0;
    }
    return unread.slice(0, end);
  }

  /** Like `nextEncoded`, but returns the first `maxBytes` of a longer reply. The reader is unusable after that. */
  nextStart(maxBytes: number): Uint8Array | undefined {
    if (this.#end - this.#at <= maxBytes) return this.nextEncoded();
    return (this.nextEncoded() ?? this.#bytes.subarray(this.#at)).slice(0, maxBytes);
  }

  /**
   * Returns the next RESP2 or RESP3 reply of any size, without decoding its bulk strings. Throws like `next`.
   * @param onPush receives the push messages that precede the reply
   */
  nextRaw(onPush: (message: RawReply) => void): RawReply | undefined {
    for (;;) {
      // Nearly all replies about keys are integers or bulk strings, which need no scan.
      const simple = this.nextInteger() ?? this.#nextBulk();
      if (simple !== undefined) return simple;
      const encoded = this.nextEncoded();
      if (encoded === undefined) return undefined;
      // The bulk strings are views of the copy, so they stay valid when more input arrives.
      const copy = new ReplyReader(encoded);
      if (encoded[0] !== PUSH) return copy.#value();
      onPush(copy.#value());
    }
  }

  /** Consumes the next reply if it is `+OK`, which is much cheaper than `next`. Returns true if it was. */
  skipOk(): boolean {
    const bytes = this.#bytes;
    const at = this.#at;
    if (at + OK.length > this.#end) return false;
    for (let i = 0; i < OK.length; i++) if (bytes[at + i] !== OK[i]) return false;
    this.#at += OK.length;
    return true;
  }

  /** Consumes and returns the next reply if it is a complete integer. Unlike `nextEncoded`, this allocates nothing. */
  nextInteger(): number | undefined {
    return this.#nextNumber(COLON);
  }

  /** Consumes and returns a copy of the next reply if it is a complete bulk string. */
  #nextBulk(): Uint8Array | undefined {
    const start = this.#at;
    const length = this.#nextNumber(DOLLAR) ?? -1;
    if (length >= 0 && this.#at + length + 2 <= this.#end) return this.#bulk(length).slice();
    this.#at = start;
    return undefined;
  }

  /** Consumes the next line if it is complete, and consists of the type byte and a number. */
  #nextNumber(type: number): number | undefined {
    const bytes = this.#bytes;
    const at = this.#at;
    if (this.#scanned > 0 || at === this.#end || bytes[at] !== type) return undefined;
    const lastAt = Math.min(this.#end, at + INTEGER_BYTES) - 1;
    let end = at + 1;
    while (end < lastAt && bytes[end] !== CR) end++;
    const value = end < lastAt && bytes[end + 1] === LF ? integerAt(bytes, at + 1, end) : NOT_INTEGER;
    if (value === NOT_INTEGER) return undefined;
    this.#at = end + 2;
    return value;
  }

  /**
   * Returns the next complete reply, or undefined if more bytes are needed. Throws an Error if the input is
   * not valid RESP2, after which the reader is unusable.
   * @param decode converts the bytes of a string to text. Default: UTF-8.
   */
  next(decode = decodeUtf8): ReplyValue | undefined {
    if (this.#end < this.#neededEnd) return undefined;
    const start = this.#at;
    try {
      if (this.#scanned > 0 && this.#scan() < 0) throw UNFINISHED;
      return this.#value(decode) as ReplyValue;
    } catch (reason) {
      this.#at = start;
      if (reason !== UNFINISHED) throw reason;
      if (this.#scanned === 0 && this.#end - start > LONG_REPLY_BYTES) this.#scan();
      if (Math.max(this.#end, this.#neededEnd) - start <= REPLY_LIMIT) return undefined;
      throw new Error("reply is too long", { cause: reason });
    }
  }

  /** Scans the new input. Returns the length of the next reply, or a negative number if it is incomplete. */
  #scan(): number {
    const unread = this.#bytes.subarray(this.#at, this.#end);
    const end = (this.#scanner ??= new ReplyScanner()).next(unread, this.#scanned);
    this.#scanned = end < 0 ? unread.length : 0;
    return end;
  }

  /** Without `decode`, keeps bulk strings as bytes and accepts RESP3. */
  #value(decode?: Decode): RawReply {
    const line = (decode ?? byteText)(this.#line());
    const text = line.slice(1);
    const isNull = text === "-1" || line === "_";
    switch (decode ? line[0] : (RESP2_TYPES[line[0]!] ?? line[0])) {
      case "+":
        return text;
      case "-":
        return new ReplyError(decode ? text : printableLine(text));
      case ":":
        return decode === undefined && isUnsafeInteger(text) ? text : Number(text);
      case "$": {
        const bytes = isNull ? null : this.#bulk(count(line));
        return bytes && decode ? decode(bytes) : bytes;
      }
      case "*":
        if (isNull) return null;
        return Array.from({ length: count(line) * (line[0] === "%" ? 2 : 1) }, () => this.#value(decode));
      default:
        throw new Error(`reply is not valid RESP2: ${JSON.stringify(line.slice(0, 40))}`);
    }
  }

  #line(): Uint8Array {
    const end = this.#bytes.indexOf(CR, this.#at);
    if (end < 0 || end + 1 >= this.#end) throw UNFINISHED;
    if (this.#bytes[end + 1] !== LF) throw new Error("reply line does not end in CRLF");
    const line = this.#bytes.subarray(this.#at, end);
    this.#at = end + 2;
    return line;
  }

  #bulk(length: number): Uint8Array {
    const end = this.#at + length;
    if (this.#end < end + 2) {
      this.#neededEnd = end + 2;
      throw UNFINISHED;
    }
    const data = this.#bytes.subarray(this.#at, end);
    this.#at = end + 2;
    return data;
  }
}

const isUnsafeInteger = (text: string): boolean =>
  !Number.isSafeInteger(Number(text)) && /^-?\d+$/.test(text);

function count(line: string): number {
  if (!/^.\d{1,10}$/.test(line))
    throw new Error(`reply has an invalid length: ${JSON.stringify(line.slice(0, 40))}`);
  return Number(line.slice(1));
}

/** Parses one complete reply. Throws an Error if it is not valid RESP2. */
export function readReply(reply: Uint8Array): ReplyValue {
  return new ReplyReader(reply).next() ?? null;
}

/** Converts a RESP2 map (a flat array of names and values) to a Map. Any other reply gives an empty Map. */
export function fieldsOf(reply: ReplyValue | undefined): ReadonlyMap<string, ReplyValue> {
  const flat: readonly ReplyValue[] = Array.isArray(reply) ? reply : [];
  return new Map(flat.flatMap((name, i) => (i % 2 === 0 ? [[String(name), flat[i + 1] ?? null]] : [])));
}
