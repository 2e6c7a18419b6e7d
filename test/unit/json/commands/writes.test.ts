// The replies, errors and effects of the JSON commands that write, except arithmetic (numbers.test.ts).
import "../../../support/debug-engine.ts";
import { describe, expect, test } from "bun:test";
import { JsonEngine, testCases, wordsOf } from "../../../support/json/command-cases.ts";

const resp2 = new JsonEngine();
const resp3 = new JsonEngine({ protocol: 3 });

const NO_KEY = "-ERR could not perform this operation on a key that doesn't exist";
const NOT_AT_ROOT = "-ERR new objects must be created at the root";
const NOT_STATIC = "-Err wrong static path";
const NO_ARRAY = "-ERR Path does not exist or not an array";
const NO_INTEGER = "-Couldn't parse as integer";
const NO_VALUE = "-expected value at line 1 column 1";
const ARITY = (name: string) => `-ERR wrong number of arguments for 'json.${name}' command`;

describe("SET", () => {
  const DOC = '{"p":{"p":1},"q":[5]}';
  testCases(resp2, [
    [null, "SET k . 3 NX", "OK", "3"],
    [null, "SET k $.p 3 XX", null],
    [null, "SET k $.p 3", NOT_AT_ROOT],
    [null, "SET k $.p x", NO_VALUE],
    [DOC, "SET k $ 3 xx", "OK", "3"],
    [DOC, "SET k $ 3 NX", null],
    [DOC, 'SET k $..p {"p":2}', "OK", '{"p":{"p":2},"q":[5]}'],
    [DOC, "SET k q[-1] []", "OK", '{"p":{"p":1},"q":[[]]}'],
    [DOC, "SET k $.p.r 3 NX", "OK", '{"p":{"p":1,"r":3},"q":[5]}'],
    [DOC, "SET k $.p.p 3 NX", null],
    [DOC, "SET k $.q[0] 3 NX", null],
    [DOC, "SET k $.* 3 NX", NOT_STATIC],
    [DOC, "SET k $.*.r 3", NOT_STATIC],
    [DOC, "SET k $.*.r 3 XX", null],
    [DOC, "SET k $.r.r 3", null],
    [DOC, "SET k $.q.r 3", null],
    [DOC, "SET k $.q[1] 3", "-ERR array index out of range"],
    [DOC, "SET k $ 3 XX XX", "-ERR syntax error"],
    [DOC, "SET k $ 3 FORMAT JSON XX", "OK", "3"],
    [DOC, "SET k $ 3 FORMAT json", "-ERR wrong format"],
    [DOC, "SET k $ 3 FORMAT BSON", "-ERR FORMAT BSON is not supported"],
    [DOC, "SET k $ 3 FORMAT", ARITY("set")],
    [DOC, "SET k $ [0.3,65519.0] FPHA fp16", "OK", "[0.3,65519.0]"],
    [DOC, 'SET k $ {"v":[0.3,65520.0]} FPHA FP16', "-ERR value out of range for the FPHA type"],
    [DOC, "SET k $ [-1e39] FPHA FP32", "-ERR value out of range for the FPHA type"],
    [DOC, "SET k $ [1e39,null] FPHA BF16", "OK", "[1e39,null]"],
    [DOC, "SET k $ [] FPHA FP8", "-ERR invalid FPHA type"],
    [DOC, "SET k $ [] FPHA", ARITY("set")],
  ]);

  test("replacing the root keeps the expiry", () => {
    resp2.store(DOC);
    resp2.must("EXPIRE", "k", 500);
    for (const name of ["SET", "MSET", "MERGE"]) resp2.must(...wordsOf(`${name} k $ [1]`));
    expect(resp2.call("TTL", "k")).toBe(500);
  });
});

describe("MSET", () => {
  testCases(resp2, [
    [null, "MSET k $ 1 k . 2", "OK", "2"],
    [null, "MSET k $ {} k $.a 2", NOT_AT_ROOT],
    ["{}", "MSET k $.a {} k $.a.b 1", "OK", '{"a":{}}'],
    ["{}", "MSET k $.a 1 k $.a 2", "OK", '{"a":1}'],
    ['{"a":0}', "MSET k $.a 1 k $.a 2", "OK", '{"a":2}'],
    ['{"a":0}', "MSET k $.b 1 k $.* 2", "OK", '{"a":2,"b":1}'],
    ["[0,1]", "MSET k $[0] 1 k $[?@==0] 2", "OK", "[2,1]"],
    ['{"a":0,"b":0}', 'MSET k $ {"long":0,"b":0} k $.* 2', "OK", '{"long":0,"b":2}'],
    ['{"a":{}}', "MSET k $.a [] k $.a.b 1", "OK", '{"a":[]}'],
    ["{}", 'MSET k $.a 1 k $ {"z":0} k $.b 2', "OK", '{"z":0,"b":2}'],
    ["[[1]]", "MSET k $[0] 7 k $[0][0] 8", "OK", "[7]"],
    ["{}", "MSET k $.a.b 1", "OK"],
    ["{}", "MSET k $.a 1 k $..b x", NOT_STATIC],
    ["{}", "MSET k $.a 1 k $.b x", NO_VALUE],
    ["{}", "MSET k $.a 1 k $.b", ARITY("mset")],
    ["{}", "MSET k $.a 1 k", ARITY("mset")],
  ]);

  test("sets keys of several slots", () => {
    resp2.store("{}");
    resp2.must(...wordsOf("MSET x $ 1 k $.a 2 y $ 3"));
    expect(resp2.call(...wordsOf("MGET y x k ."))).toEqual(["3", "1", '{"a":2}']);
    expect(resp2.call("JSON.GET", "y")).toBe("3");
  });
});

