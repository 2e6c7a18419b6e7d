// Reads collection elements that the engine (the WebAssembly module) has copied into one temporary block of
// its linear memory. The block is freed right after use. Layout of each element:
//
//   | length u32 | bytes | up to 3 bytes of padding | ...
import type { Slice } from "../resp/reply.ts";
import type { Memory } from "./memory.ts";

/** Returns the number of bytes that an element occupies in the block. */
export function elementSize(length: number): number {
  return (4 + length + 3) & ~3;
}

export class Elements {
  /** Address of each element's length field. */
  readonly #addresses: Uint32Array;

  /** @param ptr address of the block */
  constructor(
    private readonly memory: Memory,
    ptr: number,
    readonly count: number,
  ) {
    this.#addresses = new Uint32Array(count);
    for (let i = 0, at = ptr; i < count; i++) {
      this.#addresses[i] = at;
      at += elementSize(memory.getU32(at));
    }
  }

  at(index: number): Slice {
    const address = this.#addresses[index]!;
    return { ptr: address + 4, length: this.memory.getU32(address) };
  }

  /** Returns an element as a view that is valid until the next engine call. */
  view(index: number): Uint8Array {
    const address = this.#addresses[index]!;
    return this.memory.bytes.subarray(address + 4, address + 4 + this.memory.getU32(address));
  }
}
