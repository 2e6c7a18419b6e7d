// Derives from a node's users whether its bus peers must authenticate, and with which keys. A key is the hash of a
// password, because a node does not know the passwords of its users.
import { bytesOf } from "../base/byte-text.ts";
import type { Users } from "./users.ts";

/**
 * A bus peer can take over slots, so an application's password must not admit one. The first of these sets of commands
 * that some user with a password may run selects the users whose passwords count.
 */
const PRIVILEGES = [["cluster|meet", "psync"], ["cluster|meet"], []];

/** Returns the keys that admit a peer, the most likely to be shared first. */
export function busKeysOf(users: Users, masterauth: string): string[] {
  const all = [users.default, ...users.all()].filter(({ rules }) => rules.isEnabled);
  const hashesOf = (commands: readonly string[]): string[] =>
    all
      .filter((user) => commands.every((name) => users.mayRun(user, name)))
      .flatMap(({ rules }) => Array.from(rules.passwordHashes));
  const keys = PRIVILEGES.map(hashesOf).find(({ length }) => length > 0) ?? [];
  const own = users.environment.hashPassword(bytesOf(masterauth));
  // A node that is new or was away may have `masterauth`, but not yet the cluster's users.
  const usesOwn = masterauth !== "" && (keys.includes(own) || !hashesOf([]).includes(own));
  return [...new Set(usesOwn ? [own, ...keys] : keys)];
}

/** True if a client must log in to administer the cluster. */
export const requiresBusLogin = (users: Users): boolean =>
  users.requiresAuthentication ||
  (!users.mayRun(users.default, "cluster|meet") && busKeysOf(users, "").length > 0);
