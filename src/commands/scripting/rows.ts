// Command table entries for Lua scripting: EVAL, its variants and the SCRIPT subcommands.
import { type Command, family, keysCounted, withNotes } from "../family.ts";
import {
  debug,
  evaluate,
  evaluateDigest,
  evaluateDigestReadOnly,
  evaluateReadOnly,
  exists,
  flush,
  help,
  kill,
  load,
  show,
} from "./scripting.ts";

const RUNS = ["noscript", "stale", "skip_monitor", "no_mandatory_keys", "may_replicate"] as const;
const COMPLEXITY = "The script's code determines the cost.";
const anyUse = keysCounted(2, "RW", "access", "update");
const reads = keysCounted(2, "RO", "access");
/** The key spec notes of the commands that run a script or a function. */
export const ANY_USE_NOTE = "The code may do anything with its keys, so they count as read and written.";
export const READ_ONLY_NOTE = "The code may read any of its keys, so they all count as read.";

/**
 * Fields shared by the EVAL variants. The declared keys are checked before the script starts. Each command
 * that the script calls is then routed and checked like a separate request.
 */
const common = { arity: -3, complexity: COMPLEXITY } as const satisfies Partial<Command>;

export const scriptFamily = family("scripting", [
  {
    ...common,
    name: "eval",
    flags: RUNS,
    keys: [withNotes(anyUse, ANY_USE_NOTE)],
    since: "2.6.0",
    summary: "Runs a Lua script.",
    syntax: "script numkeys [key...] [arg...]",
    runs: "script",
    run: evaluate,
  },
  {
    ...common,
    name: "eval_ro",
    flags: [...RUNS.filter((flag) => flag !== "may_replicate"), "readonly"],
    keys: [withNotes(reads, READ_ONLY_NOTE)],
    since: "7.0.0",
    summary: "Runs a read-only Lua script.",
    syntax: "script numkeys [key...] [arg...]",
    runs: "script",
    run: evaluateReadOnly,
  },
  {
    ...common,
    name: "evalsha",
    flags: RUNS,
    keys: [anyUse],
    since: "2.6.0",
    summary: "Runs a cached Lua script by its SHA-1 digest.",
    syntax: "sha1 numkeys [key...] [arg...]",
    runs: "digest",
    run: evaluateDigest,
  },
  {
    ...common,
    name: "evalsha_ro",
    flags: [...RUNS.filter((flag) => flag !== "may_replicate"), "readonly"],
    keys: [reads],
    since: "7.0.0",
    summary: "Runs a cached read-only Lua script by its SHA-1 digest.",
    syntax: "sha1 numkeys [key...] [arg...]",
    runs: "digest",
    run: evaluateDigestReadOnly,
  },
  {
    name: "script",
    arity: -2,
    flags: [],
    since: "2.6.0",
    complexity: "Each subcommand has its own complexity.",
    summary: "Groups the subcommands that manage Lua scripts.",
    subcommands: [
      {
        name: "debug",
        arity: 3,
        flags: ["noscript"],
        since: "3.2.0",
        complexity: "O(1)",
        summary: "Sets the script debugging mode (only NO is supported).",
        syntax: "mode(YES | SYNC | NO)",
        usesConnectionState: true,
        run: debug,
      },
      {
        name: "exists",
        pinnedOwnerAnswers: true,
        arity: -3,
        flags: ["noscript"],
        since: "2.6.0",
        complexity: "O(N) for N digests in the request.",
        summary: "Checks which of the given scripts are in the script cache.",
        syntax: "sha1...",
        tips: ["request_policy:all_shards", "response_policy:agg_logical_and"],
        run: exists,
      },
      {
        name: "flush",
        arity: -2,
        flags: ["noscript"],
        since: "2.6.0",
        complexity: "O(N) for N cached scripts.",
        summary: "Empties the script cache.",
        syntax: "[flush-type(ASYNC | SYNC) ^6.2.0]",
        history: [["6.2.0", "`ASYNC` and `SYNC` request a non-blocking or a blocking flush."]],
        tips: ["request_policy:all_nodes", "response_policy:all_succeeded"],
        allowedInReplicationStream: true, // a Redis 6 master propagates SCRIPT FLUSH
        run: flush,
      },
      {
        name: "help",
        arity: 2,
        flags: ["loading", "stale"],
        since: "5.0.0",
        complexity: "O(1)",
        summary: "Lists the subcommands of SCRIPT.",
        run: help,
      },
      {
        name: "kill",
        arity: 2,
        flags: ["noscript", "allow_busy"],
        since: "2.6.0",
        complexity: "O(1)",
        summary: "Stops the running script, unless it has written data.",
        tips: ["request_policy:all_shards", "response_policy:one_succeeded"],
        run: kill,
      },
      {
        name: "load",
        arity: 3,
        flags: ["noscript", "stale"],
        since: "2.6.0",
        complexity: "O(N) for a script of N bytes.",
        summary: "Compiles a Lua script and adds it to the script cache.",
        syntax: "script",
        tips: ["request_policy:all_nodes", "response_policy:all_succeeded"],
        allowedInReplicationStream: true, // a Redis 6 master propagates SCRIPT LOAD
        run: load,
      },
      {
        name: "show",
        pinnedOwnerAnswers: true,
        arity: 3,
        flags: ["noscript", "stale"],
        since: "8.0.0",
        complexity: "O(1).",
        syntax: "sha1",
        summary: "Returns the source code of a cached script.",
        run: show,
      },
    ],
  },
]);
