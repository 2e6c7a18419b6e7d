// The sparse HyperLogLog encoding: run-length encoded registers.
//
//   00llllll             l + 1 registers with value 0
//   01llllll llllllll    the same, for up to 16384 registers
//   1vvvvvll             l + 1 registers with value v + 1
//
// Changes are made in a scratch copy, the draft, which is stored under the key only on success. A rejected
// request therefore changes nothing. The draft is converted to the dense encoding when a register exceeds 32,
// or when the value would exceed hll-sparse-max-bytes.
import { STATE_HLL_SPARSE_MAX_BYTES } from "../abi";
import { DENSE_BYTES, HLL_HEAD, Hll, REGISTER_COUNT } from "./format";
import { REGISTERS, packDense } from "./registers";

/** Maximum size of a valid sparse HyperLogLog: the header plus two bytes per register. */
export const MAX_SPARSE_BYTES: u32 = HLL_HEAD + REGISTER_COUNT * 2;
export const DRAFT: usize = memory.data(32800);
let length: u32 = 0;

const MAX_SPARSE_RANK: u32 = 32;
const MAX_VALUE_RUN: u32 = 4;
const MAX_SHORT_ZERO_RUN: u32 = 64;
/** Number of runs that `joinRuns` examines after a change. */
const JOIN_WINDOW: u32 = 5;

/**
 * Special results of `raiseSparse`. TOO_DENSE: the change needs the dense encoding. CORRUPT: the runs are
 * invalid.
 */
export const TOO_DENSE: i32 = 2;
export const CORRUPT: i32 = -1;

export abstract class Run {
  @inline static isLong(at: usize): bool {
    return (load<u8>(at) & 0xc0) == 0x40;
  }
  /** Returns the value of the run's registers. */
  @inline static rank(at: usize): u32 {
    const byte = <u32>load<u8>(at);
    return byte < 0x80 ? 0 : ((byte >> 2) & 31) + 1;
  }
  /**
   * Returns the number of registers in the run.
   * @param end the end of the data; if a two-byte run is cut off there, its second byte counts as 0
   */
  @inline static count(at: usize, end: usize): u32 {
    const byte = <u32>load<u8>(at);
    if (byte >= 0x80) return (byte & 3) + 1;
    if (byte < 0x40) return byte + 1;
    return (((byte & 63) << 8) | (at + 1 < end ? <u32>load<u8>(at, 1) : 0)) + 1;
  }
  /** Returns the address of the next run. */
  @inline static next(at: usize): usize {
    return at + 1 + usize(Run.isLong(at));
  }
  @inline static setRanked(at: usize, rank: u32, count: u32): void {
    store<u8>(at, 0x80 | ((rank - 1) << 2) | (count - 1));
  }
}

/** Writes a run in its shortest encoding. Returns the address after it. */
function writeRun(at: usize, rank: u32, count: u32): usize {
  if (count == 0) return at;
  if (rank != 0) Run.setRanked(at, rank, count);
  else if (count <= MAX_SHORT_ZERO_RUN) store<u8>(at, count - 1);
  else {
    store<u8>(at, 0x40 | ((count - 1) >> 8));
    store<u8>(at, count - 1, 1);
    return at + 2;
  }
  return at + 1;
}

// Where `raiseSparse` resumes its search: a run, the index of its first register, and the preceding run.
let seekAt: usize = 0;
let seekIndex: u32 = 0;
let seekBefore: usize = 0;

export abstract class Draft {
  static length(): u32 {
    return length;
  }
  /** Resets the draft to a sparse HyperLogLog whose registers are all 0. */
  static empty(): void {
    Hll.init(DRAFT);
    Hll.setSparse(DRAFT, true);
    length = <u32>(writeRun(DRAFT + HLL_HEAD, 0, REGISTER_COUNT) - DRAFT);
    Draft.rewind();
  }
  /** Copies a HyperLogLog into the draft. Returns false if the HyperLogLog is too long to be valid. */
  static copy(hll: usize, bytes: u32): bool {
    if (bytes > MAX_SPARSE_BYTES) return false;
    memory.copy(DRAFT, hll, bytes);
    length = bytes;
    Draft.rewind();
    return true;
  }
  /** Resets the search position, so that the next `raiseSparse` can address any register. */
  static rewind(): void {
    seekAt = DRAFT + HLL_HEAD;
    seekIndex = 0;
    seekBefore = 0;
  }
  /**
   * Converts the draft to the dense encoding, with the register values from the scratch array REGISTERS
   * (registers.ts).
   */
  static takeRegisters(): void {
    Hll.setSparse(DRAFT, false);
    packDense(DRAFT);
    length = DENSE_BYTES;
  }
  /**
   * Converts the draft to the dense encoding. Overwrites REGISTERS. Returns false if the runs are corrupt.
   */
  static makeDense(): bool {
    memory.fill(REGISTERS, 0, REGISTER_COUNT);
    if (!mergeSparse(DRAFT, length)) return false;
    Draft.takeRegisters();
    return true;
  }
}

