// Tests the committed offset, and the ranges of the stream that need no acknowledgement.
import { expect, test } from "bun:test";
import { CommittedOffset } from "../../../src/replication/committed-offset.ts";

test("the offset decreases only at a reset, which also forgets the skipped range", () => {
  const committed = new CommittedOffset();
  committed.advance(20);
  committed.advance(10);
  expect(committed.value).toBe(20);
  committed.skip(20, 30);
  committed.reset();
  expect(committed.value).toBe(0);
  committed.advance(20);
  expect(committed.value).toBe(20);
});

test.each([
  [9, 9],
  [10, 30],
  [31, 31],
])("with no write from 10 to 30, an acknowledgement of %d commits %d, in either order", (ack, value) => {
  const [early, late] = [new CommittedOffset(), new CommittedOffset()];
  early.advance(ack);
  for (const committed of [early, late]) {
    committed.skip(10, 20);
    committed.skip(20, 30);
  }
  late.advance(ack);
  expect([early.value, late.value]).toEqual([value, value]);
});

test("a write between two skipped ranges needs its acknowledgement", () => {
  const committed = new CommittedOffset();
  committed.skip(10, 20);
  committed.skip(21, 30);
  committed.advance(20);
  expect(committed.value).toBe(20);
  committed.advance(21);
  expect(committed.value).toBe(30);
});

test("the last write ends where a skipped range begins", () => {
  const committed = new CommittedOffset();
  committed.skip(10, 30);
  expect([9, 11, 30, 31].map((end) => committed.lastWriteBefore(end))).toEqual([9, 10, 10, 31]);
});
