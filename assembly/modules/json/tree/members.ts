// Finds an object's member by its key. A small object is scanned. A larger one has an index after its items: a
// hash table with linear probing, whose buckets contain a member's position plus one, or 0.
import { equal } from "../../../base/bytes";
import { hashOf } from "../../../base/siphash";
import { Cell, Cells } from "./cell";
import { Document } from "./document";
import { Container, MAX_UNINDEXED, MEMBER_BYTES, ObjectNode, StringNode } from "./nodes";

export const NOT_FOUND: u32 = u32.MAX_VALUE;

/** Returns the position of the member with a key, or NOT_FOUND. */
export function findMember(document: Document, object: usize, key: usize, length: u32): u32 {
  // An empty bucket contains 0, which gives NOT_FOUND.
  if (Index.exists(object)) return load<u32>(Index.find(document, object, key, length)) - 1;
  const block = document.block;
  const count = Container.count(object);
  const members = Container.items(object);
  // Keys of one length often share a prefix, so the last byte rejects most of them without a call.
  const lastByte = length == 0 ? 0 : load<u8>(key + length - 1);
  for (let position: u32 = 0; position < count; position++) {
    const node = block + Cells.offset(load<Cell>(members + position * MEMBER_BYTES));
    if (StringNode.length(node) != length) continue;
    const bytes = StringNode.bytes(node);
    if (length == 0 || (load<u8>(bytes + length - 1) == lastByte && equal(bytes, key, length)))
      return position;
  }
  return NOT_FOUND;
}

/** The functions return and take the addresses of buckets. */
export abstract class Index {
  @inline static exists(object: usize): bool {
    return Container.capacity(object) > MAX_UNINDEXED;
  }
  @inline static start(object: usize): usize {
    return ObjectNode.memberAt(object, Container.capacity(object));
  }
  @inline static bytes(object: usize): u32 {
    return Container.buckets(Container.capacity(object)) << 2;
  }
  /** Returns the bucket at which the search for a key starts. */
  static home(object: usize, key: usize, length: u32): usize {
    const buckets = <u64>Container.buckets(Container.capacity(object));
    return Index.start(object) + ((<u32>(((hashOf(key, length) >> 32) * buckets) >> 32)) << 2);
  }
  @inline static next(object: usize, bucket: usize): usize {
    const start = Index.start(object);
    return bucket + 4 == start + Index.bytes(object) ? start : bucket + 4;
  }
  /** Returns the bucket of a key, or the empty bucket in which the key belongs. */
  static find(document: Document, object: usize, key: usize, length: u32): usize {
    let bucket = Index.home(object, key, length);
    for (; load<u32>(bucket) != 0; bucket = Index.next(object, bucket)) {
      const node = document.node(ObjectNode.key(object, load<u32>(bucket) - 1));
      if (StringNode.length(node) == length && equal(StringNode.bytes(node), key, length)) break;
    }
    return bucket;
  }
  /** Like `find`, for the key of the member at `position`. */
  static findAt(document: Document, object: usize, position: u32): usize {
    const key = document.node(ObjectNode.key(object, position));
    return Index.find(document, object, StringNode.bytes(key), StringNode.length(key));
  }
  /** Fills the index of a new node. Does nothing if the node has no index. */
  static build(document: Document, object: usize): void {
    if (!Index.exists(object)) return;
    memory.fill(Index.start(object), 0, Index.bytes(object));
    for (let position: u32 = 0; position < Container.count(object); position++)
      store<u32>(Index.findAt(document, object, position), position + 1);
  }
}
