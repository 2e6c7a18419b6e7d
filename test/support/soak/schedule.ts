// Decides which file of a soak runs next, and for how long.
import type { Random } from "../random.ts";

/** The time of each looping file in a soak without a deadline. */
export const DEFAULT_LOOP_MS = 300_000;

export interface Turn {
  readonly file: string;
  /** When the file's loops stop. Undefined for a file of a fixed size. */
  readonly deadlineAtMs: number | undefined;
}

/**
 * Yields each file once, but none after `endAtMs`. The looping files come first, and share half of the remaining
 * time, or all of it if there are no other files. The order is otherwise random, so that short soaks differ.
 */
export function* scheduleRound(
  files: readonly string[],
  isLooping: (file: string) => boolean,
  endAtMs: number | undefined,
  random: Random,
  now: () => number = Date.now,
): Generator<Turn> {
  const looping = random.shuffle(files.filter(isLooping));
  const fixed = random.shuffle(files.filter((file) => !isLooping(file)));
  const remainingMs = endAtMs === undefined ? undefined : endAtMs - now();
  const sharedMs = remainingMs && (fixed.length === 0 ? remainingMs : remainingMs / 2);
  const loopMs = sharedMs === undefined ? DEFAULT_LOOP_MS : sharedMs / looping.length;
  for (const file of [...looping, ...fixed]) {
    if (endAtMs !== undefined && now() >= endAtMs) return;
    const deadlineAtMs = Math.ceil(Math.min(now() + loopMs, endAtMs ?? Infinity));
    yield { file, deadlineAtMs: isLooping(file) ? deadlineAtMs : undefined };
  }
}
