// A client's input that has not run yet, in WebAssembly memory, where the decoder reads it.
//
// Nearly every chunk ends with a complete request. Such a chunk is decoded in the shared request arena. An
// incomplete request moves to the client's own block in the engine's heap. Later chunks are appended to that
// block. The rest of a large bulk is read straight into it, where the source of the input allows that.
//
// While the engine's memory is short, the input is "spilled" instead: it waits on the JavaScript heap until the
// decoder can continue, and then takes a block of its exact size. Slow uploads thus do not occupy the reserve.
import type { RequestArena } from "../../engine/request-memory.ts";
import type { SocketSource } from "../../io/transport/transport.ts";
import type { Decoder } from "../../resp/decoder.ts";
import { GrowingBytes } from "../../resp/growing-bytes.ts";

const MIN_BLOCK_BYTES = 1024;
/** Above this size, grow the block towards the declared bulk length instead of doubling it. */
const LARGE_BULK_BYTES = 32_768;
/** Room for the arguments after a large bulk, such as the options of SET. */
const TAIL_BYTES = 256;
/** The most bytes of a large bulk that are read before other clients get their turn. */
const MAX_READ_BYTES = 1_048_576;

/** A detached request, at [from, to) in a block of the engine's heap. */
export interface RequestBlock {
  readonly block: number;
  readonly capacity: number;
  readonly from: number;
  readonly to: number;
}

export class Input {
  /** Address after the last byte received. */
  end = 0;
  /** Address of the client's own block; 0 if it has none. */
  #block = 0;
  #capacity = 0;
  /** Address of the first buffered byte in the block. */
  #from = 0;
  #isReadInBlock = false;
  #spilled: GrowingBytes | undefined;

  constructor(
    private readonly arena: RequestArena,
    private readonly decoder: Decoder,
  ) {}

  get bufferedBytes(): number {
    return this.#block === 0 ? (this.#spilled?.end ?? 0) : this.end - this.#from;
  }

  get capacityBytes(): number {
    return this.#spilled?.bytes.length ?? this.#capacity;
  }

  /** True while the input is outside the engine's memory. It cannot run before `load`. */
  get isSpilled(): boolean {
    return this.#spilled !== undefined;
  }

  /** Copies a chunk in and positions the decoder, or spills the input. */
  receive(chunk: Uint8Array): void {
    const at = this.#append(chunk.length);
    if (at === 0) this.#spill(chunk);
    else this.arena.bytes.set(chunk, at);
  }

