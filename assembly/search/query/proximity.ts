// Measures how close together the operands of an intersection are in a document that has just matched it.
//
// An operand occurs wherever one of its terms does. Words are numbered through all TEXT fields, in the order of the
// schema. Each operand has a heap of cursors, one for each of its terms in the document. The cursors only advance, so
// a test passes each occurrence once per operand, and copies none.
import {
  FILTER_AND,
  FILTER_OPTIONAL,
  FILTER_OR,
  FILTER_PHRASE,
  FILTER_TERMS,
  SEARCH_WORD_BITS,
} from "../../abi";
import { Scratch } from "../../heap/scratch";
import { DocumentRecord, ownerOf } from "../store/record";
import { Node } from "./filter";
import { Run } from "./run";
import { dataOfTerm } from "./terms";

const END = i32.MAX_VALUE;
const WORD_MASK: u32 = (1 << SEARCH_WORD_BITS) - 1;
const TEXT_FIELDS: u32 = 32;

@unmanaged
class TermCursor {
  /** The number of the word at `index`: -1 before the first, and END after the last. */
  word: i32;
  index: u32;
  data: u32;
  /** The mask of the fields in which occurrences count. */
  fields: u32;
}

/** A part of CURSORS. */
@unmanaged
class Operand {
  first: u32;
  count: u32;

  @inline cursor(index: u32): TermCursor {
    return changetype<TermCursor>(CURSORS.start + (this.first + index) * offsetof<TermCursor>());
  }
}

const CURSORS = Scratch.at(memory.data(1024, 8), 1024);
const OPERANDS = Scratch.at(memory.data(256, 8), 256);
/** For each TEXT field of the record `measured`, the number of words in the fields before it. */
const FIELD_STARTS = memory.data(TEXT_FIELDS * 4, 4);
let measured: usize = 0;

let record = changetype<DocumentRecord>(0);
/** The fields in which the operands occur. */
let usedFields: u32 = 0;
/** The last operand that `squaredDistances` has found in the document. */
let previous: Node | null = null;

export function clearProximity(): void {
  CURSORS.clear();
  OPERANDS.clear();
  measured = 0;
}

/** Tests an AND node's slop and order. Operands without a word in the document do not count. */
export function isWithinSlop(run: Run, node: Node, tested: DocumentRecord): bool {
  begin(tested);
  for (let child = node.child(); node.contains(child); child = child.sibling()) addOperand(run, child);
  const count = countOperands(run);
  if (count < 2) return true;
  const width = <i32>(node.slop() + count - 1);
  for (let start = 0; run.spend(count);) {
    // Finds the earliest end of a match that begins at `start` or later.
    let last = start - 1;
    for (let i: u32 = 0; i < count && last != END; i++)
      last = max(last, seek(run, i, node.isInOrder ? last + 1 : start));
    if (last == END) break;
    if (last - start <= width) return true;
    start = last - width;
  }
  return false;
}

/** Returns the root of the sum of the squared distances between consecutive operands, and at least 1. */
export function distancePenalty(run: Run, filter: Node, tested: DocumentRecord): f64 {
  previous = null;
  return max(sqrt(squaredDistances(run, filter, tested)), 1);
}

function squaredDistances(run: Run, node: Node, tested: DocumentRecord): f64 {
  if (node.kind == FILTER_AND || node.kind == FILTER_PHRASE) {
    let sum: f64 = 0;
    for (let child = node.child(); node.contains(child); child = child.sibling())
      sum += squaredDistances(run, child, tested);
    return sum;
  }
  begin(tested);
  if (!addOperand(run, node)) return 0;
  const other = previous;
  previous = node;
  if (other == null || !addOperand(run, changetype<Node>(other)) || countOperands(run) < 2) return 0;
  let least = END;
  for (let a = seek(run, 0, 0), b = seek(run, 1, 0); max(a, b) != END && least > 1;) {
    least = min(least, max(abs(a - b), 1));
    if (a < b) a = seek(run, 0, a + 1);
    else b = seek(run, 1, b + 1);
  }
  return <f64>least * <f64>least;
}

function begin(tested: DocumentRecord): void {
  record = tested;
  usedFields = 0;
  CURSORS.length = 0;
  OPERANDS.length = 0;
}

