// Encodes Lua values as JSON, byte for byte like Redis's cjson (lua_cjson.c). The encoder keeps the open
// (partly written) tables on an explicit stack, so the maximum depth that a script configures is not limited
// by the JavaScript stack.
import {
  LUA_TBOOLEAN,
  LUA_TLIGHTUSERDATA,
  LUA_TNIL,
  LUA_TNUMBER,
  LUA_TSTRING,
  LUA_TTABLE,
  type Pointer,
} from "../../lua/c-api.ts";
import { LuaError } from "../../lua/lua-error.ts";
import type { Lua } from "../../lua/lua.ts";
import { formatG } from "../../values/number-text.ts";
import type { Output } from "../output.ts";
import { STACK_SLOTS, TYPE_NAMES, type Values } from "../values.ts";
import { option, OPTIONS } from "./options.ts";

const QUOTE = 0x22;
const COMMA = 0x2c;
const COLON = 0x3a;
const ARRAY_BEGIN = 0x5b;
const ARRAY_END = 0x5d;
const OBJECT_BEGIN = 0x7b;
const OBJECT_END = 0x7d;

const SHORT_ESCAPES: Readonly<Record<number, string>> = {
  8: "\\b",
  9: "\\t",
  10: "\\n",
  12: "\\f",
  13: "\\r",
  34: '\\"',
  47: "\\/",
  92: "\\\\",
};

/** Escape sequence for each byte value, or undefined if the byte needs no escaping. */
const ESCAPES: readonly (string | undefined)[] = Array.from({ length: 256 }, (_, byte) => {
  const short = SHORT_ESCAPES[byte];
  if (short !== undefined) return short;
  return byte < 0x20 || byte === 0x7f ? `\\u${byte.toString(16).padStart(4, "0")}` : undefined;
});
const IS_ESCAPED = Uint8Array.from(ESCAPES, (escape) => (escape === undefined ? 0 : 1));

/** Value in `#lengths` that marks a table encoded as a JSON object. */
const OBJECT = -1;

export class JsonEncoder {
  #depth = 0;
  #tables: Pointer[] = [];
  /** For each open table, the array length, or OBJECT. */
  #lengths: number[] = [];
  /**
   * For each open table, the number of array elements written, or the position after the last object field
   * written.
   */
  #positions: number[] = [];
  /**
   * Number of Lua stack slots that cjson would be using at this point. cjson rejects deeper nesting when the
   * stack is full.
   */
  #slots = 0;
  #options = 0;

  constructor(
    private readonly lua: Lua,
    private readonly values: Values,
    private readonly output: Output,
  ) {}

  /** @param options address of the cjson options block */
  encode(value: Pointer, options: Pointer): void {
    this.#options = options;
    this.#depth = 0;
    this.#slots = 1;
    this.#value(value);
    while (this.#depth > 0) {
      const level = this.#depth - 1;
      const length = this.#lengths[level]!;
      if (length === OBJECT) this.#field(level);
      else this.#element(level, length);
    }
  }

