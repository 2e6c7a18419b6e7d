// Finds the commands and their arguments in RESP that the tool itself has encoded. The input is trusted.
import { byteText } from "../../../resp/byte-text.ts";

const CR = 13;
const ZERO = 48;

/** A cursor over encoded commands. It allocates nothing unless the caller asks for an argument. */
export class CommandCursor {
  /** The offset after everything that has been read. */
  at = 0;
  /** The number of unread arguments of the current command. */
  argumentsLeft = 0;
  /** The current argument is `bytes[start, start + length)`. */
  start = 0;
  length = 0;

  constructor(readonly bytes: Uint8Array) {}

  /** Moves to the name of the next command. Returns false at the end of the input. */
  nextCommand(): boolean {
    if (this.skipArguments() >= this.bytes.length) return false;
    this.argumentsLeft = this.#header();
    return this.nextArgument();
  }

  /** Returns false at the end of the command. */
  nextArgument(): boolean {
    if (this.argumentsLeft === 0) return false;
    this.argumentsLeft--;
    this.length = this.#header();
    this.start = this.at;
    this.at += this.length + 2;
    return true;
  }

  /** Returns the offset after the current command. */
  skipArguments(): number {
    while (this.argumentsLeft > 0) this.nextArgument();
    return this.at;
  }

  /** Compares the current argument with a word of upper-case letters, ignoring case. */
  is(word: string): boolean {
    if (this.length !== word.length) return false;
    for (let i = 0; i < word.length; i++)
      if ((this.bytes[this.start + i]! & ~32) !== word.charCodeAt(i)) return false;
    return true;
  }

  get argument(): Uint8Array {
    return this.bytes.subarray(this.start, this.start + this.length);
  }

  get text(): string {
    return byteText(this.argument);
  }

  /** Reads an HPEXPIREAT command from its name on, and returns its time. */
  readFieldExpiryMs(): number {
    this.nextArgument();
    this.nextArgument();
    return Number(this.text);
  }

  #header(): number {
    const { bytes } = this;
    let value = 0;
    let at = this.at + 1;
    for (; at < bytes.length && bytes[at] !== CR; at++) value = value * 10 + bytes[at]! - ZERO;
    this.at = at + 2;
    return value;
  }
}
