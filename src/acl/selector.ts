// A selector is one set of commands, keys, channels and databases. A request is allowed if a single selector of
// its user allows all of it.
import { lowerAscii } from "../base/ascii.ts";
import type { AclEnvironment } from "./catalog.ts";
import { CommandSet } from "./command-set.ts";
import { parseDatabases } from "./databases.ts";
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
    /** Undefined for `alldbs`. */
    public databases?: ReadonlySet<number>,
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
    return new Selector(this.commands.clone(), this.keys.clone(), this.channels.clone(), this.databases);
  }

  get allowsAll(): boolean {
    const { commands, keys, channels, databases } = this;
    return keys.allowsAll && channels.allowsAll && databases === undefined && !commands.allowed.includes(0);
  }

  allowsDatabase(database: number): boolean {
    return this.databases === undefined || this.databases.has(database);
  }

  /** Throws RuleError. */
  apply(word: string): void {
    const keyword = lowerAscii(word);
    const rule = SYNONYMS.get(keyword) ?? word;
    if (rule === "~*" || keyword === "resetkeys") this.keys = new PatternSet(rule === "~*");
    else if (rule === "&*" || keyword === "resetchannels") this.channels = new PatternSet(rule === "&*");
    else if (keyword === "alldbs") this.databases = undefined;
    else if (keyword === "resetdbs") this.databases = new Set();
    else if (keyword.startsWith("db=")) this.databases = parseDatabases(rule.slice("db=".length));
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

  describeDatabases(): string {
    if (this.databases === undefined) return "alldbs";
    return this.databases.size === 0 ? "resetdbs" : `db=${[...this.databases].join(",")}`;
  }

  /** Returns rules that produce this selector under either value of `acl-pubsub-default`. */
  describe(includesDatabases: boolean): string[] {
    const reset = this.channels.allowsAll ? [] : ["resetchannels"];
    const databases = includesDatabases ? [this.describeDatabases()] : [];
    return [
      ...this.describeKeys(),
      ...reset,
      ...this.describeChannels(),
      ...databases,
      ...this.commands.describe(),
    ];
  }
}
