// Reads the arguments of FT.CREATE and FT.SEARCH in turn, with RediSearch's errors for missing and malformed values.
import { ReplyError } from "../../resp/errors.ts";
import { parseDecimal } from "../analysis/numbers.ts";

const MISSING = "Expected an argument, but none provided";
const MALFORMED = "Could not convert argument to expected type";
const OUT_OF_BOUNDS = "Value is outside acceptable bounds";
const UNKNOWN = "Unknown argument";

const badArguments = (subject: string, reason: string): ReplyError =>
  new ReplyError(`Bad arguments for ${subject}: ${reason}`);

export const unsupported = (feature: string): ReplyError =>
  new ReplyError(`ERR FT.CREATE does not support ${feature}`);

const lowerCode = (code: number): number => (code >= 65 && code <= 90 ? code + 32 : code);

/** Ignores the case of ASCII letters. */
export function isKeyword(word: string, keyword: string): boolean {
  if (word.length !== keyword.length) return false;
  for (let i = 0; i < word.length; i++)
    if (lowerCode(word.charCodeAt(i)) !== lowerCode(keyword.charCodeAt(i))) return false;
  return true;
}

/** In every method, `subject` names the value in the error. */
export class Cursor {
  readonly #words: readonly string[];
  #position = 0;

  constructor(words: readonly string[]) {
    this.#words = words;
  }

  /** The index of the next word. */
  get position(): number {
    return this.#position;
  }

  get isAtEnd(): boolean {
    return this.#position === this.#words.length;
  }

  /** Consumes the next word if it is one of the keywords, in any case, and returns that keyword. */
  accept<const Keyword extends string>(...keywords: readonly Keyword[]): Keyword | undefined {
    const word = this.#words[this.#position];
    const keyword = word === undefined ? undefined : keywords.find((each) => isKeyword(word, each));
    if (keyword !== undefined) this.#position++;
    return keyword;
  }

  /** Throws if the next word is one of the keywords. */
  refuse(...keywords: readonly string[]): void {
    const keyword = this.accept(...keywords);
    if (keyword !== undefined) throw unsupported(keyword);
  }

  word(subject: string): string {
    if (this.isAtEnd) throw badArguments(subject, MISSING);
    return this.#words[this.#position++]!;
  }

  /** Returns the value of a field's option. */
  valueOf(option: string): string {
    if (this.isAtEnd) throw new ReplyError(`${option} requires an argument`);
    return this.word(option);
  }

  choice<const Keyword extends string>(subject: string, keywords: readonly Keyword[]): Keyword {
    const keyword = this.accept(...keywords);
    if (keyword === undefined) throw badArguments(subject, this.isAtEnd ? MISSING : UNKNOWN);
    return keyword;
  }

  number(subject: string, min: number, max: number): number {
    return this.#number(subject, min, max, Number.isFinite);
  }

  integer(subject: string, min: number, max = Infinity): number {
    return this.#number(subject, min, max, Number.isInteger);
  }

  /** Returns the words that follow their count. */
  list(subject: string): string[] {
    const count = this.integer(subject, 0);
    if (count > this.#words.length - this.#position) throw badArguments(subject, MISSING);
    return this.#words.slice(this.#position, (this.#position += count));
  }

  #number(subject: string, min: number, max: number, isValid: (value: number) => boolean): number {
    const value = parseDecimal(this.word(subject));
    if (!isValid(value)) throw badArguments(subject, MALFORMED);
    if (value < min) throw badArguments(subject, OUT_OF_BOUNDS);
    if (value > max) throw badArguments(subject, `${OUT_OF_BOUNDS} (at most ${max})`);
    return value === 0 ? 0 : value; // -0 would not survive `definitionWords`.
  }
}
