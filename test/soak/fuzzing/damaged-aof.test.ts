// Loads AOF files that were corrupted after they were written, as by a failing disk or a broken copy: bits are
// flipped, and sections are removed, duplicated or swapped.
import { expect } from "bun:test";
import { runFuzzer } from "../../support/fuzz/fuzzer.ts";
import { testSeeds } from "../../support/soak/test-seeds.ts";

const CASES = 2000;

testSeeds(
  "a corrupted AOF is loaded or rejected, and never loaded if its base file has a wrong checksum",
  1,
  async (seed) => expect(await runFuzzer("aof", CASES, seed)).toBeGreaterThan(CASES / 20),
);
