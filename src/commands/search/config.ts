// FT.CONFIG GET and SET: RediSearch's older names for the `search-*` directives.
import type { Args } from "../../engine/args.ts";
import { ReplyError, wrongArgumentCount } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { echo } from "../../search/query/errors.ts";
import type { Context } from "../context.ts";
import { answerSet } from "../server/config.ts";

const DIRECTIVES = [
  ["DEFAULT_DIALECT", "search-default-dialect"],
  ["TIMEOUT", "search-timeout"],
] as const;

export function configCommand(args: Args): "config|get" | "config|set" | undefined {
  if (args.count < 2) return undefined;
  return args.is(1, "GET") ? "config|get" : args.is(1, "SET") ? "config|set" : undefined;
}

export function config({ client, server: { admin, table } }: Context, args: Args, reply: Reply): void {
  if (args.count < 3) throw wrongArgumentCount("FT.CONFIG");
  const command = configCommand(args);
  if (command === undefined) throw new ReplyError(`ERR FT.CONFIG ${echo(args.latin1(1))} is not supported`);
  const row = table.named(command);
  if (row?.fullName !== command || !table.isCallable(row))
    throw new ReplyError("ERR FT.CONFIG is disabled, because rename-command has renamed or removed CONFIG");
  const isGet = command === "config|get";
  if (args.count !== (isGet ? 3 : 4)) throw wrongArgumentCount("FT.CONFIG");
  const options = DIRECTIVES.filter(([name]) => args.is(2, name) || (isGet && args.equals(2, "*")));
  if (options.length === 0)
    throw new ReplyError(`ERR the option ${echo(args.latin1(2))} is not supported in FT.CONFIG`);
  if (!isGet) return admin.configure(client, [[options[0]![1], args.latin1(3)]], answerSet);

  if (reply.protocol === 3) reply.map(options.length);
  else reply.array(options.length);
  for (const [name, directive] of options) {
    if (reply.protocol === 2) reply.array(2);
    reply.simple(name);
    reply.bulkLatin1(admin.config.text(directive));
  }
}
