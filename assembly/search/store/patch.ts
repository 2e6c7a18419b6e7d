// Builds a document's record (record.ts) from its old record and a record of only the fields that have changed. The
// result has the same content as the record of the whole document.
import {
  SEARCH_GROUPS,
  SEARCH_NUMBERS_ID,
  SEARCH_PHONETIC_MARK,
  SEARCH_RANGE_BYTES,
  SEARCH_SORT_VALUE_ID,
  SEARCH_STEM_MARK,
  SEARCH_TEXT_FLAG,
  SEARCH_WORD_BITS,
} from "../../abi";
import { Bytes } from "../../base/bytes";
import { sizeOf } from "../../heap/heap";
import { Scratch } from "../../heap/scratch";
import { Item } from "../../table/item";
import { SearchIndex } from "./index";
import { DocumentRecord, Entry, Numbers, isInline, ownerOf } from "./record";

/** The host writes this layout. If `textFields` is not 0, | word f32 | stem f32 | follows for each TEXT field. */
@unmanaged
export class Patch {
  /** A mask of the groups of fields that change. The recheck time always changes. */
  groups: u32;
  /** A mask of the TEXT fields in those groups. */
  textFields: u32;

  @inline replaces(field: u32): bool {
    return ((this.groups >> (field % SEARCH_GROUPS)) & 1) != 0;
  }

  @inline replacesPosition(position: u32): bool {
    return ((this.textFields >> (position >> SEARCH_WORD_BITS)) & 1) != 0;
  }

  /** Returns what an occurrence adds to the frequency of its term. */
  @inline weight(position: u32, isStem: bool): f64 {
    const at = changetype<usize>(this) + ((position >> SEARCH_WORD_BITS) << 3) + (u32(isStem) << 2);
    return load<f32>(at, offsetof<Patch>());
  }
}

const TERM_HEAD_BYTES: u32 = 12;
/** The most by which an entry grows: two occurrences without details become one term with details. */
const MAX_GROWTH_BYTES: u32 = TERM_HEAD_BYTES + 8;
/** A draft of the result. It has room for the entries of both records, so a gap can precede its details. */
const DRAFT = Scratch.at(memory.data(4096, 8), 4096);

@unmanaged
export class Merger {
  /** After `merge`: the part of the document's length that the replaced fields had. */
  removedLength: f64;
  private index: SearchIndex;
  private patch: Patch;
  private old: DocumentRecord;
  private changed: DocumentRecord;
  private draft: DocumentRecord;
  /** The offset after the draft's details. */
  private end: u32;

  /** Returns the address of the new record, or 0 if out of memory. */
  merge(index: SearchIndex, patch: Patch, old: DocumentRecord, changed: DocumentRecord): usize {
    const count = old.count + changed.count;
    const bytes = sizeOf(changetype<usize>(old)) + sizeOf(changetype<usize>(changed));
    const address = DRAFT.extend(bytes + count * MAX_GROWTH_BYTES);
    if (address == 0) return 0;
    const draft = changetype<DocumentRecord>(address);
    const detailsAt = headBytesOf(count);
    this.index = index;
    this.patch = patch;
    this.old = old;
    this.changed = changed;
    this.draft = draft;
    this.end = detailsAt;
    this.removedLength = 0;
    draft.count = 0;
    this.mergeTerms();
    draft.terms = draft.count;
    this.mergeValues();
    const record = this.compact(detailsAt);
    DRAFT.clear();
    return record;
  }

  private mergeTerms(): void {
    const old = this.old;
    const changed = this.changed;
    for (let i: u32 = 0, n: u32 = 0; i < old.terms || n < changed.terms;) {
      const oldId = i < old.terms ? old.entry(i).id : u32.MAX_VALUE;
      const changedId = n < changed.terms ? changed.entry(n).id : u32.MAX_VALUE;
      const id = min(oldId, changedId);
      const oldData = oldId == id ? old.entry(i++).data : 0;
      const changedData = changedId == id ? changed.entry(n++).data : 0;
      const owner = ownerOf(oldData);
      if (oldData == 0 || (owner >= 0 && this.patch.replaces(owner))) this.copyTerm(id, changed, changedData);
      else if (owner >= 0 || (changedData == 0 && (old.fields(oldData) & this.patch.textFields) == 0))
        this.copyTerm(id, old, oldData);
      else this.mergeOccurrences(id, oldData, changedData);
    }
  }

  /** Does nothing if `data` is 0. */
  private copyTerm(id: u32, from: DocumentRecord, data: u32): void {
    if (isInline(data)) this.add(id, data);
    else if (data != 0) this.copy(id, from.details(data), TERM_HEAD_BYTES + (from.positionCount(data) << 2));
  }

