// When `import --follow` reports that it is safe to switch.
import { expect, test } from "bun:test";
import { followUntilStopped, type LoopOptions } from "../../../src/copy/follow/loop.ts";
import type { Lag } from "../../../src/copy/follow/model.ts";

/** Returns the states and catch-ups of a loop whose polls see the given write counters. */
async function eventsOf(counters: number[], quietMs: number, isStalled = false): Promise<string[]> {
  const events: string[] = [];
  const stop = Promise.withResolvers<void>();
  const replicator = {
    async lag(): Promise<Lag> {
      if (counters.length === 1) stop.resolve();
      await Promise.resolve();
      return { behind: 0, unit: "keys", writes: counters.shift()!, isStalled };
    },
    catchUp: async () => void events.push("catch-up"),
  };
  const options: LoopOptions = {
    onStatus: ({ state }) => events.push(state),
    stopped: stop.promise,
    quietMs,
  };
  await followUntilStopped(replicator, options, async () => void events.push("confirm"));
  return events;
}

test("a write during the catch-up delays the go-ahead, and a later write retracts it", async () => {
  expect((await eventsOf([0, 1, 1, 2], 0)).join(" ")).toBe(
    "following catch-up following catch-up confirm safe following catch-up",
  );
});

test("no lag is not enough before the quiet time has passed", async () => {
  expect(await eventsOf([0, 0], Infinity)).toEqual(["following", "following", "catch-up"]);
});

test("a stalled replicator cannot know that the source is idle", async () => {
  expect(await eventsOf([0, 0], 0)).toContain("safe");
  expect(await eventsOf([0, 0], 0, true)).not.toContain("safe");
});

test("a target that stops answering retracts the go-ahead", async () => {
  const states: string[] = [];
  const retracted = Promise.withResolvers<void>();
  const replicator = {
    lag: async (): Promise<Lag> => ({ behind: 0, unit: "keys", writes: 0, isStalled: false }),
    catchUp: async () => {},
  };
  const onStatus: LoopOptions["onStatus"] = ({ state }) => {
    if (states.push(state) === 3) retracted.resolve();
  };
  await followUntilStopped(replicator, { onStatus, stopped: retracted.promise, quietMs: 0 }, async () => {
    if (states.includes("safe")) await retracted.promise;
  });
  expect(states).toEqual(["following", "safe", "following", "following"]);
});
