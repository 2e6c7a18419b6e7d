// Splits a query string into tokens. The longest token wins, and punctuation without a meaning separates words.

export type Dialect = 1 | 2;

export type AffixKind = "prefix" | "suffix" | "infix";

type Punctuation = '"' | "|" | "(" | ")" | "{" | "}" | "[" | "]" | ":" | ";" | "-" | "~" | "*" | "%" | "=>";

export type TokenKind =
  | "word"
  | "number"
  /** `@name` */
  | "field"
  /** `$name` */
  | "parameter"
  | AffixKind
  | Punctuation
  | "end"
  // Only in dialect 1:
  | "stopWord"
  // Only in dialect 2:
  | "quoted"
  | "comparison"
  /** `w'pattern'` */
  | "wildcard";

export interface Token {
  readonly kind: TokenKind;
  /** Without quotes, stars, `@` and `$`, but with its backslashes. Empty for punctuation. */
  readonly text: string;
  readonly offset: number;
  /** The offset after the token. */
  readonly end: number;
  /** True if `text` is the name of a parameter. */
  readonly isParameter: boolean;
}

const PUNCTUATION = /=>|["|(){}[\]:;~*%-]/y;
const COMPARISON = /[\t-\r ]*(?:[!=<>]=|[<>])(?=[\t-\r ]*[+-]?(?:\.?\d|\$|inf))/iy;
const WORD_PART = /[\w\x80-\xff]+|\\[\t-\r -/:-@[-`{-~]/y;
const ESCAPE = /\\([\t-\r -/:-@[-`{-~])/g;

// In RediSearch, `-inf` is a number even at the start of `-information`. Here it must be a whole word.
const NUMBER = {
  1: /-?\d+(?:\.\d+)?(?:[eE]-?\d+)?|[+-]?inf(?![\w\x80-\xff\\])/y,
  2: /[+-]?(?:(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?|inf(?![\w\x80-\xff\\]))/iy,
} as const;

/** Removes each backslash that precedes punctuation or white space. */
export const unescaped = (text: string): string => text.replace(ESCAPE, "$1");

export class Lexer {
  readonly #query: string;
  readonly #dialect: Dialect;
  readonly #isStopWord: (word: string) => boolean;

  constructor(query: string, dialect: Dialect, isStopWord: (word: string) => boolean) {
    this.#query = query;
    this.#dialect = dialect;
    this.#isStopWord = isStopWord;
  }

  /** Returns the token that follows `previous`, or the first token. */
  after(previous: Token | undefined): Token {
    if (this.#dialect === 2 && previous?.kind === "field") {
      const operator = this.#match(COMPARISON, previous.end, "comparison");
      if (operator !== undefined) return { ...operator, text: operator.text.trimStart() };
    }
    for (let at = previous?.end ?? 0; at < this.#query.length; at++) {
      const token = this.#term(at) ?? this.#name("@", "field", at) ?? this.#match(PUNCTUATION, at);
      if (token !== undefined) return token;
    }
    return {
      kind: "end",
      text: "",
      offset: previous?.offset ?? 0,
      end: this.#query.length,
      isParameter: false,
    };
  }

  /** A value with or without stars around it. */
  #term(offset: number): Token | undefined {
    const isSuffix = this.#query[offset] === "*";
    const value = this.#value(isSuffix ? offset + 1 : offset);
    if (value === undefined) return undefined;
    const isPrefix = this.#query[value.end] === "*";
    const takesStars = this.#dialect === 2 ? value.text !== "" : !value.isParameter;
    if (!takesStars) return isSuffix ? undefined : value;
    if (isPrefix) return { ...value, kind: isSuffix ? "infix" : "prefix", offset, end: value.end + 1 };
    if (isSuffix) return { ...value, kind: "suffix", offset };
    if (value.kind !== "word") return value;
    if (this.#dialect === 1) return this.#isStopWord(value.text) ? { ...value, kind: "stopWord" } : value;
    const pattern = value.text === "w" ? this.#quoted(value.end) : undefined;
    return pattern?.kind === "quoted" ? { ...pattern, kind: "wildcard", offset } : value;
  }

  #value(offset: number): Token | undefined {
    const wordEnd = this.#wordEnd(offset);
    const number = this.#match(NUMBER[this.#dialect], offset, "number");
    if (number !== undefined && number.end >= wordEnd) return number;
    if (wordEnd > offset) return this.#token("word", offset, wordEnd);
    return this.#name("$", "parameter", offset) ?? (this.#dialect === 2 ? this.#quoted(offset) : undefined);
  }

  #name(sigil: string, kind: TokenKind, offset: number): Token | undefined {
    if (this.#query[offset] !== sigil) return undefined;
    const end = this.#wordEnd(offset + 1);
    return end > offset + 1 ? this.#token(kind, offset, end, this.#query.slice(offset + 1, end)) : undefined;
  }

  /** Text in single or double quotes. A quote after a backslash ends the text only if no other quote follows. */
  #quoted(offset: number): Token | undefined {
    const query = this.#query;
    const quote = query[offset];
    if (quote !== '"' && quote !== "'") return undefined;
    let close = offset;
    do {
      const next = query.indexOf(quote, close + 1);
      if (next < 0) break;
      close = next;
    } while (query[close - 1] === "\\");
    if (close === offset) return undefined;
    const text = query.slice(offset + 1, close);
    return this.#token(text === "" ? "word" : "quoted", offset, close + 1, text);
  }

  #wordEnd(offset: number): number {
    let end = offset;
    for (WORD_PART.lastIndex = offset; WORD_PART.test(this.#query);) end = WORD_PART.lastIndex;
    return end;
  }

  /** Without `kind`, the match is punctuation, which is its own kind. */
  #match(pattern: RegExp, offset: number, kind?: TokenKind): Token | undefined {
    pattern.lastIndex = offset;
    const text = pattern.exec(this.#query)?.[0];
    if (text === undefined) return undefined;
    return this.#token(kind ?? (text as Punctuation), offset, offset + text.length, kind ? text : "");
  }

  #token(kind: TokenKind, offset: number, end: number, text = this.#query.slice(offset, end)): Token {
    return { kind, text, offset, end, isParameter: kind === "parameter" };
  }
}
