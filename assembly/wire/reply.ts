// Writes RESP replies to the reply arena, a growable buffer whose contents the TypeScript host sends to the
// client.
//
// The reply functions do not check capacity. A command calls `Reply.reserve` before it modifies any data, so
// that it can still fail cleanly when out of memory.
import {
  STATE_PROTOCOL,
  STATE_REPLY,
  STATE_REPLY_END,
  STATE_REPLY_LIMIT,
  STATE_RESULT_LENGTH,
  STATE_RESULT_PTR,
} from "../abi";
import { REFUSED_OUT_OF_MEMORY, REPLY_BY_REFERENCE } from "../status";
import { Bytes } from "../base/bytes";
import { MAX_DOUBLE_BYTES, renderShortDouble } from "../base/doubletext";
import { allocBuffer, resizeBuffer } from "../heap/buffers";
import { free, roundUp } from "../heap/heap";
import { render, width } from "../base/integers";
import { writeHead } from "./head";

const INITIAL_CAPACITY: u32 = 65536;
const DOUBLE: usize = memory.data(MAX_DOUBLE_BYTES);
/** Bytes to reserve for a one-line reply, or for the header and the CRLFs of a bulk string. */
export const MAX_LINE_BYTES: u32 = 32;
export const BOOLEAN_BYTES: u32 = 4;

export abstract class Reply {
  /** Ensures capacity for `length` more bytes. Returns false if out of memory. */
  @inline static reserve(length: u32): bool {
    return length <= Reply.room() || reserveReply(length);
  }
  @inline static end(): usize {
    return load<u32>(STATE_REPLY_END);
  }
  @inline static setEnd(at: usize): void {
    store<u32>(STATE_REPLY_END, <u32>at);
  }
  /** Returns the number of bytes in the arena. */
  @inline static written(): u32 {
    return load<u32>(STATE_REPLY_END) - load<u32>(STATE_REPLY);
  }
  /** Returns the number of bytes that can be written without a `reserve`. */
  @inline static room(): u32 {
    return load<u32>(STATE_REPLY_LIMIT) - load<u32>(STATE_REPLY_END);
  }
  /** Discards everything after the first `length` bytes. */
  @inline static truncate(length: u32): void {
    store<u32>(STATE_REPLY_END, load<u32>(STATE_REPLY) + length);
  }
}

/** Ensures capacity for `length` more bytes, which may move the arena. Returns false if out of memory. */
export function reserveReply(length: u32): bool {
  const start = load<u32>(STATE_REPLY);
  const written = load<u32>(STATE_REPLY_END) - start;
  const capacity = load<u32>(STATE_REPLY_LIMIT) - start;
  if (length <= capacity - written) return true;
  const need = <u64>written + <u64>length;
  if (need > 0xf0000000) return false;
  const preferredSize = <u32>(
    max(max(need, min(<u64>capacity * 2, <u64>capacity + 16777216)), <u64>INITIAL_CAPACITY)
  );
  return moveArena(written, preferredSize) || moveArena(written, <u32>need);
}

/**
 * Resizes the arena to `size` bytes, preserving the first `written` bytes. Returns false and changes nothing
 * if out of memory.
 */
function moveArena(written: u32, size: u32): bool {
  const start = load<u32>(STATE_REPLY);
  const moved = resizeBuffer(start, written, size);
  if (moved == 0) return false;
  store<u32>(STATE_REPLY, <u32>moved);
  store<u32>(STATE_REPLY_END, <u32>moved + written);
  store<u32>(STATE_REPLY_LIMIT, <u32>moved + roundUp(size));
  return true;
}

/** Empties the arena, and shrinks it to its initial capacity if it has grown beyond 1 MiB. */
export function resetReply(): void {
  const start = load<u32>(STATE_REPLY);
  store<u32>(STATE_REPLY_END, start);
  if (load<u32>(STATE_REPLY_LIMIT) - start <= 1048576) return;
  const fresh = allocBuffer(INITIAL_CAPACITY);
  if (fresh == 0) return;
  free(start);
  store<u32>(STATE_REPLY, <u32>fresh);
  store<u32>(STATE_REPLY_END, <u32>fresh);
  store<u32>(STATE_REPLY_LIMIT, <u32>fresh + INITIAL_CAPACITY);
}

/** Writes a bulk string. Reserve `length` + MAX_LINE_BYTES first. */
export function replyBulk(ptr: usize, length: u32): void {
  const at = writeHead(Reply.end(), 0x24, length);
  Bytes.copy(at, ptr, length);
  store<u16>(at + length, 0x0a0d);
  Reply.setEnd(at + length + 2);
}

/** Writes an ASCII string as a bulk string. Reserve its length + MAX_LINE_BYTES first. */
export function replyBulkText(text: string): void {
  const end = writeAscii(writeHead(Reply.end(), 0x24, text.length), text);
  store<u16>(end, 0x0a0d);
  Reply.setEnd(end + 2);
}

/** Returns the status that leaves a bulk string reply to the host. */
export function replyByReference(ptr: usize, length: u32): i32 {
  store<u32>(STATE_RESULT_PTR, <u32>ptr);
  store<u32>(STATE_RESULT_LENGTH, length);
  return REPLY_BY_REFERENCE;
}

