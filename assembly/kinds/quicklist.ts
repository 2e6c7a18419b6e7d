// Iterates, frees, copies, measures and defragments quicklist-encoded lists (see kind.ts).
import { Listpack } from "../formats/listpack";
import { Node, cloneNode } from "../quicklist/node";
import { readNode } from "../quicklist/compression";
import { Quicklist, linkNode, listBytes, relocateNodes, releaseQuicklist } from "../quicklist/quicklist";
import { loadElement } from "./listpack";
import { DefragBudget, NODE_COST, RELOCATED } from "./relocation";

/** Iterator state: the node that contains the next element (0 at the end), and that element's address. */
let node: usize = 0;
let at: usize = 0;

/**
 * Moves the iterator to the start of the node `next`. The iteration ends if `next` is 0, or if there is no
 * memory to decompress the node.
 */
function enter(next: usize): void {
  const lp: usize = next == 0 ? 0 : readNode(next);
  node = lp == 0 ? 0 : next;
  if (lp != 0) at = Listpack.first(lp);
}

export abstract class QuicklistKind {
  @inline static begin(record: usize): void {
    enter(Quicklist.head(record));
  }

  static next(): bool {
    if (node == 0) return false;
    at = loadElement(at);
    if (Listpack.isEnd(at)) enter(Node.next(node));
    return true;
  }

  @inline static release(record: usize, budget: u32): bool {
    return releaseQuicklist(record, budget);
  }

  /** Copies all nodes without decompressing them. */
  static copy(from: usize, to: usize): bool {
    for (let next = Quicklist.head(from); next != 0; next = Node.next(next)) {
      const clone = cloneNode(next);
      if (clone == 0) return false;
      linkNode(to, clone, 0);
    }
    Quicklist.setConverted(to, Quicklist.isConverted(from));
    return true;
  }

  @inline static bytes(record: usize, samples: u32): f64 {
    return listBytes(record, samples);
  }

  static relocate(record: usize, from: u32): u32 {
    const limit = <u32>max(DefragBudget.left, 1) / NODE_COST + 1;
    const next = relocateNodes(record, from, limit);
    DefragBudget.left -= <i32>(limit * NODE_COST);
    return next >= Quicklist.nodes(record) ? RELOCATED : next;
  }
}
