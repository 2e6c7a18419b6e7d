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
  #capacity = 0;
  readonly #blocks: Block[] = [];

  constructor(private readonly arena: RequestArena) {}

  get capacityBytes(): number {
    return this.#capacity;
  }

  /** Adds the request that was just decoded. Returns false if out of memory. */
  add(decoder: Decoder, args: Args): boolean {
    if (decoder.multibulk) return this.#copy(decoder.start, decoder.at - decoder.start);
    return this.#append(encodeInlineRequest(args));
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

  /** Empties the queue and frees its memory. */
  release(): void {
    for (const { ptr } of this.#blocks) this.arena.memory.free(ptr);
    this.#blocks.length = 0;
    this.count = this.length = this.#capacity = 0;
  }

  #copy(from: number, length: number): boolean {
    const at = this.#allocate(length);
    if (at === 0) return false;
    this.arena.memory.bytes.copyWithin(at, from, from + length);
    return true;
  }

  #append(bytes: Uint8Array): boolean {
    const at = this.#allocate(bytes.length);
    if (at === 0) return false;
    this.arena.memory.bytes.set(bytes, at);
    return true;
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
      this.#capacity += capacity;
    }
    const at = block.ptr + block.length;
    block.length += length;
    this.length += length;
    this.count++;
    return at;
  }
}
