// The targets of a write: the matches that it changes, in the order of the changes.
//
// In "edit order", no change invalidates the index of a later target. Paths are compared step by step: names come
// first, by their bytes, and then indexes from the highest. A value precedes the containers around it. The order is
// visible, because a deletion reorders members. It is RedisJSON's, which treats a name of digits as an index.
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { compare } from "../../../base/bytes";
import { mergeSort } from "../../../base/sort";
import { Scratch } from "../../../heap/scratch";
import { Budget, refuseWork } from "../budget";
import { Matches } from "../path/matches";
import { CELL_BYTES, Cell, NO_CELL } from "../tree/cell";
import { Document } from "../tree/document";
import { Location, LocationId } from "../tree/location";
import { StringNode } from "../tree/nodes";
import { Filter, isAnyValue } from "./filters";

const LIST = Scratch.at(memory.data(1024, 8), 1024);
/** One cell per match. */
const RESULTS = Scratch.at(memory.data(512, 8), 512);
const NOT_A_NUMBER: u64 = u64.MAX_VALUE;
const MAX_NUMBER_DIGITS: u32 = 19;
/** Only a comparison of longer names counts towards the budget. */
const SHORT_NAME_BYTES: u32 = 64;
/** Finding a target's slot takes a step per level. The steps of its match cover this many levels. */
const FREE_LEVELS: u32 = 16;

@unmanaged
export class Target {
  document: Document;
  /** The index in `Matches`. */
  match: u32;
  /** The number of containers around the value. */
  depth: u32;

  @inline location(): Location {
    return Location.at(Matches.location(this.match));
  }

  /** Returns the value's current slot, or NO_SLOT if an earlier edit has removed the value. */
  @inline slot(): u32 {
    return this.location().slot(this.document);
  }

  /** Returns the container around the value, as it was when the path was evaluated. The root has none. */
  @inline parent(): Cell {
    return Location.at(this.location().parent).value;
  }

  isAfter(other: Target): bool {
    const order = this.compareSharedSteps(other);
    return order == 0 ? this.depth < other.depth : order > 0;
  }

  /** Also returns true for the same value. */
  isInside(other: Target): bool {
    return this.depth >= other.depth && this.compareSharedSteps(other) == 0;
  }

  private compareSharedSteps(other: Target): i32 {
    const depth = min(this.depth, other.depth);
    return comparePaths(this.document, this.ancestorAt(depth), other.ancestorAt(depth));
  }

  private ancestorAt(depth: u32): LocationId {
    let id = Matches.location(this.match);
    for (let i = depth; i < this.depth; i++) id = Location.at(id).parent;
    return id;
  }
}

/** The functions that return an i32 return 0 or a refusal. */
export abstract class Targets {
  /** Makes targets of the current matches that pass the filter, in the order of the matches. */
  static select(document: Document, filter: Filter): i32 {
    LIST.length = 0;
    if (!RESULTS.reserve(Matches.count() * CELL_BYTES) || !LIST.reserve(Matches.count() * offsetof<Target>()))
      return REFUSED_OUT_OF_MEMORY;
    for (let match: u32 = 0; match < Matches.count(); match++) {
      Targets.setResult(match, NO_CELL);
      if (!filter(document, Matches.value(match))) continue;
      const target = changetype<Target>(LIST.extend(offsetof<Target>()));
      target.document = document;
      target.match = match;
      target.depth = target.location().depth();
      if (target.depth > FREE_LEVELS && !Budget.spend(target.depth - FREE_LEVELS)) return refuseWork();
    }
    return 0;
  }

  /** Like `select`, in edit order, without duplicates and without the matches that are inside another match. */
  static selectOutermost(document: Document): i32 {
    let status = Targets.select(document, isAnyValue);
    if (status != 0 || Targets.count() < 2) return status;
    status = Targets.putInEditOrder();
    if (status != 0) return status;
    let kept = LIST.end() - offsetof<Target>();
    for (let at = kept - offsetof<Target>(); at >= LIST.start; at -= offsetof<Target>()) {
      if (changetype<Target>(at).isInside(changetype<Target>(kept))) continue;
      kept -= offsetof<Target>();
      memory.copy(kept, at, offsetof<Target>());
    }
    LIST.length = <u32>(LIST.end() - kept);
    memory.copy(LIST.start, kept, LIST.length);
    return Budget.charge(0);
  }

  static putInEditOrder(): i32 {
    if (!LIST.reserve(LIST.length)) return REFUSED_OUT_OF_MEMORY;
    mergeSort<Target>(LIST.start, LIST.end(), Targets.count());
    return Budget.charge(0);
  }

  @inline static count(): u32 {
    return LIST.length / offsetof<Target>();
  }

  @inline static at(index: u32): Target {
    return changetype<Target>(LIST.start + index * offsetof<Target>());
  }

  /** Returns the result of a match's edit, or NO_CELL if the match has none. */
  @inline static result(match: u32): Cell {
    return load<Cell>(RESULTS.start + match * CELL_BYTES);
  }

  @inline static setResult(match: u32, result: Cell): void {
    store<Cell>(RESULTS.start + match * CELL_BYTES, result);
  }

  @inline static clear(): void {
    LIST.clear();
    RESULTS.clear();
  }
}

/** Compares two locations of the same depth. The result is meaningless once the budget is spent. */
function comparePaths(document: Document, aId: LocationId, bId: LocationId): i32 {
  if (aId == bId) return 0;
  const a = Location.at(aId);
  const b = Location.at(bId);
  const order = comparePaths(document, a.parent, b.parent);
  if (order != 0) return order;
  if (a.key == NO_CELL) return <i32>(b.position - a.position);
  return a.key == b.key ? 0 : compareNames(document.node(a.key), document.node(b.key));
}

function compareNames(a: usize, b: usize): i32 {
  const aNumber = numberOf(a);
  const bNumber = numberOf(b);
  if (aNumber != bNumber) return aNumber > bNumber ? -1 : 1;
  const sharedBytes = min(StringNode.length(a), StringNode.length(b));
  if (sharedBytes > SHORT_NAME_BYTES && Budget.charge(sharedBytes) != 0) return 0;
  return compare(StringNode.bytes(a), StringNode.length(a), StringNode.bytes(b), StringNode.length(b));
}

/** Returns the number that a name consists of, or NOT_A_NUMBER, which is higher than any number. */
function numberOf(name: usize): u64 {
  const length = StringNode.length(name);
  if (length == 0 || length > MAX_NUMBER_DIGITS) return NOT_A_NUMBER;
  let number: u64 = 0;
  for (let i: u32 = 0; i < length; i++) {
    const digit = <u32>load<u8>(StringNode.bytes(name) + i) - 0x30;
    if (digit > 9) return NOT_A_NUMBER;
    number = number * 10 + digit;
  }
  return number;
}
