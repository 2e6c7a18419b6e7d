// Command table entries for SORT and SORT_RO.
import { type Command, family, keyAt, keysUnknown, withNotes } from "../family.ts";
import { findSourceKey, findSourceAndStoreKeys } from "./request.ts";
import { sort } from "./sort.ts";

const PATTERNS = withNotes(
  keysUnknown("RO", "access"),
  "`BY` and `GET` build key names from the elements, so the request does not reveal those keys.",
);

const STORED = withNotes(
  keysUnknown("OW", "update"),
  "`STORE` has no fixed position, so only parsing the request finds its key.",
);

const SYNTAX =
  "key [BY by-pattern~pattern:pattern@1] [LIMIT limit(offset count)] [GET... get-pattern~pattern:pattern@1] [order(ASC | DESC)] [sorting=ALPHA]";

const SHARED = {
  arity: -2,
  complexity: "O(N+M*log(M)) to read N elements and return M. A request that skips the sorting takes O(N).",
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
