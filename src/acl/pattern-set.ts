// The key patterns or the channel patterns of a selector.
import { bytesOf } from "../base/byte-text.ts";
import { Glob } from "../base/glob.ts";
import { hasSeparator, RuleError } from "./rule-error.ts";

/** Access bits. A command that uses only a key's metadata (TYPE, EXISTS) needs a pattern, but neither bit. */
export const READ = 1;
export const WRITE = 2;
export const READ_WRITE = READ | WRITE;

export interface Pattern {
  readonly text: string;
  readonly glob: Glob;
  readonly access: number;
}

export class PatternSet {
  /** In the order in which they were added. Empty if `allowsAll` is set. */
  readonly patterns: Pattern[];
  readonly #indexOf: Map<string, number>;

  constructor(
    readonly allowsAll: boolean,
    patterns: readonly Pattern[] = [],
  ) {
    this.patterns = [...patterns];
    this.#indexOf = new Map(patterns.map(({ text }, index) => [text, index]));
  }

  clone(): PatternSet {
    return new PatternSet(this.allowsAll, this.patterns);
  }

  /** Adds a pattern, or adds access to an existing pattern. Throws RuleError. */
  add(text: string, access: number): void {
    if (hasSeparator(text)) throw new RuleError("syntax");
    const index = this.#indexOf.get(text) ?? this.patterns.length;
    const granted = this.patterns[index]?.access ?? 0;
    this.patterns[index] = { text, glob: new Glob(bytesOf(text)), access: granted | access };
    this.#indexOf.set(text, index);
  }

  /** True if a single pattern matches the name in bytes[from, from + length) and grants all of `access`. */
  allows(bytes: Uint8Array, from: number, length: number, access: number): boolean {
    const { patterns } = this;
    for (let i = 0; i < patterns.length; i++) {
      const pattern = patterns[i]!;
      if ((pattern.access & access) === access && pattern.glob.matches(bytes, from, length)) return true;
    }
    return this.allowsAll;
  }

  /** True if the set has exactly this pattern, with all of `access`, or allows every name. */
  includes(text: string, access: number): boolean {
    const index = this.#indexOf.get(text);
    return this.allowsAll || (index !== undefined && (this.patterns[index]!.access & access) === access);
  }
}
