// Merges the RESP replies of several shards into one reply for the proxy's client. Each shard answers one
// part (a sub-request) of the client's request. An error from any shard is normally the result.
import { copyBytes } from "../../base/copies.ts";
import { readReply } from "../../resp/reply-reader.ts";
import { ReplyScanner } from "../../resp/reply-scanner.ts";
import { releaseBuffer, acquireBuffer } from "./buffer-pool.ts";
import type { Parts } from "./split.ts";

export type Merge =
  /** Add up the integer replies. */
  | "sum"
  /** Use the smallest integer, or the smallest one per element of arrays. */
  | "least"
  /** The replies are all the same: use the first. */
  | "any"
  /** Use the first reply that is not an error. */
  | "first success"
  /** Combine arrays of 0 and 1 with a logical AND per element. */
  | "every"
  /** Concatenate the arrays. */
  | "joined"
  /** Build one array with an element per key, in the order of the request's keys. */
  | "in order";

/** The position of one shard's reply in the buffer. */
interface Part {
  readonly from: number;
  readonly to: number;
}

const ERROR = "-".charCodeAt(0);
const LONG_ERROR = "!".charCodeAt(0);
const ARRAY = "*".charCodeAt(0);
const NUMBER = ":".charCodeAt(0);
const CR = 13;
const LF = 10;
const ZERO = 48;
const encoder = new TextEncoder();
const decoder = new TextDecoder();
const scanner = new ReplyScanner();

export class Merger {
  /** Contains the shards' replies in order of arrival, followed by the merged reply. */
  readonly #buffer = acquireBuffer();
  readonly #parts: Part[] = [];
  /** Number of replies received so far. */
  count = 0;

  get bytes(): Uint8Array {
    return this.#buffer.bytes;
  }

  /**
   * Copies one shard's reply into the buffer.
   * @param part the index of the sub-request that it answers
   */
  add(reply: Uint8Array, from: number, to: number, part: number): void {
    const buffer = this.#buffer;
    buffer.reserve(to - from);
    const start = buffer.end;
    buffer.end = copyBytes(reply, from, to, buffer.bytes, start);
    this.#parts[part] = { from: start, to: buffer.end };
    this.count++;
  }

  /**
   * Merges the replies. Throws an Error if a reply has the wrong type or length for the command.
   * @param keys for the "in order" merge: the part that each key belongs to
   * @returns the range of the merged reply in `bytes`, valid until `release`
   */
  merge(merge: Merge, keys: Parts): readonly [from: number, to: number] {
    if (merge !== "first success")
      for (const part of this.#parts) if (this.#isError(part)) return [part.from, part.to];
    switch (merge) {
      case "any":
        return [this.#parts[0]!.from, this.#parts[0]!.to];
      case "first success": {
        const { from, to } = this.#parts.find((part) => !this.#isError(part)) ?? this.#parts[0]!;
        return [from, to];
      }
      case "sum":
        return this.#append(`:${this.#parts.reduce((sum, part) => sum + this.#number(part), 0)}\r\n`);
      case "least":
        return this.#least();
      case "every":
        return this.#every();
      case "joined":
        return this.#join();
      case "in order":
        return this.#order(keys);
      default:
        return merge satisfies never;
    }
  }

  /** Returns the buffer to the pool. The merger must not be used afterwards. */
  release(): void {
    releaseBuffer(this.#buffer);
  }

  #isError({ from }: Part): boolean {
    return this.bytes[from] === ERROR || this.bytes[from] === LONG_ERROR;
  }

  #number({ from, to }: Part): number {
    if (this.bytes[from] !== NUMBER) throw new Error("a shard's reply is not an integer");
    return Number(decoder.decode(this.bytes.subarray(from + 1, to)));
  }

  #least(): readonly [from: number, to: number] {
    const replies = this.#parts.map(({ from, to }) => readReply(this.bytes.subarray(from, to)));
    const lists = replies.map((reply) => [reply].flat().map(Number));
    const least = lists[0]!.map((_, i) => `:${Math.min(...lists.map((list) => list[i]!))}\r\n`);
    return this.#append((Array.isArray(replies[0]) ? `*${least.length}\r\n` : "") + least.join(""));
  }

  #every(): readonly [from: number, to: number] {
    const lists = this.#parts.map(({ from, to }) => readReply(this.bytes.subarray(from, to)));
    const [first = null, ...others] = lists;
    if (!Array.isArray(first)) throw new Error("a shard's reply is not an array");
    const all = first.map((value, i) =>
      others.every((other) => Array.isArray(other) && other[i] === value) ? value : 0,
    );
    return this.#append(`*${all.length}\r\n${all.map((value) => `:${String(value)}\r\n`).join("")}`);
  }

  #join(): readonly [from: number, to: number] {
    const count = this.#parts.reduce((sum, { from }) => sum + countAt(this.bytes, from), 0);
    const [start] = this.#append(`*${count}\r\n`);
    for (const { from, to } of this.#parts) this.#copy(this.bytes.indexOf(LF, from) + 1, to);
    return [start, this.#buffer.end];
  }

  #order({ ofKey, keyCounts }: Parts): readonly [from: number, to: number] {
    const buffer = this.#buffer;
    // The offset of the next unread element in each part.
    const next = this.#parts.map(({ from }, part) => {
      if (buffer.bytes[from] !== ARRAY || countAt(buffer.bytes, from) !== keyCounts[part])
        throw new Error("a shard's reply does not have exactly one element per key");
      return buffer.bytes.indexOf(LF, from) + 1;
    });
    const [start] = this.#append(`*${ofKey.length}\r\n`);
    for (let key = 0; key < ofKey.length;) {
      const part = ofKey[key]!;
      const from = next[part]!;
      let to = from;
      do to = scanner.next(buffer.bytes, to);
      while (ofKey[++key] === part); // copy consecutive elements of the same part at once
      next[part] = to;
      this.#copy(from, to);
    }
    return [start, buffer.end];
  }

  #append(text: string): readonly [from: number, to: number] {
    const buffer = this.#buffer;
    buffer.reserve(text.length);
    const start = buffer.end;
    buffer.end += encoder.encodeInto(text, buffer.bytes.subarray(start)).written;
    return [start, buffer.end];
  }

  #copy(from: number, to: number): void {
    const buffer = this.#buffer;
    buffer.reserve(to - from);
    buffer.bytes.copyWithin(buffer.end, from, to);
    buffer.end += to - from;
  }
}

/** Returns the element count of the RESP array that starts at `from`. */
function countAt(bytes: Uint8Array, from: number): number {
  let count = 0;
  for (let at = from + 1; bytes[at] !== CR; at++) count = count * 10 + bytes[at]! - ZERO;
  return count;
}
