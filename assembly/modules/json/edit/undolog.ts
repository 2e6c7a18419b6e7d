// The undo log, which makes a command's writes atomic, also across documents. Every change in place first
// saves the old bytes here. Appended nodes need no entry: a rollback cuts them off.
//
//   let status = Journal.track(document);
//   … edits, until one returns a refusal …
//   return Journal.finish(status);
//
// An entry ends with its header, so that the undo log can be read backwards:
//
//   | saved bytes | document u32 | target u32 | length u32 | kind u32 |
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { Bytes } from "../../../base/bytes";
import { Scratch } from "../../../heap/scratch";
import { Budget } from "../budget";
import { compactIfNeeded } from "../tree/copy";
import { Document } from "../tree/document";

/** The saved bytes are a document's record. */
const TRACKED: u32 = 0;
/** The saved bytes were at the offset `target`. */
const OVERWRITTEN: u32 = 1;
/** The document was swapped with the document at `target`. */
const SWAPPED: u32 = 2;

@unmanaged
class Header {
  document: Document;
  target: u32;
  length: u32;
  kind: u32;
}

const ENTRIES = Scratch.at(memory.data(2048, 8), 2048);

/** Unless stated otherwise, a function returns 0 or a refusal. */
export abstract class UndoLog {
  /** Call it before the edits of a document. The record must not move until `finish`. */
  static track(document: Document): i32 {
    return add(TRACKED, document, 0, changetype<usize>(document), offsetof<Document>());
  }

  /** Call it before the bytes at `address` are overwritten. */
  static save(document: Document, address: usize, length: u32): i32 {
    return add(OVERWRITTEN, document, document.offsetOf(address), address, length);
  }

  /** Overwrites a cell or a bucket of an index. */
  static store(document: Document, address: usize, value: u32): i32 {
    const status = UndoLog.save(document, address, 4);
    if (status == 0) store<u32>(address, value);
    return status;
  }

  /** Replaces a whole tracked document. Close `source` after `finish`: it has the version that is not kept. */
  static swap(document: Document, source: Document): i32 {
    const status = add(SWAPPED, document, <u32>changetype<usize>(source), 0, 0);
    if (status == 0) document.swap(source);
    return status;
  }

  /**
   * Undoes all edits if `status` is a refusal, and otherwise keeps them. Returns `status`. Afterwards, the cells
   * and slots of the documents are invalid.
   */
  static finish(status: i32): i32 {
    while (ENTRIES.length > 0) {
      const header = changetype<Header>(ENTRIES.end() - offsetof<Header>());
      ENTRIES.length -= offsetof<Header>() + header.length;
      if (status < 0) undo(header, ENTRIES.end());
      else if (header.kind == TRACKED) compactIfNeeded(header.document);
    }
    ENTRIES.clear();
    return status;
  }
}

function add(kind: u32, document: Document, target: u32, saved: usize, length: u32): i32 {
  const status = Budget.charge(length);
  if (status != 0) return status;
  const at = ENTRIES.extend(length + offsetof<Header>());
  if (at == 0) return REFUSED_OUT_OF_MEMORY;
  Bytes.copy(at, saved, length);
  const header = changetype<Header>(at + length);
  header.document = document;
  header.target = target;
  header.length = length;
  header.kind = kind;
  return 0;
}

function undo(header: Header, saved: usize): void {
  const document = header.document;
  if (header.kind == OVERWRITTEN) return Bytes.copy(document.block + header.target, saved, header.length);
  if (header.kind == SWAPPED) return document.swap(changetype<Document>(header.target));
  const before = changetype<Document>(saved);
  document.usedBytes = before.usedBytes;
  document.garbageBytes = before.garbageBytes;
  document.textBytes = before.textBytes;
  if (document.capacity > before.capacity) document.trim();
  else document.updateReserve();
}
