// Command table entries for the stream commands. They run in the engine (the WebAssembly module), except for
// the blocking part of XREAD and XREADGROUP.
import { engine } from "../../engine/exports.ts";
import type { Reply } from "../../resp/reply.ts";
import { family, keyAt, keysAfter, withNotes } from "../family.ts";
import { findStreamKeys } from "../getkeys.ts";
import { type HelpLine, writeHelp } from "../help.ts";
import type { Context } from "../context.ts";
import type { Args } from "../../engine/args.ts";
import { xread, xreadgroup } from "./blocking.ts";

const RANGES = ["6.2.0", "Added exclusive ranges."] as const;
const MINID = ["6.2.0", "Added the `MINID` trimming strategy and the `LIMIT` option."] as const;

const infoLines: readonly HelpLine[] = [
  ["CONSUMERS <key> <group>", "List the consumers of a group with their numbers of pending entries."],
  ["GROUPS <key>", "List the consumer groups of a stream with their read positions."],
  ["STREAM <key> [FULL [COUNT <count>]]", "Show a stream's length, last ID, and first and last entries."],
];

const groupLines: readonly HelpLine[] = [
  [
    "CREATE <key> <group> <id|$> [MKSTREAM] [ENTRIESREAD <count>]",
    "Create a consumer group that reads the entries after an ID.",
  ],
  ["CREATECONSUMER <key> <group> <consumer>", "Add a consumer to a group."],
  ["DELCONSUMER <key> <group> <consumer>", "Remove a consumer and its pending entries."],
  ["DESTROY <key> <group>", "Delete a consumer group."],
  ["SETID <key> <group> <id|$> [ENTRIESREAD <count>]", "Set a group's last delivered ID."],
];

const groupHelp = (_ctx: Context, _args: Args, reply: Reply): void => writeHelp("XGROUP", groupLines, reply);

const infoHelp = (_ctx: Context, _args: Args, reply: Reply): void => writeHelp("XINFO", infoLines, reply);

