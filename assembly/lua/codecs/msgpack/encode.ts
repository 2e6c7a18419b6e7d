// `cmsgpack.pack`, byte for byte as in Redis. An integral number that fits in 64 bits becomes an integer. Another number
// becomes a float32 if that is lossless. A table becomes an array only if its keys are exactly 1 to n. Unsupported
// types become nil.
import { Message } from "../message";
import { Output } from "../output";
import { argument, argumentCount, Table, Type, Value } from "../values";
import { Format, INT64_LIMIT } from "./format";

/** Tables nested deeper than this become nil. This also ends the recursion for cyclic tables. */
const MAX_DEPTH = 16;

export function pack(L: usize): i32 {
  const count = argumentCount(L);
  if (count == 0) Message.begin("MessagePack pack needs input.").raiseForArgument(L, 0);
  const output = Output.begin(L);
  for (let i: u32 = 1; i <= count; i++) writeValue(output, argument(L, i), 0);
  output.push();
  return 1;
}

function writeValue(output: Output, value: Value, depth: i32): void {
  const type = value.type;
  if (type == Type.String) writeString(output, value.text, value.textLength);
  else if (type == Type.Number) writeNumber(output, value.number);
  else if (type == Type.Boolean) output.byte(value.content == 0 ? Format.False : Format.True);
  else if (type == Type.Table && depth < MAX_DEPTH) writeTable(output, value.table, depth + 1);
  else output.byte(Format.Nil);
}

/** Writes a format's byte and the `size` lowest bytes of `content`. */
function writeHeader(output: Output, format: Format, content: u64, size: u32): void {
  const at = output.reserve(9);
  store<u8>(at, format);
  store<u64>(at, bswap<u64>(content << (64 - 8 * size)), 1);
  output.at = at + 1 + size;
}

function writeString(output: Output, text: usize, length: u32): void {
  if (length < 32) output.byte(Format.FixString | length);
  else if (length <= u8.MAX_VALUE) writeHeader(output, Format.String8, length, 1);
  else if (length <= u16.MAX_VALUE) writeHeader(output, Format.String16, length, 2);
  else writeHeader(output, Format.String32, length, 4);
  output.copy(text, length);
}

function writeNumber(output: Output, value: f64): void {
  if (trunc(value) == value && value >= -INT64_LIMIT && value < INT64_LIMIT) writeInteger(output, <i64>value);
  else if (<f64>(<f32>value) == value) writeHeader(output, Format.Float32, reinterpret<u32>(<f32>value), 4);
  else writeHeader(output, Format.Float64, reinterpret<u64>(value), 8);
}

function writeInteger(output: Output, value: i64): void {
  if (value >= -32 && value < 128) return output.byte(<u32>value);
  // A negative number needs one bit for its sign.
  const bits: u64 = value < 0 ? ~value << 1 : value;
  const sizeLog2 = i32(bits > 0xff) + i32(bits > 0xffff) + i32(bits > 0xffffffff);
  writeHeader(output, (value < 0 ? Format.Int8 : Format.Uint8) + sizeLog2, value, 1 << sizeLog2);
}

function writeTable(output: Output, table: Table, depth: i32): void {
  let count: u32 = 0;
  let largest: f64 = 0; // the largest key, or infinity if any key is not a positive integer
  for (let i: u32 = 0; i < table.arraySize; i++) {
    if (table.slot(i).type == Type.Nil) continue;
    largest = i + 1;
    count++;
  }
  for (let i: u32 = 0; i < table.nodeCount; i++) {
    if (table.node(i).value.type == Type.Nil) continue;
    const key = table.node(i).key;
    if (key.type != Type.Number || key.number < 1 || trunc(key.number) != key.number) largest = Infinity;
    else if (key.number > largest) largest = key.number;
    count++;
  }
  if (largest == count) writeArray(output, table, count, depth);
  else writeMap(output, table, count, depth);
}

function writeArray(output: Output, table: Table, count: u32, depth: i32): void {
  if (count < 16) output.byte(Format.FixArray | count);
  else if (count <= u16.MAX_VALUE) writeHeader(output, Format.Array16, count, 2);
  else writeHeader(output, Format.Array32, count, 4);
  for (let i: u32 = 1; i <= count; i++) writeValue(output, table.element(i), depth);
}

function writeMap(output: Output, table: Table, count: u32, depth: i32): void {
  if (count < 16) output.byte(Format.FixMap | count);
  else if (count <= u16.MAX_VALUE) writeHeader(output, Format.Map16, count, 2);
  else writeHeader(output, Format.Map32, count, 4);
  for (let i: u32 = 0; i < table.arraySize; i++) {
    if (table.slot(i).type == Type.Nil) continue;
    writeInteger(output, i + 1);
    writeValue(output, table.slot(i), depth);
  }
  for (let i: u32 = 0; i < table.nodeCount; i++) {
    const node = table.node(i);
    if (node.value.type == Type.Nil) continue;
    writeValue(output, node.key, depth);
    writeValue(output, node.value, depth);
  }
}
