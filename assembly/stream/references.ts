// The policies for deleting an entry that consumer groups still refer to.
import { acknowledge } from "../entrylog/groups";
import { findId, isIdBefore } from "../entrylog/idtree";
import { Name, Names } from "../entrylog/names";
import { Group, Stream } from "../entrylog/stream";
import { isWord } from "../wire/args";
import { propagateAck, removalBytes } from "./propagate";

export const NO_POLICY: u32 = 0;
/** The ID stays pending. This is the default. */
export const KEEPREF: u32 = 1;
/** The ID is removed from the pending entries of all groups. */
export const DELREF: u32 = 2;
/** The entry is deleted only if all groups have read and acknowledged it. */
export const ACKED: u32 = 3;

/** Returns the policy that an argument names, or NO_POLICY. */
export function readPolicy(argument: u32): u32 {
  if (isWord(argument, "KEEPREF")) return KEEPREF;
  if (isWord(argument, "DELREF")) return DELREF;
  return isWord(argument, "ACKED") ? ACKED : NO_POLICY;
}

/** Returns true if some group has not read up to an ID. */
export function isUnread(stream: usize, ms: u64, seq: u64): bool {
  const groups = Stream.groups(stream);
  for (let i: u32 = 0; i < Names.count(groups); i++) {
    const group = Names.at(groups, i);
    if (isIdBefore(Group.lastMs(group), Group.lastSeq(group), ms, seq)) return true;
  }
  return false;
}

/** Returns true if an ID is pending in some group. */
export function isPending(stream: usize, ms: u64, seq: u64): bool {
  return referenceBytes(stream, ms, seq) != 0;
}

/** Returns the maximum size of the records that `dropReferences` writes. */
export function referenceBytes(stream: usize, ms: u64, seq: u64): u64 {
  const groups = Stream.groups(stream);
  let bytes: u64 = 0;
  for (let i: u32 = 0; i < Names.count(groups); i++) {
    const group = Names.at(groups, i);
    if (findId(Group.pending(group), ms, seq) != 0) bytes += removalBytes(Name.length(group));
  }
  return bytes;
}

/** Acknowledges an ID in all groups. Returns true if it was pending in any. */
export function dropReferences(stream: usize, ms: u64, seq: u64, isPropagated: bool): bool {
  const groups = Stream.groups(stream);
  let wasPending = false;
  for (let i: u32 = 0; i < Names.count(groups); i++) {
    const group = Names.at(groups, i);
    if (!acknowledge(group, ms, seq)) continue;
    if (isPropagated) propagateAck(group, ms, seq);
    wasPending = true;
  }
  return wasPending;
}
