// Writes a long string in RDB format over several steps (calls to `writeText`). The output is identical to
// that of `writeString` in write.ts.
//
// The string may move between steps, so the caller passes its address each time. The RDB header contains the
// compressed size, so the string is first compressed into a separate heap block, called the job. Then the
// header is written, and finally the compressed or original bytes are copied.
//
//   job  | LzfSteps state, 20 bytes | compressed size u32 | 40 unused bytes |
//        | LZF table, LZF_TABLE bytes | compressed bytes |
import { allocBuffer } from "../heap/buffers";
import { free } from "../heap/heap";
import { LZF_UNFINISHED, LZF_STEPS, LZF_TABLE, LzfSteps } from "../base/lzf";
import { Out, shouldCompress, reserve, writeCompressedHead, writeLength, writeString } from "./write";

/**
 * Longest string that is written in one step, in bytes. Also the minimum amount that a step compresses or
 * copies.
 */
export const WHOLE_TEXT: u32 = 65536;
const HEAD: u32 = 64;
const LARGEST: u64 = 0xf0000000;

const NOT_BEGUN: u32 = 0;
const COMPRESSING: u32 = 1;
const COPYING: u32 = 2;

/** True if long strings are written in steps, false if every string is written in one call. */
let isStepping: bool = false;
let phase: u32 = NOT_BEGUN;
/**
 * The job block, which exists while a string is being compressed and its compressed bytes are being copied.
 * Otherwise 0.
 */
let job: usize = 0;
/** Number of bytes written so far in the COPYING phase. */
let copied: u32 = 0;

export abstract class LongText {
  /**
   * Returns true if the last string passed to `writeText` is unfinished. The next call must pass the same
   * string.
   */
  @inline static isOpen(): bool {
    return phase != NOT_BEGUN;
  }
  @inline static isInSteps(): bool {
    return isStepping;
  }
  @inline static phase(): u32 {
    return phase;
  }
  @inline static job(): usize {
    return job;
  }
  @inline static copied(): u32 {
    return copied;
  }
  /** Sets the state of a text that module/pieces.ts writes. */
  static advance(nextPhase: u32, nextJob: usize, nextCopied: u32): void {
    phase = nextPhase;
    job = nextJob;
    copied = nextCopied;
  }
  /** Ends a finished or abandoned string, and frees its job. */
  static close(): void {
    if (job != 0) free(job);
    job = 0;
    phase = NOT_BEGUN;
  }
  /**
   * Enables writing in steps, and restores the saved state of an unfinished string (all zeros if there is
   * none).
   */
  static resume(savedPhase: u32, savedJob: usize, savedCopied: u32): void {
    isStepping = true;
    phase = savedPhase;
    job = savedJob;
    copied = savedCopied;
  }
  /** Disables writing in steps and clears the state. The caller must already have saved or freed the job. */
  static suspend(): void {
    isStepping = false;
    phase = NOT_BEGUN;
    job = 0;
  }
}

/**
 * Writes a string. If writing in steps is enabled and the string is longer than WHOLE_TEXT, performs only the
 * next step. `budget` is the approximate number of bytes to compress, or the size to fill the output buffer
 * to. Returns false if out of memory.
 */
export function writeText(ptr: usize, size: u32, budget: u32): bool {
  if (!isStepping || size <= WHOLE_TEXT) return writeString(ptr, size);
  if (phase == NOT_BEGUN) return beginText(size);
  if (phase == COMPRESSING) return compressMore(ptr, size, budget);
  return copyMore(ptr, size, budget);
}

function beginText(size: u32): bool {
  if (!shouldCompress(size)) return beginCopy(size);
  const bytes = <u64>HEAD + LZF_TABLE + size;
  job = bytes > LARGEST ? 0 : allocBuffer(<u32>bytes);
  if (job == 0) return beginCopy(size); // an uncompressed string needs no memory
  const table = job + HEAD;
  LzfSteps.begin(job, size, size - 4, table);
  phase = COMPRESSING;
  return true;
}

function compressMore(ptr: usize, size: u32, budget: u32): bool {
  const table = job + HEAD;
  const packed = LzfSteps.step(job, ptr, table + LZF_TABLE, table, max(budget, WHOLE_TEXT));
  if (packed == LZF_UNFINISHED) return true;
  if (packed == 0) {
    free(job);
    job = 0;
  } else {
    store<u32>(job, <u32>packed, LZF_STEPS);
  }
  return beginCopy(size);
}

function beginCopy(size: u32): bool {
  if (!reserve(16)) return false;
  if (job == 0) writeLength(size);
  else writeCompressedHead(load<u32>(job, LZF_STEPS), size);
  copied = 0;
  phase = COPYING;
  return true;
}

function copyMore(ptr: usize, size: u32, budget: u32): bool {
  const from = job == 0 ? ptr : job + HEAD + LZF_TABLE;
  const length = job == 0 ? size : load<u32>(job, LZF_STEPS);
  const remaining = budget > Out.length() ? budget - Out.length() : 0;
  const piece = min(length - copied, max(remaining, WHOLE_TEXT));
  if (!reserve(piece)) return false;
  Out.bytes(from + copied, piece);
  copied += piece;
  if (copied == length) LongText.close();
  return true;
}
