// Parses JSON text into a document. The accepted language, the error texts and their positions are those of
// RedisJSON. See input.ts for the conventions.
import { REFUSED_OUT_OF_MEMORY } from "../../../abi";
import { refuse } from "../../../wire/refusal";
import { Char } from "../characters";
import { MAX_DEPTH, MAX_TEXT_BYTES, refuseSize } from "../limits";
import { Builder } from "../tree/builder";
import { Cell, FALSE, NULL, TRUE } from "../tree/cell";
import { Document } from "../tree/document";
import { FAILED, Input } from "./input";
import { readNumber } from "./readnumber";
import { readString } from "./readstring";
import { isUtf8 } from "./utf8";

const INPUT: usize = memory.data(offsetof<Input>(), 4);
const EOF_IN_LIST = "EOF while parsing a list";
const EOF_IN_OBJECT = "EOF while parsing an object";
const KEY_EXPECTED = "key must be a string";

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
  if (status == 0) status = Builder.finish(document);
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

/** @param depth the number of containers around the value */
function readValue(input: Input, at: usize, depth: u32): usize {
  const byte = input.peek(at);
  if (byte == Char.QUOTE) return readString(input, at);
  if (byte - Char.ZERO <= 9 || byte == Char.MINUS) return readNumber(input, at);
  if (byte == Char.OPEN_BRACE || byte == Char.OPEN_BRACKET) {
    if (depth == MAX_DEPTH) return input.reject(at, "recursion limit exceeded");
    return byte == Char.OPEN_BRACE ? readObject(input, at, depth + 1) : readArray(input, at, depth + 1);
  }
  if (byte == Char.T) return readWord(input, at, "true", TRUE);
  if (byte == Char.F) return readWord(input, at, "false", FALSE);
  if (byte == Char.N) return readWord(input, at, "null", NULL);
  return input.reject(at, "expected value");
}

function readWord(input: Input, at: usize, word: string, cell: Cell): usize {
  for (let i = 1; i < word.length; i++) {
    if (input.peek(at + i) != word.charCodeAt(i)) return input.reject(at + i, "expected ident");
  }
  return input.push(cell, at + word.length);
}

function readArray(input: Input, from: usize, depth: u32): usize {
  const start = Builder.position();
  let at = Whitespace.skip(input, from + 1);
  if (at == input.end) return input.fail(at, EOF_IN_LIST);
  while (input.peek(at) != Char.CLOSE_BRACKET) {
    at = readValue(input, at, depth);
    if (at == FAILED) return FAILED;
    at = Whitespace.skip(input, at);
    if (input.peek(at) == Char.CLOSE_BRACKET) break;
    if (input.peek(at) != Char.COMMA) return input.reject(at, "expected `,` or `]`", EOF_IN_LIST);
    at = Whitespace.skip(input, at + 1);
    if (input.peek(at) == Char.CLOSE_BRACKET) return input.reject(at, "trailing comma");
  }
  return Builder.closeArray(input.document, start) ? at + 1 : input.failForMemory();
}

function readObject(input: Input, from: usize, depth: u32): usize {
  const start = Builder.position();
  let at = Whitespace.skip(input, from + 1);
  if (at == input.end) return input.fail(at, EOF_IN_OBJECT);
  while (input.peek(at) != Char.CLOSE_BRACE) {
    if (input.peek(at) != Char.QUOTE) return input.reject(at, KEY_EXPECTED);
    at = readString(input, at);
    if (at == FAILED) return FAILED;
    at = Whitespace.skip(input, at);
    if (input.peek(at) != Char.COLON) return input.reject(at, "expected `:`", EOF_IN_OBJECT);
    at = readValue(input, Whitespace.skip(input, at + 1), depth);
    if (at == FAILED) return FAILED;
    at = Whitespace.skip(input, at);
    if (input.peek(at) == Char.CLOSE_BRACE) break;
    if (input.peek(at) != Char.COMMA) return input.reject(at, "expected `,` or `}`", EOF_IN_OBJECT);
    at = Whitespace.skip(input, at + 1);
    if (input.peek(at) == Char.CLOSE_BRACE) return input.reject(at, "trailing comma");
  }
  return Builder.closeObject(input.document, start) ? at + 1 : input.failForMemory();
}

abstract class Whitespace {
  /** Most texts are compact, so only the first test is inlined. */
  @inline static skip(input: Input, at: usize): usize {
    return input.peek(at) > <u32>Char.SPACE ? at : Whitespace.skipRun(at, input.end);
  }

  private static skipRun(from: usize, end: usize): usize {
    let at = from;
    for (; at < end; at++) {
      const byte = <u32>load<u8>(at);
      if (byte != Char.SPACE && byte != Char.LINE_FEED && byte != Char.TAB && byte != Char.CARRIAGE_RETURN)
        break;
    }
    return at;
  }
}
