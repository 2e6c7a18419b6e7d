// Compares users by their permissions. The text of ACL LIST cannot be compared, because each server orders and
// groups the rules in its own way.
import type { Selector } from "../../acl/selector.ts";
import type { UserRules } from "../../acl/user-rules.ts";
import { DEFAULT_USER } from "../../acl/users.ts";
import { count } from "../../base/numbers.ts";
import {
  type Definition,
  type Definitions,
  displayed,
  environment,
  type HasName,
  isIrrelevant,
} from "./definitions.ts";

export interface UserChange {
  readonly name: string;
  /** Undefined if the user is deleted. */
  readonly wanted: Definition | undefined;
  /** One line for the operator, without passwords and hashes. */
  readonly text: string;
}

const MAX_SHOWN_ITEMS = 8;

function commandsOf({ commands }: Selector, hasName: HasName): string[] {
  return [...environment.catalog.commands.values()].flatMap(({ id, name }) => {
    if (!hasName(name)) return [];
    if (commands.allowed[id] === 1) return [name];
    return Array.from(commands.firstArgumentsOf(id), (word) => `${name}|${word.toLowerCase()}`);
  });
}

const databasesOf = (selector: Selector): string[] =>
  selector.databases === undefined ? [] : [selector.describeDatabases()];

/** Returns each part of a user's permissions as an unordered list. */
function permissionsOf({ rules, foreignRules }: Definition, hasName: HasName): Record<string, string[]> {
  const [root, ...others] = rules.selectors;
  return {
    keys: root.describeKeys(),
    channels: root.describeChannels(),
    commands: commandsOf(root, hasName),
    selectors: others.map((each) =>
      [each.describeKeys(), each.describeChannels(), databasesOf(each), commandsOf(each, hasName)]
        .flatMap((items) => items.toSorted())
        .join(" "),
    ),
    rules: [...foreignRules.filter((rule) => !isIrrelevant(rule, hasName)), ...databasesOf(root)],
  };
}

function missingFrom(others: Iterable<string>, items: Iterable<string>): string[] {
  const present = new Set(others);
  return [...items].filter((item) => !present.has(item));
}

function abbreviate(items: readonly string[]): string {
  const more = items.length - MAX_SHOWN_ITEMS;
  return items.slice(0, MAX_SHOWN_ITEMS).join(" ") + (more > 0 ? ` and ${more} more` : "");
}

function* loginDifferences(before: UserRules, after: UserRules): Iterable<string> {
  if (before.isEnabled !== after.isEnabled) yield after.isEnabled ? "enable" : "disable";
  if (before.isPasswordless !== after.isPasswordless)
    yield after.isPasswordless ? "accept any password" : "require a password";
  const added = missingFrom(before.passwordHashes, after.passwordHashes).length;
  const removed = missingFrom(after.passwordHashes, before.passwordHashes).length;
  if (added > 0) yield `add ${count(added, "password")}`;
  if (removed > 0) yield `remove ${count(removed, "password")}`;
}

/** Describes the steps from one definition to another. The list is empty if both are equivalent. */
export function differences(before: Definition, after: Definition, hasName: HasName): string[] {
  const steps = [...loginDifferences(before.rules, after.rules)];
  const current = permissionsOf(before, hasName);
  for (const [part, wanted] of Object.entries(permissionsOf(after, hasName))) {
    const byVerb = { add: missingFrom(current[part]!, wanted), remove: missingFrom(wanted, current[part]!) };
    for (const [verb, items] of Object.entries(byVerb)) {
      const shown = part === "selectors" ? items.map((item) => `(${abbreviate(item.split(" "))})`) : items;
      if (items.length > 0) steps.push(`${verb} ${part} ${abbreviate(shown)}`);
    }
  }
  return steps;
}

/** Returns the changes that give a node the wanted users. The default user changes only if it is wanted. */
export function changesBetween(current: Definitions, wanted: Definitions, hasName: HasName): UserChange[] {
  const changes: UserChange[] = [];
  const add = (name: string, text: string): void =>
    void changes.push({ name, wanted: wanted.get(name), text: displayed(text) });
  for (const [name, after] of wanted) {
    const before = current.get(name);
    if (before === undefined) {
      const passwords = count(after.rules.passwordHashes.size, "password");
      add(name, `create ${name}: ${after.words.filter(Boolean).join(" ") || "off"}, ${passwords}`);
      continue;
    }
    const steps = differences(before, after, hasName);
    if (steps.length > 0) add(name, `change ${name}: ${steps.join("; ")}`);
  }
  for (const name of missingFrom([DEFAULT_USER, ...wanted.keys()], current.keys()))
    add(name, `delete ${name}`);
  return changes;
}
