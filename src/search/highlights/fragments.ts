// Chooses the parts of a text that its summary shows.
import type { SummaryFormat } from "../query/markup.ts";

export interface Match {
  /** The number of words before the match. */
  readonly at: number;
  /** In lower case. */
  readonly word: string;
}

/** A text's words and matches, in the order of the text. */
export interface ScannedText {
  readonly length: number;
  /** The offsets of each word's first byte, and of the byte after its last. */
  readonly starts: readonly number[];
  readonly ends: readonly number[];
  readonly matches: readonly Match[];
}

export type ByteRange = readonly [start: number, end: number];

/** Matches that fit in one fragment. */
interface Group {
  readonly first: number;
  readonly last: number;
  readonly count: number;
  readonly distinctWords: number;
}

function groupsOf(matches: readonly Match[], maxWords: number): Group[] {
  const groups: Group[] = [];
  for (let from = 0, to = 0; from < matches.length; from = to) {
    const first = matches[from]!.at;
    const words = new Set<string>();
    while (to < matches.length && matches[to]!.at - first < maxWords) words.add(matches[to++]!.word);
    groups.push({ first, last: matches[to - 1]!.at, count: to - from, distinctWords: words.size });
  }
  return groups;
}

/** Returns the best fragments, in the order of the text. They do not overlap. */
export function fragmentsOf(text: ScannedText, { fragments, words }: SummaryFormat): ByteRange[] {
  const { length, starts, ends, matches } = text;
  const chosen = groupsOf(matches, words)
    .toSorted((a, b) => b.distinctWords - a.distinctWords || b.count - a.count)
    .slice(0, fragments)
    .toSorted((a, b) => a.first - b.first);
  let unshown = 0;
  return chosen.map(({ first, last }, i) => {
    const context = Math.floor((words - (last - first + 1)) / 2);
    const from = Math.max(first - context, unshown);
    const to = Math.min(last + context, (chosen[i + 1]?.first ?? starts.length) - 1);
    unshown = to + 1;
    // As in RediSearch, a word that ends the text is never context. redis-py's tests depend on that.
    return [starts[from]!, to > last && ends[to] === length ? starts[to]! : ends[to]!];
  });
}
