// A location identifies a value that a path has matched, by its key or index and the location of its parent. All
// locations are in one list, which `Location.clear` empties.
//
// An edit needs the value's "slot": the offset of its cell in the document's block (document.ts), not a hash slot.
// An edit can move a container's node or reorder its members, which changes the slots of other values. A command
// with several matches therefore keeps locations, and converts each to a slot just before it edits that value.
import { Scratch } from "../../../heap/scratch";
import { Cell, Cells, NO_CELL } from "./cell";
import { Document, NO_SLOT, ROOT_SLOT } from "./document";
import { NOT_FOUND, findMember } from "./members";
import { ArrayNode, Container, ObjectNode, StringNode } from "./nodes";

/** The offset of a location in the list. */
export type LocationId = u32;
/** The parent of the root, and the result of `add` when out of memory. */
export const NO_LOCATION: LocationId = u32.MAX_VALUE;

const LIST = Scratch.at(memory.data(4096, 8), 4096);

@unmanaged
export class Location {
  parent: LocationId;
  /** The index in the parent array, or the position in the parent object. */
  position: u32;
  /** The member's key, or NO_CELL. */
  key: Cell;
  /** The value when the path was evaluated. */
  value: Cell;

  @inline static add(parent: LocationId, position: u32, key: Cell, value: Cell): LocationId {
    const id = LIST.length;
    const at = LIST.extend(offsetof<Location>());
    if (at == 0) return NO_LOCATION;
    const location = changetype<Location>(at);
    location.parent = parent;
    location.position = position;
    location.key = key;
    location.value = value;
    return id;
  }

  /** The result is valid until the next `add`. */
  @inline static at(id: LocationId): Location {
    return changetype<Location>(LIST.start + id);
  }

  /** Removes a location and all that were added after it. */
  @inline static dropFrom(id: LocationId): void {
    LIST.length = id;
  }

  static clear(): void {
    LIST.clear();
  }

  /** Returns the number of containers around the value. */
  depth(): u32 {
    return this.parent == NO_LOCATION ? 0 : Location.at(this.parent).depth() + 1;
  }

  /** Follows the keys and indexes from the root. Returns NO_SLOT if they no longer lead to a value. */
  slot(document: Document): u32 {
    if (this.parent == NO_LOCATION) return ROOT_SLOT;
    const parentSlot = Location.at(this.parent).slot(document);
    if (parentSlot == NO_SLOT) return NO_SLOT;
    const parent = document.cellAt(parentSlot);
    const position = this.positionIn(document, parent);
    if (position == NOT_FOUND) return NO_SLOT;
    const node = document.node(parent);
    const at = Cells.isArray(parent) ? ArrayNode.itemAt(node, position) : ObjectNode.valueAt(node, position);
    return load<Cell>(at) == NO_CELL ? NO_SLOT : document.offsetOf(at);
  }

  /** Returns the current index or position in the current value of the parent, or NOT_FOUND. */
  positionIn(document: Document, parent: Cell): u32 {
    if (this.key == NO_CELL ? !Cells.isArray(parent) : !Cells.isObject(parent)) return NOT_FOUND;
    const node = document.node(parent);
    const isInRange = this.position < Container.count(node);
    if (this.key == NO_CELL) return isInRange ? this.position : NOT_FOUND;
    if (isInRange && ObjectNode.key(node, this.position) == this.key) return this.position;
    const key = document.node(this.key);
    return findMember(document, node, StringNode.bytes(key), StringNode.length(key));
  }
}
