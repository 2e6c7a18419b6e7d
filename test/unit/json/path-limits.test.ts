// The limits of JSON paths, each from both sides, and what they mean for a replayed write.
import "../../support/debug-engine.ts";
import { expect, test } from "bun:test";
import { EXPIRED_ALIVE } from "../../../assembly/abi.ts";
import { InProcess } from "../../support/engine/inprocess.ts";
import { repeated } from "../../support/json/command-cases.ts";
import { longTest } from "../../support/repetitions.ts";
import { type Argument, plain } from "../../support/resp.ts";

const engine = new InProcess();
const TOO_MUCH_WORK = /^-ERR JSON path evaluation exceeds the limit of \d+ steps$/;

const call = (...args: Argument[]) => plain(engine.run(...args).reply.value);
const replay = (...args: Argument[]) => engine.memory.withExpired(EXPIRED_ALIVE, () => call(...args));
const store = (text: string) => engine.must("JSON.SET", "k", "$", text);
const nested = (depth: number) => `${"[".repeat(depth)}1${"]".repeat(depth)}`;

/** Returns a path that compares two equal strings `count` times, which is many steps in little time. */
const comparing = (count: number) => `$.a${repeated("0", count)}[?(@ != $.b)]`;

function storeEqualStrings(): void {
  const text = "x".repeat(160_000);
  store(`{"a":[["${text}"]],"b":"${text}"}`);
}

test("a path has at most 65536 bytes", () => {
  store("{}");
  expect(call("JSON.GET", "k", "$.".padEnd(65_536, "a"))).toBe("[]");
  const tooLong = "$.".padEnd(65_537, "a");
  expect(call("JSON.GET", "k", tooLong)).toBe("-ERR JSON path exceeds the limit of 65536 bytes");
  expect(call("JSON.GET", "k", "$", tooLong)).toBe("-ERR JSON path exceeds the limit of 65536 bytes");
  expect(replay("JSON.SET", "k", tooLong, "1")).toBe("OK");
});

test("the paths with the most instructions for their length compile", () => {
  store("[1]");
  expect(call("JSON.GET", "k", `$[?${"1<2&&".repeat(13_000)}1]`)).toBe("[1]");
  expect(call("JSON.GET", "k", "[?1<2]")).toBe("1");
  expect(call("JSON.GET", "k", `$${".*".repeat(32_000)}`)).toBe("[]");
});

test("at most 64 filters and parentheses are nested", () => {
  store(nested(70));
  const tooDeep = "-ERR JSON path exceeds the limit of 64 nested filters and parentheses";
  const parentheses = (count: number) => `$[?${"(".repeat(count)}@${")".repeat(count)}]`;
  const filters = (count: number) => `$${"[?@".repeat(count)}${"]".repeat(count)}`;
  expect([parentheses(63), filters(64)].map((path) => call("JSON.TYPE", "k", path))).toEqual([
    ["array"],
    ["array"],
  ]);
  for (const path of [parentheses(64), filters(65), parentheses(30_000)])
    expect(call("JSON.GET", "k", path)).toBe(tooDeep);
});

test("an evaluation descends at most 512 levels", () => {
  store(nested(127));
  const descending = (last: number) => `$${`${"[0]".repeat(125)}[?$`.repeat(4)}${"[0]".repeat(last)}]]]]`;
  expect(call("JSON.GET", "k", descending(12))).toBe("[[1]]");
  expect(call("JSON.GET", "k", descending(13))).toBe(
    "-ERR JSON path evaluation exceeds the limit of 512 levels",
  );
});

test("a path has a million matches, plus one for two bytes of the document", () => {
  // The text counts as 7 bytes.
  store("[[0]]");
  const square = (side: number) => `$${repeated("0", 1000)}${repeated("0", side)}`;
  expect(call("JSON.GET", "k", square(1000))).toHaveLength(2_000_001);
  expect(call("JSON.GET", "k", square(1001))).toBe("-ERR JSON path exceeds the limit of 1000003 matches");
  expect(call("JSON.DEL", "k", square(1001))).toBe("-ERR JSON path exceeds the limit of 1000003 matches");
  expect(call("JSON.GET", "k", square(1001).slice(1))).toBe("0");
});

test("the steps are limited, and grow with the document", () => {
  storeEqualStrings();
  // A comparison takes 10000 steps. The document adds 640000 to the 20 million of any command.
  expect(call("JSON.GET", "k", comparing(2060))).toBe("[]");
  expect(call("JSON.GET", "k", comparing(2070))).toMatch(TOO_MUCH_WORK);
});

test("a large document adds no steps for `$` operands, so a quadratic filter ends early", () => {
  storeEqualStrings();
  const tooMuch = "-ERR JSON path evaluation exceeds the limit of 20000000 steps";
  expect(call("JSON.GET", "k", `$[?(${comparing(990)})]`)).toBe("[]");
  expect(call("JSON.GET", "k", `$[?(${comparing(1010)} || @.none)]`)).toBe(tooMuch);
});

test("the paths and keys of one command share its steps", () => {
  storeEqualStrings();
  expect(call("JSON.MGET", "k", "k", comparing(1000))).toEqual(["[]", "[]"]);
  expect(call("JSON.MGET", "k", "k", "k", comparing(1000))).toMatch(TOO_MUCH_WORK);
  expect(call("JSON.GET", "k", comparing(1100), comparing(1101))).toMatch(TOO_MUCH_WORK);
});

test("a write that takes too many steps changes nothing, unless it is replayed", () => {
  storeEqualStrings();
  const path = `$.a[?(${comparing(2200)} || true)]`;
  expect(call("JSON.DEL", "k", path)).toMatch(TOO_MUCH_WORK);
  expect(replay("JSON.DEL", "k", path)).toBe(1);
});

test("repeated descents are refused", () => {
  store(nested(127));
  expect(call("JSON.GET", "k", "$..*..*..*..*..*")).toMatch(
    /^-ERR JSON path exceeds the limit of \d+ matches$/,
  );
  expect(call("JSON.GET", "k", "$..*..*..*..*..*.none")).toMatch(TOO_MUCH_WORK);
});

longTest("filters that start again at the root are refused", () => {
  store(repeated("0", 1000));
  expect(call("JSON.GET", "k", "$[?($[?($[?($[?(@==1)])])])]")).toMatch(TOO_MUCH_WORK);
  expect(call("JSON.GET", "k", "$[?($[*]<$[*])]")).toMatch(TOO_MUCH_WORK);
  store(`[${repeated("0", 5000)}]`);
  expect(call("JSON.GET", "k", "$[?(@[*]<@[*])]")).toEndWith("limit of 20000000 steps");
});
