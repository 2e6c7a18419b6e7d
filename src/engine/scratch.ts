// Scratch space in the linear memory of the engine (the WebAssembly module), for passing a JavaScript buffer
// to one engine call. The space is preallocated, so short buffers fit even when memory is full.
import type { Slice } from "../resp/reply.ts";
import type { Memory } from "./memory.ts";

/** A slice of linear memory or a JavaScript buffer. */
export type Bytes = Slice | Uint8Array;

const SCRATCH_FIRST = 4096;
const SCRATCH_KEPT = 65536;

export class Scratch {
  readonly #first: number;
  #ptr: number;
  #capacity = SCRATCH_FIRST;

  constructor(private readonly memory: Memory) {
    this.#ptr = this.#first = memory.alloc(SCRATCH_FIRST);
    memory.scratches.push(this);
  }

  copyIn(value: Bytes): Slice {
    if (!(value instanceof Uint8Array)) return value;
    const ptr = this.reserve(value.length);
    this.memory.bytes.set(value, ptr);
    return { ptr, length: value.length };
  }

  /** Returns the address of `length` bytes. The last slice becomes invalid. Throws OUT_OF_MEMORY. */
  reserve(length: number): number {
    if (length > this.#capacity) {
      this.shrink();
      this.#ptr = this.memory.alloc(length);
      this.#capacity = length;
    } else if (this.#capacity > SCRATCH_KEPT && length <= SCRATCH_FIRST) {
      this.shrink();
    }
    return this.#ptr;
  }

  /** Returns to the preallocated block. The last slice becomes invalid. */
  shrink(): void {
    if (this.#ptr !== this.#first) this.memory.free(this.#ptr);
    this.#ptr = this.#first;
    this.#capacity = SCRATCH_FIRST;
  }
}
