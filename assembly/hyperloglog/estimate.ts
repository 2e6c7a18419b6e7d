// Estimates the cardinality of a HyperLogLog from the histogram of its register values (ranks). Uses Otmar
// Ertl's improved estimator from "New cardinality estimation algorithms for HyperLogLog sketches",
// arXiv:1702.01284. Terms are summed in the same order as in Redis, so the results are bit-identical.
import { HLL_HEAD, REGISTER_COUNT } from "./format";
import { REGISTERS } from "./registers";
import { Run } from "./sparse";

/**
 * Histogram of ranks. The counts are spread over four tables, so that the CPU need not wait on one counter
 * when neighbouring registers have the same rank. The tables are then summed into the first table.
 */
const COUNTS: usize = memory.data(1024);
const TABLE: u32 = 256;
/** If at most this many registers in a group of 64 are nonzero, only the nonzero registers are visited. */
const MAX_FEW_NONZERO: u32 = 16;
/** Number of hash bits that determine a rank. The highest possible rank is RANKS + 1. */
const RANKS: u32 = 50;
const ALPHA: f64 = 0.721347520444481703680; // prettier-ignore

/** Returns the estimated cardinality for REGISTERS, the scratch array with one byte per register. */
export function estimateRegisters(): u64 {
  memory.fill(COUNTS, 0, 4 * TABLE);
  let empty: u32 = 0;
  for (let at = REGISTERS; at < REGISTERS + REGISTER_COUNT; at += 64) {
    let nonzero = nonzeroMask(at);
    const count = <u32>popcnt(nonzero);
    if (count > MAX_FEW_NONZERO) {
      for (let i: usize = 0; i < 64; i += 8) countEight(load<u64>(at + i));
      continue;
    }
    empty += 64 - count;
    for (; nonzero != 0; nonzero &= nonzero - 1) Counts.add(0, <u32>load<u8>(at + <usize>ctz(nonzero)), 1);
  }
  Counts.add(0, 0, empty);
  for (let rank: u32 = 0; rank < 64; rank++)
    Counts.add(0, rank, Counts.of(1, rank) + Counts.of(2, rank) + Counts.of(3, rank));
  return estimate();
}

/** Returns a bitmask of the nonzero registers among the 64 at `at`. Bit 0 is the first register. */
function nonzeroMask(at: usize): u64 {
  const zero = i8x16.splat(0);
  const low =
    i8x16.bitmask(i8x16.ne(v128.load(at), zero)) | (i8x16.bitmask(i8x16.ne(v128.load(at, 16), zero)) << 16);
  const high =
    i8x16.bitmask(i8x16.ne(v128.load(at, 32), zero)) |
    (i8x16.bitmask(i8x16.ne(v128.load(at, 48), zero)) << 16);
  return ((<u64>(<u32>high)) << 32) | (<u64>(<u32>low));
}

function countEight(eight: u64): void {
  for (let i: u32 = 0; i < 4; i++) {
    Counts.add(i, (<u32>(eight >> (i << 4))) & 63, 1);
    Counts.add(i, (<u32>(eight >> ((i << 4) + 8))) & 63, 1);
  }
}

/**
 * Returns the estimated cardinality of a sparse HyperLogLog. The result is valid only if `areRunsValid` is
 * true afterwards.
 */
export function estimateSparse(hll: usize, bytes: u32): u64 {
  memory.fill(COUNTS, 0, TABLE);
  const end = hll + bytes;
  let registers: u64 = 0;
  for (let at = hll + HLL_HEAD; at < end; at = Run.next(at)) {
    const count = Run.count(at, end);
    Counts.add(0, Run.rank(at), count);
    registers += count;
  }
  areRunsValid = registers == REGISTER_COUNT;
  return estimate();
}

/** True if the runs that `estimateSparse` read last covered exactly REGISTER_COUNT registers. */
export let areRunsValid: bool = true;

abstract class Counts {
  @inline static of(table: u32, rank: u32): u32 {
    return load<u32>(COUNTS + table * TABLE + (rank << 2));
  }
  @inline static add(table: u32, rank: u32, count: u32): void {
    const at = COUNTS + table * TABLE + (rank << 2);
    store<u32>(at, load<u32>(at) + count);
  }
}

function estimate(): u64 {
  const all = <f64>REGISTER_COUNT;
  let sum = all * tau((all - <f64>Counts.of(0, RANKS + 1)) / all);
  for (let rank = RANKS; rank > 0; rank--) sum = (sum + <f64>Counts.of(0, rank)) * 0.5;
  sum += all * sigma(<f64>Counts.of(0, 0) / all);
  return round((ALPHA * all * all) / sum);
}

/**
 * Rounds half away from zero. A value too large for an i64, which only forged registers can produce, gives
 * the minimum i64, as in C on x86.
 */
function round(value: f64): u64 {
  if (!(value < 9223372036854775808.0)) return 1 << 63;
  const whole = floor(value);
  return <u64>whole + u64(value - whole >= 0.5);
}

/** Correction term for registers that are zero. `part` is their fraction of all registers. */
function sigma(part: f64): f64 {
  if (part == 1) return Infinity;
  let power = part;
  let weight: f64 = 1;
  let sum = part;
  for (let last = NaN; last != sum;) {
    power *= power;
    last = sum;
    sum += power * weight;
    weight += weight;
  }
  return sum;
}

/** Correction term for saturated registers. `part` is the fraction of registers that are not saturated. */
function tau(part: f64): f64 {
  if (part == 0 || part == 1) return 0;
  let root = part;
  let weight: f64 = 1;
  let sum = 1 - part;
  for (let last = NaN; last != sum;) {
    root = sqrt(root);
    last = sum;
    weight *= 0.5;
    sum -= (1 - root) * (1 - root) * weight;
  }
  return sum / 3;
}
