// Command table entries for the Bloom filter commands. A Bloom filter answers whether it may contain an item: it
// has false positives at a chosen rate, and no false negatives.
import { engine } from "../../engine/exports.ts";
import { family, keyAt } from "../family.ts";

const READ = { flags: ["readonly", "module", "fast"], keys: [keyAt(1, "RO", "access")] } as const;
const WRITE = { flags: ["write", "denyoom", "module"], keys: [keyAt(1, "RW", "insert")] } as const;

const ONE_ITEM = "O(K), for K hash functions in all sub-filters.";
const MANY_ITEMS = "O(N*K), for N items and K hash functions in all sub-filters.";

export const bloomFilters = family("bf", [
  {
    name: "bf.add",
    arity: 3,
    ...WRITE,
    since: "8.0.0",
    complexity: ONE_ITEM,
    summary: "Adds an item to a Bloom filter, creating the filter if needed.",
    syntax: "key item",
    run: engine.bfAdd,
  },
  {
    name: "bf.card",
    arity: 2,
    ...READ,
    categories: ["fast"],
    since: "8.0.0",
    complexity: "O(1)",
    summary: "Returns the number of items that a Bloom filter has accepted as new.",
    syntax: "key",
    run: engine.bfCard,
  },
  {
    name: "bf.debug",
    arity: -1,
    ...READ,
    since: "8.0.0",
    complexity: "O(S) for S sub-filters.",
    summary: "Describes each sub-filter of a Bloom filter.",
    syntax: "key",
    run: engine.bfDebug,
  },
  {
    name: "bf.exists",
    arity: 3,
    ...READ,
    since: "8.0.0",
    complexity: ONE_ITEM,
    summary: "Tests whether a Bloom filter may contain an item.",
    syntax: "key item",
    run: engine.bfExists,
  },
  {
    name: "bf.info",
    arity: -2,
    ...READ,
    categories: ["fast"],
    since: "8.0.0",
    complexity: "O(S) for S sub-filters.",
    summary: "Returns the capacity, size and counters of a Bloom filter, or one of them.",
    syntax: "key [property(CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION)]",
    run: engine.bfInfo,
  },
  {
    name: "bf.insert",
    arity: -4,
    ...WRITE,
    since: "8.0.0",
    complexity: MANY_ITEMS,
    summary: "Adds items to a Bloom filter, creating the filter with the given parameters if needed.",
    syntax:
      "key [CAPACITY capacity:integer] [ERROR error:double] [EXPANSION expansion:integer] [NOCREATE] " +
      "[NONSCALING] ITEMS item...",
    run: engine.bfInsert,
  },
  {
    name: "bf.loadchunk",
    arity: 4,
    ...WRITE,
    keys: [keyAt(1, "RW", "update")],
    since: "8.0.0",
    complexity: "O(N) for a chunk of N bytes. The first chunk allocates the whole filter.",
    summary: "Restores one chunk from BF.SCANDUMP.",
    syntax: "key iterator:integer data",
    run: engine.bfLoadchunk,
  },
  {
    name: "bf.madd",
    arity: -3,
    ...WRITE,
    since: "8.0.0",
    complexity: MANY_ITEMS,
    summary: "Adds several items to a Bloom filter, creating the filter if needed.",
    syntax: "key item...",
    run: engine.bfMadd,
  },
  {
    name: "bf.mexists",
    arity: -3,
    ...READ,
    since: "8.0.0",
    complexity: MANY_ITEMS,
    summary: "Tests for each of several items whether a Bloom filter may contain it.",
    syntax: "key item...",
    run: engine.bfMexists,
  },
  {
    name: "bf.reserve",
    arity: -4,
    ...WRITE,
    categories: ["fast"],
    since: "8.0.0",
    complexity: "O(N) for a bitmap of N bytes.",
    summary: "Creates an empty Bloom filter with an error rate and a capacity.",
    syntax: "key error_rate:double capacity:integer [EXPANSION expansion:integer] [NONSCALING]",
    run: engine.bfReserve,
  },
  {
    name: "bf.scandump",
    arity: 3,
    ...READ,
    since: "8.0.0",
    complexity: "O(N) for a chunk of N bytes, at most 16 MiB.",
    summary: "Returns the next chunk of a Bloom filter, for BF.LOADCHUNK.",
    syntax: "key iterator:integer",
    isQuick: false,
    run: engine.bfScandump,
  },
]);
