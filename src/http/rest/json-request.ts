// Reads commands from a JSON body. `JSON.parse` does not fit: it rounds 64-bit integers, and it would build a
// deeply nested or overlong body before any limit applies. A decoded word takes many times its size in the body, so
// a request with very many words leaves most of them there until they are sent.
import { isUtf8 } from "node:buffer";
import { bytesOf, fromUnicode, toUnicode } from "../../base/byte-text.ts";
import { ReplyError } from "../../resp/errors.ts";
import { HttpError } from "../http-error.ts";

/** The name and the arguments of a command, as byte strings. */
export type Words = readonly string[];
/** The first words of a command, or all of them if there is no tail. */
export type Arguments = Words & { readonly tail?: Tail | undefined };

/** Words that are valid, but not decoded yet. */
export interface Tail {
  readonly count: number;
  /** Decodes up to `count` words, which the caller keeps only briefly. */
  take(count: number): Arguments;
  /** Like `take`, for words that are kept until the response. Throws an HttpError if the request has too many. */
  keep(count: number): Arguments;
}

/** An error replaces a command that cannot run. The other commands of its pipeline still run. */
export type Command = Arguments | ReplyError;

const EMPTY_COMMAND = new ReplyError("ERR empty command");
const NULL_ARGUMENT = new ReplyError("ERR null args are not supported");

/** After this many words of a request, a command has a tail behind its first `HEAD_WORDS`. */
const EAGER_WORDS = 65_536;
/** Satisfies every arity, and leaves MSET's pairs complete. */
const HEAD_WORDS = 17;
const MAX_KEPT_WORDS = 1_048_576;

const COMMAND_HINT = 'send one command such as ["GET", "key"], or several to /pipeline';
const COMMANDS_HINT = 'send an array of commands such as [["GET", "key"]]';

/** A string without escapes. */
const PLAIN_STRING = /"[ !#-[\]-\xff]*"/y;
const LITERAL = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null/y;

/** @param body a byte string. Throws an HttpError. */
export function parseCommand(body: string): Command {
  const reader = new JsonReader(body, COMMAND_HINT);
  const command = reader.command();
  reader.end();
  return command;
}

/** Like `parseCommand`, for an array of commands. */
export function parseCommands(body: string, maxCount: number): readonly Command[] {
  const reader = new JsonReader(body, COMMANDS_HINT);
  const commands: Command[] = [];
  for (let hasMore = reader.openArray(); hasMore; hasMore = reader.nextElement())
    if (commands.push(reader.command()) > maxCount)
      throw new HttpError(413, `ERR max pipeline length exceeded: the limit is ${maxCount} commands`);
  reader.end();
  if (commands.length === 0) throw new HttpError(400, "ERR empty pipeline request");
  return commands;
}

class JsonReader {
  #at = 0;
  #wordCount = 0;
  #keptCount = 0;

  /** @param hint describes a valid body, for error messages */
  constructor(
    private readonly text: string,
    private readonly hint: string,
  ) {
    if (/[\x80-\xff]/.test(text) && !isUtf8(bytesOf(text)))
      throw new HttpError(400, "ERR failed to parse the body: it is not valid UTF-8");
  }

  command(): Command {
    const words: string[] = [];
    let hasNull = false;
    let tailAt = 0;
    let count = 0;
    for (let hasMore = this.openArray(); hasMore; hasMore = this.nextElement()) {
      if (count === HEAD_WORDS) tailAt = this.#at;
      const word = this.#word();
      if (word === undefined) hasNull = true;
      else if (count < HEAD_WORDS || this.#wordCount + count < EAGER_WORDS) words.push(word);
      count++;
    }
    this.#wordCount += count;
    if (hasNull) return NULL_ARGUMENT;
    if (words.length === count) return count === 0 ? EMPTY_COMMAND : words;
    return Object.assign(words.slice(0, HEAD_WORDS), { tail: this.#tail(tailAt, count - HEAD_WORDS) });
  }

  #tail(at: number, count: number): Tail {
    const take = (wanted: number): Arguments => {
      const words: string[] = [];
      for (this.#at = at; words.length < Math.min(wanted, count); this.nextElement())
        words.push(this.#word()!);
      return wanted >= count ? words : Object.assign(words, { tail: this.#tail(this.#at, count - wanted) });
    };
    const keep = (wanted: number): Arguments => {
      this.#keptCount += Math.min(wanted, count);
      if (this.#keptCount <= MAX_KEPT_WORDS) return take(wanted);
      throw new HttpError(
        413,
        `ERR too many arguments for this command: the limit is ${MAX_KEPT_WORDS} per request`,
      );
    };
    return { count, take, keep };
  }

  #word(): string | undefined {
    return this.#peek() === '"' ? this.#string() : this.#literal();
  }

  /** Returns true if the array has an element. */
  openArray(): boolean {
    if (!this.#skip("[")) this.#fail("an array");
    return !this.#skip("]");
  }

  /** Returns false at the end of the array. */
  nextElement(): boolean {
    if (this.#skip(",")) return true;
    return this.#skip("]") ? false : this.#fail("',' or ']'");
  }

  end(): void {
    if (this.#peek() !== undefined) this.#fail("the end");
  }

  /** Returns a number or a boolean as it is written, and undefined for null. */
  #literal(): string | undefined {
    const from = this.#at;
    LITERAL.lastIndex = from;
    if (!LITERAL.test(this.text)) this.#fail("a string, a number or a boolean");
    const word = this.text.slice(from, (this.#at = LITERAL.lastIndex));
    return word === "null" ? undefined : word;
  }

  #string(): string {
    const { text } = this;
    const from = this.#at;
    PLAIN_STRING.lastIndex = from;
    if (PLAIN_STRING.test(text)) return text.slice(from + 1, (this.#at = PLAIN_STRING.lastIndex) - 1);
    let end = from + 1;
    while (end < text.length && text[end] !== '"') end += text[end] === "\\" ? 2 : 1;
    try {
      const quoted = text.slice(from, end + 1);
      const word = /[\x80-\xff]|\\u/.test(quoted)
        ? fromUnicode(JSON.parse(toUnicode(quoted)) as string)
        : (JSON.parse(quoted) as string);
      this.#at = end + 1;
      return word;
    } catch {
      return this.#fail("a valid string");
    }
  }

  /** Returns the next character after any white space. */
  #peek(): string | undefined {
    for (; ; this.#at++) {
      const next = this.text[this.#at];
      if (next !== " " && next !== "\n" && next !== "\r" && next !== "\t") return next;
    }
  }

  #skip(character: string): boolean {
    if (this.#peek() !== character) return false;
    this.#at++;
    return true;
  }

  #fail(expected: string): never {
    throw new HttpError(
      400,
      `ERR failed to parse the body: expected ${expected} at byte ${this.#at}; ${this.hint}`,
    );
  }
}
