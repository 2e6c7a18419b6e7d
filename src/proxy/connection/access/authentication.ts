// Assigns a user to a client, and implements AUTH and the ACL subcommands of the proxy.
import { DEFAULT_USER, type User, type Users } from "../../../acl/users.ts";
import { fromUnicode } from "../../../base/byte-text.ts";
import { categories, generatePassword } from "../../../commands/acl/handlers.ts";
import { writeHelp } from "../../../commands/help.ts";
import type { Args } from "../../../engine/args.ts";
import { randomHex } from "../../../io/random.ts";
import type { Connection } from "../../../io/sockets.ts";
import { NO_PASSWORD, ReplyError, SYNTAX, WRONG_PASSWORD } from "../../../resp/errors.ts";
import type { Reply } from "../../../resp/reply.ts";
import type { PoolTls } from "../../config/tls.ts";

export interface AuthClient {
  readonly pool: { readonly users: Users };
  /** Determined once, because a later configuration may no longer trust the certificate's CA. */
  readonly certificateUser: User | undefined;
  user: User;
  isAuthenticated: boolean;
}

type Subcommand = (client: AuthClient, args: Args, reply: Reply) => void;

/** Assigns the user of a new connection: the user that its certificate names, or the default user. */
export function resetUser(client: AuthClient): void {
  const { pool, certificateUser } = client;
  const isCertified = certificateUser?.rules.isEnabled === true && !certificateUser.isDeleted;
  client.user = isCertified ? certificateUser : pool.users.default;
  client.isAuthenticated = isCertified || !pool.users.requiresAuthentication;
}

export function certificateUserOf(
  { tls }: Connection,
  { listenerTls }: PoolTls,
  users: Users,
): User | undefined {
  const name = listenerTls?.usesCommonName === true ? tls?.peerCommonName : undefined;
  return name === undefined ? undefined : users.get(fromUnicode(name));
}

/** Throws a ReplyError on failure. The client then keeps its user. */
export function authenticate(client: AuthClient, name: string, password: Uint8Array): void {
  const user = client.pool.users.authenticate(name, password);
  if (user === undefined) throw WRONG_PASSWORD;
  client.user = user;
  client.isAuthenticated = true;
}

export function auth(client: AuthClient, args: Args, reply: Reply): void {
  if (args.count > 3) throw SYNTAX;
  if (args.count === 2 && client.pool.users.default.rules.isPasswordless) throw NO_PASSWORD;
  authenticate(client, args.count === 3 ? args.latin1(1) : DEFAULT_USER, args.view(args.count - 1));
  reply.ok();
}

const ACL_HELP = [
  ["CAT [<category>]", "List the categories, or the commands in one category."],
  ["GENPASS [<bits>]", "Generate a random password."],
  ["WHOAMI", "Show the user of this connection."],
] as const;

const asOnNode =
  (run: typeof categories): Subcommand =>
  ({ pool: { users } }, args, reply) =>
    run({ server: { acl: { users, randomHex } } }, args, reply);

export const ACL_SUBCOMMANDS: Readonly<Record<string, Subcommand>> = {
  whoami: ({ user }, _args, reply) => reply.bulkLatin1(user.name),
  cat: asOnNode(categories),
  genpass: asOnNode(generatePassword),
  help: (_client, _args, reply) => writeHelp("ACL", ACL_HELP, reply),
};

/** The reply to the other subcommands, which a shard would run with the permissions of the proxy's user. */
export const ACL_NOT_SUPPORTED = new ReplyError(
  "ERR the proxy supports only ACL WHOAMI, CAT and GENPASS: its users are defined by 'users' and 'acl_file' in its configuration",
);
