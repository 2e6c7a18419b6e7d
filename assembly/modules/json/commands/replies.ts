// Replies with JSON values as RESP types, for JSON.RESP and for the formats EXPAND and EXPAND1. The functions
// that return an i32 return 0 or a refusal. The others need room for one line.
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { Args } from "../../../wire/args";
import {
  MAX_LINE_BYTES,
  Reply,
  replyArray,
  replyBoolean,
  replyBulk,
  replyInteger,
  replyMap,
  replyNull,
  replyDouble,
  replySimple,
} from "../../../wire/reply";
import { replyJson } from "../text/reply";
import { CELL_BYTES, Cell, Cells, NULL, TRUE } from "../tree/cell";
import { Document } from "../tree/document";
import { Container, StringNode } from "../tree/nodes";
import { doubleOf, integerOf, isUnsigned } from "../tree/scalars";
import { Request } from "./request";

// The reply formats of JSON.GET and JSON.ARRPOP.
export const FORMAT_UNKNOWN: u32 = 0;
/** JSON text. */
export const FORMAT_TEXT: u32 = 1;
/** RESP3 types for numbers, booleans and null, and JSON text for other values. */
export const FORMAT_EXPAND1: u32 = 2;
/** RESP3 types for all values. */
export const FORMAT_EXPAND: u32 = 3;

/** @param textName the command's name for FORMAT_TEXT */
export function formatOf(index: u32, textName: string): u32 {
  if (isExactly(index, textName)) return FORMAT_TEXT;
  if (isExactly(index, "EXPAND1")) return FORMAT_EXPAND1;
  return isExactly(index, "EXPAND") ? FORMAT_EXPAND : FORMAT_UNKNOWN;
}

/** Like `isWord`, but case-sensitive, as the names of formats are. */
export function isExactly(index: u32, word: string): bool {
  if (Args.length(index) != <u32>word.length) return false;
  for (let i = 0; i < word.length; i++) if (load<u8>(Args.ptr(index) + i) != word.charCodeAt(i)) return false;
  return true;
}

/** Returns true if the format shows the value as JSON text. */
export function isTextIn(format: u32, cell: Cell): bool {
  return (
    format == FORMAT_TEXT || (format == FORMAT_EXPAND1 && (Cells.isString(cell) || Cells.isContainer(cell)))
  );
}

/** Replies in the format `request.option`. */
export function replyFormatted(request: Request, cell: Cell): i32 {
  if (!isTextIn(request.option, cell)) return replyTree(request.document, cell, true);
  return replyJson(request.document, cell) ? 0 : REFUSED_OUT_OF_MEMORY;
}

/** Replies with a result that is a small integer. */
export function replyCount(_request: Request, cell: Cell): i32 {
  replyInteger(Cells.signed(cell));
  return 0;
}

export function replyNumber(document: Document, cell: Cell): void {
  if (Cells.isInteger(cell) && !isUnsigned(document, cell)) replyInteger(integerOf(document, cell));
  else replyDouble(doubleOf(document, cell));
}

export function replyString(document: Document, cell: Cell): i32 {
  const length = StringNode.length(document.node(cell));
  if (!Reply.reserve(length + MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  replyBulk(StringNode.bytes(document.node(cell)), length);
  return 0;
}

/**
 * @param isExpanded true for RESP3's maps and booleans; false for JSON.RESP, in which a container is an array that
 * starts with its bracket
 */
export function replyTree(document: Document, cell: Cell, isExpanded: bool): i32 {
  if (Cells.isString(cell)) return replyString(document, cell);
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  if (Cells.isContainer(cell)) return replyContainer(document, cell, isExpanded);
  if (Cells.isNumber(cell)) replyNumber(document, cell);
  else if (cell == NULL) replyNull();
  else if (isExpanded) replyBoolean(cell == TRUE);
  else replySimple(cell == TRUE ? "true" : "false");
  return 0;
}

function replyContainer(document: Document, cell: Cell, isExpanded: bool): i32 {
  const node = document.node(cell);
  const count = Container.count(node);
  const cells = Cells.isObject(cell) ? count << 1 : count;
  if (isExpanded && Cells.isObject(cell)) replyMap(count);
  else replyArray(isExpanded ? cells : 1 + cells);
  if (!isExpanded) replySimple(Cells.isObject(cell) ? "{" : "[");
  let status = 0;
  for (let i: u32 = 0; i < cells && status == 0; i++)
    status = replyTree(document, load<Cell>(Container.items(node) + i * CELL_BYTES), isExpanded);
  return status;
}
