// Command table entries for the top-k commands. A top-k sketch tracks the most frequent items of a stream.
import { engine } from "../../engine/exports.ts";
import { family, keyAt } from "../family.ts";

const READ = { flags: ["readonly", "module"], keys: [keyAt(1, "RO", "access")] } as const;
const WRITE = { flags: ["write", "denyoom", "module"], keys: [keyAt(1, "RW", "access", "update")] } as const;

const ITEMS = "O(N*(K+D)), for N items, K tracked items and a depth of D.";

export const topKSketches = family("topk", [
  {
    name: "topk.add",
    arity: -3,
    ...WRITE,
    since: "8.0.0",
    complexity: ITEMS,
    summary: "Counts items in a top-k sketch, and returns the items that they expel.",
    syntax: "key item...",
    run: engine.topkAdd,
  },
  {
    name: "topk.count",
    arity: -3,
    ...READ,
    since: "8.0.0",
    complexity: ITEMS,
    summary: "Estimates the count of each of several items in a top-k sketch.",
    syntax: "key item...",
    run: engine.topkCount,
  },
  {
    name: "topk.incrby",
    arity: -4,
    ...WRITE,
    since: "8.0.0",
    complexity: ITEMS,
    summary: "Increases the counts of items in a top-k sketch, and returns the items that they expel.",
    syntax: "key items(item increment:integer)...",
    run: engine.topkIncrby,
  },
  {
    name: "topk.info",
    arity: 2,
    ...READ,
    categories: ["fast"],
    since: "8.0.0",
    complexity: "O(1)",
    summary: "Returns the parameters of a top-k sketch.",
    syntax: "key",
    run: engine.topkInfo,
  },
  {
    name: "topk.list",
    arity: -2,
    ...READ,
    since: "8.0.0",
    complexity: "O(K*log(K)) for K tracked items.",
    summary: "Returns the items of a top-k sketch, the most frequent first.",
    syntax: "key [WITHCOUNT]",
    run: engine.topkList,
  },
  {
    name: "topk.query",
    arity: -3,
    ...READ,
    since: "8.0.0",
    complexity: "O(N*K), for N items and K tracked items.",
    summary: "Tests for each of several items whether it is among the most frequent ones.",
    syntax: "key item...",
    run: engine.topkQuery,
  },
  {
    name: "topk.reserve",
    arity: -3,
    ...WRITE,
    keys: [keyAt(1, "RW", "insert")],
    categories: ["fast"],
    since: "8.0.0",
    complexity: "O(K+B), for K tracked items and B buckets.",
    summary: "Creates an empty top-k sketch.",
    syntax: "key topk:integer [parameters(width:integer depth:integer decay:double)]",
    run: engine.topkReserve,
  },
]);
