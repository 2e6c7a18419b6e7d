// A document's record: everything that the index knows about the document, except its vectors. A query tests a
// document by its record, and a removal finds the document's postings and tree cells there. The host encodes the
// record (src/engine/search/document.ts).
//
//   | count u32 | terms u32 | `count` entries, ascending by id | details |
//
// The first `terms` entries are terms. The others are the numbers and the sort values of fields (see the SEARCH_
// constants in abi.ts). An entry's `data` is the offset of its details in the record:
//
//   term          | fields u32 | frequency f32 | count u32 | positions u32 … |
//   numbers       | count u32 | values f64 … |    also a numeric sort value; a point is its geohash
//   sorted text   | length + SEARCH_TEXT_FLAG, u32 | bytes |
//
// Most terms occur once in a document. Such a term has no details, and its `data` is:
//
//   | 1, the top bit | frequency, 7 bits | TEXT field, 5 bits | word, 19 bits |
//
// A tag, or the mark of a missing field, has no position. Its word is SEARCH_FIRST_OWNER_WORD plus its field.
import {
  SEARCH_FIRST_OWNER_WORD,
  SEARCH_INLINE_FREQUENCY_BITS,
  SEARCH_INLINE_WORD_BITS,
  SEARCH_NUMBERS_ID,
  SEARCH_SORT_VALUE_ID,
  SEARCH_WORD_BITS,
} from "../../abi";

const INLINE_FIELD_BITS = 31 - SEARCH_INLINE_FREQUENCY_BITS - SEARCH_INLINE_WORD_BITS;

@unmanaged
export class Entry {
  id: u32;
  data: u32;

  @inline isAfter(other: Entry): bool {
    return this.id > other.id;
  }
}

@unmanaged
export class Numbers {
  count: u32;

  @inline at(index: u32): f64 {
    return load<f64>(changetype<usize>(this) + (index << 3), 4);
  }

  @inline bytes(): u32 {
    return 4 + (this.count << 3);
  }
}

const NO_NUMBERS: usize = memory.data(4, 4);

@unmanaged
export class DocumentRecord {
  count: u32;
  terms: u32;

  @inline entry(index: u32): Entry {
    return changetype<Entry>(changetype<usize>(this) + offsetof<DocumentRecord>() + (index << 3));
  }

  /** Returns the `data` of a term, or 0 if the document lacks the term. */
  @inline term(id: u32): u32 {
    return this.find(id, 0, this.terms);
  }

  numbers(field: u32): Numbers {
    const data = this.find(SEARCH_NUMBERS_ID + field, this.terms, this.count);
    return changetype<Numbers>(data == 0 ? NO_NUMBERS : this.details(data));
  }

  /** Returns the address of a field's sort value, or 0. */
  sortValue(field: u32): usize {
    const data = this.find(SEARCH_SORT_VALUE_ID + field, this.terms, this.count);
    return data == 0 ? 0 : this.details(data);
  }

  /** Returns the mask of the TEXT fields in which a term occurs. */
  @inline fields(data: u32): u32 {
    return isInline(data) ? 1 << inlineField(data) : load<u32>(this.details(data));
  }

  @inline frequency(data: u32): f64 {
    if (isInline(data)) return <f64>((data << 1) >> (32 - SEARCH_INLINE_FREQUENCY_BITS));
    return <f64>load<f32>(this.details(data), 4);
  }

  @inline positionCount(data: u32): u32 {
    return isInline(data) ? 1 : load<u32>(this.details(data), 8);
  }

  position(data: u32, index: u32): u32 {
    if (!isInline(data)) return load<u32>(this.details(data) + (index << 2), 12);
    return (inlineField(data) << SEARCH_WORD_BITS) | (data & ((1 << SEARCH_INLINE_WORD_BITS) - 1));
  }

  hasPosition(data: u32, position: u32): bool {
    let low: u32 = 0;
    for (let high = this.positionCount(data); low < high;) {
      const middle = (low + high) >> 1;
      const found = this.position(data, middle);
      if (found == position) return true;
      if (found < position) low = middle + 1;
      else high = middle;
    }
    return false;
  }

  @inline details(data: u32): usize {
    return changetype<usize>(this) + data;
  }

  private find(id: u32, low: u32, high: u32): u32 {
    while (low < high) {
      const middle = (low + high) >> 1;
      const entry = this.entry(middle);
      if (entry.id == id) return entry.data;
      if (entry.id < id) low = middle + 1;
      else high = middle;
    }
    return 0;
  }
}

/** A record without entries. */
export const EMPTY_RECORD: usize = memory.data(8, 4);

/** Returns the field of a term that has no position, or a negative number for a term of the TEXT fields. */
export function ownerOf(data: u32): i32 {
  return isInline(data) ? <i32>(data & ((1 << SEARCH_INLINE_WORD_BITS) - 1)) - SEARCH_FIRST_OWNER_WORD : -1;
}

export function isInline(data: u32): bool {
  return <i32>data < 0;
}

function inlineField(data: u32): u32 {
  return (data >> SEARCH_INLINE_WORD_BITS) & ((1 << INLINE_FIELD_BITS) - 1);
}
