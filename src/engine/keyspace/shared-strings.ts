// Copy-on-write references to large strings, which are sent from their place in the engine's memory. Before the
// engine changes, moves or frees a string, it calls `unshare` (assembly/heap/loans.ts). All readers then use one copy.
import type { Slice } from "../../resp/reply.ts";

interface Engine {
  readonly bytes: Uint8Array;
}

/** A lent string has at least this size, so no two start in one region. It starts within this distance of its block. */
const REGION_BYTES = 32_768;
const regionOf = (ptr: number): number => Math.floor(ptr / REGION_BYTES);

/** A string at `from` in `bytes`. Read both again after an engine call. */
export class SharedString {
  readerCount = 0;
  #copy: Uint8Array | undefined;

  constructor(
    private readonly engine: Engine,
    private readonly byRegion: Map<number, SharedString>,
    private readonly totals: { copiedBytes: number },
    public from: number,
    readonly length: number,
  ) {}

  get bytes(): Uint8Array {
    return this.#copy ?? this.engine.bytes;
  }

  /** Each reader must call this once. */
  release(): void {
    if (--this.readerCount > 0) return;
    if (this.#copy === undefined) this.byRegion.delete(regionOf(this.from));
    else this.totals.copiedBytes -= this.length;
  }

  unshare(): void {
    this.byRegion.delete(regionOf(this.from));
    this.#copy = this.engine.bytes.slice(this.from, this.from + this.length);
    this.from = 0;
    this.totals.copiedBytes += this.length;
  }
}

export class SharedStrings {
  /** The size of the copies that still have a reader. */
  copiedBytes = 0;
  readonly #byRegion = new Map<number, SharedString>();

  constructor(private readonly engine: Engine) {}

  /** The number of strings that are read from the engine's memory. */
  get count(): number {
    return this.#byRegion.size;
  }

  /** Adds a reader to the string of a REPLY_BY_REFERENCE. */
  share({ ptr, length }: Slice): SharedString {
    let shared = this.#byRegion.get(regionOf(ptr));
    if (shared === undefined)
      this.#byRegion.set(
        regionOf(ptr),
        (shared = new SharedString(this.engine, this.#byRegion, this, ptr, length)),
      );
    shared.readerCount++;
    return shared;
  }

  unshare(block: number): void {
    const shared = this.#byRegion.get(regionOf(block)) ?? this.#byRegion.get(regionOf(block) + 1);
    if (shared !== undefined && shared.from < block + REGION_BYTES) shared.unshare();
  }
}
