// The options of FT.SEARCH that add to each result, or change its form.
import { describe, expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import type { Plain } from "../../../support/resp.ts";
import { searchNode } from "../../../support/search/bare-node.ts";

const scope = fileScope();

describe("payloads and sort keys", () => {
  function node() {
    const server = searchNode(scope);
    server.must("FT.CREATE i PAYLOAD_FIELD p SCHEMA t TEXT SORTABLE n NUMERIC g TAG");
    server.must("HSET a t Tea n 1.5 g X p secret");
    server.must("HSET b t cup");
    return server;
  }

  test.each([
    ["WITHPAYLOADS NOCONTENT", [2, "a", "secret", "b", null]],
    ["INKEYS 1 a", [1, "a", ["t", "Tea", "n", "1.5", "g", "X"]]],
    ["INKEYS 1 a SORTBY n", [1, "a", ["n", "1.5", "t", "Tea", "g", "X"]]],
    ["INKEYS 1 a RETURN 1 p PAYLOAD x", [1, "a", ["p", "secret"]]],
    ["WITHSORTKEYS NOCONTENT", [2, "a", null, "b", null]],
    ["WITHSORTKEYS NOCONTENT SORTBY t", [2, "b", "$cup", "a", "$tea"]],
    ["WITHSORTKEYS NOCONTENT SORTBY g", [2, "a", "$X", "b", null]],
    [
      "WITHSORTKEYS WITHPAYLOADS WITHSCORES SCORER DOCSCORE SORTBY n RETURN 1 g",
      [2, "a", "1", "secret", "#1.5", ["g", "X"], "b", "1", null, null, []],
    ],
  ])("%s", (options, reply) => expect(node().must(`FT.SEARCH i * ${options}`)).toEqual(reply));

  test("HAMMING is refused if it would have to compare payloads", () =>
    expect(node().ask("FT.SEARCH i * SCORER HAMMING PAYLOAD secret")).toContain("HAMMING with payloads"));
});

describe("EXPLAINSCORE", () => {
  function explained(query: string, options = "") {
    const server = searchNode(scope);
    server.must("FT.CREATE i SCORE 0.5 SCHEMA t TEXT g TAG n NUMERIC");
    server.must('HSET a t "tea tea cups pot" g x n 1; HSET b t "tea teapot" g y n 2; HSET c t cup n 3');
    const reply = server.must(
      `FT.SEARCH i '${query}' WITHSCORES EXPLAINSCORE NOCONTENT DIALECT 2 ${options}`,
    );
    return (reply as Plain[]).filter((each) => Array.isArray(each)) as [string, [string, string[]]][];
  }

  test.each(["*", "tea cup", '"tea cups" | te*', "(tea pot) | @g:{y}", "tea ~cup -@g:{y} @n:[0 9]"])(
    "the shares of %s sum to the score",
    (query) => {
      const results = explained(query);
      expect(results).not.toBeEmpty();
      for (const [score, [, lines]] of results)
        expect(lines.reduce((sum, line) => sum + parseFloat(line), 0)).toBeCloseTo(Number(score), 12);
    },
  );

  test("names the conditions, and leaves out an alternative that does not match", () =>
    expect(explained("(tea pot) | teapot", "SCORER DISMAX VERBATIM")).toEqual([
      ["3", ["final score: 3 (DISMAX)", ["2 for tea", "1 for pot"]]],
      ["1", ["final score: 1 (DISMAX)", ["1 for teapot"]]],
    ]));
});

test.each([3, 4])("dialect %d returns all matches of a JSON path", (dialect) => {
  const server = searchNode(scope);
  server.must("FT.CREATE j ON JSON SCHEMA $.a[*] AS a TAG $.n AS n NUMERIC; FT.CREATE h SCHEMA t TEXT");
  server.must(`JSON.SET d $ '{"a":["x","y"],"n":1}'; HSET k t tea`);
  const ask = (line: string) => server.ask(`${line} DIALECT ${dialect}`);
  expect(ask("FT.SEARCH j @a:{y} SORTBY n")).toEqual([1, "d", ["n", "[1]", "$", '[{"a":["x","y"],"n":1}]']]);
  expect((ask("FT.SEARCH j * RETURN 4 a $.a $.none __key") as Plain[])[2]).toEqual([
    "a",
    '["x","y"]',
    "$.a",
    '[["x","y"]]',
    "__key",
    "d",
  ]);
  expect(ask("FT.SEARCH h '-cup tea'")).toEqual([1, "k", ["t", "tea"]]);
  expect(ask("FT.AGGREGATE h tea LOAD 1 @t")).toEqual([1, ["t", "tea"]]);
  expect(ask("FT.AGGREGATE j *")).toContain("on a JSON index is not supported in FT.AGGREGATE");
  expect(ask("FT.SEARCH j * RETURN 1 a HIGHLIGHT")).toContain("on a JSON index is not supported");
});
