// The user whose rules apply inside the scripts of a connection. A node sees only the proxy's own user, and the proxy
// cannot see what a script does, so the proxy passes on its client's rules with CLIENT SETINFO. Other servers reject
// the attribute, and then never receive a script.
import { parseUser } from "./acl-file.ts";
import type { AclEnvironment } from "./catalog.ts";
import type { UserRules } from "./user-rules.ts";
import { User } from "./users.ts";

export const SCRIPT_USER_ATTRIBUTE = "SLOTMESH-SCRIPT-USER";

const texts = new WeakMap<UserRules, string>();

/** Returns the name and the rules without passwords, or undefined for an unrestricted user. */
export function formatScriptUser({ name, rules, isRestricted }: User): string | undefined {
  if (!isRestricted) return undefined;
  if (!texts.has(rules)) texts.set(rules, [name, ...rules.with(["resetpass"]).describe()].join(" "));
  return texts.get(rules);
}

/** Throws RuleError. */
export function parseScriptUser(environment: AclEnvironment, text: string): User {
  const [name = "", ...words] = text.split(" ");
  return new User(name, parseUser(environment, name, words));
}
