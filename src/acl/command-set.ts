// The commands that a selector allows, and the rules that change them: `+get`, `-@admin`, `+select|0`.
import { lowerAscii } from "../base/ascii.ts";
import { byteText } from "../base/byte-text.ts";
import type { AclCommand, AclEnvironment, Catalog } from "./catalog.ts";
import { isModuleRule, isPeerOnlyRule } from "./peer-names.ts";
import { hasSeparator, RuleError } from "./rule-error.ts";

export class CommandSet {
  /** 1 for each allowed command id. */
  readonly allowed: Uint8Array;
  /** By command id, the first arguments that allow a denied command. Maps lower case to the rule's case. */
  readonly #firstArguments = new Map<number, Map<string, string>>();
  /** The rules began with `+@all`, so they also allow the commands of future versions. */
  #isSubtractive = false;
  /** The rules since the last `@all`, in order, by the name in each rule. */
  #written = new Map<string, string>();
  /** Regrouping is slow, and a host's proxy lists all users every second. */
  #regrouped: readonly string[] | undefined;

  constructor(private readonly environment: AclEnvironment) {
    this.allowed = new Uint8Array(environment.catalog.commands.size);
  }

  clone(): CommandSet {
    const copy = new CommandSet(this.environment);
    copy.allowed.set(this.allowed);
    copy.#isSubtractive = this.#isSubtractive;
    for (const [id, words] of this.#firstArguments) copy.#firstArguments.set(id, new Map(words));
    copy.#written = new Map(this.#written);
    return copy;
  }

  firstArgumentsOf(id: number): Iterable<string> {
    return this.#firstArguments.get(id)?.values() ?? [];
  }

  /**
   * True if the set grants a search command by name, or allows its equivalents. `+@search` stands in for all but the
   * equivalents that are search commands, so a rule that excludes one of those also excludes a newer command like it.
   */
  trusts(name: string): boolean {
    const { commands } = this.environment.catalog;
    const isGranted = (rule: string): boolean => this.#written.get(rule) === `+${rule}`;
    const isCovered = (other: string): boolean =>
      this.allowed[commands.get(other)!.id] === 1 || (isGranted("@search") && !other.startsWith("ft."));
    return isGranted(name) || commands.get(name)!.equivalents.every(isCovered);
  }

  /** Applies a rule that starts with `+` or `-`. Throws RuleError. */
  apply(rule: string): void {
    this.#regrouped = undefined;
    const bit = rule.startsWith("+") ? 1 : 0;
    const name = lowerAscii(rule.slice(1));
    if (name === "@all") {
      this.allowed.fill(bit);
      this.#firstArguments.clear();
      this.#written.clear();
      this.#isSubtractive = bit === 1;
      return;
    }
    const { commands, categories } = this.environment.catalog;
    const command = commands.get(name);
    const named = name.startsWith("@") ? categories.get(name.slice(1)) : command && [command];
    if (named !== undefined) this.#assign(named, bit);
    else if (isModuleRule(rule)) this.#applyToModuleSubcommand(rule);
    else if (!isPeerOnlyRule(rule)) {
      if (bit === 0 || !name.includes("|")) throw new RuleError("unknownName", rule);
      this.#allowFirstArgument(rule);
    }
    this.#record(name, bit);
  }

  #assign(commands: readonly AclCommand[], bit: number): void {
    assign(this.allowed, commands, bit);
    for (const { id } of commands) this.#firstArguments.delete(id);
  }