/**
 * Merges a sparse HyperLogLog into REGISTERS by taking the maximum of each register. Returns false if the
 * runs are corrupt.
 */
export function mergeSparse(hll: usize, bytes: u32): bool {
  const end = hll + bytes;
  let index: u32 = 0;
  for (let at = hll + HLL_HEAD; at < end; at++) {
    // Hot loop: load and decode the byte once instead of calling the `Run` accessors.
    const byte = <u32>load<u8>(at);
    if (byte < 0x80) {
      // Branchless, because the CPU cannot predict whether a zero run takes one byte or two.
      const isLong = byte >> 6;
      const second = select<u32>(<u32>load<u8>(min(at + 1, end - 1)), 0, at + 1 < end);
      index += select<u32>(((byte & 63) << 8) | second, byte, isLong != 0) + 1;
      at += isLong;
      continue;
    }
    const rank = ((byte >> 2) & 31) + 1;
    const next = index + (byte & 3) + 1;
    if (next > REGISTER_COUNT) return false;
    for (; index < next; index++) store<u8>(REGISTERS + index, max(<u32>load<u8>(REGISTERS + index), rank));
  }
  return index == REGISTER_COUNT;
}

/**
 * Sets a register of the sparse draft to the value `rank`, if `rank` is higher than the register's current
 * value. The caller must use ascending indexes, or call `Draft.rewind` between calls.
 * @param maxBytes the size up to which the draft may grow
 * @returns 1 if the register changed, 0 if not, TOO_DENSE or CORRUPT
 */
export function raiseSparse(
  index: u32,
  rank: u32,
  maxBytes: u32 = load<u32>(STATE_HLL_SPARSE_MAX_BYTES),
): i32 {
  if (rank > MAX_SPARSE_RANK) return TOO_DENSE;
  const end = DRAFT + length;
  let at = seekAt;
  let first = seekIndex;
  let before = seekBefore;
  let count: u32 = 0;
  // Find the run that contains the register. The next search can resume at the preceding run, because the
  // change does not move that run. If the loop finds the register in the first run that it examines, it has
  // saved no preceding run, and the next search restarts from the beginning.
  seekAt = 0;
  while (at < end) {
    count = Run.count(at, end);
    if (index < first + count) break;
    seekBefore = before;
    seekAt = before = at;
    seekIndex = first;
    first += count;
    at = Run.next(at);
  }
  if (seekAt == 0) Draft.rewind();
  if (at >= end) return CORRUPT;
  const oldRank = Run.rank(at);
  if (oldRank >= rank) return 0;
  if (!replaceRun(at, end, oldRank, index - first, rank, first + count - 1 - index, maxBytes))
    return TOO_DENSE;
  joinRuns(before == 0 ? DRAFT + HLL_HEAD : before);
  return 1;
}

const PARTS: usize = memory.data(8);

/**
 * Splits a run into `low` unchanged registers, one register with value `rank`, and `high` unchanged
 * registers. Returns false if the result would exceed `maxBytes`, or if a corrupt value would outgrow the draft.
 */
function replaceRun(
  at: usize,
  end: usize,
  oldRank: u32,
  low: u32,
  rank: u32,
  high: u32,
  maxBytes: u32,
): bool {
  const next = Run.next(at);
  const parts = writeRun(writeRun(writeRun(PARTS, oldRank, low), rank, 1), oldRank, high);
  const size = parts - PARTS;
  const grown = <i32>size - <i32>(next - at);
  if (grown > 0 && length + grown > min(maxBytes, MAX_SPARSE_BYTES)) return false;
  if (next < end) memory.copy(at + size, next, end - next);
  memory.copy(at, PARTS, size);
  length += grown;
  return true;
}

/** Merges adjacent runs with the same nonzero value, among the first few runs starting at `from`. */
function joinRuns(from: usize): void {
  let at = from;
  for (let left = JOIN_WINDOW; left > 0 && at < DRAFT + length; left--) {
    const rank = Run.rank(at);
    const next = Run.next(at);
    if (rank != 0 && next < DRAFT + length && Run.rank(next) == rank) {
      const count = Run.count(at, next) + Run.count(next, next);
      if (count <= MAX_VALUE_RUN) {
        Run.setRanked(at, rank, count);
        memory.copy(next, next + 1, DRAFT + length - next - 1);
        length--;
        continue;
      }
    }
    at = next;
  }
}
