// Tests the values and the errors of the expressions in APPLY and FILTER.
import { heapStats } from "bun:jsc";
import { describe, expect, test } from "bun:test";
import { ReplyError } from "../../../../src/resp/errors.ts";
import { FUNCTIONS } from "../../../../src/search/aggregate/expressions/functions.ts";
import { MAX_COMPUTED_BYTES, MAX_EXPRESSION_DEPTH } from "../../../../src/search/aggregate/limits.ts";
import { isArray, textOf, type Value } from "../../../../src/search/aggregate/values.ts";
import { compute } from "../../../support/search/aggregations.ts";

/** `time` is Thursday, 2024-02-29 13:05:09 UTC. */
const ROW = { n: 6, digits: "12", word: "Fig", nothing: null, list: ["a", 1], time: 1_709_211_909, "a-b": 1 };

function show(value: Value | ReplyError): string {
  if (value instanceof ReplyError) return `error: ${value.message}`;
  if (isArray(value)) return `[${value.map(show).join(" ")}]`;
  return value === null ? "null" : typeof value === "string" ? `'${value}'` : textOf(value);
}

/** Each line is `expression → value`. An error needs only the start of its text. */
const TABLES = {
  literals: `
    3.14 → 3.14
    -1.5e3 → -1500
    +inf → inf
    -inf → -inf
    NULL → null
    "it's" → 'it's'
    'a\\'b\\\\c\\d' → 'a'b\\c\\d'
    @a\\-b → 1
    @list → ['a' 1]
    @absent → error: Could not find the value for a parameter name`,
  precedence: `
    1 + 2 * 3 → 7
    (1 + 2) * 3 → 9
    8 - 4 - 2 → 2
    8-4 → 4
    8 - -4 → 12
    8 / 4 / 2 → 1
    2 * 7 % 4 → 2
    1 + 7 % 4 → 4
    2 * 3 ^ 2 → 18
    2 ^ 3 ^ 2 → 512
    2 ^ -1 → 0.5
    1 + 1 == 2 → 1
    !1 == 2 → 1
    !0 && 0 → 0
    1 || 0 && 0 → 1
    0 && 0 || 1 → 1
    1 < 2 && 3 > 2 → 1`,
  arithmetic: `
    @n * @digits → 72
    "" + 1 → 1
    1 / 3 → 0.333333333333
    1 / 0 → inf
    -1 / 0 → -inf
    0 / 0 → nan
    0 * -1 → 0
    inf - inf → nan
    -7 % 4 → -3
    7.5 % 2 → 1.5
    1 % 0 → nan
    0 ^ 0 → 1
    0 ^ -1 → inf
    1 ^ inf → 1
    -1 ^ inf → 1
    -1 ^ 3.14 → nan
    2 ^ 62 → 4611686018427387904
    2 ^ 63 → 9.22337203685e+18
    @word + 1 → error: Could not convert value to a number
    @nothing * 1 → error: Could not convert value to a number
    1 - @list → error: Could not convert value to a number`,
  comparisons: `
    2 <= 2 → 1
    2 < 2 → 0
    2 >= 2 → 1
    2 > 2 → 0
    @digits > 9 → 1
    @digits > "9" → 0
    "" < "a" → 1
    "B" < "a" → 1
    0 == "" → 1
    inf == inf → 1
    0 / 0 == 0 / 0 → 0
    0 / 0 != 0 / 0 → 1
    1 == @word → 0
    1 != @word → 1
    1 < @word → error: Error converting string 'Fig' to number
    @nothing == NULL → 1
    @nothing == 0 → 0
    NULL < -inf → 1
    split("a,b") == split("a, b") → 1`,
  logic: `
    "a" && inf → 1
    "" || 0 || NULL → 0
    !"" → 1
    !!@word → 1
    1 || @absent → 1
    0 && @absent → 0
    0 || @absent → error: Could not find
    exists(@n) → 1
    exists("") → 1
    exists(@absent) → 0
    exists(@nothing) → 0
    exists(@absent + 1) → error: Could not find
    case(@n > 5, "large", @absent) → 'large'
    case(exists(@absent), @absent, 0) → 0`,
  "numeric functions": `
    abs(-3.14) → 3.14
    ABS("") → 0
    abs("a") → nan
    ceil(3.14) → 4
    ceil(-0.5) → 0
    floor(-0.5) → -1
    exp(-1) → 0.367879441171
    log(exp(2)) → 2
    log(0) → -inf
    log2(8) → 3
    log2(-1) → nan
    sqrt(3.14) → 1.77200451467
    to_number(@digits) → 12
    to_number(@word) → error: to_number: cannot convert string 'Fig'
    to_str(1 / 4) → '0.25'
    geodistance("13.361389,38.115556", "15.087269,37.502669") → 166274.26
    geodistance("0,0", 0, 1) → 111226.3
    geodistance(0, 1, "0,0") → 111226.3
    geodistance(0, 0, 180, 0) → 20020734
    geodistance("0,0", @word) → nan
    geodistance(1, 2) → nan`,
  "string functions": `
    upper("az@[\xe9") → 'AZ@[\xe9'
    lower("AZ@[\xc9") → 'az@[\xc9'
    lower(1) → null
    strlen("\xc3\xa9") → 2
    strlen(1) → error: Invalid type for argument 0 in function 'strlen'
    startswith(@word, "Fi") → 1
    startswith(@word, "fi") → 0
    startswith(@word, "") → 1
    startswith(@word, 1) → error: Invalid type for argument 1
    contains("banana", "ana") → 2
    contains("aabaaab", "aab") → 2
    contains("fig", "figs") → 0
    contains("fig", "") → 4
    substr("hello", 1, 3) → 'ell'
    substr("hello", 1, 100) → 'ello'
    substr("hello", -2, 1) → 'l'
    substr("hello", 1, -1) → 'ell'
    substr("hello", -1, -1) → ''
    substr("hello", 100, 1) → ''
    substr("hello", -1000, 1) → ''
    substr(1, 0, 1) → error: Invalid type for argument 0
    substr("hello", "1", 1) → error: Invalid type for argument 1
    substr("hello", 0, NULL) → error: Invalid type for argument 2
    split(" a, b c ,,d") → ['a' 'b c' 'd']
    split("a;b|c", ";|") → ['a' 'b' 'c']
    split("-a-, b", ",", "-") → ['a' ' b']
    split("") → []
    format("%s is 100%% %s, %s", @word, 1.5, NULL) → 'Fig is 100% 1.5, (null)'
    format("%s", "$&") → '$&'
    format("%s") → error: Not enough arguments for format
    format("%d", 1) → error: Unknown format specifier passed
    format("a%") → error: Bad format string!
    format(1) → error: Invalid type for argument 0`,
  "time functions": `
    minute(@time) → 1709211900
    hour(@time) → 1709211600
    day(@time) → 1709164800
    month(@time) → 1706745600
    year(@time) → 2024
    monthofyear(@time) → 1
    dayofmonth(@time) → 29
    dayofweek(@time) → 4
    dayofyear(@time) → 59
    minute(61.5) → 60
    year("") → 1970
    year(-0.5) → null
    day(@word) → null
    hour(inf) → null
    timefmt(@time) → '2024-02-29T13:05:09Z'
    timefmt(-1) → '1969-12-31T23:59:59Z'
    timefmt(-0.5) → '1970-01-01T00:00:00Z'
    timefmt(@time, "%a %A %b %h %B %D %R") → 'Thu Thursday Feb Feb February 02/29/24 13:05'
    timefmt(@time, "%I%p %j %s %Z%z %%F") → '01PM 060 1709211909 GMT+0000 %F'
    timefmt(3 * 86400, "%e %u %w %I%p") → ' 4 7 0 12AM'
    timefmt(@time, "") → null
    timefmt(inf) → null
    timefmt(0, 1) → error: Invalid type for argument 1
    timefmt(0, "%V") → error: ERR the conversion %V is not supported in timefmt
    parsetime("2024-02-29T13:05:09Z", "%FT%TZ") → 1709211909
    parsetime("20240229 and more", "%Y%m%d") → 1709164800
    parsetime("29  february 24", "%e %B %y") → 1709164800
    parsetime("2024 29FebT13", "%Y %d%bT%H") → 1709211600
    parsetime("2024 29 Febr", "%Y %d %br") → 1709164800
    parsetime("12/31/69", "%D") → -86400
    parsetime("", "") → -2209075200
    parsetime("2024-13-01", "%F") → null
    parsetime("2024/02/29", "%F") → null
    parsetime("Fob", "%b") → null
    parsetime("1", "%j") → error: ERR the conversion %j is not supported in parsetime
    parsetime(1, "%Y") → error: Invalid type for argument 0`,
  "syntax errors": `
    1 + → error: Syntax error at offset 3
    (1 → error: Syntax error at offset 2
    1 2 → error: Syntax error at offset 2 near '2'
    1 = 1 → error: Syntax error at offset 2
    1 < 2 < 3 → error: Syntax error at offset 6 near '<'
    -@n → error: Syntax error at offset 1
    @ → error: Syntax error at offset 0
    "open → error: Syntax error at offset 0
    abs(1,) → error: Syntax error at offset 6
    n → error: Syntax error at offset 0 near 'n': Unknown symbol 'n'
    concat("a") → error: Syntax error at offset 0 near 'concat': Unknown function name 'concat'
    constructor(1) → error: Syntax error at offset 0 near 'constructor': Unknown function name
    abs(1, 2) → error: Syntax error at offset 0 near 'abs': Function 'abs' expects 1 arguments, but got 2
    split() → error: Syntax error at offset 0 near 'split': Function 'split' expects between 1 and 3
    case(1, 2) → error: Syntax error at offset 0 near 'case': Function 'case' expects 3
    matched_terms() → error: ERR the function matched_terms is not supported`,
};

