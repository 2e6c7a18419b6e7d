// Replies with JSON text as one bulk string: the text of one value, or a text that a command composes.
//
//   const reply = JsonReply.begin();
//   reply.openObject(); reply.key(ptr, length); reply.value(document, cell); reply.closeObject();
//   return reply.finish();
//
// Commas and whitespace are added automatically. After the first failure, the methods write nothing, and `finish`
// returns the refusal.
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { Bytes } from "../../../base/bytes";
import { NOT_OPEN, closeWithBulk, openReply } from "../../../wire/deferred";
import { Reply } from "../../../wire/reply";
import { Char } from "../characters";
import { MAX_REPLY_BYTES, refuseReplySize } from "../limits";
import { Cell, Cells } from "../tree/cell";
import { Document } from "../tree/document";
import { Container, ObjectNode } from "../tree/nodes";
import { escapeBytes } from "../tree/scalars";
import { MIN_PIECE_BYTES, TEXT_WRITER_BYTES, TextWriter, writeEscaped } from "./writer";

const WRITER: usize = memory.data(TEXT_WRITER_BYTES, 4);
const CURRENT: usize = memory.data(offsetof<JsonReply>(), 4);

/** What precedes the next key or value. */
const enum After {
  /** The start of the text, or a key. */
  NOTHING,
  OPENING,
  ITEM,
}

/** Replies with the compact text of a value. Returns false and writes nothing if out of memory. */
export function replyJson(document: Document, cell: Cell): bool {
  const reply = JsonReply.begin();
  reply.value(document, cell);
  return reply.finish() == 0;
}

@unmanaged
export class JsonReply {
  private status: i32;
  /** The offsets of the reply and of its text in the arena. */
  private start: u32;
  private textStart: u32;
  private depth: u32;
  private after: After;
  private indent: usize;
  private indentLength: u32;
  private newline: usize;
  private newlineLength: u32;
  private space: usize;
  private spaceLength: u32;

  /** Starts the bulk string. No other reply may be written until `finish` or `abandon`. */
  static begin(): JsonReply {
    const reply = changetype<JsonReply>(CURRENT);
    reply.start = Reply.written();
    reply.status = openReply() == NOT_OPEN ? REFUSED_OUT_OF_MEMORY : 0;
    reply.textStart = Reply.written();
    reply.after = After.NOTHING;
    reply.depth = reply.indentLength = reply.newlineLength = reply.spaceLength = 0;
    return reply;
  }

  /** Sets the text that follows each line break, once for each open container. */
  setIndent(ptr: usize, length: u32): void {
    this.indent = ptr;
    this.indentLength = length;
  }

  /** Sets the text of a line break. One precedes each item, and the closing bracket after an item. */
  setNewline(ptr: usize, length: u32): void {
    this.newline = ptr;
    this.newlineLength = length;
  }

  /** Sets the text after each colon. */
  setSpace(ptr: usize, length: u32): void {
    this.space = ptr;
    this.spaceLength = length;
  }

  openArray(): void {
    this.open(Char.OPEN_BRACKET);
  }

  closeArray(): void {
    this.close(Char.CLOSE_BRACKET);
  }

  openObject(): void {
    this.open(Char.OPEN_BRACE);
  }

  closeObject(): void {
    this.close(Char.CLOSE_BRACE);
  }

  /** @param ptr valid UTF-8, without escapes */
  key(ptr: usize, length: u32): void {
    this.separate();
    this.byte(Char.QUOTE);
    if (this.hasRoom(length) && this.hasRoom(length + escapeBytes(ptr, length)))
      Reply.setEnd(writeEscaped(Reply.end(), ptr, length));
    this.byte(Char.QUOTE);
    this.colon();
  }

  value(document: Document, cell: Cell): void {
    if (this.status != 0) return;
    if ((this.indentLength | this.newlineLength | this.spaceLength) == 0) this.compact(document, cell);
    else if (this.isWithinLimit(this.whitespaceBytes(document, cell, this.depth)))
      this.formatted(document, cell);
  }

  /** Returns 0, or a refusal after which the bulk string is removed. */
  finish(): i32 {
    if (this.status == 0 && Reply.reserve(2)) {
      closeWithBulk(this.start);
      return 0;
    }
    this.abandon();
    return this.status != 0 ? this.status : REFUSED_OUT_OF_MEMORY;
  }

