// Groups expiry times into periods. The two sides are read at different moments, so a key or a field that expires
// meanwhile exists on one side only. How long the reading takes is unknown until it ends. Digests are therefore summed
// per period, and the comparison leaves out the periods that have begun.
import { nowMs } from "../../io/clock.ts";

/** A server whose clock is ahead by this much expires a key early without causing a difference. */
const CLOCK_TOLERANCE_MS = 1000;
/** Each period ends 19% further from the start than the previous period. */
const PERIODS_PER_DOUBLING = 4;
/** The period of everything that expires more than 18 hours after the start, or never. It never begins. */
export const LAST_PERIOD = 16 * PERIODS_PER_DOUBLING + 1;

export class Periods {
  readonly startedAtMs: number;

  /** @param now returns Unix milliseconds */
  constructor(private readonly now: () => number = nowMs) {
    this.startedAtMs = now();
  }

  /** @param expireAtMs undefined for no expiry */
  of(expireAtMs: number | undefined): number {
    if (expireAtMs === undefined) return LAST_PERIOD;
    const seconds = Math.max(1, (expireAtMs - this.startedAtMs) / 1000);
    return Math.min(LAST_PERIOD, Math.ceil(Math.log2(seconds) * PERIODS_PER_DOUBLING));
  }

  /** The first period in which nothing can have expired yet. */
  get firstUnexpired(): number {
    return Math.min(LAST_PERIOD, this.of(this.now() + CLOCK_TOLERANCE_MS) + 1);
  }
}
