// Fuzzes RESTORE and the RDB loader. Corrupt input with a valid checksum must either be rejected or load as a
// valid value. A soak runs further seeds until its deadline.
import { expect, setDefaultTimeout, test } from "bun:test";
import { runFuzzer } from "../../support/fuzz/fuzzer.ts";
import { pickSeed } from "../../support/random.ts";
import { repetitions, timedLoops } from "../../support/repetitions.ts";
import { TEST_TIMEOUT_MS } from "../../support/timeouts.ts";

setDefaultTimeout(TEST_TIMEOUT_MS);
const rounds = timedLoops(3);

test("RESTORE handles corrupt payloads safely", async () => {
  const cases = repetitions(300, 5000);
  for (const round of rounds(1))
    expect(await runFuzzer("restore", cases, pickSeed() + round)).toBeGreaterThan(cases / 10);
});

test("the RDB loader handles corrupt files safely", async () => {
  const cases = repetitions(1000, 1500);
  for (const round of rounds(1))
    expect(await runFuzzer("file", cases, pickSeed() + round)).toBeGreaterThan(cases / 15);
});

test("an RDB file that was corrupted after its checksum was computed is never loaded", async () => {
  for (const round of rounds(1))
    expect(await runFuzzer("damage", repetitions(30, 500), pickSeed() + round)).toBe(0);
});
