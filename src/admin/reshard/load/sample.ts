// A sample of the requests per slot, and the conclusions that it supports despite its noise.
import { SLOT_COUNT } from "../../../../assembly/abi.ts";
import { sum } from "../../../base/numbers.ts";
import { loadOf, type Master, sharesOf, sumOf } from "../slot-plan.ts";

/** Allowed deviation from a master's share of the requests, as a fraction. */
export const LOAD_TOLERANCE = 0.1;
/** From this count on, three standard deviations of a master's count are within the tolerance. */
export const MIN_REQUESTS_PER_MASTER = 1000;

/**
 * Request counts by slot, from the two halves of a time window. The slots with the highest counts are partly
 * the lucky ones, so a plan that chose and weighed slots by the same counts would move too little load.
 */
export interface LoadSample {
  /** The first half, which decides the order in which slots move. */
  readonly ranking: Float64Array;
  /** The second half, which decides how much load each slot and master has. */
  readonly requests: Float64Array;
}

export function isConclusive({ ranking, requests }: LoadSample, masterCount: number): boolean {
  return Math.min(sum(ranking), sum(requests)) >= MIN_REQUESTS_PER_MASTER * masterCount;
}

export function mergeSamples(samples: readonly LoadSample[]): LoadSample {
  const merge = (half: keyof LoadSample): Float64Array =>
    new Float64Array(SLOT_COUNT).map((_, slot) =>
      samples.reduce((total, each) => total + each[half][slot]!, 0),
    );
  return { ranking: merge("ranking"), requests: merge("requests") };
}

/** Returns the masters that are outside the tolerance, by ID. */
export function imbalancesOf(
  masters: readonly Master[],
  requests: Float64Array,
): Map<string, "above" | "below"> {
  const shares = sharesOf(masters, requests);
  const imbalances = new Map<string, "above" | "below">();
  for (const [i, { id, slots }] of masters.entries()) {
    const excess = loadOf(slots, requests) - shares[i]!;
    if (Math.abs(excess) > shares[i]! * LOAD_TOLERANCE) imbalances.set(id, excess > 0 ? "above" : "below");
  }
  return imbalances;
}

/**
 * Estimates the requests per byte of one master's slots. Slots that differ from the master's average only by
 * noise get one common value, so that they move as ranges and do not fragment the slot map.
 * @param blockSize this many consecutive slots are measured together
 * @returns for each slot, a multiple of the master's average
 */
export function densitiesOf(
  slots: readonly number[],
  counts: Float64Array,
  bytes: Float64Array,
  blockSize: number,
): number[] {
  const blocks = Array.from({ length: Math.ceil(slots.length / blockSize) }, (_, i): Block => {
    const members = slots.slice(i * blockSize, (i + 1) * blockSize);
    return { count: sumOf(members, counts), size: Math.max(members.length, sumOf(members, bytes)) };
  });
  const average = densityOf(blocks);
  if (average === 0) return slots.map(() => 0);
  const isOrdinary = ({ count, size }: Block): boolean => {
    const expected = average * size;
    // Three standard deviations of a Poisson count, plus a margin for its long tail at small means.
    return Math.abs(count - expected) <= 3 * Math.sqrt(expected) + 2;
  };
  const common = densityOf(blocks.filter(isOrdinary));
  const densities = blocks.map((block) => (isOrdinary(block) ? common : block.count / block.size) / average);
  return slots.map((_, i) => densities[Math.floor(i / blockSize)]!);
}

interface Block {
  readonly count: number;
  /** In bytes, and above 0 even for empty slots. */
  readonly size: number;
}

const densityOf = (blocks: readonly Block[]): number =>
  blocks.reduce((total, { count }) => total + count, 0) / blocks.reduce((total, { size }) => total + size, 0);
