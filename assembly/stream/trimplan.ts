// Plans a long trim under DELREF or ACKED in steps, so that the command itself is short. The plan covers the leading
// listpacks that are wholly in the trim's range. policytrim.ts applies it, and examines the remaining listpacks.
//
// Planning changes nothing. Each step leaves the XACK or XDEL records of its listpacks in the record buffer, and the
// host keeps them until the command is propagated. The plan itself is an ID tree of segments. A segment is a run of
// listpacks that get the same treatment, and ends where the next one starts:
//
//   segment cell  | master ID of the first listpack | DROPPED, THINNED or KEPT, u32 |
//
// There is one plan at a time. It contains no addresses, and any write to the stream invalidates it (access.ts).
import { STATE_RECORD_LENGTH } from "../abi";
import { hashOf } from "../base/siphash";
import { STEP_ITEMS } from "../keyspace/steps";
import { Found, beginPack, nextInPack } from "../streamstore/cursor";
import { flagDeleted } from "../streamstore/entrypack";
import { acknowledgeRange } from "../streamstore/groups";
import { dropAll, dropRange, insertId } from "../streamstore/idchange";
import {
  ID_BYTES,
  IdCell,
  IdTree,
  cellAfter,
  endCell,
  nextCell,
  seekAfter,
  seekId,
} from "../streamstore/idtree";
import { Names } from "../streamstore/names";
import { accountDeleted } from "../streamstore/remove";
import { Group, Stream } from "../streamstore/stream";
import { Args } from "../wire/args";
import { Record } from "../wire/record";
import { peek, planBeforeWrite, openedStream } from "./access";
import { IdList } from "./idlist";
import { DROPPED, FAILED, Examined, THINNED, beginExamining, examinePack } from "./packexam";
import { ACKED, DELREF, PendingScan, dropReferences, isUnread } from "./references";
import { BY_LENGTH, Trimming } from "./trimming";

/** What the command has taken from a plan. All zero if it had none. */
export abstract class Planned {
  /** The master ID of the first listpack after the plan. */
  static endMs: u64 = 0;
  static endSeq: u64 = 0;
  /** ACKED has kept an entry, and it has removed a later one. */
  static hasKept: bool = false;
  static leavesGaps: bool = false;
}

/** The request for which the plan is made. */
abstract class Request {
  static keyHash: u64 = 0;
  static policy: u32 = 0;
  static strategy: u32 = 0;
  static length: i64 = 0;
  static ms: u64 = 0;
  static seq: u64 = 0;
  static limit: i64 = 0;
}

const SEGMENTS: usize = memory.data(16);
const TREATMENT_BYTES: u32 = 4;
/** Examining a listpack without reading its entries costs about as much as reading this many. */
const PACK_COST: u32 = 8;

/** The plan's number, from 1 to 65535, which the stream also stores. */
let number: u32 = 0;
let isComplete: bool = false;
let isApplied: bool = false;
/** The master ID of the next listpack to examine. */
let nextMs: u64 = 0;
let nextSeq: u64 = 0;
/** The entries to remove, and those of them in DROPPED segments. */
let removedEntries: u64 = 0;
let droppedEntries: u64 = 0;
/** See `takePlannedOffset`. */
let plannedOffset: i32 = -1;

/**
 * Begins a plan for the current request, directly after `isLongTrim`.
 * @param isLogged false if the records are not needed
 */
export function beginTrimPlan(isLogged: bool): void {
  dropTrimPlan();
  IdTree.init(SEGMENTS, TREATMENT_BYTES);
  number = (number % 0xffff) + 1;
  Stream.setPlan(openedStream, number);
  Request.keyHash = hashOf(Args.ptr(1), Args.length(1));
  Request.policy = Trimming.policy;
  Request.strategy = Trimming.strategy;
  Request.length = Trimming.length;
  Request.ms = Trimming.ms;
  Request.seq = Trimming.seq;
  Request.limit = Trimming.limit;
  nextMs = 0;
  nextSeq = 0;
  removedEntries = 0;
  droppedEntries = 0;
  beginExamining(Trimming.policy, isLogged);
}

/**
 * Examines the next listpacks of the stream. Returns true if more remain. If the stream has changed or memory
 * runs out, the plan stays incomplete and the command does without it.
 */
export function continueTrimPlan(key: usize, length: u32): bool {
  Record.begin();
  if (!peek(key, length) || Stream.plan(openedStream) != number) return false;
  const index = Stream.index(openedStream);
  PendingScan.begin();
  for (let work: u32 = 0; work < STEP_ITEMS; work += PACK_COST + Examined.work) {
    const cell = seekId(index, nextMs, nextSeq);
    const next = nextCell(index);
    isComplete = next == 0 || !isWhollyInRange(cell, next);
    if (isComplete) return false;
    const treatment = examinePack(key, length, cell, next);
    IdList.end();
    if (treatment == FAILED || !addToSegments(cell, treatment)) return false;
    removedEntries += Examined.removed;
    if (treatment == DROPPED) droppedEntries += Examined.removed;
    nextMs = IdCell.ms(next);
    nextSeq = IdCell.seq(next);
  }
  return true;
}

