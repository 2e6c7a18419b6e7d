// Writes the compact text of a value, in pieces of any size from MIN_PIECE_BYTES:
//
//   writer.begin(cell);
//   while (!writer.isDone()) send(buffer, writer.write(document, buffer, size));
//
// The state contains only cells and slots (offsets of cells in the document's block). Between two pieces, the writer
// and the document may move, but the document must not change.
import { Bytes } from "../../../base/bytes";
import { Char } from "../characters";
import { MAX_DEPTH } from "../limits";
import { CELL_BYTES, Cell, Cells, Constants, NO_CELL, TAG_CONSTANT } from "../tree/cell";
import { Document } from "../tree/document";
import { Escapes } from "../tree/escapes";
import { Container, StringNode } from "../tree/nodes";
import { renderNumber } from "./number";

/** A piece ends when less room is left. It suffices for a number and the closing brackets of all containers. */
const MARGIN_BYTES: u32 = 160;
export const MIN_PIECE_BYTES: u32 = 256;
/** The length of \u0000. */
export const MAX_ESCAPE_BYTES: u32 = 6;

/** The rest of an open container. */
@unmanaged
class Frame {
  /** The slot of the next cell. */
  slot: u32;
  endSlot: u32;
  /** The closing bracket, or 0 outside the outermost container. */
  closer: u32;
}

/** A writer occupies TEXT_WRITER_BYTES: its fields, and a Frame for each depth. */
@unmanaged
export class TextWriter {
  /** The next value or key, or NO_CELL at the end. */
  private cell: Cell;
  /** If `cell` is a string that was begun: the number of its bytes that were written, plus one. Otherwise 0. */
  private stringProgress: u32;
  private depth: u32;

  begin(cell: Cell): void {
    this.cell = cell;
    this.stringProgress = this.depth = 0;
    const frame = this.frame(0);
    frame.slot = frame.endSlot = frame.closer = 0;
  }

  @inline isDone(): bool {
    return this.cell == NO_CELL;
  }

  /** Writes the next piece to the `room` bytes at `to`, and returns its length. */
  write(document: Document, to: usize, room: u32): u32 {
    assert(room >= MIN_PIECE_BYTES && !this.isDone());
    const limit = to + room - MARGIN_BYTES;
    const block = document.block;
    const lastVector = block + max(document.capacity, 16) - 16;
    // The innermost frame is kept in variables, because each output byte would force its fields to be read again.
    let frame = this.frame(this.depth);
    let slot = frame.slot;
    let endSlot = frame.endSlot;
    let closer = frame.closer;
    let cell = this.cell;
    let at = to;
    while (at < limit) {
      const node = block + Cells.offset(cell);
      if (Cells.isString(cell)) {
        const length = StringNode.length(node);
        if (!StringNode.hasEscapes(node) && length <= <u32>(limit - at) && this.stringProgress == 0) {
          store<u8>(at, Char.QUOTE);
          // Copying a whole vector is faster, and the margin has room for it.
          if (length <= 16 && node < lastVector) v128.store(at, v128.load(node, 1), 1);
          else Bytes.copy(at + 1, StringNode.bytes(node), length);
          store<u8>(at + length, Char.QUOTE, 1);
          at += length + 2;
        } else {
          at = this.continueString(node, at, limit);
          if (this.stringProgress != 0) break;
        }
      } else if (Cells.isContainer(cell)) {
        assert(this.depth < MAX_DEPTH);
        frame.slot = slot;
        frame = this.frame(++this.depth);
        slot = <u32>(Container.items(node) - block);
        frame.endSlot = endSlot = slot + Container.count(node) * Container.itemBytes(Cells.tag(cell));
        frame.closer = closer = Cells.isObject(cell) ? Char.CLOSE_BRACE : Char.CLOSE_BRACKET;
        store<u8>(at++, Cells.isObject(cell) ? Char.OPEN_BRACE : Char.OPEN_BRACKET);
        if (slot != endSlot) {
          cell = load<Cell>(block + slot);
          slot += CELL_BYTES;
          continue;
        }
      } else if (Cells.tag(cell) == TAG_CONSTANT) {
        store<u64>(at, Constants.text(cell));
        at += Constants.textBytes(cell);
      } else {
        at += renderNumber(document, cell, at);
      }
      while (slot == endSlot) {
        if (closer == 0) {
          this.cell = NO_CELL;
          return <u32>(at - to);
        }
        store<u8>(at++, closer);
        frame = this.frame(--this.depth);
        slot = frame.slot;
        endSlot = frame.endSlot;
        closer = frame.closer;
      }
      // In an object, an odd number of cells remains after a key.
      const isAfterKey = u32(closer == Char.CLOSE_BRACE) & ((endSlot - slot) / CELL_BYTES);
      store<u8>(at++, select(Char.COLON, Char.COMMA, isAfterKey));
      cell = load<Cell>(block + slot);
      slot += CELL_BYTES;
    }
    frame.slot = slot;
    this.cell = cell;
    return <u32>(at - to);
  }

  /** Writes a string until it ends or the output reaches `limit`. Returns the end of the output. */
  private continueString(node: usize, to: usize, limit: usize): usize {
    const bytes = StringNode.bytes(node);
    const length = StringNode.length(node);
    let at = to;
    let done: u32 = 0;
    if (this.stringProgress == 0) store<u8>(at++, Char.QUOTE);
    else done = this.stringProgress - 1;
    while (done < length && at < limit) {
      const count = min(length - done, <u32>(limit - at) / MAX_ESCAPE_BYTES + 1);
      at = writeEscaped(at, bytes + done, count);
      done += count;
    }
    this.stringProgress = done < length ? done + 1 : 0;
    if (done == length) store<u8>(at++, Char.QUOTE);
    return at;
  }

  @inline private frame(depth: u32): Frame {
    return changetype<Frame>(changetype<usize>(this) + offsetof<TextWriter>() + depth * offsetof<Frame>());
  }
}

export const TEXT_WRITER_BYTES: u32 = offsetof<TextWriter>() + (MAX_DEPTH + 1) * offsetof<Frame>();

/** Writes the content of a string, at most MAX_ESCAPE_BYTES for each byte. Returns the end of the output. */
export function writeEscaped(to: usize, ptr: usize, length: u32): usize {
  const end = ptr + length;
  let at = to;
  for (let from = ptr; from < end; from++) {
    const plainBytes = <u32>(Escapes.find(from, end) - from);
    Bytes.copy(at, from, plainBytes);
    at += plainBytes;
    from += plainBytes;
    if (from == end) break;
    const byte = <u32>load<u8>(from);
    const letter = Escapes.letter(byte);
    store<u16>(at, Char.BACKSLASH | (letter << 8));
    at += 2;
    if (letter != Char.U) continue;
    const low = byte & 15;
    store<u32>(at, 0x30303030 + ((byte >> 4) << 16) + ((low < 10 ? low : low + 39) << 24)); // 39: from ":" to "a"
    at += 4;
  }
  return at;
}
