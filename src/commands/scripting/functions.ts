// Handlers for FCALL and the FUNCTION subcommands. They parse the arguments and write the replies. The server
// loads and runs the functions through the `Functions` interface.
import { RDB_VERSION } from "../../../assembly/rdb/format.ts";
import { Glob } from "../../base/glob.ts";
import type { Args } from "../../engine/args.ts";
import { payloadVersion } from "../../rdb/payload.ts";
import {
  BAD_KEY_COUNT,
  FUNCTION_FLUSH_MODE,
  FUNCTION_POLICY,
  NUMKEYS_NEGATIVE,
  NUMKEYS_TOO_MANY,
  NO_FUNCTION,
  NO_FUNCTION_CODE,
  NO_LIBRARY,
  NO_LIBRARY_NAME,
  ReplyError,
  subcommandSyntaxError,
} from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Library } from "../../scripting/functions/library.ts";
import { FLAGS } from "../../scripting/shebang.ts";
import type { Context, RestorePolicy, RunningFunction } from "../context.ts";
import { writeHelp } from "../help.ts";
import { readLibraries, withOldestVersion, writeLibraries } from "./function-payload.ts";

const ENGINE = "LUA";

const POLICIES = ["flush", "append", "replace"] as const satisfies readonly RestorePolicy[];

const runAs =
  (isReadOnly: boolean) =>
  (ctx: Context, args: Args): void => {
    const { functions } = ctx.server;
    const called = functions.catalogue.find(args.latin1(1));
    if (called === undefined) throw NO_FUNCTION;
    const keyCount = args.number(2) ?? args.integer(2);
    if (keyCount === undefined) throw BAD_KEY_COUNT;
    if (keyCount > args.count - 3) throw NUMKEYS_TOO_MANY;
    if (keyCount < 0) throw NUMKEYS_NEGATIVE;
    functions.run(ctx, called, isReadOnly, Number(keyCount));
  };

export const call = runAs(false);
export const callReadOnly = runAs(true);

export function load(ctx: Context, args: Args, reply: Reply): void {
  const last = args.count - 1;
  for (let i = 2; i < last; i++)
    if (!args.is(i, "REPLACE")) throw new ReplyError(`ERR Unknown option given: ${args.latin1(i)}`);
  if (last < 2) throw NO_FUNCTION_CODE;
  // No time limit for commands from the master or the AOF: they have already succeeded once.
  const name = ctx.server.functions.load(args.bytes(last), last > 2, ctx.client.kind !== "master");
  ctx.changed();
  reply.bulk(name);
}

export function remove(ctx: Context, args: Args, reply: Reply): void {
  if (!ctx.server.functions.delete(args.latin1(2))) throw NO_LIBRARY;
  ctx.changed();
  reply.ok();
}

export function flush(ctx: Context, args: Args, reply: Reply): void {
  if (args.count > 3) throw subcommandSyntaxError("FUNCTION", args.latin1(1));
  if (args.count === 3 && !args.is(2, "SYNC") && !args.is(2, "ASYNC")) throw FUNCTION_FLUSH_MODE;
  ctx.server.functions.clear();
  ctx.changed();
  reply.ok();
}

/** FUNCTION DUMP: replies with all libraries in one payload. */
export function dump(ctx: Context, _args: Args, reply: Reply): void {
  const codes = Array.from(ctx.server.functions.catalogue.libraries, ({ code }) => code);
  reply.bulk(writeLibraries(ctx.rdb, codes));
}

export function restore(ctx: Context, args: Args, reply: Reply): void {
  if (args.count > 4) throw subcommandSyntaxError("FUNCTION", args.latin1(1));
  const policy = args.count === 4 ? POLICIES.find((known) => args.is(3, known.toUpperCase())) : "append";
  if (policy === undefined) throw FUNCTION_POLICY;
  const payload = args.bytes(2);
  ctx.server.functions.restore(readLibraries(ctx.rdb, payload), policy, ctx.client.kind !== "master");
  if (payloadVersion(payload) <= RDB_VERSION) ctx.changed();
  else ctx.propagate("FUNCTION", "RESTORE", withOldestVersion(ctx.rdb, payload), policy);
  reply.ok();
}

