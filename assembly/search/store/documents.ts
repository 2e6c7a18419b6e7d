// Adds, replaces and removes the documents of an index.
import { slotOf } from "../../base/crc16";
import { mergeSort } from "../../base/sort";
import { createWithId, idOf, setId } from "../../columns/ids";
import { NO_ID } from "../../columns/rows";
import { Item } from "../../table/item";
import { findMember, insertMember, releaseMembers, removeMember } from "../../table/members";
import { SearchIndex } from "./index";
import { link, unlink } from "./links";
import { MERGER, Patch } from "./patch";
import { DocumentRecord, EMPTY_RECORD, Entry } from "./record";

const EMPTY = changetype<DocumentRecord>(EMPTY_RECORD);

/** Returns the id of a key's document, or NO_ID. */
export function findDocument(index: SearchIndex, key: usize, length: u32): u32 {
  const item = findMember(index.keys(), key, length);
  return item == 0 ? NO_ID : idOf(item);
}

/** Like `findDocument`, but adds an empty document for a new key. Returns NO_ID if out of memory. */
export function openDocument(index: SearchIndex, key: usize, length: u32): u32 {
  const known = findDocument(index, key, length);
  if (known != NO_ID) return known;
  const item = index.meter().adopt(createWithId(key, length));
  if (item == 0) return NO_ID;
  const doc = index.documents().take();
  if (doc != NO_ID && insertMember(index.keys(), item)) {
    setId(item, doc);
    const document = index.document(doc);
    document.item = item;
    document.record = EMPTY;
    document.slot = <u16>slotOf(key, length);
    return doc;
  }
  if (doc != NO_ID) index.documents().drop(doc);
  index.meter().free(item);
  return NO_ID;
}

/**
 * Replaces a document's record. If out of memory, returns false, and the caller must remove the document.
 * @param draft a record in which the id of a term is the offset from `draft` to | length u32 | term |. It is
 * overwritten.
 * @param patch 0, or the address of a `Patch` that names the only fields that the draft has
 */
export function setRecord(index: SearchIndex, doc: u32, draft: usize, bytes: u32, patch: usize): bool {
  const address = index.meter().alloc(bytes);
  if (address == 0) return false;
  memory.copy(address, draft, bytes);
  let record = changetype<DocumentRecord>(address);
  const document = index.document(doc);
  const old = document.record;
  if (!internTerms(index, record, draft)) {
    index.meter().free(address);
    return false;
  }
  mergeSort<Entry>(changetype<usize>(record.entry(0)), draft, record.terms);
  if (patch != 0) {
    const merged = MERGER.merge(index, changetype<Patch>(patch), old, record);
    if (merged == 0) pruneTerms(index, record, record.terms);
    index.meter().free(address);
    if (merged == 0) return false;
    record = changetype<DocumentRecord>(merged);
  }
  unlink(index, doc, old, record);
  document.record = record;
  const isLinked = link(index, doc, record, old);
  freeRecord(index, old);
  return isLinked;
}

/** Removes the new terms among the first `count` terms of a record that is not linked. */
function pruneTerms(index: SearchIndex, record: DocumentRecord, count: u32): void {
  for (let i: u32 = 0; i < count; i++) index.dictionary().prune(record.entry(i).id);
}

/** Replaces each term's offset with its id. If out of memory, returns false and leaves no new term. */
function internTerms(index: SearchIndex, record: DocumentRecord, draft: usize): bool {
  for (let i: u32 = 0; i < record.terms; i++) {
    const text = draft + record.entry(i).id;
    const id = index.dictionary().intern(text + 4, load<u32>(text));
    if (id == NO_ID) {
      pruneTerms(index, record, i);
      return false;
    }
    record.entry(i).id = id;
  }
  return true;
}

/**
 * Replaces a document's vectors. If out of memory, returns false, and the caller must remove the document.
 * @param at for each VECTOR field, or each that the patch replaces: | count u32 | vectors |
 */
export function setVectors(index: SearchIndex, doc: u32, at: usize, patch: usize): bool {
  for (let number: u32 = 0; number < index.fieldCount; number++) {
    const field = index.field(number);
    if (field.vectorIndex == 0 || (patch != 0 && !changetype<Patch>(patch).replaces(number))) continue;
    const count = load<u32>(at);
    if (!field.vectors().set(doc, at + 4, count)) return false;
    at += 4 + count * field.dimensions * sizeof<f32>();
  }
  return true;
}

export function setSearchable(index: SearchIndex, doc: u32, isSearchable: bool, length: u32): void {
  const document = index.document(doc);
  index.searchable += u32(isSearchable) - u32(document.isSearchable);
  index.totalLength += <f64>length - <f64>document.length;
  document.isSearchable = isSearchable;
  document.length = length;
}

/** Needs no memory. */
export function removeDocument(index: SearchIndex, doc: u32): void {
  const document = index.document(doc);
  for (let number: u32 = 0; number < index.fieldCount; number++)
    if (index.field(number).vectorIndex != 0) index.field(number).vectors().remove(doc);
  setSearchable(index, doc, false, 0);
  unlink(index, doc, document.record, EMPTY);
  freeRecord(index, document.record);
  assert(findMember(index.keys(), Item.key(document.item), Item.keyLength(document.item)) == document.item);
  index.meter().free(removeMember(index.keys()));
  index.documents().drop(doc);
  if (index.documents().count == 0) assert(releaseMembers(index.keys(), u32.MAX_VALUE));
}

function freeRecord(index: SearchIndex, record: DocumentRecord): void {
  if (changetype<usize>(record) != EMPTY_RECORD) index.meter().free(changetype<usize>(record));
}
