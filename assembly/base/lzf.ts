// LZF compression, which RDB uses for strings. The compressed data is a sequence of these instructions:
//
//   000nnnnn  bytes                n + 1 literal bytes follow
//   lllooooo  oooooooo             l in 1..6: copy l + 2 bytes from o + 1 bytes back
//   111ooooo  llllllll oooooooo    copy l + 9 bytes from o + 1 bytes back
//
// DUMP payloads are byte-identical to Redis's only if the compressor finds the same matches. The hash
// function, the positions added to the hash table and the maximum match length therefore follow liblzf's
// "very fast" mode.

const SLOTS: u32 = 1 << 16;
const MAX_LITERAL_RUN: usize = 32;
const MAX_DISTANCE: u32 = 8192;
const MAX_MATCH: usize = 264;

/**
 * Hash table that maps three bytes to their most recent position, stored as `origin` + position. `origin` is
 * the total length of all earlier inputs. A stored value that is not above `origin` belongs to an earlier
 * input and is ignored, so the table does not need to be cleared for each input.
 */
const SHARED: usize = memory.data(262144, 64);
let origin: u32 = 0;
/**
 * The hash table in use. An incremental compression has its own table, because other inputs are compressed
 * between its steps.
 */
let currentTable: usize = SHARED;
/** Size of a hash table in bytes. */
export const LZF_TABLE: u32 = SLOTS << 2;

abstract class Lzf {
  /** Returns the address of the hash table slot for the three bytes at `at`. */
  @inline static slot(table: usize, at: usize): usize {
    const three: u32 = ((load<u8>(at) as u32) << 16) | ((load<u8>(at, 1) as u32) << 8) | load<u8>(at, 2);
    return table + ((((three >> 8) - three * 5) & (SLOTS - 1)) << 2);
  }

  @inline static sameThree(one: usize, other: usize): bool {
    return load<u16>(one) == load<u16>(other) && load<u8>(one, 2) == load<u8>(other, 2);
  }
}

/**
 * Returns the length of a match whose first three bytes are known to be equal. `left` is the number of input
 * bytes from `at` to the end.
 */
function matchLength(from: usize, at: usize, left: usize): usize {
  // A match normally excludes the last two input bytes. As in liblzf, this limit is not checked while
  // comparing the first 19 bytes, if at least 19 are left.
  const longest = min(left - 2, MAX_MATCH);
  let length: usize = 3;
  if (longest > 16) {
    while (length < 19) {
      if (load<u8>(from + length) != load<u8>(at + length)) return length;
      length++;
    }
  }
  while (length < longest && load<u8>(from + length) == load<u8>(at + length)) length++;
  return length;
}

/**
 * Compressor state: the next input byte, the length byte of the current literal run, and the end of the
 * output.
 */
let inputAt: usize = 0;
let openRun: usize = 0;
let written: usize = 0;

/**
 * Compresses `length` bytes (at least three) into a buffer of `capacity` bytes.
 * @returns the compressed size, or 0 if the output does not fit
 */
export function lzfCompress(source: usize, length: u32, target: usize, capacity: u32): u32 {
  if (length < 3 || capacity == 0) return 0;
  if (origin > u32.MAX_VALUE - length) {
    memory.fill(SHARED, 0, LZF_TABLE);
    origin = 0;
  }
  const base = origin;
  origin += length;
  currentTable = SHARED;
  const end = source + length;
  begin(source, target);
  const fits = compressUntil(source, end, end, base, target + capacity);
  return fits ? finish(end, target, target + capacity) : 0;
}

function begin(source: usize, target: usize): void {
  inputAt = source;
  openRun = target; // reserve the length byte of the first literal run
  written = target + 1;
}

/**
 * Compresses up to `stop`, or until fewer than three input bytes remain. Returns false if the output does not
 * fit.
 */
