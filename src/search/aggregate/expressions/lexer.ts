// Splits an expression into tokens.
import { ReplyError } from "../../../resp/errors.ts";
import { echo } from "../../query/errors.ts";

export interface Token {
  readonly kind: "number" | "name" | "sign" | "property" | "string" | "end";
  /** Without the `@`, the quotes and the escapes. */
  readonly text: string;
  readonly offset: number;
}

const PATTERNS = [
  ["number", /\d+(?:\.\d+)?(?:e[+-]?\d+)?/iy],
  ["name", /[a-z]\w*/iy],
  ["sign", /[=!<>]=|&&|\|\||[-+*/%^(),!<>]/y],
] as const;

const SPACE = /[\t-\r ]/;
const PROPERTY_CHARACTER = /[\w\x80-\xff]/;
/** The characters that a backslash escapes: spaces and ASCII punctuation. */
const ESCAPABLE = /[\t-\r -/:-@[-`{-~]/;

export function syntaxError({ offset, text }: Omit<Token, "kind">, reason?: string): ReplyError {
  const suffix = reason === undefined ? "" : `: ${reason}`;
  return new ReplyError(`Syntax error at offset ${offset} near '${echo(text)}'${suffix}`);
}

export class Lexer {
  next: Token;
  #at = 0;

  constructor(private readonly source: string) {
    this.next = this.#read();
  }

  take(): Token {
    const token = this.next;
    this.next = this.#read();
    return token;
  }

  /** Consumes the next token if it is this sign. */
  accept(sign: string): boolean {
    return this.next.kind === "sign" && this.next.text === sign && this.take() !== undefined;
  }

  #read(): Token {
    const { source } = this;
    while (SPACE.test(source[this.#at] ?? "")) this.#at++;
    const offset = this.#at;
    const first = source[offset];
    if (first === undefined) return { kind: "end", text: "", offset };
    if (first === "@") {
      const text = this.#readWhile((character) => PROPERTY_CHARACTER.test(character));
      if (text !== "") return { kind: "property", text, offset };
    } else if (first === '"' || first === "'") {
      const text = this.#readWhile((character) => character !== first);
      if (source[this.#at++] === first) return { kind: "string", text, offset };
    }
    for (const [kind, pattern] of PATTERNS) {
      pattern.lastIndex = offset;
      const text = pattern.exec(source)?.[0];
      if (text === undefined) continue;
      this.#at += text.length;
      return { kind, text, offset };
    }
    throw syntaxError({ offset, text: source.slice(offset) });
  }

  /** Skips one character, and returns the following ones that belong to the token or are escaped. */
  #readWhile(belongs: (character: string) => boolean): string {
    const { source } = this;
    const characters: string[] = [];
    for (this.#at++; this.#at < source.length; this.#at++) {
      if (source[this.#at] === "\\" && ESCAPABLE.test(source[this.#at + 1] ?? "")) this.#at++;
      else if (!belongs(source[this.#at]!)) break;
      characters.push(source[this.#at]!);
    }
    return characters.join("");
  }
}
