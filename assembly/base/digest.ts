// The two ways in which Redis combines data into a 20-byte digest:
//
//   mix:  digest = SHA-1(digest xor SHA-1(bytes))    for ordered data
//   add:  digest = digest xor SHA-1(bytes)           for unordered data, such as keys and set members
import { sha1 } from "./sha1";

export const DIGEST_BYTES: u32 = 20;
const PIECE: usize = memory.data(20, 8);

export function add(digest: usize, ptr: usize, length: u32): void {
  sha1(ptr, length, PIECE);
  for (let i: u32 = 0; i < DIGEST_BYTES; i += 4)
    store<u32>(digest + i, load<u32>(digest + i) ^ load<u32>(PIECE + i));
}

export function mix(digest: usize, ptr: usize, length: u32): void {
  add(digest, ptr, length);
  sha1(digest, DIGEST_BYTES, digest);
}
