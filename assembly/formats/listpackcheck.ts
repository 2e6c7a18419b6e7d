// Validates untrusted listpacks without reading out of bounds. A listpack that passes is safe to iterate in
// both directions.
import { LISTPACK_EMPTY, LISTPACK_HEAD, Listpack } from "./listpack";
import { backlenBytes, bodyBytes } from "./listpackelement";

export abstract class Untrusted {
  /** Returns true if the total size and the terminator are valid. */
  @inline static hasFrame(lp: usize, bytes: u32): bool {
    return bytes >= LISTPACK_EMPTY && Listpack.bytes(lp) == bytes && Listpack.isEnd(lp + bytes - 1);
  }
  /** Returns the address after the element at `at`, or 0 unless it is valid and precedes the terminator `end`. */
  @inline static next(at: usize, end: usize): usize {
    const head = <u32>load<u8>(at);
    if (head >= 0xc0) return nextAfterWide(at, <u32>(end - at));
    const body = select<u32>(1, head - 0x7f, head < 0x80);
    if (body >= <u32>(end - at) || <u32>load<u8>(at + body) != body) return 0;
    return at + body + 1;
  }
}

/**
 * Returns true if the total size, every element and its backlen, the element count and the terminator are
 * valid.
 */
export function isListpack(lp: usize, bytes: u32): bool {
  if (!Untrusted.hasFrame(lp, bytes)) return false;
  const end = lp + bytes - 1;
  let count: u32 = 0;
  for (let at = lp + LISTPACK_HEAD; at < end; count++) {
    at = Untrusted.next(at, end);
    if (at == 0) return false;
  }
  const word = Listpack.countWord(lp);
  return word == 65535 || word == count;
}

/** `Untrusted.next` for any encoding. The element must end within `left` bytes. */
function nextAfterWide(at: usize, left: u32): usize {
  const head = <u32>load<u8>(at);
  if (head > 0xf4) return 0;
  // Check that the length field is in bounds before reading it.
  if (left < 2 || (head == 0xf0 && (left < 5 || load<u32>(at, 1) > left))) return 0;
  const body = bodyBytes(at);
  if (body < 128) return body < left && <u32>load<u8>(at + body) == body ? at + body + 1 : 0;
  const size = body + backlenBytes(body);
  return size <= left && hasBacklen(at, size) ? at + size : 0;
}

/**
 * Returns true if the element's backlen equals the length of its body and is encoded in the expected number
 * of bytes.
 */
function hasBacklen(at: usize, size: u32): bool {
  const end = at + size;
  let bytes: u32 = 1;
  while (bytes < 5 && load<u8>(end - bytes) >= 128) bytes++;
  if (load<u8>(end - bytes) >= 128 || backlenBytes(size - bytes) != bytes) return false;
  return Listpack.previous(end) == at;
}
