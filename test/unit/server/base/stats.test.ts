// Tests a node's statistics: latency histograms, command and error counters, and the slow log.
import { describe, expect, test } from "bun:test";
import { Histogram } from "../../../../src/server/base/histogram.ts";
import { humanBytes } from "../../../../src/resp/info-fields.ts";

import { Stats } from "../../../../src/server/base/stats.ts";

describe("histogram", () => {
  test("records durations with two significant digits", () => {
    for (const ns of [1, 127, 128, 255, 256, 257, 1000, 3007, 65_535, 65_536, 208_895, 999_999_999]) {
      const histogram = new Histogram();
      histogram.record(ns);
      const shown = histogram.percentile(50);
      expect(shown).toBeGreaterThanOrEqual(ns);
      expect(shown).toBeLessThan(ns * 1.01 + 1);
    }
  });

  test("uses the same buckets as redis-server", () => {
    const histogram = new Histogram();
    for (const us of [3, 208]) histogram.record(us * 1000);
    expect([histogram.percentile(50), histogram.percentile(99)]).toEqual([3007, 208_895]);
    expect(histogram.cumulative()).toEqual([
      [4, 1],
      [264, 2],
    ]);
  });

  test("weights percentiles by count and caps durations at one second", () => {
    const histogram = new Histogram();
    histogram.record(100, 98);
    histogram.record(200);
    histogram.record(5e9);
    expect(histogram.percentile(0)).toBe(100);
    expect(histogram.percentile(98)).toBe(100);
    expect(histogram.percentile(99)).toBe(200);
    expect(histogram.percentile(100)).toBeGreaterThanOrEqual(1e9);
    expect(new Histogram().percentile(50)).toBe(0);
  });
});

describe("stats", () => {
  test("calls, failures and rejections are counted separately, and errors by code", () => {
    const stats = new Stats(3);
    stats.recordCall(1, 30, 3);
    stats.recordCall(1, 10);
    stats.recordRejection(2, "NOAUTH Authentication required.");
    stats.recordFailure(1, "WRONGTYPE Operation against a key");
    stats.recordErrorReply("ERR unknown");
    expect([...stats.calls]).toEqual([0, 4, 0]);
    expect([...stats.us]).toEqual([0, 40, 0]);
    expect([...stats.rejected]).toEqual([0, 0, 1]);
    expect([...stats.failed]).toEqual([0, 1, 0]);
    expect([...stats.errors]).toEqual([
      ["NOAUTH", 1],
      ["WRONGTYPE", 1],
      ["ERR", 1],
    ]);
    expect([stats.totals.commands, stats.totals.errorReplies]).toEqual([4, 3]);
    expect(stats.latency[1]?.count).toBe(4);
    expect(stats.latency[2]).toBeUndefined();
  });

  test("rates are averages over the latest samples", () => {
    const stats = new Stats(1);
    stats.sample(1000);
    for (let i = 1; i <= 16; i++) {
      stats.totals.commands += 10;
      stats.sample(1000 + i * 100);
    }
    expect(stats.rate("commands")).toBe(100);
    for (let i = 17; i <= 24; i++) stats.sample(1000 + i * 100);
    expect(stats.rate("commands")).toBe(50);
  });

  test("error codes beyond the first 128 are counted only in the total", () => {
    const stats = new Stats(1);
    for (let i = 0; i < 1000; i++) stats.recordErrorReply(`E${i} text`);
    expect(stats.errors.size).toBe(128);
    expect(stats.totals.errorReplies).toBe(1000);
  });

  test("a reset clears the counters and sets the peak memory to the current usage", () => {
    const stats = new Stats(1);
    stats.recordCall(0, 5);
    stats.recordErrorReply("ERR x");
    stats.observeMemory(1000, 1);
    stats.reset(500);
    expect([stats.calls[0], stats.us[0], stats.errors.size, stats.totals.commands]).toEqual([0, 0, 0, 0]);
    expect(stats.latency[0]).toBeUndefined();
    expect(stats.peakMemoryBytes).toBe(500);
  });
});

test("humanBytes formats sizes with units", () => {
  expect([0, 1023, 1024, 965_704, 25_276_502_016].map(humanBytes)).toEqual([
    "0B",
    "1023B",
    "1.00K",
    "943.07K",
    "23.54G",
  ]);
});
