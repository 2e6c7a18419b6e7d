// A selector is one set of commands, keys and channels. A request is allowed if a single selector of its user
// allows all of it.
import { lowerAscii } from "../resp/ascii.ts";
import type { AclEnvironment } from "./catalog.ts";
import { CommandSet } from "./command-set.ts";
import { PatternSet, READ, READ_WRITE, WRITE } from "./pattern-set.ts";
import { RuleError } from "./rule-error.ts";

const SYNONYMS: ReadonlyMap<string, string> = new Map([
  ["allkeys", "~*"],
  ["allchannels", "&*"],
  ["allcommands", "+@all"],
  ["nocommands", "-@all"],
]);

/** `~`, or `%` and the access letters. Before an empty pattern, the tilde is optional. */
const KEY_PREFIX = /^(?:~|%(RW|WR|R|W)(?:~|$))/i;

export class Selector {
  private constructor(
    readonly commands: CommandSet,
    public keys: PatternSet,
    public channels: PatternSet,
  ) {}

  /** Returns a selector without commands and keys. */
  static create(environment: AclEnvironment): Selector {
    return new Selector(
      new CommandSet(environment),
      new PatternSet(false),
      new PatternSet(environment.allowsChannelsByDefault),
    );
  }

  clone(): Selector {
    return new Selector(this.commands.clone(), this.keys.clone(), this.channels.clone());
  }

  get allowsAll(): boolean {
    return this.keys.allowsAll && this.channels.allowsAll && !this.commands.allowed.includes(0);
  }

  /** Throws RuleError. */
  apply(word: string): void {
    const keyword = lowerAscii(word);
    if (keyword === "alldbs") return; // Valkey saves this rule for each selector. It restricts nothing.
    const rule = SYNONYMS.get(keyword) ?? word;
    if (rule === "~*" || keyword === "resetkeys") this.keys = new PatternSet(rule === "~*");
    else if (rule === "&*" || keyword === "resetchannels") this.channels = new PatternSet(rule === "&*");
    else if (/^[+-]/.test(rule)) this.commands.apply(rule);
    else if (/^[~%]/.test(rule)) this.#addKeyPattern(rule);
    else if (!rule.startsWith("&")) throw new RuleError("syntax");
    else if (this.channels.allowsAll) throw new RuleError("afterAllChannels");
    else this.channels.add(rule.slice(1), READ_WRITE);
  }

  #addKeyPattern(rule: string): void {
    if (this.keys.allowsAll) throw new RuleError("afterAllKeys");
    const [prefix, letters = "RW"] = KEY_PREFIX.exec(rule) ?? [];
    if (prefix === undefined) throw new RuleError("syntax");
    this.keys.add(
      rule.slice(prefix.length),
      (/R/i.test(letters) ? READ : 0) | (/W/i.test(letters) ? WRITE : 0),
    );
  }

  describeKeys(): string[] {
    const { allowsAll, patterns } = this.keys;
    if (allowsAll) return ["~*"];
    return patterns.map(({ text, access }, index) => {
      if (access !== READ_WRITE) return `%${access === READ ? "R" : "W"}~${text}`;
      // No pattern may follow `~*`, so that spelling could not be loaded again.
      return text === "*" && index < patterns.length - 1 ? "%RW~*" : `~${text}`;
    });
  }

  describeChannels(): string[] {
    return this.channels.allowsAll ? ["&*"] : this.channels.patterns.map(({ text }) => `&${text}`);
  }

  /** Returns rules that produce this selector under either value of `acl-pubsub-default`. */
  describe(): string[] {
    const reset = this.channels.allowsAll ? [] : ["resetchannels"];
    return [...this.describeKeys(), ...reset, ...this.describeChannels(), ...this.commands.describe()];
  }
}
