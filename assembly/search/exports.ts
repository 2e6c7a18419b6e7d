// The search indexes' interface to the host (src/engine/search/). The host copies the arguments of a call to
// `searchInput`, and the call frees them. A function that returns an id returns NO_ID for none.
import { STATE_RESULT_LENGTH, STATE_RESULT_NUMBER, STATE_RESULT_PTR } from "../abi";
import { Bytes } from "../base/bytes";
import { readId } from "../columns/ids";
import { NO_ID } from "../columns/rows";
import { Scratch } from "../heap/scratch";
import { Item } from "../table/item";
import { countCells } from "../tree/tree";
import { VectorIndex } from "../vector/index";
import { RESULTS, RUN, countTerms, execute } from "./query/execute";
import { Request } from "./query/run";
import { listTags } from "./query/tags";
import { Cursor } from "./store/cursor";
import {
  findDocument,
  openDocument,
  removeDocument,
  setRecord,
  setSearchable,
  setVectors,
} from "./store/documents";
import { indexOf } from "./store/index";
import { MERGER } from "./store/patch";
import { DocumentRecord } from "./store/record";

const INPUT = Scratch.at(memory.data(8192, 16), 8192);

/** Returns room for the next call's arguments, or 0 if out of memory. */
export function searchInput(bytes: u32): usize {
  INPUT.clear();
  return INPUT.extend(bytes);
}

/** Makes a field of a new index a VECTOR field. Returns false if out of memory. */
export function searchAddVectors(
  handle: u32,
  number: u32,
  algorithm: u32,
  metric: u32,
  dimensions: u32,
  m: u32,
  efConstruction: u32,
): bool {
  const field = indexOf(handle).field(number);
  field.vectorIndex = VectorIndex.create(algorithm, metric, dimensions, m, efConstruction);
  field.dimensions = dimensions;
  field.algorithm = algorithm;
  return field.vectorIndex != 0;
}

/**
 * Adds or replaces a document. If out of memory, returns false, and the index lacks the key.
 *
 *   input: | record (`setRecord`) | its terms | vectors (`setVectors`) | Patch | fingerprints | key |
 *
 * @param patchAt 0 if there is no `Patch`. With one, the document must exist, and `length` is that of the changed fields.
 */
export function searchPut(
  handle: u32,
  recordBytes: u32,
  vectorsAt: u32,
  patchAt: u32,
  keyAt: u32,
  isSearchable: bool,
  length: f64,
  score: f32,
  usage: u32,
): bool {
  const index = indexOf(handle);
  const key = INPUT.start + keyAt;
  const patch: usize = patchAt == 0 ? 0 : INPUT.start + patchAt;
  const doc = openDocument(index, key, INPUT.length - keyAt);
  assert(patch == 0 || index.document(doc).isSearchable, "a patch has no document");
  const isStored =
    doc != NO_ID &&
    setRecord(index, doc, INPUT.start, recordBytes, patch) &&
    setVectors(index, doc, INPUT.start + vectorsAt, patch);
  if (isStored) {
    const document = index.document(doc);
    const keptLength = patch == 0 ? 0 : <f64>document.length - MERGER.removedLength;
    setSearchable(index, doc, isSearchable, <u32>min<f64>(keptLength + length, u32.MAX_VALUE));
    document.score = score;
    document.usage = usage;
    Bytes.copy(document.fingerprints(), key - index.fingerprintBytes(), index.fingerprintBytes());
  }
  INPUT.clear();
  if (!isStored && doc != NO_ID) removeDocument(index, doc);
  return isStored;
}

/**
 * Returns the `usage` of a document, or u32.MAX_VALUE if it cannot be patched. The result is its fingerprints, and
 * STATE_RESULT_NUMBER is its recheck time, or 0.
 */
export function searchRevision(handle: u32, doc: u32): f64 {
  const index = indexOf(handle);
  const document = index.document(doc);
  const recheck = document.record.numbers(index.fieldCount - 1);
  store<u32>(STATE_RESULT_PTR, <u32>document.fingerprints());
  store<u32>(STATE_RESULT_LENGTH, index.fingerprintBytes());
  store<f64>(STATE_RESULT_NUMBER, recheck.count == 0 ? 0 : recheck.at(0));
  // Nothing can be subtracted from a length that has been cut.
  return document.length == u32.MAX_VALUE ? u32.MAX_VALUE : document.usage;
}

