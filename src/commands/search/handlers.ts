// The handlers of the search commands. They check the number of arguments and call the search layer.
import type { Args } from "../../engine/args.ts";
import { engine } from "../../engine/exports.ts";
import { ReplyError, SYNTAX, wrongArgumentCount } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { AliasCommand } from "../../search/aliases.ts";
import { writeName } from "../../search/results/reply.ts";
import type { Context } from "../context.ts";
import type { ExplainCommand, QueryKind } from "../search-indexes.ts";

/** A request is copied to the JavaScript heap before it is parsed. */
const MAX_REQUEST_BYTES = 64 * 2 ** 20;

/** Returns the arguments after the command's name. */
export function wordsOf(args: Args, command: string, minCount: number): string[] {
  const count = args.count - 1;
  if (count < minCount) throw wrongArgumentCount(command);
  let bytes = 0;
  for (let i = 1; i <= count; i++) bytes += args.length(i);
  if (bytes > MAX_REQUEST_BYTES)
    throw new ReplyError(`ERR the arguments of ${command} exceed ${MAX_REQUEST_BYTES} bytes`);
  const words: string[] = [];
  for (let i = 1; i <= count; i++) words.push(args.latin1(i));
  return words;
}

/**
 * Names the default dialect after the query, where a client's DIALECT overrides it. The shards receive these words, so
 * they all use this node's default. An aggregation uses at most dialect 2, because it refuses the later ones on JSON.
 */
function withDialect({ admin }: Context["server"], words: string[], kind: QueryKind = "search"): string[] {
  const configured = Number(admin.config.text("search-default-dialect"));
  const dialect = kind === "aggregate" ? Math.min(configured, 2) : configured;
  return dialect === 1 || kind === "hybrid" ? words : words.toSpliced(2, 0, "DIALECT", String(dialect));
}

export function create({ client, server }: Context, args: Args, reply: Reply): void {
  const words = wordsOf(args, "FT.CREATE", 1);
  if (words.length < 4) throw wrongArgumentCount("_FT.CREATE"); // RediSearch names its internal command
  server.search.create(client, words, reply);
}

export function alter({ client, server }: Context, args: Args, reply: Reply): void {
  server.search.alter(client, wordsOf(args, "FT.ALTER", 4), reply);
}

function exactWordsOf(args: Args, command: string, count: number): string[] {
  if (args.count > count + 1) throw wrongArgumentCount(command.toUpperCase());
  return wordsOf(args, command.toUpperCase(), count);
}

export const alias =
  (command: AliasCommand) =>
  ({ client, server }: Context, args: Args, reply: Reply): void =>
    server.search.alias(
      client,
      command,
      exactWordsOf(args, command, command === "ft.aliasdel" ? 1 : 2),
      reply,
    );

export const describe =
  (command: "ft.aliaslist" | "ft.syndump") =>
  ({ client, server }: Context, args: Args, reply: Reply): void =>
    server.search.describe(client, command, exactWordsOf(args, command, 1)[0]!, reply);

export function updateSynonyms({ client, server }: Context, args: Args, reply: Reply): void {
  server.search.updateSynonyms(client, wordsOf(args, "FT.SYNUPDATE", 3), reply);
}

export function dropIndex({ client, server }: Context, args: Args, reply: Reply): void {
  if (args.count > 3) throw wrongArgumentCount("_FT.DROPINDEX");
  server.search.drop(client, wordsOf(args, "FT.DROPINDEX", 1), reply);
}

/** As in RediSearch, the key need not be a document of the index, and DD has no effect. */
export function deleteDocument(ctx: Context, args: Args, reply: Reply): void {
  if (args.count > 4) throw wrongArgumentCount("FT.DEL");
  if (args.count === 4 && !args.is(3, "DD")) throw SYNTAX;
  ctx.server.search.requireIndex(ctx.client, args.latin1(1));
  if (!ctx.run(engine.del, ["DEL", args.bytes(2)], 1)) reply.integer(0);
}

