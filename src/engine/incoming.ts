// Loads one value from its RDB encoding. The engine (the WebAssembly module) builds the value outside the
// keyspace. The input arrives in chunks that may end at any byte, so the whole encoding need not be in memory
// next to the value. Storing the finished value replaces the key atomically.
import { STATE_RESULT_LENGTH, STATE_RESULT_NUMBER } from "../../assembly/abi.ts";
import { REFUSED_OUT_OF_MEMORY, REFUSED_WITH_TEXT } from "../../assembly/status.ts";
import {
  RDB_PAYLOAD_DAMAGED,
  RDB_VALUE_EMPTY,
  RDB_VALUE_OPEN,
  RDB_VALUE_SHORT,
  RDB_VALUE_WHOLE,
} from "../../assembly/rdb/format.ts";
import { byteText } from "../base/byte-text.ts";
import { OUT_OF_MEMORY } from "../resp/errors.ts";
import type { Slice } from "../resp/reply.ts";
import type { Memory } from "./memory.ts";

/**
 * Initial and maximum window size: the number of bytes that `feed` copies into linear memory per engine call,
 * unless a single element is larger. The window starts small because most values are small.
 */
const FIRST_WINDOW = 512;
const WINDOW = 65536;

/**
 * Throws the error for a value that cannot be loaded.
 * @param unsupported describes a value beyond a limit, such as "a JSON document of more than 96 MiB". Undefined if
 * the value is corrupt.
 */
export type RefuseValue = (unsupported: string | undefined) => never;

export class IncomingValue {
  /** Minimum number of bytes that the next `feed` needs to make progress; 0 once the value is complete. */
  needed = 1;
  /** True if the value is a collection without elements, which cannot be stored. */
  isEmpty = false;
  #window = FIRST_WINDOW;
  /** Address of the value under construction; 0 if there is none. */
  #value = 0;

  constructor(
    private readonly memory: Memory,
    private readonly refuse: RefuseValue,
  ) {}

  open(key: Slice, type: number, expireAtMs: number, isKept: boolean): void {
    const { wasm } = this.memory;
    this.#check(wasm.rdbOpen(type, key.ptr, key.length, expireAtMs, isKept));
    this.#value = this.memory.result().ptr;
  }

  /**
   * Consumes bytes from the start of a JavaScript buffer and returns the number consumed. Throws
   * OUT_OF_MEMORY and errors from `refuse`.
   */
  feed(bytes: Uint8Array): number {
    let taken = 0;
    while (this.needed > 0 && bytes.length - taken >= this.needed) {
      const piece = bytes.subarray(taken, taken + Math.max(this.#window, this.needed));
      this.#window = Math.min(this.#window * 4, WINDOW);
      const ptr = this.memory.alloc(piece.length);
      this.memory.bytes.set(piece, ptr);
      try {
        taken += this.#feed({ ptr, length: piece.length });
      } finally {
        this.memory.free(ptr);
      }
    }
    return taken;
  }

  /**
   * Appends the next bytes of a large uncompressed string. Throws OUT_OF_MEMORY.
   * @param size total length of the string
   */
  feedBytes(bytes: Uint8Array, size: number): void {
    for (let at = 0; at < bytes.length; at += WINDOW) {
      const piece = bytes.subarray(at, at + WINDOW);
      const ptr = this.memory.alloc(piece.length);
      this.memory.bytes.set(piece, ptr);
      const outcome = this.memory.wasm.rdbFeedBytes(this.#value, ptr, piece.length, size);
      this.memory.free(ptr);
      this.#check(outcome);
      if (outcome === RDB_VALUE_WHOLE) this.needed = 0;
    }
  }

  /** Like `feed`, for bytes that are already in linear memory. */
  read(bytes: Slice): number {
    return this.#feed(bytes);
  }

  /**
   * Copies or decompresses the next part of a large string value. Every call must pass the string's complete
   * RDB encoding. Returns false, and reads nothing, if the string is short: use `read` in that case.
   * @param budgetBytes approximate number of bytes of the string to produce in this call
   */
  readLong({ ptr, length }: Slice, budgetBytes: number): boolean {
    const outcome = this.memory.wasm.rdbFeedText(this.#value, ptr, length, budgetBytes);
    this.#check(outcome);
    if (outcome === RDB_VALUE_WHOLE) this.needed = 0;
    return outcome !== RDB_VALUE_SHORT;
  }

  /** Discards the value and refuses it as corrupt. */
  refuseAsDamaged(): void {
    this.#check(RDB_PAYLOAD_DAMAGED);
  }

  /** Stores the completed value under its key, replacing any existing value. Throws OUT_OF_MEMORY. */
  store(database: number): void {
    this.#check(this.memory.wasm.rdbStore(this.#value, database));
    this.#value = 0;
  }

  /** Discards the value. */
  abandon(): void {
    if (this.#value !== 0) this.memory.wasm.rdbClose(this.#value);
    this.#value = 0;
  }

  #feed(bytes: Slice): number {
    const outcome = this.memory.wasm.rdbFeed(this.#value, bytes.ptr, bytes.length);
    this.#check(outcome);
    this.isEmpty = outcome === RDB_VALUE_EMPTY;
    const taken = this.memory.getU32(STATE_RESULT_LENGTH);
    this.needed =
      outcome !== RDB_VALUE_OPEN ? 0 : bytes.length - taken + this.memory.getF64(STATE_RESULT_NUMBER);
    return taken;
  }

  #check(outcome: number): void {
    if (outcome >= 0) return;
    const { memory } = this;
    const unsupported = outcome === REFUSED_WITH_TEXT ? byteText(memory.copy(memory.result())) : undefined;
    this.abandon();
    if (outcome === REFUSED_OUT_OF_MEMORY) throw OUT_OF_MEMORY;
    this.refuse(unsupported);
  }
}
