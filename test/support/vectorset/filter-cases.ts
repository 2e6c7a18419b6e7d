// Fixed cases of `VSIM ... FILTER`. A unit test checks the results, and a conformance test compares them with Redis 8.8.
const MOVIE = '{"year":1999,"genre":"sci-fi","tags":["a",2,null,[3]],"seen":true,"note":null,"cast":{"a":1}}';
const LONG = "ab".repeat(40);

type Case = readonly [expression: string, attributes: string, matches: boolean];

const forMovie = (matches: boolean, expressions: readonly string[]): Case[] =>
  expressions.map((expression) => [expression, MOVIE, matches]);

export const MATCH_CASES: readonly Case[] = [
  ...forMovie(true, [
    ".year >= 1980 and .year < 2000", ".genre == 'drama' || .seen", "1 + 2 * 3 == 7", "(1 + 2) * 3 == 9", "8 - 2 -1 == 5",
    "2 ** 3 ** 2 == 512", "-2 ** 2 == 4", "-7 % 4 == -3", "1 / 0 > 1e308", "1 or 0 and 0", "not 0 + 1 == 2", "1 2 +",
    "1 ** 'nan' == 1", "-1 ** 'inf' == 1", "'nan(1)' + 0 != 0", ".year == ' 1999'", "'0x10' == 16", ".genre == 0",
    "'1' != '1.0'", ".note == null", "null != 0", "null < 1", "[]", "[1] == [2]", ".seen == 1", ".year in ['1999', 5,]",
    "'1.0' in [1]", "'a' in .tags", "'2' in .tags", "null in .tags", "'sci' in .genre", "'' in ''", "notnull", "1\0 x",
  ]), // prettier-ignore
  ...forMovie(false, [
    "1 or .missing", "not .missing", ".cast", ".Year", "1 or .", "''", "null", "3 > 2 > 1", "'b' > 'a'", "3 in .tags",
    "'1.0' in ['1']", "null in [0]", "0 / 0 in ['nan', 0]", "99 in '1999'", "1 in 1", "'x' in []",
  ]), // prettier-ignore
  ["1", "not JSON", true],
  [".a == 1", '{"a":1,"a":2}', true],
  [".a == 1", '{"a":1 and the rest', true],
  [".a == 1", '{"b":[{],"c":1-e,"a":1}', true],
  [".a", '{"b":1 "a":1}', false],
  [".a", '{"b":{"a":1}}', false],
  [".a", '{"\\u0061":1}', false],
  [".a", '{"a":truer}', false],
  [".a", '{"a":"x', false],
  [".a", '{"a":[1,]}', false],
  [".a", '{"a":[{}]}', false],
  [".a == 'x\ny'", '{"a":"x\\ny"}', true],
  [".a == 'x\\ny'", '{"a":"x\\ny"}', false],
  [".a == 'u00e9'", '{"a":"\\u00e9"}', true],
  [".a == 1", '{"a":"\\t1"}', true],
  [".a in .b", `{"a":"${LONG}\\c","b":"\\a${LONG}${LONG}c"}`, true],
  [".a in .b", `{"a":"${LONG}c","b":"c${LONG}${LONG}"}`, false],
  [".a == 1", `{"a":"${"1".padStart(255, "0")}"}`, true],
  [".a == 1", `{"a":"${"1".padStart(256, "0")}"}`, false],
];

export const SYNTAX_ERRORS: readonly (readonly [expression: string, near: string])[] = [
  ["", ""],
  ["1 +", "1 +"],
  ["(1", "(1"],
  ["1)", "1)"],
  [".a.b", ".a.b"],
  ["-.a", "-.a"],
  ["not not 1", "not not 1"],
  ["'open", "'open"],
  [".a == true or 1", " or 1"],
  ["1 AND 1", " 1"],
  ["(.a == null) or 1", " or 1"],
  ["1e-5", "-5"],
  ["1 in [[1]]", "[1]]"],
  ["1 in [null]", "null]"],
  [") # 1", "# 1"],
  ["1\n+\r\n", "1 +"],
  [`${"1".repeat(255)}23`, "23"],
];
