// Parses the one-line `syntax` string of a command into the argument tree that COMMAND DOCS returns. The
// notation is similar to that of the Redis command reference:
//
//   key                       a named argument. Its type comes from `typeOfName` and defaults to string
//   increment:double          an explicit type: string, integer, double, key, pattern or unix-time
//   auth~password             an argument that help texts show under the name after `~`
//   key@1                     a key that belongs to key spec 1. By default, keys use specs 0, 1, … in order,
//                             and any further keys use the last spec
//   KEEPTTL  change=CH        a literal token. Its name is the token in lower case, or the part before `=`.
//                             Tokens are upper case or quoted: equal="="
//   EX seconds                an argument preceded by a token. A named token (limit=LIMIT) takes no argument
//   limit(offset count)       a named block of arguments
//   condition(NX | XX)        a choice of one alternative
//   LIMIT limit(offset count) a block or choice preceded by a token
//   [key]  key...             optional; repeatable. [key...] is both
//   GET... pattern            repeatable together with its token: GET a GET b
//   seconds ^2.6.12           added in that version. !2.8.12 means deprecated since that version
//
// Example (SET):
//   key value [condition(NX | XX) ^2.6.12] [GET ^6.2.0]
//   [expiration(EX seconds ^2.6.12 | ... | KEEPTTL ^6.0.0)]
import type { CommandSpec } from "./row.ts";

const argumentTypes = [
  "string",
  "integer",
  "double",
  "key",
  "pattern",
  "unix-time",
  "pure-token",
  "oneof",
  "block",
] as const;
export type ArgumentType = (typeof argumentTypes)[number];

/** An argument in the COMMAND DOCS reply. The fields are in reply order. */
export interface Argument {
  readonly name: string;
  readonly type: ArgumentType;
  /** Default: `name`. */
  readonly displayText?: string;
  readonly keySpec?: number;
  readonly token?: string;
  readonly since?: string;
  readonly deprecatedSince?: string;
  readonly optional: boolean;
  readonly multiple: boolean;
  readonly multipleToken: boolean;
  readonly parts: readonly Argument[];
}

/** Default argument types by argument name. */
export const typeOfName: Readonly<Record<string, ArgumentType>> = {
  key: "key",
  pattern: "pattern",
  count: "integer",
  cursor: "integer",
  milliseconds: "integer",
  numkeys: "integer",
  offset: "integer",
  port: "integer",
  seconds: "integer",
  slot: "integer",
  "unix-time-seconds": "unix-time",
  "unix-time-milliseconds": "unix-time",
};

/**
 * Parses a syntax string.
 * @param keySpecs the number of key specs that the command has
 * @throws Error if the string is invalid, which is a bug in the command table
 */
export function parseSyntax(syntax: string, keySpecs: number): readonly Argument[] {
  const parser = new Parser(syntax, keySpecs);
  const parts = parser.sequence();
  parser.end();
  return parts;
}

/**
 * Splits a syntax string into lexemes: quoted tokens (`name="TOKEN"`, `"TOKEN"...`), `]...`, brackets, bars,
 * and any other text between spaces and brackets.
 */
