// Fills the tables that the decoders create. Scripts can observe a table's layout through `#` and the order of `pairs`,
// so each function leaves exactly the layout that `lua_rawset` would. They are faster because they know the table's
// keys: Lua counts and classifies all keys whenever a table is full.
import { resize } from "../allocator";
import { lua_rawset, lua_rawseti } from "../interpreter";
import * as At from "../layout";
import { markAgain } from "../strings";
import { fromTop, Node, pop, Table, Type } from "./values";

/** Lua's own code grows a table beyond this size, because it checks for overflow. */
const MAX_DOUBLED_SIZE: u32 = 1 << 24;

/**
 * Pops a value and stores it at `index` of a table that has exactly the keys 1 to `index` - 1.
 * @param depth the table's place on the stack, as for `fromTop`
 */
export function appendElement(L: usize, depth: u32, index: u32): void {
  const table = fromTop(L, depth).table;
  if (index > MAX_DOUBLED_SIZE) return lua_rawseti(L, -(<i32>depth), index);
  if (index > table.arraySize) doubleArray(L, table);
  table.slot(index - 1).assign(fromTop(L, 1));
  markAgain(L, changetype<usize>(table));
  pop(L, 1);
}

function doubleArray(L: usize, table: Table): void {
  const oldSize = table.arraySize;
  const size = max<u32>(1, 2 * oldSize);
  table.array = resize(L, table.array, <usize>oldSize * At.VALUE_BYTES, <usize>size * At.VALUE_BYTES);
  table.arraySize = size;
  for (let i = oldSize; i < size; i++) table.slot(i).type = Type.Nil;
}

/**
 * Pops a key and a value, and stores them in the table below them. In all calls for one table, the key must be a string
 * and the value must not be nil.
 */
export function setField(L: usize): void {
  const table = fromTop(L, 3).table;
  if (table.nodeCount > MAX_DOUBLED_SIZE) return lua_rawset(L, -3);
  const key = fromTop(L, 2).content;
  let node: Node | null = mainNode(table, key);
  while (node != null && (node.isFree || node.key.content != key)) node = node.next;
  if (node == null) {
    if (!findFreeNode(table)) doubleNodes(L, table);
    node = inline.always(addKey(table, key));
  }
  node.value.assign(fromTop(L, 1));
  table.absentMetamethods = 0;
  markAgain(L, changetype<usize>(table));
  pop(L, 2);
}

/** Returns the node at which the collision chain for a string starts. */
function mainNode(table: Table, key: usize): Node {
  return table.node(load<u32>(key, At.HASH) & (table.nodeCount - 1));
}

/** Moves `freeEnd` down to the last free node. Returns false if the table is full or has no hash part. */
function findFreeNode(table: Table): bool {
  let end = table.freeEnd;
  while (end > table.nodes && !changetype<Node>(end - At.NODE_BYTES).isFree) end -= At.NODE_BYTES;
  table.freeEnd = end;
  return end > table.nodes;
}

/** Returns the node for a new key. The table must not be full. */
function addKey(table: Table, key: usize): Node {
  let node = mainNode(table, key);
  if (!node.isFree) {
    assert(findFreeNode(table));
    const spare = changetype<Node>((table.freeEnd -= At.NODE_BYTES));
    let previous = mainNode(table, node.key.content);
    if (previous == node) {
      // The keys collide: the new one becomes the second of the chain.
      spare.next = node.next;
      node.next = spare;
      node = spare;
    } else {
      // The occupant belongs to another chain, and moves out.
      while (previous.next != node) previous = changetype<Node>(previous.next);
      previous.next = spare;
      spare.assign(node);
      node.next = null;
    }
  }
  node.key.content = key;
  node.key.type = Type.String;
  return node;
}

/** Grows a full hash part. Like Lua, it inserts the old nodes from the last to the first. */
function doubleNodes(L: usize, table: Table): void {
  const old = table.nodes;
  const oldBytes: usize = table.node(0).isFree ? 0 : <usize>table.nodeCount * At.NODE_BYTES;
  const bytes = max(At.NODE_BYTES, 2 * oldBytes);
  const nodes = resize(L, 0, 0, bytes);
  for (let at = nodes; at < nodes + bytes; at += At.NODE_BYTES) changetype<Node>(at).clear();
  table.nodes = nodes;
  table.freeEnd = nodes + bytes;
  if (oldBytes == 0) return;
  table.nodeCountLog2++;
  for (let at = old + oldBytes; at > old;) {
    const node = changetype<Node>((at -= At.NODE_BYTES));
    inline.always(addKey(table, node.key.content)).value.assign(node.value);
  }
  assert(resize(L, old, oldBytes, 0) == 0);
}
