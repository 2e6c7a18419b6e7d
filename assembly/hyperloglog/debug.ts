// PFDEBUG and PFSELFTEST: inspection and self-test of the HyperLogLog implementation.
import { ENCODING_RAW } from "../abi";
import {
  LEFT_TO_HANDLER,
  REFUSED_HLL_CORRUPT,
  REFUSED_HLL_SELFTEST,
  REFUSED_HLL_MISSING,
  REFUSED_HLL_NOT_SPARSE,
  REFUSED_OUT_OF_MEMORY,
} from "../status";
import { Args, isWord } from "../wire/args";
import { randomBelow } from "../base/random";
import { equal } from "../base/bytes";
import { Entry } from "../table/entry";
import { lookupWrite } from "../keyspace/expiry";
import { render } from "../base/integers";
import {
  MAX_LINE_BYTES,
  Reply,
  replyArray,
  replyBulk,
  replyInteger,
  replyOk,
  replySimple,
} from "../wire/reply";
import { storeDraft } from "./commands";
import { estimateRegisters, estimateSparse } from "./estimate";
import { DENSE_BYTES, HLL_HEAD, Hll, REGISTER_COUNT, checkHll } from "./format";
import { elementIndex, elementRank, hashElement } from "./hash";
import { REGISTERS, mergeDense, packDense, raiseDense } from "./registers";
import { DRAFT, Draft, Run, TOO_DENSE, raiseSparse } from "./sparse";

/** Maximum size of one register in the GETREG reply, in bytes. */
const REGISTER_ROOM: u32 = 5;
/** Maximum size of the DECODE text per byte of sparse data. */
const RUN_ROOM: u32 = 8;
/** DECODE also shows corrupt values. The space that it reserves for a longer one would exceed 2 GiB. */
const MAX_DECODE_BYTES: u32 = 1 << 27;

/**
 * PFDEBUG subcommand key
 *
 * An unknown subcommand is passed on to the TypeScript handler, which writes an error that quotes the
 * subcommand.
 */
export function pfdebug(): i32 {
  const slot = Args.slot();
  const entry = lookupWrite(slot, Args.ptr(2), Args.length(2));
  if (entry == 0) return REFUSED_HLL_MISSING;
  const refused = checkHll(entry);
  if (refused < 0) return refused;
  Entry.setEncoding(entry, ENCODING_RAW);
  if (isWord(1, "DECODE")) return replyRuns(entry);
  if (isWord(1, "GETREG")) return replyRegisters(slot, entry);
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  if (isWord(1, "ENCODING")) {
    replySimple(Hll.isSparse(Entry.value(entry)) ? "sparse" : "dense");
    return 0;
  }
  if (!isWord(1, "TODENSE")) return LEFT_TO_HANDLER;
  const changes = makeDense(slot, entry);
  if (changes >= 0) replyInteger(changes);
  return changes;
}

/**
 * Converts a key to the dense encoding. Returns 1 if the value was sparse, 0 if it was already dense, or a
 * REFUSED_ code. After a result of 1, the scratch array REGISTERS contains the value's registers.
 */
function makeDense(slot: u32, entry: usize): i32 {
  const hll = Entry.value(entry);
  if (!Hll.isSparse(hll)) return 0;
  if (!Draft.copy(hll, Entry.valueLength(entry)) || !Draft.makeDense()) return REFUSED_HLL_CORRUPT;
  return storeDraft(slot, 2, entry) ? 1 : REFUSED_OUT_OF_MEMORY;
}

