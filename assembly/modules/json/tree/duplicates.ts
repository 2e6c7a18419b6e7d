// A quick test for duplicate keys in an object without an index, which avoids comparing each pair of keys.
import { Cell, Cells } from "./cell";
import { Document } from "./document";
import { MAX_UNINDEXED, MEMBER_BYTES, StringNode } from "./nodes";

const PREFIX_BITS = 12;
/** The hashes of the object's keys, by position. */
const HASHES: usize = memory.data(MAX_UNINDEXED << 3, 8);
/** For each prefix of a hash, the last position that had it. Entries of earlier objects remain, and are harmless. */
const POSITIONS: usize = memory.data(1 << PREFIX_BITS);

/** Returns false if the keys of up to MAX_UNINDEXED members are distinct. Returns true if two may be equal. */
export function mayHaveDuplicates(document: Document, members: usize, count: u32): bool {
  const block = document.block;
  for (let position: u32 = 0; position < count; position++) {
    const hash = quickHash(block + Cells.offset(load<Cell>(members + position * MEMBER_BYTES)));
    const entry = POSITIONS + <usize>(hash >> (64 - PREFIX_BITS));
    const last = <u32>load<u8>(entry);
    if (last < position && (load<u64>(HASHES + (last << 3)) ^ hash) >> (64 - PREFIX_BITS) == 0) {
      for (let earlier: u32 = 0; earlier <= last; earlier++) {
        if (load<u64>(HASHES + (earlier << 3)) == hash) return true;
      }
    }
    store<u8>(entry, position);
    store<u64>(HASHES + (position << 3), hash);
  }
  return false;
}

/** Hashes the first and the last eight bytes of a string's node. */
function quickHash(node: usize): u64 {
  const FACTOR: u64 = 0x9e3779b97f4a7c15;
  const size = StringNode.sizeFor(StringNode.length(node));
  // The load starts before a shorter node. Those bytes are shifted out.
  const tail = load<u64>(node + size - 8);
  return (size <= 8 ? tail >> (64 - size * 8) : tail + rotl(load<u64>(node) * FACTOR, 32)) * FACTOR;
}
