// Parses the commands that select series by their labels.
import { type Aggregator, AGGREGATORS, type Matcher, type Range } from "../../engine/series/model.ts";
import { wrongArgumentCount } from "../../resp/errors.ts";
import type { LabelCommand } from "../time-series.ts";
import { parseRange } from "./range.ts";
import { fail, Words } from "./words.ts";

const MAX_SELECTED_LABELS = 50;
/** Each matcher may be tested against every series. */
const MAX_MATCHERS = 128;
/** The options that end the list of SELECTED_LABELS. */
// prettier-ignore
const OPTIONS = new Set([
  "aggregation", "align", "count", "excludeempty", "filter", "filter_by_ts",
  "filter_by_value", "groupby", "latest", "reduce", "withlabels",
]);

export type Reducer = Exclude<Aggregator, "first" | "last" | "twa">;

export interface Grouping {
  readonly label: string;
  readonly reducer: Reducer;
}

/** TS.MGET has no range. */
export interface SampleSelection {
  readonly kind: "samples";
  readonly matchers: readonly Matcher[];
  /** The labels in the reply. */
  readonly labels: "all" | readonly string[];
  readonly withLatest: boolean;
  readonly range?: Range;
  readonly excludesEmpty?: boolean;
  readonly grouping?: Grouping | undefined;
}

export type Selection =
  | SampleSelection
  | { readonly kind: "keys"; readonly matchers: readonly Matcher[] }
  /** The values of `label`, or the names of all labels if it is undefined. */
  | { readonly kind: "labels"; readonly matchers: readonly Matcher[]; readonly label: string | undefined };

export function parseSelection(command: LabelCommand, texts: readonly string[]): Selection {
  const words = new Words(command, texts);
  if (command === "ts.queryindex") return { kind: "keys", matchers: parseMatchers(texts) };
  if (command === "ts.querylabels") return parseLabelQuery(words);
  return command === "ts.mget" ? parseGet(words) : parseRanges(words);
}

function parseLabelQuery(words: Words): Selection {
  const subject = words.required(0);
  if (subject !== "labels" && subject !== "values") fail("unknown subtype, must be one of LABELS|VALUES");
  const filterAt = subject === "labels" ? 1 : 2;
  words.required(filterAt - 1);
  const label = subject === "labels" ? undefined : words.texts[1];
  if (filterAt === words.count) return { kind: "labels", label, matchers: [] };
  if (words.names[filterAt] !== "filter") fail("unknown argument, expected FILTER");
  if (filterAt + 1 === words.count) fail("FILTER given with no filter expressions");
  return { kind: "labels", label, matchers: parseMatchers(words.texts.slice(filterAt + 1)) };
}

function parseGet(words: Words): Selection {
  const filterAt = words.indexOf("filter", 0);
  if (filterAt === undefined) throw wrongArgumentCount(words.command);
  const labels = parseLabels(words, 0);
  const withLatest = words.indexOf("latest", 0, filterAt) !== undefined;
  return { kind: "samples", labels, withLatest, matchers: parseMatchers(words.texts.slice(filterAt + 1)) };
}

function parseRanges(words: Words): Selection {
  const filterAt = words.indexOf("filter", 2);
  const groupAt = words.indexOf("groupby", 2) ?? words.count;
  const { ranges, withLatest } = parseRange(words, {
    at: 0,
    end: Math.min(filterAt ?? words.count, groupAt),
  });
  if (filterAt === undefined) fail("missing FILTER argument");
  const labels = parseLabels(words, 2);
  if (groupAt < filterAt) fail("GROUPBY should always come after filter");
  if (groupAt === filterAt + 1) fail("missing labels for filter argument");
  const excludesEmpty = words.indexOf("excludeempty", 2, groupAt) !== undefined;
  const filters = words.texts.slice(filterAt + 1, groupAt);
  const matchers = parseMatchers(filters.filter((_, i) => words.names[filterAt + 1 + i] !== "excludeempty"));
  const grouping = groupAt === words.count ? undefined : parseGrouping(words, groupAt);
  const [range] = ranges;
  if (grouping !== undefined && excludesEmpty) fail("EXCLUDEEMPTY is not allowed with GROUPBY");
  if (grouping !== undefined && (range.aggregation?.aggregators.length ?? 1) > 1)
    fail("GROUPBY is not allowed when multiple aggregators are specified");
  return { kind: "samples", matchers, labels, withLatest, range, excludesEmpty, grouping };
}

function parseGrouping(words: Words, at: number): Grouping {
  if (words.names[at + 2] !== "reduce" || words.count !== at + 4) throw wrongArgumentCount(words.command);
  const reducer = AGGREGATORS.find((name) => name === words.names[at + 3]);
  if (reducer === undefined || reducer === "first" || reducer === "last" || reducer === "twa")
    fail("Invalid reducer type");
  return { label: words.texts[at + 1]!, reducer };
}

function parseLabels(words: Words, from: number): SampleSelection["labels"] {
  const hasAll = words.indexOf("withlabels", from) !== undefined;
  const at = words.indexOf("selected_labels", from);
  if (at === undefined) return hasAll ? "all" : [];
  let end = at + 1;
  while (end < words.count && !OPTIONS.has(words.names[end]!)) end++;
  if (end - at - 1 > MAX_SELECTED_LABELS) fail("reached max size for SELECT_LABELS");
  if (end === at + 1) fail("SELECT_LABELS should have at least 1 parameter");
  if (hasAll) fail("cannot accept WITHLABELS and SELECT_LABELS together");
  return words.texts.slice(at + 1, end);
}

function parseMatchers(texts: readonly string[]): Matcher[] {
  if (texts.length > MAX_MATCHERS) fail(`a request can have at most ${MAX_MATCHERS} filter expressions`);
  const matchers = texts.map(parseMatcher);
  if (!matchers.some(({ values, isNegated }) => values !== undefined && !isNegated))
    fail("please provide at least one matcher");
  return matchers;
}

/** `label=` passes a series without the label, and `label!=` a series with it. */
function parseMatcher(text: string): Matcher {
  const operator = text.includes("!=") ? "!=" : "=";
  const at = text.indexOf(operator);
  if (at < 0 || text === operator) fail("failed parsing labels");
  // RedisTimeSeries reads `=label` like `label=`.
  const rest = text.slice(at + operator.length);
  const [label, value] = at === 0 ? [rest, ""] : [text.slice(0, at), rest];
  if (value === "") return { label, values: undefined, isNegated: operator === "=" };
  if (!value.startsWith("(")) return { label, values: [value], isNegated: operator === "!=" };
  const values = value === "()" ? [] : value.slice(1, -1).split(",");
  if (!value.endsWith(")") || values.includes("")) fail("failed parsing labels");
  return { label, values, isNegated: operator === "!=" };
}
