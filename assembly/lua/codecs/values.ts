// Overlays for Lua's values and tables, and access to its stack. The codecs visit every entry of a table, and a call of the C API per
// entry would cost more than the encoding.
import { luaC_step, luaH_get } from "../interpreter";
import * as At from "../layout";
import { intern } from "../strings";

/** Maximum number of stack slots that one C function may use (LUAI_MAXCSTACK). */
export const STACK_SLOTS: u32 = 8000;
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

  @inline set content(content: usize) {
    store<usize>(changetype<usize>(this), content);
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

  @inline assign(from: Value): void {
    store<u64>(changetype<usize>(this), load<u64>(changetype<usize>(from)));
    this.type = from.type;
  }
}

/** An entry of a table's hash part: | value | key, whose padding is `next` | */
@unmanaged
export class Node {
  @inline get value(): Value {
    return changetype<Value>(this);
  }

  @inline get key(): Value {
    return changetype<Value>(changetype<usize>(this) + At.VALUE_BYTES);
  }

  /** The next node of the collision chain. */
  @inline get next(): Node | null {
    return load<Node | null>(changetype<usize>(this), At.NEXT_NODE);
  }

  @inline set next(next: Node | null) {
    store<usize>(changetype<usize>(this), changetype<usize>(next), At.NEXT_NODE);
  }

  @inline get isFree(): bool {
    return this.key.type == Type.Nil;
  }

  @inline clear(): void {
    this.value.type = this.key.type = Type.Nil;
    this.next = null;
  }

  /** Copies a node whose key is not a number. */
  @inline assign(from: Node): void {
    this.value.assign(from.value);
    this.key.content = from.key.content;
    this.key.type = from.key.type;
    this.next = from.next;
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
  /** No node at or above this address is free. */
  freeEnd: usize;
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

/** Pushes a value whose content the caller sets. The stack must have room. */
export function push(L: usize, type: Type): Value {
  const value = load<Value>(L, At.TOP);
  store<usize>(L, changetype<usize>(value) + At.VALUE_BYTES, At.TOP);
  value.type = type;
  return value;
}

export function pushString(L: usize, bytes: usize, length: usize): void {
  const global = load<usize>(L, At.GLOBAL);
  if (load<usize>(global, At.USED_BYTES) >= load<usize>(global, At.THRESHOLD_BYTES)) luaC_step(L);
  const text = intern(L, bytes, length);
  push(L, Type.String).content = text;
}

/** Returns true if the stack has room for one more value without a call of `lua_checkstack`. */
export function hasFreeSlot(L: usize): bool {
  const limit = load<usize>(load<usize>(L, At.CALL), At.CALL_LIMIT);
  return load<usize>(L, At.TOP) < limit && argumentCount(L) < STACK_SLOTS;
}

export function pop(L: usize, count: u32): void {
  store<usize>(L, changetype<usize>(fromTop(L, count)), At.TOP);
}
