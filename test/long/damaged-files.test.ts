// Loads RDB and AOF files that were corrupted after they were written, as by a failing disk or a broken copy:
// bits are flipped, and sections are removed, duplicated or swapped. SLOTMESH_CASES sets the number of files
// of each kind.
import { expect, test } from "bun:test";
import { runFuzzer } from "../support/fuzz/fuzzer.ts";

const CASES = Number(process.env["SLOTMESH_CASES"] ?? 50_000);
const HOUR_MS = 3_600_000;

test(
  "a corrupted RDB file is never loaded",
  async () => {
    expect(await runFuzzer("damage", CASES)).toBe(0);
  },
  HOUR_MS,
);

test(
  "a corrupted AOF is loaded or rejected, and never loaded if its base file has a wrong checksum",
  async () => {
    expect(await runFuzzer("aof", CASES)).toBeGreaterThan(CASES / 20);
  },
  HOUR_MS,
);
