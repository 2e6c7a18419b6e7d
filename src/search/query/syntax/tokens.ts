// The parser's position in a query string, with one token of lookahead.
import type { ReplyError } from "../../../resp/errors.ts";
import { errorAt, overLimit } from "../errors.ts";
import { MAX_TERMS } from "../limits.ts";
import { type Dialect, Lexer, type Token, type TokenKind } from "./lexer.ts";

/** The tokens that stand for one text. */
const VALUES = { 1: ["word", "number"], 2: ["word", "number", "quoted", "parameter"] } as const;

export class Tokens {
  readonly dialect: Dialect;
  /** The `@name` tokens that have been consumed. */
  fieldCount = 0;
  readonly #lexer: Lexer;
  #next: Token;
  /** The last text that was consumed. An error at punctuation quotes it. */
  #lastText = "";
  #termCount = 0;

  constructor(query: string, dialect: Dialect, isStopWord: (word: string) => boolean) {
    this.dialect = dialect;
    this.#lexer = new Lexer(query, dialect, isStopWord);
    this.#next = this.#lexer.after(undefined);
  }

  get next(): Token {
    return this.#next;
  }

  /** Returns the token after `token`, without consuming anything. */
  peekAfter(token: Token): Token {
    return this.#lexer.after(token);
  }

  isAt(...kinds: TokenKind[]): boolean {
    return kinds.includes(this.#next.kind);
  }

  take(): Token {
    const token = this.#next;
    if (token.kind === "field") this.fieldCount++;
    this.#lastText = token.text || this.#lastText;
    this.#next = this.#lexer.after(token);
    return token;
  }

  accept(...kinds: TokenKind[]): Token | undefined {
    return this.isAt(...kinds) ? this.take() : undefined;
  }

  expect(...kinds: TokenKind[]): Token {
    if (!this.isAt(...kinds)) throw this.unexpected();
    return this.take();
  }

  acceptValue(): Token | undefined {
    return this.accept(...VALUES[this.dialect]);
  }

  expectValue(): Token {
    return this.expect(...VALUES[this.dialect]);
  }

  /** Counts one term towards the limit, and returns it. */
  counted<Term>(term: Term): Term {
    if (++this.#termCount > MAX_TERMS) throw overLimit(MAX_TERMS, "terms");
    return term;
  }

  /** Returns the syntax error for the next token. */
  unexpected(): ReplyError {
    return errorAt("Syntax error", { offset: this.#next.offset, text: this.#next.text || this.#lastText });
  }
}
