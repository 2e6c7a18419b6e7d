// The rules that make the result of a test run depend only on the code.
import { expect, test } from "bun:test";
import * as fc from "fast-check";

test("property tests have a seed", async () => {
  expect(await fc.sample(fc.string())).toEqual(await fc.sample(fc.string()));
});