export function info({ client, server }: Context, args: Args, reply: Reply): void {
  server.search.info(client, wordsOf(args, "FT.INFO", 1), reply);
}

export function search({ client, server }: Context, args: Args, reply: Reply): void {
  server.search.queries.search(client, withDialect(server, wordsOf(args, "FT.SEARCH", 2)), reply);
}

export function aggregate({ client, server }: Context, args: Args, reply: Reply): void {
  const words = withDialect(server, wordsOf(args, "FT.AGGREGATE", 2), "aggregate");
  server.search.queries.aggregate(client, "aggregate", words, reply);
}

export function hybrid({ client, server }: Context, args: Args, reply: Reply): void {
  server.search.queries.aggregate(client, "hybrid", wordsOf(args, "FT.HYBRID", 2), reply);
}

export const explain =
  (command: ExplainCommand) =>
  ({ client, server }: Context, args: Args, reply: Reply): void =>
    server.search.queries.explain(
      client,
      command,
      withDialect(server, wordsOf(args, command.toUpperCase(), 2)),
      reply,
    );

const QUERY_KINDS: readonly QueryKind[] = ["search", "aggregate", "hybrid"];

const profiledKind = (args: Args): QueryKind | undefined =>
  QUERY_KINDS.find((kind) => args.count > 2 && args.is(2, kind.toUpperCase()));

export function profiledCommand(args: Args): string | undefined {
  const kind = profiledKind(args);
  return kind && `ft.${kind}`;
}

export function profile({ client, server }: Context, args: Args, reply: Reply): void {
  const words = wordsOf(args, "FT.PROFILE", 4);
  const kind = profiledKind(args);
  if (kind === undefined) throw new ReplyError("No `SEARCH`, `AGGREGATE`, or `HYBRID` provided");
  const isLimited = args.is(3, "LIMITED");
  if (!args.is(isLimited ? 4 : 3, "QUERY")) throw new ReplyError("The QUERY keyword is expected");
  const query = words.toSpliced(1, isLimited ? 3 : 2);
  if (query.length < 2) throw wrongArgumentCount("FT.PROFILE");
  server.search.queries.profile(client, kind, isLimited, withDialect(server, query, kind), reply);
}

export function tagValues({ client, server }: Context, args: Args, reply: Reply): void {
  if (args.count > 3) throw wrongArgumentCount("FT.TAGVALS");
  server.search.queries.tagValues(client, wordsOf(args, "FT.TAGVALS", 2), reply);
}

export function cursor({ client, server }: Context, args: Args, reply: Reply): void {
  server.search.queries.cursor(client, wordsOf(args, "FT.CURSOR", 3), reply);
}

/** REPLCONF SEARCH. */
export function serveSearch({ client, server }: Context, args: Args, reply: Reply): void {
  server.search.serve(client, wordsOf(args, "REPLCONF", 1).slice(1), reply);
}

/**
 * WITHDEFINITIONS replaces each name with the arguments of FT.CREATE, because FT.INFO omits some options. With OWN after
 * it, database 0's indexes never stand in for those of the selected database.
 */
export function list({ client, server }: Context, args: Args, reply: Reply): void {
  const hasDefinitions = args.count > 1 && args.is(1, "WITHDEFINITIONS");
  const isOwn = hasDefinitions && args.count === 3 && args.is(2, "OWN");
  if (args.count > 2 && !isOwn) throw wrongArgumentCount("FT._LIST");
  const { database, names } = server.search.names(client, isOwn);
  if (hasDefinitions) reply.array(names.length);
  else reply.set(names.length);
  for (const name of names) {
    const words = hasDefinitions ? server.search.definitionFor(client, database, name) : undefined;
    if (words === undefined) writeName(reply, name);
    else reply.array(words.length);
    for (const word of words ?? []) reply.bulkLatin1(word);
  }
}
