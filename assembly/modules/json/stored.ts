// The RDB form of a document: one text field, which contains JSON text, or CBOR in the newest version.
import { REFUSED_WITH_TEXT } from "../../status";
import { mix } from "../../base/digest";
import { RDB_PAYLOAD_DAMAGED } from "../../rdb/format";
import { Field, MIN_PIECE_ROOM, PRODUCER_STATE_BYTES } from "../../rdb/module/field";
import { Cause, Refusal, refuse } from "../../wire/refusal";
import { readCbor } from "./cbor/read";
import { parseDocument } from "./text/parse";
import { MIN_PIECE_BYTES, TEXT_WRITER_BYTES, TextWriter } from "./text/writer";
import { shrinkToFit } from "./tree/copy";
import { Document } from "./tree/document";

export const TEXT_VERSION: u32 = 3;
export const CBOR_VERSION: u32 = 4;

const DIGEST_PIECE_BYTES: u32 = 2048;
const DIGEST_PIECE: usize = memory.data(DIGEST_PIECE_BYTES);
const DIGEST_WRITER: usize = memory.data(TEXT_WRITER_BYTES, 4);

export function saveField(document: Document): void {
  if (TEXT_WRITER_BYTES > PRODUCER_STATE_BYTES || MIN_PIECE_BYTES > MIN_PIECE_ROOM) unreachable();
  if (Field.index == 0) Field.setProducer(writePiece, max(document.textBytes, "null".length));
  else Field.setEnd();
}

function writePiece(record: usize, state: usize, isFirst: bool, to: usize, room: u32): u32 {
  const document = changetype<Document>(record);
  const writer = changetype<TextWriter>(state);
  if (isFirst) writer.begin(document.root());
  return writer.isDone() ? 0 : writer.write(document, to, room);
}

/** Mixes in the document's text. The ends of the pieces depend only on the text. */
export function digestText(document: Document, digest: usize): void {
  const writer = changetype<TextWriter>(DIGEST_WRITER);
  for (writer.begin(document.root()); !writer.isDone();)
    mix(digest, DIGEST_PIECE, writer.write(document, DIGEST_PIECE, DIGEST_PIECE_BYTES));
}

export function loadField(document: Document): i32 {
  if (Field.index != 0) return Field.isEnd() ? 0 : RDB_PAYLOAD_DAMAGED;
  if (!Field.isText()) return RDB_PAYLOAD_DAMAGED;
  const status =
    Field.version == CBOR_VERSION
      ? readCbor(document, Field.text, Field.textLength)
      : parseDocument(document, Field.text, Field.textLength);
  if (status != 0) return explainRefusal(status);
  shrinkToFit(document);
  return 0;
}

/** Distinguishes a document beyond the limits from a syntax error. */
function explainRefusal(status: i32): i32 {
  if (Refusal.hasCause(status, Cause.Depth))
    return refuse("a JSON document with more than 127 levels of nesting");
  if (Refusal.hasCause(status, Cause.Size)) return refuse("a JSON document of more than 96 MiB");
  return status == REFUSED_WITH_TEXT ? RDB_PAYLOAD_DAMAGED : status;
}
