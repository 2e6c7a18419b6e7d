// Counts and checks the replies of one connection, without decoding them and without allocating.
import { printable } from "../../test/support/resp.ts";

const [CR, LF, ZERO] = [13, 10, 48];
const [SIMPLE, ERROR, INTEGER, BULK, BULK_ERROR, VERBATIM] = [43, 45, 58, 36, 33, 61];
const [ARRAY, SET, PUSH, MAP] = [42, 126, 62, 37];
const MINUS = 45;

export interface Expectations {
  /** The error replies that do not fail a run. Default: none. */
  readonly allowedErrors?: RegExp;
  /** If true, a reply that is a negative integer fails the run. */
  readonly rejectsNegativeIntegers?: boolean;
  /** The exact replies to each request. Default: any replies. */
  readonly reply?: string;
}

export class ReplyCounter {
  readonly #expected: Buffer;
  #expectedOffset = 0;
  /** The number of nested values that the current reply still lacks. */
  #missingValues = 0;
  /** The bytes of a bulk string that are still to skip. */
  #skip = 0;
  /** The first byte of the current line, or 0 between lines. */
  #type = 0;
  #number = 0;
  #isNegative = false;
  #error = "";

  constructor(private readonly expectations: Expectations = {}) {
    this.#expected = Buffer.from(expectations.reply ?? "");
  }

  /**
   * Reads the next `length` bytes of the connection, and returns the number of replies that they complete. Throws
   * an Error with the text of an unexpected reply. An error inside an array, as in the reply to EXEC, counts too.
   */
  count(input: Uint8Array, length: number): number {
    let replies = 0;
    for (let at = 0; at < length;) {
      if (this.#skip > 0) {
        const step = Math.min(this.#skip, length - at);
        this.#skip -= step;
        at += step;
        continue;
      }
      const byte = input[at++]!;
      if (this.#type === 0) this.#type = byte;
      else if (byte === LF) replies += this.#endLine() ? 1 : 0;
      else if (byte === CR) continue;
      else if (this.#type === ERROR) this.#error += String.fromCharCode(byte);
      else if (byte === MINUS) this.#isNegative = true;
      else this.#number = (this.#number * 10 + byte - ZERO) | 0;
    }
    if (this.#expected.length > 0) this.#compare(input, length);
    return replies;
  }

  /** Returns true if the line completes a reply. */
  #endLine(): boolean {
    const type = this.#type;
    const number = this.#number;
    const isNegative = this.#isNegative;
    this.#type = this.#number = 0;
    this.#isNegative = false;
    if (type === BULK_ERROR) {
      this.#type = ERROR;
      return false;
    }
    if ((type === BULK || type === VERBATIM) && !isNegative) {
      this.#skip = number;
      this.#type = SIMPLE; // the CRLF after the string is like the end of an empty line
      return false;
    }
    if (type === ERROR) {
      if (this.expectations.allowedErrors?.test(this.#error) !== true)
        throw new Error(`unexpected reply: -${this.#error}`);
      this.#error = "";
    }
    if (this.#missingValues > 0) this.#missingValues--;
    else if (type === INTEGER && isNegative && this.expectations.rejectsNegativeIntegers === true)
      throw new Error(`unexpected reply: :-${number}`);
    if (type === MAP) this.#missingValues += 2 * number;
    else if ((type === ARRAY || type === SET || type === PUSH) && !isNegative) this.#missingValues += number;
    return this.#missingValues === 0;
  }

  #compare(input: Uint8Array, length: number): void {
    const expected = this.#expected;
    let offset = this.#expectedOffset;
    for (let at = 0; at < length; at++) {
      if (input[at] !== expected[offset])
        throw new Error(`unexpected reply: ${printable(input.subarray(Math.max(0, at - offset), length))}`);
      if (++offset === expected.length) offset = 0;
    }
    this.#expectedOffset = offset;
  }
}
