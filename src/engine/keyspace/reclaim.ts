// Frees memory in bounded steps: lazy free and eviction.
import type { Memory } from "../memory.ts";

export class Reclaim {
  constructor(private readonly memory: Memory) {}

  /**
   * Lazy free: continues freeing deleted data that was too large to free in one step.
   * @param budget approximate number of blocks, at 50 to 100 ns each
   * @returns true if more remains to be freed
   */
  release(budget: number): boolean {
    return this.memory.wasm.releaseWaiting(budget) !== 0;
  }

  /** Number of deleted keys and values that are waiting to be freed. */
  get lazyFreePendingObjects(): number {
    return this.memory.wasm.waitingObjects() >>> 0;
  }

  /** Number of objects freed lazily since `resetLazyFreed`. */
  get lazyFreedObjects(): number {
    return this.memory.wasm.releasedObjects();
  }

  resetLazyFreed(): void {
    this.memory.wasm.resetReleasedObjects();
  }

  /**
   * Sets the eviction policy for `evict`.
   * @param rule an EVICT_ constant
   * @param samples number of keys sampled for each eviction
   * @param exempt the databases whose keys are never evicted
   */
  setEviction(rule: number, onlyVolatile: boolean, samples: number, exempt: readonly number[] = []): void {
    const exemptBits = exempt.reduce((bits, database) => bits | (1 << database), 0);
    this.memory.wasm.setEviction(rule, onlyVolatile, samples, exemptBits);
  }

  /**
   * Evicts keys until at most `ceiling` bytes are in use or `steps` steps have run. Evicting one key takes
   * one or two microseconds.
   * @returns false if memory usage is still above `ceiling` and no key can be evicted
   */
  evict(ceiling: number, steps: number): boolean {
    return this.memory.wasm.evict(ceiling, steps) !== 0;
  }

  /** After `evict` has failed: true if keys can be evicted once their transfer to another node has ended. */
  get isEvictionDelayed(): boolean {
    return this.memory.wasm.isEvictionDelayed() !== 0;
  }
}
