// Writes instructions (program.ts), and compiles the parts of a path that cannot nest: names, indexes, slices and
// literals. The caller reserves the room. The functions that return an i32 return 0 or a refusal.
import { Bytes } from "../../../base/bytes";
import { parseBound, parsedDouble } from "../../../base/double";
import { parse, parsedInteger } from "../../../base/integers";
import { isUtf8 } from "../../../base/utf8";
import { Char } from "../characters";
import {
  CELL_BYTES,
  Cell,
  Cells,
  FALSE,
  NULL,
  TAG_DOUBLE,
  TAG_INTEGER,
  TAG_STRING,
  TRUE,
} from "../tree/cell";
import { StringNode } from "../tree/nodes";
import { INDEXES, Instruction, LITERAL, NAMES, SLICE } from "./program";
import { END_OF_TEXT, MAX_INDEX, Scanner, isNameCharacter, isQuote } from "./scanner";

@unmanaged
export class Writer extends Scanner {
  /** The address of the next byte of output. */
  out: usize;

  /** Starts an instruction. Its body is the output until `close`. */
  @inline open(kind: u32): Instruction {
    const instruction = changetype<Instruction>(this.out);
    instruction.kind = kind;
    this.out += offsetof<Instruction>();
    return instruction;
  }

  /** Returns `status`. */
  @inline close(instruction: Instruction, status: i32 = 0): i32 {
    instruction.size = <u32>(this.out - changetype<usize>(instruction));
    return status;
  }

  @inline private put<T>(value: T): void {
    store<T>(this.out, value);
    this.out += sizeof<T>();
  }

  /** `name` */
  bareName(): i32 {
    const segment = this.open(NAMES);
    const start = this.at;
    let at = start;
    while (at < this.end && isNameCharacter(load<u8>(at))) at++;
    const length = <u32>(at - start);
    this.put<u32>(length);
    Bytes.copy(this.out, start, length);
    this.out += length;
    this.at = at;
    return this.close(segment);
  }

  /** `"a", 'b'` */
  quotedNames(): i32 {
    const segment = this.open(NAMES);
    do {
      if (!isQuote(this.peek())) return this.expected("a name in quotes");
      const name = this.out;
      this.put<u32>(0);
      const status = this.quotedText();
      if (status != 0) return status;
      store<u32>(name, this.out - name - 4);
    } while (this.accept(Char.COMMA));
    return this.close(segment);
  }

  /** `1, -2` or `start:end:step` */
  indexesOrSlice(): i32 {
    const first = this.isAtNumber() ? this.integer() : 0;
    if (this.accept(Char.COLON)) return this.slice(first);
    const segment = this.open(INDEXES);
    this.put<i32>(first);
    while (this.accept(Char.COMMA)) {
      if (!this.isAtNumber()) return this.expected("an index");
      this.put<i32>(this.integer());
    }
    return this.close(segment);
  }

  private slice(start: i32): i32 {
    const segment = this.open(SLICE);
    this.put<i32>(start);
    this.put<i32>(this.isAtNumber() ? this.integer() : MAX_INDEX);
    const hasStep = this.accept(Char.COLON) && this.isAtNumber();
    if (hasStep && this.current() <= Char.ZERO) return this.expected("a positive step");
    this.put<i32>(hasStep ? this.integer() : 1);
    return this.close(segment);
  }

  /** A number, a string, `true`, `false` or `null` */
  literal(): i32 {
    const operand = this.open(LITERAL);
    if (isQuote(this.peek())) return this.close(operand, this.stringLiteral());
    if (this.isAtNumber()) this.numberLiteral();
    else if (this.acceptWord("true")) this.put<Cell>(TRUE);
    else if (this.acceptWord("false")) this.put<Cell>(FALSE);
    else if (this.acceptWord("null")) this.put<Cell>(NULL);
    else return this.expected("'@', '$', '(', a number, a string, true, false or null");
    return this.close(operand);
  }

  private stringLiteral(): i32 {
    this.put<Cell>(Cells.make(TAG_STRING, CELL_BYTES));
    // The size of the node's header depends on the length, so the text is written after the longest header.
    const node = this.out;
    const text = (this.out += StringNode.headBytes(u32.MAX_VALUE));
    const status = this.quotedText();
    const length = <u32>(this.out - text);
    memory.copy(StringNode.init(node, length, false), text, length);
    return status;
  }

  /** A number has no exponent. An integer outside the range of an i64 is a float. */
  private numberLiteral(): void {
    const start = this.at;
    this.integer();
    if (this.current() == Char.POINT && this.isDigitAt(this.at + 1)) {
      do this.at++;
      while (this.isDigitAt(this.at));
    }
    if (parse(start, <u32>(this.at - start))) {
      this.put<Cell>(Cells.make(TAG_INTEGER, CELL_BYTES));
      this.put<i64>(parsedInteger);
      this.put<bool>(false);
    } else {
      parseBound(start, <u32>(this.at - start));
      this.put<Cell>(Cells.make(TAG_DOUBLE, CELL_BYTES));
      this.put<f64>(parsedDouble);
    }
  }

  /** Writes the text between two quotes. Only the backslash and that quote can be escaped. */
  private quotedText(): i32 {
    const quote = this.current();
    const text = this.out;
    this.at++;
    // RedisJSON also skips spaces here, so " a" is the same as "a".
    this.peek();
    const start = this.at;
    for (; this.current() != quote; this.at++) {
      if (this.current() == END_OF_TEXT) return this.expected("a closing quote");
      if (this.current() == Char.BACKSLASH) {
        this.at++;
        if (this.current() != quote && this.current() != Char.BACKSLASH)
          return this.expected("a backslash or the enclosing quote after a backslash");
      }
      this.put<u8>(load<u8>(this.at));
    }
    const isValid = isUtf8(text, <u32>(this.out - text));
    this.at = isValid ? this.at + 1 : start;
    return isValid ? 0 : this.expected("text in UTF-8");
  }
}
