// Consistency checks of the search indexes: the posting lists and the trees contain exactly what the documents'
// records list, and the totals are right.
import { slotOf } from "../base/crc16";
import { ID_ITEM_BYTES, idItemOf, idOf } from "../columns/ids";
import { scoreOfName } from "../columns/names";
import { sizeOf } from "../heap/heap";
import { Gap } from "../search/store/block";
import { INDEXES, SearchIndex, indexOf } from "../search/store/index";
import { hasCell } from "../search/store/links";
import { Postings } from "../search/store/postings";
import { Item } from "../table/item";
import { TableRecord } from "../table/record";
import { checkVectorIndex } from "../vector/check";
import { assertBlock } from "./checkheap";
import { checkTable } from "./checktable";
import { checkCells } from "./checkzset";

export function checkSearchIndexes(): void {
  for (let handle: u32 = 0; handle < INDEXES.end; handle++) {
    if (!INDEXES.isUsed(handle) || indexOf(handle).isReleasing) continue;
    const index = indexOf(handle);
    checkDocuments(index);
    checkDictionary(index);
    for (let field: u32 = 0; field < index.fieldCount; field++) checkField(index, field);
  }
}

function checkDocuments(index: SearchIndex): void {
  checkTable(index.keys(), ID_ITEM_BYTES, false);
  let documents: u32 = 0;
  let searchable: u32 = 0;
  let terms: u32 = 0;
  let bytes: u32 = 0;
  let length: f64 = 0;
  for (let doc: u32 = 0; doc < index.documents().end; doc++) {
    const document = index.document(doc);
    if (document.item == 0) {
      assert(!document.isSearchable, "a removed document is searchable");
      continue;
    }
    const record = document.record;
    assertBlock(changetype<usize>(record));
    assert(idOf(document.item) == doc, "a key has another document's id");
    assert(document.slot == slotOf(Item.key(document.item), Item.keyLength(document.item)), "wrong slot");
    for (let i: u32 = 1; i < record.count; i++)
      assert(record.entry(i - 1).id < record.entry(i).id, "a record's entries are out of order");
    documents++;
    searchable += u32(document.isSearchable);
    terms += record.terms;
    bytes += sizeOf(document.item) + sizeOf(changetype<usize>(record));
    length += document.length;
  }
  assert(
    documents == index.documents().count && documents == TableRecord.count(index.keys()),
    "wrong key count",
  );
  assert(searchable == index.searchable && length == index.totalLength, "wrong totals for BM25");
  assert(terms == index.postingCount, "the records and the posting lists differ in size");
  assert(bytes == index.meteredBytes, "wrong size of the documents");
}

function checkDictionary(index: SearchIndex): void {
  const dictionary = index.dictionary();
  checkCells(dictionary.tree(), dictionary.count);
  let count: u32 = 0;
  let bytes: u32 = 0;
  for (let id: u32 = 0; id < dictionary.end; id++) {
    if (!dictionary.isUsed(id)) continue;
    const postings = dictionary.postings(id);
    const item = postings.item;
    assertBlock(item);
    assert(
      idOf(item) == id && hasCell(dictionary.tree(), scoreOfName(item), item),
      "a term is not in the tree",
    );
    bytes += sizeOf(item) + checkPostings(index, id, postings);
    count += postings.count;
  }
  assert(count == index.postingCount, "wrong number of postings");
  assert(bytes == dictionary.meteredBytes, "wrong size of the posting lists");
}

/** Returns the size of the list's blocks. */
function checkPostings(index: SearchIndex, id: u32, postings: Postings): u32 {
  assert(
    postings.count != 0 && (postings.count == 1) == (postings.blocks == 0),
    "wrong form of a posting list",
  );
  if (postings.blocks == 0) {
    assertContains(index, <u32>postings.root, id);
    return 0;
  }
  let count: u32 = 0;
  let bytes: u32 = postings.blocks > 1 ? sizeOf(postings.root) : 0;
  for (let i: u32 = 0; i < postings.blocks; i++) {
    const block = postings.block(i);
    assertBlock(changetype<usize>(block));
    assert(block.usedBytes() <= sizeOf(changetype<usize>(block)), "gaps extend beyond their block");
    assert(i == 0 || postings.block(i - 1).last < block.first, "a posting list's blocks are out of order");
    let doc = block.first;
    assertContains(index, doc, id);
    for (let at = block.gaps(); at < block.end(); at += Gap.size(Gap.read(at)), count++) {
      assert(Gap.read(at) != 0, "a posting list has a document twice");
      doc += Gap.read(at);
      assertContains(index, doc, id);
    }
    assert(doc == block.last, "wrong last document of a block");
    bytes += sizeOf(changetype<usize>(block));
  }
  assert(count + postings.blocks == postings.count, "wrong length of a posting list");
  return bytes;
}

function assertContains(index: SearchIndex, doc: u32, id: u32): void {
  const document = index.document(doc);
  assert(document.isSearchable && document.record.term(id) != 0, "a posting's document lacks the term");
}

function checkField(index: SearchIndex, number: u32): void {
  const field = index.field(number);
  if (field.vectorIndex != 0) checkVectorIndex(field.vectors());
  let cells: u32 = 0;
  for (let doc: u32 = 0; doc < index.documents().end; doc++) {
    const document = index.document(doc);
    if (field.vectorIndex != 0)
      assert(
        document.isSearchable || field.vectors().store.countOf(doc) == 0,
        "a removed document has a vector",
      );
    if (document.item == 0) continue;
    const numbers = document.record.numbers(number);
    for (let i: u32 = 0; i < numbers.count; i++, cells++)
      assert(
        hasCell(field.tree(), numbers.at(i), idItemOf(document.item)),
        "a value is not in its field's tree",
      );
  }
  checkCells(field.tree(), cells);
}
