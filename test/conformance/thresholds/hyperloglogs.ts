// Generates test scripts for HyperLogLogs around the conversion from the sparse to the dense encoding. A test
// script is a list of requests (see script.ts). `hll-sparse-max-bytes` is usually set low, so that a few
// elements reach the limit.
import type { Random } from "../../support/random.ts";
import type { Args, Fixture, ScriptGenerator } from "./script.ts";

/**
 * Returns random elements. While most registers are still zero, each element adds about three bytes to the
 * sparse encoding.
 */
const elements = (random: Random, count: number): string[] =>
  Array.from({ length: count }, () => `e${random.below(100_000)}`);

const two = (random: Random, { key, other }: Fixture): Args => random.shuffle([key, other]);

export const hyperLogLogs: ScriptGenerator = {
  name: "a HyperLogLog",
  sizes: [0, 1, 2, 5, 10, 14, 15, 16, 17, 18, 20, 40, 60, 65, 70, 75],
  rareSizes: [500, 1000, 1100, 1200],
  settings: (random) => ({ "hll-sparse-max-bytes": random.pick(["0", "64", "64", "220", "3000"]) }),
  fixture: (random, size, key, other) => {
    const parts = elements(random, size);
    const second = random.chance(0.6) ? [["PFADD", other, ...elements(random, random.pick([0, 3, 16, 70]))]] : [];
    return { key, other, size, parts, build: [["PFADD", key, ...parts], ...second] };
  },
  commands: {
    pfadd: (random, fixture) => ["PFADD", fixture.key, ...elements(random, random.pick([0, 1, 1, 2, 5, 20]))],
    pfmerge: (random, fixture) => ["PFMERGE", ...two(random, fixture)],
    pfdebug: (random, fixture) => ["PFDEBUG", random.pick(["TODENSE", "GETREG"]), fixture.key],
  },
  reads: (_random, fixture) => [
    ["PFCOUNT", fixture.key, fixture.key], // with one key, Redis would change the value
    ["PFDEBUG", "ENCODING", fixture.key],
    ["PFCOUNT", fixture.key, fixture.other],
  ],
}; // prettier-ignore