  /**
   * Valkey's modules have subcommands, such as `json.debug|memory`, where slotmesh has one command. Denying one denies
   * the whole command. A rule for a module that slotmesh lacks has no effect.
   */
  #applyToModuleSubcommand(rule: string): void {
    const command = this.environment.catalog.commands.get(lowerAscii(rule.slice(1).split("|")[0]!));
    if (command === undefined) return;
    if (rule.startsWith("+")) this.#allowFirstArgument(rule);
    else this.#assign([command], 0);
  }

  /** Appends a rule, and drops the earlier rules for the same name and for its subcommands. */
  #record(name: string, bit: number): void {
    if (!name.includes("|"))
      for (const other of this.#written.keys()) if (other.startsWith(`${name}|`)) this.#written.delete(other);
    this.#written.delete(name);
    this.#written.set(name, signOf(bit) + name);
  }

  /** @param rule `+command|argument` */
  #allowFirstArgument(rule: string): void {
    const bar = rule.lastIndexOf("|");
    const command = this.environment.catalog.commands.get(lowerAscii(rule.slice(1, bar)));
    const argument = rule.slice(bar + 1);
    if (command === undefined) throw new RuleError("unknownName", rule);
    if (command.name.includes("|")) throw new RuleError("subcommandArgument");
    if (argument === "" || hasSeparator(argument)) throw new RuleError("syntax");
    if (command.ids.length > 1) throw new RuleError("unknownName", rule); // an unknown subcommand
    const words = this.#firstArguments.get(command.id) ?? new Map<string, string>();
    if (!words.has(lowerAscii(argument))) words.set(lowerAscii(argument), argument);
    this.#firstArguments.set(command.id, words);
  }

  /** Returns rules that produce this set. Redis 8 keeps them as written, and Redis 7.0 regroups them. */
  describe(): string[] {
    const base = this.#isSubtractive ? 1 : 0;
    const written = [...this.#written.values()];
    // Regrouping would lose the rules for commands that slotmesh lacks, and the categories of modules.
    const isVerbatim =
      this.environment.compatVersion === "8" ||
      written.some((rule) => isPeerOnlyRule(rule) || isModuleRule(rule));
    return [`${signOf(base)}@all`, ...(isVerbatim ? written : (this.#regrouped ??= this.#regroup(base)))];
  }

  /** Returns the differences from `base`: first categories, then single commands. */
  #regroup(base: number): string[] {
    const { catalog } = this.environment;
    const rules: string[] = [];
    const described = new Uint8Array(this.allowed.length).fill(base);
    for (const category of cachedCategories(catalog, this.allowed, base)) {
      rules.push(`${signOf(1 - base)}@${category}`);
      assign(described, catalog.categories.get(category)!, 1 - base);
    }
    for (const command of catalog.commands.values()) {
      const bit = this.allowed[command.id]!;
      // A rule that names an untrusted command would make the command trusted.
      if (bit !== described[command.id] && (bit === 0 || this.trusts(command.name))) {
        rules.push(signOf(bit) + command.name);
        assign(described, [command], bit);
      }
      if (bit === 0)
        for (const word of this.firstArgumentsOf(command.id)) rules.push(`+${command.name}|${word}`);
    }
    return rules;
  }
}

const signOf = (bit: number): string => (bit === 1 ? "+" : "-");

function assign(bits: Uint8Array, commands: readonly AclCommand[], bit: number): void {
  for (const { ids } of commands) for (const id of ids) bits[id] = bit;
}

const MAX_CACHED_SETS = 4096;
const categoryCaches = new WeakMap<Catalog, Map<string, readonly string[]>>();

/** Of thousands of users, most have the same commands. */
function cachedCategories(catalog: Catalog, allowed: Uint8Array, base: number): readonly string[] {
  const cache = categoryCaches.get(catalog) ?? new Map<string, readonly string[]>();
  categoryCaches.set(catalog, cache);
  const key = base + byteText(allowed);
  if (cache.size > MAX_CACHED_SETS) cache.clear();
  if (!cache.has(key)) cache.set(key, [...coveringCategories(catalog, allowed, base)]);
  return cache.get(key)!;
}

/**
 * Greedily picks categories in which most commands differ from `base`: first the one that needs the fewest
 * exceptions, then the largest. Newer commands do not count, so that the choice is the same as in Redis 7.0.
 */
function* coveringCategories({ categories }: Catalog, allowed: Uint8Array, base: number): Iterable<string> {
  const remaining = allowed.slice();
  for (;;) {
    const [best] = Array.from(categories, ([name, members]) => {
      const counted = members.filter(({ isInRedis7 }) => isInRedis7);
      const exceptions = counted.filter(({ id }) => remaining[id] === base).length;
      return { name, members, exceptions, covered: counted.length - exceptions };
    })
      .filter(({ covered, exceptions }) => covered > exceptions)
      .toSorted((a, b) => a.exceptions - b.exceptions || b.covered - a.covered);
    if (best === undefined) return;
    assign(remaining, best.members, base);
    yield best.name;
  }
}
