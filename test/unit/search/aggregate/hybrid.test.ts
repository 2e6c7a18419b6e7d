// Tests FT.HYBRID on one node.
import { beforeAll, expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { Peer } from "../../../support/node.ts";
import type { Plain } from "../../../support/resp.ts";
import { printTable } from "../../../support/search/aggregations.ts";
import { searchNode } from "../../../support/search/bare-node.ts";

const { node, ask, must, repeat } = searchNode(fileScope());

function hybrid(words: string, index = "i"): string {
  const reply = ask(`FT.HYBRID ${index} ${words} PARAMS 2 q a`);
  return printTable(Array.isArray(reply) ? [reply[1], ...(reply[3] as Plain[])] : reply);
}

// For `fig`, the order is b, c. The distances from `$q` are 0 for a, 1 for b, and 9 for d.
beforeAll(() => {
  const schema = "SCHEMA t TEXT n NUMERIC v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2";
  must(`FT.CREATE i PREFIX 4 a b c d ${schema}; FT.CREATE many PREFIX 1 m ${schema}`);
  must('HSET a t plum n 1 v a; HSET b t fig n 2 v b; HSET c t "fig and plum" n 3; HSET d t lime n 4 v d');
  repeat(50, "redis.call('HSET', 'm' .. n, 't', 'fig', 'v', string.char(96 + n))");
});

test.each([
  ["LIMIT 0 2", "4 | __key b __score 0.032522474881 | __key a __score 0.016393442623"],
  [
    "COMBINE RRF 2 CONSTANT 0",
    "4 | __key b __score 1.5 | __key a __score 1 | __key c __score 0.5 | __key d __score 0.333333333333",
  ],
  ["COMBINE RRF 4 CONSTANT 1 WINDOW 1", "2 | __key a __score 0.5 | __key b __score 0.5"],
  [
    "COMBINE LINEAR 4 ALPHA 0 BETA 2 LIMIT 1 3",
    "4 | __key b __score 1 | __key d __score 0.2 | __key c __score 0",
  ],
  ["KNN 2 K 1 LOAD 1 @n", "3 | n 1 | n 2 | n 3"],
  ["RANGE 2 RADIUS 1 YIELD_SCORE_AS s LOAD 1 @n", "3 | s 0.5 n 2 | s 1 n 1 | n 3"],
  ['FILTER "@n:[4 4]" LOAD 1 @n', "3 | n 2 | n 4 | n 3"],
  ['FILTER 3 "@n:[4 4]" POLICY ADHOC LOAD 1 @n', "3 | n 2 | n 4 | n 3"],
  ["COMBINE RRF 4 CONSTANT 0 YIELD_SCORE_AS s FILTER @s>1", "1 | __key b s 1.5"],
  ["LOAD 1 @n SORTBY 2 @n DESC LIMIT 0 1", "4 | n 4"],
  ["LOAD 1 @n SORTBY 2 n DESC LIMIT 0 1", "4 | n 4"],
  ["GROUPBY 0 REDUCE SUM 1 @n AS s", "1 | s 10"],
])("%s", (words, table) => {
  expect(hybrid(`SEARCH fig VSIM @v $q ${words}`)).toBe(table);
});

test("EXPLAINSCORE names the rank and the share of each query", () => {
  const words = "SEARCH fig SCORER DISMAX VSIM @v $q COMBINE RRF 2 CONSTANT 0 EXPLAINSCORE LIMIT 0 2";
  const rows = (must(`FT.HYBRID i ${words} LOAD 1 @n PARAMS 2 q a`) as Plain[])[3];
  const formula = "(RRF: the sum of 1 / (0 + rank))";
  const both = [
    "1 for text rank 1 with the score 1 (DISMAX)",
    "0.5 for vector rank 2 with the score 0.5 (KNN)",
  ];
  const one = [
    "0 for no match among the best of the text query (DISMAX)",
    "1 for vector rank 1 with the score 1 (KNN)",
  ];
  expect(rows).toEqual([
    ["n", "2", "score", ["1.5", [`final score: 1.5 ${formula}`, both]]],
    ["n", "1", "score", ["1", [`final score: 1 ${formula}`, one]]],
  ]);
  expect(hybrid(`${words} LOAD 3 @n AS score`)).toBe("4 | score 2 | score 1");
});

test("LINEAR weighs the text score by 0.3 and the similarity by 0.7", () => {
  const score = Number((must("FT.SEARCH i fig WITHSCORES NOCONTENT") as string[])[2]);
  const table = hybrid("SEARCH fig YIELD_SCORE_AS s VSIM @v $q COMBINE LINEAR 0 FILTER \"@__key=='b'\"");
  const [, text, combined] = /^1 \| __key b s (\S+) __score (\S+)$/.exec(table)!;
  expect(Number(text)).toBeCloseTo(score, 10);
  expect(Number(combined)).toBeCloseTo(0.3 * score + 0.7 * 0.5, 10);
});

test.each([
  ["SEARCH none VSIM @v $q", 10],
  ["SEARCH none VSIM @v $q KNN 2 K 50", 20],
  ["SEARCH none VSIM @v $q RANGE 2 RADIUS 9999", 20],
  ["SEARCH fig VSIM @v $q FILTER none", 20],
  ["SEARCH fig VSIM @v $q COMBINE RRF 2 WINDOW 1000000", 50],
])("%s fuses %d documents, and returns 10", (words, count) => {
  const [total, ...rows] = hybrid(words, "many").split(" | ");
  expect([Number(total), rows.length]).toEqual([count, 10]);
});

test.each([
  ["VSIM @v $q", "SEARCH keyword is required"],
  ["SEARCH fig", "VSIM argument is required"],
  ["SEARCH fig SCORER 3 BM25 1.5 0.8 VSIM @v $q", "SCORER 3 is not supported"],
  ["SEARCH fig VSIM v $q", "Missing @ prefix"],
  ["SEARCH fig VSIM @n $q", "Expected a VECTOR field `n`"],
  ["SEARCH fig VSIM @v a", "expected a parameter name starting with $"],
  ["SEARCH fig VSIM @v $other", "No such parameter `other`"],
  ["SEARCH fig VSIM @v $q KNN 0", "Missing required argument K"],
  ["SEARCH fig VSIM @v $q KNN 2 K 0", "Bad arguments for K"],
  ["SEARCH fig VSIM @v $q KNN 4 K 1 K 2", "Duplicate K argument"],
  ["SEARCH fig VSIM @v $q RANGE 2 K 1", "Unknown argument `K` in RANGE"],
  ["SEARCH fig VSIM @v $q RANGE 2 RADIUS -1", "Bad arguments for RADIUS"],
  ["SEARCH fig VSIM @v $q COMBINE LINEAR 2 ALPHA 1", "Missing required argument BETA"],
  ["SEARCH fig VSIM @v $q COMBINE RRF 2 WINDOW 1000001", "Bad arguments for WINDOW"],
  ["SEARCH fig VSIM @v $q COMBINE FUNCTION 0", "Bad arguments for COMBINE"],
  ["SEARCH fig YIELD_SCORE_AS s VSIM @v $q YIELD_SCORE_AS s", "specified more than once"],
  ['SEARCH "*=>[KNN 1 @v $q]" VSIM @v $q', "not allowed in FT.HYBRID SEARCH"],
  ['SEARCH fig VSIM @v $q FILTER "fig -@v:[VECTOR_RANGE 1 $q]"', "not allowed in FT.HYBRID VSIM FILTER"],
  ["SEARCH fig VSIM @v $q WITHCURSOR", "ERR WITHCURSOR is not supported in FT.HYBRID"],
  ["SEARCH fig VSIM @v $q EXPLAINSCORE GROUPBY 0", "EXPLAINSCORE is not supported with GROUPBY"],
])("%s is refused", (words, error) => {
  expect(hybrid(words)).toContain(error);
});

test("the replies in RESP2 and RESP3", () => {
  const peer = new Peer(node);
  const request = "FT.HYBRID i SEARCH plum VSIM @v $q LOAD 1 n LIMIT 0 1 PARAMS 2 q a".split(" ");
  const reply = (): string => peer.must(...request).replaceAll("\r\n", " ");
  expect(reply()).toMatch(
    /^\*8 \+total_results :4 \+results \*1 \*2 \$1 n \$1 1 \+warnings \*0 \+execution_time \$\d+ [\d.e-]+ $/,
  );
  peer.must("HELLO", 3);
  expect(reply()).toMatch(
    /^%4 \+total_results :4 \+results \*1 %1 \$1 n \$1 1 \+warnings \*0 \+execution_time ,[\d.e-]+ $/,
  );
});

test("a tag adds nothing to the text score", () => {
  must("FT.CREATE tagged PREFIX 1 z SCHEMA c TAG v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2");
  must("HSET z c red v b");
  const words = "SEARCH @c:{red} VSIM @v $q COMBINE LINEAR 4 ALPHA 1 BETA 1";
  expect(hybrid(words, "tagged")).toBe("1 | __key z __score 0.5");
});
