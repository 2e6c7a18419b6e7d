// Converts the results of a shard to and from the words of a message between nodes.
import { MALFORMED, numberOf, type WordReader } from "../../cluster/shard-queries/word-reader.ts";
import type { SortValue } from "../../engine/search/model.ts";
import { type FieldStats, type IndexStats, NO_FIELD_STATS, NO_STATS } from "../definition/stats.ts";
import type { Results, Row } from "../results/model.ts";

/** Converts a value to words and back. */
export interface Codec<Value> {
  write(value: Value): string[];
  read(words: WordReader): Value;
}

const listWords = <Item>(items: readonly Item[], write: (item: Item) => readonly string[]): string[] => [
  String(items.length),
  ...items.flatMap(write),
];

/** The first character is the type. */
const valueWord = (value: SortValue | undefined): string =>
  value === undefined ? "" : `${typeof value === "number" ? "#" : "$"}${value}`;

const valueOf = (word: string): SortValue | undefined =>
  word === "" ? undefined : word.startsWith("#") ? numberOf(word.slice(1)) : word.slice(1);

const rowWords = ({ key, score, distance, sortValue, content }: Row): string[] => [
  key,
  String(score),
  valueWord(distance),
  valueWord(sortValue),
  ...listWords(content, ([label, value]) => [label, valueWord(value ?? undefined)]),
];

function readRow(words: WordReader): Row {
  const [key, score] = [words.text(), words.number()];
  const [distance, sortValue] = [valueOf(words.text()), valueOf(words.text())];
  if (typeof distance === "string") throw MALFORMED;
  return {
    key,
    score,
    distance,
    sortValue,
    content: words.list(() => [words.text(), valueOf(words.text())?.toString() ?? null] as const),
  };
}

/** These parts of a row follow the last row, and only if the request has asked for them. */
type Extras = Pick<Row, "payload" | "shares">;

const hasExtras = ({ payload, shares }: Extras): boolean => (payload ?? shares) !== undefined;

const extraWords = ({ payload, shares = [] }: Extras): string[] => [
  valueWord(payload),
  ...listWords(shares, (share) => [share]),
];

const readExtras = (words: WordReader): Extras => ({
  payload: valueOf(words.text())?.toString(),
  shares: words.list(() => words.text()),
});

export const RESULTS: Codec<Results> = {
  write: ({ total, rows }) => [
    String(total),
    ...listWords(rows, rowWords),
    ...(rows.some(hasExtras) ? ["extras", ...rows.flatMap(extraWords)] : []),
  ],
  read(words) {
    const [total, rows] = [readCount(words), words.list(() => readRow(words))];
    if (words.accept("extras")) for (const row of rows) Object.assign(row, readExtras(words));
    return { total, rows };
  },
};

export function readCount(words: WordReader): number {
  const count = words.number();
  if (!Number.isSafeInteger(count) || count < 0) throw MALFORMED;
  return count;
}

/** The numbers travel with their names, so that a release can add one. */
function figureWords(stats: IndexStats | FieldStats): string[] {
  const numbers = Object.entries(stats).filter(([, value]) => typeof value === "number");
  const errors = stats.lastError === undefined ? [] : [stats.lastError];
  return [
    ...listWords(numbers, ([name, value]) => [name, String(value)]),
    ...listWords(errors, ({ key, message }) => [key, message]),
  ];
}

function readFigures<Stats extends IndexStats | FieldStats>(words: WordReader, defaults: Stats): Stats {
  const numbers = words
    .list(() => [words.text(), words.number()] as const)
    .filter(([name, value]) => typeof defaults[name as keyof Stats] === "number" && Number.isFinite(value));
  const [lastError] = words.list(() => ({ key: words.text(), message: words.text() }));
  return { ...defaults, ...Object.fromEntries(numbers), lastError };
}

export const STATS: Codec<IndexStats> = {
  write: (stats) => [
    ...figureWords(stats),
    ...listWords(stats.dialectUses, (count) => [String(count)]),
    ...listWords(stats.fields, figureWords),
  ],
  read: (words) => ({
    ...readFigures(words, NO_STATS),
    dialectUses: words.list(() => readCount(words)),
    fields: words.list(() => readFigures(words, NO_FIELD_STATS)),
  }),
};

export const TAGS: Codec<string[]> = { write: (tags) => tags, read: (words) => words.rest() };

export const NOTHING: Codec<undefined> = { write: () => [], read: () => undefined };
