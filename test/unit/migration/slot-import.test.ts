// Tests the target's state machine of an atomic slot migration. The target may take ownership of the slots
// only within a grace period, during which the source is still waiting for the target's reply.
import { expect, test } from "bun:test";
import { SlotImport } from "../../../src/migration/slot-import.ts";

const GRACE_MS = 1000;
const INDEXED = { type: "indexingMeasured", work: 0 } as const;

/** Returns a target that has received all keys and has reported this to the source at time 0. */
function caughtUpImport(): SlotImport {
  const machine = new SlotImport(GRACE_MS, 0);
  machine.step({ type: "copied" }, 0);
  machine.step({ type: "marked", mark: 1 }, 0);
  expect(machine.step({ type: "replicasCaughtUp" }, 0)).toEqual([{ type: "measureIndexing" }]);
  expect(machine.step(INDEXED, 0)).toEqual([{ type: "reserve" }]);
  expect(machine.step({ type: "reserved", epoch: 7 }, 0)).toEqual([{ type: "send", line: ":1 7" }]);
  return machine;
}

test("an ownership transfer request is valid only within the grace period", () => {
  const machine = caughtUpImport();
  machine.step({ type: "takeRequested", epoch: 7 }, GRACE_MS);
  expect(machine.step({ type: "replicasCaughtUp" }, GRACE_MS)).toEqual([{ type: "take", epoch: 7 }]);
  const late = caughtUpImport();
  expect(late.step({ type: "takeRequested", epoch: 7 }, GRACE_MS + 1)).toContainEqual({ type: "discard" });
  expect(late.phase).toBe("dropped");
});

test("the grace period also expires while the target waits for its replicas", () => {
  const machine = caughtUpImport();
  machine.step({ type: "takeRequested", epoch: 7 }, GRACE_MS);
  expect(machine.step({ type: "replicasCaughtUp" }, GRACE_MS + 1)).toContainEqual({ type: "discard" });
  expect(machine.phase).toBe("dropped");
});

test("the target takes no slot until its replicas have the keys", () => {
  const machine = caughtUpImport();
  machine.step({ type: "takeRequested", epoch: 7 }, 0);
  const waiting = [
    { type: "send", line: "" },
    { type: "waitForReplicas", withinMs: 100 },
  ] as const;
  expect(machine.step({ type: "lagging" }, 100)).toEqual(waiting);
  expect(machine.step({ type: "replicasCaughtUp" }, 200)).toEqual([{ type: "take", epoch: 7 }]);
  const late = caughtUpImport();
  late.step({ type: "takeRequested", epoch: 7 }, 0);
  expect(late.step({ type: "lagging" }, GRACE_MS + 1)).toContainEqual({ type: "discard" });
});

test("the target reports that it has caught up only with a reserved epoch, and aborts if the vote times out", () => {
  const machine = new SlotImport(GRACE_MS, 0);
  machine.step({ type: "copied" }, 0);
  machine.step({ type: "marked", mark: 1 }, 0);
  machine.step({ type: "replicasCaughtUp" }, 0);
  machine.step(INDEXED, 0);
  expect(machine.step({ type: "reserved", epoch: undefined }, 0)).toEqual([]);
  expect(machine.step({ type: "tick" }, 100)).toEqual([{ type: "reserve" }]);
  expect(machine.step({ type: "reserved", epoch: undefined }, 8000)).toEqual([]);
  expect(machine.step({ type: "reserved", epoch: undefined }, 8001)).toContainEqual({ type: "discard" });
  expect(machine.message).toBe("ERR too few masters voted for the slot migration");
});

test("a target whose epoch is no longer usable continues and reserves another epoch", () => {
  const machine = caughtUpImport();
  machine.step({ type: "takeRequested", epoch: 7 }, 0);
  machine.step({ type: "replicasCaughtUp" }, 0);
  expect(machine.step({ type: "answered", refusal: "EPOCH" }, 0)).toEqual([{ type: "send", line: "-EPOCH" }]);
  machine.step({ type: "marked", mark: 2 }, 1);
  machine.step({ type: "replicasCaughtUp" }, 1);
  expect(machine.step(INDEXED, 1)).toEqual([{ type: "reserve" }]);
});

test("FLUSHALL on the target aborts the migration at any time before the ownership transfer", () => {
  const machine = caughtUpImport();
  machine.step({ type: "takeRequested", epoch: 7 }, 0);
  expect(machine.step({ type: "flushed" }, 0)).toEqual([
    { type: "send", line: "-ERR the target was flushed during the migration" },
    { type: "discard" },
    { type: "ended" },
  ]);
  expect(machine.step({ type: "replicasCaughtUp" }, 0)).toEqual([]);
});

test("the import is discarded if the source times out", () => {
  const machine = caughtUpImport();
  expect(machine.step({ type: "tick" }, 10_000)).toEqual([]);
  machine.onData(10_000);
  expect(machine.step({ type: "tick" }, 20_000)).toEqual([]);
  expect(machine.step({ type: "tick" }, 20_001)).toContainEqual({ type: "discard" });
});

test("a target that times out while it waits for its replicas names them as the cause", () => {
  const machine = new SlotImport(GRACE_MS, 0);
  machine.step({ type: "copied" }, 0);
  machine.step({ type: "marked", mark: 1 }, 0);
  expect(machine.step({ type: "tick" }, 10_001)).toContainEqual({
    type: "send",
    line: expect.stringMatching(/^-NOREPLICAS too few replicas of the target/),
  });
});

/** Returns the time at which a target stops waiting for its indexes, or Infinity if it waits for ten minutes. */
function endOfIndexWait(workAt: (nowMs: number) => number): number {
  const machine = new SlotImport(GRACE_MS, 0);
  machine.step({ type: "copied" }, 0);
  machine.step({ type: "marked", mark: 1 }, 0);
  machine.step({ type: "replicasCaughtUp" }, 0);
  for (let nowMs = 0; nowMs < 600_000; nowMs += 100) {
    expect(machine.step({ type: "tick" }, nowMs)).toEqual([{ type: "measureIndexing" }]);
    const effects = machine.step({ type: "indexingMeasured", work: workAt(nowMs) }, nowMs);
    if (effects[0]?.type === "reserve") return nowMs;
    expect(effects).toEqual([{ type: "send", line: "+INDEXING" }]);
  }
  return Infinity;
}

test("the target waits for its indexes while they make progress, and no longer", () => {
  expect(endOfIndexWait(() => 64)).toBe(0);
  expect(endOfIndexWait(() => 65)).toBe(15_000);
  expect(endOfIndexWait((nowMs) => 100 + nowMs)).toBe(15_000);
  expect(endOfIndexWait((nowMs) => 164 - nowMs / 1000)).toBe(100_000);
  const withNewIndex = (nowMs: number): number => (nowMs < 20_000 ? 164 : 264) - nowMs / 1000;
  expect(endOfIndexWait(withNewIndex)).toBe(200_000);
  const withEndlessNewIndexes = (nowMs: number): number => 1000 - (nowMs % 20_000) / 100;
  expect(endOfIndexWait(withEndlessNewIndexes)).toBe(60_000);
});
