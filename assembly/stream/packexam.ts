// Examines one listpack for a trim plan (trimplan.ts): chooses its treatment, and writes the XACK or XDEL records
// that reproduce the trim's effects on it. The stream does not change.
import { Found, beginPack, nextInPack } from "../streamstore/cursor";
import { IdCell, nextCell, seekId } from "../streamstore/idtree";
import { Name, Names } from "../streamstore/names";
import { Group, Pending, Stream } from "../streamstore/stream";
import { RECORD_HEAD, Record } from "../wire/record";
import { ID_TEXT, openedStream } from "./access";
import { IdList } from "./idlist";
import { appendId, reserveRecords } from "./propagate";
import { ACKED, PendingScan } from "./references";

/** The listpack is dropped whole. Under DELREF, so are all pending IDs before the next listpack. */
export const DROPPED: u32 = 0;
/**
 * The entries are removed one by one. Under ACKED, some stay. Under DELREF, an ID is NACKed, or stays pending
 * because its entry is already deleted.
 */
export const THINNED: u32 = 1;
/** All entries stay. */
const KEPT: u32 = 2;
/** Out of memory. */
export const FAILED: u32 = 3;

export abstract class Examined {
  /** Of the last listpack: the entries to remove, and the number of IDs that were read. */
  static removed: u32 = 0;
  static work: u32 = 0;
  /** Of all listpacks so far: ACKED keeps an entry, and it removes a later one. */
  static hasKept: bool = false;
  static leavesGaps: bool = false;
}

let policy: u32 = 0;
let writesRecords: bool = false;

export function beginExamining(trimPolicy: u32, isLogged: bool): void {
  policy = trimPolicy;
  writesRecords = isLogged;
  Examined.hasKept = false;
  Examined.leavesGaps = false;
}

/**
 * Returns the treatment of a listpack of the current stream. The caller must end `IdList`.
 * @param next the index cell of the following listpack
 */
export function examinePack(key: usize, length: u32, cell: usize, next: usize): u32 {
  Examined.removed = IdCell.weight(cell);
  Examined.work = 0;
  const hasPending = PendingScan.hasAny(
    openedStream,
    IdCell.ms(cell),
    IdCell.seq(cell),
    IdCell.ms(next),
    IdCell.seq(next),
  );
  if (!hasPending && !(Examined.hasKept && writesRecords)) return DROPPED;
  Examined.work = IdCell.weight(cell);
  IdList.begin();
  beginPack(openedStream, cell);
  return policy == ACKED ? examineAcked(key, length, cell) : examineReferences(key, length, cell, next);
}

/** A plain XTRIM removes the entries before the first kept entry, so only the later ones need an XDEL. */
function examineAcked(key: usize, length: u32, cell: usize): u32 {
  while (nextInPack()) {
    if (PendingScan.has(openedStream, Found.ms, Found.seq)) {
      Examined.hasKept = true;
      Examined.removed--;
    } else if (Examined.hasKept && !IdList.add(Found.ms, Found.seq)) {
      return FAILED;
    }
  }
  if (IdList.count != 0 && writesRecords) {
    if (!reserveFor(length, IdList.count)) return FAILED;
    Examined.leavesGaps = true;
    Record.request(2 + IdList.count);
    Record.text("XDEL");
    Record.bytes(key, length);
    for (let i: u32 = 0; i < IdList.count; i++) appendId(IdList.ms(i), IdList.seq(i));
  }
  return Examined.removed == IdCell.weight(cell) ? DROPPED : Examined.removed == 0 ? KEPT : THINNED;
}

/** True if `matchReferences` has found a pending ID that cannot be dropped as part of a range. */
let hasException: bool = false;

function examineReferences(key: usize, length: u32, cell: usize, next: usize): u32 {
  while (nextInPack()) if (!IdList.add(Found.ms, Found.seq)) return FAILED;
  hasException = false;
  const groups = Stream.groups(openedStream);
  for (let i: u32 = 0; i < Names.count(groups); i++) {
    const group = Names.at(groups, i);
    const count = matchReferences(group, cell, next, false);
    Examined.work += count + 1;
    if (count == 0 || !writesRecords) continue;
    if (!reserveFor(length + Name.length(group), count)) return FAILED;
    Record.request(3 + count);
    Record.text("XACK");
    Record.bytes(key, length);
    Record.bytes(Name.ptr(group), Name.length(group));
    const appended = matchReferences(group, cell, next, true);
    assert(appended == count, "an XACK record has the wrong number of IDs");
  }
  return hasException ? THINNED : DROPPED;
}

/** Counts the IDs of `IdList` that are pending in a group, and optionally appends them to the record. */
function matchReferences(group: usize, cell: usize, next: usize, appends: bool): u32 {
  const tree = Group.pending(group);
  let count: u32 = 0;
  let pending = seekId(tree, IdCell.ms(cell), IdCell.seq(cell));
  for (let i: u32 = 0; i < IdList.count && pending != 0; i++) {
    const ms = IdList.ms(i);
    const seq = IdList.seq(i);
    if (IdCell.isBefore(pending, ms, seq)) {
      hasException = true;
      pending = seekId(tree, ms, seq);
    }
    if (pending == 0 || !IdCell.is(pending, ms, seq)) continue;
    if (Pending.isNacked(pending)) hasException = true;
    if (appends) appendId(ms, seq);
    count++;
    pending = nextCell(tree);
  }
  if (pending != 0 && IdCell.isBefore(pending, IdCell.ms(next), IdCell.seq(next))) hasException = true;
  return count;
}

function reserveFor(nameBytes: u32, ids: u32): bool {
  return reserveRecords(<u64>nameBytes + <u64>(ids + 4) * (RECORD_HEAD + ID_TEXT));
}