/** Copies the string of a REPLY_BY_REFERENCE to the arena. Returns the command's final status. */
export function replyResult(): i32 {
  const ptr = load<u32>(STATE_RESULT_PTR);
  const length = load<u32>(STATE_RESULT_LENGTH);
  if (!Reply.reserve(length + MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  replyBulk(ptr, length);
  return 0;
}

/** Writes an integer. Reserve MAX_LINE_BYTES first. */
export function replyInteger(value: i64): void {
  const at = Reply.end();
  if (<u64>value < 10) {
    store<u32>(at, 0x0a0d003a | ((<u32>value + 48) << 8));
    return Reply.setEnd(at + 4);
  }
  store<u8>(at, 0x3a);
  const end = at + 1 + render(value, at + 1);
  store<u16>(end, 0x0a0d);
  Reply.setEnd(end + 2);
}

/** Writes the header of an array of `length` elements. Reserve MAX_LINE_BYTES first. */
export function replyArray(length: u32): void {
  Reply.setEnd(writeHead(Reply.end(), 0x2a, length));
}

/**
 * Writes the header of a map (in RESP2, an array of twice as many elements). Reserve MAX_LINE_BYTES first.
 */
export function replyMap(pairs: u32): void {
  Reply.setEnd(
    load<u32>(STATE_PROTOCOL) == 3
      ? writeHead(Reply.end(), 0x25, pairs)
      : writeHead(Reply.end(), 0x2a, pairs << 1),
  );
}

/** Writes the header of a set (in RESP2, an array). Reserve MAX_LINE_BYTES first. */
export function replySet(length: u32): void {
  Reply.setEnd(writeHead(Reply.end(), load<u32>(STATE_PROTOCOL) == 3 ? 0x7e : 0x2a, length));
}

/** Writes an integer as a bulk string. Reserve MAX_LINE_BYTES + 20 first. */
export function replyBulkInteger(value: i64): void {
  const length = width(value);
  const at = writeHead(Reply.end(), 0x24, length);
  render(value, at);
  store<u16>(at + length, 0x0a0d);
  Reply.setEnd(at + length + 2);
}

/** Writes a double (in RESP2, a bulk string). Reserve MAX_LINE_BYTES first. */
export function replyDouble(value: f64): void {
  const length = renderShortDouble(value, DOUBLE);
  if (load<u32>(STATE_PROTOCOL) != 3) return replyBulk(DOUBLE, length);
  const at = Reply.end();
  store<u8>(at, 0x2c);
  Bytes.copy(at + 1, DOUBLE, length);
  store<u16>(at + 1 + length, 0x0a0d);
  Reply.setEnd(at + length + 3);
}

/** Writes a null array. Reserve MAX_LINE_BYTES first. */
export function replyNullArray(): void {
  if (load<u32>(STATE_PROTOCOL) == 3) return replyNull();
  const at = Reply.end();
  store<u32>(at, 0x0d312d2a);
  store<u8>(at + 4, 0x0a);
  Reply.setEnd(at + 5);
}

/** Writes a null (in RESP2, a null bulk string). Reserve MAX_LINE_BYTES first. */
export function replyNull(): void {
  const at = Reply.end();
  if (load<u32>(STATE_PROTOCOL) == 3) {
    store<u8>(at, 0x5f);
    store<u16>(at + 1, 0x0a0d);
    return Reply.setEnd(at + 3);
  }
  store<u32>(at, 0x0d312d24);
  store<u8>(at + 4, 0x0a);
  Reply.setEnd(at + 5);
}

/** Writes a short ASCII word as a simple string. Reserve MAX_LINE_BYTES first. */
export function replySimple(word: string): void {
  replyLine(0x2b, word);
}

/** Writes an error as an element of an array. Reserve the length of the ASCII text plus 3 first. */
export function replyError(text: string): void {
  replyLine(0x2d, text);
}

function replyLine(type: u8, text: string): void {
  store<u8>(Reply.end(), type);
  const end = writeAscii(Reply.end() + 1, text);
  store<u16>(end, 0x0a0d);
  Reply.setEnd(end + 2);
}

/** Writes an ASCII string at `at`, and returns its end. */
export function writeAscii(at: usize, text: string): usize {
  const from = changetype<usize>(text);
  for (let i = 0; i < text.length; i++) store<u8>(at + i, load<u8>(from + (i << 1)));
  return at + text.length;
}

/** Writes a boolean (in RESP2, 1 or 0). Reserve BOOLEAN_BYTES first. */
export function replyBoolean(value: bool): void {
  if (load<u32>(STATE_PROTOCOL) != 3) return replyInteger(i64(value));
  store<u32>(Reply.end(), value ? 0x0a0d7423 : 0x0a0d6623);
  Reply.setEnd(Reply.end() + BOOLEAN_BYTES);
}

/** Writes `+OK`. Reserve MAX_LINE_BYTES first. */
export function replyOk(): void {
  const at = Reply.end();
  store<u32>(at, 0x0d4b4f2b);
  store<u8>(at + 4, 0x0a);
  Reply.setEnd(at + 5);
}
