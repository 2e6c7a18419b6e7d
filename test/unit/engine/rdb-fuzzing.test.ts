// Fuzzes RESTORE and the RDB loader. Corrupt input with a valid checksum must either be rejected or load as a
// valid value. test/long runs many more cases.
import { expect, test } from "bun:test";
import { runFuzzer } from "../../support/fuzz/fuzzer.ts";
import { repetitions } from "../../support/repetitions.ts";

test("RESTORE handles corrupt payloads safely", async () => {
  const cases = repetitions(300, 5000);
  expect(await runFuzzer("restore", cases)).toBeGreaterThan(cases / 10);
}, 300_000);

test("the RDB loader handles corrupt files safely", async () => {
  const cases = repetitions(1000, 1500);
  expect(await runFuzzer("file", cases)).toBeGreaterThan(cases / 15);
}, 300_000);

test("an RDB file that was corrupted after its checksum was computed is never loaded", async () => {
  expect(await runFuzzer("damage", repetitions(30, 500))).toBe(0);
}, 300_000);