test.each(Object.entries(TABLES))("%s", (_, table) => {
  const lines = table.trim().split(/\n\s*/);
  const actual = lines.map((line) => {
    const [source, expected] = line.split(" → ") as [string, string];
    const value = show(compute(source, ROW));
    return `${source} → ${expected.startsWith("error: ") ? value.slice(0, expected.length) : value}`;
  });
  expect(actual).toEqual(lines);
});

test("the tables call every function", () => {
  const text = Object.values(TABLES).join("\n");
  expect([...FUNCTIONS.keys()].filter((name) => !text.includes(` ${name}(`))).toEqual([]);
});

describe("limits", () => {
  test.each([
    ["(", ")"],
    ["abs(", ")"],
    ["!", ""],
    ["1^", ""],
  ])("levels of %s", (open, close) => {
    const nested = (depth: number): string => show(compute(`${open.repeat(depth)}1${close.repeat(depth)}`));
    expect(nested(MAX_EXPRESSION_DEPTH)).toBe("1");
    expect(nested(MAX_EXPRESSION_DEPTH + 1)).toEndWith("limit of 128 levels in an expression");
  });

  test("a chain of operators has no limit", () => {
    expect(compute(`0${"+1".repeat(20_000)}`)).toBe(20_000);
    expect(compute(`0${"||0".repeat(20_000)}`)).toBe(0);
  });

  test.each(["substr(@text, 0, 100)", "split(@text)"])("%s does not keep its operand in memory", (call) => {
    const textBytes = 2 ** 18;
    const heapBytes = (): number => (Bun.gc(true), heapStats().extraMemorySize);
    const before = heapBytes();
    const results = Array.from({ length: 16 }, () =>
      compute(call, { text: Buffer.alloc(textBytes, ",").fill("a", 0, 100).toString("latin1") }),
    );
    expect(heapBytes() - before).toBeLessThan((results.length * textBytes) / 2);
    expect(results.flat()).toEqual(results.map(() => "a".repeat(100)));
  });

  test("bytes that are created for one row", () => {
    const text = "a".repeat(MAX_COMPUTED_BYTES + 1);
    expect(compute(`strlen(substr(@text, 1, inf))`, { text })).toBe(MAX_COMPUTED_BYTES);
    for (const call of ["substr(@text, 0, inf)", "upper(@text)", "format('%s', @text)", "timefmt(0, @text)"])
      expect(show(compute(call, { text }))).toEndWith("bytes that expressions create for one row");
  });
});
