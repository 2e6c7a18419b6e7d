// Enters a document's record in the posting lists and the trees of an index, and takes it out again. Both directions
// skip what another version of the record has too, so an update touches only what has changed.
import { SEARCH_NUMBERS_ID, SEARCH_SORT_VALUE_ID } from "../../abi";
import { equal } from "../../base/bytes";
import { idItemOf } from "../../columns/ids";
import { NO_ID } from "../../columns/rows";
import { Item } from "../../table/item";
import { Leaf } from "../../tree/node";
import { foundCell, foundLeaf, searchMember } from "../../tree/search";
import { insertCell, removeCell } from "../../tree/tree";
import { SearchIndex } from "./index";
import { DocumentRecord } from "./record";

/** Adds the parts of `record` that `linked` lacks. Returns false if out of memory, with only some of them added. */
export function link(index: SearchIndex, doc: u32, record: DocumentRecord, linked: DocumentRecord): bool {
  for (let i: u32 = 0, n: u32 = 0; i < record.terms; i++) {
    const id = record.entry(i).id;
    while (n < linked.terms && linked.entry(n).id < id) n++;
    if (n < linked.terms && linked.entry(n).id == id) continue;
    if (!index.dictionary().postings(id).add(doc, index.dictionary().meter())) return false;
    index.postingCount++;
  }
  const item = idItemOf(index.document(doc).item);
  for (let i = record.terms; i < record.count; i++) {
    const field = changedField(record, i, linked);
    if (field == NO_ID) continue;
    const numbers = record.numbers(field);
    for (let n: u32 = 0; n < numbers.count; n++)
      if (!insertCell(index.field(field).tree(), numbers.at(n), item)) return false;
  }
  return true;
}

/** Removes the parts of `record` that `kept` lacks. `record` may be linked only in part. */
export function unlink(index: SearchIndex, doc: u32, record: DocumentRecord, kept: DocumentRecord): void {
  for (let i: u32 = 0, n: u32 = 0; i < record.terms; i++) {
    const id = record.entry(i).id;
    while (n < kept.terms && kept.entry(n).id < id) n++;
    if (n < kept.terms && kept.entry(n).id == id) continue;
    if (index.dictionary().postings(id).remove(doc, index.dictionary().meter())) index.postingCount--;
    index.dictionary().prune(id);
  }
  const item = idItemOf(index.document(doc).item);
  for (let i = record.terms; i < record.count; i++) {
    const field = changedField(record, i, kept);
    if (field == NO_ID) continue;
    const tree = index.field(field).tree();
    const numbers = record.numbers(field);
    for (let n: u32 = 0; n < numbers.count; n++)
      if (hasCell(tree, numbers.at(n), item)) removeCell(tree, numbers.at(n), item);
  }
}

/** Returns the field whose numbers are in an entry after the terms, or NO_ID if the entry is a sort value. */
export function fieldOfEntry(record: DocumentRecord, entry: u32): u32 {
  const id = record.entry(entry).id;
  return id < <u32>SEARCH_SORT_VALUE_ID ? id - SEARCH_NUMBERS_ID : NO_ID;
}

/** Like `fieldOfEntry`, but also returns NO_ID if `other` has the same numbers. */
function changedField(record: DocumentRecord, entry: u32, other: DocumentRecord): u32 {
  const field = fieldOfEntry(record, entry);
  if (field == NO_ID) return NO_ID;
  const ours = record.numbers(field);
  const theirs = other.numbers(field);
  if (ours.count != theirs.count) return field;
  return equal(changetype<usize>(ours), changetype<usize>(theirs), ours.bytes()) ? NO_ID : field;
}

export function hasCell(tree: usize, score: f64, item: usize): bool {
  if (searchMember(tree, score, Item.key(item), Item.keyLength(item), true) == 0) return false;
  return Leaf.item(foundLeaf, foundCell - 1) == item && Leaf.score(foundLeaf, foundCell - 1) == score;
}
