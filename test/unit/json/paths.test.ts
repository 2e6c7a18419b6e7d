// The language of JSON paths: what each path selects, and which texts are refused.
import "../../support/debug-engine.ts";
import { describe, expect, test } from "bun:test";
import { InProcess } from "../../support/engine/inprocess.ts";
import { type Argument, plain } from "../../support/resp.ts";

const engine = new InProcess();

function select(document: string, path: Argument): unknown {
  engine.must("JSON.SET", "k", "$", document);
  return plain(engine.run("JSON.GET", "k", path).reply.value);
}

/** Declares a test that compares the matches of each path with their JSON text. */
function testPaths(name: string, document: string, cases: Readonly<Record<string, string>>): void {
  test(name, () => {
    const selected = Object.keys(cases).map((path) => [path, select(document, path)]);
    expect(selected).toEqual(Object.entries(cases));
  });
}

describe("segments", () => {
  testPaths(
    "names",
    String.raw`{"a":{"b":1},"x-1/y:#%+^~$_":2,"":3,"p q":4,"ü":5,"'":6,"\"":7,"\\":8,"0":9}`,
    {
      "$.a.b": "[1]",
      "$.a.c": "[]",
      "$.a.b.c": "[]",
      "$.x-1/y:#%+^~$_": "[2]",
      "$['']": "[3]",
      '$["p q"]': "[4]",
      "$['ü']": "[5]",
      [`$["'"]`]: "[6]",
      "$['\\'']": "[6]",
      '$["\\""]': "[7]",
      "$['\\\\']": "[8]",
      "$.0": "[9]",
      "$[0]": "[]",
      "$.['a'].[\"b\"]": "[1]",
      "$['ü',\"none\",'','ü']": "[5,3,5]",
      "$. a [ 'b' , 'b' ] ": "[1,1]",
      "$['  p q']": "[4]",
      "$['p q ']": "[]",
    },
  );

  testPaths("indexes and slices", "[10,11,12,13,14,15]", {
    "$[0]": "[10]",
    "$[-0]": "[10]",
    "$[5]": "[15]",
    "$[6]": "[]",
    "$[-1]": "[15]",
    "$[-7]": "[10]",
    "$[4294967296]": "[]",
    "$[99999999999999999999999]": "[]",
    "$[-99999999999999999999999]": "[10]",
    "$[3,9,-1,3]": "[13,15,13]",
    "$.1": "[]",
    "$['1']": "[]",
    "$[1:3]": "[11,12]",
    "$[:2]": "[10,11]",
    "$[4:]": "[14,15]",
    "$[-2:]": "[14,15]",
    "$[:-5]": "[10]",
    "$[-99:1:]": "[10]",
    "$[3:1]": "[]",
    "$[::2]": "[10,12,14]",
    "$[ 1 : : 3 ]": "[11,14]",
    "$[1:99999999999:99999999999999999999]": "[11]",
  });

  testPaths("wildcards and descendants", '{"a":{"n":1,"l":[{"n":2},3]},"n":4}', {
    "$.a.l[*]": '[{"n":2},3]',
    "$.a.l.*": '[{"n":2},3]',
    "$[*].n": "[1]",
    "$.n.*": "[]",
    "$..n": "[4,1,2]",
    "$.. ['n']": "[4,1,2]",
    "$..[1]": "[3]",
    "$.a..*": '[1,[{"n":2},3],{"n":2},3,2]',
    "$..*..n": "[1,2,2,2]",
  });

  testPaths("a legacy path gives its first match", '{"a":[5,6],"$":{"a":7},"$a":8}', {
    ".a": "[5,6]",
    a: "[5,6]",
    " a[1]": "6",
    "['a'][0]": "5",
    ".a[*]": "5",
    "*": "[5,6]",
    "..[1]": "6",
    "a[?(@>5)]": "6",
    $a: "8",
    "$ .a": "7",
    b: "-ERR Path does not exist",
  });
});

