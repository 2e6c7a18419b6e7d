// Measures a search index.
import { SEARCH_FIRST_TAG_RANGE, SEARCH_RANGE_BYTES } from "../abi";
import { sizeOf } from "../heap/heap";
import { LINE } from "../table/bucket";
import { TableRecord } from "../table/record";
import { treeBytes } from "../tree/tree";
import { indexOf } from "./store/index";

/** The host reads this layout (src/engine/search/index.ts). */
@unmanaged
class Stats {
  documents: f64;
  documentIds: f64;
  terms: f64;
  records: f64;
  postingBytes: f64;
  documentBytes: f64;
  totalBytes: f64;
}

const STATS = changetype<Stats>(memory.data(offsetof<Stats>(), 8));
/** Sorts after every term of the TEXT fields, and before every tag. */
const FIRST_TAG: usize = memory.data<u8>([0, <u8>SEARCH_FIRST_TAG_RANGE]);

/** Returns the address of a `Stats`. */
export function searchStats(handle: u32): usize {
  const index = indexOf(handle);
  const dictionary = index.dictionary();
  const keyTableBytes = <f64>TableRecord.buckets(index.keys()) * LINE;
  STATS.documents = index.searchable;
  STATS.documentIds = index.documents().end;
  STATS.terms = dictionary.rankOf(FIRST_TAG, SEARCH_RANGE_BYTES);
  STATS.records = index.postingCount;
  STATS.postingBytes = dictionary.bytes() + dictionary.meteredBytes + treeBytes(dictionary.tree());
  STATS.documentBytes = index.documents().bytes() + index.meteredBytes + keyTableBytes;
  STATS.totalBytes = STATS.postingBytes + STATS.documentBytes + sizeOf(changetype<usize>(index));
  for (let field: u32 = 0; field < index.fieldCount; field++)
    STATS.totalBytes += searchFieldBytes(handle, field);
  return changetype<usize>(STATS);
}

export function searchDocumentCount(handle: u32): u32 {
  return indexOf(handle).searchable;
}

export function searchTotalLength(handle: u32): f64 {
  return indexOf(handle).totalLength;
}

/** Returns the size of a field's tree or vectors. */
export function searchFieldBytes(handle: u32, number: u32): f64 {
  const field = indexOf(handle).field(number);
  return field.vectorIndex == 0 ? treeBytes(field.tree()) : field.vectors().bytes();
}
