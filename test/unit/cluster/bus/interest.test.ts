// Tests the summary of Pub/Sub subscriptions (the interest) that a node sends to its peers. A summary covers
// a channel if the node may have a subscriber for that channel. The summary must have no false negatives and
// few false positives.
import { describe, expect, test } from "bun:test";
import { bytesOf } from "../../../../src/base/byte-text.ts";
import { Glob } from "../../../../src/base/glob.ts";
import {
  covers,
  type Interest,
  buildInterest,
  channelKey,
  patternKey,
  withSubscription,
} from "../../../../src/cluster/bus/interest.ts";

const channel = (name: string, isSharded = false): number => channelKey(bytesOf(name), isSharded);
const inAll = (count: number): Interest =>
  buildInterest(
    count,
    Array.from({ length: count }, (_, n) => channel(`c:${n}`)),
  )!;

describe("channels", () => {
  test.each([0, 1, 32, 33, 1000, 16_384])(
    "a summary of %d channels covers all of them and few others",
    (count) => {
      const interest = inAll(count);
      let coveredCount = 0;
      for (let n = 0; n < count; n++) coveredCount += covers(interest, channel(`c:${n}`)) ? 1 : 0;
      expect(coveredCount).toBe(count);
      let otherCount = 0;
      for (let n = 0; n < 10_000; n++) otherCount += covers(interest, channel(`d:${n}`)) ? 1 : 0;
      expect(otherCount).toBeLessThan(400);
    },
  );

  test("more than 16 384 channels produce no summary", () => {
    expect(buildInterest(16_385, [])).toBeUndefined();
  });

  test("a shard channel is distinct from a plain channel of the same name", () => {
    expect(covers(buildInterest(1, [channel("a", true)])!, channel("a"))).toBe(false);
  });

  test("adding a channel leaves the previous summary unchanged", () => {
    const before = inAll(3);
    const after = withSubscription(before, channel("news"));
    expect(covers(after, channel("news"))).toBe(true);
    expect(covers(before, channel("news"))).toBe(false);
  });
});

describe("patterns", () => {
  test.each(["news.*", "n?ws", "n[ae]ws", String.raw`ne\ws`, "*", "news", "x".repeat(100)])(
    "'%s' covers every channel that matches it",
    (pattern) => {
      const interest = buildInterest(0, [patternKey(bytesOf(pattern))])!;
      const glob = new Glob(bytesOf(pattern));
      const names = ["news", "news.today", "naws", "other", "", "x".repeat(100)];
      const fitting = names.filter((name) => glob.matches(bytesOf(name)));
      expect(fitting.length).toBeGreaterThan(0);
      for (const name of fitting) expect(covers(interest, bytesOf(name))).toBe(true);
    },
  );

  test("a channel that lacks the pattern's prefix is not covered", () => {
    expect(covers(buildInterest(0, [patternKey(bytesOf("news.*"))])!, bytesOf("new"))).toBe(false);
  });

  test("more than 64 patterns cover every channel", () => {
    const marks = Array.from({ length: 65 }, (_, n) => patternKey(bytesOf(`p${n}.*`)));
    expect(covers(buildInterest(0, marks.slice(1))!, bytesOf("other"))).toBe(false);
    expect(buildInterest(0, marks)!.prefixes).toEqual([new Uint8Array(0)]);
    expect(covers(buildInterest(0, marks)!, bytesOf("other"))).toBe(true);
  });
});
