// Random selection of set members, for SRANDMEMBER and SPOP.
//
// A selected member is identified by a nonzero number, called a token. In a hashtable, the token is the
// member's address. In an intset, the token is the member's index plus 1. `tokenAt` gives the same token
// during an iteration, so that an iteration can skip the selected members.
import { randomBelow } from "../base/random";
import { Entry } from "../table/entry";
import { Intset } from "../formats/intset";
import { drawMember } from "../table/members";
import { Sample } from "../heap/sample";
import { Member } from "./member";
import { SetValue } from "./value";

/** Returns the token of a random member. */
export function drawToken(set: usize): u32 {
  if (SetValue.isTable(set)) return <u32>drawMember(Entry.value(set));
  return randomBelow(Intset.count(Entry.value(set))) + 1;
}

/** Makes the member identified by `token` the current member (member.ts). */
export function memberOfToken(set: usize, token: u32): void {
  if (SetValue.isTable(set)) Member.fromItem(token);
  else Member.fromInteger(Intset.at(Entry.value(set), token - 1));
}

/** Returns the token of the member at a `SetWalk` position. */
export function tokenAt(set: usize, position: u64): u32 {
  return SetValue.isTable(set) ? load<u32>(<u32>position) : <u32>position;
}

/**
 * Fills `Sample` with the tokens of `size` distinct random members. `size` must be less than the set's size.
 * Returns false if out of memory.
 */
export function drawSample(set: usize, size: u32): bool {
  if (!Sample.begin(size)) return false;
  while (Sample.count() < size) Sample.add(drawToken(set));
  return true;
}
