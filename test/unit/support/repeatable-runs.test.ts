// The rules that make the result of a test run depend only on the code.
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { setsShortTimeout } from "../../support/runner/short-timeouts.ts";

test("property tests have a seed", async () => {
  expect(await fc.sample(fc.string())).toEqual(await fc.sample(fc.string()));
});

test.each([
  ['{ "cluster-node-timeout": 2000 }', true],
  ['["--cluster-node-timeout", "1000"]', true],
  ["const NODE_TIMEOUT_MS = 1_500;", true],
  ["{ downAfterMs: 500 }", true],
  ["cluster-node-timeout 2001", false],
  ['{ "cluster-node-timeout": 60_000 }', false],
])("%s is a short timeout: %p", (source, isShort) => {
  expect(setsShortTimeout(source)).toBe(isShort);
});
