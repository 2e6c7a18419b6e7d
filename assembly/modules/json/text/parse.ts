// Parses JSON text into a document. The accepted language, the error texts and their positions are those of
// RedisJSON. See input.ts for the conventions.
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { isUtf8 } from "../../../base/utf8";
import { Cause, refuse } from "../../../wire/refusal";
import { Char } from "../characters";
import { MAX_DEPTH, MAX_TEXT_BYTES, refuseSize } from "../limits";
import { Builder } from "../tree/builder";
import { Cell, Constants, FALSE, NULL, TRUE } from "../tree/cell";
import { Document } from "../tree/document";
import { FAILED, Input } from "./input";
import { Numbers, readNumber } from "./readnumber";
import { Strings, readString } from "./readstring";

const INPUT: usize = memory.data(offsetof<Input>(), 4);
const EOF_IN_LIST = "EOF while parsing a list";
const EOF_IN_OBJECT = "EOF while parsing an object";

/**
 * Makes a zeroed record the document of a text. Returns 0 or a refusal, after which the record is zeroed again.
 * The document is not trimmed.
 * @param errorPrefix precedes the text of a syntax error
 */
export function parseDocument(document: Document, ptr: usize, length: u32, errorPrefix: string = ""): i32 {
  if (length > MAX_TEXT_BYTES) return refuseSize();
  // Most documents fit in this size, so the block rarely moves.
  if (!document.open(length + (length >> 2))) return REFUSED_OUT_OF_MEMORY;
  let status = parseValue(document, ptr, length, errorPrefix);
  if (status == 0) status = Builder.finish(document, changetype<Input>(INPUT).textBytes);
  if (status != 0) document.close();
  return status;
}

/**
 * Appends the value of a text to an open document, and pushes its cell on the Builder. Returns 0 or a refusal,
 * after which the Builder is empty.
 */
export function parseValue(document: Document, ptr: usize, length: u32, errorPrefix: string = ""): i32 {
  const input = changetype<Input>(INPUT);
  input.document = document;
  input.start = ptr;
  input.end = ptr + length;
  input.errorPrefix = errorPrefix;
  input.status = 0;
  input.textBytes = length;
  if (length > MAX_TEXT_BYTES) input.status = refuseSize();
  else if (!isUtf8(ptr, length)) input.status = refuse("Couldn't parse as UTF-8 string");
  else readText(input);
  if (input.status != 0) Builder.abandon();
  return input.status;
}

function readText(input: Input): void {
  let at = readValue(input, Whitespace.skip(input, input.start), 0);
  if (at == FAILED) return;
  at = Whitespace.skip(input, at);
  if (at < input.end) input.fail(at + 1, "trailing characters");
}

abstract class Items {
  /** Like `readValue`, but with the fast paths inlined: a call costs about as much as a short token. */
  @inline static read(input: Input, at: usize, depth: u32): usize {
    const byte = input.peek(at);
    if (byte == Char.QUOTE) return Strings.readShort(input, at);
    return byte - Char.ZERO <= 9 ? Numbers.readShort(input, at) : readValue(input, at, depth);
  }
}

/** @param depth the number of containers around the value */
function readValue(input: Input, at: usize, depth: u32): usize {
  const byte = input.peek(at);
  if (byte == Char.QUOTE) return readString(input, at);
  if (byte - Char.ZERO <= 9 || byte == Char.MINUS) return readNumber(input, at);
  if (byte == Char.OPEN_BRACE || byte == Char.OPEN_BRACKET) {
    if (depth == MAX_DEPTH) return input.fail(at + 1, "recursion limit exceeded", Cause.Depth);
    return byte == Char.OPEN_BRACE ? readObject(input, at, depth + 1) : readArray(input, at, depth + 1);
  }
  if (byte != Char.T && byte != Char.F && byte != Char.N) return input.reject(at, "expected value");
  return readConstant(input, at, byte == Char.T ? TRUE : byte == Char.F ? FALSE : NULL);
}

/** The first letter is known, so comparing the last four suffices. */
function readConstant(input: Input, at: usize, cell: Cell): usize {
  const length = Constants.textBytes(cell);
  let word = Constants.text(cell);
  if (length <= <u32>(input.end - at) && load<u32>(at + length - 4) == <u32>(word >> ((length - 4) << 3)))
    return input.push(cell, at + length);
  for (; input.peek(at) == <u8>word; word >>= 8) at++;
  return input.reject(at, "expected ident");
}

function readArray(input: Input, from: usize, depth: u32): usize {
  const start = Builder.position();
  let at = Whitespace.skip(input, from + 1);
  if (at == input.end) return input.fail(at, EOF_IN_LIST);
  if (input.peek(at) != Char.CLOSE_BRACKET) {
    while (true) {
      at = Items.read(input, at, depth);
      if (at == FAILED) return FAILED;
      if (input.peek(at) != Char.COMMA) {
        at = Whitespace.skip(input, at);
        if (input.peek(at) == Char.CLOSE_BRACKET) break;
        if (input.peek(at) != Char.COMMA) return input.reject(at, "expected `,` or `]`", EOF_IN_LIST);
      }
      at = Whitespace.skip(input, at + 1);
      if (input.peek(at) == Char.CLOSE_BRACKET) return input.reject(at, "trailing comma");
    }
    input.textBytes++; // the last item also counts with a comma
  }
  return Builder.closeArray(input.document, start) ? at + 1 : input.failForMemory();
}

function readObject(input: Input, from: usize, depth: u32): usize {
  const start = Builder.position();
  let at = Whitespace.skip(input, from + 1);
  if (at == input.end) return input.fail(at, EOF_IN_OBJECT);
  if (input.peek(at) != Char.CLOSE_BRACE) {
    while (true) {
      if (input.peek(at) == Char.CLOSE_BRACE) return input.reject(at, "trailing comma");
      if (input.peek(at) != Char.QUOTE) return input.reject(at, "key must be a string");
      at = Strings.readShort(input, at);
      if (at == FAILED) return FAILED;
      if (input.peek(at) != Char.COLON) {
        at = Whitespace.skip(input, at);
        if (input.peek(at) != Char.COLON) return input.reject(at, "expected `:`", EOF_IN_OBJECT);
      }
      at = Whitespace.skip(input, at + 1);
      at = Items.read(input, at, depth);
      if (at == FAILED) return FAILED;
      if (input.peek(at) != Char.COMMA) {
        at = Whitespace.skip(input, at);
        if (input.peek(at) == Char.CLOSE_BRACE) break;
        if (input.peek(at) != Char.COMMA) return input.reject(at, "expected `,` or `}`", EOF_IN_OBJECT);
      }
      at = Whitespace.skip(input, at + 1);
    }
    input.textBytes++; // the last member also counts with a comma
  }
  return Builder.closeObject(input.document, start) ? at + 1 : input.failForMemory();
}

abstract class Whitespace {
  /** Most texts are compact, so only the first test is inlined. */
  @inline static skip(input: Input, at: usize): usize {
    return input.peek(at) > <u32>Char.SPACE ? at : Whitespace.skipRun(input, at);
  }

  private static skipRun(input: Input, from: usize): usize {
    const WHITESPACE: u64 = 0x100002600; // a bit each for tab, line feed, carriage return and space
    let at = from;
    for (let byte: u32; (byte = input.peek(at)) <= <u32>Char.SPACE && ((WHITESPACE >> byte) & 1) != 0;) at++;
    input.textBytes -= <u32>(at - from);
    return at;
  }
}
