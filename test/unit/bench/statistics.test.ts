// Tests how `bun bench peers` orders, validates and summarizes its runs.
import { expect, test } from "bun:test";
import { parseReport } from "../../../bench/peers/redis-benchmark.ts";
import { checkWork, type Sample } from "../../../bench/peers/rounds.ts";
import { compareWithBest, rotate } from "../../../bench/peers/statistics.ts";
import { present, type Result } from "../../../bench/peers/tables.ts";

const SERIES = new Map([
  ["slotmesh", [2, 2, 4]],
  ["steady", [4, 6, 4]],
  ["erratic", [1, 8, 8]],
  ["floor", [1, 1, 1]],
]);

function sampleOf(cost: number): Sample {
  return { processorUs: cost, rate: 1 / cost, p50Ms: cost, p99Ms: cost, p999Ms: cost };
}

function resultOf(name: string, costs: Record<string, number>): Result {
  const samples = new Map(Object.entries(costs).map(([server, cost]) => [server, [sampleOf(cost)]]));
  return { name, section: "no pipeline", samples };
}

test("each server takes each position in turn", () => {
  expect([0, 1, 2, 3].map((round) => rotate(["a", "b", "c"], round).join(""))).toEqual([
    "abc",
    "bca",
    "cab",
    "abc",
  ]);
});

test("the best peer has the best median, and the floor is not a peer", () => {
  expect(compareWithBest(SERIES, "lower")).toEqual({ bestPeer: "steady", ratio: 2, lowest: 1, highest: 3 });
  expect(compareWithBest(SERIES, "higher")).toEqual({
    bestPeer: "erratic",
    ratio: 0.25,
    lowest: 0.25,
    highest: 2,
  });
});

test("the median and the worst ratio cover only the loads of their section", () => {
  const { figures } = present([
    ...[8, 1, 4].map((peer) => resultOf(`load ${peer}`, { slotmesh: 2, peer })),
    { ...resultOf("other", { slotmesh: 100, peer: 1 }), section: "other loads" },
  ]);
  for (const metric of ["CPU", "throughput", "p99", "p99.9"]) {
    expect(figures[`median of 3, no pipeline: ${metric} ratio`]).toBe(2);
    expect(figures[`worst of 3, no pipeline: ${metric} ratio`]).toBe(0.5);
  }
});

test("without a peer, only absolute figures are reported", () => {
  expect(present([resultOf("GET", { slotmesh: 2, floor: 1 })]).figures).toEqual({
    "GET: CPU, us": 2,
    "GET: throughput, requests/s": 0.5,
    "GET: p99, ms": 2,
    "GET: p99.9, ms": 2,
  });
});

test("a run with an error reply or too little work is rejected", () => {
  const before = { errors: 3, hits: 10 };
  expect(checkWork(before, { errors: 3, hits: 100 }, { hits: 1 }, 100)).toBe(true);
  expect(() => checkWork(before, { errors: 3, hits: 99 }, { hits: 1 }, 100)).toThrow("hits grew by 89");
  expect(() => checkWork(before, { errors: 4, hits: 110 }, { hits: 1 }, 100)).toThrow("errors grew by 1");
});

test("p99.9 is the lowest latency in redis-benchmark's report that covers 99.9% of the requests", () => {
  const report = `
99.805% <= 0.903 milliseconds (cumulative count 9981)
99.902% <= 1.207 milliseconds (cumulative count 9991)
100.000% <= 3.007 milliseconds (cumulative count 10000)
Summary:
  throughput summary: 125000.00 requests per second
  latency summary (msec):
          avg       min       p50       p95       p99       max
        0.220     0.064     0.207     0.311     0.503     3.007
`;
  expect(parseReport(report, 10_000)).toEqual({ rate: 125_000, p50Ms: 0.207, p99Ms: 0.503, p999Ms: 1.207 });
  expect(() => parseReport("Error from server: ERR", 1)).toThrow("Error from server");
});