/** Returns true if the trim certainly continues beyond a listpack, also after XADD has added its entry. */
function isWhollyInRange(cell: usize, next: usize): bool {
  const removed = removedEntries + IdCell.weight(cell);
  if (Request.limit != 0 && removed > <u64>Request.limit) return false;
  if (Request.policy == ACKED && isUnread(openedStream, IdCell.ms(next), IdCell.seq(next))) return false;
  return Request.strategy == BY_LENGTH
    ? Stream.length(openedStream) - removed > <u64>Request.length
    : IdCell.isUpTo(next, Request.ms, Request.seq);
}

/** Returns false if out of memory. */
function addToSegments(cell: usize, treatment: u32): bool {
  const last = endCell(SEGMENTS, false);
  if (last != 0 && load<u32>(last, ID_BYTES) == treatment) return true;
  const segment = insertId(SEGMENTS, IdCell.ms(cell), IdCell.seq(cell));
  if (segment != 0) store<u32>(segment, treatment, ID_BYTES);
  return segment != 0;
}

export function dropTrimPlan(): void {
  dropAll(SEGMENTS);
  isComplete = false;
  plannedOffset = -1;
}

/** Returns true if the plan is complete and valid for the current request, directly after `isLongTrim`. */
export function hasTrimPlan(): bool {
  return isPlanFor(Stream.plan(openedStream));
}

function isPlanFor(streamPlan: u32): bool {
  if (!isComplete || streamPlan != number) return false;
  const hasSameThreshold =
    Request.strategy == BY_LENGTH
      ? Request.length == Trimming.length
      : Request.ms == Trimming.ms && Request.seq == Trimming.seq;
  return (
    hasSameThreshold &&
    Request.strategy == Trimming.strategy &&
    Request.policy == Trimming.policy &&
    Request.limit == Trimming.limit &&
    Request.keyHash == hashOf(Args.ptr(1), Args.length(1))
  );
}

/** Removes the planned entries if the plan is valid for the running command, and sets `Planned`. */
export function applyPlan(subject: usize): void {
  isApplied = isPlanFor(planBeforeWrite);
  Planned.endMs = isApplied ? nextMs : 0;
  Planned.endSeq = isApplied ? nextSeq : 0;
  Planned.hasKept = isApplied && Examined.hasKept;
  Planned.leavesGaps = isApplied && Examined.leavesGaps;
  if (!isApplied) return;
  PendingScan.begin();
  for (let segment = endCell(SEGMENTS, true); segment != 0;) {
    const next = cellAfter(SEGMENTS, segment);
    const endMs = next == 0 ? nextMs : IdCell.ms(next);
    const endSeq = next == 0 ? nextSeq : IdCell.seq(next);
    const treatment = load<u32>(segment, ID_BYTES);
    if (treatment == DROPPED) dropPacks(subject, IdCell.ms(segment), IdCell.seq(segment), endMs, endSeq);
    else if (treatment == THINNED) thinPacks(subject, IdCell.ms(segment), IdCell.seq(segment), endMs, endSeq);
    segment = next;
  }
  Stream.setLength(subject, Stream.length(subject) - droppedEntries);
  dropTrimPlan();
}

function dropPacks(subject: usize, ms: u64, seq: u64, endMs: u64, endSeq: u64): void {
  dropRange(Stream.index(subject), ms, seq, endMs, endSeq);
  if (Request.policy != DELREF) return;
  const groups = Stream.groups(subject);
  for (let i: u32 = 0; i < Names.count(groups); i++) {
    const group = Names.at(groups, i);
    // A blocked CLAIM rebuilds a time index in one step, so keep the index if that would take longer.
    const keepsTimeIndex = 3 * removedEntries < <u64>IdTree.count(Group.pending(group));
    acknowledgeRange(group, ms, seq, endMs, endSeq, keepsTimeIndex);
  }
}

function thinPacks(subject: usize, ms: u64, seq: u64, endMs: u64, endSeq: u64): void {
  const index = Stream.index(subject);
  for (let cell = seekId(index, ms, seq); IdCell.isBefore(cell, endMs, endSeq);) {
    const masterMs = IdCell.ms(cell);
    const masterSeq = IdCell.seq(cell);
    let count: u32 = 0;
    for (beginPack(subject, cell); nextInPack();) {
      if (PendingScan.has(subject, Found.ms, Found.seq)) {
        if (Request.policy == ACKED) continue;
        dropReferences(subject, Found.ms, Found.seq, false);
      }
      flagDeleted(Found.flagsAt);
      count++;
    }
    accountDeleted(subject, masterMs, masterSeq, count, true);
    cell = seekAfter(index, masterMs, masterSeq);
  }
}

/** Notes that the records of the applied plan, if any, belong at the current end of the record buffer. */
export function placePlannedRecords(): void {
  if (isApplied) plannedOffset = load<i32>(STATE_RECORD_LENGTH);
}

/** Returns the offset in the record buffer at which the host must insert the plan's records, once, or -1. */
export function takePlannedOffset(): i32 {
  const offset = plannedOffset;
  plannedOffset = -1;
  return offset;
}
