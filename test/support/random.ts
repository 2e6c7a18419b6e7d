// Seeded random numbers for reproducible tests. All values derive from one 32-bit seed, which a failing test
// prints.
import { randomInt } from "node:crypto";

/**
 * Returns SLOTMESH_SEED if it is set. Otherwise returns a fixed seed in `bun run test`, and a random seed
 * when a file is run directly. A soak sets a fresh SLOTMESH_SEED for each file.
 * @param name varies the fixed seed, so that tests in the same file get different sequences
 */
export function pickSeed(name = ""): number {
  const seed = integerFrom("SLOTMESH_SEED");
  if (seed !== undefined) return seed;
  const usual = integerFrom("SLOTMESH_USUAL_SEED");
  return usual === undefined ? randomInt(2 ** 31) : Bun.hash.crc32(name, usual) >>> 1;
}

/** Returns `count` consecutive seeds, starting at `pickSeed()`. SLOTMESH_RUNS overrides `count`. */
export function pickSeeds(count: number): number[] {
  const first = pickSeed();
  return Array.from({ length: integerFrom("SLOTMESH_RUNS") ?? count }, (_, i) => first + i);
}

function integerFrom(variable: string): number | undefined {
  const text = process.env[variable];
  if (text === undefined || text === "") return undefined;
  const number = Number(text);
  if (!Number.isSafeInteger(number)) throw new Error(`${variable} must be an integer, not '${text}'`);
  return number;
}

/** A mulberry32 generator with 32 bits of state. Suitable for tests, but not for cryptography. */
export class Random {
  #state: number;

  constructor(readonly seed: number) {
    this.#state = seed | 0;
  }

  /** Uniform in [0, 1). */
  unit(): number {
    this.#state = (this.#state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(this.#state ^ (this.#state >>> 15), this.#state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  }

  /** Uniform integer in [0, bound). */
  below(bound: number): number {
    return Math.floor(this.unit() * bound);
  }

  /** Uniform integer in [low, high]. */
  between(low: number, high: number): number {
    return low + this.below(high - low + 1);
  }

  /** True with the given probability. */
  chance(probability: number): boolean {
    return this.unit() < probability;
  }

  pick<T>(items: readonly T[]): T {
    const item = items[this.below(items.length)];
    if (item === undefined) throw new Error("cannot pick from an empty list");
    return item;
  }

  /** Picks one function with a probability proportional to its weight, calls it and returns the result. */
  weighted<T>(choices: readonly (readonly [weight: number, make: () => T])[]): T {
    let left = this.unit() * choices.reduce((sum, [weight]) => sum + weight, 0);
    for (const [weight, make] of choices) {
      left -= weight;
      if (left < 0) return make();
    }
    throw new Error("no choice has a positive weight");
  }

  bytes(length: number): Buffer {
    const bytes = Buffer.allocUnsafe(length);
    for (let i = 0; i < length; i++) bytes[i] = this.below(256);
    return bytes;
  }

  shuffle<T>(items: readonly T[]): T[] {
    const shuffled = [...items];
    for (let i = shuffled.length - 1; i > 0; i--) {
      const j = this.below(i + 1);
      const [a, b] = [shuffled[i], shuffled[j]];
      if (a !== undefined && b !== undefined) [shuffled[i], shuffled[j]] = [b, a];
    }
    return shuffled;
  }
}

/** Runs `body` with a new generator. On failure, adds the seed to the error message. */
export async function seeded(
  body: (random: Random) => void | Promise<void>,
  seed = pickSeed(),
): Promise<void> {
  try {
    await body(new Random(seed));
  } catch (error) {
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    throw new Error(`${text}\nrepeat with SLOTMESH_SEED=${seed}`, { cause: error });
  }
}
