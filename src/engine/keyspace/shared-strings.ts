// Copy-on-write references to large strings, which are sent from their place in the engine's memory. Before the
// engine changes, moves or frees a string, it calls `unshare` (assembly/heap/loans.ts). All readers then use one copy.
import { PAGE_BYTES } from "../../../assembly/abi.ts";
import type { Slice } from "../../resp/reply.ts";

interface Engine {
  readonly bytes: Uint8Array;
}

const blockOf = (ptr: number): number => ptr - (ptr % PAGE_BYTES);

/** A string at `from` in `bytes`. Read both again after an engine call. */
export class SharedString {
  readerCount = 0;
  #copy: Uint8Array | undefined;

  constructor(
    private readonly engine: Engine,
    private readonly byBlock: Map<number, SharedString>,
    public from: number,
    readonly length: number,
  ) {}

  get bytes(): Uint8Array {
    return this.#copy ?? this.engine.bytes;
  }

  /** Each reader must call this once. */
  release(): void {
    if (--this.readerCount === 0 && this.#copy === undefined) this.byBlock.delete(blockOf(this.from));
  }

  unshare(): void {
    this.byBlock.delete(blockOf(this.from));
    this.#copy = this.engine.bytes.slice(this.from, this.from + this.length);
    this.from = 0;
  }
}

export class SharedStrings {
  readonly #byBlock = new Map<number, SharedString>();

  constructor(private readonly engine: Engine) {}

  /** The number of strings that are read from the engine's memory. */
  get count(): number {
    return this.#byBlock.size;
  }

  /** Adds a reader to the string of a REPLY_BY_REFERENCE. */
  share({ ptr, length }: Slice): SharedString {
    let shared = this.#byBlock.get(blockOf(ptr));
    if (shared === undefined)
      this.#byBlock.set(blockOf(ptr), (shared = new SharedString(this.engine, this.#byBlock, ptr, length)));
    shared.readerCount++;
    return shared;
  }

  unshare(block: number): void {
    this.#byBlock.get(block)?.unshare();
  }
}
