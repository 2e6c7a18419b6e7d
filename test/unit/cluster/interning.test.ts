// Tests string interning of node IDs. A peer that sends made-up IDs must not be able to fill the memory.
import { expect, test } from "bun:test";
import { intern, texts } from "../../../src/cluster/interning.ts";

test("equal IDs share one string", () => {
  const newId = (): string => Buffer.alloc(20, 7).toString("hex");
  expect(intern(newId())).toBe(newId());
  expect(texts.get(newId())).toBe(newId());
  // Equal strings are indistinguishable, so a marker shows which instance is returned.
  texts.set(newId(), "stored instance");
  const returned = intern(newId());
  texts.delete(newId());
  expect(returned).toBe("stored instance");
});

test("200 000 distinct IDs are returned unchanged, and only a bounded number is retained", () => {
  let maxRetained = 0;
  let changed = 0;
  for (let i = 0; i < 200_000; i++) {
    const id = i.toString(16).padStart(40, "0");
    if (intern(id) !== id || intern(id) !== id) changed++;
    maxRetained = Math.max(maxRetained, texts.size);
  }
  expect(changed).toBe(0);
  expect(maxRetained).toBe(16_384);
});
