// Verifies the successful searches of a run against the statements in docs/contributors/simulator.md.
import type { KeyHistory, TagHistory, Write } from "../history.ts";
import { documentKey, GROUP_COUNT } from "./indexes.ts";

export interface Question {
  /** Undefined: all documents. */
  readonly group: number | undefined;
  /** The results are ordered by the distance of their IDs from this position. No two IDs are equally far from it. */
  readonly origin: number;
  /** The k of a KNN query, which limits the total. Otherwise Infinity. */
  readonly nearest: number;
  /** Less than `nearest`. */
  readonly offset: number;
  readonly limit: number;
}

export interface Search extends Question {
  readonly description: string;
  readonly sentAtMs: number;
  readonly repliedAtMs: number;
  /** The machines that acted as a slot's master when the search was sent, although they had been replaced. */
  readonly replacedOwners: ReadonlyMap<number, readonly string[]>;
  readonly total: number;
  readonly keys: readonly string[];
}

/** A matching document that the search was allowed to see. */
interface Candidate {
  readonly key: string;
  readonly distance: number;
  /** True if the document existed throughout the search. */
  readonly isRequired: boolean;
}

/** Returns the violated promises. */
export function checkSearches(searches: readonly Search[], histories: readonly TagHistory[]): string[] {
  return searches.flatMap((search) => {
    const candidates = histories.flatMap((history) => candidatesOf(search, history));
    const problem = problemOf(
      search,
      candidates.toSorted((a, b) => a.distance - b.distance),
    );
    return problem === undefined
      ? []
      : `${search.description}, sent at ${search.sentAtMs.toFixed(1)}, ${problem}`;
  });
}

function candidatesOf(search: Search, history: TagHistory): Candidate[] {
  const replacedOwners = search.replacedOwners.get(history.slot) ?? [];
  const mayHaveRun = (write: Write | undefined): boolean =>
    write !== undefined && write.outcome !== "rejected" && write.sentAtMs <= search.repliedAtMs;
  // A replaced master lacks the writes that its successor has acknowledged.
  const mustBeVisible = (write: Write | undefined): boolean => {
    const { host, atMs } = write?.acknowledgement ?? { atMs: Infinity };
    const isKept = search.repliedAtMs < history.mayLoseFromMs && !history.wasInterrupted;
    return isKept && atMs <= search.sentAtMs && replacedOwners.every((owner) => owner === host);
  };
  const isCandidate = ({ set, deletion }: KeyHistory): boolean =>
    (search.group === undefined || set.id % GROUP_COUNT === search.group) &&
    mayHaveRun(set) &&
    !mustBeVisible(deletion);
  return [...history.indexed.values()].filter(isCandidate).map(({ set, deletion }) => ({
    key: documentKey(history, set.id),
    distance: Math.abs(set.id - search.origin),
    isRequired: mustBeVisible(set) && !mayHaveRun(deletion),
  }));
}

/** The reply must be the right page of a list that has all required candidates and any of the others. */
function problemOf(search: Search, candidates: readonly Candidate[]): string | undefined {
  const { keys, total, nearest, offset, limit } = search;
  const ranks = keys.map((key) => candidates.findIndex((candidate) => candidate.key === key));
  for (const [i, key] of keys.entries()) {
    if (ranks[i]! < 0) return `shows ${key}, which does not match, was never written or was deleted before`;
    if (keys.indexOf(key) < i) return `repeats ${key}`;
    if (i > 0 && ranks[i]! < ranks[i - 1]!) return `has ${key} out of order`;
  }
  if (keys.length !== Math.min(limit, Math.max(0, total - offset)))
    return `has ${keys.length} results for a total of ${total}`;

  const required = (some: readonly Candidate[]): Candidate[] => some.filter(({ isRequired }) => isRequired);
  // The candidates before the page, those within its range, and those after it.
  const reachesEnd = total < nearest && offset + keys.length >= total;
  const from = offset === 0 ? 0 : (ranks[0] ?? candidates.length);
  const to = reachesEnd ? candidates.length : (ranks.at(-1) ?? from - 1) + 1;
  const missing = required(candidates.slice(from, to)).find(({ key }) => !keys.includes(key));
  if (missing !== undefined) return `misses ${missing.key}`;

  const [before, after] = [candidates.slice(0, from), candidates.slice(to)];
  const skipped = Math.min(offset, total);
  if (skipped < required(before).length || skipped > before.length)
    return `skips ${skipped} of ${required(before).length} to ${before.length} earlier documents`;
  const [least, most] = [required(after), after].map(({ length }) =>
    Math.min(nearest, skipped + keys.length + length),
  );
  return total < least! || total > most! ? `has a total of ${total}, not ${least} to ${most}` : undefined;
}