  /** Reads a chunk for `receiveInPlace`, and returns its length. The rest of a large bulk is read to its place. */
  read(source: SocketSource, chunkBytes: number): number {
    const { arena } = this;
    const roomBytes = this.#capacity - this.bufferedBytes;
    this.#isReadInBlock = this.#capacity >= LARGE_BULK_BYTES && roomBytes > 0;
    if (!this.#isReadInBlock) return source.readInto(arena.bytes, arena.ptr, chunkBytes);
    const missingBytes = this.decoder.wanted - this.bufferedBytes;
    const length = Math.min(
      roomBytes,
      Math.max(chunkBytes, Math.min(missingBytes + TAIL_BYTES, MAX_READ_BYTES)),
    );
    this.#ensureCapacity(length); // needs no allocation
    return source.readInto(arena.bytes, this.end, length);
  }

  /** Like `receive`, for the chunk of the last `read`. */
  receiveInPlace(length: number): void {
    const { arena } = this;
    const at = this.#append(length);
    if (this.#isReadInBlock) return;
    if (at === 0) this.#spill(arena.bytes.subarray(arena.ptr, arena.ptr + length));
    else if (at !== arena.ptr) arena.bytes.copyWithin(at, arena.ptr, arena.ptr + length);
  }

  /**
   * Moves spilled input to the engine's memory and positions the decoder. Returns false if out of memory.
   * @param isForced see `Ceiling.compact`
   */
  load(isForced: boolean): boolean {
    const { arena } = this;
    const { bytes, end: length } = this.#spilled!;
    let at = arena.ptr;
    if (length > arena.sizeBytes) {
      arena.memory.ceiling.compactForInput(length, isForced);
      at = arena.memory.wasm.alloc(length) >>> 0;
      if (at === 0) return false;
      this.#use(at, length, at, length);
    }
    arena.bytes.set(bytes.subarray(0, length), at);
    this.#spilled = undefined;
    this.end = at + length;
    this.decoder.resume(at);
    return true;
  }

  /** Extends the input and positions the decoder. Returns the new bytes' address, or 0 to spill them. */
  #append(length: number): number {
    if (this.#spilled !== undefined) return 0;
    const { arena, decoder } = this;
    if (this.#block === 0 && length <= arena.sizeBytes) {
      this.end = arena.ptr;
      decoder.resume(arena.ptr);
    } else {
      if (!this.#ensureCapacity(length)) {
        this.#spillBlock();
        return 0;
      }
      decoder.resume(this.#from);
    }
    this.end += length;
    return this.end - length;
  }

  /** Saves the undecoded input, if any. Must be called before another client uses the arena. */
  bufferRemainder(): void {
    const { arena, decoder } = this;
    const { memory } = arena;
    const from = decoder.keepFrom;
    const length = this.end - from;
    if (length === 0) return this.release();
    decoder.suspend(arena);
    if (this.#block !== 0) {
      const isRequestDone = from !== this.#from;
      this.#from = from;
      if (isRequestDone && this.#isShortOf(this.#capacity)) this.#spillBlock();
      return;
    }
    const preferred = this.#capacityFor(length);
    const isLarge = length >= LARGE_BULK_BYTES && decoder.wanted > length && !this.#isShortOf(preferred);
    const capacity = isLarge ? preferred : Math.max(MIN_BLOCK_BYTES, length);
    const block = memory.wasm.alloc(capacity) >>> 0;
    if (block === 0) return this.#spill(memory.bytes.subarray(from, this.end));
    memory.bytes.copyWithin(block, from, this.end);
    this.#use(block, capacity, block, length);
  }

  /**
   * Removes a request from the input. A request in the arena is copied to a new block. The caller must
   * `attach` or free the block. If out of memory, returns undefined and changes nothing.
   */
  detach(from: number, to: number): RequestBlock | undefined {
    const { memory } = this.arena;
    if (this.#block !== 0) {
      const detached = { block: this.#block, capacity: this.#capacity, from, to };
      this.#block = 0;
      this.#capacity = 0;
      return detached;
    }
    const capacity = to - from;
    const block = memory.wasm.alloc(capacity) >>> 0;
    if (block === 0) return undefined;
    memory.bytes.copyWithin(block, from, to);
    return { block, capacity, from: block, to: block + capacity };
  }

  /** Makes a detached request the input. The decoder must be between requests. */
  attach({ block, capacity, from, to }: RequestBlock): void {
    this.release();
    this.#use(block, capacity, from, to - from);
    this.decoder.resume(from);
  }

  /** Discards the buffered input and frees the block. */
  release(): void {
    this.#spilled = undefined;
    if (this.#block === 0) return;
    this.arena.memory.free(this.#block);
    this.#use(0, 0, 0, 0);
  }

  #use(block: number, capacity: number, from: number, length: number): void {
    this.#block = block;
    this.#capacity = capacity;
    this.#from = from;
    this.end = from + length;
  }

  /** True if a buffer of this size and the value from it would leave less than half of the reserve. */
  #isShortOf(bytes: number): boolean {
    const { ceiling } = this.arena.memory;
    return ceiling.isNear && !ceiling.hasContiguous(2 * bytes + ceiling.fixedReserveBytes / 2);
  }

  #spill(bytes: Uint8Array): void {
    const spilled = (this.#spilled ??= new GrowingBytes(bytes.length));
    spilled.reserve(bytes.length);
    spilled.bytes.set(bytes, spilled.end);
    spilled.end += bytes.length;
  }

  #spillBlock(): void {
    if (this.#block === 0) return;
    this.#spill(this.arena.bytes.subarray(this.#from, this.end));
    this.arena.memory.free(this.#block);
    this.#use(0, 0, 0, 0);
  }

  /** Grows the block, in place if possible. On failure, returns false and changes nothing. */
  #extend(bufferedLength: number, capacity: number): boolean {
    if (this.#block === 0 || this.#from !== this.#block) return false;
    const block = this.arena.memory.wasm.resize(this.#block, bufferedLength, capacity) >>> 0;
    if (block !== 0) this.#use(block, capacity, block, bufferedLength);
    return block !== 0;
  }

  /**
   * Growth follows the bytes received, so a bulk length that is only declared costs no memory. A large bulk grows
   * faster, because each step may copy it. After other large arguments, the block leaves room for as many more.
   */
  #capacityFor(neededBytes: number): number {
    const { decodedBytes, wanted } = this.decoder;
    const doubled = Math.max(MIN_BLOCK_BYTES, neededBytes * 2);
    if (wanted <= neededBytes) return doubled;
    if (neededBytes < LARGE_BULK_BYTES) return Math.min(doubled, wanted);
    return Math.min(neededBytes * 32, wanted + Math.max(TAIL_BYTES, decodedBytes));
  }

  /** Makes room for `length` more bytes: buffered input moves to the block's start or to a larger block. */
  #ensureCapacity(length: number): boolean {
    const { arena, decoder } = this;
    const { memory } = arena;
    const bufferedLength = this.#block === 0 ? 0 : this.end - this.#from;
    if (this.#block !== 0 && this.end + length <= this.#block + this.#capacity) return true;
    let target = this.#block;
    if (bufferedLength + length > this.#capacity) {
      const needed = bufferedLength + length;
      let capacity = this.#capacityFor(needed);
      if (this.#isShortOf(Math.max(capacity, decoder.wanted))) {
        // Spilling copies the buffered input, so a request of many arguments must not spill for each.
        if (decoder.wanted >= 2 * bufferedLength) return false;
        capacity = Math.max(needed, decoder.wanted);
      }
      if (this.#extend(bufferedLength, capacity)) return true;
      target = memory.wasm.alloc(capacity) >>> 0;
      if (target === 0) return false;
      this.#capacity = capacity;
    }
    if (bufferedLength > 0) memory.bytes.copyWithin(target, this.#from, this.end);
    if (this.#block !== 0 && this.#block !== target) memory.free(this.#block);
    this.#use(target, this.#capacity, target, bufferedLength);
    return true;
  }
}
