// Handlers for SLOWLOG and for Valkey's COMMANDLOG, whose `slow` log is the slow log.
import type { Args } from "../../engine/args.ts";
import { ReplyError, SLOWLOG_COUNT, subcommandSyntaxError } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { COMMAND_LOG_TYPES, type CommandLogEntries, type CommandLogEntry } from "../administration.ts";
import type { Context } from "../context.ts";
import { writeHelp } from "../help.ts";

const DEFAULT_COUNT = 10;

/** Returns the log that an argument names. SLOWLOG has no such argument. */
function logAt({ server }: Context, args: Args, index: number): CommandLogEntries {
  const type =
    index >= args.count ? "slow" : COMMAND_LOG_TYPES.find((name) => args.is(index, name.toUpperCase()));
  if (type === undefined)
    throw new ReplyError(`ERR type should be one of the following: ${COMMAND_LOG_TYPES.join(", ")}`);
  return server.admin.commandLogs[type];
}

export function slowlogGet(ctx: Context, args: Args, reply: Reply): void {
  if (args.count > 3) throw subcommandSyntaxError("SLOWLOG", args.latin1(1));
  get(ctx, args, reply);
}

export function get(ctx: Context, args: Args, reply: Reply): void {
  const count = args.count > 2 ? args.integer(2) : DEFAULT_COUNT;
  if (count === undefined || count < -1) throw SLOWLOG_COUNT;
  const entries = logAt(ctx, args, 3).newest(count < 0 ? Infinity : Number(count));
  reply.array(entries.length);
  for (const entry of entries) writeEntry(entry, reply);
}

function writeEntry(entry: CommandLogEntry, reply: Reply): void {
  reply.array(6);
  reply.integer(entry.id);
  reply.integer(entry.atSeconds);
  reply.integer(entry.value);
  reply.array(entry.args.length);
  for (const arg of entry.args) reply.bulk(arg);
  reply.bulk(entry.address);
  reply.bulk(entry.clientName);
}

export function length(ctx: Context, args: Args, reply: Reply): void {
  reply.integer(logAt(ctx, args, 2).length);
}

export function reset(ctx: Context, args: Args, reply: Reply): void {
  logAt(ctx, args, 2).reset();
  reply.ok();
}

export function help(_ctx: Context, _args: Args, reply: Reply): void {
  const lines = [
    [
      "GET <count> <type>",
      "Show the newest entries of the log SLOW, LARGE-REQUEST or LARGE-REPLY. Use -1 for all.",
    ],
    ["LEN <type>", "Count the entries in a log."],
    ["RESET <type>", "Delete all entries from a log."],
  ] as const;
  writeHelp("COMMANDLOG", lines, reply);
}

export function slowlogHelp(_ctx: Context, _args: Args, reply: Reply): void {
  const lines = [
    ["GET [<count>]", "Show the <count> newest entries. Default: 10. Use -1 for all."],
    ["LEN", "Count the entries in the slow log."],
    ["RESET", "Delete all entries from the slow log."],
  ] as const;
  writeHelp("SLOWLOG", lines, reply);
}