  #element(level: number, length: number): void {
    const index = this.#positions[level]!;
    if (index === length) return this.#close(level, ARRAY_END);
    this.#positions[level] = index + 1;
    if (index > 0) this.output.byte(COMMA);
    this.#value(this.values.element(this.#tables[level]!, index + 1));
  }

  #field(level: number): void {
    const { values, output } = this;
    const table = this.#tables[level]!;
    const from = this.#positions[level]!;
    const position = values.next(table, from);
    if (position < 0) return this.#close(level, OBJECT_END);
    this.#positions[level] = position + 1;
    if (from > 0) output.byte(COMMA);
    const key = values.key(table, position);
    const type = key === 0 ? LUA_TNUMBER : values.type(key);
    if (type === LUA_TSTRING) this.#string(key);
    else if (type === LUA_TNUMBER) {
      output.byte(QUOTE);
      this.#number(key === 0 ? position + 1 : values.number(key));
      output.byte(QUOTE);
    } else this.#raise(type, "table key must be a number or string");
    output.byte(COLON);
    this.#value(values.value(table, position));
  }

  #close(level: number, bracket: number): void {
    this.output.byte(bracket);
    this.#depth--;
    this.#slots -= this.#lengths[level] === OBJECT ? 2 : 1;
  }

  #value(value: Pointer): void {
    const { values, output } = this;
    const type = value === 0 ? LUA_TNIL : values.type(value);
    if (type === LUA_TSTRING) this.#string(value);
    else if (type === LUA_TNUMBER) this.#number(values.number(value));
    else if (type === LUA_TBOOLEAN) output.text(values.content(value) === 0 ? "false" : "true");
    else if (type === LUA_TTABLE) this.#open(values.content(value));
    else if (type === LUA_TNIL || (type === LUA_TLIGHTUSERDATA && values.content(value) === 0))
      output.text("null");
    else this.#raise(type, "type not supported");
  }

  #open(table: Pointer): void {
    const level = this.#depth++;
    if (
      this.#depth > option(this.lua, this.#options, OPTIONS.encodeMaxDepth) ||
      this.#slots + 3 > STACK_SLOTS
    )
      throw new LuaError(`Cannot serialise, excessive nesting (${this.#depth})`);
    this.lua.spendFuel(this.values.capacity(table));
    const length = this.#arrayLength(table);
    this.#tables[level] = table;
    this.#lengths[level] = length > 0 ? length : OBJECT;
    this.#positions[level] = 0;
    this.#slots += length > 0 ? 1 : 2;
    this.output.byte(length > 0 ? ARRAY_BEGIN : OBJECT_BEGIN);
  }

  /**
   * Returns the array length (the largest key) if all keys are positive integers and the table is not too
   * sparse. A result of 0 or less means that the table is encoded as an object. Raises a Lua error for a
   * table that is too sparse, unless the `sparseConvert` option is on.
   */
  #arrayLength(table: Pointer): number {
    const { values } = this;
    let largest = 0;
    let count = 0;
    for (let at = values.next(table, 0); at >= 0; at = values.next(table, at + 1)) {
      const key = values.key(table, at);
      if (key !== 0 && values.type(key) !== LUA_TNUMBER) return OBJECT;
      const index = key === 0 ? at + 1 : values.number(key);
      if (index < 1 || Math.floor(index) !== index) return OBJECT;
      // cjson stores the length in a C int. A larger key overflows to INT_MIN, which makes the table an
      // object.
      if (index > largest) largest = index > 0x7fffffff ? -0x80000000 : index;
      count++;
    }
    const ratio = option(this.lua, this.#options, OPTIONS.sparseRatio);
    const isSparse =
      ratio > 0 &&
      largest > Math.imul(count, ratio) &&
      largest > option(this.lua, this.#options, OPTIONS.sparseSafe);
    if (!isSparse) return largest;
    if (option(this.lua, this.#options, OPTIONS.sparseConvert) === 0)
      this.#raise(LUA_TTABLE, "excessively sparse array");
    return OBJECT;
  }

  #number(value: number): void {
    const { output } = this;
    const precision = option(this.lua, this.#options, OPTIONS.encodePrecision);
    if (!Number.isFinite(value)) {
      const invalid = option(this.lua, this.#options, OPTIONS.encodeInvalidNumbers);
      if (invalid === 0) this.#raise(LUA_TNUMBER, "must not be NaN or Inf");
      output.text(invalid === 1 ? formatG(value, precision) : "null");
    } else if (precision !== 14 || !output.tryNumber(value)) output.text(formatG(value, precision));
  }

  #string(value: Pointer): void {
    const { values, output } = this;
    const start = values.stringStart(value);
    const end = start + values.stringLength(value);
    output.byte(QUOTE);
    let copied = start;
    for (let at = start; at < end; at++) {
      const byte = this.lua.bytes[at]!;
      if (IS_ESCAPED[byte] === 0) continue;
      output.copy(copied, at - copied);
      output.text(ESCAPES[byte] as string);
      copied = at + 1;
    }
    output.copy(copied, end - copied);
    output.byte(QUOTE);
  }

  #raise(type: number, reason: string): never {
    throw new LuaError(`Cannot serialise ${TYPE_NAMES[type]}: ${reason}`);
  }
}
