// Cache of the decompressed listpacks of up to four recently read compressed quicklist nodes. A client that
// reads some elements of a node is likely to read the following elements too.
//
//   cache entry: | node u32 | listpack buffer u32 |    both 0 if unused
//
// A cache entry is freed together with its node, so a deleted list leaves nothing behind.
import { allocBuffer } from "../heap/buffers";
import { free, sizeOf } from "../heap/heap";

const CACHE_SIZE: u32 = 4;
const cache: usize = memory.data(32);
let nextVictim: u32 = 0;

/**
 * Returns a node's cached listpack, or 0 if the node is not cached. The caller may read one more node and
 * still use the returned listpack. Reading further nodes may evict the listpack.
 */
export function cachedListpack(node: usize): usize {
  for (let i: u32 = 0; i < CACHE_SIZE; i++) {
    const cacheEntry = cache + (i << 3);
    if (load<u32>(cacheEntry) != <u32>node) continue;
    // The caller may still hold pointers into this listpack, so restart the round-robin replacement just
    // after this cache entry.
    nextVictim = (i + 1) & (CACHE_SIZE - 1);
    return load<u32>(cacheEntry, 4);
  }
  return 0;
}

/**
 * Assigns the next cache entry to `node`, replacing the entry's previous node.
 * @returns a buffer of at least `bytes` for the caller to decompress into, or 0 if out of memory
 */
export function reserveCacheEntry(node: usize, bytes: u32): usize {
  const cacheEntry = cache + (nextVictim << 3);
  let block: usize = load<u32>(cacheEntry, 4);
  if (block == 0 || sizeOf(block) < bytes) {
    release(cacheEntry);
    block = allocBuffer(bytes);
    if (block == 0) return 0;
    store<u32>(cacheEntry, <u32>block, 4);
  }
  store<u32>(cacheEntry, <u32>node);
  nextVictim = (nextVictim + 1) & (CACHE_SIZE - 1);
  return block;
}

/**
 * Frees a node's cache entry. Call this when a compressed node is freed, moved or permanently decompressed.
 */
export function evictFromCache(node: usize): void {
  for (let i: u32 = 0; i < CACHE_SIZE; i++) {
    const cacheEntry = cache + (i << 3);
    if (load<u32>(cacheEntry) == <u32>node) release(cacheEntry);
  }
}

function release(cacheEntry: usize): void {
  const block: usize = load<u32>(cacheEntry, 4);
  store<u64>(cacheEntry, 0);
  if (block != 0) free(block);
}
