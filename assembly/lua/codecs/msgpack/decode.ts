// Decodes MessagePack, with the same results, limits and error messages as Redis's cmsgpack. The decoder is iterative,
// so deep nesting cannot overflow the runtime's stack. Each unfinished table stays on Lua's stack, and so does the key or
// index of an unfinished entry. Redis uses the same slots, so the stack is full for the same input.
import * as C from "../../interpreter";
import { Message } from "../message";
import { appendElement, setField } from "../tables";
import { fromTop, hasFreeSlot, pop, push, pushString, STACK_SLOTS, Type } from "../values";
import { Format } from "./format";

const LEVEL_BYTES: u32 = 16;
/** One `Level` for each depth, from 1. Each table occupies a stack slot. */
const LEVELS: usize = memory.data(LEVEL_BYTES * (STACK_SLOTS + 1), 8);
const CURRENT: usize = memory.data(12, 4);
/** The `index` of a map. */
const MAP: u32 = 0;

/** An unfinished table: | remaining u64 | index u32 | isRegular | */
@unmanaged
class Level {
  /** The number of values that are still missing. A map counts both keys and values. */
  remaining: u64;
  /** The index of the current element, or MAP. */
  index: u32;
  /** False once the table has had a nil value, or a map has had a key that is not a string. */
  isRegular: bool;

  @inline static at(depth: u32): Level {
    return changetype<Level>(LEVELS + depth * LEVEL_BYTES);
  }
}

/** | L | at | end | */
@unmanaged
export class Decoder {
  private L: usize;
  private at: usize;
  private end: usize;

  static begin(L: usize, bytes: usize, length: u32): Decoder {
    const decoder = changetype<Decoder>(CURRENT);
    decoder.L = L;
    decoder.at = bytes;
    decoder.end = bytes + length;
    return decoder;
  }

  @inline get remainingBytes(): u32 {
    return <u32>(this.end - this.at);
  }

  /** Ensures that the stack has a free slot, or raises "stack overflow (<reason>)". */
  @inline reserveSlot(reason: string): void {
    if (!hasFreeSlot(this.L) && !C.lua_checkstack(this.L, 1))
      Message.begin("stack overflow (").text(reason).text(")").raise(this.L);
  }

  /** Decodes the next value and pushes it. */
  decode(): void {
    let depth: u32 = 0;
    do {
      while (this.pushValue(Level.at(depth + 1))) depth++;
      // The value is complete. It may be the last one of several nested tables.
      while (depth > 0 && this.storeValue(Level.at(depth))) depth--;
    } while (depth > 0);
  }

  /** Moves a complete entry from the stack into its table. Returns true if the table is then complete. */
  @inline private storeValue(level: Level): bool {
    const L = this.L;
    const remaining = --level.remaining;
    const isMap = level.index == MAP;
    if (isMap && (remaining & 1) != 0) return false; // the value is a key
    if (fromTop(L, 1).type == Type.Nil || (isMap && fromTop(L, 2).type != Type.String))
      level.isRegular = false;
    if (isMap) {
      if (level.isRegular) setField(L);
      else C.lua_rawset(L, -3);
      return remaining == 0;
    }
    if (level.isRegular) appendElement(L, 3, level.index);
    else C.lua_rawseti(L, -3, level.index);
    level.index++;
    if (remaining == 0) pop(L, 1); // the slot of the index
    return remaining == 0;
  }

  /** Pushes one value. Returns true if it is a table whose entries follow, and then initializes `level`. */
  @inline private pushValue(level: Level): bool {
    const format = <i32>load<u8>(this.consume(1));
    this.reserveSlot("too many return values at once; use unpack_one or unpack_limit instead.");
    if (format < Format.FixMap || format >= Format.NegativeFixInt)
      push(this.L, Type.Number).number = <i8>format;
    else if (format < Format.FixArray) return this.pushMap(level, format - Format.FixMap);
    else if (format < Format.FixString) return this.pushArray(level, format - Format.FixArray);
    else if (format < Format.Nil) this.pushString(format - Format.FixString);
    else if (format >= Format.Map16)
      return this.pushMap(level, this.readLength(2 << (format - Format.Map16)));
    else if (format >= Format.Array16)
      return this.pushArray(level, this.readLength(2 << (format - Format.Array16)));
    else if (format >= Format.String8) this.pushString(this.readLength(1 << (format - Format.String8)));
    else if (format >= Format.Float32 && format <= Format.Int64)
      C.lua_pushnumber(this.L, this.readNumber(format));
    else if (format == Format.False || format == Format.True)
      push(this.L, Type.Boolean).content = format - Format.False;
    else if (format == Format.Nil) push(this.L, Type.Nil).content = 0;
    else Message.begin("Bad data format in input.").raise(this.L);
    return false;
  }

  private pushMap(level: Level, count: u32): bool {
    // Reserving space for the entries would change the order of `pairs`.
    C.lua_createtable(this.L, 0, 0);
    level.remaining = 2 * <u64>count;
    level.index = MAP;
    level.isRegular = true;
    return count > 0;
  }

  private pushArray(level: Level, count: u32): bool {
    C.lua_createtable(this.L, 0, 0);
    this.reserveSlot("in function mp_decode_to_lua_array");
    if (count == 0) return false;
    push(this.L, Type.Nil).content = 0; // the slot of the index
    level.remaining = count;
    level.index = 1;
    level.isRegular = true;
    return true;
  }

  @inline private pushString(length: u32): void {
    pushString(this.L, this.consume(length), length);
  }

  private readNumber(format: Format): f64 {
    if (format == Format.Float32) return reinterpret<f32>(this.readLength(4));
    if (format == Format.Float64) return reinterpret<f64>(this.readSigned(8));
    if (format >= Format.Int8) return <f64>this.readSigned(1 << (format - Format.Int8));
    // Redis converts a uint64 to Lua's signed integer type.
    return format == Format.Uint64 ? <f64>this.readSigned(8) : this.readLength(1 << (format - Format.Uint8));
  }

  /** Reads an unsigned integer of 1, 2 or 4 bytes. */
  @inline private readLength(size: u32): u32 {
    return bswap<u32>(load<u32>(this.consume(size))) >> (32 - 8 * size);
  }

  /** Reads up to 7 bytes past the end of the input, which malloc's footer makes safe. */
  @inline private readSigned(size: u32): i64 {
    return bswap<i64>(load<i64>(this.consume(size))) >> (64 - 8 * size);
  }

  /** Skips `length` bytes, and returns their address. */
  @inline private consume(length: u32): usize {
    const at = this.at;
    if (this.remainingBytes < length) Message.begin("Missing bytes in input.").raise(this.L);
    this.at = at + length;
    return at;
  }
}