function compressUntil(source: usize, end: usize, stop: usize, base: u32, limit: usize): bool {
  const table = currentTable;
  const lastThree = end - 2;
  const to = min(stop, lastThree);
  let at = inputAt;
  let run = openRun;
  let out = written;
  while (at < to) {
    const slot = Lzf.slot(table, at);
    const previous = load<u32>(slot);
    const position = (at - source) as u32;
    store<u32>(slot, base + position);
    const from = source + (previous - base);
    // The table stores `base` + position, and a value up to `base` is unset or left over from an earlier
    // input. Position 0 of this input is stored as `base`, so it is never matched either.
    if (previous > base && position - (previous - base) <= MAX_DISTANCE && Lzf.sameThree(from, at)) {
      const literals = out - run - 1;
      if (literals > 0) store<u8>(run, literals - 1);
      else out = run;
      if (out + 4 >= limit) return false;
      const taken = matchLength(from, at, end - at);
      const back = at - from - 1;
      const code = taken - 2;
      if (code < 7) {
        store<u8>(out++, (back >> 8) + (code << 5));
      } else {
        store<u8>(out++, (back >> 8) + (7 << 5));
        store<u8>(out++, code - 7);
      }
      store<u8>(out++, back);
      run = out++;
      at += taken;
      if (at >= lastThree) break;
      // Only the last two positions of the match are added to the hash table.
      store<u32>(Lzf.slot(table, at - 2), base + ((at - 2 - source) as u32));
      store<u32>(Lzf.slot(table, at - 1), base + ((at - 1 - source) as u32));
    } else {
      if (out >= limit) return false;
      store<u8>(out++, load<u8>(at++));
      if (out - run - 1 == MAX_LITERAL_RUN) {
        store<u8>(run, MAX_LITERAL_RUN - 1);
        run = out++;
      }
    }
  }
  inputAt = at;
  openRun = run;
  written = out;
  return true;
}

/** Writes the remaining input as literals. Returns the total output size, or 0 if it does not fit. */
function finish(end: usize, target: usize, limit: usize): u32 {
  let at = inputAt;
  let run = openRun;
  let out = written;
  if (out + 3 > limit) return 0;
  while (at < end) {
    store<u8>(out++, load<u8>(at++));
    if (out - run - 1 == MAX_LITERAL_RUN) {
      store<u8>(run, MAX_LITERAL_RUN - 1);
      run = out++;
    }
  }
  const literals = out - run - 1;
  if (literals > 0) store<u8>(run, literals - 1);
  else out = run;
  return (out - target) as u32;
}

/**
 * Incremental compression. The input may move in memory between steps, so the state (LZF_STEPS bytes) stores
 * offsets instead of addresses:
 *
 *   | input offset u32 | literal run offset u32 | output offset u32 | input length u32 | capacity u32 |
 */
export abstract class LzfSteps {
  /** Initialises the state at `steps` and clears `table`, a buffer of LZF_TABLE bytes. */
  static begin(steps: usize, length: u32, capacity: u32, table: usize): void {
    memory.fill(table, 0, LZF_TABLE);
    store<u32>(steps, 0);
    store<u32>(steps, 0, 4);
    store<u32>(steps, 1, 8);
    store<u32>(steps, length, 12);
    store<u32>(steps, capacity, 16);
  }

  /**
   * Compresses about `budget` more input bytes.
   * @returns LZF_UNFINISHED if input remains, 0 if the output does not fit, otherwise the compressed size
   */
  static step(steps: usize, source: usize, target: usize, table: usize, budget: u32): i64 {
    const length = load<u32>(steps, 12);
    const limit = target + load<u32>(steps, 16);
    const end = source + length;
    inputAt = source + load<u32>(steps);
    openRun = target + load<u32>(steps, 4);
    written = target + load<u32>(steps, 8);
    currentTable = table;
    const stop = min(<u64>inputAt + budget, <u64>end);
    if (!compressUntil(source, end, <usize>stop, 0, limit)) return 0;
    if (inputAt >= end - 2) return finish(end, target, limit);
    store<u32>(steps, <u32>(inputAt - source));
    store<u32>(steps, <u32>(openRun - target), 4);
    store<u32>(steps, <u32>(written - target), 8);
    return LZF_UNFINISHED;
  }
}

export const LZF_STEPS: u32 = 20;
export const LZF_UNFINISHED: i64 = -1;

/**
 * Decompresses `length` bytes into exactly `expected` bytes. Never accesses memory outside the two buffers,
 * even if the input is corrupt.
 * @returns true if the input is valid and produces exactly `expected` bytes
 */
export function lzfDecompress(source: usize, length: u32, target: usize, expected: u32): bool {
  const end = source + length;
  const limit = target + expected;
  return expand(source, end, target, target, limit, limit) && expandedFrom == end && expandedTo == limit;
}

/** Progress of `lzfExpand`: total bytes read and total bytes written. */
export let lzfRead: u32 = 0;
export let lzfWritten: u32 = 0;

/**
 * Incremental `lzfDecompress`. Resumes after `read` input bytes and `done` output bytes, and writes about
 * `budget` more bytes.
 * @returns false if the input is corrupt or does not produce exactly `expected` bytes
 */
