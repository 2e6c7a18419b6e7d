// Applies configured users to a pool, and disconnects the clients that have lost access.
import type { User, UserDefinitions, Users } from "../../../acl/users.ts";
import type { Log } from "../../../io/serving/log.ts";
import type { Subscriptions } from "../../upstream/pubsub/subscriber-link.ts";
import type { AuthClient } from "./authentication.ts";
import { refusalOfEncoded } from "./permissions.ts";

interface Client extends AuthClient {
  readonly id: number;
  readonly address: string;
  readonly subscriptions: Subscriptions;
  readonly blockedRequest: Uint8Array | undefined;
  close(): void;
}

/** Changes existing users in place, so that their clients stay connected. */
export function applyUsers(
  users: Users,
  definitions: UserDefinitions,
  clients: Iterable<Client>,
  log: Log,
): void {
  const formerlyPasswordless = new Set(users.all().filter(({ rules }) => rules.isPasswordless));
  users.retain(definitions);
  for (const [name, rules] of definitions) users.define(name, rules);
  for (const client of clients) {
    if (!client.isAuthenticated) {
      client.isAuthenticated = !users.requiresAuthentication;
      continue;
    }
    const reason = lostAccessOf(client, formerlyPasswordless);
    if (reason === undefined) continue;
    log.notice(`Closing client ${client.id} at ${client.address}: its ACL user ${reason}`);
    client.close();
  }
}

function lostAccessOf(
  { user, subscriptions, blockedRequest }: Client,
  formerlyPasswordless: ReadonlySet<User>,
): string | undefined {
  if (user.isDeleted || !user.rules.isEnabled) return "was deleted or disabled";
  if (formerlyPasswordless.has(user) && !user.rules.isPasswordless) return "now requires a password";
  if (!user.canStaySubscribed(subscriptions)) return "lost a subscribed channel";
  // The shard already has the request. Only closing its connection cancels the request.
  if (blockedRequest !== undefined && refusalOfEncoded(user, blockedRequest) !== undefined)
    return "may no longer run the blocked command";
  return undefined;
}
