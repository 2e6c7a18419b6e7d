// A replay buffer refuses a ticket instead of replaying with a gap.
import { expect, test } from "bun:test";
import { bytesOf } from "../../../../src/base/byte-text.ts";
import { ReplayBuffer, type Origin } from "../../../../src/server/cluster/bound/replay-buffer.ts";
import type { Subscription } from "../../../../src/server/cluster/bound/ticket.ts";

function openReplayBuffer() {
  const awaited = { awaitedHere: new Set<string>(), awaitedAtSource: new Set<string>() };
  const replayBuffer = new ReplayBuffer(
    {
      id: "h",
      source: "s",
      startedAtMs: 0,
      starts: new Map([["s", 5]]),
      askedAtMs: new Map(),
      silent: new Set(),
      ...awaited,
    },
    1,
    0,
  );
  let count = 5;
  const publish = (
    channel: string,
    payload: string,
    origin: Origin = { stream: "s", number: ++count },
  ): void =>
    replayBuffer.addMessage({ shard: false, channel: bytesOf(channel), payload: bytesOf(payload) }, origin);
  const replay = (number: number, ...subscriptions: Subscription[]): string[] =>
    replayBuffer
      .messagesAfter({ database: 1, handover: "h", positions: [["s", number]], subscriptions, watches: [] })
      .map(({ payload }) => payload);
  return { replayBuffer, publish, replay };
}

test("a pattern also finds the channels that appear between two replays, in order", () => {
  const { publish, replay } = openReplayBuffer();
  publish("a", "1");
  expect(replay(5, ["pattern", "*"])).toEqual(["1"]);
  publish("b", "2");
  publish("a", "3");
  expect(replay(6, ["pattern", "*"], ["shard", "a"])).toEqual(["2", "3"]);
});

test("a position before the replay buffer, or an unnumbered message on the channel, is refused", () => {
  const { publish, replay } = openReplayBuffer();
  publish("a", "1", "unnumbered");
  expect(replay(5, ["channel", "b"])).toEqual([]);
  expect(() => replay(4, ["channel", "b"])).toThrow("did not number");
  expect(() => replay(5, ["channel", "a"])).toThrow("did not number");
});

test("an overflow drops only the busy channel", () => {
  const { replayBuffer, publish, replay } = openReplayBuffer();
  publish("quiet", "1");
  for (let i = 0; i < 33; i++) publish("busy", "x".repeat(1 << 20));
  publish("quiet", "2");
  expect(() => replay(5, ["channel", "busy"])).toThrow("too many messages");
  expect(replay(5, ["channel", "quiet"])).toEqual(["1", "2"]);
  expect(replayBuffer.sizeBytes).toBeLessThan(1000);
});

test("after too many changes, every key counts as changed", () => {
  const { replayBuffer } = openReplayBuffer();
  replayBuffer.addChange("x".repeat(15 << 20));
  expect(replayBuffer.mayHaveChanged("a")).toBe(false);
  replayBuffer.addChange("y".repeat(1 << 20));
  expect(replayBuffer.mayHaveChanged("a")).toBe(true);
});
