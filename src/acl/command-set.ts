// The commands that a selector allows, and the rules that change them: `+get`, `-@admin`, `+select|0`.
import { lowerAscii } from "../base/ascii.ts";
import type { AclCommand, AclEnvironment } from "./catalog.ts";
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
    for (const { id, ids } of commands) {
      for (const each of ids) this.allowed[each] = bit;
      this.#firstArguments.delete(id);
    }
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
    this.#written.set(name, `${bit === 1 ? "+" : "-"}${name}`);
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

  /** Returns the rules as they were written, without those that later rules have replaced. */
  describe(): string[] {
    return [this.#isSubtractive ? "+@all" : "-@all", ...this.#written.values()];
  }
}
