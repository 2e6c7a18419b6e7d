// The policies for deleting an entry that consumer groups still refer to.
import { acknowledge } from "../streamstore/groups";
import { IdCell, findId, isIdBefore, seekId } from "../streamstore/idtree";
import { Name, Names } from "../streamstore/names";
import { Group, Stream } from "../streamstore/stream";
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

/** Tests many ascending IDs of one stream faster than `isPending`. */
export abstract class PendingScan {
  /** No ID is pending from the first ID up to, but not including, the second. */
  static ms: u64 = 0;
  static seq: u64 = 0;
  static endMs: u64 = 0;
  static endSeq: u64 = 0;

  /** Call before the first test, and again if IDs may have become pending. */
  static begin(): void {
    PendingScan.endMs = 0;
    PendingScan.endSeq = 0;
  }

  static has(stream: usize, ms: u64, seq: u64): bool {
    const isKnown = !isIdBefore(ms, seq, PendingScan.ms, PendingScan.seq);
    if (isKnown && isIdBefore(ms, seq, PendingScan.endMs, PendingScan.endSeq)) return false;
    PendingScan.ms = ms;
    PendingScan.seq = seq;
    PendingScan.endMs = u64.MAX_VALUE;
    PendingScan.endSeq = u64.MAX_VALUE;
    const groups = Stream.groups(stream);
    for (let i: u32 = 0; i < Names.count(groups); i++) {
      const cell = seekId(Group.pending(Names.at(groups, i)), ms, seq);
      if (cell == 0 || !IdCell.isUpTo(cell, PendingScan.endMs, PendingScan.endSeq)) continue;
      PendingScan.endMs = IdCell.ms(cell);
      PendingScan.endSeq = IdCell.seq(cell);
      if (IdCell.is(cell, ms, seq)) return true;
    }
    return false;
  }

  /** Returns true if an ID is pending from the first ID up to, but not including, the second. */
  static hasAny(stream: usize, ms: u64, seq: u64, endMs: u64, endSeq: u64): bool {
    return (
      PendingScan.has(stream, ms, seq) || isIdBefore(PendingScan.endMs, PendingScan.endSeq, endMs, endSeq)
    );
  }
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
