import { expect, test } from "bun:test";
import { DATABASE_COUNT, SLOT_COUNT } from "../../../assembly/abi.ts";
import { PINNED_SLOTS } from "../../../src/engine/pinned-slots.ts";

test("with n equal masters, databases 1 to n are on different masters", () => {
  for (let n = 1; n < DATABASE_COUNT; n++) {
    const masters = PINNED_SLOTS.slice(0, n).map((slot) => Math.floor((slot * n) / SLOT_COUNT));
    expect(new Set(masters).size).toBe(n);
  }
});
