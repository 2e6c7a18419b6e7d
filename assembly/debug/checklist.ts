// Consistency checks for quicklists: node links in both directions, counts, and each node's block and
// listpack. Compressed nodes are decompressed and checked too.
import { LISTPACK_EMPTY, Listpack } from "../formats/listpack";
import { Node } from "../quicklist/node";
import { lzfDecompress } from "../base/lzf";
import { Quicklist } from "../quicklist/quicklist";
import { sizeOf } from "../heap/heap";
import { assertBlock } from "./checkheap";
import { checkListpack } from "./checklistpack";

/** Maximum uncompressed size in bytes of a compressed node. */
const MAX_COMPRESS_BYTES: u32 = 65536;
const EXPANDED: usize = memory.data(65536);

export function checkQuicklist(list: usize): void {
  let elements: u32 = 0;
  let nodes: u32 = 0;
  let before: usize = 0;
  for (let node = Quicklist.head(list); node != 0; node = Node.next(node)) {
    assertBlock(node);
    assertBlock(Node.block(node));
    assert(Node.prev(node) == before, "a quicklist node's prev pointer is wrong");
    assert(Node.count(node) != 0, "a quicklist node is empty");
    assert(checkNode(node) == Node.count(node), "a quicklist node's element count is wrong");
    elements += Node.count(node);
    nodes++;
    before = node;
  }
  assert(Quicklist.tail(list) == before, "a quicklist's tail pointer is not its last node");
  assert(Quicklist.nodes(list) == nodes, "a quicklist's node count is wrong");
  assert(Quicklist.count(list) == elements && elements != 0, "a quicklist's element count is wrong or zero");
}

/** Checks a node's listpack and returns its number of elements. */
function checkNode(node: usize): u32 {
  const block = Node.block(node);
  const bytes = Node.bytes(node);
  if (!Node.isCompressed(node)) {
    const lp = Node.listpack(node);
    assert(lp >= block && lp + bytes <= block + sizeOf(block), "a listpack extends beyond its block");
    const word = Listpack.countWord(lp);
    assert(word == min<u32>(Node.count(node), 65535), "a listpack's element count differs from its node's");
    return checkListpack(lp, sizeOf(block) - Node.gapBefore(node));
  }
  const compressedSize = Node.compressedBytes(node);
  assert(
    bytes >= LISTPACK_EMPTY && bytes <= MAX_COMPRESS_BYTES && compressedSize <= sizeOf(block),
    "a compressed node has invalid sizes",
  );
  assert(lzfDecompress(block, compressedSize, EXPANDED, bytes), "a compressed node cannot be decompressed");
  return checkListpack(EXPANDED, bytes);
}
