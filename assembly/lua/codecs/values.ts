// Reads and writes Lua values and tables in place. The codecs visit every entry of a table, and a call of the C API per
// entry would cost more than the encoding.
import { resize } from "../allocator";
import { lua_rawseti, luaH_get } from "../interpreter";
import * as At from "../layout";
import { markAgain } from "../strings";

/** Maximum number of stack slots that one C function may use (LUAI_MAXCSTACK). */
export const STACK_SLOTS: u32 = 8000;
/** Lua's own code grows an array part beyond this size, because it checks for overflow. */
const MAX_DOUBLED_SIZE: u32 = 1 << 24;
const LOOKUP_KEY: usize = memory.data(16, 8);

export const enum Type {
  Nil,
  Boolean,
  LightUserdata,
  Number,
  String,
  Table,
  Function,
  Userdata,
  Thread,
}

/** Lua's TValue: | number f64, or content u32 | type u32 | padding | */
@unmanaged
export class Value {
  number: f64;
  type: Type;

  /** A boolean's value, a light userdata's pointer or an object's address. */
  @inline get content(): usize {
    return load<usize>(changetype<usize>(this));
  }

  @inline get table(): Table {
    return changetype<Table>(this.content);
  }

  /** The address of a string's bytes, which are followed by a NUL. */
  @inline get text(): usize {
    return this.content + At.TEXT;
  }

  @inline get textLength(): u32 {
    return load<u32>(this.content, At.LENGTH);
  }
}

/** An entry of a table's hash part: | value | key, whose padding is the next node of the collision chain | */
@unmanaged
export class Node {
  @inline get value(): Value {
    return changetype<Value>(this);
  }

  @inline get key(): Value {
    return changetype<Value>(changetype<usize>(this) + At.VALUE_BYTES);
  }
}

/** Lua's Table. Iteration visits the array part and then the nodes, and skips nil values. */
@unmanaged
export class Table {
  nextObject: usize;
  type: u8;
  colour: u8;
  absentMetamethods: u8;
  nodeCountLog2: u8;
  metatable: usize;
  array: usize;
  nodes: usize;
  lastFree: usize;
  nextToMark: usize;
  arraySize: u32;

  /** A table without a hash part has one empty node. */
  @inline get nodeCount(): u32 {
    return (<u32>1) << this.nodeCountLog2;
  }

  /** @param position 0-based */
  @inline node(position: u32): Node {
    return changetype<Node>(this.nodes + <usize>position * At.NODE_BYTES);
  }

  /** Returns the value at a 0-based position in the array part. */
  @inline slot(position: u32): Value {
    return changetype<Value>(this.array + <usize>position * At.VALUE_BYTES);
  }

  /** Returns `table[index]` for a positive index. */
  @inline element(index: u32): Value {
    return index <= this.arraySize ? this.slot(index - 1) : this.hashedElement(index);
  }

  private hashedElement(index: u32): Value {
    const key = changetype<Value>(LOOKUP_KEY);
    key.number = index;
    key.type = Type.Number;
    return changetype<Value>(luaH_get(changetype<usize>(this), LOOKUP_KEY));
  }
}

export function argumentCount(L: usize): u32 {
  return <u32>((load<usize>(L, At.TOP) - load<usize>(L, At.BASE)) / At.VALUE_BYTES);
}

/** @param index 1-based. The argument must exist. */
export function argument(L: usize, index: u32): Value {
  return changetype<Value>(load<usize>(L, At.BASE) + <usize>(index - 1) * At.VALUE_BYTES);
}

/** @param depth 1 for the top value */
export function fromTop(L: usize, depth: u32): Value {
  return changetype<Value>(load<usize>(L, At.TOP) - <usize>depth * At.VALUE_BYTES);
}

export function pop(L: usize, count: u32): void {
  store<usize>(L, changetype<usize>(fromTop(L, count)), At.TOP);
}

/**
 * Pops a value and stores it at `index` of a table that has exactly the keys 1 to `index` - 1. The array part doubles,
 * as it would after Lua had counted the keys. Its size is visible to scripts, through `#` and the order of `pairs`.
 * @param depth the table's place on the stack, as for `fromTop`
 */
export function appendElement(L: usize, depth: u32, index: u32): void {
  const table = fromTop(L, depth).table;
  if (index > MAX_DOUBLED_SIZE) return lua_rawseti(L, -(<i32>depth), index);
  if (index > table.arraySize) doubleArray(L, table);
  v128.store(changetype<usize>(table.slot(index - 1)), v128.load(changetype<usize>(fromTop(L, 1))));
  markAgain(L, changetype<usize>(table));
  pop(L, 1);
}

function doubleArray(L: usize, table: Table): void {
  const oldSize = table.arraySize;
  const size = max<u32>(1, 2 * oldSize);
  table.array = resize(L, table.array, <usize>oldSize * At.VALUE_BYTES, <usize>size * At.VALUE_BYTES);
  table.arraySize = size;
  for (let i = oldSize; i < size; i++) table.slot(i).type = Type.Nil;
}
