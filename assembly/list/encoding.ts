// Tracks whether Redis would store the current list (value.ts) as a `listpack` or as a `quicklist`. OBJECT
// ENCODING reports that name, and the point of conversion determines the list's nodes.
//
// A listpack converts when it would exceed list-max-listpack-size. A quicklist converts back when it has one
// node of at most half that size. Here, a listpack above MAX_INLINE_BYTES is a quicklist of one node whose
// `isConverted` flag is clear, so converting back moves no data.
import { Listpack } from "../formats/listpack";
import { isPlain } from "../quicklist/insert";
import { fitsListpack, isHalfEmpty } from "../quicklist/limit";
import { decompressNode } from "../quicklist/compression";
import { Node } from "../quicklist/node";
import { Quicklist } from "../quicklist/quicklist";
import { Chunk, List, convertToQuicklist } from "./value";

/**
 * Must be called before adding `count` elements with a total length of `bytes`. Returns false if out of
 * memory.
 */
export function convertBeforeGrowth(bytes: u32, count: u32): bool {
  if (!List.isListpack()) return true;
  const chunk = Chunk.first(true);
  const oldBytes: u32 = chunk == 0 ? 0 : Listpack.bytes(Chunk.listpack(chunk));
  if (fitsListpack(<u64>oldBytes + bytes, List.count() + count)) return true;
  if (List.isInline() && !convertToQuicklist()) return false;
  Quicklist.setConverted(List.value(), true);
  return true;
}

/** Must be called after removing or replacing elements. */
export function convertAfterShrink(): void {
  if (List.isListpack() || Quicklist.nodes(List.value()) != 1) return;
  const node = Quicklist.head(List.value());
  if (isHalfEmpty(Node.bytes(node), Node.count(node)) && decompressNode(node) && !isPlain(node))
    Quicklist.setConverted(List.value(), false);
}
