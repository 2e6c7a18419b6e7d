// Command table entries for the sorted set commands. All except the blocking commands run in the engine (the
// WebAssembly module).
import { TYPE_ZSET } from "../../../assembly/abi.ts";
import { engine } from "../../engine/exports.ts";
import { blockingMultiPopHandler, blockingPopHandler } from "../blocking.ts";
import { family, keyAt, keysCounted, keysFrom } from "../family.ts";

const WITH_SCORE = ["7.2.0", "Added the `WITHSCORE` option."] as const;
const COUNT_AGGREGATE = ["8.8.0", "Added `AGGREGATE COUNT`."] as const;

export const sortedSets = family("sorted-set", [
  {
    name: "zadd",
    arity: -4,
    flags: ["write", "denyoom", "fast"],
    keys: [keyAt(1, "RW", "update")],
    since: "1.2.0",
    complexity: "O(log(N)) for each item added, where N is the number of elements in the sorted set.",
    syntax:
      "key [condition(NX | XX) ^3.0.2] [comparison(GT | LT) ^6.2.0] [change=CH ^3.0.2] [increment=INCR ^3.0.2] score_member(score:double member)...",
    history: [
      ["2.4.0", "Accepts multiple elements."],
      ["3.0.2", "Added the `XX`, `NX`, `CH` and `INCR` options."],
      ["6.2.0", "Added the `GT` and `LT` options."],
    ],
    summary: "Adds members to a sorted set or updates their scores, optionally with conditions.",
    repliesFirst: true,
    run: engine.zadd,
  },
  {
    name: "zcard",
    arity: 2,
    flags: ["readonly", "fast"],
    keys: [keyAt(1, "RO")],
    since: "1.2.0",
    complexity: "O(1)",
    syntax: "key",
    summary: "Counts the members of a sorted set.",
    run: engine.zcard,
  },
  {
    name: "zcount",
    arity: 4,
    flags: ["readonly", "fast"],
    keys: [keyAt(1, "RO", "access")],
    since: "2.0.0",
    complexity: "O(log(N)) with N being the number of elements in the sorted set.",
    syntax: "key min:double max:double",
    summary: "Counts the members in a score range.",
    run: engine.zcount,
  },
  {
    name: "zdiff",
    arity: -3,
    flags: ["readonly"],
    keys: [keysCounted(1, "RO", "access")],
    since: "6.2.0",
    complexity:
      "O(L + (N-K)log(N)) worst case where L is the total number of elements in all the sets, N is the size of the first set, and K is the size of the result set.",
    syntax: "numkeys key... [WITHSCORES]",
    summary: "Returns the members of the first sorted set that are in none of the others.",
    run: engine.zdiff,
  },
  {
    name: "zdiffstore",
    arity: -4,
    flags: ["write", "denyoom"],
    keys: [keyAt(1, "OW", "update"), keysCounted(2, "RO", "access")],
    since: "6.2.0",
    complexity:
      "O(L + (N-K)log(N)) worst case where L is the total number of elements in all the sets, N is the size of the first set, and K is the size of the result set.",
    syntax: "destination:key numkeys key...",
    summary: "Stores the members of the first sorted set that are in none of the others.",
    run: engine.zdiffstore,
  },
  {
    name: "zincrby",
    arity: 4,
    flags: ["write", "denyoom", "fast"],
    keys: [keyAt(1, "RW", "access", "update")],
    since: "1.2.0",
    complexity: "O(log(N)) where N is the number of elements in the sorted set.",
    syntax: "key increment:integer member",
    summary: "Adds a number to a member's score, treating a missing member as 0.",
    repliesFirst: true,
    run: engine.zincrby,
  },
  {
    name: "zinter",
    arity: -3,
    flags: ["readonly"],
    keys: [keysCounted(1, "RO", "access")],
    since: "6.2.0",
    complexity:
      "O(N*K)+O(M*log(M)) worst case with N being the smallest input sorted set, K being the number of input sorted sets and M being the number of elements in the resulting sorted set.",
    syntax:
      "numkeys key... [WEIGHTS weight:integer...] [AGGREGATE aggregate(SUM | MIN | MAX | COUNT ^8.8.0)] [WITHSCORES]",
    history: [COUNT_AGGREGATE],
    summary: "Returns the intersection of sorted sets, with aggregated scores.",
    run: engine.zinter,
  },
  {
    name: "zintercard",
    arity: -3,
    flags: ["readonly"],
    keys: [keysCounted(1, "RO", "access")],
    since: "7.0.0",
    complexity:
      "O(N*K) worst case with N being the smallest input sorted set, K being the number of input sorted sets.",
    syntax: "numkeys key... [LIMIT limit:integer]",
    summary: "Counts the members in the intersection of sorted sets.",
    run: engine.zintercard,
  },
  {
    name: "zinterstore",
    arity: -4,
    flags: ["write", "denyoom"],
    keys: [keyAt(1, "OW", "update"), keysCounted(2, "RO", "access")],
    since: "2.0.0",
    complexity:
      "O(N*K)+O(M*log(M)) worst case with N being the smallest input sorted set, K being the number of input sorted sets and M being the number of elements in the resulting sorted set.",
    syntax:
      "destination:key numkeys key... [WEIGHTS weight:integer...] [AGGREGATE aggregate(SUM | MIN | MAX | COUNT ^8.8.0)]",
    history: [COUNT_AGGREGATE],
    summary: "Stores the intersection of sorted sets, with aggregated scores.",
    run: engine.zinterstore,
  },
  {
    name: "zlexcount",
    arity: 4,
    flags: ["readonly", "fast"],
    keys: [keyAt(1, "RO", "access")],
    since: "2.8.9",
    complexity: "O(log(N)) with N being the number of elements in the sorted set.",
    syntax: "key min max",
    summary: "Counts the members in a lexicographic range.",
    run: engine.zlexcount,
  },
  {
    name: "zmpop",
    arity: -4,
    flags: ["write"],
    keys: [keysCounted(1, "RW", "access", "delete")],
    since: "7.0.0",
    complexity:
      "O(K) + O(M*log(N)) where K is the number of provided keys, N being the number of elements in the sorted set, and M being the number of elements popped.",
    syntax: "numkeys key... where(MIN | MAX) [COUNT count]",
    summary: "Pops the lowest- or highest-scoring members of the first non-empty sorted set.",
    run: engine.zmpop,
  },
  {
    name: "zmscore",
    arity: -3,
    flags: ["readonly", "fast"],
    keys: [keyAt(1, "RO", "access")],
    since: "6.2.0",
    complexity: "O(N) where N is the number of members being requested.",
    syntax: "key member...",
    summary: "Returns the scores of several members.",
    run: engine.zmscore,
  },
  {
    name: "zpopmax",
    arity: -2,
    flags: ["write", "fast"],
    keys: [keyAt(1, "RW", "access", "delete")],
    since: "5.0.0",
    complexity:
      "O(log(N)*M) with N being the number of elements in the sorted set, and M being the number of elements popped.",
    syntax: "key [count]",
    summary: "Removes and returns the members with the highest scores.",
    run: engine.zpopmax,
  },
  {
    name: "zpopmin",
    arity: -2,
    flags: ["write", "fast"],
    keys: [keyAt(1, "RW", "access", "delete")],
    since: "5.0.0",
    complexity:
      "O(log(N)*M) with N being the number of elements in the sorted set, and M being the number of elements popped.",
    syntax: "key [count]",
    summary: "Removes and returns the members with the lowest scores.",
    run: engine.zpopmin,
  },
  {
    name: "zrandmember",
    arity: -2,
    flags: ["readonly"],
    keys: [keyAt(1, "RO", "access")],
    since: "6.2.0",
    complexity: "O(N) where N is the number of elements returned",
    syntax: "key [options(count [WITHSCORES])]",
    tips: ["nondeterministic_output"],
    summary: "Returns random members of a sorted set.",
    run: engine.zrandmember,
  },
  {
    name: "zrange",
    arity: -4,
    flags: ["readonly"],
    keys: [keyAt(1, "RO", "access")],
    since: "1.2.0",
    complexity:
      "O(log(N)+M) with N being the number of elements in the sorted set and M the number of elements returned.",
    syntax:
      "key start stop [sortby(BYSCORE | BYLEX) ^6.2.0] [REV ^6.2.0] [LIMIT offset_count(offset count) ^6.2.0] [WITHSCORES]",
    history: [["6.2.0", "Added the `REV`, `BYSCORE`, `BYLEX` and `LIMIT` options."]],
    summary: "Returns the members in a rank, score or lexicographic range, in either direction.",
    run: engine.zrange,
  },
  {
    name: "zrangebylex",
    arity: -4,
    flags: ["readonly"],
    keys: [keyAt(1, "RO", "access")],
    since: "2.8.9",
    complexity:
      "O(log(N)+M) with N being the number of elements in the sorted set and M the number of elements being returned. If M is constant (e.g. always asking for the first 10 elements with LIMIT), you can consider it O(log(N)).",
    syntax: "key min max [LIMIT offset_count(offset count)]",
    deprecated: { since: "6.2.0", replacedBy: "`ZRANGE` with the `BYLEX` argument" },
    summary: "Returns the members in a lexicographic range.",
    run: engine.zrangebylex,
  },
  {
    name: "zrangebyscore",
    arity: -4,
    flags: ["readonly"],
    keys: [keyAt(1, "RO", "access")],
    since: "1.0.5",
    complexity:
      "O(log(N)+M) with N being the number of elements in the sorted set and M the number of elements being returned. If M is constant (e.g. always asking for the first 10 elements with LIMIT), you can consider it O(log(N)).",
    syntax: "key min:double max:double [WITHSCORES ^2.0.0] [LIMIT offset_count(offset count)]",
    history: [["2.0.0", "Added the `WITHSCORES` modifier."]],
    deprecated: { since: "6.2.0", replacedBy: "`ZRANGE` with the `BYSCORE` argument" },
    summary: "Returns the members in a score range.",
    run: engine.zrangebyscore,
  },
  {
    name: "zrangestore",
    arity: -5,
    flags: ["write", "denyoom"],
    keys: [keyAt(1, "OW", "update"), keyAt(2, "RO", "access")],
    since: "6.2.0",
    complexity:
      "O(log(N)+M) with N being the number of elements in the sorted set and M the number of elements stored into the destination key.",
    syntax: "dst:key src:key min max [sortby(BYSCORE | BYLEX)] [REV] [LIMIT offset_count(offset count)]",
    summary: "Stores a range of a sorted set under another key.",
    run: engine.zrangestore,
  },
  {
    name: "zrank",
    arity: -3,
    flags: ["readonly", "fast"],
    keys: [keyAt(1, "RO", "access")],
    since: "2.0.0",
    complexity: "O(log(N))",
    syntax: "key member [WITHSCORE ^7.2.0]",
    history: [WITH_SCORE],
    summary: "Returns a member's rank, counted from the lowest score.",
    run: engine.zrank,
  },
  {
    name: "zrem",
    arity: -3,
    flags: ["write", "fast"],
    keys: [keyAt(1, "RW", "delete")],
    since: "1.2.0",
    complexity:
      "O(M*log(N)) with N being the number of elements in the sorted set and M the number of elements to be removed.",
    syntax: "key member...",
    history: [["2.4.0", "Accepts multiple elements."]],
    summary: "Removes members from a sorted set, and deletes the key if the set becomes empty.",
    run: engine.zrem,
  },
  {
    name: "zremrangebylex",
    arity: 4,
    flags: ["write"],
    keys: [keyAt(1, "RW", "delete")],
    since: "2.8.9",
    complexity:
      "O(log(N)+M) with N being the number of elements in the sorted set and M the number of elements removed by the operation.",
    syntax: "key min max",
    summary: "Removes the members in a lexicographic range.",
    run: engine.zremrangebylex,
  },
  {
    name: "zremrangebyrank",
    arity: 4,
    flags: ["write"],
    keys: [keyAt(1, "RW", "delete")],
    since: "2.0.0",
    complexity:
      "O(log(N)+M) with N being the number of elements in the sorted set and M the number of elements removed by the operation.",
    syntax: "key start:integer stop:integer",
    summary: "Removes the members in a rank range.",
    run: engine.zremrangebyrank,
  },
  {
    name: "zremrangebyscore",
    arity: 4,
    flags: ["write"],
    keys: [keyAt(1, "RW", "delete")],
    since: "1.2.0",
    complexity:
      "O(log(N)+M) with N being the number of elements in the sorted set and M the number of elements removed by the operation.",
    syntax: "key min:double max:double",
    summary: "Removes the members in a score range.",
    run: engine.zremrangebyscore,
  },
  {
    name: "zrevrange",
    arity: -4,
    flags: ["readonly"],
    keys: [keyAt(1, "RO", "access")],
    since: "1.2.0",
    complexity:
      "O(log(N)+M) with N being the number of elements in the sorted set and M the number of elements returned.",
    syntax: "key start:integer stop:integer [WITHSCORES]",
    deprecated: { since: "6.2.0", replacedBy: "`ZRANGE` with the `REV` argument" },
    summary: "Returns the members in a rank range, highest score first.",
    run: engine.zrevrange,
  },
  {
    name: "zrevrangebylex",
    arity: -4,
    flags: ["readonly"],
    keys: [keyAt(1, "RO", "access")],
    since: "2.8.9",
    complexity:
      "O(log(N)+M) with N being the number of elements in the sorted set and M the number of elements being returned. If M is constant (e.g. always asking for the first 10 elements with LIMIT), you can consider it O(log(N)).",
    syntax: "key max min [LIMIT offset_count(offset count)]",
    deprecated: { since: "6.2.0", replacedBy: "`ZRANGE` with the `REV` and `BYLEX` arguments" },
    summary: "Returns the members in a lexicographic range, in descending order.",
    run: engine.zrevrangebylex,
  },
  {
    name: "zrevrangebyscore",
    arity: -4,
    flags: ["readonly"],
    keys: [keyAt(1, "RO", "access")],
    since: "2.2.0",
    complexity:
      "O(log(N)+M) with N being the number of elements in the sorted set and M the number of elements being returned. If M is constant (e.g. always asking for the first 10 elements with LIMIT), you can consider it O(log(N)).",
    syntax: "key max:double min:double [WITHSCORES] [LIMIT offset_count(offset count)]",
    history: [["2.1.6", "`min` and `max` can be exclusive."]],
    deprecated: { since: "6.2.0", replacedBy: "`ZRANGE` with the `REV` and `BYSCORE` arguments" },
    summary: "Returns the members in a score range, highest score first.",
    run: engine.zrevrangebyscore,
  },
  {
    name: "zrevrank",
    arity: -3,
    flags: ["readonly", "fast"],
    keys: [keyAt(1, "RO", "access")],
    since: "2.0.0",
    complexity: "O(log(N))",
    syntax: "key member [WITHSCORE ^7.2.0]",
    history: [WITH_SCORE],
    summary: "Returns a member's rank, counted from the highest score.",
    run: engine.zrevrank,
  },
  {
    name: "zscan",
    arity: -3,
    flags: ["readonly"],
    keys: [keyAt(1, "RO", "access")],
    since: "2.8.0",
    complexity:
      "O(1) for every call. O(N) for a complete iteration, including enough command calls for the cursor to return back to 0. N is the number of elements inside the collection..",
    syntax: "key cursor [MATCH pattern] [COUNT count] [NOSCORES ^8.0.0]",
    history: [["8.0.0", "Added the `NOSCORES` option."]],
    tips: ["nondeterministic_output"],
    summary: "Iterates over the members and scores of a sorted set with a cursor.",
    run: engine.zscan,
  },
  {
    name: "zscore",
    arity: 3,
    flags: ["readonly", "fast"],
    keys: [keyAt(1, "RO", "access")],
    since: "1.2.0",
    complexity: "O(1)",
    syntax: "key member",
    summary: "Returns a member's score.",
    run: engine.zscore,
  },
  {
    name: "zunion",
    arity: -3,
    flags: ["readonly"],
    keys: [keysCounted(1, "RO", "access")],
    since: "6.2.0",
    complexity:
      "O(N)+O(M*log(M)) with N being the sum of the sizes of the input sorted sets, and M being the number of elements in the resulting sorted set.",
    syntax:
      "numkeys key... [WEIGHTS weight:integer...] [AGGREGATE aggregate(SUM | MIN | MAX | COUNT ^8.8.0)] [WITHSCORES]",
    history: [COUNT_AGGREGATE],
    summary: "Returns the union of sorted sets, with aggregated scores.",
    run: engine.zunion,
  },
  {
    name: "zunionstore",
    arity: -4,
    flags: ["write", "denyoom"],
    keys: [keyAt(1, "OW", "update"), keysCounted(2, "RO", "access")],
    since: "2.0.0",
    complexity:
      "O(N)+O(M log(M)) with N being the sum of the sizes of the input sorted sets, and M being the number of elements in the resulting sorted set.",
    syntax:
      "destination:key numkeys key... [WEIGHTS weight:integer...] [AGGREGATE aggregate(SUM | MIN | MAX | COUNT ^8.8.0)]",
    history: [COUNT_AGGREGATE],
    summary: "Stores the union of sorted sets, with aggregated scores.",
    run: engine.zunionstore,
  },
]);

