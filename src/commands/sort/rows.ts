// Command table entries for SORT and SORT_RO.
import { family, keyAt, keysUnknown, withNotes } from "../family.ts";
import type { Command } from "../row.ts";
import { findSourceKey, findSourceAndStoreKeys } from "./request.ts";
import { sort } from "./sort.ts";

const PATTERNS = withNotes(
  keysUnknown("RO", "access"),
  "For the optional BY/GET keyword. It is marked 'unknown' because the key names derive from the content of the key we sort",
);

const STORED = withNotes(
  keysUnknown("OW", "update"),
  "For the optional STORE keyword. It is marked 'unknown' because the keyword can appear anywhere in the argument array",
);

const SYNTAX =
  "key [BY pattern@1] [LIMIT offset_count(offset count)] [GET... pattern@1] [order(ASC | DESC)] [sorting=ALPHA]";

const SHARED = {
  arity: -2,
  complexity:
    "O(N+M*log(M)) where N is the number of elements in the list or set to sort, and M the number of returned elements. When the elements are not sorted, complexity is O(N).",
  categories: ["-keyspace", "set", "sortedset", "list", "dangerous"],
} as const satisfies Partial<Command>;

export const sorting = family("generic", [
  {
    ...SHARED,
    name: "sort",
    flags: ["write", "denyoom"],
    keys: [keyAt(1, "RO", "access"), PATTERNS, STORED],
    findKeys: findSourceAndStoreKeys,
    since: "1.0.0",
    summary: "Returns the elements of a list, set or sorted set in sorted order, or stores them as a list.",
    syntax: `${SYNTAX} [STORE destination:key]`,
    run: (ctx, args, reply) => sort(ctx, args, reply, true),
  },
  {
    ...SHARED,
    name: "sort_ro",
    flags: ["readonly"],
    keys: [keyAt(1, "RO", "access"), PATTERNS],
    findKeys: findSourceKey,
    since: "7.0.0",
    summary: "Returns the elements of a list, set or sorted set in sorted order.",
    syntax: SYNTAX,
    run: (ctx, args, reply) => sort(ctx, args, reply, false),
  },
]);
