import { expect, test } from "bun:test";
import { explore, Fingerprint, type Model, traceOf } from "./explorer.ts";

/** A walk on a square grid. A step goes right or up, or doubles x. */
function gridOf(size: number, forbidden?: string): Model<readonly [number, number]> {
  return {
    initial: [0, 0],
    steps([x, y], emit) {
      if (x + 1 < size) emit([x + 1, y], () => "right");
      if (y + 1 < size) emit([x, y + 1], () => "up");
      if (2 * x < size) emit([2 * x, y], () => "double");
    },
    violation: (point) => (point.join() === forbidden ? `reached ${forbidden}` : undefined),
    fingerprint(point) {
      const fingerprint = new Fingerprint();
      for (const coordinate of point) fingerprint.add(coordinate);
      return fingerprint;
    },
  };
}

test("every state is visited once", () => {
  expect(explore(gridOf(500))).toEqual({ stateCount: 250_000 });
});

test("a counterexample is a shortest path", () => {
  expect(traceOf(explore(gridOf(10, "8,1")))).toBe(
    "1. right.\n2. right.\n3. up.\n4. double.\n5. double.\nViolation: reached 8,1.",
  );
});
