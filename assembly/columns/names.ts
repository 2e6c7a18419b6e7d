// Byte strings in byte order, each with an id and a row. A row starts with the address of the name's item (ids.ts).
//
// The order is a B+tree (tree/tree.ts). A cell's score is the name's first bytes, so most comparisons read no name.
// It points to the name's item.
import { free } from "../heap/heap";
import { copyIfQuarantined } from "../heap/sparse";
import { Item } from "../table/item";
import { movedItem } from "../tree/move";
import { Leaf } from "../tree/node";
import { foundCell, foundLeaf, searchMember } from "../tree/search";
import { insertCell, removeCell } from "../tree/tree";
import { createWithId, idOf, setId } from "./ids";
import { Meter } from "./meter";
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

export function scoreOfName(item: usize): f64 {
  return leadingValue(Item.key(item), Item.keyLength(item));
}

@unmanaged
export class Names extends Rows {
  treeRoot: usize;
  treeHeight: u32;
  /** The size of the names, and of the blocks that their rows point to. */
  meteredBytes: u32;

  @inline meter(): Meter {
    return changetype<Meter>(changetype<usize>(this) + offsetof<Names>("meteredBytes"));
  }

  @inline tree(): usize {
    return changetype<usize>(this) + offsetof<Names>("treeRoot");
  }

  @inline item(id: u32): usize {
    return load<usize>(this.at(id));
  }

  /** Returns the number of names that sort before a text. With `isPast`, an equal name counts too. */
  rankOf(text: usize, length: u32, isPast: bool = false): u32 {
    return searchMember(this.tree(), leadingValue(text, length), text, length, isPast);
  }

  /** Returns a name's id, or NO_ID. */
  find(text: usize, length: u32): u32 {
    if (this.rankOf(text, length, true) == 0) return NO_ID;
    const item = Leaf.item(foundLeaf, foundCell - 1);
    return Item.hasKey(item, text, length) ? idOf(item) : NO_ID;
  }

  /** Returns a name's id, and adds the name if it is new. Returns NO_ID if out of memory. */
  intern(text: usize, length: u32): u32 {
    const known = this.find(text, length);
    if (known != NO_ID) return known;
    const item = this.meter().adopt(createWithId(text, length));
    if (item == 0) return NO_ID;
    const id = this.take();
    if (id != NO_ID) {
      setId(item, id);
      store<usize>(this.at(id), item);
      if (insertCell(this.tree(), scoreOfName(item), item)) return id;
      this.drop(id);
    }
    this.meter().free(item);
    return NO_ID;
  }

  remove(id: u32): void {
    const item = this.item(id);
    removeCell(this.tree(), scoreOfName(item), item);
    this.meter().free(item);
    this.drop(id);
  }

  /** Like `remove`, but gives the id to the last name, and frees spare rows. No id below `end` may be free. */
  removeWithoutGap(id: u32): void {
    this.remove(id);
    if (id < this.count) {
      memory.copy(this.at(id), this.at(this.count), this.rowBytes);
      setId(this.item(id), id);
    }
    if (this.count != 0) memory.fill(this.at(this.count), 0, this.rowBytes);
    this.end = this.count;
    this.firstFree = 0;
    this.shrink(this.count);
  }

  relocateName(id: u32): void {
    const moved = copyIfQuarantined(this.item(id));
    if (moved == 0) return;
    movedItem(this.tree(), scoreOfName(moved), moved);
    free(this.item(id));
    store<usize>(this.at(id), moved);
  }
}
