// Runs the instructions of a path (program.ts), depth first, and adds to `Matches`. A query is the evaluation of
// the whole path, or of one operand in a filter.
//
// A `location` is NO_LOCATION if only values are wanted. The functions that select return 0 to continue, FOUND to
// stop after the first match, or a refusal. The functions that test return 1 for true, 0 for false, or a refusal.
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { Cause, refuse } from "../../../wire/refusal";
import { Budget, refuseWork } from "../budget";
import { Cell, Cells, NO_CELL } from "../tree/cell";
import { Document } from "../tree/document";
import { Location, LocationId, NO_LOCATION } from "../tree/location";
import { NOT_FOUND, findMember } from "../tree/members";
import { Container, ObjectNode } from "../tree/nodes";
import { compareValues } from "./compare";
import { MAX_NESTING } from "./compile";
import { Matches } from "./matches";
import {
  DESCENDANTS,
  EQUAL,
  EXISTS,
  FILTER,
  FROM_CURRENT,
  FROM_ROOT,
  INDEXES,
  Instruction,
  LITERAL,
  NAMES,
  NOT_EQUAL,
  OR,
  SLICE,
} from "./program";

const FOUND: i32 = 1;
/** Limits the stack. A path is at most as deep as its document, but `$` in a filter starts again at the root. */
const MAX_DEPTH: u32 = 512;
/** The steps for a location that is kept. They also limit the memory of the locations. */
const LOCATION_STEPS: u64 = 2;

/** A stack: the query of an operand follows the query that contains the filter. */
const QUERIES: usize = memory.data((MAX_NESTING + 1) * offsetof<Query>(), 4);
/** Document records for the two operands of a comparison, if they are literals. */
const LITERALS: usize = memory.data(2 * offsetof<Document>(), 4);

@unmanaged
export class Query {
  document: Document;
  /** The value of `$`. */
  root: Cell;
  /** The address after the last segment. */
  end: usize;
  isFirstOnly: bool;
  /** The number of containers that this query and the enclosing ones have entered. */
  depth: u32;

  @inline static outermost(): Query {
    return changetype<Query>(QUERIES);
  }

  @inline begin(document: Document, root: Cell, end: usize, isFirstOnly: bool, depth: u32): Query {
    this.document = document;
    this.root = root;
    this.end = end;
    this.isFirstOnly = isFirstOnly;
    this.depth = depth;
    return this;
  }

  /** Applies `segment` and the segments after it to a value. */
  select(segment: Instruction, value: Cell, location: LocationId): i32 {
    if (!Budget.spend(1)) return refuseWork();
    if (changetype<usize>(segment) == this.end)
      return this.addMatch(location == NO_LOCATION ? value : location);
    if (!Cells.isContainer(value)) return 0;
    switch (segment.kind) {
      case NAMES:
        return Cells.isObject(value) ? this.selectNames(segment, value, location) : 0;
      case INDEXES:
        return Cells.isArray(value) ? this.selectIndexes(segment, value, location) : 0;
      case SLICE:
        return Cells.isArray(value) ? this.selectSlice(segment, value, location) : 0;
      default:
        return this.selectChildren(segment, value, location);
    }
  }

  private addMatch(entry: u32): i32 {
    if (!Matches.add(entry)) return REFUSED_OUT_OF_MEMORY;
    // The values of operands are not the path's matches. Only the steps limit them.
    const status = this == Query.outermost() ? Budget.checkMatches(this.document, Matches.count()) : 0;
    return status == 0 && this.isFirstOnly ? FOUND : status;
  }

  private selectNames(segment: Instruction, object: Cell, location: LocationId): i32 {
    const node = this.document.node(object);
    let status = 0;
    for (let at = segment.body(); status == 0 && at < segment.end(); at += 4 + load<u32>(at)) {
      if (!Budget.spend(Budget.forLookup(Container.count(node), load<u32>(at)))) return refuseWork();
      const position = findMember(this.document, node, at + 4, load<u32>(at));
      if (position != NOT_FOUND) status = this.enter(segment.next(), object, position, location);
    }
    return status;
  }

  private selectIndexes(segment: Instruction, array: Cell, location: LocationId): i32 {
    const count = Container.count(this.document.node(array));
    let status = 0;
    for (let at = segment.body(); status == 0 && at < segment.end(); at += 4) {
      if (!Budget.spend(1)) return refuseWork();
      const index = clampIndex(load<i32>(at), count);
      if (index < count) status = this.enter(segment.next(), array, index, location);
    }
    return status;
  }

  private selectSlice(segment: Instruction, array: Cell, location: LocationId): i32 {
    const count = Container.count(this.document.node(array));
    const end = clampIndex(load<i32>(segment.body(), 4), count);
    const step = load<u32>(segment.body(), 8);
    let status = 0;
    for (let index = clampIndex(load<i32>(segment.body()), count); status == 0 && index < end; index += step)
      status = this.enter(segment.next(), array, index, location);
    return status;
  }

