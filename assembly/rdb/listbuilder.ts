// Builds a list from its RDB elements. See builder.ts for the shared state and the error convention.
//
// Quicklist nodes are kept as they arrive, without merging or splitting, so saving the list again produces
// the same nodes.
import { ENCODING_LISTPACK, ENCODING_RECORD } from "../abi";
import { builtEntry, fillBuilt, failOutOfMemory, failCorrupt } from "./builder";
import { appendText } from "./listpackbuilder";
import { Entry } from "../table/entry";
import { fitsListpack, isWithinLimit, needsOwnNode } from "../quicklist/limit";
import { copyNode, freeNode } from "../quicklist/node";
import { Listpack, countElements } from "../formats/listpack";
import { isListpack } from "../formats/listpackcheck";
import { elementSize } from "../formats/listpackelement";
import { MAX_INLINE_BYTES, fitsInline } from "../list/value";
import {
  QUICKLIST_BYTES,
  Quicklist,
  appendNode,
  emptyQuicklist,
  pushQuicklist,
} from "../quicklist/quicklist";

/** Scratch space for the quicklist header while a listpack is being converted. */
const RECORD: usize = memory.data(16);

/** Appends an element. */
export function addToList(ptr: usize, length: u32): bool {
  if (Entry.encoding(builtEntry) == ENCODING_LISTPACK) {
    if (fitsInline(Entry.value(builtEntry), elementSize(ptr, length), length)) return appendText(ptr, length);
    if (!convertToQuicklist()) return false;
  }
  if (needsOwnNode(length)) Quicklist.setConverted(Entry.value(builtEntry), true);
  return pushQuicklist(Entry.value(builtEntry), ptr, length, false) || failOutOfMemory();
}

/** Validates an untrusted listpack and appends it as a node. An empty listpack is skipped. */
export function addNode(lp: usize, bytes: u32): bool {
  if (!isListpack(lp, bytes)) return failCorrupt();
  if (Listpack.isEmpty(lp)) return true;
  const count = countElements(lp);
  const fits = fitsListpack(bytes, count);
  if (Entry.encoding(builtEntry) == ENCODING_LISTPACK) {
    const isFirst = Listpack.isEmpty(Entry.value(builtEntry));
    if (isFirst && fits && bytes <= MAX_INLINE_BYTES) return fillBuilt(ENCODING_LISTPACK, lp, bytes);
    if (!convertToQuicklist()) return false;
  }
  const node = copyNode(lp, count);
  if (node == 0) return failOutOfMemory();
  appendNode(Entry.value(builtEntry), node);
  if (!isWithinLimit(bytes, count)) Quicklist.setConverted(Entry.value(builtEntry), true);
  return true;
}

/** Converts the list from a single listpack to a quicklist. A non-empty listpack becomes the first node. */
function convertToQuicklist(): bool {
  const lp = Entry.value(builtEntry);
  emptyQuicklist(RECORD);
  let node: usize = 0;
  if (!Listpack.isEmpty(lp)) {
    node = copyNode(lp, countElements(lp));
    if (node == 0) return failOutOfMemory();
    appendNode(RECORD, node);
  }
  if (fillBuilt(ENCODING_RECORD, RECORD, QUICKLIST_BYTES)) return true;
  if (node != 0) freeNode(node);
  return false;
}
