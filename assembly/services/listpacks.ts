// Listpack introspection for debugging and memory analysis: reports the elements of a listpack-encoded value
// and the nodes of a list. The TypeScript host requests one element or node per call, and no command may run
// between those calls.
import {
  ENCODING_LISTPACK,
  STATE_RESULT_LENGTH,
  STATE_RESULT_NUMBER,
  STATE_RESULT_PTR,
  TYPE_LIST,
  ENCODING_LISTPACK_EX,
} from "../abi";
import { slotOf } from "../base/crc16";
import { Listpack, listpackCount } from "../formats/listpack";
import { elementLength, elementPtr, readText } from "../formats/listpackelement";
import { find } from "../keyspace/slottable";
import { isInlineValue, reportedEncoding } from "../kinds/kind";
import { Node } from "../quicklist/node";
import { Quicklist } from "../quicklist/quicklist";
import { Entry } from "../table/entry";

/** Result of `listNode`, u32 each: | next node or 0 | element count | bytes | compressed bytes or 0 | */
const NODE: usize = memory.data(16);

/**
 * Reads the element at byte `offset` of a key's listpack (0 for the first element). Stores its text in
 * STATE_RESULT_PTR and STATE_RESULT_LENGTH, and the next element's offset in STATE_RESULT_NUMBER.
 * @returns the element's offset, or 0 at the end or if the value is not a listpack
 */
export function listpackElement(key: usize, length: u32, offset: u32): u32 {
  const entry = find(slotOf(key, length), key, length);
  if (entry == 0) return 0;
  const encoding = reportedEncoding(entry);
  if (encoding != ENCODING_LISTPACK && encoding != ENCODING_LISTPACK_EX) return 0;
  const value = Entry.value(entry);
  const lp = isInlineValue(entry) ? value : Node.listpack(Quicklist.head(value));
  const at = offset == 0 ? Listpack.first(lp) : lp + offset;
  if (Listpack.isEnd(at)) return 0;
  readText(at);
  store<f64>(STATE_RESULT_NUMBER, <f64>(Listpack.next(at) - lp));
  publish(elementPtr, elementLength);
  return <u32>(at - lp);
}

/**
 * Fills NODE with the statistics of one list node, and stores the address and size of NODE in
 * STATE_RESULT_PTR and STATE_RESULT_LENGTH.
 * @param node 0 for the first node, or the "next node" value from the previous call
 * @returns false if the key is not a list
 */
export function listNode(key: usize, length: u32, node: u32): bool {
  const entry = find(slotOf(key, length), key, length);
  if (entry == 0 || Entry.type(entry) != TYPE_LIST) return false;
  const value = Entry.value(entry);
  if (Entry.encoding(entry) == ENCODING_LISTPACK) {
    describe(0, listpackCount(value), Listpack.bytes(value), 0);
  } else {
    const at: usize = node == 0 ? Quicklist.head(value) : node;
    const compressed = Node.isCompressed(at) ? Node.compressedBytes(at) : 0;
    describe(<u32>Node.next(at), Node.count(at), Node.bytes(at), compressed);
  }
  return true;
}

function describe(next: u32, elements: u32, bytes: u32, compressed: u32): void {
  store<u32>(NODE, next);
  store<u32>(NODE, elements, 4);
  store<u32>(NODE, bytes, 8);
  store<u32>(NODE, compressed, 12);
  publish(NODE, 16);
}

function publish(ptr: usize, length: u32): void {
  store<u32>(STATE_RESULT_PTR, <u32>ptr);
  store<u32>(STATE_RESULT_LENGTH, length);
}