describe("filters", () => {
  testPaths("comparisons need operands of one type", '[1,1.0,2.5,"1","b","é",true,false,null,[1],{}]', {
    "$[?(@==1)]": "[1,1.0]",
    "$[?(1.0==@)]": "[1,1.0]",
    "$[?(@>1)]": "[2.5]",
    "$[?(@<=2.5)]": "[1,1.0,2.5]",
    "$[?(@<-0)]": "[]",
    "$[?(@=='1')]": '["1"]',
    "$[?(@>'a')]": '["b","é"]',
    "$[?(@<'bb')]": '["1","b"]',
    "$[?(@>false)]": "[true]",
    "$[?(@>=null)]": "[null]",
    "$[?(@>null)]": "[]",
    "$[?(@!=1)]": '[2.5,"1","b","é",true,false,null,[1],{}]',
    "$[?(@>=@)]": '[1,1.0,2.5,"1","b","é",true,false,null]',
    "$[?(@==$[9])]": "[[1]]",
  });

  testPaths(
    "integers are exact",
    "[9007199254740992,9007199254740993,-9223372036854775808,18446744073709551615]",
    {
      "$[?(@==9007199254740993)]": "[9007199254740993]",
      "$[?(@<9007199254740993&&@>0)]": "[9007199254740992]",
      "$[?(@==9007199254740992.0)]": "[9007199254740992,9007199254740993]",
      "$[?(@<-9223372036854775807)]": "[-9223372036854775808]",
      "$[?(@>9223372036854775807)]": "[18446744073709551615]",
      "$[?(@==18446744073709551615)]": "[18446744073709551615]",
      "$[?(@==-1)]": "[]",
      [`$[?(@>1${"0".repeat(400)})]`]: "[]",
    },
  );

  testPaths("a missing operand is only unequal", '{"x":{"v":null},"y":{"v":false},"z":{}}', {
    "$[?(@.v)]": '[{"v":null},{"v":false}]',
    "$[?(@.v!=null)]": '[{"v":false},{}]',
    "$[?(@.w==@.w)]": "[]",
    "$[?(@.w<=$.w)]": "[]",
    "$[?(false)].v": "[null,false]",
    "$[?@v == false]": '[{"v":false}]',
    "$[?(@*)].v": "[null,false]",
    "$.x.v[?(@)]": "[]",
  });

  testPaths("&& precedes ||", "[1,2,3,4]", {
    "$[?(@==1||@==2&&@==3)]": "[1]",
    "$[?((@==1||@==2)&&@>1)]": "[2]",
    "$[?(@>1&&@<3||@==4)]": "[2,4]",
    "$[?(@==9&&@||@==9||@>2&&(@<4))]": "[3]",
    "$[ ? ( @ == 1 ) || ( ( @ == 4 ) ) ]": "[1,4]",
  });

  testPaths(
    "any pair of several values counts",
    '{"m":2,"r":[{"i":1,"l":[1,2]},{"i":2,"l":[3]},{"i":3,"l":[]}]}',
    {
      "$.r[?(@.l[*]==2)].i": "[1]",
      "$.r[?(@.l[*]!=2)].i": "[2,3]",
      "$.r[?(@.l[*]>$.r[*].i)].i": "[1,2]",
      "$.r[?(@.i==$..l[1])].i": "[2]",
      "$.r[?(@.i>=$.m)].i": "[2,3]",
      "$.r[?(@.l[?(@>2)])].i": "[2]",
      // In the inner filter, `$` is the value of the outer `@`.
      "$.r[?(@.l[?(@==$.i)])].i": "[1]",
      "$..[?(@==3)]": "[3,3]",
    },
  );

  testPaths(
    "containers are compared deeply",
    '[{"a":1,"b":[2,"x"]},{"b":[2.0,"x"],"a":1},{"a":1,"b":[2,"y"]},{"a":1,"c":0},{"a":1}]',
    {
      "$[?(@==$[0])].b": '[[2,"x"],[2.0,"x"]]',
      "$[?(@.b!=$[0].b)].a": "[1,1,1]",
    },
  );

  const long = "x".repeat(127);
  testPaths("a long string is compared whole", `["${long}","${long}y"]`, {
    [`$[?(@=="${long}")]`]: `["${long}"]`,
    [`$[?(@>"${long}")]`]: `["${long}y"]`,
  });
});

describe("syntax errors", () => {
  test.each([
    ["", 0, "a name, '*' or '['"],
    ["$.", 2, "a name, '*' or '['"],
    ["$..", 3, "a name, '*' or '['"],
    ["$. .a", 3, "a name, '*' or '['"],
    ["$.ü", 2, "a name, '*' or '['"],
    ["$.\ta", 2, "a name, '*' or '['"],
    ["a b", 2, "'.', '[' or the end of the path"],
    ["$.a()", 3, "'.', '[' or the end of the path"],
    ["$[a]", 2, "an index, a slice, a name in quotes, '*' or '?'"],
    ["$[- 1]", 2, "an index, a slice, a name in quotes, '*' or '?'"],
    ["$[01]", 3, "']'"],
    ["$[1", 3, "']'"],
    ["$[*,0]", 3, "']'"],
    ["$[1:2:3:4]", 7, "']'"],
    ["$[1,'a']", 4, "an index"],
    ["$['a',1]", 6, "a name in quotes"],
    ["$[::0]", 4, "a positive step"],
    ["$[::-2]", 4, "a positive step"],
    ["$['a]", 5, "a closing quote"],
    ["$['\\n']", 4, "a backslash or the enclosing quote after a backslash"],
    ["$['\\\"']", 4, "a backslash or the enclosing quote after a backslash"],
    ["$['\\", 4, "a backslash or the enclosing quote after a backslash"],
    ["$[?(!@)]", 4, "'@', '$', '(', a number, a string, true, false or null"],
    ["$[?(@&&)]", 7, "'@', '$', '(', a number, a string, true, false or null"],
    ["$[?(@=1)]", 5, "an operator or ')'"],
    ["$[?(@==1.)]", 8, "an operator or ')'"],
    ["$[?(@==1e2)]", 8, "an operator or ')'"],
    ["$[?(1<@<3)]", 7, "an operator or ')'"],
  ])("%j at position %d", (path, position, expected) => {
    expect(select("{}", path)).toBe(`-ERR invalid JSON path at position ${position}: expected ${expected}`);
  });

  test("a name must be UTF-8", () => {
    const error = select("{}", Buffer.from("$['\xc3']", "latin1"));
    expect(error).toBe("-ERR invalid JSON path at position 3: expected text in UTF-8");
  });
});
