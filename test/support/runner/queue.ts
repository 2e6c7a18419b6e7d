// Divides the test files into batches. A batch is one `bun test` process, and its files share loaded and compiled code.

export interface Batch<Group> {
  readonly group: Group;
  readonly files: readonly string[];
}

/** A batch takes this fraction of a worker's share of the remaining time, which leaves room for wrong estimates. */
const FRACTION = 1 / 3;
/** In a shorter batch, the start of the process would cost too much. */
const SHORTEST_MS = 10_000;

/**
 * Returns the batches in the order in which they should start. Each begins with the longest remaining file, and
 * continues with that file's group. The batches shrink towards the end, so that all workers finish together.
 */
export function planBatches<Group>(
  groups: readonly Batch<Group>[],
  durationMsOf: (file: string) => number,
  workerCount: number,
): Batch<Group>[] {
  const waiting = new Set(
    groups
      .flatMap(({ group, files }) => files.map((file) => ({ group, file, ms: durationMsOf(file) })))
      .toSorted((a, b) => b.ms - a.ms),
  );
  const batches: Batch<Group>[] = [];
  for (const { group } of waiting) {
    const remainingMs = waiting.values().reduce((sum, { ms }) => sum + ms, 0);
    let roomMs = Math.max(SHORTEST_MS, (remainingMs / workerCount) * FRACTION);
    const files: string[] = [];
    for (const entry of waiting) {
      if (roomMs <= 0) break;
      if (entry.group !== group) continue;
      waiting.delete(entry);
      files.push(entry.file);
      roomMs -= entry.ms;
    }
    batches.push({ group, files });
  }
  return batches;
}