export function list({ server }: Context, args: Args, reply: Reply): void {
  let pattern: Glob | undefined;
  let hasCode = false;
  for (let i = 2; i < args.count; i++) {
    if (!hasCode && args.is(i, "WITHCODE")) hasCode = true;
    else if (pattern === undefined && args.is(i, "LIBRARYNAME")) {
      if (++i >= args.count) throw NO_LIBRARY_NAME;
      pattern = new Glob(args.bytes(i), { ignoreCase: true });
    } else throw new ReplyError(`ERR Unknown argument ${args.latin1(i)}`);
  }
  const encoder = new TextEncoder();
  const listed = Array.from(server.functions.catalogue.libraries).filter(
    ({ name }) => pattern?.matches(encoder.encode(name)) ?? true,
  );
  reply.array(listed.length);
  for (const library of listed) writeLibrary(library, hasCode, reply);
}

function writeLibrary({ name, functions, code }: Library, hasCode: boolean, reply: Reply): void {
  reply.map(hasCode ? 4 : 3);
  reply.bulk("library_name");
  reply.bulk(name);
  reply.bulk("engine");
  reply.bulk(ENGINE);
  reply.bulk("functions");
  reply.array(functions.size);
  for (const { name: called, description, flags } of functions.values()) {
    reply.map(3);
    reply.bulk("name");
    reply.bulk(called);
    reply.bulk("description");
    if (description === undefined) reply.null();
    else reply.bulk(description);
    reply.bulk("flags");
    reply.set(flags.size);
    for (const flag of FLAGS) if (flags.has(flag)) reply.simple(flag);
  }
  if (!hasCode) return;
  reply.bulk("library_code");
  reply.bulk(code);
}

export function stats({ server }: Context, _args: Args, reply: Reply): void {
  const { catalogue, running } = server.functions;
  reply.map(2);
  reply.bulk("running_script");
  if (running === undefined) reply.null();
  else writeRunning(running, reply);
  reply.bulk("engines");
  reply.map(1);
  reply.bulk(ENGINE);
  reply.map(2);
  reply.bulk("libraries_count");
  reply.integer(catalogue.libraryCount);
  reply.bulk("functions_count");
  reply.integer(catalogue.functionCount);
}

function writeRunning({ name, words, durationMs }: RunningFunction, reply: Reply): void {
  reply.map(3);
  reply.bulk("name");
  reply.bulk(name);
  reply.bulk("command");
  reply.array(words.length);
  for (const word of words) reply.bulk(word);
  reply.bulk("duration_ms");
  reply.integer(durationMs);
}

export function kill({ server }: Context, _args: Args, reply: Reply): void {
  server.functions.kill();
  reply.ok();
}

export function help(_ctx: Context, _args: Args, reply: Reply): void {
  const lines = [
    ["DELETE <library-name>", "Delete a library with its functions."],
    ["DUMP", "Serialize all libraries in the format that FUNCTION RESTORE accepts."],
    ["FLUSH [ASYNC|SYNC]", "Delete all libraries."],
    ["KILL", "Stop the running function, unless it has written data."],
    ["LIST [LIBRARYNAME <pattern>] [WITHCODE]", "List libraries and their functions."],
    ["LOAD [REPLACE] <code>", "Load a library. REPLACE overwrites a library with the same name."],
    [
      "RESTORE <payload> [FLUSH|APPEND|REPLACE]",
      "Load the libraries from a DUMP payload. FLUSH deletes all libraries first, APPEND (default) fails on a name conflict, REPLACE overwrites.",
    ],
    ["STATS", "Show the running function and the number of libraries and functions."],
  ] as const;
  writeHelp("FUNCTION", lines, reply);
}
