// The terms of an index in byte order, each with an id and a posting list. Words, derived terms and the tags of each
// field are separate ranges, because the host starts every term with the number of its range (SEARCH_RANGE_BYTES).
//
// The order is a B+tree (tree/tree.ts). A cell's score is the term's first bytes, so most comparisons read no term.
// It points to the term's item (ids.ts).
import { free } from "../../heap/heap";
import { copyIfQuarantined } from "../../heap/sparse";
import { Item } from "../../table/item";
import { movedItem } from "../../tree/move";
import { Leaf } from "../../tree/node";
import { foundCell, foundLeaf, searchMember } from "../../tree/search";
import { insertCell, removeCell } from "../../tree/tree";
import { createWithId, idOf, setId } from "./ids";
import { Meter } from "./meter";
import { Postings } from "./postings";
import { NO_ID, Rows } from "./rows";

/** The bytes that fit in the mantissa of a double. */
const LEADING_BYTES: u32 = 6;

/** Returns a number that sorts like the first bytes of a text. */
export function leadingValue(text: usize, length: u32): f64 {
  let value: u64 = 0;
  for (let i: u32 = 0; i < LEADING_BYTES; i++)
    value = (value << 8) | (i < length ? <u64>load<u8>(text + i) : 0);
  return <f64>value;
}

export function scoreOfTerm(item: usize): f64 {
  return leadingValue(Item.key(item), Item.keyLength(item));
}

@unmanaged
export class Dictionary extends Rows {
  treeRoot: usize;
  treeHeight: u32;
  /** The size of the terms and their posting lists. */
  meteredBytes: u32;

  @inline meter(): Meter {
    return changetype<Meter>(changetype<usize>(this) + offsetof<Dictionary>("meteredBytes"));
  }

  @inline tree(): usize {
    return changetype<usize>(this) + offsetof<Dictionary>("treeRoot");
  }

  /** The result is valid until the next term is added. */
  @inline postings(id: u32): Postings {
    return changetype<Postings>(this.at(id));
  }

  /** Returns the number of terms that sort before a text. */
  rankOf(text: usize, length: u32): u32 {
    return searchMember(this.tree(), leadingValue(text, length), text, length, false);
  }

  /** Returns a term's id, or NO_ID. */
  find(text: usize, length: u32): u32 {
    if (searchMember(this.tree(), leadingValue(text, length), text, length, true) == 0) return NO_ID;
    const item = Leaf.item(foundLeaf, foundCell - 1);
    return Item.hasKey(item, text, length) ? idOf(item) : NO_ID;
  }

  /** Returns a term's id, and adds the term if it is new. Returns NO_ID if out of memory. */
  intern(text: usize, length: u32): u32 {
    const known = this.find(text, length);
    if (known != NO_ID) return known;
    const item = this.meter().adopt(createWithId(text, length));
    if (item == 0) return NO_ID;
    const id = this.take();
    if (id != NO_ID) {
      setId(item, id);
      this.postings(id).item = item;
      if (insertCell(this.tree(), scoreOfTerm(item), item)) return id;
      this.drop(id);
    }
    this.meter().free(item);
    return NO_ID;
  }

  /** Removes a term if no document contains it. */
  prune(id: u32): void {
    if (this.postings(id).count != 0) return;
    const item = this.postings(id).item;
    removeCell(this.tree(), scoreOfTerm(item), item);
    this.meter().free(item);
    this.drop(id);
  }

  relocateTerm(id: u32): void {
    const postings = this.postings(id);
    postings.relocate();
    const moved = copyIfQuarantined(postings.item);
    if (moved == 0) return;
    movedItem(this.tree(), scoreOfTerm(moved), moved);
    free(postings.item);
    postings.item = moved;
  }
}
