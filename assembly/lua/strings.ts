// Interns Lua strings. Every key, argument and reply of a script passes through `intern`.
import { Bytes } from "../base/bytes";
import { resize } from "./allocator";
import { luaC_step, luaS_resize } from "./interpreter";
import * as At from "./layout";

const LUA_TSTRING = 4;
/** The collector's colours. It alternates between two whites, and frees the objects that have the other white. */
const WHITES: u32 = 3;
const BLACK: u32 = 4;

/** Replaces luaS_newlstr: returns the Lua string with these bytes. */
export function intern(L: usize, bytes: usize, length: usize): usize {
  const global = load<usize>(L, At.GLOBAL);
  const hash = hashOf(bytes, length);
  const bucketCount = load<u32>(global, At.BUCKET_COUNT);
  const bucket = load<usize>(global, At.BUCKETS) + ((hash & (bucketCount - 1)) << 2);
  const white = load<u8>(global, At.CURRENT_WHITE) & WHITES;
  for (let old = load<usize>(bucket); old != 0; old = load<usize>(old)) {
    if (load<u32>(old, At.HASH) != hash || load<usize>(old, At.LENGTH) != length) continue;
    if (!isEqual(old + At.TEXT, bytes, length)) continue;
    const colour = <u32>load<u8>(old, At.COLOUR);
    if (colour & (white ^ WHITES)) store<u8>(old, colour ^ WHITES, At.COLOUR); // garbage, but not yet freed
    return old;
  }
  const text = resize(L, 0, 0, At.TEXT + length + 1);
  store<usize>(text, load<usize>(bucket));
  store<u32>(text, LUA_TSTRING | (white << 8), At.TYPE);
  store<u32>(text, hash, At.HASH);
  store<usize>(text, length, At.LENGTH);
  Bytes.copy(text + At.TEXT, bytes, <u32>length);
  store<u8>(text + length, 0, At.TEXT);
  store<usize>(bucket, text);
  const count = load<u32>(global, At.STRING_COUNT) + 1;
  store<u32>(global, count, At.STRING_COUNT);
  if (count > bucketCount) luaS_resize(L, bucketCount * 2);
  return text;
}

/** Stores a string at a 0-based index in the array part of a table. The table must be reachable. */
export function storeString(L: usize, table: usize, index: usize, bytes: usize, length: usize): void {
  const global = load<usize>(L, At.GLOBAL);
  if (load<usize>(global, At.USED_BYTES) >= load<usize>(global, At.THRESHOLD_BYTES)) luaC_step(L);
  const value = load<usize>(table, At.ARRAY) + index * At.VALUE_BYTES;
  store<usize>(value, intern(L, bytes, length));
  store<u32>(value, LUA_TSTRING, At.VALUE_TYPE);
  markAgain(L, table);
}

/** The write barrier for a table. If the collector has already marked the table's contents, it must do so again. */
export function markAgain(L: usize, table: usize): void {
  const colour = <u32>load<u8>(table, At.COLOUR);
  if ((colour & BLACK) == 0) return;
  const global = load<usize>(L, At.GLOBAL);
  store<u8>(table, colour & ~BLACK, At.COLOUR);
  store<usize>(table, load<usize>(global, At.MARK_AGAIN), At.NEXT_TO_MARK);
  store<usize>(global, table, At.MARK_AGAIN);
}

/**
 * Stock Lua skips bytes of a long string. Redis hashes all bytes, so that clients cannot force collisions. The
 * hashes must match Redis's, because they determine the order of pairs(), and so the output of cjson and cmsgpack.
 */
function hashOf(bytes: usize, length: usize): u32 {
  let hash = <u32>length;
  let left = length;
  for (; left >= 4; left -= 4) {
    const word = load<u32>(bytes + left - 4);
    hash = mix(mix(mix(mix(hash, word >> 24), (word >> 16) & 255), (word >> 8) & 255), word & 255);
  }
  for (; left > 0; left--) hash = mix(hash, load<u8>(bytes + left - 1));
  return hash;
}

function mix(hash: u32, byte: u32): u32 {
  return hash ^ ((hash << 5) + (hash >> 2) + byte);
}

/** Reads up to 8 bytes past the end of each text. That is safe, because malloc keeps a footer after its last block. */
function isEqual(a: usize, b: usize, length: usize): bool {
  let at: usize = 0;
  for (; at + 8 <= length; at += 8) if (load<u64>(a + at) != load<u64>(b + at)) return false;
  return (<usize>ctz(load<u64>(a + at) ^ load<u64>(b + at))) >> 3 >= length - at;
}
