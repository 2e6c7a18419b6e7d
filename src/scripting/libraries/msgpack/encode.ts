// Encodes Lua values as MessagePack, byte for byte like lua-cmsgpack (lua_cmsgpack.c in Redis). Integral
// numbers that fit in 64 bits become integers. Other numbers become float32 if that is lossless, and float64
// otherwise. A table becomes an array only if its keys are exactly 1 to n. Unsupported types become nil.
import { LUA_TBOOLEAN, LUA_TNUMBER, LUA_TSTRING, LUA_TTABLE, type Pointer } from "../../lua/c-api.ts";
import type { Lua } from "../../lua/lua.ts";
import type { Output } from "../output.ts";
import type { Values } from "../values.ts";

/** Tables nested deeper than this are encoded as nil. This also stops the recursion for cyclic tables. */
const MAX_NESTING = 16;

const INT64 = 2 ** 63;
const HIGH = 2 ** 32;

const FLOAT = new Float32Array(1);
const FLOAT_BITS = new Uint32Array(FLOAT.buffer);

export class MsgpackEncoder {
  constructor(
    private readonly lua: Lua,
    private readonly values: Values,
    private readonly output: Output,
  ) {}

  encode(value: Pointer, level = 0): void {
    const { values, output } = this;
    const type = values.type(value);
    if (type === LUA_TSTRING) this.#string(values.stringStart(value), values.stringLength(value));
    else if (type === LUA_TNUMBER) this.#number(value);
    else if (type === LUA_TBOOLEAN) output.byte(values.content(value) === 0 ? 0xc2 : 0xc3);
    else if (type === LUA_TTABLE && level < MAX_NESTING) this.#table(values.content(value), level + 1);
    else output.byte(0xc0);
  }

  #string(start: Pointer, length: number): void {
    const { output } = this;
    if (length < 32) output.byte(0xa0 | length);
    else if (length < 0x100) this.#header(0xd9, length, 1);
    else if (length < 0x10000) this.#header(0xda, length, 2);
    else this.#header(0xdb, length, 4);
    output.copy(start, length);
  }

  #header(byte: number, length: number, size: number): void {
    this.output.byte(byte);
    this.output.bigEndian(length, size);
  }

  #number(value: Pointer): void {
    const number = this.values.number(value);
    if (Math.floor(number) === number && number >= -INT64 && number < INT64) return this.#integer(number);
    FLOAT[0] = number;
    if (FLOAT[0] === number) return this.#header(0xca, FLOAT_BITS[0]!, 4);
    this.#header(0xcb, this.lua.u32[(value >>> 2) + 1]!, 4);
    this.output.bigEndian(this.lua.u32[value >>> 2]!, 4);
  }

  #integer(number: number): void {
    const { output } = this;
    if (number >= -32 && number < 0x80) output.byte(number);
    else if (number >= 0 && number < 0x100) this.#header(0xcc, number, 1);
    else if (number >= 0 && number < 0x10000) this.#header(0xcd, number, 2);
    else if (number >= 0 && number < HIGH) this.#header(0xce, number, 4);
    else if (number < 0 && number >= -0x80) this.#header(0xd0, number, 1);
    else if (number < 0 && number >= -0x8000) this.#header(0xd1, number, 2);
    else if (number < 0 && number >= -0x80000000) this.#header(0xd2, number, 4);
    else {
      this.#header(number < 0 ? 0xd3 : 0xcf, Math.floor(number / HIGH), 4);
      output.bigEndian(number, 4);
    }
  }

  #table(table: Pointer, level: number): void {
    const { values, output } = this;
    this.lua.spendFuel(values.capacity(table));
    let count = 0;
    let largest = 0;
    let isArray = true;
    for (let at = values.next(table, 0); at >= 0; at = values.next(table, at + 1)) {
      count++;
      if (!isArray) continue;
      const key = values.key(table, at);
      const index = key === 0 ? at + 1 : values.type(key) === LUA_TNUMBER ? values.number(key) : 0;
      isArray = index > 0 && index === (index | 0);
      if (index > largest) largest = index;
    }
    if (isArray && largest === count) {
      if (count < 16) output.byte(0x90 | count);
      else this.#header(count < 0x10000 ? 0xdc : 0xdd, count, count < 0x10000 ? 2 : 4);
      for (let i = 1; i <= count; i++) this.encode(values.element(table, i), level);
      return;
    }
    if (count < 16) output.byte(0x80 | count);
    else this.#header(count < 0x10000 ? 0xde : 0xdf, count, count < 0x10000 ? 2 : 4);
    for (let at = values.next(table, 0); at >= 0; at = values.next(table, at + 1)) {
      const key = values.key(table, at);
      if (key === 0) this.#integer(at + 1);
      else this.encode(key, level);
      this.encode(values.value(table, at), level);
    }
  }
}
