// Command table entries for the vector set commands. A vector set finds its elements by the similarity of their vectors.
import { engine } from "../../engine/exports.ts";
import { family, keyAt } from "../family.ts";

const CHANGED_KEY = [keyAt(1, "RW", "access", "update")];
/** Redis declares that every command changes its key. */
const READ_KEY = { keys: [keyAt(1, "RO", "access")], shownKeys: CHANGED_KEY } as const;
const READ = { flags: ["readonly", "module"], ...READ_KEY } as const;
const FAST_READ = { flags: ["readonly", "module", "fast"], ...READ_KEY } as const;

const LOOKUP = "O(log(N)) for N elements.";

export const vectorSets = family("vectorset", [
  {
    name: "vadd",
    arity: -5,
    flags: ["write", "denyoom", "module"],
    keys: CHANGED_KEY,
    since: "8.0.0",
    complexity: LOOKUP,
    summary: "Adds an element to a vector set, or replaces the element's vector.",
    syntax:
      "key [REDUCE dim:integer] format(FP32 | VALUES) vector element [CAS] [quantization(NOQUANT | BIN | Q8)] " +
      "[EF ef:integer] [SETATTR attributes] [M links:integer]",
    run: engine.vadd,
  },
  {
    name: "vcard",
    arity: 2,
    ...FAST_READ,
    since: "8.0.0",
    complexity: "O(1)",
    summary: "Returns the number of elements in a vector set.",
    syntax: "key",
    run: engine.vcard,
  },
  {
    name: "vdim",
    arity: 2,
    ...FAST_READ,
    since: "8.0.0",
    complexity: "O(1)",
    summary: "Returns the number of components of a vector set's stored vectors.",
    syntax: "key",
    run: engine.vdim,
  },
  {
    name: "vemb",
    arity: -3,
    ...FAST_READ,
    since: "8.0.0",
    complexity: LOOKUP,
    summary: "Returns an element's vector, with the precision of the set's quantization.",
    syntax: "key element [RAW]",
    run: engine.vemb,
  },
  {
    name: "vgetattr",
    arity: 3,
    ...FAST_READ,
    since: "8.0.0",
    complexity: LOOKUP,
    summary: "Returns the attributes of a vector set's element.",
    syntax: "key element",
    run: engine.vgetattr,
  },
  {
    name: "vinfo",
    arity: 2,
    ...FAST_READ,
    since: "8.0.0",
    complexity: "O(1)",
    summary: "Returns the parameters and the size of a vector set.",
    syntax: "key",
    run: engine.vinfo,
  },
  {
    name: "vismember",
    arity: 3,
    ...READ,
    since: "8.2.0",
    complexity: LOOKUP,
    summary: "Determines whether a vector set contains an element.",
    syntax: "key element",
    run: engine.vismember,
  },
  {
    name: "vlinks",
    arity: -3,
    ...FAST_READ,
    since: "8.0.0",
    complexity: LOOKUP,
    summary: "Returns an element's neighbours on each level of a vector set's graph.",
    syntax: "key element [WITHSCORES]",
    run: engine.vlinks,
  },
  {
    name: "vrandmember",
    arity: -2,
    ...READ,
    since: "8.0.0",
    complexity: "O(M) for M returned elements.",
    summary: "Returns random elements of a vector set.",
    syntax: "key [count:integer]",
    run: engine.vrandmember,
  },
  {
    name: "vrange",
    arity: -4,
    ...READ,
    since: "8.4.0",
    complexity: "O(log(N)+M), for N elements, of which M are returned.",
    summary: "Returns the elements of a vector set whose names are in a lexicographical range.",
    syntax: "key start end [count:integer]",
    run: engine.vrange,
  },
  {
    name: "vrem",
    arity: 3,
    flags: ["write", "module"],
    keys: CHANGED_KEY,
    since: "8.0.0",
    complexity: LOOKUP,
    summary: "Removes an element from a vector set. Deletes the key if no element remains.",
    syntax: "key element",
    run: engine.vrem,
  },
  {
    name: "vsetattr",
    arity: 4,
    flags: ["write", "denyoom", "module", "fast"],
    shownFlags: ["write", "module", "fast"],
    keys: CHANGED_KEY,
    since: "8.0.0",
    complexity: LOOKUP,
    summary: "Replaces or removes the attributes of a vector set's element.",
    syntax: "key element json",
    run: engine.vsetattr,
  },
  {
    name: "vsim",
    arity: -4,
    ...READ,
    since: "8.0.0",
    complexity: "O(log(N)) for N elements; O(N) with TRUTH, or with a filter that few elements satisfy.",
    summary: "Returns the elements of a vector set that are most similar to a vector or to an element.",
    syntax:
      "key format(ELE | FP32 | VALUES) query [WITHSCORES] [WITHATTRIBS] [COUNT count:integer] " +
      "[EPSILON distance:double] [EF ef:integer] [FILTER expression] [FILTER-EF effort:integer] [TRUTH] [NOTHREAD]",
    run: engine.vsim,
  },
]);
