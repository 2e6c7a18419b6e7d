// Encodes commands as RESP multibulk requests, for sending to a server, for the replication stream and for
// the AOF.
import { copyBytes } from "../base/copies.ts";

const CR = 13;
const LF = 10;
const ARRAY = 42;
const BULK = 36;
const ZERO = 48;
const encoder = new TextEncoder();

/** One argument of a request. Strings are encoded as UTF-8. */
export type Part = string | number | Uint8Array;

/**
 * A request with one large argument that stays in its existing `blocks`, to avoid copying it. `head` and
 * `tail` are the RESP bytes around it.
 */
export interface LongRequest {
  readonly head: Uint8Array;
  readonly blocks: readonly Uint8Array[];
  readonly tail: Uint8Array;
}

/**
 * Encodes a RESP multibulk request.
 * @returns a new array, such as `*2\r\n$4\r\nECHO\r\n$2\r\nhi\r\n`
 */
export function encodeRequest(parts: readonly Part[]): Uint8Array {
  const bodies = parts.map(bodyOf);
  const bytes = new Uint8Array(headerLength(bodies.length) + sizeOf(bodies));
  put(bytes, head(bytes, 0, ARRAY, bodies.length), bodies);
  return bytes;
}

/**
 * Encodes the bytes before and after one argument of `length` bytes, which the caller supplies separately.
 * See `LongRequest`.
 */
export function encodeAround(
  before: readonly Part[],
  length: number,
  after: readonly Part[],
): { head: Uint8Array; tail: Uint8Array } {
  const [first, last] = [before.map(bodyOf), after.map(bodyOf)];
  const count = first.length + 1 + last.length;
  const start = new Uint8Array(headerLength(count) + sizeOf(first) + headerLength(length));
  head(start, put(start, head(start, 0, ARRAY, count), first), BULK, length);
  const end = new Uint8Array(2 + sizeOf(last));
  end.set([CR, LF]);
  put(end, 2, last);
  return { head: start, tail: end };
}

const bodyOf = (part: Part): Uint8Array => (part instanceof Uint8Array ? part : encoder.encode(String(part)));

function sizeOf(bodies: readonly Uint8Array[]): number {
  let size = 0;
  for (const body of bodies) size += bulkBytes(body.length);
  return size;
}

function put(bytes: Uint8Array, from: number, bodies: readonly Uint8Array[]): number {
  let at = from;
  for (const body of bodies) at = writeBulk(bytes, at, body, 0, body.length);
  return at;
}

/** Writes `length` bytes as a bulk string. Returns the offset after it. */
export function writeBulk(
  target: Uint8Array,
  at: number,
  bytes: Uint8Array,
  from: number,
  length: number,
): number {
  return endLine(target, copyBytes(bytes, from, from + length, target, head(target, at, BULK, length)));
}

/** Like `writeBulk`, for ASCII text. */
export function writeAscii(target: Uint8Array, at: number, text: string): number {
  const start = head(target, at, BULK, text.length);
  for (let i = 0; i < text.length; i++) target[start + i] = text.charCodeAt(i);
  return endLine(target, start + text.length);
}

function endLine(target: Uint8Array, at: number): number {
  target[at] = CR;
  target[at + 1] = LF;
  return at + 2;
}

/** Returns the encoded size of a bulk string of `length` bytes. */
export const bulkBytes = (length: number): number => headerLength(length) + length + 2;

export function headerLength(value: number): number {
  let length = 4;
  for (let rest = value; rest > 9; rest = Math.floor(rest / 10)) length++;
  return length;
}

/**
 * Writes a RESP header of `headerLength(value)` bytes: the type byte, a non-negative number and CRLF. Returns
 * the offset after it.
 */
export function head(bytes: Uint8Array, start: number, type: number, value: number): number {
  let at = start + headerLength(value) - 2;
  bytes[start] = type;
  for (let digit = at - 1, rest = value; digit > start; digit--, rest = Math.floor(rest / 10))
    bytes[digit] = ZERO + (rest % 10);
  bytes[at++] = CR;
  bytes[at++] = LF;
  return at;
}