const pieces = /(?:[^\s[\]()|"]+=)?"[^"]*"(?:\.\.\.)?|[\])]\.\.\.|[[\]()|]|[^\s[\]()|"]+/g;
const word = /^(?:([^="]+)=)?(?:"([^"]*)"|([A-Z][A-Z0-9_-]*))(\.\.\.)?$/;
const operand = /^(.*?)(?:~(.*?))?(?::(string|integer|double|key|pattern|unix-time))?(?:@(\d+))?(\.\.\.)?$/;

interface Word {
  readonly name: string | undefined;
  readonly token: string;
  readonly repeats: boolean;
}

class Parser {
  readonly #pieces: readonly string[];
  #at = 0;
  #nextKeySpec = 0;

  constructor(
    private readonly syntax: string,
    private readonly keySpecs: number,
  ) {
    this.#pieces = syntax.match(pieces) ?? [];
  }

  /** Parses arguments up to a closing bracket, a bar or the end of the input. */
  sequence(): Argument[] {
    const parts: Argument[] = [];
    for (let piece = this.#peek(); piece !== undefined && !/^[\])|]/.test(piece); piece = this.#peek()) {
      parts.push(this.#argument());
    }
    return parts;
  }

  end(): void {
    if (this.#at < this.#pieces.length) this.#fail();
  }

  #argument(): Argument {
    if (this.#peek() !== "[") return this.#marked(this.#plain());
    this.#at++;
    const inner = this.#argument();
    if (this.#take() !== "]") this.#fail();
    return { ...inner, optional: true };
  }

  #plain(): Argument {
    const found = this.#word();
    if (found === undefined) return this.#named({});
    const { name, token, repeats } = found;
    if (name === undefined && this.#isOperandNext()) {
      const argument = this.#named({ token });
      return repeats ? { ...argument, multiple: true, multipleToken: true } : argument;
    }
    return argumentOf({ name: name ?? token.toLowerCase(), type: "pure-token", token, multiple: repeats });
  }

  /** Parses a name, followed by either an optional type or a parenthesized group. */
  #named(before: { token?: string }): Argument {
    const piece = this.#take() ?? this.#fail();
    const [, name, displayText, explicitType, explicitSpec, repeats] = operand.exec(piece) ?? this.#fail();
    if (name === undefined || !/^[^\s^![\]()|]+$/.test(name)) return this.#fail();
    if (this.#peek() === "(") return this.#group({ name, ...before });
    const type = (explicitType as ArgumentType | undefined) ?? typeOfName[name] ?? "string";
    const fields = {
      name,
      type,
      ...(displayText !== undefined && { displayText }),
      ...before,
      multiple: repeats !== undefined,
    };
    if (explicitSpec === undefined && type !== "key") return argumentOf(fields);
    const keySpec =
      explicitSpec === undefined ? Math.min(this.#nextKeySpec, this.keySpecs - 1) : Number(explicitSpec);
    this.#nextKeySpec = keySpec + 1;
    // COMMAND INFO shows no key spec for JSON.DEBUG.
    return argumentOf({ ...fields, ...(keySpec >= 0 && { keySpec }) });
  }

  #group(head: { name: string; token?: string }): Argument {
    this.#at++;
    const alternatives = [this.sequence()];
    while (this.#peek() === "|") {
      this.#at++;
      alternatives.push(this.sequence());
    }
    const close = this.#take();
    if (close !== ")" && close !== ")...") this.#fail();
    const type = alternatives.length === 1 ? "block" : "oneof";
    if (type === "oneof" && alternatives.some((parts) => parts.length !== 1)) this.#fail();
    return argumentOf({ ...head, type, multiple: close === ")...", parts: alternatives.flat() });
  }

  /** Applies the version markers (`^` and `!`) that follow an argument. */
  #marked(argument: Argument): Argument {
    let marked = argument;
    for (let piece = this.#peek(); piece?.startsWith("^") || piece?.startsWith("!"); piece = this.#peek()) {
      const version = piece.slice(1);
      marked = piece.startsWith("^")
        ? { ...marked, since: version }
        : { ...marked, deprecatedSince: version };
      this.#at++;
    }
    return marked;
  }

  #word(): Word | undefined {
    const match = word.exec(this.#peek() ?? "");
    if (match === null) return undefined;
    this.#at++;
    const [, name, quoted, bare, repeats] = match;
    return { name, token: quoted ?? bare ?? this.#fail(), repeats: repeats !== undefined };
  }

  #isOperandNext(): boolean {
    const piece = this.#peek();
    return piece !== undefined && !/^[[\]()|^!]/.test(piece) && !word.test(piece);
  }

  #peek(): string | undefined {
    return this.#pieces[this.#at];
  }

  #take(): string | undefined {
    return this.#pieces[this.#at++];
  }

  #fail(): never {
    const near = this.#pieces.slice(Math.max(0, this.#at - 1)).join(" ");
    throw new Error(`syntax "${this.syntax}" cannot be read near "${near}"`);
  }
}

function argumentOf(fields: Pick<Argument, "name" | "type"> & Partial<Argument>): Argument {
  return { optional: false, multiple: false, multipleToken: false, parts: [], ...fields };
}

/** Returns text such as `key value [NX | XX]`, which is empty for a command without arguments. */
export const syntaxText = ({ syntax = "", keys = [] }: CommandSpec): string =>
  parseSyntax(syntax, keys.length).map(formatArgument).join(" ");

/** Formats an argument in the notation of the Redis command reference. */
function formatArgument(argument: Argument): string {
  const { name, type, displayText = name, token, optional, multiple, multipleToken, parts } = argument;
  const inner = parts.map(formatArgument).join(type === "oneof" ? " | " : " ");
  if (type === "pure-token") return optional ? `[${token}]` : token || name.toUpperCase();
  const needsBrackets = type === "oneof" && (!optional || token !== undefined || multiple);
  const value = needsBrackets ? `<${inner}>` : inner || displayText;
  const once = token === undefined ? value : `${token} ${value}`;
  const text = multiple ? `${once} [${multipleToken ? once : value} ...]` : once;
  return optional ? `[${text}]` : text;
}