  /** Removes the bulk string. */
  abandon(): void {
    Reply.truncate(this.start);
  }

  private compact(document: Document, cell: Cell): void {
    this.separate();
    const writer = changetype<TextWriter>(WRITER);
    writer.begin(cell);
    while (!writer.isDone() && this.reserve(MIN_PIECE_BYTES)) {
      const length = writer.write(document, Reply.end(), Reply.room());
      if (this.isWithinLimit(length)) Reply.setEnd(Reply.end() + length);
    }
  }

  private formatted(document: Document, cell: Cell): void {
    if (!Cells.isContainer(cell)) return this.compact(document, cell);
    const node = document.node(cell);
    const isArray = Cells.isArray(cell);
    this.open(isArray ? Char.OPEN_BRACKET : Char.OPEN_BRACE);
    for (let i: u32 = 0; i < Container.count(node) && this.status == 0; i++) {
      if (!isArray) {
        this.compact(document, ObjectNode.key(node, i));
        this.colon();
      }
      this.formatted(document, document.child(cell, i));
    }
    this.close(isArray ? Char.CLOSE_BRACKET : Char.CLOSE_BRACE);
  }

  /** Returns what the whitespace options add to a value, so that too much is refused before any is written. */
  private whitespaceBytes(document: Document, cell: Cell, depth: u32): u64 {
    if (!Cells.isContainer(cell)) return 0;
    const node = document.node(cell);
    const count = Container.count(node);
    if (count == 0) return 0;
    const isArray = Cells.isArray(cell);
    let bytes = (this.lineBreakBytes(depth + 1) + (isArray ? 0 : this.spaceLength)) * count;
    for (let i: u32 = 0; i < count && bytes <= MAX_REPLY_BYTES; i++)
      bytes += this.whitespaceBytes(document, document.child(cell, i), depth + 1);
    return bytes + this.lineBreakBytes(depth);
  }

  private open(bracket: u32): void {
    this.separate();
    this.byte(bracket);
    this.depth++;
    this.after = After.OPENING;
  }

  private close(bracket: u32): void {
    this.depth--;
    if (this.after == After.ITEM) this.lineBreak();
    this.byte(bracket);
    this.after = After.ITEM;
  }

  private colon(): void {
    this.byte(Char.COLON);
    if (this.hasRoom(this.spaceLength)) append(this.space, this.spaceLength);
    this.after = After.NOTHING;
  }

  /** Writes what precedes a key or a value. */
  private separate(): void {
    if (this.after == After.ITEM) this.byte(Char.COMMA);
    if (this.after != After.NOTHING) this.lineBreak();
    this.after = After.ITEM;
  }

  private lineBreak(): void {
    if ((this.newlineLength | this.indentLength) == 0 || !this.hasRoom(this.lineBreakBytes(this.depth)))
      return;
    append(this.newline, this.newlineLength);
    if (this.indentLength != 0)
      for (let i: u32 = 0; i < this.depth; i++) append(this.indent, this.indentLength);
  }

  private lineBreakBytes(depth: u32): u64 {
    return <u64>this.indentLength * depth + this.newlineLength;
  }

  private byte(byte: u32): void {
    if (!this.hasRoom(1)) return;
    store<u8>(Reply.end(), byte);
    Reply.setEnd(Reply.end() + 1);
  }

  // The next three methods return false after any failure.

  private hasRoom(bytes: u64): bool {
    return this.isWithinLimit(bytes) && this.reserve(<u32>bytes);
  }

  private isWithinLimit(bytes: u64): bool {
    if (this.status == 0 && bytes > MAX_REPLY_BYTES - (Reply.written() - this.textStart))
      this.status = refuseReplySize();
    return this.status == 0;
  }

  private reserve(bytes: u32): bool {
    if (this.status == 0 && !Reply.reserve(bytes)) this.status = REFUSED_OUT_OF_MEMORY;
    return this.status == 0;
  }
}

function append(ptr: usize, length: u32): void {
  Bytes.copy(Reply.end(), ptr, length);
  Reply.setEnd(Reply.end() + length);
}
