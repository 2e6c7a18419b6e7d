// A score depends on figures of all documents. In a cluster, a first round therefore sums those of the shards, and the
// query takes the sums along.
import {
  type Filter,
  hasScores,
  type Scan,
  type Statistics,
  usesStatistics,
} from "../../engine/search/model.ts";
import type { IndexDefinition } from "../definition/model.ts";
import { type Codec, MALFORMED, readCount } from "./words.ts";

/** Gives every term the same weight on every shard. */
const UNIFORM: Statistics = { documents: 1, length: 1, terms: new Map() };

/** Returns the conditions whose share of a score depends on statistics. */
function scoredLeaves(filter: Filter): Filter[] {
  if ("children" in filter) return filter.children.flatMap(scoredLeaves);
  if (filter.kind === "optional") return scoredLeaves(filter.child);
  const isScored = ["all", "term", "phrase", "tag"].includes(filter.kind);
  return isScored && !("weight" in filter && filter.weight === 0) ? [filter] : [];
}

/** True if all results score by the same tags, so that any statistics order those with equal SCOREs alike. */
function ranksAlike(filter: Filter): boolean {
  if (filter.kind === "and") return filter.children.every(ranksAlike);
  const isOneTag = filter.kind === "tag" && filter.pattern.kind === "exact";
  return isOneTag || filter.kind === "all" || scoredLeaves(filter).length === 0;
}

function needsStatistics(query: Scan): boolean {
  const { filter, nearest, scorer } = query;
  const scoresZero = (nearest !== undefined && filter.kind === "all") || scoredLeaves(filter).length === 0;
  return hasScores(query) && usesStatistics(scorer) && !scoresZero;
}

/** Returns what the shards need for these queries: nothing, fixed statistics, or the sums of a first round. */
export function statisticsFor(
  { scoreField }: IndexDefinition,
  queries: readonly Scan[],
): Statistics | "measure" | undefined {
  const scored = queries.filter(needsStatistics);
  if (scored.length === 0) return undefined;
  if (scoreField !== undefined) return "measure";
  return scored.every(({ filter, needsScores }) => !needsScores && ranksAlike(filter)) ? UNIFORM : "measure";
}

/** Returns a filter with the terms that the first round must count. */
export const measuredFilter = (queries: readonly Scan[]): Filter => ({
  kind: "or",
  children: queries.filter(needsStatistics).flatMap(({ filter }) => scoredLeaves(filter)),
});

/** Adds the statistics of disjoint slots. Most terms are in one document, and need no entry. */
export function sumStatistics(parts: readonly Statistics[]): Statistics {
  const sum = { documents: 0, length: 0, terms: new Map<string, number>() };
  for (const { documents, length, terms } of parts) {
    sum.documents += documents;
    sum.length += length;
    for (const [term, count] of terms) sum.terms.set(term, (sum.terms.get(term) ?? 0) + count);
  }
  for (const [term, count] of sum.terms) if (count === 1) sum.terms.delete(term);
  return sum;
}

/** A pattern can match many terms, which are much faster as two words than as two each. */
export const STATISTICS: Codec<Statistics> = {
  write: ({ documents, length, terms }) => [
    String(documents),
    String(length),
    [...terms].map(([term, count]) => `${count},${term.length}`).join(","),
    [...terms.keys()].join(""),
  ],
  read(words) {
    const [documents, length] = [readCount(words), readCount(words)];
    const [numbers, texts] = [words.text().split(",").map(Number), words.text()];
    if (!numbers.every((number) => Number.isSafeInteger(number) && number >= 0)) throw MALFORMED;
    const terms = new Map<string, number>();
    for (let i = 1, at = 0; i < numbers.length; i += 2)
      terms.set(texts.slice(at, (at += numbers[i]!)), numbers[i - 1]!);
    return { documents, length, terms };
  },
};
