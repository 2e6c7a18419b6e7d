// Command table entries for the stream commands. They run in the engine (the WebAssembly module), except for
// the blocking part of XREAD and XREADGROUP.
import { engine } from "../../engine/exports.ts";
import type { Reply } from "../../resp/reply.ts";
import { family, keyAt, keysAfter, noted } from "../family.ts";
import { behindStreams } from "../getkeys.ts";
import { type HelpLine, writeHelp } from "../help.ts";
import type { Context } from "../context.ts";
import type { Args } from "../../engine/args.ts";
import { xread, xreadgroup } from "./blocking.ts";

const RANGES = ["6.2.0", "Added exclusive ranges."] as const;
const MINID = ["6.2.0", "Added the `MINID` trimming strategy and the `LIMIT` option."] as const;

const infoLines: readonly HelpLine[] = [
  ["CONSUMERS <key> <group>", "The consumers of a group and how much is pending for each."],
  ["GROUPS <key>", "The consumer groups of a stream and how far each has read."],
  ["STREAM <key> [FULL [COUNT <count>]]", "How long a stream is, its last ID, its first and its last entry."],
];

const groupLines: readonly HelpLine[] = [
  [
    "CREATE <key> <group> <id|$> [MKSTREAM] [ENTRIESREAD <count>]",
    "Make a group that reads on behind an ID.",
  ],
  ["CREATECONSUMER <key> <group> <consumer>", "Add a consumer to a group."],
  ["DELCONSUMER <key> <group> <consumer>", "Remove a consumer and what is pending for it."],
  ["DESTROY <key> <group>", "Remove a group."],
  ["SETID <key> <group> <id|$> [ENTRIESREAD <count>]", "Have a group read on behind another ID."],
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
    summary: "Says that a consumer group is done with entries it was given.",
    run: engine.xack,
  },
  {
    name: "xadd",
    arity: -5,
    flags: ["write", "denyoom", "fast"],
    keys: [
      noted(keyAt(1, "RW", "update"), "UPDATE instead of INSERT because of the optional trimming feature"),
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
    summary: "Adds an entry to the end of a stream; makes the key when there is none.",
    answersFirst: true,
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
    summary: "Gives a consumer what has been pending for others for long, some entries at a time.",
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
    summary: "Gives a consumer entries that are pending for others.",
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
    summary: "Takes entries out of a stream.",
    run: engine.xdel,
  },
  {
    name: "xgroup",
    arity: -2,
    flags: [],
    since: "5.0.0",
    complexity: "Depends on subcommand.",
    summary: "Makes and changes consumer groups.",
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
        summary: "Makes a consumer group that reads a stream from an ID on.",
        answersFirst: true,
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
        summary: "Removes a consumer from a group, with all that is pending for it.",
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
        summary: "Removes a consumer group.",
        answersFirst: true,
        run: engine.xgroupdestroy,
      },
      {
        name: "help",
        arity: 2,
        flags: ["loading", "stale"],
        since: "5.0.0",
        complexity: "O(1)",
        summary: "Lists the subcommands.",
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
        summary: "Sets the ID that a group reads on behind.",
        answersFirst: true,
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
    summary: "Tells what streams are made of.",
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
        summary: "Lists the subcommands.",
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
        summary: "Tells what a stream is made of.",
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
    summary: "Tells how many entries a stream has.",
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
    summary: "Tells what a consumer group was given and is not done with.",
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
    summary: "Reads the entries of a stream between two IDs, the oldest first.",
    run: engine.xrange,
  },
  {
    name: "xread",
    arity: -4,
    flags: ["readonly", "blocking"],
    keys: [keysAfter("STREAMS", 1, [-1, 1, 2], "RO", "access")],
    findKeys: behindStreams,
    since: "5.0.0",
    complexity:
      "For each stream mentioned: O(N) with N being the number of elements being returned, it means that XREAD-ing with a fixed COUNT is O(1). Note that when the BLOCK option is used, XADD will pay O(M) time in order to serve the M clients blocked on the stream getting new data.",
    syntax: "[COUNT count] [BLOCK milliseconds] STREAMS streams(key... id...)",
    summary: "Reads the entries of several streams that come behind an ID, once there are any.",
    run: engine.xread,
    waits: xread,
  },
  {
    name: "xreadgroup",
    arity: -7,
    flags: ["write", "blocking"],
    keys: [keysAfter("STREAMS", 4, [-1, 1, 2], "RO", "access")],
    findKeys: behindStreams,
    since: "5.0.0",
    complexity:
      "For each stream mentioned: O(M) with M being the number of elements returned. If M is constant (e.g. always asking for the first 10 elements with COUNT), you can consider it O(1). On the other side when XREADGROUP blocks, XADD will pay the O(N) time in order to serve the N clients blocked on the stream getting new data.",
    syntax:
      "GROUP group_consumer(group consumer) [COUNT count] [BLOCK milliseconds] [NOACK] STREAMS streams(key... id...)",
    summary: "Gives a consumer entries that nobody else of its group was given, once there are any.",
    run: engine.xreadgroup,
    waits: xreadgroup,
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
    summary: "Reads the entries of a stream between two IDs, the newest first.",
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
    summary: "Sets the ID that new entries of a stream come behind.",
    answersFirst: true,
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
    summary: "Takes the oldest entries out of a stream, down to a length or an ID.",
    run: engine.xtrim,
  },
]);
