// Constants and helpers for compact frames. A frame is one encoded cluster bus message. Compact frames are
// smaller than the frames of Redis's format, and only slotmesh nodes use them.
//
// A compact frame is a MessagePack byte string (0xc6 and a 4-byte length) that contains one array of
// integers, strings and byte strings. Redis frames start with "R", so both formats can be mixed on one link.
//
// The library, msgpackr, can also decode maps, errors, regular expressions and its own "record" type, and it
// generates code to decode records. A peer must not be able to trigger these features, so `isFlatArray`
// checks each array before msgpackr decodes it.

import { TYPES } from "../layout.ts";
import type { Body, BodyType, InterestBody } from "../message.ts";

const INTEREST_TYPES = [
  "interestRequest",
  "interestReply",
  "interestAdded",
  "interestAck",
] as const satisfies readonly InterestBody["type"][];

/** Message types indexed by type code: Redis's types, then the types that exist only in compact frames. */
export const COMPACT_TYPES = [...TYPES, ...INTEREST_TYPES] as const satisfies readonly BodyType[];

export const isInterestMessage = (body: Body): body is InterestBody =>
  (INTEREST_TYPES as readonly BodyType[]).includes(body.type);

export const COMPACT_MARK = 0xc6;
export const COMPACT_HEAD_BYTES = 5;
/**
 * Maximum size of a compact frame in bytes; longer frames are rejected. A heartbeat that gossips about the
 * maximum number of nodes needs about a quarter of this limit.
 */
export const COMPACT_FRAME_LIMIT = 1 << 20;

// Header bits, which are the second element of a frame's array. The first three bits describe the sender's
// state. Each NEW_ bit means that one part of the message header has changed since the previous frame, and
// that this frame includes the new value. The "profile" is the sender's id, master, address, flags and
// hostname.
export const CLUSTER_FAILS = 1;
export const PAUSED = 2;
export const FORCE_ACK = 4;
export const NEW_OFFSET = 8;
export const NEW_EPOCHS = 16;
export const NEW_SLOTS = 32;
export const NEW_PROFILE = 64;

const REFUSED = -128;
/**
 * Payload size of a MessagePack value, indexed by the value's first byte. A negative entry -n means that an
 * n-byte length follows. REFUSED marks the types that a frame must not contain.
 */
const PAYLOAD_BYTES = new Int8Array(256).fill(REFUSED);
PAYLOAD_BYTES.fill(0, 0x00, 0x80).fill(0, 0xe0); // small integers
for (let length = 0; length < 32; length++) PAYLOAD_BYTES[0xa0 + length] = length; // short strings
for (const [token, payloadBytes] of [
  [0xc4, -1], [0xc5, -2], [0xc6, -4], // byte strings
  [0xcb, 8], // integers beyond 32 bits
  [0xcc, 1], [0xcd, 2], [0xce, 4], [0xd0, 1], [0xd1, 2], [0xd2, 4], // other integers
  [0xd9, -1], // longer strings
] as const) PAYLOAD_BYTES[token] = payloadBytes; // prettier-ignore

/**
 * Returns true if bytes [from, to) are exactly one MessagePack array of integers, strings and byte strings.
 */
export function isFlatArray(bytes: Uint8Array, from: number, to: number): boolean {
  let at = from;
  const head = bytes[at++] ?? 0;
  let left = head & 15;
  if (head === 0xdc) {
    left = readUint(bytes, at, 2);
    at += 2;
  } else if (head >> 4 !== 9) return false;
  for (; left > 0 && at < to; left--) {
    const payloadBytes = PAYLOAD_BYTES[bytes[at++] ?? 0]!;
    if (payloadBytes === REFUSED) return false;
    at += payloadBytes >= 0 ? payloadBytes : readUint(bytes, at, -payloadBytes) - payloadBytes;
  }
  return left === 0 && at === to;
}

/** Reads a big-endian unsigned integer. Bytes past the end count as 0. */
export function readUint(bytes: Uint8Array, at: number, size: number): number {
  let value = 0;
  for (let i = at; i < at + size; i++) value = value * 256 + (bytes[i] ?? 0);
  return value;
}

/**
 * Writes a big-endian unsigned integer.
 * @returns the offset after the integer
 */
export function writeUint(bytes: Uint8Array, at: number, size: number, value: number): number {
  let left = value;
  for (let i = at + size - 1; i >= at; i--) {
    bytes[i] = left; // stores the lowest 8 bits
    left = Math.floor(left / 256);
  }
  return at + size;
}
