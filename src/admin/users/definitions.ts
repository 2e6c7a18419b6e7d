// User definitions that can be sent to any kind of node. They come from an ACL file or from ACL LIST, and may
// contain rules that only a newer Redis or Valkey knows. All text is a byte string (base/byte-text.ts).
import { parseAclFile, parseUser, splitUserLine } from "../../acl/acl-file.ts";
import { isModuleRule, isPeerOnlyRule } from "../../acl/peer-names.ts";
import { RuleError } from "../../acl/rule-error.ts";
import type { UserRules } from "../../acl/user-rules.ts";
import { fromUnicode, toUnicode } from "../../base/byte-text.ts";
import { printableLine } from "../../base/printable.ts";
import { OperatorError } from "../../client/errors.ts";
import { commandTable } from "../../commands/families.ts";
import { aclEnvironment } from "../../config/users.ts";

export interface Definition {
  readonly rules: UserRules;
  /**
   * The rules as written, without passwords. `rules.describe()` cannot replace them: it lacks the rules
   * that slotmesh does not know.
   */
  readonly words: readonly string[];
  /** The rules that slotmesh does not know. `rules` ignores them. */
  readonly foreignRules: readonly string[];
}

/** Definitions by user name. */
export type Definitions = ReadonlyMap<string, Definition>;

/** Returns true if a node has a command (`get`, `client|kill`) or a category (`@read`). */
export type HasName = (name: string) => boolean;

export const environment = aclEnvironment(commandTable);

/** Returns a user name or a rule in a form that is safe to print. */
export const displayed = (text: string): string => printableLine(toUnicode(text));

/** Parses an ACL file. Throws an OperatorError that lists every invalid line. */
export function parseUsersFile(text: string, path: string, warn?: (text: string) => void): Definitions {
  const { users, errors, warnings } = parseAclFile(environment, text, fromUnicode(path));
  if (errors.length > 0)
    throw new OperatorError([`${path} is invalid:`, ...errors.map(displayed)].join("\n  "));
  if (users.size === 0) throw new OperatorError(`${path} defines no users`);
  for (const warning of warnings) warn?.(displayed(warning));
  return parseUserLines(text.split(/[\r\n]+/));
}

/** Parses `user` lines, and skips all other lines. */
export function parseUserLines(lines: readonly string[]): Definitions {
  const users = new Map<string, Definition>();
  for (const line of lines) {
    const [keyword, name = "", ...words] = splitUserLine(line);
    if (keyword === "user") users.set(name, define(words));
  }
  return users;
}

function define(all: readonly string[]): Definition {
  const words = all.filter((word) => !/^[><#!]/.test(word));
  const rules = tryParse(all);
  if (rules !== undefined)
    return { rules, words, foreignRules: words.map(ruleIn).filter(namesMissingCommands) };
  const foreignRules = words
    .map(ruleIn)
    .filter((rule) => namesMissingCommands(rule) || tryParse([rule]) === undefined);
  const rest = tryParse(without(all, (rule) => foreignRules.includes(rule)));
  if (rest !== undefined) return { rules: rest, words, foreignRules };
  const loginRules = all.filter((word) => /^(on|nopass|#[0-9a-f]{64})$/.test(word));
  return { rules: parseUser(environment, "", loginRules), words, foreignRules: words };
}

/** True for a rule that slotmesh accepts, although it lacks the command or the category. */
function namesMissingCommands(rule: string): boolean {
  if (!isModuleRule(rule)) return isPeerOnlyRule(rule);
  const { categories, commands } = environment.catalog;
  const name = rule.slice(1).toLowerCase();
  return !(name.startsWith("@") ? categories.has(name.slice(1)) : commands.has(name));
}

function tryParse(words: readonly string[]): UserRules | undefined {
  try {
    return parseUser(environment, "", words);
  } catch (error) {
    if (error instanceof RuleError) return undefined;
    throw error;
  }
}

/** Strips the parentheses from the first or last word of a selector. */
const ruleIn = (word: string): string => word.replaceAll(/^\(|\)$/g, "");

/** Removes rules, but keeps the parentheses of their selectors. */
const without = (words: readonly string[], isRemoved: (rule: string) => boolean): string[] =>
  words.map((word) => (isRemoved(ruleIn(word)) ? word.replace(ruleIn(word), "") : word));

/** True if the rule has no effect on a node, because the node lacks the command or category. */
export function isIrrelevant(rule: string, hasName: HasName): boolean {
  if (!/^[+-]/.test(rule)) return false;
  const name = rule.slice(1).toLowerCase();
  // In `+select|0`, the text after the bar is an argument and not a subcommand.
  const command = environment.catalog.commands.get(name.split("|")[0]!);
  return name !== "@all" && !hasName(command?.ids.length === 1 ? command.name : name);
}

/**
 * Returns the arguments of an ACL SETUSER that replaces a user completely. The result does not depend on the
 * node's `acl-pubsub-default`, and has passwords only as hashes.
 */
export function replacementRules({ rules, words }: Definition, hasName: HasName): string[] {
  // Redis rejects even `alldbs`.
  const isOmitted = (rule: string): boolean =>
    /^(alldbs$|resetdbs$|db=)/i.test(rule) ? !rules.hasDatabaseRules : isIrrelevant(rule, hasName);
  const permissions = ["reset", ...without(words, isOmitted)].flatMap((word) => {
    if (word.toLowerCase() === "reset") return [word, "resetchannels"];
    return word.startsWith("(") ? ["(resetchannels", word.slice(1)] : [word];
  });
  const hashes = Array.from(rules.passwordHashes, (hash) => `#${hash}`);
  return [...permissions.filter(Boolean), rules.isPasswordless ? "nopass" : "resetpass", ...hashes];
}
