// `cjson.encode`, byte for byte as in Redis. The encoder is iterative, so the depth that a script configures is not
// limited by the runtime's stack.
import { MAX_DOUBLE_BYTES } from "../../../base/doubletext";
import { writeNumber } from "../../numbers";
import { Message } from "../message";
import { Output } from "../output";
import { argument, argumentCount, STACK_SLOTS, Table, Type, Value } from "../values";
import { isMarkedAsArray, lengthOf } from "./arraymark";
import * as Char from "./characters";
import { InvalidNumbers, Options } from "./options";
import { writeString } from "./strings";

/** The `length` of a table that is encoded as an object. */
const OBJECT: u32 = u32.MAX_VALUE;
const LEVEL_BYTES: u32 = 16;
/** One `Level` for each depth. Depth 0 stands for the document. */
const LEVELS: usize = memory.data(LEVEL_BYTES * STACK_SLOTS, 4);

/** An unfinished table: | table | length | position | slots | */
@unmanaged
class Level {
  table: Table;
  /** The number of array elements, or OBJECT. */
  length: u32;
  /** Where the iteration continues. The positions of the nodes follow those of the array part. */
  position: u32;
  /** The number of Lua stack slots that Redis uses here. It rejects deeper nesting when its stack is full. */
  slots: u32;

  @inline static at(depth: i32): Level {
    return changetype<Level>(LEVELS + depth * LEVEL_BYTES);
  }
}

export function encode(L: usize): i32 {
  if (argumentCount(L) != 1) Message.begin("expected 1 argument").raiseForArgument(L, 1);
  const output = Output.begin(L);
  const options = Options.of(L);
  let depth = 0;
  let value: Value | null = argument(L, 1);
  Level.at(0).slots = 1;
  while (true) {
    if (value == null) output.byte(Level.at(depth--).length == OBJECT ? Char.OBJECT_END : Char.ARRAY_END);
    else if (value.type == Type.Table) openTable(output, options, value.table, ++depth);
    else writeScalar(output, options, value);
    if (depth == 0) break;
    const level = Level.at(depth);
    value = level.length == OBJECT ? nextField(output, options, level) : nextElement(output, level);
  }
  output.push();
  return 1;
}

function openTable(output: Output, options: Options, table: Table, depth: i32): void {
  const slots = Level.at(depth - 1).slots;
  if (depth > options.encodeMaxDepth || slots + 3 > STACK_SLOTS)
    Message.begin("Cannot serialise, excessive nesting (").integer(depth).text(")").raise(output.L);
  const level = Level.at(depth);
  level.table = table;
  const isMarked = table.metatable != 0 && isMarkedAsArray(table);
  level.length = isMarked ? lengthOf(output.L, table) : arrayLength(output.L, options, table);
  level.position = 0;
  level.slots = slots + (level.length == OBJECT ? 2 : 1);
  output.byte(level.length == OBJECT ? Char.OBJECT_BEGIN : Char.ARRAY_BEGIN);
}

/**
 * Returns the largest key if all keys are positive integers, and otherwise OBJECT. A table that is too sparse is an error,
 * unless the `sparseConvert` option makes it an object.
 */
function arrayLength(L: usize, options: Options, table: Table): u32 {
  let largest = 0;
  let count = 0;
  for (let i: u32 = 0; i < table.arraySize; i++) {
    if (table.slot(i).type == Type.Nil) continue;
    largest = i + 1;
    count++;
  }
  for (let i: u32 = 0; i < table.nodeCount; i++) {
    const node = table.node(i);
    if (node.value.type == Type.Nil) continue;
    const index = node.key.number;
    if (node.key.type != Type.Number || index < 1 || floor(index) != index) return OBJECT;
    // Redis keeps the length in a C int. A larger key overflows to INT_MIN, which makes the table an object.
    if (index > largest) largest = index > i32.MAX_VALUE ? i32.MIN_VALUE : <i32>index;
    count++;
  }
  const ratio = options.sparseRatio;
  if (ratio == 0 || largest <= count * ratio || largest <= options.sparseSafe)
    return largest > 0 ? largest : OBJECT;
  if (options.sparseConvert == 0) raiseUnsupported(L, Type.Table, "excessively sparse array");
  return OBJECT;
}

/** Writes the comma before the next element. Returns that element, or null at the end of the array. */
function nextElement(output: Output, level: Level): Value | null {
  if (level.position == level.length) return null;
  if (level.position > 0) output.byte(Char.COMMA);
  return level.table.element(++level.position);
}

/** Writes what precedes the next field's value. Returns that value, or null at the end of the object. */
function nextField(output: Output, options: Options, level: Level): Value | null {
  const table = level.table;
  const arraySize = table.arraySize;
  for (let at = level.position, end = arraySize + table.nodeCount; at < end; at++) {
    const value = at < arraySize ? table.slot(at) : table.node(at - arraySize).value;
    if (value.type == Type.Nil) continue;
    if (level.position > 0) output.byte(Char.COMMA);
    level.position = at + 1;
    if (at < arraySize) writeNumberKey(output, options, at + 1);
    else writeKey(output, options, table.node(at - arraySize).key);
    output.byte(Char.COLON);
    return value;
  }
  return null;
}

function writeKey(output: Output, options: Options, key: Value): void {
  if (key.type == Type.String) writeString(output, key.text, key.textLength);
  else if (key.type == Type.Number) writeNumberKey(output, options, key.number);
  else raiseUnsupported(output.L, key.type, "table key must be a number or string");
}

function writeNumberKey(output: Output, options: Options, key: f64): void {
  output.byte(Char.QUOTE);
  writeDouble(output, options, key);
  output.byte(Char.QUOTE);
}

function writeScalar(output: Output, options: Options, value: Value): void {
  const type = value.type;
  if (type == Type.String) writeString(output, value.text, value.textLength);
  else if (type == Type.Number) writeDouble(output, options, value.number);
  else if (type == Type.Boolean && value.content != 0) output.word(Char.TRUE, 4);
  else if (type == Type.Boolean) output.word(Char.FALSE, 5);
  else if (type == Type.Nil || (type == Type.LightUserdata && value.content == 0)) output.word(Char.NULL, 4);
  else raiseUnsupported(output.L, type, "type not supported");
}

function writeDouble(output: Output, options: Options, value: f64): void {
  if (isFinite(value)) {
    const at = output.reserve(MAX_DOUBLE_BYTES);
    output.at = at + writeNumber(at, value, options.encodePrecision);
  } else if (options.encodeInvalidNumbers == InvalidNumbers.Write) {
    if (value < 0) output.byte(Char.MINUS);
    output.word(isNaN(value) ? Char.NAN : Char.INF, 3);
  } else if (options.encodeInvalidNumbers == InvalidNumbers.WriteNull) output.word(Char.NULL, 4);
  else raiseUnsupported(output.L, Type.Number, "must not be NaN or Inf");
}

function raiseUnsupported(L: usize, type: Type, reason: string): void {
  Message.begin("Cannot serialise ").typeName(L, type).text(": ").text(reason).raise(L);
}
