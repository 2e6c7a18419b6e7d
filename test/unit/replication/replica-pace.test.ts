// Tests when writes wait for a replica. Times are in milliseconds.
import { expect, test } from "bun:test";
import { ReplicaPace } from "../../../src/replication/replica-pace.ts";

/** Reports an acknowledgement of `ackOffset` that arrives at `nowMs`, and returns the new phase. */
function ack(pace: ReplicaPace, nowMs: number, ackOffset: number, lastWrite: number): ReplicaPace["phase"] {
  pace.update({ ackOffset, ackAtMs: nowMs }, lastWrite, nowMs);
  return pace.phase;
}

/** Returns a replica that is in sync, and has owed the acknowledgement of offset 20 since time 0. */
function owing(): ReplicaPace {
  const pace = new ReplicaPace();
  expect(ack(pace, 0, 10, 10)).toBe("inSync");
  expect(ack(pace, 0, 10, 20)).toBe("inSync");
  return pace;
}

test("writes wait for a new replica before it counts as in sync", () => {
  const pace = new ReplicaPace();
  expect([ack(pace, 0, 0, 10), pace.isAwaited]).toEqual(["connected", false]);
  expect([ack(pace, 900, 10, 20), pace.isAwaited]).toEqual(["joining", true]);
  expect(ack(pace, 901, 19, 30)).toBe("joining"); // the writes up to 20 have not waited for it
  expect([ack(pace, 902, 20, 30), pace.isAwaited]).toEqual(["inSync", true]);
});

test.each([
  [1000, "inSync"],
  [1001, "lagging"],
] as const)("a replica that has left a write unacknowledged for %d ms is %s", (nowMs, phase) => {
  const pace = owing();
  expect([ack(pace, nowMs, 19, 20), pace.isAwaited]).toEqual([phase, phase === "inSync"]);
});

test.each([
  [2000, "inSync"],
  [2001, "lagging"],
] as const)("an idle replica that has been silent for %d ms is %s", (nowMs, phase) => {
  const pace = new ReplicaPace();
  ack(pace, 0, 10, 10);
  pace.update({ ackOffset: 10, ackAtMs: 0 }, 10, nowMs);
  expect(pace.phase).toBe(phase);
});

test.each([
  [500, "joining"],
  [501, "lagging"],
] as const)("a lagging replica that acknowledges a write in %d ms is %s", (waitMs, phase) => {
  const pace = owing();
  expect(ack(pace, 1500, 10, 20)).toBe("lagging");
  expect(ack(pace, 2000, 20, 30)).toBe("lagging");
  expect(ack(pace, 2000 + waitMs, 30, 40)).toBe(phase);
});

test("a stall of the master restarts the wait", () => {
  const pace = owing();
  pace.excuse(5000);
  expect([ack(pace, 6000, 10, 20), ack(pace, 6001, 10, 20)]).toEqual(["inSync", "lagging"]);
});

test("an excluded replica must acknowledge the writes that have not waited for it", () => {
  const pace = owing();
  pace.exclude();
  expect([pace.isAwaited, ack(pace, 1, 20, 30), ack(pace, 2, 30, 30)]).toEqual([false, "lagging", "inSync"]);
});
