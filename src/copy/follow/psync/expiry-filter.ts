// Remembers in a fixed amount of memory which keys expire when.
//
// The target expires keys and hash fields by its own clock. A command that found a key alive on the source may
// therefore find it gone on the target. That is possible only if an expiry time lies between the two executions.
// A Bloom filter of (key, period) pairs answers that question. A false positive costs one needless recopy.

const DEFAULT_BITS = 2 ** 28;
const PROBES = 3;
/** Each expiry is added at every resolution. The last period contains all times. */
const PERIODS_MS = [4000, 128_000, Infinity] as const;
/** A query uses the finest resolution at which it covers at most this many periods. */
const MAX_PERIODS = 8;

export class ExpiryFilter {
  /** Allocated with the first expiry. */
  #bytes: Uint8Array | undefined;

  /** @param bits a power of two. Default: 32 MiB, which give 2% false positives at 10 million expiring keys. */
  constructor(private readonly bits = DEFAULT_BITS) {}

  /** Records that the key or one of its fields expires at `atMs`. */
  add(key: Uint8Array, atMs: number): void {
    const bytes = (this.#bytes ??= new Uint8Array(this.bits / 8));
    const hash = hashOf(key);
    for (let level = 0; level < PERIODS_MS.length; level++)
      for (let probe = 0; probe < PROBES; probe++) {
        const bit = this.#bitOf(hash, level, Math.floor(atMs / PERIODS_MS[level]!), probe);
        bytes[bit >>> 3]! |= 1 << (bit & 7);
      }
  }

  /** Returns false only if the key has never had an expiry time. */
  mayExpire(key: Uint8Array): boolean {
    return this.#bytes !== undefined && this.#has(hashOf(key), PERIODS_MS.length - 1, 0);
  }

  /** Returns false only if no recorded expiry time of the key is in the inclusive range. */
  mayExpireBetween(key: Uint8Array, fromMs: number, toMs: number): boolean {
    if (!this.mayExpire(key)) return false;
    const hash = hashOf(key);
    const level = PERIODS_MS.findIndex((each) => toMs - fromMs <= each * MAX_PERIODS);
    const periodMs = PERIODS_MS[level]!;
    for (let period = Math.floor(fromMs / periodMs); period <= Math.floor(toMs / periodMs); period++)
      if (this.#has(hash, level, period)) return true;
    return false;
  }

  #has(hash: number, level: number, period: number): boolean {
    for (let probe = 0; probe < PROBES; probe++) {
      const bit = this.#bitOf(hash, level, period, probe);
      if ((this.#bytes![bit >>> 3]! & (1 << (bit & 7))) === 0) return false;
    }
    return true;
  }

  #bitOf(hash: number, level: number, period: number, probe: number): number {
    return mix(mix(hash + level * PROBES + probe) ^ mix(period)) & (this.bits - 1);
  }
}

/** FNV-1a. */
function hashOf(key: Uint8Array): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key[i]!, 0x01000193);
  return hash;
}

/** Lets every bit of the input affect every bit of the result. */
function mix(value: number): number {
  let mixed = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return mixed ^ (mixed >>> 16);
}
