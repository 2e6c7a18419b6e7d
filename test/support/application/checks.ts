// How a workload reports what it has found.
import { eventually } from "../eventually.ts";
import { SETTLE_MS } from "../hosts/host-group.ts";

const SHOWN_PROBLEMS = 10;

/** Throws if there are problems. */
export function assertNone(problems: readonly string[]): void {
  if (problems.length === 0) return;
  throw new Error(`${problems.length} problems:\n${problems.slice(0, SHOWN_PROBLEMS).join("\n")}`);
}

/**
 * Repeats a check until it finds no problem, and otherwise rejects with the last problems. A failover can fail a
 * read or make it stale. No workload writes meanwhile, so a lost write stays lost.
 */
export async function untilNoProblems(what: string, find: () => Promise<readonly string[]>): Promise<void> {
  await eventually(
    () =>
      find()
        .then(assertNone)
        .then(() => true),
    SETTLE_MS,
    what,
  );
}
