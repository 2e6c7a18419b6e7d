// Resumable RDB writer for the nodes of a quicklist. Each node is written as a listpack. If rdbcompression is
// on, a node that is already LZF-compressed is copied without recompression.
import { RDB_NODE_PACKED } from "./format";
import { Node, nodeGeneration } from "../quicklist/node";
import { readNode } from "../quicklist/compression";
import { Quicklist } from "../quicklist/quicklist";
import { LongText, writeText } from "./text";
import { Out, compressesStrings, reserve, writeCompressed } from "./write";

/** The next node to write (0 when done), and its index in the list. */
let node: usize = 0;
let index: u32 = 0;
/** True if the RDB_NODE_PACKED byte, which precedes each node's listpack, has been written for this node. */
let isInside: bool = false;

export abstract class NodesOut {
  static begin(record: usize): void {
    node = Quicklist.head(record);
    index = 0;
    isInside = false;
  }

  @inline static isOpen(): bool {
    return node != 0;
  }

  /**
   * Continues writing until the output has about `budget` bytes or the list is finished. Returns false if out
   * of memory.
   */
  static more(budget: u32): bool {
    while (node != 0 && Out.length() < budget) {
      if (!isInside) {
        if (!reserve(1)) return false;
        Out.byte(RDB_NODE_PACKED);
        isInside = true;
      }
      if (Node.isCompressed(node) && compressesStrings) {
        if (!writeCompressed(Node.block(node), Node.compressedBytes(node), Node.bytes(node))) return false;
      } else {
        const lp = readNode(node);
        if (lp == 0 || !writeText(lp, Node.bytes(node), budget)) return false;
        if (LongText.isOpen()) return true;
      }
      isInside = false;
      node = Node.next(node);
      index++;
    }
    return true;
  }

  /**
   * Saves the position: | isInside u32 | node index u32 | node address u32 | `nodeGeneration` counter u32 |
   *
   * `resume` reuses the address only if the counter is unchanged, which means that no node has been moved or
   * freed. Otherwise it finds the node by index.
   */
  static suspend(to: usize): void {
    store<u32>(to, <u32>isInside);
    store<u32>(to, index, 4);
    store<u32>(to, <u32>node, 8);
    store<u32>(to, nodeGeneration, 12);
  }

  static resume(from: usize, record: usize): void {
    isInside = load<u32>(from) != 0;
    index = load<u32>(from, 4);
    node = load<u32>(from, 12) == nodeGeneration ? <usize>load<u32>(from, 8) : nodeAt(record, index);
  }
}

/** Returns the node at index `at`, searching from the nearer end of the list. */
function nodeAt(record: usize, at: u32): usize {
  const nodes = Quicklist.nodes(record);
  if (at < nodes >> 1) {
    let found = Quicklist.head(record);
    for (let i: u32 = 0; i < at; i++) found = Node.next(found);
    return found;
  }
  let found = Quicklist.tail(record);
  for (let i = nodes - 1; i > at; i--) found = Node.prev(found);
  return found;
}