export function lzfExpand(
  source: usize,
  length: u32,
  target: usize,
  expected: u32,
  read: u32,
  done: u32,
  budget: u32,
): bool {
  const end = source + length;
  const limit = target + expected;
  const stop = min(<u64>target + done + budget, <u64>limit);
  if (!expand(source + read, end, target, target + done, <usize>stop, limit)) return false;
  lzfRead = <u32>(expandedFrom - source);
  lzfWritten = <u32>(expandedTo - target);
  return (lzfWritten == expected) == (lzfRead == length);
}

/** The margins of the fast loop in `expand`: a literal run and a match, and the bytes that they always write. */
const FAST_INPUT_BYTES: usize = 1 + MAX_LITERAL_RUN + 3;
const FAST_OUTPUT_BYTES: usize = MAX_LITERAL_RUN + 16;
let expandedFrom: usize = 0;
let expandedTo: usize = 0;

/**
 * Decompresses from `from` until the input ends or the output reaches `stop`. Returns false if the input is
 * corrupt.
 */
function expand(from: usize, end: usize, target: usize, to: usize, stop: usize, limit: usize): bool {
  let at = from;
  let out = to;
  const fastEnd = end - min(end - from, FAST_INPUT_BYTES);
  const fastStop = min(stop, limit - min(limit - to, FAST_OUTPUT_BYTES));
  while (at < end && out < stop) {
    // Far from the ends of the buffers, handle an optional literal run and a match per iteration. Whether the run
    // exists is unpredictable, so it is always copied. Later output overwrites any surplus.
    while (at < fastEnd && out < fastStop) {
      const run = <usize>load<u8>(at);
      const runMask = <usize>((<i32>run - 32) >> 31);
      v128.store(out, v128.load(at, 1));
      v128.store(out, v128.load(at, 17), 16);
      out += (run + 1) & runMask;
      at += (run + 2) & runMask;
      const match = <usize>load<u8>(at);
      if (match < 32) continue;
      const isLong = usize(match >= 224);
      const size = (match >> 5) + 2 + ((<usize>load<u8>(at, 1)) & (0 - isLong));
      const distance = (((match & 31) << 8) | load<u8>(at + isLong, 1)) + 1;
      if (distance > out - target || distance < min<usize>(size, 16)) break;
      v128.store(out, v128.load(out - distance));
      if (size > 16) {
        if (size + 16 > limit - out) break;
        for (let i: usize = 16; i < size; i += 16) v128.store(out + i, v128.load(out + i - distance));
      }
      at += 2 + isLong;
      out += size;
    }
    if (out >= stop) break;
    const control = load<u8>(at++) as usize;
    if (control < 32) {
      const literals = control + 1;
      if (literals > end - at || literals > limit - out) return false;
      if (literals <= 16 && end - at >= 16 && limit - out >= 16) v128.store(out, v128.load(at));
      else memory.copy(out, at, literals);
      at += literals;
      out += literals;
      continue;
    }
    let count = (control >> 5) + 2;
    if (count == 9) {
      if (at >= end) return false;
      count += load<u8>(at++);
    }
    if (at >= end) return false;
    const back = (((control & 31) << 8) | load<u8>(at++)) + 1;
    if (back > out - target || count > limit - out) return false;
    copyBack(out, back, count, limit - out);
    out += count;
  }
  expandedFrom = at;
  expandedTo = out;
  return true;
}

/**
 * Copies a match of `count` bytes from `back` bytes earlier; the ranges may overlap. `capacity` is the space
 * left in the output. Matches are too short for `memory.copy` to pay off, so this function copies 16 bytes at
 * a time where possible. That may write too many bytes, which later output overwrites.
 */
function copyBack(out: usize, back: usize, count: usize, capacity: usize): void {
  if (back >= 16 && capacity >= count + 15) {
    for (let i: usize = 0; i < count; i += 16) v128.store(out + i, v128.load(out + i - back));
  } else if (count <= 16) {
    for (let i: usize = 0; i < count; i++) store<u8>(out + i, load<u8>(out + i - back));
  } else {
    copyLong(out, back, count);
  }
}

/** Like `copyBack` for more than 16 bytes, but writes exactly `count` bytes. */
function copyLong(out: usize, back: usize, count: usize): void {
  let i: usize = 0;
  let distance = back;
  if (back < 16) {
    // The output repeats every `back` bytes. Copy the first 16 bytes one at a time. After that, 16-byte
    // copies are safe from a distance that is a multiple of `back` and at least 16.
    for (; i < 16; i++) store<u8>(out + i, load<u8>(out + i - back));
    while (distance < 16) distance += back;
  }
  for (; i + 16 <= count; i += 16) v128.store(out + i, v128.load(out + i - distance));
  for (; i < count; i++) store<u8>(out + i, load<u8>(out + i - back));
}