  /** Applies a wildcard, a filter or `..`, which all visit each child. */
  private selectChildren(segment: Instruction, container: Cell, location: LocationId): i32 {
    const isRecursive = segment.kind == DESCENDANTS;
    const count = Container.count(this.document.node(container));
    let status = isRecursive ? this.select(segment.next(), container, location) : 0;
    for (let position: u32 = 0; status == 0 && position < count; position++) {
      const child = this.document.child(container, position);
      if (isRecursive && !Cells.isContainer(child)) {
        if (!Budget.spend(1)) return refuseWork();
        continue;
      }
      status = segment.kind == FILTER ? this.testFilter(segment, child) : 1;
      if (status == 1)
        status = this.enter(isRecursive ? segment : segment.next(), container, position, location);
    }
    return status;
  }

  /** Selects from a child. Keeps the child's location only if it leads to a match. */
  private enter(segment: Instruction, container: Cell, position: u32, parent: LocationId): i32 {
    if (this.depth == MAX_DEPTH)
      return refuse("ERR JSON path evaluation exceeds the limit of 512 levels", Cause.Unsupported);
    const child = this.document.child(container, position);
    let location = NO_LOCATION;
    if (parent != NO_LOCATION) {
      const key = Cells.isObject(container)
        ? ObjectNode.key(this.document.node(container), position)
        : NO_CELL;
      location = Location.add(parent, position, key, child);
      if (location == NO_LOCATION) return REFUSED_OUT_OF_MEMORY;
    }
    const matchesBefore = Matches.count();
    this.depth++;
    const status = this.select(segment, child, location);
    this.depth--;
    if (location == NO_LOCATION) return status;
    if (Matches.count() == matchesBefore) Location.dropFrom(location);
    else Budget.spend(LOCATION_STEPS);
    return status;
  }

  private testFilter(filter: Instruction, current: Cell): i32 {
    let result = 1;
    for (
      let condition = filter.first();
      changetype<usize>(condition) < filter.end();
      condition = condition.next()
    ) {
      if (!Budget.spend(1)) return refuseWork();
      if (condition.kind == OR) {
        if (result == 1) break;
        result = 1;
      } else if (result == 1) {
        result =
          condition.kind == FILTER ? this.testFilter(condition, current) : this.test(condition, current);
        if (result < 0) break;
      }
    }
    return result;
  }

  /** A comparison is true if it is true for any pair of the operands' values. `!=` is the negation of `==`. */
  private test(condition: Instruction, current: Cell): i32 {
    const left = condition.first();
    const start = Matches.count();
    let result = this.addValues(left, current, condition.kind == EXISTS);
    const middle = Matches.count();
    if (result == 0 && condition.kind != EXISTS && middle > start) {
      result = this.addValues(left.next(), current, false);
      if (result == 0) result = this.comparePairs(condition, start, middle);
    }
    Matches.truncate(start);
    return condition.kind == NOT_EQUAL && result >= 0 ? 1 - result : result;
  }

  /** Adds the values of an operand to `Matches`. */
  private addValues(operand: Instruction, current: Cell, isFirstOnly: bool): i32 {
    if (operand.kind == LITERAL)
      return Matches.add(load<Cell>(operand.body())) ? i32(isFirstOnly) : REFUSED_OUT_OF_MEMORY;
    // As in RedisJSON, `$` in a filter that is nested in an operand is the value at which that operand starts.
    const start = operand.kind == FROM_CURRENT ? current : this.root;
    const query = changetype<Query>(changetype<usize>(this) + offsetof<Query>());
    query.begin(this.document, start, operand.end(), isFirstOnly, this.depth);
    const spentBefore = Budget.spent();
    const status = query.select(operand.first(), start, NO_LOCATION);
    if (operand.kind == FROM_ROOT) Budget.noteRepeated(Budget.spent() - spentBefore);
    return status;
  }

  /** The values of the left operand are the matches from `start`, and those of the right one from `middle`. */
  private comparePairs(condition: Instruction, start: u32, middle: u32): i32 {
    const kind = condition.kind == NOT_EQUAL ? EQUAL : condition.kind;
    const left = this.documentOf(condition.first(), 0);
    const right = this.documentOf(condition.first().next(), 1);
    let result = 0;
    for (let i = start; result == 0 && i < middle; i++) {
      if (i > start) Budget.noteRepeated(Matches.count() - middle);
      for (let j = middle; result == 0 && j < Matches.count(); j++)
        result = compareValues(kind, left, Matches.entry(i), right, Matches.entry(j));
    }
    return result;
  }

  @inline private documentOf(operand: Instruction, side: u32): Document {
    if (operand.kind != LITERAL) return this.document;
    const literal = changetype<Document>(LITERALS + side * offsetof<Document>());
    literal.block = operand.body();
    return literal;
  }
}

/** A negative index counts from the end. As in RedisJSON, an index before the start is 0. */
function clampIndex(index: i32, count: u32): u32 {
  return index < 0 ? max(index + <i32>count, 0) : min(<u32>index, count);
}
