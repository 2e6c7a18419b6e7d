import { expect, test } from "bun:test";
import { crc32 } from "node:zlib";
import { crc32a } from "../../../src/io/hash.ts";

test("crc32a equals zlib's CRC-32 for every length, in one step or in two", () => {
  const bytes = Uint8Array.from({ length: 300 }, (_, i) => i * 151);
  for (let to = 3; to <= bytes.length; to++) {
    const middle = (3 + to) >> 1;
    const expected = crc32(bytes.subarray(3, to));
    expect(crc32a(bytes, 3, to)).toBe(expected);
    expect(crc32a(bytes, middle, to, crc32a(bytes, 3, middle))).toBe(expected);
  }
});
