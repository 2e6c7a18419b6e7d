// Reads RESP2 arrays of bulk strings in place: commands, and the engine's replies. This process has encoded both, so
// they are complete and valid.
import { byteText } from "../base/byte-text.ts";
import { joinBytes } from "../base/copies.ts";
import { encodeRequest, type Part } from "../resp/encode.ts";

const CR = 13;
const ZERO = 48;

export class RespCursor {
  /** The current bulk string is bytes[from, to). */
  from = 0;
  to = 0;

  /** @param at the offset of the next header */
  constructor(
    readonly bytes: Uint8Array,
    public at = 0,
  ) {}

  get isAtEnd(): boolean {
    return this.at >= this.bytes.length;
  }

  /** Reads the header of an array, and returns the array's length. */
  nextArray(): number {
    return this.#nextLength();
  }

  /** Moves to the next bulk string. */
  nextBulk(): this {
    const length = this.#nextLength();
    this.from = this.at;
    this.to = this.from + length;
    this.at = this.to + 2;
    return this;
  }

  /** Returns a view of the current bulk string. */
  bulk(): Uint8Array {
    return this.bytes.subarray(this.from, this.to);
  }

  /** Returns the current bulk string as a byte string. */
  text(): string {
    return byteText(this.bytes, this.from, this.to);
  }

  #nextLength(): number {
    const { bytes } = this;
    let at = this.at + 1;
    let length = 0;
    for (; at < bytes.length && bytes[at] !== CR; at++) length = length * 10 + bytes[at]! - ZERO;
    this.at = at + 2;
    return length;
  }
}

/** A cursor over encoded commands. It allocates nothing unless the caller asks for an argument. */
export class CommandCursor extends RespCursor {
  /** The number of unread arguments of the current command. */
  argumentsLeft = 0;

  /** Moves to the name of the next command. Returns false at the end of the input. */
  nextCommand(): boolean {
    if (this.skipArguments() >= this.bytes.length) return false;
    this.argumentsLeft = this.nextArray();
    return this.nextArgument();
  }

  /** Returns false at the end of the command. */
  nextArgument(): boolean {
    if (this.argumentsLeft === 0) return false;
    this.argumentsLeft--;
    this.nextBulk();
    return true;
  }

  /** Returns the offset after the current command. */
  skipArguments(): number {
    while (this.argumentsLeft > 0) this.nextArgument();
    return this.at;
  }

  /** Compares the current argument with a word of upper-case letters, ignoring case. */
  is(word: string): boolean {
    if (this.to - this.from !== word.length) return false;
    for (let i = 0; i < word.length; i++)
      if ((this.bytes[this.from + i]! & ~32) !== word.charCodeAt(i)) return false;
    return true;
  }

  /** Reads an HPEXPIREAT command from its name on, and returns its time. */
  readFieldExpiryMs(): number {
    this.nextArgument();
    this.nextArgument();
    return Number(this.text());
  }
}

/** Encodes the commands again. `rewrite` returns the new words of a command, or undefined to keep it. */
export function rewriteCommands(
  requests: Uint8Array,
  rewrite: (words: readonly Uint8Array[]) => readonly Part[] | undefined,
): Uint8Array {
  const commands: Uint8Array[] = [];
  for (const cursor = new RespCursor(requests); !cursor.isAtEnd;) {
    const words = Array.from({ length: cursor.nextArray() }, () => cursor.nextBulk().bulk());
    commands.push(encodeRequest(rewrite(words) ?? words));
  }
  return joinBytes(commands);
}
