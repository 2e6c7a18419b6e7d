// Converts a large collection from its RDB encoding into a series of commands. Each command adds a batch of
// elements to the key. The engine (the WebAssembly module) does the conversion: see
// assembly/rdb/additions.ts.
import { STATE_RESULT_NUMBER } from "../../assembly/abi.ts";
import { REFUSED_OUT_OF_MEMORY } from "../../assembly/status.ts";
import { OUT_OF_MEMORY } from "../resp/errors.ts";
import type { Memory } from "./memory.ts";
import { RDB_TYPE_HASH_METADATA } from "../../assembly/rdb/format.ts";

/**
 * Maximum number of bytes copied into WebAssembly linear memory per engine call, unless a single element is
 * larger.
 */
const WINDOW = 65_536;
const MAX_U32 = 0xffffffff;

export class Additions {
  /**
   * Minimum number of bytes that the next `feed` needs to make progress; 0 once all elements have been read.
   */
  needed = 1;
  /** Number of unread elements; undefined until the element count has been read. */
  #left: number | undefined;
  /** The field expiry times of RDB_TYPE_HASH_METADATA are relative to this time, which starts the value. */
  #earliestMs = 0;

  /**
   * @param type RDB type of the collection (see assembly/rdb/format.ts)
   * @param onRequest receives one or more encoded commands, and may keep the buffer
   * @param refuse called on corrupt input; must throw
   */
  constructor(
    private readonly memory: Memory,
    private readonly key: Uint8Array,
    private readonly type: number,
    private readonly onRequest: (request: Uint8Array) => void,
    private readonly refuse: () => never,
  ) {}

  /**
   * Consumes bytes from the start of the input and returns the number consumed. Throws OUT_OF_MEMORY and
   * errors from the callbacks.
   */
  feed(bytes: Uint8Array): number {
    let taken = 0;
    while (this.needed > 0 && bytes.length - taken >= this.needed)
      taken += this.#read(bytes.subarray(taken, taken + Math.max(WINDOW, this.needed)));
    return taken;
  }

  #read(piece: Uint8Array): number {
    const { key, memory } = this;
    const ptr = memory.alloc(key.length + piece.length);
    memory.bytes.set(key, ptr);
    memory.bytes.set(piece, ptr + key.length);
    let taken: number;
    let request: Uint8Array | undefined;
    try {
      if (this.#left === undefined) {
        taken = memory.wasm.rdbCount(this.type, ptr + key.length, piece.length);
        if (taken < 0) this.refuse();
        const count = memory.getF64(STATE_RESULT_NUMBER);
        this.needed = count < 0 ? piece.length + 1 : 1;
        if (count < 0) return 0;
        if (this.type === RDB_TYPE_HASH_METADATA)
          this.#earliestMs = Number(new DataView(piece.buffer, piece.byteOffset).getBigUint64(0, true));
        this.#left = count;
      } else {
        const maxCount = Math.min(this.#left, MAX_U32);
        const read = memory.wasm.rdbAdditions(
          this.type,
          ptr,
          key.length,
          ptr + key.length,
          piece.length,
          maxCount,
          this.#earliestMs,
        );
        if (read === REFUSED_OUT_OF_MEMORY) throw OUT_OF_MEMORY;
        if (read < 0) this.refuse();
        const bytes = memory.getF64(STATE_RESULT_NUMBER);
        this.needed = read === 0 ? piece.length + bytes : 1;
        if (read === 0) return 0;
        taken = bytes;
        this.#left -= read;
        request = memory.copy(memory.result());
      }
    } finally {
      memory.free(ptr);
    }
    if (this.#left === 0) this.needed = 0;
    if (request !== undefined) this.onRequest(request);
    return taken;
  }
}
