// The queued requests of a transaction, as raw RESP in blocks of the engine's heap. A million requests need
// no JavaScript objects, and adjacent writes are logged with one copy. Block sizes double up to a limit. A
// request never spans two blocks.
import type { Args } from "../../engine/args.ts";
import type { RequestArena } from "../../engine/request-memory.ts";
import { Decoder, REQUEST } from "../../resp/decoder.ts";
import { encodeRequest } from "../../resp/encode.ts";

const FIRST_BYTES = 1024;
const BLOCK_BYTES = 65_536;

interface Block {
  readonly ptr: number;
  readonly capacity: number;
  /** Bytes in use. */
  length: number;
}

/** Encodes the current request as RESP. An inline request is unescaped in place, which destroys its line. */
export function encodeInlineRequest(args: Args): Uint8Array {
  return encodeRequest(Array.from({ length: args.count }, (_, index) => args.bytes(index)));
}

export class RequestQueue {
  count = 0;
  /** Bytes of all requests. */
  length = 0;
  capacityBytes = 0;
  readonly #blocks: Block[] = [];

  constructor(private readonly arena: RequestArena) {}

  /** Adds the request that was just decoded. Returns false if out of memory. */
  add(decoder: Decoder, args: Args): boolean {
    const encoded = decoder.multibulk ? undefined : encodeInlineRequest(args);
    const at = this.#allocate(encoded?.length ?? decoder.at - decoder.start);
    if (at === 0) return false;
    const { bytes } = this.arena.memory; // read after the allocation, which may grow the memory
    if (encoded === undefined) bytes.copyWithin(at, decoder.start, decoder.at);
    else bytes.set(encoded, at);
    return true;
  }

  /** Decodes each request into the argv table and calls `visit`. */
  each(visit: (decoder: Decoder) => void): void {
    const { arena } = this;
    const decoder = new Decoder();
    decoder.bulkLimit = Infinity;
    for (const { ptr, length } of this.#blocks) {
      decoder.resume(ptr);
      while (decoder.next(arena, ptr + length) === REQUEST) visit(decoder);
    }
  }

  release(): void {
    for (const { ptr } of this.#blocks) this.arena.memory.free(ptr);
    this.#blocks.length = 0;
    this.count = this.length = this.capacityBytes = 0;
  }

  /** Returns the address for the next request, or 0 if out of memory. */
  #allocate(length: number): number {
    let block = this.#blocks.at(-1);
    if (block === undefined || block.length + length > block.capacity) {
      const defaultCapacity = block === undefined ? FIRST_BYTES : Math.min(block.capacity * 2, BLOCK_BYTES);
      const capacity = Math.max(defaultCapacity, length);
      const ptr = this.arena.memory.wasm.alloc(capacity) >>> 0;
      if (ptr === 0) return 0;
      block = { ptr, capacity, length: 0 };
      this.#blocks.push(block);
      this.capacityBytes += capacity;
    }
    const at = block.ptr + block.length;
    block.length += length;
    this.length += length;
    this.count++;
    return at;
  }
}