/** Returns the id of the document whose key is the input. */
export function searchFind(handle: u32): u32 {
  const doc = findDocument(indexOf(handle), INPUT.start, INPUT.length);
  INPUT.clear();
  return doc;
}

/** Returns the first id from `from` on of a document whose key has this length. Needs no memory. */
export function searchFindByLength(handle: u32, from: u32, length: u32): u32 {
  const index = indexOf(handle);
  for (let doc = from; doc < index.documents().end; doc++)
    if (index.documents().isUsed(doc) && Item.keyLength(index.document(doc).item) == length) return doc;
  return NO_ID;
}

/** Sets the result to a document's key. */
export function searchKeyOf(handle: u32, doc: u32): void {
  searchReadKey(indexOf(handle).document(doc).item);
}

/** Sets the result to the key in an item. */
export function searchReadKey(item: usize): void {
  store<u32>(STATE_RESULT_PTR, <u32>Item.key(item));
  store<u32>(STATE_RESULT_LENGTH, Item.keyLength(item));
}

export function searchRemove(handle: u32, doc: u32): void {
  removeDocument(indexOf(handle), doc);
}

/** Returns the id of the document with the `rank`th recheck time, if that time is before `nowMs`. */
export function searchDue(handle: u32, rank: u32, nowMs: f64): u32 {
  const index = indexOf(handle);
  const tree = index.field(index.fieldCount - 1).tree();
  if (rank >= countCells(tree)) return NO_ID;
  const at = Cursor.at(tree, rank);
  return Cursor.score(at) < nowMs ? readId(Cursor.item(at)) : NO_ID;
}

/** Passing over a document is this many times cheaper than removing it. */
const SKIPS_PER_REMOVAL: i64 = 64;

/**
 * Removes up to `budget` documents whose slots are in the input, a bitmap, from the id `from` on. Returns the id at
 * which to continue, or 0 at the end.
 */
export function searchRemoveSlots(handle: u32, from: u32, budget: u32): u32 {
  const index = indexOf(handle);
  let doc = from;
  for (let left = SKIPS_PER_REMOVAL * max<u32>(budget, 1); left > 0 && doc < index.documents().end; doc++) {
    const isRemoved = index.documents().isUsed(doc) && index.document(doc).isInSlots(INPUT.start);
    if (isRemoved) removeDocument(index, doc);
    left -= isRemoved ? SKIPS_PER_REMOVAL : 1;
  }
  INPUT.clear();
  return doc < index.documents().end ? doc : 0;
}

/**
 * Runs the query in the input (query/run.ts). Returns the number of results, or a SEARCH_ constant. The result is the
 * list of hits up to the end of the page. Call `searchEnd` after reading it.
 */
export function searchRun(handle: u32): i32 {
  return publish(execute(indexOf(handle), changetype<Request>(INPUT.start)));
}

/** Like `searchRun`, but the result lists the items of the tags that the filter selects (query/tags.ts). */
export function searchTags(handle: u32): i32 {
  return publish(listTags(RUN, indexOf(handle), changetype<Request>(INPUT.start), RESULTS.hits));
}

/** Like `searchRun`, but the result has a TermCount for each term of the filter (query/statistics.ts). */
export function searchTermCounts(handle: u32): i32 {
  return publish(countTerms(indexOf(handle), changetype<Request>(INPUT.start)));
}

/** Frees a request's input, and passes its result to the host. Returns `outcome`. */
function publish(outcome: i32): i32 {
  INPUT.clear();
  store<u32>(STATE_RESULT_PTR, <u32>RESULTS.hits.start);
  store<u32>(STATE_RESULT_LENGTH, RESULTS.hits.length);
  return outcome;
}

/** Returns the address of a field's sort value in the record of a hit, or 0. */
export function searchSortValue(record: usize, field: u32): usize {
  return changetype<DocumentRecord>(record).sortValue(field);
}

/** Returns the sum of the lengths of the last query's results. */
export function searchResultLength(): f64 {
  return RUN.resultLength;
}

export function searchEnd(): void {
  RESULTS.hits.clear();
}
