// The layouts of the nodes that cells (cell.ts) refer to. Nodes are not aligned.
//
//   integer       | i64 | is unsigned u8 |                 unsigned only above the range of an i64
//   double        | f64 |
//   short string  | length * 2 + escapes u8 | UTF-8 |      `escapes` is 1 if the JSON text needs an escape
//   long string   | 254 + escapes u8 | length u32 | UTF-8 |
//   padded string | 254 + escapes u8 | PADDED + length u32 | UTF-8 | room for appends |
//   container     | count u8 | capacity u8 | items |
//   large one     | 255 | count u32 | capacity u32 | items |
//
// An array's item is a cell. An object's item is the cell of its key, which is a string, and the cell of its
// value. An object with a capacity above MAX_UNINDEXED has an index (members.ts) after its items.
//
// The accessors take the node's address, from `Document.node`.
import { CELL_BYTES, Cell, TAG_OBJECT } from "./cell";

export const INTEGER_BYTES: u32 = 9;
export const DOUBLE_BYTES: u32 = 8;
export const MEMBER_BYTES: u32 = 2 * CELL_BYTES;
export const MAX_UNINDEXED: u32 = 64;

const LONG_STRING: u32 = 254;
const PADDED: u32 = 1 << 31;
const LARGE_CONTAINER: u32 = 255;

export abstract class StringNode {
  @inline static headBytes(length: u32): u32 {
    return length < LONG_STRING >> 1 ? 1 : 5;
  }
  @inline static sizeFor(length: u32): u32 {
    return StringNode.headBytes(length) + length;
  }
  /** Writes the header, and returns the address for the bytes. */
  @inline static init(node: usize, length: u32, hasEscapes: bool): usize {
    store<u8>(node, min(length << 1, LONG_STRING) | (<u32>hasEscapes));
    if (StringNode.headBytes(length) == 1) return node + 1;
    store<u32>(node, length, 1);
    return node + 5;
  }
  @inline static length(node: usize): u32 {
    const head = <u32>load<u8>(node);
    return head < LONG_STRING ? head >> 1 : load<u32>(node, 1) & ~PADDED;
  }
  @inline static size(node: usize): u32 {
    const length = StringNode.length(node);
    const isPadded = <u32>load<u8>(node) >= LONG_STRING && (load<u32>(node, 1) & PADDED) != 0;
    return isPadded ? StringNode.paddedSizeFor(length) : StringNode.sizeFor(length);
  }
  /** Rounds the length of a long string up by less than a quarter. A short string has no padding. */
  static paddedSizeFor(length: u32): u32 {
    const mask = StringNode.headBytes(length) == 1 ? 0 : u32.MAX_VALUE >> (clz(length) + 3);
    return StringNode.sizeFor((length + mask) & ~mask);
  }
  /** Like `init`, for a node of `paddedSizeFor(length)` bytes. */
  static initPadded(node: usize, length: u32, hasEscapes: bool): usize {
    const bytes = StringNode.init(node, length, hasEscapes);
    if (StringNode.headBytes(length) != 1) store<u32>(node, length | PADDED, 1);
    return bytes;
  }
  @inline static bytes(node: usize): usize {
    return node + (<u32>load<u8>(node) < LONG_STRING ? 1 : 5);
  }
  @inline static hasEscapes(node: usize): bool {
    return (load<u8>(node) & 1) != 0;
  }
}

export abstract class Container {
  @inline static headBytes(capacity: u32): u32 {
    return capacity < LARGE_CONTAINER ? 2 : 9;
  }
  @inline static itemBytes(tag: u32): u32 {
    return tag == TAG_OBJECT ? MEMBER_BYTES : CELL_BYTES;
  }
  /** Returns the number of buckets in the index of an object; 0 if it has no index. */
  @inline static buckets(capacity: u32): u32 {
    return capacity > MAX_UNINDEXED ? Container.grown(capacity) : 0;
  }
  @inline static sizeFor(tag: u32, capacity: u32): u32 {
    const indexBytes = tag == TAG_OBJECT ? Container.buckets(capacity) << 2 : 0;
    return Container.headBytes(capacity) + capacity * Container.itemBytes(tag) + indexBytes;
  }
  /** Returns the capacity for a container that has grown to `count` items. */
  @inline static grown(count: u32): u32 {
    return count + (count >> 1);
  }
  /** Returns the capacity of a copy. It keeps room to grow, or each append would cause another compaction. */
  @inline static keptCapacity(node: usize): u32 {
    return min(Container.capacity(node), Container.grown(Container.count(node)));
  }
  /** Writes the header, and returns the address of the items. */
  @inline static init(node: usize, count: u32, capacity: u32): usize {
    if (capacity < LARGE_CONTAINER) {
      store<u16>(node, count | (capacity << 8));
      return node + 2;
    }
    store<u8>(node, LARGE_CONTAINER);
    store<u32>(node, count, 1);
    store<u32>(node, capacity, 5);
    return node + 9;
  }
  @inline static isLarge(node: usize): bool {
    return <u32>load<u8>(node) == LARGE_CONTAINER;
  }
  @inline static count(node: usize): u32 {
    return Container.isLarge(node) ? load<u32>(node, 1) : <u32>load<u8>(node);
  }
  @inline static capacity(node: usize): u32 {
    return Container.isLarge(node) ? load<u32>(node, 5) : <u32>load<u8>(node, 1);
  }
  @inline static items(node: usize): usize {
    return node + (Container.isLarge(node) ? 9 : 2);
  }
}

export abstract class ArrayNode {
  @inline static itemAt(node: usize, index: u32): usize {
    return Container.items(node) + index * CELL_BYTES;
  }
  @inline static item(node: usize, index: u32): Cell {
    return load<Cell>(ArrayNode.itemAt(node, index));
  }
}

export abstract class ObjectNode {
  @inline static memberAt(node: usize, position: u32): usize {
    return Container.items(node) + position * MEMBER_BYTES;
  }
  @inline static valueAt(node: usize, position: u32): usize {
    return ObjectNode.memberAt(node, position) + CELL_BYTES;
  }
  @inline static key(node: usize, position: u32): Cell {
    return load<Cell>(ObjectNode.memberAt(node, position));
  }
  @inline static value(node: usize, position: u32): Cell {
    return load<Cell>(ObjectNode.valueAt(node, position));
  }
}