function replyRegisters(slot: u32, entry: usize): i32 {
  if (!Reply.reserve(REGISTER_COUNT * REGISTER_ROOM + MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const changes = makeDense(slot, entry);
  if (changes < 0) return changes;
  if (changes == 0) {
    memory.fill(REGISTERS, 0, REGISTER_COUNT);
    mergeDense(Entry.value(entry));
  }
  replyArray(REGISTER_COUNT);
  for (let i: u32 = 0; i < REGISTER_COUNT; i++) replyInteger(load<u8>(REGISTERS + i));
  return changes;
}

/**
 * Replies with the runs of the sparse encoding as text, such as `Z:16000 v:3,2 z:382`. The bulk header needs
 * the length, so the text is first built in reserved space after the reply.
 */
function replyRuns(entry: usize): i32 {
  const hll = Entry.value(entry);
  const length = Entry.valueLength(entry);
  if (!Hll.isSparse(hll)) return REFUSED_HLL_NOT_SPARSE;
  if (length > MAX_DECODE_BYTES) return REFUSED_OUT_OF_MEMORY;
  const room = (length - HLL_HEAD) * RUN_ROOM + MAX_LINE_BYTES;
  if (!Reply.reserve(room * 2)) return REFUSED_OUT_OF_MEMORY;
  const text = Reply.end() + room;
  const end = hll + length;
  let to = text;
  for (let at = hll + HLL_HEAD; at < end; at = Run.next(at)) {
    const rank = Run.rank(at);
    if (to != text) store<u8>(to++, 0x20);
    store<u8>(to++, rank != 0 ? 0x76 : Run.isLong(at) ? 0x5a : 0x7a);
    store<u8>(to++, 0x3a);
    if (rank != 0) {
      to += render(rank, to);
      store<u8>(to++, 0x2c);
    }
    to += render(Run.count(at, end), to);
  }
  replyBulk(text, <u32>(to - text));
  return 0;
}

const DENSE: usize = memory.data(12304);
const PACKINGS: u32 = 100;
const ELEMENTS: u64 = 1000000;
const ELEMENT: usize = memory.data(8);

/** PFSELFTEST */
export function pfselftest(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  if (!testRegisters() || !testEstimates()) return REFUSED_HLL_SELFTEST;
  replyOk();
  return 0;
}

/**
 * Checks that writing registers one at a time gives the same bytes as packing them all at once, and that
 * unpacking restores the registers.
 */
function testRegisters(): bool {
  Hll.init(DENSE);
  for (let i: u32 = 0; i < PACKINGS; i++) {
    for (let index: u32 = 0; index < REGISTER_COUNT; index++) store<u8>(REGISTERS + index, randomBelow(63));
    packDense(DENSE);
    for (let index: u32 = 0; index < REGISTER_COUNT; index++) {
      const rank = <u32>load<u8>(REGISTERS + index);
      if (raiseDense(DENSE, index, rank) || !raiseDense(DENSE, index, rank + 1)) return false;
      store<u8>(REGISTERS + index, rank + 1);
    }
    if (!isPackedAs(DENSE)) return false;
    memory.fill(REGISTERS, 0, REGISTER_COUNT);
    mergeDense(DENSE);
    if (!isPackedAs(DENSE)) return false;
  }
  return true;
}

function isPackedAs(hll: usize): bool {
  packDense(DRAFT);
  return equal(DRAFT + HLL_HEAD, hll + HLL_HEAD, DENSE_BYTES - HLL_HEAD);
}

/** Checks that estimates are within the expected error, and equal for the sparse and dense encodings. */
function testEstimates(): bool {
  memory.fill(REGISTERS, 0, REGISTER_COUNT);
  Draft.empty();
  const seed = ((<u64>randomBelow(u32.MAX_VALUE)) << 32) | randomBelow(u32.MAX_VALUE);
  let isSparse = true;
  let next: u64 = 1;
  for (let count: u64 = 1; count <= ELEMENTS; count++) {
    store<u64>(ELEMENT, count ^ seed);
    hashElement(ELEMENT, 8);
    const at = REGISTERS + elementIndex;
    store<u8>(at, max(<u32>load<u8>(at), elementRank));
    if (isSparse) {
      Draft.rewind();
      isSparse = raiseSparse(elementIndex, elementRank) != TOO_DENSE;
    }
    if (count != next) continue;
    next *= 10;
    const estimate = estimateRegisters();
    if (isSparse && estimateSparse(DRAFT, Draft.length()) != estimate) return false;
    // Allow six times the standard error of 1.04 / sqrt(16384), and at least 1.
    const error = <f64>(<i64>(estimate - count));
    if (abs(error) > max(1, <f64>count * 0.04875)) return false;
  }
  return true;
}
