// Describes where a node's flags or files differ from the cluster's entries. The messages omit values, which may be secret.
import type { Users } from "../../acl/users.ts";
import type { Config } from "../../config/config.ts";
import type { Name } from "../../config/directives.ts";
import { isShareable, REQUIREPASS, USERS } from "../../config/shared/entries.ts";
import { hasSamePart } from "../../config/shared/logins.ts";
import type { StoredSettings } from "../../config/shared/stored.ts";

const NEWER_FILE = "A later change in this node's files";

export function overriddenDirectives(stored: StoredSettings, config: Config): string[] {
  const isOverridden = (name: Name): boolean => {
    if (name === REQUIREPASS) return stored.hasOtherPassword;
    const text = stored.appliedTextOf(name);
    return text !== undefined && text !== config.text(name);
  };
  return stored.catalog
    .entries()
    .map(({ name }) => name)
    .filter(isShareable)
    .filter(isOverridden)
    .map((name) => `${config.flagged.has(name) ? "A flag" : NEWER_FILE} overrides the cluster's ${name}`);
}

export function overriddenUsers(stored: StoredSettings, users: Users): string[] {
  const cluster = stored.users.clusterUsers(users.default.rules, users.environment);
  const running = stored.catalog.get(USERS) === undefined ? [] : users.all().map(({ name }) => name);
  const isOverridden = (name: string): boolean =>
    cluster.has(name)
      ? users.get(name)?.rules.isEquivalentTo(cluster.get(name)!) !== true
      : users.get(name)!.rules.isEnabled; // CONFIG REWRITE saves a deleted user of an included file as disabled
  const describe = (name: string): string => {
    const [own, theirs] = [users.get(name)?.rules, cluster.get(name)];
    const hasOtherPasswords =
      own !== undefined && theirs !== undefined && !hasSamePart(own, theirs, "passwords");
    return `${NEWER_FILE} overrides ${hasOtherPasswords ? "the passwords of " : ""}the cluster's user ${name}`;
  };
  return [...new Set([...cluster.keys(), ...running])].filter(isOverridden).map(describe);
}

export const outdatedUsers = (stored: StoredSettings, users: Users): string[] =>
  [...stored.users.loaded]
    .filter(([name, line]) => users.get(name)?.rules.isEquivalentTo(line) !== true)
    .map(([name]) =>
      stored.users.isEdited(name)
        ? `User ${name} keeps the cluster's passwords or state, which the edit of this node's line has not changed`
        : `A later change of the cluster overrides this node's line for user ${name}`,
    );
