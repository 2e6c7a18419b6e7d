// LZF compression and decompression of quicklist nodes that are far from both ends of their list.
//
// Reads decompress into a small cache (decompressioncache.ts). A write decompresses the node permanently,
// because a client that modifies the middle of a list is likely to do so again.
import { alloc, free } from "../heap/heap";
import { reserveCacheEntry, cachedListpack, evictFromCache } from "./decompressioncache";
import { BYTES, Node, COMPRESSED_BYTES, fitBlock, setBlock } from "./node";
import { Listpack } from "../formats/listpack";
import { lzfCompress, lzfDecompress } from "../base/lzf";

/**
 * Size range in bytes of the listpacks to compress. Compressing a smaller listpack saves too little, and
 * compressing a larger one would block clients for too long.
 */
const MIN_COMPRESS_BYTES: u32 = 64;
const MAX_COMPRESS_BYTES: u32 = 65536;
const SCRATCH: usize = memory.data(49152);

/**
 * Compresses a node if that saves at least a quarter of its size. Otherwise trims the node's unused capacity.
 */
export function compressNode(node: usize): void {
  const lp = Node.listpack(node);
  const bytes = Listpack.bytes(lp);
  const compressedSize =
    bytes >= MIN_COMPRESS_BYTES && bytes <= MAX_COMPRESS_BYTES
      ? lzfCompress(lp, bytes, SCRATCH, bytes - (bytes >> 2))
      : 0;
  const block: usize = compressedSize == 0 ? 0 : alloc(compressedSize);
  if (block == 0) return fitBlock(node, bytes);
  memory.copy(block, SCRATCH, compressedSize);
  free(Node.block(node));
  setBlock(node, block, 0);
  store<u32>(node, bytes, BYTES);
  store<u32>(node, compressedSize, COMPRESSED_BYTES);
}

/** Decompresses a node permanently. Returns false and changes nothing if out of memory. */
export function decompressNode(node: usize): bool {
  if (!Node.isCompressed(node)) return true;
  const bytes = load<u32>(node, BYTES);
  const block = alloc(bytes);
  if (block == 0) return false;
  assert(lzfDecompress(Node.block(node), Node.compressedBytes(node), block, bytes));
  evictFromCache(node);
  free(Node.block(node));
  setBlock(node, block, block);
  return true;
}

/**
 * Returns a node's listpack for reading, or 0 if out of memory. For a compressed node, the result is a copy
 * in the cache. The caller may read one more node and still use that copy. Reading further nodes may evict
 * the copy.
 */
export function readNode(node: usize): usize {
  if (!Node.isCompressed(node)) return Node.listpack(node);
  const cached = cachedListpack(node);
  return cached != 0 ? cached : decompressToCache(node);
}

function decompressToCache(node: usize): usize {
  const bytes = load<u32>(node, BYTES);
  const block = reserveCacheEntry(node, bytes);
  if (block != 0) assert(lzfDecompress(Node.block(node), Node.compressedBytes(node), block, bytes));
  return block;
}
