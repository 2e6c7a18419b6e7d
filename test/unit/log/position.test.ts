// Tests the order of positions, and the texts that carry an epoch.
import { expect, test } from "bun:test";
import { formatEpochRecord, formatSavedEpoch, isAhead, NO_EPOCH } from "../../../src/log/position.ts";
import { parseEpochRecord, parseSavedEpoch } from "../../../src/log/position.ts";

const shardId = "a".repeat(40);

test.each([
  ["a later epoch wins against a greater offset", [3, 1], [2, 900]],
  ["epoch 0 is an epoch", [1, 1], [0, 900]],
  ["in one epoch, the greater offset wins", [2, 11], [2, 10]],
  ["a greater offset wins without an epoch", [NO_EPOCH, 11], [5, 10]],
  ["a greater offset wins against data without an epoch", [5, 11], [NO_EPOCH, 10]],
] as const)("%s", (_, first, second) => {
  const [a, b] = [first, second].map(([epoch, offset]) => ({ epoch, offset }));
  expect([isAhead(a!, b!), isAhead(b!, a!), isAhead(a!, a!)]).toEqual([true, false, false]);
});

test.each([0, 7, Number.MAX_SAFE_INTEGER])("epoch %d survives both texts", (epoch) => {
  expect(formatEpochRecord(epoch)).toBe(`slotmesh:epoch ${epoch}`);
  expect(parseEpochRecord(formatEpochRecord(epoch))).toBe(epoch);
  expect(formatSavedEpoch({ shardId, epoch })).toBe(`${shardId} ${epoch}`);
  expect(parseSavedEpoch(`${shardId} ${epoch}`)).toEqual({ shardId, epoch });
});

test.each(["", "-1", "1.5", "7x", "1".repeat(17)])("%p is no epoch", (digits) => {
  expect(parseEpochRecord(`slotmesh:epoch ${digits}`)).toBeUndefined();
  expect(parseSavedEpoch(`${shardId} ${digits}`)).toBeUndefined();
});

test("another control record has no epoch", () => {
  expect(parseEpochRecord("slotmesh:holders 1 4")).toBeUndefined();
});

test.each([
  "- slotmesh:holders 1 4",
  `1a81d4b6 slotmesh:holders 2 4 ${"b".repeat(40)}/9ff89075 ${"c".repeat(40)}/c9274f0f`,
  `12345678 slotmesh:holders 1 4 ${"b".repeat(40)}/9ff89075`, // a durability ID can consist of digits
])("the saved text of formats 4 to 7 has an epoch: %s", (text) => {
  expect(parseSavedEpoch(`${shardId} ${text}`)).toEqual({ shardId, epoch: 4 });
});
