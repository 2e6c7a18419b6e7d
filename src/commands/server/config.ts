// Handlers for the CONFIG subcommands, which read and change config directives at runtime.
import type { Args } from "../../engine/args.ts";
import { ReplyError, SYNTAX } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { ConfigSetError } from "../administration.ts";
import type { Context } from "../context.ts";
import { writeHelp } from "../help.ts";

export function get(ctx: Context, args: Args, reply: Reply): void {
  const patterns = Array.from({ length: args.count - 2 }, (_, i) => args.latin1(i + 2));
  const found = ctx.server.admin.config.get(patterns);
  reply.map(found.size);
  for (const [name, text] of found) {
    reply.bulkLatin1(name);
    reply.bulkLatin1(text);
  }
}

export function set(ctx: Context, args: Args): void {
  const { config } = ctx.server.admin;
  for (let i = 2; i < args.count; i++) if (config.isSecret(args.latin1(i))) ctx.redact(i + 1);
  if (args.count % 2 !== 0) throw SYNTAX;
  const pairs: [string, string][] = [];
  for (let i = 2; i < args.count; i += 2) pairs.push([args.latin1(i), args.latin1(i + 1)]);
  ctx.server.admin.configure(ctx.client, pairs, answerSet);
}

export function answerSet(reply: Reply, refused?: ConfigSetError): void {
  if (refused === undefined) return reply.ok();
  const { argument, reason } = refused;
  throw new ReplyError(
    reason === undefined
      ? `ERR Unknown option or number of arguments for CONFIG SET - '${argument}'`
      : `ERR CONFIG SET failed (possibly related to argument '${argument}') - ${reason}`,
  );
}

export function rewrite(ctx: Context, _args: Args, reply: Reply): void {
  const reason = ctx.server.admin.rewriteConfig();
  if (reason !== undefined) throw new ReplyError(`ERR ${reason}`);
  reply.ok();
}

export function resetStat(ctx: Context, _args: Args, reply: Reply): void {
  ctx.server.admin.resetStatistics();
  reply.ok();
}

export function help(_ctx: Context, _args: Args, reply: Reply): void {
  const lines = [
    ["GET <pattern> [<pattern> ...]", "Show the directives that match the patterns, with their values."],
    [
      "SET <directive> <value> [<directive> <value> ...]",
      "Set the directives atomically: if one value is rejected, none is changed.",
    ],
    ["RESETSTAT", "Reset the statistics that INFO reports."],
    ["REWRITE", "Write the current settings to the configuration file."],
  ] as const;
  writeHelp("CONFIG", lines, reply);
}
