// JSON commands without memory. Each request runs once for each of its allocations, with that allocation and all
// later ones failing. It must give the full result, or fail without changing or leaking anything.
import "../../../support/debug-engine.ts";
import { expect, test } from "bun:test";
import { JsonEngine, objectOf, repeated, wordsOf } from "../../../support/json/command-cases.ts";
import type { Plain } from "../../../support/resp.ts";

const engine = new JsonEngine();
const LONG = `"${"long".repeat(700)}"`;
// The lists exceed the static buffers for matches and for the journal, and the object has an index.
const DOCUMENT = `{"rows":${repeated('{"n":1,"b":true,"s":"x","a":[1,2,3]}', 300)},"wide":${objectOf(80, "[1]")}}`;
const OTHER_KEYS = ["{k}old", "{k}new", "far"];

function reset(): void {
  engine.must("DEL", ...OTHER_KEYS);
  engine.store(DOCUMENT);
  engine.must("JSON.SET", "{k}old", "$", "{}");
}

const stateOf = (): Plain => [engine.stored(), engine.call("JSON.MGET", ...OTHER_KEYS, ".")];

function usedAfterReset(): number {
  reset();
  return engine.memory.usedBytes;
}

function callWithAllocations(count: number, request: string): Plain {
  engine.checks.failAllocationsAfter(count);
  try {
    return engine.call(...wordsOf(request));
  } finally {
    engine.checks.failAllocationsAfter(-1);
  }
}

test.each([
  `SET {k}new $ [${LONG}]`,
  `SET k $ ${objectOf(70, "1")}`,
  `SET k $.rows[*].s "${"wider".repeat(20)}"`,
  `SET k $.wide.extra ${LONG}`,
  `MSET k $.rows[*].n [1,2] {k}new $ 1 {k}old $ {"a":1} {k}old $.b ${LONG} {k}new $ [2] k $ 3`,
  `MSET ${"{k}old $.a [1] ".repeat(40)}{k}new $ 1`,
  'MERGE k $.rows[*] {"n":null,"a":{"b":{"c":"text"}},"new":[1]}',
  `MERGE k $.wide ${objectOf(200, '{"a":null,"b":1}')}`,
  `MERGE k $.wide ${objectOf(80, "null")}`,
  "DEL k $..[0]",
  "DEL k $.*.*",
  "CLEAR k $.rows[*].*",
  "TOGGLE k $..b",
  "NUMINCRBY k $..* 1e-9",
  'STRAPPEND k $..s "suffix"',
  `STRAPPEND k $.rows[0,0,0,0,0,0,0,0,0,0,0,0].s ${LONG}`,
  'ARRAPPEND k $..* 1 "two"',
  "ARRINSERT k $..* 0 {}",
  "ARRPOP k $..* 0",
  "ARRTRIM k $..* 1 250",
  "GET k $..* $..*..* wide",
  "MGET k k k k k k k $..*",
  "RESP k $..*",
])("request %#", (request) => {
  reset();
  const before = stateOf();
  const reply = engine.call(...wordsOf(request));
  const after = stateOf();
  const usedBytes = usedAfterReset();
  for (let count = 0; ; count++) {
    const result = callWithAllocations(count, request);
    const hasFailed = typeof result === "string" && result.startsWith("-OOM");
    if (!hasFailed) expect([result, count > 0]).toEqual([reply, true]);
    expect(stateOf()).toEqual(hasFailed ? before : after);
    expect(usedAfterReset()).toBe(usedBytes);
    if (!hasFailed) break;
  }
});

test.each([
  ["DEL k $.wide.m3", 1],
  ["DEL k $.rows[0]", 1],
  ["DEL k", 1],
  ["CLEAR k $.rows", 1],
  ["TOGGLE k $.rows[0].b", [0]],
  ["ARRPOP k $.wide.m0", ["1"]],
  ["ARRTRIM k $.rows 0 9", [10]],
])("%s needs no memory", (request, reply) => {
  reset();
  expect(callWithAllocations(0, request)).toEqual(reply);
});