  /** Joins the old positions of a term in the fields that stay, and its positions in the changed fields. */
  private mergeOccurrences(id: u32, oldData: u32, changedData: u32): void {
    const patch = this.patch;
    const mark = load<u8>(Item.key(this.index.dictionary().postings(id).item), SEARCH_RANGE_BYTES);
    const isStem = mark == SEARCH_STEM_MARK;
    const oldCount = this.old.positionCount(oldData);
    const changedCount: u32 = changedData == 0 ? 0 : this.changed.positionCount(changedData);
    const details = this.draft.details(this.end);
    let count: u32 = 0;
    let fields: u32 = 0;
    let frequency: f64 = 0;
    for (let i: u32 = 0, n: u32 = 0; i < oldCount || n < changedCount;) {
      const isOld =
        n == changedCount ||
        (i < oldCount && this.old.position(oldData, i) < this.changed.position(changedData, n));
      const position = isOld ? this.old.position(oldData, i++) : this.changed.position(changedData, n++);
      if (isOld && patch.replacesPosition(position)) {
        if (!isStem && mark != SEARCH_PHONETIC_MARK) this.removedLength += patch.weight(position, false);
        continue;
      }
      fields |= 1 << (position >> SEARCH_WORD_BITS);
      frequency += patch.weight(position, isStem);
      store<u32>(details + (count++ << 2), position, TERM_HEAD_BYTES);
    }
    if (count == 0) return;
    store<u32>(details, fields);
    store<f32>(details, <f32>frequency, 4);
    store<u32>(details, count, 8);
    this.add(id, this.end);
    this.end += TERM_HEAD_BYTES + (count << 2);
  }

  private mergeValues(): void {
    const old = this.old;
    const changed = this.changed;
    let n = changed.terms;
    for (let i = old.terms; i < old.count; i++) {
      const id = old.entry(i).id;
      for (; n < changed.count && changed.entry(n).id < id; n++) this.copyValue(changed, n);
      const field = id - (id < <u32>SEARCH_SORT_VALUE_ID ? SEARCH_NUMBERS_ID : SEARCH_SORT_VALUE_ID);
      if (field + 1 != this.index.fieldCount && !this.patch.replaces(field)) this.copyValue(old, i);
    }
    for (; n < changed.count; n++) this.copyValue(changed, n);
  }

  private copyValue(from: DocumentRecord, entry: u32): void {
    const id = from.entry(entry).id;
    const details = from.details(from.entry(entry).data);
    const head = load<u32>(details);
    if (id < <u32>SEARCH_SORT_VALUE_ID) return this.copy(id, details, changetype<Numbers>(details).bytes());
    if (head >= <u32>SEARCH_TEXT_FLAG) return this.copy(id, details, (4 + head - SEARCH_TEXT_FLAG + 3) & ~3);
    // A number that is also a sort value is stored once.
    const numbers = this.draft.numbers(id - SEARCH_SORT_VALUE_ID);
    if (numbers.count != 0 && reinterpret<u64>(numbers.at(0)) == load<u64>(details, 4))
      return this.add(id, <u32>(changetype<usize>(numbers) - changetype<usize>(this.draft)));
    const copy = this.draft.details(this.end);
    this.copy(id, details, 4 + sizeof<f64>());
    store<u32>(copy, 1);
  }

  @inline private add(id: u32, data: u32): void {
    const entry = this.draft.entry(this.draft.count++);
    entry.id = id;
    entry.data = data;
  }

  private copy(id: u32, details: usize, bytes: u32): void {
    this.add(id, this.end);
    Bytes.copy(this.draft.details(this.end), details, bytes);
    this.end += bytes;
  }

  /** Copies the draft to a block of its own, without the gap. Returns 0 if out of memory. */
  private compact(detailsAt: u32): usize {
    const draft = this.draft;
    const headBytes = headBytesOf(draft.count);
    const address = this.index.meter().alloc(headBytes + this.end - detailsAt);
    if (address == 0) return 0;
    for (let i: u32 = 0; i < draft.count; i++)
      if (!isInline(draft.entry(i).data)) draft.entry(i).data -= detailsAt - headBytes;
    Bytes.copy(address, changetype<usize>(draft), headBytes);
    Bytes.copy(address + headBytes, draft.details(detailsAt), this.end - detailsAt);
    return address;
  }
}

function headBytesOf(entries: u32): u32 {
  return <u32>(offsetof<DocumentRecord>() + entries * offsetof<Entry>());
}

export const MERGER = changetype<Merger>(memory.data(offsetof<Merger>(), 8));