describe("MERGE", () => {
  const DOC = '{"a":1,"b":{"c":2},"d":[3]}';
  testCases(resp2, [
    [null, 'MERGE k $ {"a":null}', "OK", '{"a":null}'],
    [null, "MERGE k $.a 1", NOT_AT_ROOT],
    [DOC, 'MERGE k $ {"a":null,"b":{"e":[null]},"z":null}', "OK", '{"d":[3],"b":{"c":2,"e":[null]}}'],
    [DOC, 'MERGE k . {"d":{"e":{"f":null}}}', "OK", '{"a":1,"b":{"c":2},"d":{"e":{}}}'],
    [DOC, "MERGE k $.b null", "OK", '{"a":1,"b":null,"d":[3]}'],
    [DOC, 'MERGE k $.b.e {"f":null}', "OK", '{"a":1,"b":{"c":2,"e":{"f":null}},"d":[3]}'],
    [DOC, 'MERGE k $..* {"c":null}', "OK", '{"a":{},"b":{},"d":{}}'],
    [DOC, "MERGE k $.z.z 1", null],
    [DOC, "MERGE k $..z 1", NOT_STATIC],
    [DOC, "MERGE k $ 1 NX", "-ERR syntax error"],
  ]);
});

describe("DEL", () =>
  testCases(resp2, [
    [null, "DEL k $.[", 0],
    ["7", "FORGET k", 1, null],
    ["[]", "DEL k $[*]", 0],
    ['{"a":[1]}', "DEL k a[0]", 1, '{"a":[]}'],
    ['{"a":[1],"b":2}', "DEL k $..*", 2, null],
    ["[0,1,2,3,4]", "DEL k $[3,0,0,-2]", 2, "[1,2,4]"],
    ["[[0,1],[2,3],[4,5]]", "DEL k $..[0]", 3, "[[3],[5]]"],
    ['{"a":0,"b":1,"c":2,"d":3,"e":4}', "DEL k $['b','a']", 2, '{"e":4,"d":3,"c":2}'],
    ['{"9":0,"10":1,"z":2,"d":3,"e":4,"f":5}', "DEL k $['9','10','z']", 3, '{"d":3,"e":4,"f":5}'],
  ]));

describe("CLEAR", () =>
  testCases(resp2, [
    ['[[1],{"a":1},2.5,7,0,0.0,[],"s",true]', "CLEAR k $.*", 4, '[[],{},0,0,0,0.0,[],"s",true]'],
    ["[[[1]],2]", "CLEAR k $..*", 2, "[[],0]"],
    ['{"a":1}', "CLEAR k", 1, "{}"],
    ["{}", "CLEAR k a", 0],
    ["{}", "CLEAR k $ $", ARITY("clear")],
    [null, "CLEAR k", NO_KEY],
  ]));

describe("TOGGLE and STRAPPEND", () =>
  testCases(resp2, [
    ["[true,1,false]", "TOGGLE k $[*]", [0, null, 1], "[false,1,true]"],
    ["[true,false,1]", "TOGGLE k [*]", "true", "[false,true,1]"],
    ["[true]", "TOGGLE k $[0,0]", [0, 1], "[true]"],
    ["[1]", "TOGGLE k $[0]", [null]],
    ["[1]", "TOGGLE k [0]", "-ERR Path does not exist or not a bool"],
    [null, "TOGGLE k $", NO_KEY],
    ['"a"', 'STRAPPEND k "\\u00df\\n"', 4, '"aß\\n"'],
    ['["a",1]', 'STRAPPEND k $[0,1,0] "b"', [2, null, 3], '["abb",1]'],
    ['["a"]', "STRAPPEND k $[0] []", "-WRONGTYPE wrong type of path value - expected string"],
    ['["a"]', "STRAPPEND k $[0] b", "-ERR expected value at line 1 column 1"],
    ['["a"]', "STRAPPEND k $ b", [null]],
    ['["a"]', 'STRAPPEND k "b"', "-ERR Path does not exist or not a string"],
  ]));

