// Shows the progress of a copy, with its rate and the remaining time.
import { every, monotonicMs } from "../../io/clock.ts";
import { count, grouped } from "../counts.ts";
import type { Dialogue } from "../dialogue.ts";
import { duration } from "../reshard/texts.ts";

const REFRESH_MS = 250;

export interface Position {
  readonly keys: number;
  /** The completed part of the work, from 0 to 1. */
  readonly fraction: number;
}

/** Such as `68,280 keys in 2 s, 41,200/s`. */
export function rateText(keys: number, elapsedMs: number): string {
  return `${count(keys, "key")} in ${duration(elapsedMs / 1000)}, ${grouped(rateOf(keys, elapsedMs))}/s`;
}

const rateOf = (keys: number, elapsedMs: number): number => keys / (Math.max(1, elapsedMs) / 1000);

/**
 * Shows a line such as `restoring: 68,280 keys, 41,200/s, 5 s left` until `work` settles.
 * @param activity such as "restoring"
 */
export async function withProgress<T>(
  dialogue: Pick<Dialogue, "showProgress">,
  activity: string,
  position: () => Position,
  work: () => Promise<T>,
): Promise<T> {
  const startedAtMs = monotonicMs();
  const timer = every(REFRESH_MS, () => {
    const elapsedMs = monotonicMs() - startedAtMs;
    const { keys, fraction: estimate } = position();
    const fraction = Math.min(1, Math.max(0, estimate));
    const left = fraction === 0 ? "" : `, ${duration(((1 / fraction - 1) * elapsedMs) / 1000)} left`;
    const text = `${activity}: ${count(keys, "key")}, ${grouped(rateOf(keys, elapsedMs))}/s${left}`;
    dialogue.showProgress({ fraction, text });
  });
  try {
    return await work();
  } finally {
    timer.stop();
  }
}
