// Puts the allocator of the WebAssembly engine under memory pressure. This helper fills all free memory with
// blocks of every size and then frees a few blocks at random. Any allocation in a command can then fail,
// including a small allocation that needs no new page.
import type { Memory } from "../../../src/engine/memory.ts";
import type { Random } from "../random.ts";

const PAGE = 65_536;
const SMALLEST = 8;

/** Yields block sizes in descending order, in steps small enough to cover every size class. */
function* sizes(): Generator<number> {
  for (let size = 32_768; size > SMALLEST; size = Math.min(size - 4, Math.floor(size * 0.95) & ~3))
    yield size;
  yield SMALLEST;
}

const SIZES = [...sizes()];

export class MemoryPressure {
  #pages: number[] = [];
  #fillers: number[] = [];

  constructor(
    private readonly memory: Memory,
    private readonly random: Random,
  ) {}

  /** Allocates all free memory. */
  fill(): void {
    for (let ptr = this.#alloc(PAGE); ptr !== 0; ptr = this.#alloc(PAGE)) this.#pages.push(ptr);
    for (const size of SIZES) {
      for (let ptr = this.#alloc(size); ptr !== 0; ptr = this.#alloc(size)) this.#fillers.push(ptr);
    }
  }

  /** Allocates all free memory, then frees a random selection of blocks. */
  tighten(): void {
    this.fill();
    // Half of the time, free some whole pages as well as small blocks.
    const pages = this.random.chance(0.5) ? Math.min(this.#pages.length, this.random.below(40)) : 0;
    for (let i = 0; i < pages; i++) this.memory.wasm.free(this.#pages.pop()!);
    const count = this.random.pick([0, 0, 1, 2, 3, 5, 10, 30]);
    for (let i = 0; i < count && this.#fillers.length > 0; i++) {
      const at = this.random.below(this.#fillers.length);
      const last = this.#fillers.pop()!;
      const chosen = at < this.#fillers.length ? this.#fillers[at]! : last;
      if (chosen !== last) this.#fillers[at] = last;
      this.memory.wasm.free(chosen);
    }
  }

  #alloc(size: number): number {
    return this.memory.wasm.alloc(size) >>> 0;
  }

  /** Frees all filler blocks. */
  release(): void {
    for (const ptr of [...this.#pages, ...this.#fillers]) this.memory.wasm.free(ptr);
    this.#pages = [];
    this.#fillers = [];
  }
}
