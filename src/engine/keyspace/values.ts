// Operations on the value of one data type, for the few commands of that type that have a TypeScript handler.
import * as abi from "../../../assembly/abi.ts";
import type { Slice } from "../../resp/reply.ts";
import { Elements, elementSize } from "../elements.ts";
import type { Memory } from "../memory.ts";
import { orThrow } from "../refused.ts";
import type { Bytes, Scratch } from "../scratch.ts";
import type { TypeCode } from "./value-types.ts";

/** A BY or GET pattern of SORT that names a key. */
export interface SortKeyPattern extends Slice {
  /** The offset of the star. */
  readonly star: number;
  /** The offset of the `->` before a field name, or else `length`. */
  readonly arrow: number;
}

export class Values {
  constructor(
    private readonly memory: Memory,
    private readonly keyScratch: Scratch,
    private readonly valueScratch: Scratch,
  ) {}

  /** Maximum length of a string that a client may create, in bytes (`proto-max-bulk-len`). */
  get maxStringBytes(): number {
    return this.memory.getU32(abi.STATE_STRING_MAX);
  }

  /** Throws OUT_OF_MEMORY unless the keys and values in the arguments [first, end) fit, with expiries. */
  checkRoomForPairs(first: number, end: number): void {
    orThrow(this.memory.wasm.checkRoomForPairs(first, end, true));
  }

  /** Runs the current BITOP request without replying. Returns true if it changed the destination. */
  storeBitop(): boolean {
    return orThrow(this.memory.wasm.storeBitop()) !== 0;
  }

  /** Returns true if a source of the current BITOP request is a HyperLogLog. */
  hasHllSource(): boolean {
    return this.memory.wasm.hasHllSource() !== 0;
  }

  areEqual(a: Slice, b: Slice): boolean {
    return a.length === b.length && this.memory.wasm.equalBytes(a.ptr, b.ptr, a.length) !== 0;
  }

  /** Returns the 64-bit XXH3 hash of a slice. */
  xxh3({ ptr, length }: Slice): bigint {
    return BigInt.asUintN(64, this.memory.wasm.xxh3(ptr, length));
  }

  /**
   * Returns the value of a hash field, or undefined if the key or field does not exist. Does not count as an
   * access. Throws WRONG_TYPE.
   */
  field(key: Bytes, field: Bytes): Slice | undefined {
    const at = this.keyScratch.copyIn(key);
    const name = this.valueScratch.copyIn(field);
    const found = orThrow(this.memory.wasm.fieldOf(at.ptr, at.length, name.ptr, name.length));
    return found === 0 ? undefined : this.memory.result();
  }

  /**
   * Sets a hash field and keeps its expiry, creating the hash if necessary. Returns true if the field has an
   * expiry. Throws WRONG_TYPE or OUT_OF_MEMORY before making any change.
   */
  setField(key: Bytes, field: Slice, value: Bytes): boolean {
    const at = this.keyScratch.copyIn(key);
    const bytes = this.valueScratch.copyIn(value);
    const { wasm } = this.memory;
    return orThrow(wasm.setField(at.ptr, at.length, field.ptr, field.length, bytes.ptr, bytes.length)) === 1;
  }

  /** Returns 0 unless the key is a list. Does not count as an access. */
  listLength(key: Bytes): number {
    const { ptr, length } = this.keyScratch.copyIn(key);
    return this.memory.wasm.listLength(ptr, length) >>> 0;
  }

  /**
   * Returns the last generated ID of a stream, or 0-0 if the key does not exist. Does not count as an access.
   * Throws WRONG_TYPE.
   */
  lastId(key: Bytes): Uint8Array {
    const { ptr, length } = this.keyScratch.copyIn(key);
    orThrow(this.memory.wasm.lastIdOf(ptr, length));
    return this.memory.copy(this.memory.result());
  }

  /**
   * Returns true if XREAD has entries after `id`, or an error, for the key. Does not count as an access.
   */
  hasNewEntries(key: Bytes, id: Bytes): boolean {
    const at = this.keyScratch.copyIn(key);
    const seen = this.valueScratch.copyIn(id);
    return this.memory.wasm.hasNewEntries(at.ptr, at.length, seen.ptr, seen.length) !== 0;
  }

  /**
   * Returns true if XREADGROUP has entries or an error for the key. Does not count as an access.
   * @param minIdleMs the argument of CLAIM, or -1
   */
  hasNewEntriesForGroup(key: Bytes, group: Bytes, minIdleMs: number): boolean {
    const at = this.keyScratch.copyIn(key);
    const name = this.valueScratch.copyIn(group);
    return this.memory.wasm.hasEntriesForGroup(at.ptr, at.length, name.ptr, name.length, minIdleMs) !== 0;
  }

  /**
   * Returns the type and element count of a list, set or sorted set, for SORT. The type is TYPE_NONE if the
   * key does not exist. Throws WRONG_TYPE for other types.
   */
  collection(key: Slice): { readonly type: TypeCode; readonly count: number } {
    const type = orThrow(this.memory.wasm.collectionOf(key.ptr, key.length));
    return { type, count: this.memory.getF64(abi.STATE_RESULT_NUMBER) };
  }

  /**
   * Calls `use` with copies of `count` elements of a list, set or sorted set, starting at index `from`. The
   * range must exist. The copies are freed when `use` returns. Throws OUT_OF_MEMORY.
   */
  withElements(key: Slice, from: number, count: number, use: (elements: Elements) => void): void {
    const { wasm } = this.memory;
    try {
      orThrow(wasm.listElements(key.ptr, key.length, from, count));
      use(new Elements(this.memory, this.memory.result().ptr, count));
    } finally {
      wasm.freeElements();
    }
  }

  /** Reads the string or the hash field that a pattern names for an element. Throws OUT_OF_MEMORY. */
  byPattern({ ptr, length, star, arrow }: SortKeyPattern, element: Slice): Slice | undefined {
    const found = orThrow(
      this.memory.wasm.patternValueOf(ptr, length, star, arrow, element.ptr, element.length),
    );
    return found === 0 ? undefined : this.memory.result();
  }

  /** Sets a key to a list, replacing any existing value. Throws OUT_OF_MEMORY before making any change. */
  setList(key: Slice, elements: readonly Uint8Array[]): void {
    const size = elements.reduce((sum, { length }) => sum + elementSize(length), 0);
    const block = this.memory.alloc(size);
    try {
      let at = block;
      for (const element of elements) {
        this.memory.setU32(at, element.length);
        this.memory.bytes.set(element, at + 4);
        at += elementSize(element.length);
      }
      orThrow(this.memory.wasm.setList(key.ptr, key.length, block, size));
    } finally {
      this.memory.free(block);
    }
  }
}
