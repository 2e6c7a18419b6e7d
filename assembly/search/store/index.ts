// The header of a search index, and the list of all indexes. The host refers to an index by its handle, which is its
// place in that list, so the header can move.
//
//   | SearchIndex | documents: Rows | Dictionary | keys: a table record | Field … |
//
// The keys are a hash table (table/members.ts) of items with their document's id (columns/ids.ts). After the schema's fields
// comes one whose numbers are the documents' recheck times.
import { SEARCH_GROUPS } from "../../abi";
import { Meter } from "../../columns/meter";
import { NO_ID, Rows } from "../../columns/rows";
import { alloc, free } from "../../heap/heap";
import { TABLE_RECORD } from "../../table/record";
import { VectorIndex } from "../../vector/index";
import { Dictionary } from "./dictionary";
import { Postings } from "./postings";
import { DocumentRecord } from "./record";

/** In its row, a document is followed by the fingerprints of its groups of fields, as doubles. */
@unmanaged
export class Document {
  item: usize;
  record: DocumentRecord;
  /** The last pass that has visited the document. */
  pass: u32;
  length: u32;
  score: f32;
  /** An upper bound of the share of the limits that the document uses. The host defines the unit. */
  usage: u32;
  slot: u16;
  /** False for a key that is kept only for its recheck time. */
  isSearchable: bool;
  readonly padding: u8;

  @inline fingerprints(): usize {
    return changetype<usize>(this) + offsetof<Document>();
  }

  /** @param slots a bitmap of hash slots */
  @inline isInSlots(slots: usize): bool {
    const slot = <u32>this.slot;
    return (((<u32>load<u8>(slots + (slot >> 3))) >> (slot & 7)) & 1) != 0;
  }
}

@unmanaged
export class Field {
  /** NUMERIC and GEO: the header of a B+tree (tree/tree.ts) with a cell for each value. */
  treeRoot: usize;
  treeHeight: u32;
  /** VECTOR: the address of the VectorIndex. Otherwise 0. */
  vectorIndex: usize;
  dimensions: u32;
  algorithm: u32;

  @inline tree(): usize {
    return changetype<usize>(this);
  }

  @inline vectors(): VectorIndex {
    return changetype<VectorIndex>(this.vectorIndex);
  }
}

@unmanaged
export class SearchIndex {
  /** The sum of the lengths of the searchable documents. */
  totalLength: f64;
  searchable: u32;
  postingCount: u32;
  /** The size of the documents' records and keys. */
  meteredBytes: u32;
  /** Includes the field of the recheck times. */
  fieldCount: u32;
  /** The number of the current pass. Each listing of candidates is one pass. */
  pass: u32;
  isReleasing: bool;

  @inline meter(): Meter {
    return changetype<Meter>(changetype<usize>(this) + offsetof<SearchIndex>("meteredBytes"));
  }

  @inline documents(): Rows {
    return changetype<Rows>(changetype<usize>(this) + DOCUMENTS);
  }

  @inline dictionary(): Dictionary {
    return changetype<Dictionary>(changetype<usize>(this) + DICTIONARY);
  }

  @inline keys(): usize {
    return changetype<usize>(this) + KEYS;
  }

  @inline field(number: u32): Field {
    assert(number < this.fieldCount, "no such field in a search index");
    return changetype<Field>(changetype<usize>(this) + FIELDS + number * offsetof<Field>());
  }

  /** The result is valid until the next document is added. */
  @inline document(doc: u32): Document {
    return changetype<Document>(this.documents().at(doc));
  }

  @inline fingerprintBytes(): u32 {
    return min<u32>(this.fieldCount - 1, SEARCH_GROUPS) * sizeof<f64>();
  }

  /** Starts a pass in which no document has been visited. */
  beginPass(): void {
    if (++this.pass != 0) return;
    for (let doc: u32 = 0; doc < this.documents().end; doc++) this.document(doc).pass = 0;
    this.pass = 1;
  }
}

const DOCUMENTS: usize = (offsetof<SearchIndex>() + 3) & ~3;
const DICTIONARY: usize = DOCUMENTS + offsetof<Rows>();
const KEYS: usize = DICTIONARY + offsetof<Dictionary>();
const FIELDS: usize = KEYS + TABLE_RECORD;

/** A row is the address of an index, and the link that `Rows` needs. */
export const INDEXES = changetype<Rows>(memory.data(offsetof<Rows>(), 4));

export function indexOf(handle: u32): SearchIndex {
  return changetype<SearchIndex>(load<usize>(INDEXES.at(handle)));
}

/** Creates an index with `fields` fields, none of which has vectors yet. Returns its handle, or NO_ID. */
export function createIndex(fields: u32): u32 {
  const bytes = <u32>(FIELDS + (fields + 1) * offsetof<Field>());
  const address = alloc(bytes);
  if (address == 0) return NO_ID;
  if (INDEXES.count == 0) INDEXES.init(8);
  const handle = INDEXES.take();
  if (handle == NO_ID) {
    free(address);
    return NO_ID;
  }
  store<usize>(INDEXES.at(handle), address);
  memory.fill(address, 0, bytes);
  const index = indexOf(handle);
  index.fieldCount = fields + 1;
  index.documents().init(offsetof<Document>() + index.fingerprintBytes());
  index.dictionary().init(offsetof<Postings>());
  return handle;
}
