// Lets tests parse JSON text at any address, and write it in the smallest pieces.
import { parseDocument } from "../modules/json/text/parse";
import { MIN_PIECE_BYTES, TEXT_WRITER_BYTES, TextWriter } from "../modules/json/text/writer";
import { Document } from "../modules/json/tree/document";

const GUARD: u64 = 0xffffffffffffffff;

/** Writes the compact form of a text at `to`, and overwrites some bytes after it. Returns its length or a refusal. */
export function rewriteJson(ptr: usize, length: u32, to: usize): i32 {
  const document = changetype<Document>(memory.data(offsetof<Document>(), 4));
  const writer = changetype<TextWriter>(memory.data(TEXT_WRITER_BYTES, 4));
  const status = parseDocument(document, ptr, length);
  if (status != 0) return status;
  let at = to;
  for (writer.begin(document.root()); !writer.isDone();) {
    const end = at + MIN_PIECE_BYTES;
    store<u64>(end, GUARD);
    at += writer.write(document, at, MIN_PIECE_BYTES);
    assert(at <= end && load<u64>(end) == GUARD, "a piece exceeds its room");
  }
  assert(at - to <= document.textBytes, "the text is longer than its measure");
  document.close();
  return <i32>(at - to);
}
