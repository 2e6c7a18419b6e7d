// The queued requests of a transaction, as raw RESP in blocks of the engine's heap. A million requests need
// no JavaScript objects, and adjacent writes are logged with one copy. Block sizes double up to a limit. A
// request never spans two blocks.
//
// The effects of a script can exceed the free memory of a node that replays them. The later blocks of a long
// replayed transaction are therefore spilled to the JavaScript heap, and run one by one from a single window.
import type { Args } from "../../engine/args.ts";
import type { RequestArena } from "../../engine/request-memory.ts";
import { Decoder, REQUEST } from "../../resp/decoder.ts";
import { encodeRequest } from "../../resp/encode.ts";

const FIRST_BYTES = 1024;
const BLOCK_BYTES = 65_536;
/** The share of the memory reserve that a queue takes before it spills. */
const UNSPILLED_SHARE = 1 / 8;

interface Block {
  /** 0 if the block is spilled. */
  readonly ptr: number;
  readonly spilled: Uint8Array | undefined;
  readonly capacity: number;
  /** Bytes in use. */
  length: number;
  next: Block | undefined;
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
  /** `each` needs an argv table of this size. */
  maxArgumentCount = 0;
  #first: Block | undefined;
  #last: Block | undefined;
  /** Fits every spilled block, so that `each` cannot run out of memory. */
  #window = 0;
  #windowBytes = 0;
  #idleDecoder: Decoder | undefined;

  constructor(private readonly arena: RequestArena) {}

  /**
   * Adds the request that was just decoded. Returns false if out of memory.
   * @param substitute is added instead. It must not have more arguments.
   */
  add(decoder: Decoder, args: Args, maySpill: boolean, substitute?: Uint8Array): boolean {
    const encoded = substitute ?? (decoder.multibulk ? undefined : encodeInlineRequest(args));
    const length = encoded?.length ?? decoder.at - decoder.start;
    const block = this.#blockFor(length, maySpill);
    if (block === undefined) return false;
    const at = block.ptr + block.length;
    const { bytes } = this.arena.memory; // read after the allocation, which may grow the memory
    if (encoded === undefined && block.spilled === undefined) bytes.copyWithin(at, decoder.start, decoder.at);
    else (block.spilled ?? bytes).set(encoded ?? bytes.subarray(decoder.start, decoder.at), at);
    block.length += length;
    this.length += length;
    this.maxArgumentCount = Math.max(this.maxArgumentCount, decoder.argc);
    this.count++;
    return true;
  }

  /**
   * Decodes each request into the argv table and calls `visit`.
   * @param log is flushed before the bytes of earlier requests are overwritten
   */
  each(visit: (decoder: Decoder) => void, log?: { flush(): void }): void {
    const { arena } = this;
    const decoder = this.#idleDecoder ?? new Decoder();
    this.#idleDecoder = undefined; // `visit` may call `each`
    decoder.bulkLimit = Infinity;
    for (let block = this.#first; block !== undefined; block = block.next) {
      const { ptr, spilled, length } = block;
      const from = spilled === undefined ? ptr : this.#window;
      if (spilled !== undefined) {
        log?.flush();
        arena.bytes.set(spilled, from);
      }
      decoder.resume(from);
      while (decoder.next(arena, from + length) === REQUEST) visit(decoder);
    }
    this.#idleDecoder = decoder;
  }

  release(): void {
    const { memory } = this.arena;
    for (let block = this.#first; block !== undefined; block = block.next)
      if (block.ptr !== 0) memory.free(block.ptr);
    if (this.#window !== 0) memory.free(this.#window);
    this.#first = this.#last = undefined;
    this.count = this.length = this.capacityBytes = this.maxArgumentCount = 0;
    this.#window = this.#windowBytes = 0;
  }

  /** Returns the block for the next request, or undefined if out of memory. */
  #blockFor(length: number, maySpill: boolean): Block | undefined {
    const last = this.#last;
    if (last !== undefined && last.length + length <= last.capacity) return last;
    const { ceiling, wasm } = this.arena.memory;
    const defaultCapacity = last === undefined ? FIRST_BYTES : Math.min(last.capacity * 2, BLOCK_BYTES);
    const capacity = Math.max(defaultCapacity, length);
    const spills = maySpill && this.capacityBytes + capacity > ceiling.fixedReserveBytes * UNSPILLED_SHARE;
    const ptr = spills ? 0 : wasm.alloc(capacity) >>> 0;
    if (spills ? !this.#reserveWindow(capacity) : ptr === 0) return undefined;
    const block = {
      ptr,
      spilled: spills ? new Uint8Array(capacity) : undefined,
      capacity,
      length: 0,
      next: undefined,
    };
    if (last === undefined) this.#first = block;
    else last.next = block;
    this.#last = block;
    this.capacityBytes += capacity;
    return block;
  }

  #reserveWindow(sizeBytes: number): boolean {
    if (sizeBytes <= this.#windowBytes) return true;
    const moved = this.arena.memory.wasm.resize(this.#window, 0, sizeBytes) >>> 0;
    if (moved === 0) return false;
    this.#window = moved;
    this.#windowBytes = sizeBytes;
    return true;
  }
}
