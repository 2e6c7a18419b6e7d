// Applies configured users to a pool, and disconnects the clients that have lost access.
import type { User, UserDefinitions, Users } from "../../../acl/users.ts";
import type { Log } from "../../../io/serving/log.ts";
import type { ProxyClient } from "../client.ts";
import { refusalOfEncoded } from "./permissions.ts";

/** Changes existing users in place, so that their clients stay connected. */
export function applyUsers(
  users: Users,
  definitions: UserDefinitions,
  clients: Iterable<ProxyClient>,
  log: Log,
): void {
  const formerlyPasswordless = new Set(users.all().filter(({ rules }) => rules.isPasswordless));
  const formerDatabases = new Map(users.all().map((user) => [user, databasesOf(user)]));
  users.retain(definitions);
  for (const [name, rules] of definitions) users.define(name, rules);
  for (const client of clients) {
    if (!client.isAuthenticated) {
      client.isAuthenticated = !users.requiresAuthentication;
      continue;
    }
    const reason = lostAccessOf(client, formerlyPasswordless, formerDatabases);
    if (reason === undefined) continue;
    log.notice(`Closing client ${client.id} at ${client.address}: its ACL user ${reason}`);
    client.close();
  }
}

const databasesOf = ({ databases }: User): string =>
  databases === undefined ? "all" : [...databases].join();

function lostAccessOf(
  client: ProxyClient,
  formerlyPasswordless: ReadonlySet<User>,
  formerDatabases: ReadonlyMap<User, string>,
): string | undefined {
  const { user, subscriptions } = client;
  const { blockedRequest } = client.loop;
  if (user.isDeleted || !user.rules.isEnabled) return "was deleted or disabled";
  if (formerlyPasswordless.has(user) && !user.rules.isPasswordless) return "now requires a password";
  if (!user.canStaySubscribed(subscriptions.names)) return "lost a subscribed channel";
  // The owner filters the invalidations, and learns the new rules only with the client's next request.
  if (client.tracking !== undefined && formerDatabases.get(user) !== databasesOf(user))
    return "has other databases than when it enabled tracking";
  // The shard already has the request. Only closing its connection cancels the request.
  if (blockedRequest !== undefined && refusalOfEncoded(client, blockedRequest) !== undefined)
    return "may no longer run the blocked command";
  return undefined;
}
