// Serializes the keys of one hash slot in RDB format for a snapshot. The work is split into small steps, so
// that requests can run in between. The engine (the WebAssembly module) does the encoding: see
// assembly/rdb/slotwriter.ts.
import { RDB_SLOT_INSIDE, RDB_SLOT_LONG, RDB_SLOT_WHOLE } from "../../assembly/rdb/format.ts";
import { copyBytes } from "../base/copies.ts";
import { OUT_OF_MEMORY } from "../resp/errors.ts";
import type { GrowingBytes } from "../resp/growing-bytes.ts";
import type { Memory } from "./memory.ts";
import type { Bytes, Scratch } from "./scratch.ts";

/** Approximate number of bytes written per step. A step of this size takes about 100 microseconds. */
const PIECE = 65536;

export class SlotWriter {
  /** True once all keys have been written. */
  isComplete = false;
  /**
   * True if the last step ended in the middle of a value. The rest of that value must be written before
   * anything else.
   */
  isInsideValue = false;
  /** Number of keys in the slot when serialization started. */
  readonly keyCount: number;
  readonly #writer: number;

  /** Throws OUT_OF_MEMORY, as do all methods that write. */
  constructor(
    private readonly memory: Memory,
    private readonly keys: Scratch,
    database: number,
    slot: number,
    version: number,
  ) {
    this.keyCount = memory.wasm.slotKeys(database, slot) >>> 0;
    this.#writer = memory.wasm.rdbSlotOpen(database, slot, version) >>> 0;
    if (this.#writer === 0) throw OUT_OF_MEMORY;
  }

  /** Serializes the next chunk. The result is valid until the next engine call. */
  step(): Uint8Array {
    return this.#note(this.memory.wasm.rdbSlotMore(this.#writer, PIECE));
  }

  /**
   * Writes a key now, before `step` reaches it. Call this method before a command modifies the key, so that
   * the snapshot contains the old value.
   * @param out receives the key's RDB entry, unless the key has already been written
   * @returns true if the key may be modified now; false if its value is large and must first be written with
   * `beginLargeValue`
   */
  writeKey(key: Bytes, out: GrowingBytes): boolean {
    const { ptr, length } = this.keys.copyIn(key);
    const outcome = this.memory.wasm.rdbSlotKey(this.#writer, ptr, length);
    if (outcome < 0) throw OUT_OF_MEMORY;
    if (outcome === RDB_SLOT_LONG) return false;
    const { memory } = this;
    const { ptr: from, length: count } = memory.result();
    out.reserve(count);
    out.end = copyBytes(memory.bytes, from, from + count, out.bytes, out.end);
    return true;
  }

  copy(key: Bytes): Uint8Array {
    return this.memory.copy(this.keys.copyIn(key));
  }

  /**
   * Starts writing a large value out of order; `step` continues it. Must not be called while `isInsideValue`
   * is true.
   */
  beginLargeValue(key: Uint8Array): Uint8Array {
    const { ptr, length } = this.keys.copyIn(key);
    return this.#note(this.memory.wasm.rdbSlotLong(this.#writer, ptr, length, PIECE));
  }

  /** Updates the database number after the slot's keys have moved, for example by SWAPDB. */
  setDatabase(database: number): void {
    this.memory.wasm.rdbSlotSetDatabase(this.#writer, database);
  }

  /** Skips all unwritten keys. A partly written value is still completed. */
  end(): void {
    this.memory.wasm.rdbSlotEnd(this.#writer);
    if (!this.isInsideValue) this.isComplete = true;
  }

  close(): void {
    this.memory.wasm.rdbSlotClose(this.#writer);
  }

  #note(outcome: number): Uint8Array {
    if (outcome < 0) throw OUT_OF_MEMORY;
    this.isComplete = outcome === RDB_SLOT_WHOLE;
    this.isInsideValue = outcome === RDB_SLOT_INSIDE;
    return this.#written();
  }

  #written(): Uint8Array {
    const { ptr, length } = this.memory.result();
    return this.memory.bytes.subarray(ptr, ptr + length);
  }
}