export const streams = family("stream", [
  {
    name: "xack",
    arity: -4,
    flags: ["write", "fast"],
    keys: [keyAt(1, "RW", "update")],
    since: "5.0.0",
    complexity: "O(1) for each message ID processed.",
    syntax: "key group id...",
    summary: "Acknowledges entries, removing them from a consumer group's pending list.",
    run: engine.xack,
  },
  {
    name: "xadd",
    arity: -5,
    flags: ["write", "denyoom", "fast"],
    keys: [
      withNotes(
        keyAt(1, "RW", "update"),
        "UPDATE instead of INSERT because of the optional trimming feature",
      ),
    ],
    since: "5.0.0",
    complexity:
      "O(1) when adding a new entry, O(N) when trimming where N being the number of entries evicted.",
    syntax:
      'key [NOMKSTREAM ^6.2.0] [trim(strategy(MAXLEN | MINID ^6.2.0) [operator(equal="=" | approximately="~")] threshold [LIMIT count ^6.2.0])] id_or_auto(auto_id="*" | id) field_value(field value)...',
    tips: ["nondeterministic_output"],
    history: [
      ["6.2.0", "Added the `NOMKSTREAM` option, `MINID` trimming strategy and the `LIMIT` option."],
      ["7.0.0", "Added support for the `<ms>-*` explicit ID form."],
    ],
    summary: "Appends an entry to a stream, creating the stream if needed.",
    repliesFirst: true,
    run: engine.xadd,
  },
  {
    name: "xautoclaim",
    arity: -6,
    flags: ["write", "fast"],
    keys: [keyAt(1, "RW", "delete")],
    since: "6.2.0",
    complexity: "O(1) if COUNT is small.",
    syntax: "key group consumer min-idle-time start [COUNT count] [JUSTID]",
    tips: ["nondeterministic_output"],
    history: [
      [
        "7.0.0",
        "Added an element to the reply array, containing deleted entries the command cleared from the PEL",
      ],
    ],
    summary: "Scans for idle pending entries and transfers them to a consumer.",
    run: engine.xautoclaim,
  },
  {
    name: "xclaim",
    arity: -6,
    flags: ["write", "fast"],
    keys: [keyAt(1, "RW", "update")],
    since: "5.0.0",
    complexity: "O(log N) with N being the number of messages in the PEL of the consumer group.",
    syntax:
      "key group consumer min-idle-time id... [IDLE ms:integer] [TIME unix-time-milliseconds] [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID id]",
    tips: ["nondeterministic_output"],
    summary: "Transfers the given pending entries to a consumer.",
    run: engine.xclaim,
  },
  {
    name: "xdel",
    arity: -3,
    flags: ["write", "fast"],
    keys: [keyAt(1, "RW", "delete")],
    since: "5.0.0",
    complexity: "O(1) for each single item to delete in the stream, regardless of the stream size.",
    syntax: "key id...",
    summary: "Deletes entries from a stream.",
    run: engine.xdel,
  },
  {
    name: "xgroup",
    arity: -2,
    flags: [],
    since: "5.0.0",
    complexity: "Depends on subcommand.",
    summary: "Groups the subcommands that manage consumer groups.",
    subcommands: [
      {
        name: "create",
        arity: -5,
        flags: ["write", "denyoom"],
        keys: [keyAt(2, "RW", "insert")],
        since: "5.0.0",
        complexity: "O(1)",
        syntax: 'key groupname id(id | new_id="$") [MKSTREAM] [ENTRIESREAD entries_read:integer]',
        history: [["7.0.0", "Added the `entries_read` named argument."]],
        summary: "Creates a consumer group that reads the entries after an ID.",
        repliesFirst: true,
        run: engine.xgroupcreate,
      },
      {
        name: "createconsumer",
        arity: 5,
        flags: ["write", "denyoom"],
        keys: [keyAt(2, "RW", "insert")],
        since: "6.2.0",
        complexity: "O(1)",
        syntax: "key groupname consumername",
        summary: "Adds a consumer to a group.",
        run: engine.xgroupcreateconsumer,
      },
      {
        name: "delconsumer",
        arity: 5,
        flags: ["write"],
        keys: [keyAt(2, "RW", "delete")],
        since: "5.0.0",
        complexity: "O(1)",
        syntax: "key groupname consumername",
        summary: "Removes a consumer and its pending entries from a group.",
        run: engine.xgroupdelconsumer,
      },
      {
        name: "destroy",
        arity: 4,
        flags: ["write"],
        keys: [keyAt(2, "RW", "delete")],
        since: "5.0.0",
        complexity: "O(N) where N is the number of entries in the group's pending entries list (PEL).",
        syntax: "key groupname",
        summary: "Deletes a consumer group.",
        repliesFirst: true,
        run: engine.xgroupdestroy,
      },
      {
        name: "help",
        arity: 2,
        flags: ["loading", "stale"],
        since: "5.0.0",
        complexity: "O(1)",
        summary: "Lists the subcommands of XGROUP.",
        run: groupHelp,
      },
      {
        name: "setid",
        arity: -5,
        flags: ["write"],
        keys: [keyAt(2, "RW", "update")],
        since: "5.0.0",
        complexity: "O(1)",
        syntax: 'key groupname id(id | new_id="$") [ENTRIESREAD entries_read:integer]',
        history: [["7.0.0", "Added the optional `entries_read` argument."]],
        summary: "Sets a consumer group's last delivered ID.",
        repliesFirst: true,
        run: engine.xgroupsetid,
      },
    ],
  },
  {
    name: "xinfo",
    arity: -2,
    flags: [],
    since: "5.0.0",
    complexity: "Depends on subcommand.",
    summary: "Groups the subcommands that inspect streams.",
    subcommands: [
      {
        name: "consumers",
        arity: 4,
        flags: ["readonly"],
        keys: [keyAt(2, "RO", "access")],
        since: "5.0.0",
        complexity: "O(1)",
        syntax: "key groupname",
        tips: ["nondeterministic_output"],
        summary: "Lists the consumers of a group.",
        run: engine.xinfoconsumers,
      },
      {
        name: "groups",
        arity: 3,
        flags: ["readonly"],
        keys: [keyAt(2, "RO", "access")],
        since: "5.0.0",
        complexity: "O(1)",
        syntax: "key",
        history: [["7.0.0", "Added the `entries-read` and `lag` fields"]],
        summary: "Lists the consumer groups of a stream.",
        run: engine.xinfogroups,
      },
      {
        name: "help",
        arity: 2,
        flags: ["loading", "stale"],
        since: "5.0.0",
        complexity: "O(1)",
        summary: "Lists the subcommands of XINFO.",
        run: infoHelp,
      },
      {
        name: "stream",
        arity: -3,
        flags: ["readonly"],
        keys: [keyAt(2, "RO", "access")],
        since: "5.0.0",
        complexity: "O(1)",
        syntax: "key [FULL full([COUNT count])]",
        history: [
          ["6.0.0", "Added the `FULL` modifier."],
          [
            "7.0.0",
            "Added the `max-deleted-entry-id`, `entries-added`, `recorded-first-entry-id`, `entries-read` and `lag` fields",
          ],
        ],
        summary: "Returns a stream's length, IDs and other metadata.",
        run: engine.xinfostream,
      },
    ],
  },
  {
    name: "xlen",
    arity: 2,
    flags: ["readonly", "fast"],
    keys: [keyAt(1, "RO")],
    since: "5.0.0",
    complexity: "O(1)",
    syntax: "key",
    summary: "Counts the entries in a stream.",
    run: engine.xlen,
  },
  {
    name: "xpending",
    arity: -3,
    flags: ["readonly"],
    keys: [keyAt(1, "RO", "access")],
    since: "5.0.0",
    complexity:
      "O(N) with N being the number of elements returned, so asking for a small fixed number of entries per call is O(1). O(M), where M is the total number of entries scanned when used with the IDLE filter. When the command returns just the summary and the list of consumers is small, it runs in O(1) time; otherwise, an additional O(N) time for iterating every consumer.",
    syntax: "key group [filters([IDLE min-idle-time:integer ^6.2.0] start end count [consumer])]",
    tips: ["nondeterministic_output"],
    history: [["6.2.0", "Added the `IDLE` option and exclusive range intervals."]],
    summary: "Returns the entries that were delivered to a consumer group but not acknowledged.",
    run: engine.xpending,
  },
  {
    name: "xrange",
    arity: -4,
    flags: ["readonly"],
    keys: [keyAt(1, "RO", "access")],
    since: "5.0.0",
    complexity:
      "O(N) with N being the number of elements being returned. If N is constant (e.g. always asking for the first 10 elements with COUNT), you can consider it O(1).",
    syntax: "key start end [COUNT count]",
    history: [RANGES],
    summary: "Returns the stream entries between two IDs, oldest first.",
    run: engine.xrange,
  },
  {
    name: "xread",
    arity: -4,
    flags: ["readonly", "blocking"],
    keys: [keysAfter("STREAMS", 1, [-1, 1, 2], "RO", "access")],
    findKeys: findStreamKeys,
    since: "5.0.0",
    complexity:
      "For each stream mentioned: O(N) with N being the number of elements being returned, it means that XREAD-ing with a fixed COUNT is O(1). Note that when the BLOCK option is used, XADD will pay O(M) time in order to serve the M clients blocked on the stream getting new data.",
    syntax: "[COUNT count] [BLOCK milliseconds] STREAMS streams(key... id...)",
    summary:
      "Returns the entries after given IDs from one or more streams, optionally blocking until there are any.",
    run: engine.xread,
    blockingHandler: xread,
  },
  {
    name: "xreadgroup",
    arity: -7,
    flags: ["write", "blocking"],
    keys: [keysAfter("STREAMS", 4, [-1, 1, 2], "RO", "access")],
    findKeys: findStreamKeys,
    since: "5.0.0",
    complexity:
      "For each stream mentioned: O(M) with M being the number of elements returned. If M is constant (e.g. always asking for the first 10 elements with COUNT), you can consider it O(1). On the other side when XREADGROUP blocks, XADD will pay the O(N) time in order to serve the N clients blocked on the stream getting new data.",
    syntax:
      "GROUP group_consumer(group consumer) [COUNT count] [BLOCK milliseconds] [NOACK] STREAMS streams(key... id...)",
    summary:
      "Reads new or pending entries as a member of a consumer group, optionally blocking until there are any.",
    run: engine.xreadgroup,
    blockingHandler: xreadgroup,
  },
  {
    name: "xrevrange",
    arity: -4,
    flags: ["readonly"],
    keys: [keyAt(1, "RO", "access")],
    since: "5.0.0",
    complexity:
      "O(N) with N being the number of elements returned. If N is constant (e.g. always asking for the first 10 elements with COUNT), you can consider it O(1).",
    syntax: "key end start [COUNT count]",
    history: [RANGES],
    summary: "Returns the stream entries between two IDs, newest first.",
    run: engine.xrevrange,
  },
  {
    name: "xsetid",
    arity: -3,
    flags: ["write", "denyoom", "fast"],
    keys: [keyAt(1, "RW", "update")],
    since: "5.0.0",
    complexity: "O(1)",
    syntax:
      "key last-id [ENTRIESADDED entries_added:integer ^7.0.0] [MAXDELETEDID max_deleted_entry_id ^7.0.0]",
    history: [["7.0.0", "Added the `entries_added` and `max_deleted_entry_id` arguments."]],
    summary: "Sets a stream's last generated ID.",
    repliesFirst: true,
    run: engine.xsetid,
  },
  {
    name: "xtrim",
    arity: -4,
    flags: ["write"],
    keys: [keyAt(1, "RW", "delete")],
    since: "5.0.0",
    complexity:
      "O(N), with N being the number of evicted entries. Constant times are very small however, since entries are organized in macro nodes containing multiple entries that can be released with a single deallocation.",
    syntax:
      'key trim(strategy(MAXLEN | MINID ^6.2.0) [operator(equal="=" | approximately="~")] threshold [LIMIT count ^6.2.0])',
    tips: ["nondeterministic_output"],
    history: [MINID],
    summary: "Deletes the oldest entries of a stream, down to a maximum length or a minimum ID.",
    run: engine.xtrim,
  },
]);
