// The replies, limits, case folding and RDB form of suggestion dictionaries.
import "../../support/debug-engine.ts";
import { beforeEach, expect, test } from "bun:test";
import { EXPIRED_ALIVE, STATE_KEEP_EXPIRED } from "../../../assembly/abi.ts";
import { BloomEngine } from "../../support/bloom/engine.ts";
import { checkFullMemory, checkMutations } from "../../support/bloom/sketch-checks.ts";
import { seeded } from "../../support/random.ts";
import { doubleField, integerField, moduleForm, textField } from "../../support/rdb/module-forms.ts";
import { payload } from "../../support/rdb/rdbforms.ts";
import type { Plain } from "../../support/resp.ts";

const engine = new BloomEngine();
const send = (line: string): Plain => engine.reply(...line.split(" "));
/** The RDB version and the checksum. */
const FOOTER_BYTES = 10;

/** Returns the RDB form of the dictionary `k`. */
function form(version: number, count = 2): number[] {
  const entry = (text: string, weight: number, data: string): number[][] =>
    [textField(`${text}\0`), doubleField(weight), textField(`${data}\0`), integerField(0)].slice(
      0,
      2 + version,
    );
  return moduleForm("trietype0", version, [
    integerField(count),
    ...entry("hell", 1, ""),
    ...entry("Hello", 1, "hi"),
  ]);
}

beforeEach(() => {
  engine.must("FLUSHALL");
  engine.must("FT.SUGADD", "k", "Hello", 1, "PAYLOAD", "hi");
  engine.must("FT.SUGADD", "k", "hell", 1);
});

test("the scores are those of the example on redis.io", () => {
  expect(send("FT.SUGGET k hell FUZZY MAX 3 WITHSCORES")).toEqual([
    "hell",
    "2147483648",
    "Hello",
    "0.7071067690849304",
  ]);
});

test("TRIM drops the scores below a tenth of the best one", () => {
  engine.must("FT.SUGADD", "k", "help", 9.5);
  expect(send("FT.SUGGET k he TRIM OPTIMIZE")).toEqual(["help", "hell"]);
});

test("a missing key is an empty dictionary, and the last deletion deletes the key", () => {
  expect(["hello", "Hello", "hell", "hell"].map((text) => send(`FT.SUGDEL k ${text}`))).toEqual([0, 1, 1, 0]);
  expect(["EXISTS k", "FT.SUGLEN k", "FT.SUGGET k h"].map(send)).toEqual([0, 0, []]);
});

const ODD_TEXTS = ["", "a".repeat(256), "日".repeat(171), "hell\0o", "A".repeat(255), "É".repeat(255)];

test("a client's text that would be ignored or cut is refused", () => {
  const refused = "-ERR a suggestion has at most 255 letters and 512 bytes, and no NUL byte";
  expect(ODD_TEXTS.map((text) => engine.reply("FT.SUGADD", "k", text, 1))).toEqual([
    2,
    refused,
    refused,
    refused,
    3,
    4,
  ]);
  expect([engine.reply("FT.SUGADD", "new", ODD_TEXTS[1]!, 1), send("EXISTS new")]).toEqual([refused, 0]);
});

test("in a replayed command, an empty or too long text is ignored, and a NUL ends a text", () => {
  const mode = engine.memory.getU32(STATE_KEEP_EXPIRED);
  engine.memory.setU32(STATE_KEEP_EXPIRED, EXPIRED_ALIVE);
  const replies = ODD_TEXTS.map((text) => engine.reply("FT.SUGADD", "k", text, 1));
  engine.memory.setU32(STATE_KEEP_EXPIRED, mode);
  expect(replies).toEqual([2, 2, 2, 2, 3, 4]);
  expect(["FT.SUGADD new  1", "EXISTS new", "FT.SUGDEL new a", "EXISTS new"].map(send)).toEqual([0, 1, 0, 0]);
});

test("the sum of both infinities is 0", () => {
  for (const weight of ["inf", "-1e300"]) engine.must("FT.SUGADD", "new", "ab", weight, "INCR");
  expect(send("FT.SUGGET new a WITHSCORES")).toEqual(["ab", "0"]);
});

