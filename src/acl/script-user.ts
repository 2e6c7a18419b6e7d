// The user whose rules apply inside the scripts of a connection. A node sees only the proxy's own user, and the proxy
// cannot see what a script does, so the proxy passes on its client's rules with CLIENT SETINFO. Other servers reject
// the attribute, and then never receive a script. The user's databases also limit the connection's tracking
// and searches.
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

/** True if a result of `formatScriptUser` has rules for databases. */
export const isConfined = (scriptUser = ""): boolean => / (db=|resetdbs )/.test(scriptUser);

/**
 * Throws RuleError.
 * @param sender the user of the connection. The rules could exceed those of a restricted sender, so the result then
 * has only their databases, and no permission.
 */
export function parseScriptUser(environment: AclEnvironment, text: string, sender: User): User {
  const [name = "", ...words] = text.split(" ");
  return new User(name, parseUser(environment, name, sender.isRestricted ? databaseRulesOf(words) : words));
}

/** Returns the rules for one selector with the databases of all selectors in a user's description. */
function databaseRulesOf(words: readonly string[]): string[] {
  // The second selector allows nothing. It records that the user has database rules.
  if (words.includes("alldbs")) return ["(resetdbs)"];
  const lists = words.filter((word) => word.startsWith("db=")).map((word) => word.slice("db=".length));
  return lists.length > 0 ? [`db=${lists.join(",")}`] : words.filter((word) => word === "resetdbs");
}
