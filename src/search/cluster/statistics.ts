// A score depends on figures of all documents. In a cluster, a first round therefore sums those of the shards, and the
// query takes the sums along.
import {
  type Filter,
  hasScores,
  type Scan,
  type Statistics,
  usesStatistics,
} from "../../engine/search/model.ts";
import { type Codec, readCount } from "./words.ts";

/** Gives every term the same weight on every shard. */
const UNIFORM: Statistics = { documents: 1, length: 1, terms: new Map() };

/** Returns the conditions whose share of a score depends on statistics. */
function scoredLeaves(filter: Filter): Filter[] {
  if ("children" in filter) return filter.children.flatMap(scoredLeaves);
  if (filter.kind === "optional") return scoredLeaves(filter.child);
  const isScored = ["all", "term", "phrase", "tag"].includes(filter.kind);
  return isScored && !("weight" in filter && filter.weight === 0) ? [filter] : [];
}

/** True if all results score by the same tags, so that any statistics put them in the same order. */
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
export function statisticsFor(queries: readonly Scan[]): Statistics | "measure" | undefined {
  const scored = queries.filter(needsStatistics);
  if (scored.length === 0) return undefined;
  return scored.every(({ filter, needsScores }) => !needsScores && ranksAlike(filter)) ? UNIFORM : "measure";
}

/** Returns a filter with the terms that the first round must count. */
export const measuredFilter = (queries: readonly Scan[]): Filter => ({
  kind: "or",
  children: queries.filter(needsStatistics).flatMap(({ filter }) => scoredLeaves(filter)),
});

/** @param parts the statistics of disjoint slots */
export function sumStatistics(parts: readonly Statistics[]): Statistics {
  const sum = { documents: 0, length: 0, terms: new Map<string, number>() };
  for (const { documents, length, terms } of parts) {
    sum.documents += documents;
    sum.length += length;
    for (const [term, count] of terms) sum.terms.set(term, (sum.terms.get(term) ?? 0) + count);
  }
  return sum;
}

export const STATISTICS: Codec<Statistics> = {
  write: ({ documents, length, terms }) => [documents, length, terms.size, ...terms].flat().map(String),
  read: (words) => ({
    documents: readCount(words),
    length: readCount(words),
    terms: new Map(words.list(() => [words.text(), readCount(words)])),
  }),
};