/**
 * ZPOPMIN and ZPOPMAX reply with a 4-byte array header (`*2\r\n`) followed by two values: the member and its
 * score.
 */
const bzpopmin = blockingPopHandler(TYPE_ZSET, "ZPOPMIN", { command: engine.zpopmin, parts: 2, head: 4 });

const bzpopmax = blockingPopHandler(TYPE_ZSET, "ZPOPMAX", { command: engine.zpopmax, parts: 2, head: 4 });

const FRACTION = ["6.0.0", "`timeout` is interpreted as a double instead of an integer."] as const;

export const blockingSortedSets = family("sorted-set", [
  {
    name: "bzmpop",
    arity: -5,
    flags: ["write", "blocking"],
    keys: [keysCounted(2, "RW", "access", "delete")],
    since: "7.0.0",
    complexity:
      "O(K) + O(M*log(N)) where K is the number of provided keys, N being the number of elements in the sorted set, and M being the number of elements popped.",
    syntax: "timeout:double numkeys key... where(MIN | MAX) [COUNT count]",
    summary:
      "Pops the lowest- or highest-scoring members of the first non-empty sorted set, blocking while all are empty.",
    run: blockingMultiPopHandler(TYPE_ZSET, ["ZMPOP", engine.zmpop], ["MIN", "MAX"]),
  },
  {
    name: "bzpopmax",
    arity: -3,
    flags: ["write", "noscript", "blocking", "fast"],
    keys: [keysFrom(1, -2, 1, "RW", "access", "delete")],
    since: "5.0.0",
    complexity: "O(log(N)) with N being the number of elements in the sorted set.",
    syntax: "key... timeout:double",
    history: [FRACTION],
    summary:
      "Pops the highest-scoring member of the first non-empty sorted set, blocking while all are empty.",
    run: bzpopmax,
  },
  {
    name: "bzpopmin",
    arity: -3,
    flags: ["write", "noscript", "blocking", "fast"],
    keys: [keysFrom(1, -2, 1, "RW", "access", "delete")],
    since: "5.0.0",
    complexity: "O(log(N)) with N being the number of elements in the sorted set.",
    syntax: "key... timeout:double",
    history: [FRACTION],
    summary:
      "Pops the lowest-scoring member of the first non-empty sorted set, blocking while all are empty.",
    run: bzpopmin,
  },
]);
