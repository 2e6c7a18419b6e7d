// The state that the parser's functions share. Each function takes the address at which its token starts, pushes
// the value on the Builder, and returns the address after the token. It returns FAILED after setting `status`.
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { Cause, Refusal } from "../../../wire/refusal";
import { Char } from "../characters";
import { Builder } from "../tree/builder";
import { Cell } from "../tree/cell";
import { Document } from "../tree/document";
import { scalarTextBytes } from "../tree/measure";

export const FAILED: usize = 0;
export const EOF_IN_VALUE = "EOF while parsing a value";

@unmanaged
export class Input {
  document: Document;
  start: usize;
  end: usize;
  errorPrefix: string;
  status: i32;
  /** Starts as the length of the text, and is corrected to the value's `Measure.textBytes`. */
  textBytes: u32;

  /** Returns the byte at `at`, or 0 at the end of the text. */
  @inline peek(at: usize): u32 {
    return at < this.end ? <u32>load<u8>(at) : 0;
  }

  /** Pushes a value whose text ends before `next`, and is as long as `Measure` counts it. */
  @inline push(cell: Cell, next: usize): usize {
    return Builder.push(cell) ? next : this.failForMemory();
  }

  /** Pushes a float or a string that may have escapes. Such a value can have another length when it is written. */
  pushRespelled(cell: Cell, from: usize, next: usize): usize {
    this.textBytes += scalarTextBytes(this.document, cell) - <u32>(next - from);
    return this.push(cell, next);
  }

  failForMemory(): usize {
    this.status = REFUSED_OUT_OF_MEMORY;
    return FAILED;
  }

  /** Reports an unexpected byte at `at`, or with `eofMessage` that the text ends there. */
  reject(at: usize, message: string, eofMessage: string = EOF_IN_VALUE): usize {
    return at < this.end ? this.fail(at + 1, message) : this.fail(at, eofMessage);
  }

  /** Reports an error after the bytes before `next`. Columns count bytes; after a line feed, the column is 0. */
  fail(next: usize, message: string, cause: Cause = Cause.Unsupported): usize {
    let line: u32 = 1;
    let lineStart = this.start;
    for (let at = this.start; at < next; at++) {
      if (load<u8>(at) != Char.LINE_FEED) continue;
      line++;
      lineStart = at + 1;
    }
    const refusal = Refusal.begin(this.errorPrefix, cause).text(message).text(" at line ").integer(line);
    this.status = refusal
      .text(" column ")
      .integer(next - lineStart)
      .status();
    return FAILED;
  }
}
