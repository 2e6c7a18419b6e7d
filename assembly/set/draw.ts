// Random selection of set members, for SRANDMEMBER and SPOP.
//
// A selected member is identified by a nonzero number, called a token. In a hashtable or a listpack, the
// token is the member's address. In an intset, the token is the member's index plus 1. `tokenAt` gives the
// same token during an iteration, so that an iteration can skip the selected members.
import { randomBelow } from "../base/random";
import { Entry } from "../table/entry";
import { Intset } from "../formats/intset";
import { Listpack, skipElements } from "../formats/listpack";
import { drawMember } from "../table/members";
import { Sample } from "../heap/sample";
import { Member } from "./member";
import { SetValue } from "./value";

/** The addresses of every `stride`th element of a listpack, so that a draw need not start at the front. */
const MAX_CHECKPOINTS: u32 = 256;
const CHECKPOINTS: usize = memory.data(MAX_CHECKPOINTS * 4, 4);
let stride: u32 = 1;

/** Prepares about `draws` calls of `drawToken`. `draws` must be positive. */
export function beginDraws(set: usize, draws: u32): void {
  if (!SetValue.isListpack(set)) return;
  const count = SetValue.count(set);
  stride = count / min(draws, MAX_CHECKPOINTS) + 1;
  let at = Listpack.first(Entry.value(set));
  for (let i: u32 = 0; i * stride < count; i++) {
    if (i != 0) at = skipElements(at, stride);
    store<u32>(CHECKPOINTS + (i << 2), <u32>at);
  }
}

/** Returns the token of a random member. The set must be unchanged since `beginDraws`. */
export function drawToken(set: usize): u32 {
  if (SetValue.isTable(set)) return <u32>drawMember(Entry.value(set));
  const index = randomBelow(SetValue.count(set));
  if (SetValue.isIntset(set)) return index + 1;
  return <u32>skipElements(load<u32>(CHECKPOINTS + ((index / stride) << 2)), index % stride);
}

/** Makes the member identified by `token` the current member (member.ts). */
export function memberOfToken(set: usize, token: u32): void {
  if (SetValue.isTable(set)) Member.fromItem(token);
  else if (SetValue.isListpack(set)) Member.fromElement(token);
  else if (SetValue.isIntset(set)) Member.fromInteger(Intset.at(Entry.value(set), token - 1));
  else unreachable();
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
  beginDraws(set, size);
  while (Sample.count() < size) Sample.add(drawToken(set));
  return true;
}
