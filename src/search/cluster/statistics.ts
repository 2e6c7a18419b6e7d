// A score depends on figures of all documents. In a cluster, a first round therefore sums those of the shards, and the
// query takes the sums along.
import { bytesOf, byteText } from "../../base/byte-text.ts";
import { MALFORMED } from "../../cluster/shard-queries/word-reader.ts";
import {
  type Filter,
  hasScores,
  type Scan,
  type Statistics,
  TERM_COUNT_WORDS,
  usesStatistics,
} from "../../engine/search/model.ts";
import type { IndexDefinition } from "../definition/model.ts";
import { type Codec, readCount } from "./words.ts";

/** The words of an entry of `Statistics.terms`. */
const [LOW, HIGH, CONTAINING] = [0, 1, 2];

/** Gives every term the same weight on every shard. */
const UNIFORM: Statistics = { documents: 1, length: 1, terms: new Uint32Array() };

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
  // The scores of TANH can round to 1, and then tie.
  const isOrderFixed = ({ filter, needsScores, scorer }: Scan): boolean =>
    !needsScores && scorer !== "BM25STD.TANH" && ranksAlike(filter);
  return scored.every(isOrderFixed) ? UNIFORM : "measure";
}

/** Returns a filter with the terms that the first round must count. */
export const measuredFilter = (queries: readonly Scan[]): Filter => ({
  kind: "or",
  children: queries.filter(needsStatistics).flatMap(({ filter }) => scoredLeaves(filter)),
});

/** Adds the statistics of disjoint slots. Most terms are in one document, and need no entry. */
export function sumStatistics(parts: readonly Statistics[]): Statistics {
  const terms = sumTerms(parts.map((part) => part.terms));
  let end = 0;
  for (let at = 0; at < terms.length; at += TERM_COUNT_WORDS) {
    if (terms[at + CONTAINING] === 1) continue;
    for (let i = 0; i < TERM_COUNT_WORDS; i++) terms[end++] = terms[at + i]!;
  }
  return {
    documents: parts.reduce((sum, { documents }) => sum + documents, 0),
    length: parts.reduce((sum, { length }) => sum + length, 0),
    terms: terms.subarray(0, end),
  };
}

/** Merges sorted lists into a new one, and adds the counts of equal terms. */
function sumTerms(lists: readonly Uint32Array[]): Uint32Array {
  if (lists.length <= 1) return lists[0]?.slice() ?? new Uint32Array();
  const middle = lists.length >> 1;
  const [a, b] = [sumTerms(lists.slice(0, middle)), sumTerms(lists.slice(middle))];
  const sum = new Uint32Array(a.length + b.length);
  let end = 0;
  const add = (list: Uint32Array, at: number): number => {
    sum[end + LOW] = list[at + LOW]!;
    sum[end + HIGH] = list[at + HIGH]!;
    sum[end + CONTAINING]! += list[at + CONTAINING]!;
    return at + TERM_COUNT_WORDS;
  };
  for (let i = 0, j = 0; i < a.length || j < b.length; end += TERM_COUNT_WORDS) {
    let order = i === a.length ? 1 : -1;
    if (i < a.length && j < b.length) order = a[i + HIGH]! - b[j + HIGH]! || a[i + LOW]! - b[j + LOW]!;
    if (order <= 0) i = add(a, i);
    if (order >= 0) j = add(b, j);
  }
  return sum.subarray(0, end);
}

export const STATISTICS: Codec<Statistics> = {
  write: ({ documents, length, terms }) => [
    String(documents),
    String(length),
    byteText(new Uint8Array(terms.buffer, terms.byteOffset, terms.byteLength)),
  ],
  read(words) {
    const [documents, length, bytes] = [readCount(words), readCount(words), bytesOf(words.text())];
    if (bytes.length % (TERM_COUNT_WORDS * Uint32Array.BYTES_PER_ELEMENT) !== 0) throw MALFORMED;
    return { documents, length, terms: new Uint32Array(new Uint8Array(bytes).buffer) };
  },
};
