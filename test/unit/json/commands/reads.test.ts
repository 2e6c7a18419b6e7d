// The replies and errors of the JSON commands that only read.
import "../../../support/debug-engine.ts";
import { describe, expect, test } from "bun:test";
import { JsonEngine, testCases, wordsOf } from "../../../support/json/command-cases.ts";

const resp2 = new JsonEngine();
const resp3 = new JsonEngine({ protocol: 3 });

const PET = '{"name":"Åsa","age":4,"kg":2.5,"toys":["ball",7],"vet":{"id":null,"paid":true}}';
const NO_KEY = "-ERR could not perform this operation on a key that doesn't exist";
const NO_PATH = "-ERR Path does not exist";
const ARITY = (name: string) => `-ERR wrong number of arguments for 'json.${name}' command`;
const NOT = (type: string) => `-WRONGTYPE wrong type of path value - expected ${type}`;
const BAD_PATH: string = expect.stringContaining("-ERR invalid JSON path");

describe("GET", () =>
  testCases(resp2, [
    [PET, "GET k", PET],
    [PET, "GET k $.toys[*]", '["ball",7]'],
    [PET, "GET k toys[*]", '"ball"'],
    [PET, "GET k $.fur", "[]"],
    [PET, "GET k .fur", NO_PATH],
    [PET, "GET k $.[", BAD_PATH],
    [PET, "GET k kg age kg", '{"kg":2.5,"age":4}'],
    [PET, 'GET k kg $["age"] fur', '{"kg":[2.5],"$[\\"age\\"]":[4],"fur":[]}'],
    [PET, "GET k kg fur", NO_PATH],
    [PET, "GET k kg [[", '{"kg":2.5}'],
    [PET, "GET k vet indent > NewLine / SPACE ~ NOESCAPE", '{/>"id":~null,/>"paid":~true/}'],
    [PET, "GET k INDENT > NEWLINE / $.age $.fur", '{/>"$.age":[/>>4/>],/>"$.fur":[]/}'],
    [PET, "GET k age SPACE", ARITY("get")],
    [PET, "GET k FORMAT EXPAND age", "-ERR FORMAT argument is not supported on RESP2"],
    [PET, "GET k age FORMAT EXPAND", "4"],
    [null, "GET k $.[", null],
  ]));

describe("GET in RESP3", () => {
  testCases(resp3, [
    [PET, "GET k FORMAT STRING age", "4"],
    [
      PET,
      "GET k FORMAT EXPAND1 $.* fur [[",
      [['"Åsa"', 4, "2.5", '["ball",7]', '{"id":null,"paid":true}'], [], []],
    ],
    [PET, "GET k FORMAT EXPAND1 SPACE _ vet", [['{"id":_null,"paid":_true}']]],
    [PET, "GET k FORMAT expand", "-ERR wrong reply format"],
    [PET, "GET k FORMAT STRINGS", "-ERR wrong reply format"],
    [PET, "GET k FORMAT", ARITY("get")],
  ]);

  test("FORMAT EXPAND uses a RESP3 type for each value", () => {
    resp3.store('{"a":[false,null,1e-7,-3,"x"]}');
    expect(resp3.run(...wordsOf("GET k FORMAT EXPAND")).reply.raw.toString()).toBe(
      "*1\r\n*1\r\n%1\r\n$1\r\na\r\n*5\r\n#f\r\n_\r\n,1e-7\r\n:-3\r\n$1\r\nx\r\n",
    );
  });
});

describe("MGET", () =>
  testCases(resp2, [
    [PET, "MGET k other k $.age", ["[4]", null, "[4]"]],
    [PET, "MGET other k age", [null, "4"]],
    [PET, "MGET k fur", [null]],
    [PET, "MGET k $.[", [null]],
  ]));

describe("TYPE", () => {
  testCases(resp2, [
    [
      PET,
      "TYPE k $..*",
      ["string", "integer", "number", "array", "object", "string", "integer", "null", "boolean"],
    ],
    ["18446744073709551615", "TYPE k", "integer"],
    [PET, "TYPE k fur", null],
    [PET, "TYPE k [[", null],
    [PET, "TYPE k $[[", BAD_PATH],
    [null, "TYPE k $", null],
  ]);
  testCases(resp3, [
    [PET, "TYPE k $.kg", [["number"]]],
    [PET, "TYPE k kg", ["number"]],
    [null, "TYPE k", [null]],
  ]);
});

