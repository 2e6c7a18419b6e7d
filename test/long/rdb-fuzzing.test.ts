// The long version of test/unit/engine/rdb-fuzzing.test.ts: fuzzes RESTORE payloads and RDB files for several
// minutes. SLOTMESH_CASES sets the number of cases.
import { expect, test } from "bun:test";
import { runFuzzer } from "../support/fuzz/fuzzer.ts";

const CASES = Number(process.env["SLOTMESH_CASES"] ?? 200_000);
const HOUR_MS = 3_600_000;

test(
  "RESTORE handles malformed payloads safely",
  async () => {
    expect(await runFuzzer("restore", CASES)).toBeGreaterThan(CASES / 10);
  },
  HOUR_MS,
);

test(
  "the RDB loader handles malformed files safely",
  async () => {
    expect(await runFuzzer("file", CASES / 4)).toBeGreaterThan(CASES / 60);
  },
  HOUR_MS,
);
