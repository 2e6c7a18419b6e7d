// Trims a stream under DELREF or ACKED (references.ts). These policies examine each entry, so `~` only limits
// the work and does not round to whole listpacks.
//
// The trim is propagated as an XACK for each dropped reference and a plain XTRIM. ACKED can also remove entries
// that follow a kept entry, and no older command does exactly that, because XDEL raises the stream's
// max-deleted-entry-id. Such a trim is first propagated with its policy. An XDEL for each of those entries
// follows, which takes effect only on a replica that has rejected the policy.
//
// A long trim has a plan for its leading listpacks (trimplan.ts). This file then examines only the others.
import { Found, beginPack, includeDeleted, nextInPack, readLastEntry } from "../streamstore/cursor";
import { DELETED, flagDeleted } from "../streamstore/entrypack";
import { IdCell, isIdBefore, seekAfter, seekId } from "../streamstore/idtree";
import { accountDeleted, updateFirstId } from "../streamstore/remove";
import { Stream } from "../streamstore/stream";
import { Record } from "../wire/record";
import { parsedMs, parsedSeq, setId, toNextId } from "./id";
import {
  appendArgument,
  appendId,
  propagateDelete,
  propagateTrim,
  removalBytes,
  reserveRecords,
} from "./propagate";
import { ACKED, DELREF, PendingScan, dropReferences, isUnread, referenceBytes } from "./references";
import { BY_LENGTH, Trimming } from "./trimming";
import { Planned, applyPlan, placePlannedRecords } from "./trimplan";

/** The kinds of pass over the entries: only count, remove, or remove and propagate the effects. */
const MEASURE: u32 = 0;
const REMOVE: u32 = 1;
const PROPAGATE: u32 = 2;

/** The stream's length without the entries that the pass has selected. */
let length: u64 = 0;
/** The ID of the entry selected last. */
let lastMs: u64 = 0;
let lastSeq: u64 = 0;
let isFinished: bool = false;
let hasKept: bool = false;
/** Maximum size of the XACK or XDEL records. */
let effectBytes: u64 = 0;

/**
 * Trims according to the parsed options, and returns the number of entries removed. The caller must have
 * reserved one XTRIM record, which is propagated with its policy if there is no memory for the effects.
 */
export function trimByPolicy(stream: usize): u64 {
  const oldLength = Stream.length(stream);
  applyPlan(stream);
  effectBytes = 0;
  visitPacks(stream, oldLength, MEASURE);
  const removed = oldLength - length;
  const hasRoom = reserveRecords(effectBytes + 2 * removalBytes(0));
  const leavesGaps = Trimming.policy == ACKED && (effectBytes != 0 || Planned.leavesGaps);
  if (removed != 0 && (!hasRoom || leavesGaps)) propagateWithPolicy(stream);
  if (removed != 0) placePlannedRecords();
  visitPacks(stream, oldLength, hasRoom ? PROPAGATE : REMOVE);
  if (removed == 0) return 0;
  if (hasRoom) propagateTrim(length);
  updateFirstId(stream);
  return removed;
}

/** A bound by ID selects the same entries on a replica, whatever the size of its listpacks. */
function propagateWithPolicy(stream: usize): void {
  const isAllPlanned = length == Stream.length(stream);
  if (isAllPlanned) setId(Planned.endMs, Planned.endSeq);
  else setId(lastMs, lastSeq);
  Record.request(5);
  Record.text("XTRIM");
  appendArgument(1);
  if (isAllPlanned || toNextId()) {
    Record.text("MINID");
    appendId(parsedMs, parsedSeq);
  } else {
    Record.text("MAXLEN");
    Record.integer(0);
  }
  appendArgument(Trimming.policyAt);
}

/** @param oldLength the stream's length before the planned entries were removed */
function visitPacks(stream: usize, oldLength: u64, pass: u32): void {
  const index = Stream.index(stream);
  length = Stream.length(stream);
  isFinished = false;
  hasKept = Planned.hasKept;
  PendingScan.begin();
  let cell = seekId(index, Planned.endMs, Planned.endSeq);
  while (cell != 0 && !isFinished && !isShortEnough()) {
    if (Trimming.limit != 0 && oldLength - length + IdCell.weight(cell) > <u64>Trimming.limit) return;
    const ms = IdCell.ms(cell);
    const seq = IdCell.seq(cell);
    const isWhole = isWhollyInRange(cell);
    const count = visitEntries(stream, cell, pass);
    if (pass != MEASURE) accountDeleted(stream, ms, seq, count, isWhole);
    // As in Redis, the trim ends here even if kept entries leave the stream too long.
    if (!isWhole) return;
    cell = seekAfter(index, ms, seq);
  }
}

function isShortEnough(): bool {
  return Trimming.strategy == BY_LENGTH && length <= <u64>Trimming.length;
}

function isFoundInRange(): bool {
  return Trimming.strategy == BY_LENGTH
    ? !isShortEnough()
    : isIdBefore(Found.ms, Found.seq, Trimming.ms, Trimming.seq);
}

/** Returns true if the threshold allows removing all entries of a listpack. */
function isWhollyInRange(cell: usize): bool {
  if (Trimming.strategy == BY_LENGTH) return length - IdCell.weight(cell) >= <u64>Trimming.length;
  readLastEntry(cell);
  return isFoundInRange();
}

/** Returns the number of entries selected in one listpack. */
function visitEntries(stream: usize, cell: usize, pass: u32): u32 {
  const oldLength = length;
  beginPack(stream, cell);
  includeDeleted();
  while (!isFinished && nextInPack() && isFoundInRange()) {
    if ((load<u8>(Found.flagsAt) & (<u8>DELETED)) != 0) continue;
    if (Trimming.policy == ACKED && isUnread(stream, Found.ms, Found.seq)) isFinished = true;
    else if (Trimming.policy == ACKED && PendingScan.has(stream, Found.ms, Found.seq)) hasKept = true;
    else selectFound(stream, pass);
  }
  return <u32>(oldLength - length);
}

function selectFound(stream: usize, pass: u32): void {
  length--;
  lastMs = Found.ms;
  lastSeq = Found.seq;
  const hasReferences = Trimming.policy == DELREF && PendingScan.has(stream, Found.ms, Found.seq);
  if (pass == MEASURE) {
    if (hasReferences) effectBytes += referenceBytes(stream, Found.ms, Found.seq);
    else if (hasKept) effectBytes += removalBytes(0);
    return;
  }
  flagDeleted(Found.flagsAt);
  if (hasReferences) dropReferences(stream, Found.ms, Found.seq, pass == PROPAGATE);
  else if (hasKept && pass == PROPAGATE) propagateDelete(Found.ms, Found.seq);
}
