// Frees an index in steps. Each part is freed from its end, so the index itself is the cursor.
import { free } from "../../heap/heap";
import { releaseMembers } from "../../table/members";
import { releaseTree } from "../../tree/tree";
import { Dictionary } from "./dictionary";
import { INDEXES, SearchIndex, indexOf } from "./index";
import { forgetRelocating } from "./relocate";

/** Frees about `budget` blocks of each part, and returns true once the index is gone. It must not be used between calls. */
export function releaseIndex(handle: u32, budget: u32): bool {
  const index = indexOf(handle);
  index.isReleasing = true;
  const isEmpty =
    releaseFields(index, budget) &&
    releaseTerms(index.dictionary(), budget) &&
    releaseRecords(index, budget) &&
    releaseMembers(index.keys(), budget);
  if (!isEmpty) return false;
  free(changetype<usize>(index));
  INDEXES.drop(handle);
  forgetRelocating(handle);
  return true;
}

function releaseFields(index: SearchIndex, budget: u32): bool {
  for (; index.fieldCount != 0; index.fieldCount--) {
    const field = index.field(index.fieldCount - 1);
    const isFreed =
      field.vectorIndex == 0 ? releaseTree(field.tree(), budget) : field.vectors().release(budget);
    if (!isFreed) return false;
  }
  return true;
}

function releaseTerms(dictionary: Dictionary, budget: u32): bool {
  for (let freed: u32 = 0; dictionary.end != 0; freed++) {
    if (freed >= budget) return false;
    if (!dictionary.isUsed(--dictionary.end)) continue;
    const postings = dictionary.postings(dictionary.end);
    freed += postings.blocks;
    postings.release(dictionary.meter());
    free(postings.item);
  }
  dictionary.release();
  return releaseTree(dictionary.tree(), budget);
}

function releaseRecords(index: SearchIndex, budget: u32): bool {
  const documents = index.documents();
  for (let freed: u32 = 0; documents.end != 0; freed++) {
    if (freed >= budget) return false;
    if (documents.isUsed(--documents.end)) free(changetype<usize>(index.document(documents.end).record));
  }
  documents.release();
  return true;
}
