// Tests that only large arguments enlarge a client's chunks.
import { expect, test } from "bun:test";
import { nextChunkBytes } from "../../../../src/server/connections/chunk-size.ts";

test.each([
  ["small requests", 262_144, 20_000, 16_384],
  ["values of 1 KB", 16_384, 63, 65_536],
  ["a part of a huge value", 400_000_000, 2, 262_144],
  ["no input", 0, 0, 16_384],
])("the chunk size after %s", (_, bytes, argumentCount, expected) => {
  expect(nextChunkBytes(bytes, argumentCount)).toBe(expected);
});
