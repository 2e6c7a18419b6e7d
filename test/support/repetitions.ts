// Separates `bun run test` from the soaks. The tests keep a representative of each scenario. A soak runs the
// same files with SLOTMESH_LONG=1, which enables all seeds, sizes and variants.
import { test } from "bun:test";

/** True in a soak. */
export const IS_LONG_RUN = process.env["SLOTMESH_LONG"] === "1";

const deadline = process.env["SLOTMESH_SOAK_DEADLINE"];
/**
 * When the current file must finish, in epoch milliseconds. Only the files that soak/table.ts lists under
 * `loops` have a deadline, and only in a soak.
 */
export const soakDeadlineAtMs: number | undefined = deadline ? Number(deadline) : undefined;
/** When the whole soak ends, in epoch milliseconds. Infinity if it has no deadline. */
export const soakEndAtMs = Number(process.env["SLOTMESH_SOAK_END"] ?? Infinity);

/** Yields the items, but only the first once the soak has ended. Use it for a counted loop that can take minutes. */
export function* untilSoakEnds<T>(items: readonly T[]): Generator<T> {
  for (const item of items) {
    yield item;
    if (Date.now() >= soakEndAtMs) return;
  }
}

/**
 * Divides the time until the file's deadline among `loopCount` consecutive loops. Each loop iterates over a call
 * of the returned function, which yields 0, 1, 2… until the loop's time has passed, but at least once. Without
 * a deadline, it yields `count` numbers.
 */
export function timedLoops(
  loopCount: number,
  deadlineAtMs = soakDeadlineAtMs,
): (count: number) => Generator<number> {
  let loopsLeft = loopCount;
  return function* (count) {
    const nowMs = Date.now();
    const endAtMs = deadlineAtMs && nowMs + (deadlineAtMs - nowMs) / Math.max(1, loopsLeft--);
    let round = 0;
    do yield round++;
    while (endAtMs === undefined ? round < count : Date.now() < endAtMs);
  };
}

/** Returns `long` in a soak, and otherwise `short`. Use it for sizes, and for counts that take only seconds. */
export const repetitions = <T>(short: T, long: T): T => (IS_LONG_RUN ? long : short);

/**
 * Returns all cases in a soak, and otherwise only the cases at the given indexes.
 * @throws RangeError if an index has no case
 */
export function variants<T>(all: readonly T[], ...representatives: readonly [number, ...number[]]): T[] {
  const invalid = representatives.find((index) => !(index in all));
  if (invalid !== undefined) throw new RangeError(`no case at index ${invalid} of ${all.length}`);
  return all.filter((_, index) => IS_LONG_RUN || representatives.includes(index));
}

/** Declares a test only in a soak. Another test must cover the same feature in `bun run test all`. */
export function longTest(name: string, body: () => unknown, timeoutMs?: number): void {
  if (IS_LONG_RUN) test(name, async () => void (await body()), timeoutMs);
}