/** Returns false, and adds nothing, if the node has no word in the document. */
function addOperand(run: Run, node: Node): bool {
  const first = CURSORS.length / offsetof<TermCursor>();
  addCursors(run, node);
  const count = CURSORS.length / offsetof<TermCursor>() - first;
  const address: usize = count == 0 ? 0 : run.extend(OPERANDS, offsetof<Operand>());
  if (address == 0) return false;
  changetype<Operand>(address).first = first;
  changetype<Operand>(address).count = count;
  return true;
}

function addCursors(run: Run, node: Node): void {
  const kind = node.kind;
  const needsAll = kind == FILTER_AND || kind == FILTER_PHRASE;
  if (needsAll || kind == FILTER_OR || kind == FILTER_OPTIONAL) {
    for (let child = node.child(); node.contains(child) && run.spend(1); child = child.sibling())
      if (needsAll || child.isMatch) addCursors(run, child);
  }
  for (let i: u32 = 0; kind == FILTER_TERMS && i < min(record.terms, node.count) && run.spend(1); i++) {
    const data = dataOfTerm(node, record, i);
    if (data == 0 || ownerOf(data) >= 0 || (record.fields(data) & node.field) == 0) continue;
    const address = run.extend(CURSORS, offsetof<TermCursor>());
    if (address == 0) return;
    const cursor = changetype<TermCursor>(address);
    cursor.word = -1;
    cursor.index = 0;
    cursor.data = data;
    cursor.fields = node.field;
    usedFields |= record.fields(data) & node.field;
  }
}

/** Call it after the last `addOperand`, and before `seek`. */
function countOperands(run: Run): u32 {
  const count = OPERANDS.length / offsetof<Operand>();
  if (count > 1 && popcnt(usedFields) > 1 && measured != changetype<usize>(record)) measureFields(run);
  return count;
}

/** A record does not store the lengths of its fields, so this reads every position. */
function measureFields(run: Run): void {
  measured = changetype<usize>(record);
  memory.fill(FIELD_STARTS, 0, TEXT_FIELDS * 4);
  for (let i: u32 = 0; i < record.terms; i++) {
    const data = record.entry(i).data;
    const count = ownerOf(data) < 0 ? record.positionCount(data) : 0;
    run.spend(1 + (count >> 3));
    for (let n: u32 = 0; n < count; n++) {
      const position = record.position(data, n);
      const at = FIELD_STARTS + ((position >> SEARCH_WORD_BITS) << 2);
      store<u32>(at, max(load<u32>(at), position & WORD_MASK));
    }
  }
  for (let field: u32 = 0, start: u32 = 0; field < TEXT_FIELDS; field++) {
    const words = load<u32>(FIELD_STARTS + (field << 2));
    store<u32>(FIELD_STARTS + (field << 2), start);
    start += words;
  }
}

/** If the operands occur in one field only, their positions serve as numbers. */
function wordAt(position: u32): i32 {
  if (measured != changetype<usize>(record)) return position;
  return load<u32>(FIELD_STARTS + ((position >> SEARCH_WORD_BITS) << 2)) + (position & WORD_MASK);
}

/** Returns an operand's first word from `word` on, or END. `word` must not decrease between calls. */
function seek(run: Run, number: u32, word: i32): i32 {
  const operand = changetype<Operand>(OPERANDS.start + number * offsetof<Operand>());
  while (operand.cursor(0).word < word) {
    if (!run.spend(2)) return END;
    advance(run, operand.cursor(0), word);
    for (let at: u32 = 0, child: u32 = 1; child < operand.count; at = child, child = 2 * at + 1) {
      if (child + 1 < operand.count && operand.cursor(child + 1).word < operand.cursor(child).word) child++;
      if (operand.cursor(at).word <= operand.cursor(child).word) break;
      const displaced = v128.load(changetype<usize>(operand.cursor(at)));
      v128.store(changetype<usize>(operand.cursor(at)), v128.load(changetype<usize>(operand.cursor(child))));
      v128.store(changetype<usize>(operand.cursor(child)), displaced);
    }
  }
  return operand.cursor(0).word;
}

function advance(run: Run, cursor: TermCursor, word: i32): void {
  const count = record.positionCount(cursor.data);
  let low = cursor.index;
  for (let high = count; low < high;) {
    const middle = (low + high) >> 1;
    if (wordAt(record.position(cursor.data, middle)) < word) low = middle + 1;
    else high = middle;
  }
  for (; low < count && run.spend(1); low++)
    if ((cursor.fields >> (record.position(cursor.data, low) >> SEARCH_WORD_BITS)) & 1) break;
  cursor.index = low;
  cursor.word = low == count ? END : wordAt(record.position(cursor.data, low));
}
