// Handlers for the ACL subcommands.
import { formatUserLine } from "../../acl/acl-file.ts";
import { RuleError } from "../../acl/rule-error.ts";
import type { Selector } from "../../acl/selector.ts";
import { DEFAULT_USER } from "../../acl/users.ts";
import { lowerAscii } from "../../base/ascii.ts";
import type { Args } from "../../engine/args.ts";
import { ReplyError, subcommandSyntaxError } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { integerAt, textsFrom } from "../arguments.ts";
import type { Context } from "../context.ts";
import { writeHelp } from "../help.ts";
import { wrongArity } from "../refusal.ts";
import { UNKNOWN } from "../table.ts";
import { deniedName } from "./denials.ts";

const DEFAULT_PASSWORD_BITS = 256;
const MAX_PASSWORD_BITS = 4096;
const DEFAULT_LOG_COUNT = 10;

function redactArguments(ctx: Context, args: Args): void {
  for (let i = 2; i < args.count; i++) ctx.redact(i);
}

export function setUser(ctx: Context, args: Args, reply: Reply): void {
  redactArguments(ctx, args);
  try {
    ctx.server.acl.users.set(args.latin1(2), textsFrom(args, 3));
  } catch (error) {
    throw error instanceof RuleError ? new ReplyError(`ERR ${setUserError(error)}`) : error;
  }
  reply.ok();
}

function setUserError({ kind, rule, message }: RuleError): string {
  if (kind === "badUserName") return message;
  if (kind === "openSelector") return `Unmatched parenthesis in acl selector starting at '${rule}'.`;
  return `Error in ACL SETUSER modifier '${rule}': ${message}`;
}

export function deleteUsers(ctx: Context, args: Args, reply: Reply): void {
  redactArguments(ctx, args);
  const names = textsFrom(args, 2);
  if (names.includes(DEFAULT_USER)) throw new ReplyError("ERR The 'default' user cannot be removed");
  reply.integer(ctx.server.acl.users.delete(names));
}

export function getUser(ctx: Context, args: Args, reply: Reply): void {
  redactArguments(ctx, args);
  const user = ctx.server.acl.users.get(args.latin1(2));
  if (user === undefined) return reply.null();
  const { flags, passwordHashes, selectors, hasDatabaseRules } = user.rules;
  const [root, ...others] = selectors;
  reply.map(hasDatabaseRules ? 7 : 6);
  reply.bulk("flags");
  reply.set(flags.length);
  for (const flag of flags) reply.bulk(flag);
  reply.bulk("passwords");
  writeList([...passwordHashes], reply);
  writeSelector(root, hasDatabaseRules, reply);
  reply.bulk("selectors");
  reply.array(others.length);
  for (const selector of others) {
    reply.map(hasDatabaseRules ? 4 : 3);
    writeSelector(selector, hasDatabaseRules, reply);
  }
}

function writeSelector(selector: Selector, includesDatabases: boolean, reply: Reply): void {
  writeField("commands", selector.commands.describe().join(" "), reply);
  writeField("keys", selector.describeKeys().join(" "), reply);
  writeField("channels", selector.describeChannels().join(" "), reply);
  if (includesDatabases)
    writeField("databases", selector.databases?.size === 0 ? "" : selector.describeDatabases(), reply);
}

function writeField(name: string, text: string, reply: Reply): void {
  reply.bulk(name);
  reply.bulkLatin1(text);
}

function writeList(texts: readonly string[], reply: Reply): void {
  reply.array(texts.length);
  for (const text of texts) reply.bulkLatin1(text);
}

export function list(ctx: Context, _args: Args, reply: Reply): void {
  writeList(ctx.server.acl.users.all().map(formatUserLine), reply);
}

export function users(ctx: Context, _args: Args, reply: Reply): void {
  const names = ctx.server.acl.users.all().map(({ name }) => name);
  writeList(names, reply);
}

export function whoAmI(ctx: Context, _args: Args, reply: Reply): void {
  reply.bulkLatin1(ctx.client.user.name);
}

export function load(ctx: Context, _args: Args, reply: Reply): void {
  ctx.server.acl.file.load();
  reply.ok();
}

export function save(ctx: Context, _args: Args, reply: Reply): void {
  ctx.server.acl.file.save();
  reply.ok();
}

/** For the subcommands with one optional argument. Throws a ReplyError if there are more. */
function hasArgument(args: Args): boolean {
  if (args.count > 3) throw subcommandSyntaxError("ACL", args.latin1(1));
  return args.count === 3;
}

