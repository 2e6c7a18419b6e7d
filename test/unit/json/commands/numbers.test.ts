// JSON.NUMINCRBY, NUMMULTBY and NUMPOWBY.
import "../../../support/debug-engine.ts";
import { describe } from "bun:test";
import { type CommandCase, JsonEngine, testCases } from "../../../support/json/command-cases.ts";

const resp2 = new JsonEngine();
const resp3 = new JsonEngine({ protocol: 3 });

const MAX = 2n ** 63n - 1n;
const MIN = -(2n ** 63n);
const MAX_UNSIGNED = 2n ** 64n - 1n;
const OVERFLOW = "-ERR numeric overflow";
const NOT_FINITE = "-ERR result is not a number";

type Operand = string | number | bigint;
type Calculation = readonly [left: Operand, name: string, right: Operand, result: Operand];

/** Returns the case for a number at `path` in the document that `around` makes. */
function caseOf(
  [left, name, right, result]: Calculation,
  path: string,
  around: (n: Operand) => string,
): CommandCase {
  const request = `NUM${name}BY k ${path} ${right}`;
  const isError = String(result).startsWith("-ERR");
  return isError
    ? [around(left), request, String(result)]
    : [around(left), request, String(result), around(result)];
}

describe("a number on its own", () => {
  const calculations: readonly Calculation[] = [
    [268_435_455, "INCR", 1, 268_435_456],
    [5, "INCR", -8, -3],
    [-5, "INCR", 5, 0],
    [MAX - 1n, "INCR", 1, MAX],
    [MAX, "INCR", 1, OVERFLOW],
    [MIN + 1n, "INCR", -1, MIN],
    [MIN, "INCR", -1, OVERFLOW],
    [MIN, "INCR", MIN, OVERFLOW],
    [MIN, "INCR", MAX, -1],
    [6, "INCR", "2.0", "8.0"],
    ["0.7", "INCR", "0.1", "0.7999999999999999"],
    [MAX_UNSIGNED, "INCR", 0, "1.8446744073709552e19"],
    [-6, "MULT", 0, 0],
    ["-6.0", "MULT", 0, "-0.0"],
    [2 ** 32, "MULT", -(2 ** 31), MIN],
    [2 ** 32, "MULT", 2 ** 31, OVERFLOW],
    [2 ** 32, "MULT", 2 ** 32, OVERFLOW],
    ["1e200", "MULT", "1e200", NOT_FINITE],
    [-2, "POW", 63, MIN],
    [2, "POW", 63, OVERFLOW],
    [7, "POW", 22, 7n ** 22n],
    [7, "POW", 4_000_000_000, OVERFLOW],
    [-1, "POW", 2 ** 32 - 1, -1],
    [-1, "POW", 2 ** 32, OVERFLOW],
    [-9, "POW", 0, 1],
    [4, "POW", -1, OVERFLOW],
    [4, "POW", "-1.0", "0.25"],
    [81, "POW", "0.25", "3.0"],
    [-4, "POW", "0.5", NOT_FINITE],
    [1, "INCR", "one", "-ERR expected value at line 1 column 1"],
  ];
  testCases(
    resp2,
    calculations.map((calculation) => caseOf(calculation, ".", String)),
  );
});

describe("a number among numbers of its kind", () => {
  const calculations: readonly Calculation[] = [
    [MAX, "INCR", 1, MAX + 1n],
    [MAX_UNSIGNED, "INCR", -1, MAX_UNSIGNED - 1n],
    [MAX_UNSIGNED, "INCR", 1, OVERFLOW],
    [MIN, "INCR", -1, OVERFLOW],
    [1, "MULT", MAX_UNSIGNED, MAX_UNSIGNED],
    ["1e200", "MULT", "1e200", OVERFLOW],
  ];
  testCases(
    resp2,
    calculations.map((calculation) => caseOf(calculation, "[0]", (n) => `[${n}]`)),
  );
});

describe("matches", () => {
  testCases(resp2, [
    ['[1,"a",0.5]', "NUMINCRBY k $.* 2", "[3,null,2.5]", '[3,"a",2.5]'],
    ['[1,2,"a"]', "NUMINCRBY k * 2", "4", '[3,4,"a"]'],
    ["[1e30]", "NUMMULTBY k $[0,0] 2", "[2e30,4e30]", "[4e30]"],
    [`[1,${MAX},null]`, "NUMINCRBY k $.* 1", OVERFLOW],
    ["[1]", "NUMINCRBY k $[0] true", "-bad input number"],
    ["[1]", "NUMINCRBY k $ one", "[null]"],
    ["[1]", "NUMINCRBY k . 1", "-ERR Path does not exist or does not contains a number"],
    [null, "NUMPOWBY k $ 1", "-ERR could not perform this operation on a key that doesn't exist"],
  ]);
  testCases(resp3, [
    ['[1,"a",0.1]', "NUMMULTBY k * 2", [2, null, "0.2"], '[2,"a",0.2]'],
    ["[1]", "NUMINCRBY k none 1", []],
  ]);
});
