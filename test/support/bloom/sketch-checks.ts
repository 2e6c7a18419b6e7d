// Seeded properties that the cuckoo filter and the sketches share. Each uses the key "k".
import { expect } from "bun:test";
import { MemoryPressure } from "../engine/memory-pressure.ts";
import { mutated } from "../fuzz/mutations.ts";
import { Random } from "../random.ts";
import { repetitions } from "../repetitions.ts";
import type { Argument } from "../resp.ts";
import { BloomEngine } from "./engine.ts";

/** Loads mutations of `inputs` with `load`, which returns true if it has accepted one. Checks for leaks. */
export function checkMutations(
  seed: number,
  inputs: readonly Buffer[],
  load: (engine: BloomEngine, input: Uint8Array) => boolean,
): void {
  const engine = new BloomEngine({ limitBytes: 16 * 2 ** 20 });
  // The first run may enlarge buffers, but its repetition must leave no block behind.
  const [first, second] = [1, 2].map(() => {
    const random = new Random(seed);
    let loaded = 0;
    for (let i = 0; i < repetitions(1500, 100_000); i++) {
      if (load(engine, mutated(random, random.pick(inputs), random.pick(inputs)))) loaded++;
      engine.must("DEL", "k");
    }
    expect(loaded).toBeGreaterThan(0);
    return engine.emptyBytes();
  });
  expect(second).toBe(first!);
}

/** Runs writes with little free memory, and checks that each one that fails has changed nothing. */
export function checkFullMemory(
  random: Random,
  setUp: Argument[],
  writeAt: (step: number) => Argument[],
): void {
  const engine = new BloomEngine({ limitBytes: 8 * 2 ** 20 });
  engine.must(...setUp);
  const pressure = new MemoryPressure(engine.memory, random);
  const state = (): unknown => [
    engine.keys.databases.size(),
    engine.rdb.digestOf(engine.keys.copyIn(Buffer.from("k"))),
  ];
  let failures = 0;
  for (let step = 0; step < 100; step++) {
    pressure.tighten();
    const before = state();
    const reply = engine.reply(...writeAt(step));
    if (Array.isArray(reply) || typeof reply === "number" || reply === "OK") continue;
    expect([String(reply).slice(0, 4), state()]).toEqual(["-OOM", before]);
    failures++;
  }
  expect(failures).toBeGreaterThan(0);
  pressure.release();
  engine.emptyBytes();
}
