// LZF compression and decompression of quicklist nodes that are far from both ends of their list.
//
// Reads decompress into a small cache (decompressioncache.ts). A write decompresses the node permanently,
// because a client that modifies the middle of a list is likely to do so again.
import { alloc, free } from "../heap/heap";
import { expansionFor, expansionOf, forgetExpansion } from "./expansion";
import { BYTES, Node, PACKED, fitBlock, setBlock } from "./node";
import { Listpack } from "../formats/listpack";
import { lzfCompress, lzfDecompress } from "../base/lzf";

/**
 * Size range of listpacks to compress. Smaller ones save too little, and larger ones would block for too
 * long.
 */
const PACK_LEAST: u32 = 64;
const PACK_MOST: u32 = 65536;
const PACKING: usize = memory.data(49152);

/**
 * Compresses a node if that saves at least a quarter of its size. Otherwise trims the node's unused capacity.
 */
export function packNode(node: usize): void {
  const lp = Node.listpack(node);
  const bytes = Listpack.bytes(lp);
  const packed =
    bytes >= PACK_LEAST && bytes <= PACK_MOST ? lzfCompress(lp, bytes, PACKING, bytes - (bytes >> 2)) : 0;
  const block: usize = packed == 0 ? 0 : alloc(packed);
  if (block == 0) return fitBlock(node, bytes);
  memory.copy(block, PACKING, packed);
  free(Node.block(node));
  setBlock(node, block, 0);
  store<u32>(node, bytes, BYTES);
  store<u32>(node, packed, PACKED);
}

/** Decompresses a node permanently. Returns false and changes nothing if out of memory. */
export function unpackNode(node: usize): bool {
  if (!Node.isPacked(node)) return true;
  const bytes = load<u32>(node, BYTES);
  const block = alloc(bytes);
  if (block == 0) return false;
  assert(lzfDecompress(Node.block(node), Node.packedBytes(node), block, bytes));
  forgetExpansion(node);
  free(Node.block(node));
  setBlock(node, block, block);
  return true;
}

/**
 * Returns a node's listpack for reading, or 0 if out of memory. It stays valid while up to three other nodes
 * are read.
 */
export function readNode(node: usize): usize {
  if (!Node.isPacked(node)) return Node.listpack(node);
  const expansion = expansionOf(node);
  return expansion != 0 ? expansion : expand(node);
}

function expand(node: usize): usize {
  const bytes = load<u32>(node, BYTES);
  const block = expansionFor(node, bytes);
  if (block != 0) assert(lzfDecompress(Node.block(node), Node.packedBytes(node), block, bytes));
  return block;
}
