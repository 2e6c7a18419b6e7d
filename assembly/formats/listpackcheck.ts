// Validates untrusted listpacks without reading out of bounds. A listpack that passes is safe to iterate in
// both directions.
import { LISTPACK_EMPTY, LISTPACK_HEAD, Listpack } from "./listpack";
import { backlenBytes, elementBytes } from "./listpackelement";

/**
 * Returns true if the total size, every element and its backlen, the element count and the terminator are
 * valid.
 */
export function isListpack(lp: usize, bytes: u32): bool {
  if (bytes < LISTPACK_EMPTY || Listpack.bytes(lp) != bytes) return false;
  const end = lp + bytes - 1;
  if (!Listpack.isEnd(end)) return false;
  let at = lp + LISTPACK_HEAD;
  let count: u32 = 0;
  while (at < end) {
    const left = <u32>(end - at);
    if (!isElement(at, left)) return false;
    at += elementBytes(at);
    count++;
  }
  const word = Listpack.countWord(lp);
  return word == 65535 || word == count;
}

/** Returns true if a valid element starts at `at` and ends within `left` bytes. */
function isElement(at: usize, left: u32): bool {
  const head = <u32>load<u8>(at);
  if (head > 0xf4) return false;
  // Check that the length field is in bounds before reading it.
  const headerBytes: u32 = head < 0xe0 ? 1 : head < 0xf0 ? 2 : head == 0xf0 ? 5 : 1;
  if (headerBytes > left || (head == 0xf0 && load<u32>(at, 1) > left)) return false;
  const size = elementBytes(at);
  return size <= left && hasBacklen(at, size);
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
