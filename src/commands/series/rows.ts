// Command table entries for the time series commands. A time series is a list of samples, each a time and a number.
import type { Args } from "../../engine/args.ts";
import { engine } from "../../engine/exports.ts";
import { type Command, family, keyAt, keysCounted, keysFrom } from "../family.ts";
import { joinHandler, labelHandler, rangeHandler } from "./reads.ts";
import { read } from "./tailing.ts";
import { alter, create, createRule, creatingHandler, deleteRule } from "./writes.ts";

const always = (): boolean => true;

function hasLatest(args: Args): boolean {
  for (let i = 2; i < args.count; i++) if (args.is(i, "LATEST")) return true;
  return false;
}

const READ = {
  flags: ["readonly", "module"],
  keys: [keyAt(1, "RO", "access")],
  usesLinkedKeys: hasLatest,
} as const;
const WRITE = { flags: ["write", "denyoom", "module"], keys: [keyAt(1, "RW", "insert")] } as const;
const ADD = { ...WRITE, usesLinkedKeys: always } as const;
const BY_LABELS = {
  flags: ["readonly", "module"],
  tips: ["dont_cache"],
  coversCluster: true,
  usesDatabase: true,
} as const;
const RULE_KEYS = [keysFrom(1, 1, 1, "RW", "access", "update")];

const ONE_SAMPLE =
  "O(R) for R rules. A late sample takes O(N) for N samples in its chunk and in its buckets.";
const IN_RANGE = "O(N) for N samples in the chunks of the range.";
const MATCHING = "O(S) for S series with labels.";
const MATCHING_RANGES = "O(S+N) for S series with labels, and N samples in the chunks of the ranges.";

const RETENTION = "[RETENTION retention:integer]";
const SETTINGS =
  "[CHUNK_SIZE size:integer] [DUPLICATE_POLICY policy(BLOCK | FIRST | LAST | MIN | MAX | SUM)] " +
  "[IGNORE ignore(max-time-diff:integer max-val-diff:double)]";
const LABELS = "[LABELS labels(label value)...]";
const CREATION = `${RETENTION} [ENCODING encoding(COMPRESSED | UNCOMPRESSED)] ${SETTINGS}`;
const FILTERS =
  "from to [LATEST] [FILTER_BY_TS timestamp:integer...] [FILTER_BY_VALUE values(min:double max:double)]";
const bucketsWith = (aggregators: string): string =>
  `[COUNT count:integer] [ALIGN align] [AGGREGATION buckets(${aggregators} bucket-duration:integer ` +
  "[BUCKETTIMESTAMP position] [EMPTY])]";
const SHOWN_LABELS = "[labels(WITHLABELS | SELECTED_LABELS label...)]";

const increment = (name: "ts.incrby" | "ts.decrby", summary: string): Command => {
  const command = name === "ts.incrby" ? engine.tsIncrby : engine.tsDecrby;
  return {
    name,
    arity: -3,
    ...ADD,
    since: "1.0.0",
    complexity: "O(R) for R rules.",
    summary,
    syntax: `key value:double [TIMESTAMP timestamp] ${CREATION} ${LABELS}`,
    shortcut: command,
    run: creatingHandler(name, command),
  };
};

const range = (name: string, since: string, order: string): Command => ({
  name,
  arity: -4,
  ...READ,
  since,
  complexity: IN_RANGE,
  summary: `Returns the samples or buckets of a time series in a range, ${order} first.`,
  syntax: `key ${FILTERS} ${bucketsWith("aggregators")}`,
  run: rangeHandler(name),
});

const joinedRange = (name: string, order: string): Command => ({
  name,
  arity: -5,
  ...READ,
  keys: [keysCounted(1, "RO", "access")],
  since: "8.10.0",
  complexity: "O(K*N) for K keys and N timestamps in the range.",
  summary: `Returns a range of several time series side by side, ${order} first.`,
  syntax: `numkeys key... ${FILTERS} ${bucketsWith("aggregators...")}`,
  run: joinHandler(name),
});

const matchingRange = (name: "ts.mrange" | "ts.mrevrange", since: string, order: string): Command => ({
  name,
  arity: -4,
  ...BY_LABELS,
  since,
  complexity: MATCHING_RANGES,
  summary: `Returns a range of each time series whose labels match, ${order} first.`,
  syntax:
    `${FILTERS} ${SHOWN_LABELS} ${bucketsWith("aggregators")} [EXCLUDEEMPTY] FILTER filter... ` +
    "[GROUPBY group(label REDUCE reducer)]",
  run: labelHandler(name),
});

