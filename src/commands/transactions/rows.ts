// Command table entries for the transaction commands: MULTI, EXEC, DISCARD, WATCH and UNWATCH.
import { family, keysFrom } from "../family.ts";
import { discard, execWithoutMulti, multi, unwatch, watch } from "./transactions.ts";

export const transactionsFamily = family("transactions", [
  {
    name: "discard",
    arity: 1,
    flags: ["noscript", "loading", "stale", "fast", "allow_busy"],
    since: "2.0.0",
    complexity: "O(N) for a transaction of N commands.",
    summary: "Cancels the transaction and drops its queued commands.",
    duringMulti: "ends",
    run: discard,
  },
  {
    name: "exec",
    arity: 1,
    flags: ["noscript", "loading", "stale", "skip_slowlog"],
    since: "1.2.0",
    complexity: "The queued commands determine the cost.",
    summary: "Runs the queued commands of the transaction atomically.",
    duringMulti: "executes",
    allowedInReplicationStream: true,
    run: execWithoutMulti,
  },
  {
    name: "multi",
    arity: 1,
    flags: ["noscript", "loading", "stale", "fast", "allow_busy"],
    since: "1.2.0",
    complexity: "O(1)",
    summary: "Starts a transaction, which queues commands until EXEC.",
    duringMulti: "refused",
    allowedInReplicationStream: true,
    run: multi,
  },
  {
    name: "unwatch",
    arity: 1,
    flags: ["noscript", "loading", "stale", "fast", "allow_busy"],
    since: "2.2.0",
    complexity: "O(1)",
    summary: "Stops watching all keys.",
    run: unwatch,
  },
  {
    name: "watch",
    arity: -2,
    flags: ["noscript", "loading", "stale", "fast", "allow_busy"],
    keys: [keysFrom(1, -1, 1, "RO")],
    since: "2.2.0",
    complexity: "O(1) per key.",
    syntax: "key...",
    summary: "Makes the next EXEC fail if any of these keys changes first.",
    duringMulti: "refused",
    run: watch,
  },
]);
