// Scratch space in the linear memory of the engine (the WebAssembly module), for passing a JavaScript buffer
// to one engine call. The space is preallocated, so short buffers fit even when memory is full.
import type { Slice } from "../resp/reply.ts";
import type { Memory } from "./memory.ts";

/** A slice of linear memory or a JavaScript buffer. */
export type Bytes = Slice | Uint8Array;

const SCRATCH_FIRST = 4096;
const SCRATCH_KEPT = 65536;

export class Scratch {
  #ptr: number;
  #capacity = SCRATCH_FIRST;

  constructor(private readonly memory: Memory) {
    this.#ptr = memory.alloc(SCRATCH_FIRST);
  }

  copyIn(value: Bytes): Slice {
    if (!(value instanceof Uint8Array)) return value;
    if (value.length > this.#capacity) this.#replace(this.memory.alloc(value.length), value.length);
    else if (this.#capacity > SCRATCH_KEPT && value.length <= SCRATCH_FIRST) {
      const fresh = this.memory.wasm.alloc(SCRATCH_FIRST) >>> 0;
      if (fresh !== 0) this.#replace(fresh, SCRATCH_FIRST);
    }
    this.memory.bytes.set(value, this.#ptr);
    return { ptr: this.#ptr, length: value.length };
  }

  #replace(ptr: number, capacity: number): void {
    this.memory.free(this.#ptr);
    this.#ptr = ptr;
    this.#capacity = capacity;
  }
}
