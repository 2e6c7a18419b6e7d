// How much of `maxmemory` a cache's values fill, by their size.
import { expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { seeded } from "../../../support/random.ts";
import { IS_LONG_RUN, repetitions, variants } from "../../../support/repetitions.ts";
import { encodeRequest } from "../../../support/resp.ts";

const scope = fileScope();
const MIB = 2 ** 20;
const MAX_MEMORY = 64 * MIB;
const MIN_FILL = 0.85;
const BYTES = Buffer.alloc(MIB, "v");
const keyOf = (index: number): string => `cache:${String(index).padStart(10, "0")}`;

class Cache {
  readonly node;
  readonly peer;

  constructor(directives: Record<string, string> = {}) {
    const limit = {
      maxmemory: `${MAX_MEMORY}`,
      "maxmemory-policy": "allkeys-lru",
      "maxmemory-eviction-tenacity": "100",
    };
    this.node = bareNode(scope, { ...limit, ...directives });
    this.peer = new Peer(this.node);
  }

  set(index: number, size: number, options: readonly string[]): void {
    const request = encodeRequest(["SET", keyOf(index), BYTES.subarray(0, size), ...options]);
    for (let at = 0; at < request.length; at += 65_536)
      this.peer.mustChunk(request.subarray(at, at + 65_536));
  }

  number(...args: string[]): number {
    return Number(this.peer.ask(...args).slice(1));
  }

  /** Returns the sizes at which a value needs a larger block than with one byte less, most wasteful first. */
  worstSizes(options: readonly string[]): number[] {
    const usage = (size: number): number => {
      this.set(0, size, options);
      return this.number("MEMORY", "USAGE", keyOf(0));
    };
    const sizes = [1000];
    while (sizes.at(-1)! < MIB) {
      let low = sizes.at(-1)!;
      let high = Math.min(MIB, low * 3);
      for (const bytes = usage(low); high - low > 1;) {
        const middle = (low + high) >> 1;
        if (usage(middle) === bytes) low = middle;
        else high = middle;
      }
      sizes.push(high);
    }
    const shares = new Map(sizes.map((size) => [size, size / usage(size)]));
    return sizes.toSorted((a, b) => shares.get(a)! - shares.get(b)!);
  }

  /** Empties the cache, writes `totalBytes` of values, and returns the bytes of those that remain. */
  refill(totalBytes: number, nextSize: () => number, options: readonly string[] = []): number {
    this.peer.must("FLUSHALL", "SYNC");
    while (this.node.keys.reclaim.release(1000));
    const sizes: number[] = [];
    for (let written = 0; written < totalBytes; written += sizes.at(-1)!) {
      sizes.push(nextSize());
      this.set(sizes.length - 1, sizes.at(-1)!, options);
    }
    return sizes.reduce((sum, size, i) => (this.node.keys.has(Buffer.from(keyOf(i))) ? sum + size : sum), 0);
  }
}

// Outside a soak, the two tests share the magnitudes between them.
test.each([
  [[], 0],
  [["EX", "86400"], 1],
])("values of the most wasteful sizes fill 85 percent of maxmemory, with options %j", (options, parity) => {
  const cache = new Cache();
  const { memory } = cache.node;
  // The key's share and the last value's share depend on the magnitude, so each factor of 4 has its own worst size.
  const byMagnitude = Map.groupBy(cache.worstSizes(options), (size) => Math.floor(Math.log2(size) / 2));
  const sizes = Array.from(byMagnitude)
    .filter(([magnitude]) => IS_LONG_RUN || magnitude % 2 === parity)
    .map(([, [worst]]) => worst!);
  for (const size of [36_000, ...sizes]) {
    cache.refill(0, () => size);
    const emptyGapBytes = memory.activeBytes - memory.usedBytes;
    const valueBytes = cache.refill(MAX_MEMORY, () => size, options);
    expect(valueBytes / MAX_MEMORY, `${size} bytes`).toBeGreaterThanOrEqual(MIN_FILL);
    expect(memory.activeBytes - emptyGapBytes, `pages for ${size} bytes`).toBeLessThan(MAX_MEMORY * 1.06);
  }
});

const MIXTURES = ["4gb", "256mb"].flatMap((ceiling) =>
  [3, 7, 10].map((doublings) => ({ ceiling, doublings })),
);

test.each(variants(MIXTURES, 1, 5))(
  "values of 1 KiB to 2^$doublings KiB fill 85 percent of maxmemory under a ceiling of $ceiling",
  async ({ ceiling, doublings }) => {
    const cache = new Cache({ "memory-ceiling": ceiling });
    await seeded((random) => {
      const valueBytes = cache.refill(repetitions(2, 3) * MAX_MEMORY, () =>
        Math.floor(1024 * 2 ** (random.unit() * doublings)),
      );
      expect(valueBytes / MAX_MEMORY).toBeGreaterThanOrEqual(MIN_FILL);
      // Each size class has a partly filled slab.
      expect(cache.node.memory.activeBytes).toBeLessThan(MAX_MEMORY + 16 * MIB);
    });
  },
);
