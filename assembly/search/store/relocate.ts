// The search indexes' part of a defragmentation pass (services/defrag.ts). The cursor between steps is an index, a part
// of it, and a position in that part.
import { idItemOf } from "../../columns/ids";
import { NO_ID } from "../../columns/rows";
import { free } from "../../heap/heap";
import { copyIfQuarantined } from "../../heap/sparse";
import {
  DefragBudget,
  NODE_COST,
  RELOCATED,
  relocateBlock,
  relocateBuckets,
  relocatedLine,
} from "../../kinds/relocation";
import { bucketAt } from "../../table/bucket";
import { Item } from "../../table/item";
import { findMember, replaceMember } from "../../table/members";
import { TableRecord } from "../../table/record";
import { movedItem, relocatePath } from "../../tree/move";
import { countCells } from "../../tree/tree";
import { Document, Field, INDEXES, SearchIndex, indexOf } from "./index";
import { fieldOfEntry } from "./links";

const HEADERS: u32 = 0;
const KEY_TABLE: u32 = 1;
const DOCUMENTS: u32 = 2;
const TERMS: u32 = 3;
const TERM_TREE: u32 = 4;
/** Each field is a part. */
const FIRST_FIELD: u32 = 5;

let handle: u32 = 0;
let part: u32 = 0;
let position: u32 = 0;

export function beginRelocatingIndexes(): void {
  handle = part = position = 0;
}

/** Call when an index is freed: another index may get its handle. */
export function forgetRelocating(freed: u32): void {
  if (freed == handle) part = position = 0;
}

/** Spends the step's budget. Returns false when all indexes are done. */
export function relocateIndexes(): bool {
  while (handle < INDEXES.end) {
    if (DefragBudget.left-- <= 0) return true;
    if (
      !INDEXES.isUsed(handle) ||
      indexOf(handle).isReleasing ||
      part >= FIRST_FIELD + indexOf(handle).fieldCount
    ) {
      handle++;
      part = position = 0;
      continue;
    }
    position = part == HEADERS ? relocateHeaders() : relocateNext(indexOf(handle));
    if (position != RELOCATED) continue;
    part++;
    position = 0;
  }
  INDEXES.relocate();
  return false;
}

function relocateHeaders(): u32 {
  relocateBlock(INDEXES.at(handle));
  indexOf(handle).documents().relocate();
  indexOf(handle).dictionary().relocate();
  return RELOCATED;
}

/** Relocates what is at the cursor. Returns the next position in the part, or RELOCATED. */
function relocateNext(index: SearchIndex): u32 {
  const dictionary = index.dictionary();
  switch (part) {
    case KEY_TABLE:
      if (position >= TableRecord.buckets(index.keys())) return RELOCATED;
      relocateBuckets(index.keys(), position);
      for (let line = bucketAt(index.keys(), position); line != 0;) line = relocatedLine(line);
      return position + 1;
    case DOCUMENTS:
      if (position >= index.documents().end) return RELOCATED;
      if (index.documents().isUsed(position)) relocateDocument(index, index.document(position));
      return position + 1;
    case TERMS:
      if (position >= dictionary.end) return RELOCATED;
      if (dictionary.isUsed(position)) dictionary.relocateTerm(position);
      return position + 1;
    case TERM_TREE:
      return relocateLeaf(dictionary.tree());
    default:
      return relocateField(index.field(part - FIRST_FIELD));
  }
}

function relocateField(field: Field): u32 {
  if (field.vectorIndex == 0) return relocateLeaf(field.tree());
  if (position == 0) relocateBlock(changetype<usize>(field) + offsetof<Field>("vectorIndex"));
  return field.vectors().relocate(position);
}

function relocateLeaf(tree: usize): u32 {
  DefragBudget.left -= NODE_COST;
  return position < countCells(tree) ? relocatePath(tree, position) : RELOCATED;
}

function relocateDocument(index: SearchIndex, document: Document): void {
  relocateBlock(changetype<usize>(document) + offsetof<Document>("record"));
  const moved = copyIfQuarantined(document.item);
  if (moved == 0) return;
  assert(findMember(index.keys(), Item.key(moved), Item.keyLength(moved)) == document.item);
  replaceMember(moved);
  const record = document.record;
  for (let i = record.terms; i < record.count; i++) {
    const field = fieldOfEntry(record, i);
    if (field == NO_ID) continue;
    const numbers = record.numbers(field);
    for (let n: u32 = 0; n < numbers.count; n++)
      movedItem(index.field(field).tree(), numbers.at(n), idItemOf(moved));
    DefragBudget.left -= numbers.count * NODE_COST;
  }
  free(document.item);
  document.item = moved;
}
