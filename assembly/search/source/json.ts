// WebAssembly exports that read the values of a JSON document for a search index. A value is identified by its cell.
import {
  SOURCE_ARRAY,
  SOURCE_BOOLEAN,
  SOURCE_BUFFER_BYTES,
  SOURCE_INVALID_PATH,
  SOURCE_NULL,
  SOURCE_NUMBER,
  SOURCE_OBJECT,
  SOURCE_STRING,
} from "../../abi";
import { recordOf } from "../../kinds/extended";
import { Budget } from "../../modules/json/budget";
import { compilePath } from "../../modules/json/path/compile";
import { findValues, releasePaths } from "../../modules/json/path/evaluate";
import { Matches } from "../../modules/json/path/matches";
import { isInvalidPath } from "../../modules/json/path/scanner";
import { TEXT_WRITER_BYTES, TextWriter } from "../../modules/json/text/writer";
import { Cell, Cells, NULL, TRUE } from "../../modules/json/tree/cell";
import { Document } from "../../modules/json/tree/document";
import { ArrayNode, Container, StringNode } from "../../modules/json/tree/nodes";
import { doubleOf } from "../../modules/json/tree/scalars";
import { setResult, sourceBuffer } from "./document";
import { FINGERPRINT } from "./fingerprint";

/** Paths run for every write and every result, so a small document gets far fewer steps than in a JSON command. */
const BASE_STEPS: u64 = 500_000;
const STEPS_PER_TEXT_BYTE: u64 = 64;
const MAX_STEPS: u64 = 20_000_000;

/** An index reads no deeper than the items of the arrays in an array. */
const ARRAY_DEPTH: u32 = 2;
/** Makes a word a NaN, which differs from every JSON number. */
const NOT_A_NUMBER: u64 = 0x7ff8 << 48;

const WRITER = changetype<TextWriter>(memory.data(TEXT_WRITER_BYTES, 4));

/**
 * Evaluates a path, or only compiles it if `entry` is 0. All paths until `sourceReleasePaths` share one budget.
 * @returns the number of matches, SOURCE_INVALID_PATH or a REFUSED_ code
 */
export function sourceMatch(entry: usize, text: usize, length: u32): i32 {
  const path = compilePath(text, length);
  if (path < 0) return isInvalidPath(path) ? SOURCE_INVALID_PATH : path;
  if (entry == 0) return 0;
  const document = recordOf<Document>(entry);
  Budget.restrict(min(BASE_STEPS + STEPS_PER_TEXT_BYTE * document.textBytes, MAX_STEPS));
  const status = findValues(path, document);
  return status < 0 ? status : Matches.count();
}

/** Returns the steps since `sourceReleasePaths`. */
export function sourceSpentSteps(): f64 {
  return <f64>Budget.spent();
}

/**
 * Continues a fingerprint with the `count` matches of the last path. Returns NaN if the document may exceed a limit.
 * Analysing a field can evaluate its path twice.
 */
export function sourceMatchesFingerprint(entry: usize, count: u32, previous: f64): f64 {
  if (2 * Budget.spent() > BASE_STEPS) return NaN;
  FINGERPRINT.begin(previous);
  for (let i: u32 = 0; i < count; i++) addValue(recordOf<Document>(entry), Matches.value(i), ARRAY_DEPTH);
  return FINGERPRINT.end();
}

/** Adds everything that an index can read of a value. No field accepts an object. */
function addValue(document: Document, cell: Cell, depth: u32): void {
  FINGERPRINT.bytes += 8;
  if (Cells.isNumber(cell)) return FINGERPRINT.add(reinterpret<u64>(doubleOf(document, cell)));
  const count = Cells.isArray(cell) && depth > 0 ? Container.count(document.node(cell)) : 0;
  FINGERPRINT.add(NOT_A_NUMBER | ((<u64>count) << 8) | (sourceType(cell) << 1) | u32(cell == TRUE));
  if (Cells.isString(cell))
    FINGERPRINT.addText(StringNode.bytes(document.node(cell)), StringNode.length(document.node(cell)));
  for (let i: u32 = 0; i < count && !FINGERPRINT.isTooLarge(); i++)
    addValue(document, ArrayNode.item(document.node(cell), i), depth - 1);
}

export function sourceMatchAt(index: u32): Cell {
  return Matches.value(index);
}

export function sourceReleasePaths(): void {
  releasePaths();
}

/** Returns a SOURCE_ constant. */
export function sourceType(cell: Cell): u32 {
  if (Cells.isNumber(cell)) return SOURCE_NUMBER;
  if (Cells.isString(cell)) return SOURCE_STRING;
  if (Cells.isContainer(cell)) return Cells.isArray(cell) ? SOURCE_ARRAY : SOURCE_OBJECT;
  return cell == NULL ? SOURCE_NULL : SOURCE_BOOLEAN;
}

/** Returns a number, 1 or 0 for a boolean, and NaN for any other value. */
export function sourceNumber(entry: usize, cell: Cell): f64 {
  if (Cells.isNumber(cell)) return doubleOf(recordOf<Document>(entry), cell);
  return Cells.isBoolean(cell) ? f64(cell == TRUE) : NaN;
}

export function sourceString(entry: usize, cell: Cell): void {
  const node = recordOf<Document>(entry).node(cell);
  setResult(StringNode.bytes(node), StringNode.length(node));
}

export function sourceItemCount(entry: usize, array: Cell): u32 {
  return Container.count(recordOf<Document>(entry).node(array));
}

export function sourceItem(entry: usize, array: Cell, index: u32): Cell {
  return ArrayNode.item(recordOf<Document>(entry).node(array), index);
}

export function sourceBeginText(cell: Cell): void {
  WRITER.begin(cell);
}

/** Writes the next piece of the value's JSON text. Returns true if it is the last piece. */
export function sourceWriteText(entry: usize): bool {
  setResult(sourceBuffer(), WRITER.write(recordOf<Document>(entry), sourceBuffer(), SOURCE_BUFFER_BYTES));
  return WRITER.isDone();
}
