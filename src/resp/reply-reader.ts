// Parses RESP2 replies, for code in which slotmesh acts as a client. The reader is designed for a few short
// replies, not for speed: an incomplete reply is parsed again from its start when more bytes arrive. If the
// input ended inside a bulk string, the next attempt waits until that whole string has arrived. Replies
// longer than REPLY_LIMIT are rejected.
import { ReplyError } from "./errors.ts";

/**
 * A parsed reply. Errors are returned as values, not thrown, because they can also appear inside an array.
 */
export type ReplyValue = string | number | null | ReplyError | readonly ReplyValue[];

/** Maximum size of a reply in bytes. */
const REPLY_LIMIT = 67_108_864;

const CR = 13;
const LF = 10;
const decoder = new TextDecoder();
const decodeUtf8 = (bytes: Uint8Array): string => decoder.decode(bytes);

/** Thrown when the input ends in the middle of a reply. `next` catches it. */
const UNFINISHED = Symbol("unfinished");

export class ReplyReader {
  /** The input buffer. The unread bytes are in [#at, #end). */
  #bytes = new Uint8Array(0);
  #at = 0;
  #end = 0;
  /** The reply that starts at `#at` cannot be complete until `#end` reaches this offset. */
  #neededEnd = 0;

  /** @param decode converts the bytes of a string reply to text. Default: UTF-8. */
  constructor(private readonly decode: (bytes: Uint8Array) => string = decodeUtf8) {}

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

  /**
   * Appends a chunk and calls `take` for each complete reply.
   * @returns an error if the input is not valid RESP2, after which the reader is unusable
   */
  read(chunk: Uint8Array, take: (value: ReplyValue) => void): Error | undefined {
    this.feed(chunk);
    for (;;) {
      let value: ReplyValue | undefined;
      try {
        value = this.next();
      } catch (reason) {
        return reason instanceof Error ? reason : new Error(String(reason));
      }
      if (value === undefined) return undefined;
      take(value);
    }
  }

  /**
   * Returns the next complete reply, or undefined if more bytes are needed. Throws an Error if the input is
   * not valid RESP2.
   */
  next(): ReplyValue | undefined {
    if (this.#end < this.#neededEnd) return undefined;
    const start = this.#at;
    try {
      return this.#value();
    } catch (reason) {
      this.#at = start;
      if (reason !== UNFINISHED) throw reason;
      if (Math.max(this.#end, this.#neededEnd) - start <= REPLY_LIMIT) return undefined;
      throw new Error("reply is too long", { cause: reason });
    }
  }

  #value(): ReplyValue {
    const line = this.#line();
    const text = line.slice(1);
    switch (line[0]) {
      case "+":
        return text;
      case "-":
        return new ReplyError(text);
      case ":":
        return Number(text);
      case "$":
        return text === "-1" ? null : this.#bulk(count(line));
      case "*":
        return text === "-1" ? null : Array.from({ length: count(line) }, () => this.#value());
      default:
        throw new Error(`reply is not valid RESP2: ${JSON.stringify(line.slice(0, 40))}`);
    }
  }

  #line(): string {
    const end = this.#bytes.indexOf(CR, this.#at);
    if (end < 0 || end + 1 >= this.#end) throw UNFINISHED;
    if (this.#bytes[end + 1] !== LF) throw new Error("reply line does not end in CRLF");
    const line = this.decode(this.#bytes.subarray(this.#at, end));
    this.#at = end + 2;
    return line;
  }

  #bulk(length: number): string {
    const end = this.#at + length;
    if (this.#end < end + 2) {
      this.#neededEnd = end + 2;
      throw UNFINISHED;
    }
    const text = this.decode(this.#bytes.subarray(this.#at, end));
    this.#at = end + 2;
    return text;
  }
}

function count(line: string): number {
  if (!/^.\d{1,9}$/.test(line))
    throw new Error(`reply has an invalid length: ${JSON.stringify(line.slice(0, 40))}`);
  return Number(line.slice(1));
}

/** Parses one complete reply. Throws an Error if it is not valid RESP2. */
export function readReply(reply: Uint8Array): ReplyValue {
  const reader = new ReplyReader();
  reader.feed(reply);
  return reader.next() ?? null;
}