/** The part of a node's or a proxy's access control that ACL CAT and ACL GENPASS use. */
interface AclSource {
  readonly server: { readonly acl: Pick<Context["server"]["acl"], "users" | "randomHex"> };
}

export function categories(ctx: AclSource, args: Args, reply: Reply): void {
  const all = ctx.server.acl.users.environment.catalog.categories;
  if (!hasArgument(args)) return writeList([...all.keys()], reply);
  const category = args.latin1(2).slice(0, 128);
  const names = all.get(lowerAscii(category))?.map(({ name }) => name);
  if (names === undefined) throw new ReplyError(`ERR Unknown category '${category}'`);
  writeList(names, reply);
}

export function generatePassword(ctx: AclSource, args: Args, reply: Reply): void {
  const bits = hasArgument(args) ? Number(integerAt(args, 2)) : DEFAULT_PASSWORD_BITS;
  if (bits < 1 || bits > MAX_PASSWORD_BITS)
    throw new ReplyError(
      "ERR ACL GENPASS argument must be the number of bits for the output password, " +
        `a positive number up to ${MAX_PASSWORD_BITS}`,
    );
  reply.bulk(ctx.server.acl.randomHex(Math.ceil(bits / 8)).slice(0, Math.ceil(bits / 4)));
}

export function log(ctx: Context, args: Args, reply: Reply): void {
  const { denials } = ctx.server.acl;
  if (hasArgument(args) && args.is(2, "RESET")) {
    denials.reset();
    return reply.ok();
  }
  const entries = denials.newest(hasArgument(args) ? Number(integerAt(args, 2)) : DEFAULT_LOG_COUNT);
  reply.array(entries.length);
  for (const entry of entries) {
    const integers = {
      "entry-id": entry.id,
      "timestamp-created": entry.createdAtMs,
      "timestamp-last-updated": entry.atMs,
    };
    reply.map(10);
    reply.bulk("count");
    reply.integer(entry.count);
    for (const name of ["reason", "context", "object", "username"] as const)
      writeField(name, entry[name], reply);
    reply.bulk("age-seconds");
    reply.double(String((ctx.steadyMs - entry.steadyAtMs) / 1000));
    writeField("client-info", entry.clientInfo, reply);
    for (const [name, value] of Object.entries(integers)) {
      reply.bulk(name);
      reply.integer(value);
    }
  }
}

export function dryRun(ctx: Context, args: Args, reply: Reply): void {
  for (let i = 4; i < args.count; i++) ctx.redact(i); // the command may be AUTH or ACL SETUSER
  const { acl, table } = ctx.server;
  const user = acl.users.get(args.latin1(2));
  if (user === undefined) throw new ReplyError(`ERR User '${args.latin1(2)}' not found`);
  const request = args.copy(3);
  const id = table.resolveArgs(request);
  if (id === UNKNOWN) throw new ReplyError(`ERR Command '${args.latin1(3)}' not found`);
  if (!table.acceptsCount(id, request.count)) throw wrongArity(table, id);
  const denial = acl.permissions.denial(user, ctx.client.database, id, request);
  if (denial === undefined) return reply.ok();
  if (denial.reason === "database")
    return reply.bulkLatin1(
      `User ${user.name} has no permissions to access database ${request.latin1(denial.index)}`,
    );
  const verb = denial.reason === "command" ? "run" : "access";
  const name = deniedName(denial, table.rows[id]!, request);
  reply.bulkLatin1(`User ${user.name} has no permissions to ${verb} the '${name}' ${denial.reason}`);
}

export function help(_ctx: Context, _args: Args, reply: Reply): void {
  const lines = [
    ["CAT [<category>]", "List the categories, or the commands in one category."],
    ["DELUSER <username> [<username> ...]", "Delete users and disconnect their clients."],
    ["DRYRUN <username> <command> [<arg> ...]", "Check whether a user may run a command."],
    ["GENPASS [<bits>]", "Generate a random password. Default: 256 bits."],
    ["GETUSER <username>", "Show a user's flags, password hashes and permissions."],
    ["LIST", "Show all users in the format of the ACL file."],
    ["LOAD", "Replace all users with those in the ACL file."],
    ["LOG [<count> | RESET]", "Show or clear the latest denied requests and failed authentications."],
    ["SAVE", "Write all users to the ACL file."],
    ["SETUSER <username> [<rule> ...]", "Apply rules to a user. Creates the user if necessary."],
    ["USERS", "List the names of all users."],
    ["WHOAMI", "Show the user of this connection."],
  ] as const;
  writeHelp("ACL", lines, reply);
}
