// Handlers for EVAL, its variants and the SCRIPT subcommands. They parse the arguments. The server compiles
// and runs the scripts through the `Scripting` interface.
import type { Args } from "../../engine/args.ts";
import {
  NO_SCRIPT,
  NOT_INTEGER,
  NUMKEYS_NEGATIVE,
  NUMKEYS_TOO_MANY,
  NO_SCRIPT_DEBUGGER,
  ReplyError,
  SCRIPT_DEBUG_MODE,
  SCRIPT_DEBUG_PIPELINED,
  SCRIPT_FLUSH_MODE,
} from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Context, ScriptForm } from "../context.ts";
import { writeHelp } from "../help.ts";

const DIGEST_LENGTH = 40;

const runAs =
  (form: ScriptForm) =>
  (ctx: Context, args: Args): void => {
    if (form.byDigest && args.length(1) !== DIGEST_LENGTH) throw NO_SCRIPT;
    const keyCount = args.number(2) ?? args.integer(2);
    if (keyCount === undefined) throw NOT_INTEGER;
    if (keyCount > args.count - 3) throw NUMKEYS_TOO_MANY;
    if (keyCount < 0) throw NUMKEYS_NEGATIVE;
    ctx.server.scripting.run(ctx, form, Number(keyCount));
  };

export const evaluate = runAs({ byDigest: false, isReadOnly: false });
export const evaluateDigest = runAs({ byDigest: true, isReadOnly: false });
export const evaluateReadOnly = runAs({ byDigest: false, isReadOnly: true });
export const evaluateDigestReadOnly = runAs({ byDigest: true, isReadOnly: true });

export function load({ server }: Context, _args: Args, reply: Reply): void {
  reply.bulk(server.scripting.loadArgument(2));
}

export function exists({ server }: Context, args: Args, reply: Reply): void {
  reply.array(args.count - 2);
  for (let i = 2; i < args.count; i++)
    reply.integer(server.scripting.find(args.view(i)) === undefined ? 0 : 1);
}

export function show({ server }: Context, args: Args, reply: Reply): void {
  const script = server.scripting.find(args.view(2));
  if (script === undefined) throw new ReplyError("NOSCRIPT No matching script.");
  reply.bulk(script.code);
}

export function flush({ server }: Context, args: Args, reply: Reply): void {
  const isValid = args.count === 2 || (args.count === 3 && (args.is(2, "ASYNC") || args.is(2, "SYNC")));
  if (!isValid) throw SCRIPT_FLUSH_MODE;
  server.scripting.flush();
  reply.ok();
}

export function kill({ server }: Context, _args: Args, reply: Reply): void {
  server.scripting.kill();
  reply.ok();
}

export function debug({ client }: Context, args: Args, reply: Reply): void {
  const { replyBytes, queuedBytes } = client.buffers;
  if (replyBytes + queuedBytes > 0) throw SCRIPT_DEBUG_PIPELINED;
  if (args.is(2, "YES") || args.is(2, "SYNC")) throw NO_SCRIPT_DEBUGGER;
  if (!args.is(2, "NO")) throw SCRIPT_DEBUG_MODE;
  reply.ok();
}

export function help(_ctx: Context, _args: Args, reply: Reply): void {
  const lines = [
    ["DEBUG NO", "Turn script debugging off. This is the only mode: slotmesh has no script debugger."],
    ["EXISTS <sha1> [<sha1> ...]", "Check whether each digest is in the script cache."],
    ["FLUSH [ASYNC|SYNC]", "Empty the script cache."],
    ["KILL", "Stop the running script, unless it has written data."],
    ["LOAD <script>", "Compile and cache a script without running it."],
    ["SHOW <sha1>", "Show the source code of a cached script."],
  ] as const;
  writeHelp("SCRIPT", lines, reply);
}