describe("ARRAPPEND and ARRINSERT", () =>
  testCases(resp2, [
    ["[[],5,[[]]]", 'ARRAPPEND k $..* 1 "x"', [2, null, 3, 2], '[[1,"x"],5,[[1,"x"],1,"x"]]'],
    ["[[1],[]]", "ARRAPPEND k * {}", 1, "[[1,{}],[{}]]"],
    ["{}", "ARRAPPEND k . 1", NO_ARRAY],
    ["[]", "ARRAPPEND k $", ARITY("arrappend")],
    [null, "ARRAPPEND k $ 1 x", NO_VALUE],
    [null, "ARRAPPEND k $ 1", NO_KEY],
    ["[1,2]", "ARRINSERT k $ -1 8 9", [4], "[1,8,9,2]"],
    ["[1,2]", "ARRINSERT k . 2 8", 3, "[1,2,8]"],
    ["[1,2]", "ARRINSERT k . -2 8", 3, "[8,1,2]"],
    ["[1,2]", "ARRINSERT k . 3 8", "-ERR index out of bounds"],
    ["[1,2]", "ARRINSERT k . -3 8", "-ERR index out of bounds"],
    ["[[[7]]]", "ARRINSERT k $..* 0 8", [2, 2, null], "[[8,[8,7]]]"],
    ["[[1],[],[1]]", "ARRINSERT k $.* 1 8", "-ERR index out of bounds"],
    ["[]", "ARRINSERT k $ 00 one", NO_INTEGER],
  ]));

describe("ARRPOP", () => {
  testCases(resp2, [
    ['[1,"b"]', "ARRPOP k", '"b"', "[1]"],
    ["[1,2,3]", "ARRPOP k $ -2", ["2"], "[1,3]"],
    ["[1,2,3]", "ARRPOP k . -9", "1", "[2,3]"],
    ["[1,2,3]", "ARRPOP k . 9", "3", "[1,2]"],
    ["[1,2,3]", "ARRPOP k . first", "3", "[1,2]"],
    ["[[[1,2]]]", "ARRPOP k $..*", ["[1]", "2", null, null], "[[]]"],
    ["[[1],[2]]", "ARRPOP k *", "1", "[[],[]]"],
    ['{"FORMAT":[1]}', "ARRPOP k FORMAT", "1", '{"FORMAT":[]}'],
    ["[]", "ARRPOP k", null, "[]"],
    ["[]", "ARRPOP k $", [null]],
    ["1", "ARRPOP k", NO_ARRAY],
    ["[1]", "ARRPOP k FORMAT EXPAND $", "-ERR FORMAT argument is not supported on RESP2"],
  ]);
  testCases(resp3, [
    ["[[true],1]", "ARRPOP k FORMAT EXPAND $ 0", [[true]], "[1]"],
    ["[[[]],[4]]", "ARRPOP k FORMAT EXPAND1 $.*", ["[]", 4], "[[],[]]"],
    ["[4]", "ARRPOP k FORMAT STRINGS", "4", "[]"],
    ["[4]", "ARRPOP k FORMAT STRING $", "-ERR wrong reply format"],
    ["[4]", "ARRPOP k FORMAT EXPAND", "-Legacy paths are supported only with FORMAT STRINGS"],
  ]);
});

describe("ARRTRIM", () =>
  testCases(resp2, [
    ["[0,1,2,3]", "ARRTRIM k $ 1 -2", [2], "[1,2]"],
    ["[0,1,2,3]", "ARRTRIM k . 3 99", 1, "[3]"],
    ["[0,1,2,3]", "ARRTRIM k . 4 99", 0, "[]"],
    ["[0,1,2,3]", "ARRTRIM k . 2 1", 0, "[]"],
    ["[0,1,2,3]", "ARRTRIM k . -99 -9223372036854775808", 1, "[0]"],
    ["[]", "ARRTRIM k . 0 0", 0, "[]"],
    ["[[0,[1,2]]]", "ARRTRIM k $..* 1 1", [1, null, 1, null, null], "[[[2]]]"],
    ["{}", "ARRTRIM k . 0 0", NO_ARRAY],
    [null, "ARRTRIM k . 0 last", NO_INTEGER],
  ]));

test("no write accepts a key of another type", () => {
  resp2.must("SET", "text", "[]");
  for (const request of ["SET text $ 1", "MSET k $ 1 text $ 1", "MERGE text $ 1", "DEL text", "ARRPOP text"])
    expect(resp2.call(...wordsOf(request))).toBe("-Existing key has wrong Redis type");
  expect(resp2.call("GET", "text")).toBe("[]");
});