describe("lengths and keys", () =>
  testCases(resp2, [
    [PET, "STRLEN k $.*", [4, null, null, null, null]],
    [PET, "STRLEN k name", 4],
    [PET, "STRLEN k age", NOT("string")],
    [PET, "STRLEN k fur", NO_PATH],
    [null, "STRLEN k", null],
    [null, "STRLEN k $", NO_KEY],
    [PET, "ARRLEN k $.*", [null, null, null, 2, null]],
    [PET, "ARRLEN k *", `${NO_PATH} or not an array`],
    [PET, "ARRLEN k fur", NO_PATH],
    [PET, "ARRLEN k [[", BAD_PATH],
    [null, "ARRLEN k", null],
    [null, "ARRLEN k $", NO_KEY],
    [PET, "OBJLEN k", 5],
    [PET, "OBJLEN k $.*", [null, null, null, null, 2]],
    [PET, "OBJLEN k toys", NOT("object")],
    [PET, "OBJLEN k fur", null],
    [null, "OBJLEN k", null],
    [null, "OBJLEN k $", `${NO_PATH} or not an object`],
    [PET, "OBJKEYS k $['vet','kg']", [["id", "paid"], null]],
    [PET, "OBJKEYS k toys", `${NO_PATH} or not an object`],
    [PET, "OBJKEYS k [[", null],
    [null, "OBJKEYS k", null],
    [null, "OBJKEYS k $", NO_KEY],
  ]));

describe("ARRINDEX", () => {
  const ITEMS = '[6,6.0,{"a":1,"b":[2]},"6",6]';
  testCases(resp2, [
    [ITEMS, "ARRINDEX k . 6.0", 1],
    [ITEMS, 'ARRINDEX k . {"b":[2],"a":1}', 2],
    [ITEMS, "ARRINDEX k . 6 1", 4],
    [ITEMS, "ARRINDEX k . 6 1 0", 4],
    [ITEMS, "ARRINDEX k . 6 1 4", -1],
    [ITEMS, "ARRINDEX k . 6 1 -1", -1],
    [ITEMS, "ARRINDEX k . 6 99", 4],
    [ITEMS, "ARRINDEX k . 6 -9223372036854775808 9223372036854775807", 0],
    [ITEMS, "ARRINDEX k $..* 2", [null, null, null, null, null, null, 0, null]],
    ["[]", "ARRINDEX k $ null", [-1]],
    [ITEMS, "ARRINDEX k [0] 6", NOT("array")],
    [ITEMS, "ARRINDEX k . 6 0 end", "-Couldn't parse as integer"],
    [ITEMS, "ARRINDEX k . 6 0 0 0", ARITY("arrindex")],
    [null, "ARRINDEX k $ six", "-ERR expected value at line 1 column 1"],
    [null, "ARRINDEX k $ 6", NO_PATH],
  ]);
});

describe("RESP and DEBUG", () =>
  testCases(resp2, [
    [PET, "RESP k $['vet','toys','kg']", [["{", "id", null, "paid", "true"], ["[", "ball", 7], "2.5"]],
    ["[0.1,18446744073709551615]", "RESP k", ["[", "0.1", "18446744073709552000"]],
    [PET, "RESP k fur", NO_PATH],
    [null, "RESP k $", null],
    [PET, "DEBUG memory k $['age','name']", [4, 9]],
    [PET, "DEBUG MEMORY k toys", 19],
    [PET, "DEBUG MEMORY k fur", NO_PATH],
    [null, "DEBUG MEMORY k", 0],
    [null, "DEBUG MEMORY k $", []],
    [null, "DEBUG MEMORY", ARITY("debug")],
    [null, "DEBUG HELP", [expect.stringContaining("MEMORY"), expect.stringContaining("HELP")]],
    [null, "DEBUG SIZE k", "-ERR unknown subcommand - try `JSON.DEBUG HELP`"],
  ]));

test("a key of another type is an error, except for MGET", () => {
  resp2.must("SET", "text", "{}");
  for (const request of ["GET text", "TYPE text $", "OBJLEN text", "ARRINDEX text $ 1", "DEBUG MEMORY text"])
    expect(resp2.call(...wordsOf(request))).toBe("-Existing key has wrong Redis type");
  expect(resp2.call(...wordsOf("MGET text $"))).toEqual([null]);
});
