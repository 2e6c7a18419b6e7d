// The protocol keeps its invariants in every reachable state of each configuration.
import { expect, test } from "bun:test";
import { CONFIGURATIONS } from "./configurations.ts";
import { explore, traceOf } from "./explorer.ts";
import { modelOf } from "./protocol.ts";

test.each(Object.entries(CONFIGURATIONS))("no violation: %s", (_, bounds) => {
  const exploration = explore(modelOf(bounds));
  expect(traceOf(exploration)).toBe("");
  // A model that gets stuck early has no violation either.
  expect(exploration.stateCount).toBeGreaterThan(40_000);
});
