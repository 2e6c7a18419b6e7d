// Command table entries for the count-min sketch commands. A count-min sketch estimates how often each item has
// occurred. An estimate may be too high, but is never too low.
import { engine } from "../../engine/exports.ts";
import { family, keyAt, keysCounted } from "../family.ts";

const READ = { flags: ["readonly", "module"], keys: [keyAt(1, "RO", "access")] } as const;
const WRITE = { flags: ["write", "denyoom", "module"], keys: [keyAt(1, "RW", "insert")] } as const;

const ITEMS = "O(N*D), for N items and a depth of D.";
const COUNTERS = "O(N) for N counters.";

export const countMinSketches = family("cms", [
  {
    name: "cms.incrby",
    arity: -4,
    ...WRITE,
    keys: [keyAt(1, "RW", "access", "update")],
    since: "8.0.0",
    complexity: ITEMS,
    summary: "Increases the counts of items in a count-min sketch, and returns their estimates.",
    syntax: "key items(item increment:integer)...",
    run: engine.cmsIncrby,
  },
  {
    name: "cms.info",
    arity: 2,
    ...READ,
    categories: ["fast"],
    since: "8.0.0",
    complexity: "O(1)",
    summary: "Returns the width, the depth and the total count of a count-min sketch.",
    syntax: "key",
    run: engine.cmsInfo,
  },
  {
    name: "cms.initbydim",
    arity: 4,
    ...WRITE,
    categories: ["fast"],
    since: "8.0.0",
    complexity: COUNTERS,
    summary: "Creates a count-min sketch with a width and a depth.",
    syntax: "key width:integer depth:integer",
    run: engine.cmsInitbydim,
  },
  {
    name: "cms.initbyprob",
    arity: 4,
    ...WRITE,
    categories: ["fast"],
    since: "8.0.0",
    complexity: COUNTERS,
    summary: "Creates a count-min sketch for an error and the probability of exceeding it.",
    syntax: "key error:double probability:double",
    run: engine.cmsInitbyprob,
  },
  {
    name: "cms.merge",
    arity: -4,
    ...WRITE,
    keys: [keyAt(1, "RW", "update"), keysCounted(2, "RO", "access")],
    shownKeys: [keyAt(1, "RW", "update")],
    since: "8.0.0",
    complexity: "O(N*K), for K sources of N counters.",
    summary: "Replaces the counts of a count-min sketch with the weighted sum of other sketches.",
    syntax: "key numkeys:integer source... [WEIGHTS weight:integer...]",
    run: engine.cmsMerge,
  },
  {
    name: "cms.query",
    arity: -3,
    ...READ,
    since: "8.0.0",
    complexity: ITEMS,
    summary: "Estimates the count of each of several items in a count-min sketch.",
    syntax: "key item...",
    run: engine.cmsQuery,
  },
]);
