// Shows the progress of a copy, with its rates and the remaining time.
import type { OperatorUi, Progress } from "../admin/operator-ui.ts";
import { count, duration, grouped, sizeText } from "../base/numbers.ts";
import { every, monotonicMs } from "../io/clock.ts";

const REFRESH_MS = 250;
/** The remaining time follows from the advance in this period, because a large key changes the pace. */
const PACE_WINDOW_MS = 5000;
/** Without an advance for this long, the remaining time is unknown. */
const STALL_MS = 2000;
/** Unfinished work never shows as complete. */
const MAX_FRACTION = 0.99;
/** About the memory that a server uses for a key, beyond its name and value. */
const KEY_OVERHEAD_BYTES = 64;

export const AWAITING_SNAPSHOT = "waiting for the source's snapshot";

export interface Amount {
  readonly keys: number;
  /** Undefined if the work does not measure bytes. */
  readonly bytes?: number;
}

export interface Position extends Amount {
  /** The completed part of the work, from 0 to 1. */
  readonly fraction: number;
  /** Replaces the numbers while the work cannot start. */
  readonly obstacle?: string | undefined;
}

/**
 * Averages a fraction of the keys, which stalls during a large key, with the fraction of the bytes, which is rough.
 * @param datasetBytes the source's `used_memory_dataset`, or 0 if unknown
 */
export function blendedFraction(fraction: number, { keys, bytes = 0 }: Amount, datasetBytes: number): number {
  if (datasetBytes <= 0) return fraction;
  return (Math.min(1, fraction) + Math.min(1, (bytes + keys * KEY_OVERHEAD_BYTES) / datasetBytes)) / 2;
}

/** Such as `68,280 keys (6.5 MiB) in 2 s, 41,200 keys/s, 3.9 MiB/s`. */
export const rateText = (amount: Amount, elapsedMs: number): string =>
  `${amountText(amount)} in ${duration(elapsedMs / 1000)}, ${ratesText(amount, elapsedMs)}`;

const amountText = ({ keys, bytes }: Amount): string =>
  count(keys, "key") + (bytes === undefined ? "" : ` (${sizeText(bytes)})`);

function ratesText({ keys, bytes }: Amount, elapsedMs: number): string {
  const seconds = Math.max(1, elapsedMs) / 1000;
  return `${grouped(keys / seconds)} keys/s${bytes === undefined ? "" : `, ${sizeText(bytes / seconds)}/s`}`;
}

/** Turns the successive positions of one activity into progress lines. */
export class ProgressEstimator {
  readonly #samples: { readonly elapsedMs: number; readonly fraction: number }[] = [];
  /** The end of the last obstacle. The rates exclude the wait. */
  #startedAtMs = 0;
  #advancedAtMs = 0;

  constructor(private readonly activity: string) {}

  next(position: Position, elapsedMs: number): Progress {
    if (position.obstacle !== undefined) {
      this.#startedAtMs = elapsedMs;
      return { fraction: 0, text: `${this.activity}: ${position.obstacle}` };
    }
    const fraction = Math.min(1, Math.max(0, position.fraction));
    const leftMs = this.#estimateLeftMs(fraction, elapsedMs);
    const left = leftMs === undefined ? "" : `, ${duration(Math.ceil(leftMs / 1000))} left`;
    // The remaining time precedes the rates, because a narrow terminal cuts off the end.
    const state = `${amountText(position)}${left}, ${ratesText(position, elapsedMs - this.#startedAtMs)}`;
    return { fraction: Math.min(MAX_FRACTION, fraction), text: `${this.activity}: ${state}` };
  }

  #estimateLeftMs(fraction: number, elapsedMs: number): number | undefined {
    const samples = this.#samples;
    if (fraction > (samples.at(-1)?.fraction ?? 0)) this.#advancedAtMs = elapsedMs;
    samples.push({ elapsedMs, fraction });
    while (elapsedMs - samples[0]!.elapsedMs > PACE_WINDOW_MS) samples.shift();
    const first = samples[0]!;
    const isAdvancing = fraction > first.fraction && elapsedMs - this.#advancedAtMs < STALL_MS;
    if (!isAdvancing || fraction === 1) return undefined;
    return ((1 - fraction) * (elapsedMs - first.elapsedMs)) / (fraction - first.fraction);
  }
}

/**
 * Shows a line such as `restoring: 68,280 keys (6.5 MiB), 5 s left, 41,200 keys/s, 3.9 MiB/s` until `work` settles.
 * @param activity such as "restoring"
 */
export async function withProgress<T>(
  ui: Pick<OperatorUi, "showProgress">,
  activity: string,
  position: () => Position,
  work: () => Promise<T>,
): Promise<T> {
  const startedAtMs = monotonicMs();
  const estimator = new ProgressEstimator(activity);
  const timer = every(REFRESH_MS, () =>
    ui.showProgress(estimator.next(position(), monotonicMs() - startedAtMs)),
  );
  try {
    return await work();
  } finally {
    timer.stop();
  }
}