test.each([
  ["ПРИВЕТ", "при", true],
  ["Straße", "STRAS", true],
  ["ẞa", "s", true],
  ["ΟΔΟΣ", "οδος", true],
  ["İzmir", "iz", true],
  ["Ⓐb", "ⓐ", true],
  ["𐐀b", "𐐨", true],
  ["ısı", "I", false],
  ["école", "ec", false],
])("%s is found by %s: %p", (text, prefix, isFound) => {
  engine.must("FT.SUGADD", "new", text, 1);
  expect(engine.reply("FT.SUGGET", "new", prefix)).toEqual(isFound ? [text] : []);
});

test("each byte of invalid UTF-8 is a letter of its own", () => {
  const latin1 = (text: string): Buffer => Buffer.from(text, "latin1");
  for (const text of ["\xc3ab", "\xc3\xa9ab", "\xffab", "\xff".repeat(255)])
    engine.must("FT.SUGADD", "new", latin1(text), 1);
  expect(engine.reply("FT.SUGADD", "new", latin1("\xff".repeat(512)), 1)).toStartWith(
    "-ERR a suggestion has",
  );
  expect(engine.reply("FT.SUGGET", "new", latin1("\xc3"))).toHaveLength(1);
  expect(engine.reply("FT.SUGGET", "new", latin1("\xff".repeat(100)), "FUZZY")).toHaveLength(1);
  expect(send("FT.SUGGET new xab FUZZY")).toHaveLength(3);
});

test.each([
  ["FT.SUGADD k a one", "-ERR invalid score"],
  ["FT.SUGADD k a nan", "-ERR invalid score"],
  ["FT.SUGADD k a 1 PAYLOAD", "-Invalid payload: Expected an argument, but none provided"],
  ["FT.SUGADD k a 1 other", "-Unknown argument `other`"],
  ["FT.SUGADD k a 1 INCR INCR INCR INCR", "-ERR wrong number of arguments for 'ft.sugadd' command"],
  ["FT.SUGGET k a FU\r\nZZ", "-Unrecognized argument: FU  ZZ"],
  ["FT.SUGGET k a MAX", "-MAX: Expected an argument, but none provided"],
  ["FT.SUGGET k a MAX x", "-MAX: Could not convert argument to expected type"],
  ["FT.SUGGET k a MAX 0", "-MAX: Value is outside acceptable bounds"],
  ["FT.SUGGET k a MAX 4294967296", "-MAX: Value is outside acceptable bounds"],
  [`FT.SUGGET k ${"a".repeat(101)}`, "-Invalid query"],
  [`FT.SUGGET k ${"a".repeat(201)}`, "-Invalid query length"],
])("%j is refused", (line, error) => expect(send(line)).toBe(error));

test.each(["FT.SUGADD s a 1", "FT.SUGGET s a", "FT.SUGDEL s a", "FT.SUGLEN s"])(
  "%s refuses a string",
  (line) => {
    engine.must("SET", "s", "v");
    expect(send(line)).toStartWith("-WRONGTYPE");
  },
);

test("DUMP writes version 1", () => {
  const { value } = engine.must("DUMP", "k").reply;
  expect(value.kind === "bulk" && [...value.bytes.subarray(0, -FOOTER_BYTES)]).toEqual(form(1));
});

test.each([0, 1, 2])("RESTORE loads version %d, if the count is right", (version) => {
  for (const count of [1, 3])
    expect(engine.reply("RESTORE", "new", 0, payload(form(version, count)))).toStartWith("-ERR");
  engine.must("RESTORE", "new", 0, payload(form(version)));
  expect(send("FT.SUGGET new h WITHPAYLOADS")).toEqual(["hell", null, "Hello", version === 0 ? null : "hi"]);
});

test("a damaged payload is refused or usable, and leaks nothing", () =>
  seeded((random) => {
    const inputs = [0, 1, 2].map((version) => Buffer.from(form(version)));
    checkMutations(random.below(2 ** 30), inputs, (loader, input) => {
      if (loader.reply("RESTORE", "k", 0, payload([...input])) !== "OK") return false;
      void loader.reply("FT.SUGGET", "k", "he", "FUZZY", "WITHPAYLOADS");
      return true;
    });
  }));

test("an addition that runs out of memory changes nothing", () =>
  seeded((random) =>
    checkFullMemory(random, ["FT.SUGADD", "k", "a", 1], (step) => [
      "FT.SUGADD",
      random.pick(["k", "k", `new${step}`]),
      "A".repeat(1 + random.below(255)),
      step,
      "PAYLOAD",
      "p".repeat(random.below(3000)),
    ]),
  ));
