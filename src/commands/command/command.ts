// Handlers for COMMAND and its subcommands, which describe the entries of the command table.
import { lowerAscii } from "../../base/ascii.ts";
import { Glob } from "../../base/glob.ts";
import type { Args } from "../../engine/args.ts";
import {
  COMMAND_WITHOUT_KEYS,
  INVALID_ARGUMENTS,
  INVALID_ARGUMENT_COUNT,
  INVALID_COMMAND,
  SYNTAX,
} from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { categoriesOf } from "../categories.ts";
import type { Context } from "../context.ts";
import { flagBit } from "../flags.ts";
import { findKeysBySpecs } from "../getkeys.ts";
import { KeyPositions, WordsFrom } from "../key-finders.ts";
import { writeHelp } from "../help.ts";
import { aclCategories } from "../row.ts";
import { moduleOf } from "../server/built-in-modules.ts";
import { UNKNOWN, type CommandTable, type Row } from "../table.ts";
import { writeDocsByName, writeInfo, writeKeyFlags } from "./docs.ts";

export function all(ctx: Context, _args: Args, reply: Reply): void {
  const { commands } = ctx.server.table;
  reply.array(commands.length);
  for (const row of commands) writeInfo(row, reply);
}

export function count(ctx: Context, _args: Args, reply: Reply): void {
  reply.integer(ctx.server.table.commands.length);
}

export function info(ctx: Context, args: Args, reply: Reply): void {
  if (args.count === 2) return all(ctx, args, reply);
  reply.array(args.count - 2);
  for (let i = 2; i < args.count; i++) {
    const row = ctx.server.table.named(args.text(i));
    if (row === undefined) reply.null();
    else writeInfo(row, reply);
  }
}

export function docs(ctx: Context, args: Args, reply: Reply): void {
  const table = ctx.server.table;
  if (args.count === 2) return writeDocsByName(table.commands, reply);
  const rows: Row[] = [];
  for (let i = 2; i < args.count; i++) {
    const row = table.named(args.text(i));
    if (row !== undefined) rows.push(row);
  }
  writeDocsByName(rows, reply);
}

export function list(ctx: Context, args: Args, reply: Reply): void {
  const { table } = ctx.server;
  let listed = table.rows.filter((row) => table.isCallable(row));
  if (args.count > 2) {
    if (args.count !== 5 || !args.is(2, "FILTERBY")) throw SYNTAX;
    listed = listed.filter(filterOf(args));
  }
  reply.array(listed.length);
  for (const row of listed) reply.bulk(row.fullName);
}

function filterOf(args: Args): (row: Row) => boolean {
  if (args.is(3, "MODULE")) {
    const name = args.latin1(4);
    return ({ group }) => moduleOf(group)?.name === name;
  }
  if (args.is(3, "ACLCAT")) {
    const name = lowerAscii(args.text(4));
    const wanted = aclCategories.find((category) => category === name);
    return (row) => wanted !== undefined && categoriesOf(row).includes(wanted);
  }
  if (args.is(3, "PATTERN")) {
    const glob = new Glob(args.bytes(4), { ignoreCase: true });
    const encoder = new TextEncoder();
    return (row) => glob.matches(encoder.encode(row.fullName));
  }
  throw SYNTAX;
}

export function getKeys(ctx: Context, args: Args, reply: Reply): void {
  const found = keysOf(ctx.server.table, args);
  reply.array(found.count);
  for (let n = 0; n < found.count; n++) reply.bulk(args.bytes(2 + found.position(n)));
}

export function getKeysAndFlags(ctx: Context, args: Args, reply: Reply): void {
  const found = keysOf(ctx.server.table, args);
  reply.array(found.count);
  for (let n = 0; n < found.count; n++) {
    reply.array(2);
    reply.bulk(args.bytes(2 + found.position(n)));
    writeKeyFlags(found.flags(n), reply);
  }
}

/**
 * Finds the keys of the command that starts at argument 2. Throws the error reply of COMMAND GETKEYS if that
 * is not possible.
 */
function keysOf(table: CommandTable, args: Args): KeyPositions {
  const inner = new WordsFrom(args, 2);
  const id = table.resolveArgs(args, 2);
  if (id === UNKNOWN) throw INVALID_COMMAND;
  const { keys = [], findKeys: finder } = table.rows[id]!.command;
  if (finder === undefined && keys.every((spec) => spec.flags.includes("not_key"))) {
    throw COMMAND_WITHOUT_KEYS;
  }
  if (!table.acceptsCount(id, inner.count)) {
    throw INVALID_ARGUMENT_COUNT;
  }
  const found = new KeyPositions();
  findKeysBySpecs(table, id, inner, found);
  if (found.count === 0 && (table.flags[id]! & flagBit.no_mandatory_keys) === 0) {
    throw INVALID_ARGUMENTS;
  }
  return found;
}

export function help(_ctx: Context, _args: Args, reply: Reply): void {
  writeHelp(
    "COMMAND",
    [
      ["(no subcommand)", "Show the COMMAND INFO details of every command."],
      ["COUNT", "Count the commands of this server."],
      ["DOCS [<command-name> ...]", "Show the documentation of the named commands. Default: all commands."],
      ["GETKEYS <full-command>", "List the keys of a complete command."],
      ["GETKEYSANDFLAGS <full-command>", "List the keys of a complete command with their access flags."],
      [
        "INFO [<command-name> ...]",
        "Show the arity, flags, key positions and ACL categories of the named commands. Default: all commands.",
      ],
      [
        "LIST [FILTERBY (MODULE|ACLCAT|PATTERN) <value>]",
        "List the names of all commands, or of those that match the filter.",
      ],
    ],
    reply,
  );
}