export const timeSeries = family("timeseries", [
  {
    name: "ts.add",
    arity: -4,
    ...ADD,
    since: "1.0.0",
    complexity: ONE_SAMPLE,
    summary: "Adds a sample to a time series, creating the series if needed.",
    syntax: `key timestamp value:double ${CREATION} [ON_DUPLICATE override] ${LABELS}`,
    shortcut: engine.tsAdd,
    run: creatingHandler("ts.add", engine.tsAdd),
  },
  {
    name: "ts.alter",
    arity: -2,
    ...WRITE,
    keys: [keyAt(1, "RW", "update")],
    since: "1.0.0",
    complexity: "O(L) for L labels.",
    summary: "Changes the settings or replaces the labels of a time series.",
    syntax: `key ${RETENTION} ${SETTINGS} ${LABELS}`,
    run: alter,
  },
  {
    name: "ts.create",
    arity: -2,
    ...WRITE,
    categories: ["fast", "-slow"],
    since: "1.0.0",
    complexity: "O(L) for L labels.",
    summary: "Creates an empty time series.",
    syntax: `key ${CREATION} ${LABELS}`,
    run: create,
  },
  {
    name: "ts.createrule",
    arity: -5,
    flags: ["write", "module", "fast"],
    keys: RULE_KEYS,
    usesLinkedKeys: always,
    since: "1.0.0",
    complexity: "O(R) for R rules.",
    summary: "Makes a time series write the aggregate of each bucket to another series.",
    syntax:
      "source:key destination:key AGGREGATION aggregator bucket-duration:integer [align-timestamp:integer]",
    run: createRule,
  },
  increment(
    "ts.decrby",
    "Adds a sample whose value is the last one minus a number, creating the series if needed.",
  ),
  {
    name: "ts.del",
    arity: 4,
    flags: ["write", "module"],
    keys: [keyAt(1, "RW", "delete")],
    usesLinkedKeys: always,
    since: "1.6.0",
    complexity: "O(C+N) for C chunks in the range, and N samples in the chunks and buckets at its ends.",
    summary: "Deletes the samples of a time series in a range.",
    syntax: "key from to",
    run: engine.tsDel,
  },
  {
    name: "ts.deleterule",
    arity: 3,
    flags: ["write", "module"],
    categories: ["fast", "-slow"],
    keys: RULE_KEYS,
    // The source alone is routed, so that a cluster can remove a rule whose keys are in different slots.
    findKeys(_, found) {
      found.add(1, RULE_KEYS[0]!.flags);
      return true;
    },
    usesLinkedKeys: always,
    since: "1.0.0",
    complexity: "O(R) for R rules.",
    summary: "Removes a compaction rule.",
    syntax: "source:key destination:key",
    run: deleteRule,
  },
  {
    name: "ts.get",
    arity: -2,
    ...READ,
    categories: ["fast", "-slow"],
    since: "1.0.0",
    complexity: "O(1)",
    summary: "Returns the last sample of a time series.",
    syntax: "key [LATEST]",
    isQuick: true,
    run: engine.tsGet,
  },
  increment(
    "ts.incrby",
    "Adds a sample whose value is the last one plus a number, creating the series if needed.",
  ),
  {
    name: "ts.info",
    arity: -2,
    ...READ,
    usesLinkedKeys: always,
    categories: ["fast", "-slow"],
    tips: ["dont_cache"],
    since: "1.0.0",
    complexity: "O(C) for C chunks.",
    summary: "Returns the settings, labels, rules and size of a time series.",
    syntax: "key [DEBUG]",
    run: engine.tsInfo,
  },
  {
    name: "ts.madd",
    arity: -4,
    ...ADD,
    keys: [keysFrom(1, -1, 3, "RW", "insert")],
    since: "1.0.0",
    complexity: "O(N) for N samples, each as in TS.ADD.",
    summary: "Adds samples to existing time series.",
    syntax: "sample(key timestamp value:double)...",
    run: engine.tsMadd,
  },
  {
    name: "ts.mget",
    arity: -3,
    ...BY_LABELS,
    since: "1.0.0",
    complexity: MATCHING,
    summary: "Returns the last sample of each time series whose labels match.",
    syntax: `[LATEST] ${SHOWN_LABELS} FILTER filter...`,
    run: labelHandler("ts.mget"),
  },
  matchingRange("ts.mrange", "1.0.0", "oldest"),
  matchingRange("ts.mrevrange", "1.4.0", "newest"),
  joinedRange("ts.nrange", "oldest"),
  joinedRange("ts.nrevrange", "newest"),
  {
    name: "ts.queryindex",
    arity: -2,
    ...BY_LABELS,
    listsNames: true,
    since: "1.0.0",
    complexity: MATCHING,
    summary: "Returns the keys of the time series whose labels match.",
    syntax: "filter...",
    run: labelHandler("ts.queryindex"),
  },
  {
    name: "ts.querylabels",
    arity: -2,
    ...BY_LABELS,
    listsNames: true,
    since: "8.10.0",
    complexity: MATCHING,
    summary: "Returns the names of the labels of time series, or the values of one label.",
    syntax: "subject(LABELS | VALUES label) [FILTER filter...]",
    run: labelHandler("ts.querylabels"),
  },
  range("ts.range", "1.0.0", "oldest"),
  {
    name: "ts.read",
    arity: -3,
    flags: [...READ.flags, "blocking"],
    shownFlags: READ.flags,
    categories: ["-blocking"],
    keys: READ.keys,
    tips: ["dont_cache"],
    since: "8.10.0",
    complexity: IN_RANGE,
    summary: "Returns the samples of a time series from a time on, and can wait for them.",
    syntax:
      "key timestamp [BLOCK block(milliseconds:integer min-count:integer)] [MAX_COUNT max-count:integer]",
    run: read,
  },
  range("ts.revrange", "1.4.0", "newest"),
]);
