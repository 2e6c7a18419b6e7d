// The state that a user's rules produce: flags, passwords and selectors. Other modules cannot change it:
// `with` returns a changed copy, so a list of rules is applied completely or not at all.
import { lowerAscii } from "../base/ascii.ts";
import { bytesOf } from "../base/byte-text.ts";
import { quote, splitWords } from "../base/words.ts";
import type { AclEnvironment } from "./catalog.ts";
import { RuleError } from "./rule-error.ts";
import { Selector } from "./selector.ts";

export class UserRules {
  #isEnabled = false;
  #isPasswordless = false;
  /** Stored only to be shown: slotmesh validates every RESTORE payload. */
  #payloadFlag: "sanitize-payload" | "skip-sanitize-payload" | undefined;
  #passwordHashes = new Set<string>();
  #selectors: [Selector, ...Selector[]];

  /** Creates the rules of a new user, who is disabled and has no permissions. */
  constructor(private readonly environment: AclEnvironment) {
    this.#selectors = [Selector.create(environment)];
  }

  get isEnabled(): boolean {
    return this.#isEnabled;
  }

  /** `nopass`: every password is accepted. */
  get isPasswordless(): boolean {
    return this.#isPasswordless;
  }

  get passwordHashes(): ReadonlySet<string> {
    return this.#passwordHashes;
  }

  /** For checks of the configuration. Clients use `Users.authenticate`, which compares in constant time. */
  hasPassword(password: string): boolean {
    return this.#passwordHashes.has(this.environment.hashPassword(bytesOf(password)));
  }

  /** The root selector, which has the rules outside parentheses, and then the others. */
  get selectors(): readonly [Selector, ...Selector[]] {
    return this.#selectors;
  }

  /** Only such a user's description names databases, because Redis rejects even `alldbs`. */
  get hasDatabaseRules(): boolean {
    return this.#selectors.some(({ databases }) => databases !== undefined);
  }

  get flags(): string[] {
    const flags = [this.#isEnabled ? "on" : "off"];
    if (this.#isPasswordless) flags.push("nopass");
    flags.push(this.#payloadFlag ?? "sanitize-payload");
    return flags;
  }

  /** Returns a copy with the rules applied. A selector may span several words. Throws RuleError. */
  with(words: readonly string[]): UserRules {
    const copy = this.#clone();
    for (const rule of joinSelectors(words)) {
      try {
        copy.#apply(rule);
      } catch (error) {
        throw error instanceof RuleError ? error.inRule(rule) : error;
      }
    }
    return copy;
  }

  /** Returns rules that turn a new user into this one. Each selector in parentheses is one item. */
  describe(): string[] {
    const [root, ...others] = this.#selectors;
    const { hasDatabaseRules } = this;
    return [
      ...this.flags,
      ...Array.from(this.#passwordHashes, (hash) => `#${hash}`),
      ...root.describe(hasDatabaseRules),
      ...others.map((selector) => `(${selector.describe(hasDatabaseRules).map(quoteInSelector).join(" ")})`),
    ];
  }

  /** True if both have the same description, apart from the payload flag, which has no effect. */
  isEquivalentTo(other: UserRules): boolean {
    const [a, b] = [this, other].map((rules) =>
      rules.describe().filter((rule) => !/^(skip-)?sanitize-payload$/.test(rule)),
    );
    return a!.join(" ") === b!.join(" ");
  }

  #clone(): UserRules {
    const copy = new UserRules(this.environment);
    const [root, ...others] = this.#selectors;
    copy.#isEnabled = this.#isEnabled;
    copy.#isPasswordless = this.#isPasswordless;
    copy.#payloadFlag = this.#payloadFlag;
    copy.#passwordHashes = new Set(this.#passwordHashes);
    copy.#selectors = [root.clone(), ...others]; // no rule changes the other selectors
    return copy;
  }

  #apply(rule: string): void {
    const keyword = lowerAscii(rule);
    switch (keyword) {
      case "":
        return;
      case "on":
      case "off":
        this.#isEnabled = keyword === "on";
        return;
      case "sanitize-payload":
      case "skip-sanitize-payload":
        this.#payloadFlag = keyword;
        return;
      case "nopass":
      case "resetpass":
        this.#isPasswordless = keyword === "nopass";
        return this.#passwordHashes.clear();
      case "clearselectors":
        this.#selectors = [this.#selectors[0]];
        return;
      case "reset":
        for (const each of ["off", "resetpass", "sanitize-payload"]) this.#apply(each);
        this.#selectors = [Selector.create(this.environment)];
        return;
      default:
        if (/^[><#!]/.test(rule)) return this.#applyPasswordRule(rule[0]!, rule.slice(1));
        if (rule.startsWith("(")) return this.#addSelector(rule.slice(1, -1));
        return this.#selectors[0].apply(rule);
    }
  }

  /** `>` adds a password and `<` removes one. `#` and `!` do the same with a hash. */
  #applyPasswordRule(operator: string, operand: string): void {
    const hash = "><".includes(operator) ? this.environment.hashPassword(bytesOf(operand)) : operand;
    if (!/^[0-9a-f]{64}$/.test(hash)) throw new RuleError("badHash");
    if (">#".includes(operator)) {
      this.#passwordHashes.add(hash);
      this.#isPasswordless = false;
    } else if (!this.#passwordHashes.delete(hash)) throw new RuleError("noSuchPassword");
  }

  #addSelector(text: string): void {
    const rules = splitWords(text);
    if (rules === undefined) throw new RuleError("syntax");
    const selector = Selector.create(this.environment);
    for (const rule of rules) selector.apply(rule);
    this.#selectors.push(selector);
  }
}

/** Joins the words from each opening parenthesis to the next closing one into a single rule. */
function joinSelectors(words: readonly string[]): string[] {
  const rules: string[] = [];
  for (let at = 0; at < words.length; at++) {
    const start = at;
    if (words[start]!.startsWith("(")) while (at < words.length && !words[at]!.endsWith(")")) at++;
    if (at === words.length) throw new RuleError("openSelector").inRule(words[start]!);
    rules.push(words.slice(start, at + 1).join(" "));
  }
  return rules;
}

/** Quotes a rule that would otherwise end its selector or open a quoted string. */
const quoteInSelector = (rule: string): string => (/["']|\)$/.test(rule) ? quote(rule) : rule);
