// Fuzzes RESTORE and the RDB loader. Corrupt input with a valid checksum must either be rejected or load as a
// valid value. test/long runs many more cases.
import { expect, test } from "bun:test";
import { runFuzzer } from "../../support/fuzz/fuzzer.ts";

test("RESTORE handles corrupt payloads safely", async () => {
  expect(await runFuzzer("restore", 5000)).toBeGreaterThan(500);
}, 300_000);

test("the RDB loader handles corrupt files safely", async () => {
  expect(await runFuzzer("file", 1500)).toBeGreaterThan(100);
}, 300_000);

test("an RDB file that was corrupted after its checksum was computed is never loaded", async () => {
  expect(await runFuzzer("damage", 500)).toBe(0);
}, 300_000);
