// Reads collection elements that the engine (the WebAssembly module) has copied into one temporary block of
// its linear memory. The block is freed right after use. Layout of each element:
//
//   | length u32 | bytes | up to 3 bytes of padding | ...
import { Buffer } from "node:buffer";
import type { Slice } from "../resp/reply.ts";
import type { Memory } from "./memory.ts";

/** Beyond a common prefix of this length, a call into the runtime compares faster than a loop. */
const SHORT_PREFIX_BYTES = 64;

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

  /** Compares two elements bytewise. With `stopsAtZero`, an element ends at its first NUL byte, like a C string. */
  compare(a: number, b: number, stopsAtZero: boolean): number {
    const { bytes } = this.memory;
    const x = this.at(a);
    const y = this.at(b);
    const end = stopsAtZero ? 0 : -1;
    for (let i = 0; i < SHORT_PREFIX_BYTES; i++) {
      const left = i < x.length ? bytes[x.ptr + i]! : end;
      const right = i < y.length ? bytes[y.ptr + i]! : end;
      if (left !== right || left === end) return left - right;
    }
    return Buffer.compare(this.#view(x, stopsAtZero), this.#view(y, stopsAtZero));
  }

  #view({ ptr, length }: Slice, stopsAtZero: boolean): Uint8Array {
    const whole = this.memory.bytes.subarray(ptr, ptr + length);
    const end = stopsAtZero ? whole.indexOf(0) : -1;
    return end < 0 ? whole : whole.subarray(0, end);
  }
}
