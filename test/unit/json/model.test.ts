// Compares the JSON commands with a model (support/json/model/) on random sequences.
import "../../support/debug-engine.ts";
import { expect, test } from "bun:test";
import { PAGE_BYTES } from "../../../assembly/abi.ts";
import { InProcess } from "../../support/engine/inprocess.ts";
import { Comparison } from "../../support/json/model/comparison.ts";
import { Coverage, CROSSINGS } from "../../support/json/model/coverage.ts";
import { pickSeeds, seeded } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";

const LIMIT_BYTES = 16 * 2 ** 20;
const ALL_PAGES = LIMIT_BYTES / PAGE_BYTES;
const MIN_STEPS = repetitions(1000, 4000);
const FURTHER_STEPS = 500;
/** Each situation is far more frequent than this, so only a broken generator misses one. */
const MAX_STEPS = 60_000;

const WRITES =
  "SET MSET MERGE DEL FORGET CLEAR TOGGLE NUMINCRBY NUMMULTBY NUMPOWBY STRAPPEND ARRAPPEND ARRINSERT ARRPOP ARRTRIM";
const SITUATIONS = [
  ...WRITES.split(" ").map((name) => `JSON.${name}`),
  ...CROSSINGS,
  "to the greatest depth",
  "removal from an index",
  "growth",
  "compaction",
  "duplicate matches",
  "nested matches",
  "RESTORE",
  "COPY",
  "defragmentation",
  "no memory",
  "no memory for several matches",
  "ERR recursion limit exceeded",
  "ERR numeric overflow",
  "ERR result is not a number",
  "ERR index out of bounds",
];

/** Deletes all keys, and returns the memory that remains in use. */
function emptyBytes(engine: InProcess): number {
  engine.must("FLUSHALL");
  while (engine.keys.reclaim.release(1000));
  engine.memory.wasm.compact(ALL_PAGES, ALL_PAGES, true); // frees the buffers of DUMP and RESTORE
  // The reply buffer returns to its initial size only from above 1 MiB.
  engine.memory.wasm.reserveReply(2 ** 21);
  engine.memory.wasm.resetReply();
  return engine.memory.usedBytes;
}

test.each(pickSeeds(repetitions(1, 30)))("seed %d: replies and documents equal the model's", (seed) =>
  seeded((random) => {
    const engine = new InProcess({ limitBytes: LIMIT_BYTES });
    const coverage = new Coverage();
    const comparison = new Comparison(engine, random, coverage);
    const missing = (): string[] => SITUATIONS.filter((situation) => !coverage.counts.has(situation));
    const bytes = emptyBytes(engine);
    comparison.run(MIN_STEPS);
    for (let steps = MIN_STEPS; steps < MAX_STEPS && missing().length > 0; steps += FURTHER_STEPS)
      comparison.run(FURTHER_STEPS);
    expect(missing()).toEqual([]);
    expect(emptyBytes(engine)).toBe(bytes);
  }, seed),
);
