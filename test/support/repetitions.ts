// Separates the default run from the long run. The default run keeps a representative of each scenario.
// `bun run test long` runs every file again with SLOTMESH_LONG=1, which enables all seeds, sizes and variants.
import { test } from "bun:test";

export const IS_LONG_RUN = process.env["SLOTMESH_LONG"] === "1";

const deadline = process.env["SLOTMESH_SOAK_DEADLINE"];
/** When the current file of a soak must finish, in epoch milliseconds. Undefined outside a soak. */
export const soakDeadlineAtMs: number | undefined = deadline ? Number(deadline) : undefined;

/** Returns `short` in the default run and `long` in the long run. Use it for counts and sizes. */
export const repetitions = <T>(short: T, long: T): T => (IS_LONG_RUN ? long : short);

/**
 * Returns all cases in the long run, and only the cases at the given indexes in the default run.
 * @throws RangeError if an index has no case
 */
export function variants<T>(all: readonly T[], ...representatives: readonly [number, ...number[]]): T[] {
  const invalid = representatives.find((index) => !(index in all));
  if (invalid !== undefined) throw new RangeError(`no case at index ${invalid} of ${all.length}`);
  return all.filter((_, index) => IS_LONG_RUN || representatives.includes(index));
}

/** Declares a test only in the long run. Another test must cover the same feature in the default run. */
export function longTest(name: string, body: () => unknown, timeoutMs?: number): void {
  if (IS_LONG_RUN) test(name, async () => void (await body()), timeoutMs);
}
