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
    if (value.length > this.#capacity) {
      this.shrink();
      this.#ptr = this.memory.alloc(value.length);
      this.#capacity = value.length;
    } else if (this.#capacity > SCRATCH_KEPT && value.length <= SCRATCH_FIRST) {
      this.shrink();
    }
    this.memory.bytes.set(value, this.#ptr);
    return { ptr: this.#ptr, length: value.length };
  }

  /** Returns to the preallocated block. The last slice becomes invalid. */
  shrink(): void {
    if (this.#ptr !== this.#first) this.memory.free(this.#ptr);
    this.#ptr = this.#first;
    this.#capacity = SCRATCH_FIRST;
  }
}
