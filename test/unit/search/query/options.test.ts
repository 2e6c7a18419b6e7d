// The options of FT.SEARCH, and its vector clauses.
import { describe, expect, test } from "bun:test";
import { outcome, parse, VECTOR } from "../../../support/search/parsed-queries.ts";

describe("options", () => {
  test("have defaults", () => {
    expect(parse("*")).toEqual({
      filter: { kind: "all" },
      nearest: undefined,
      order: { by: "score" },
      offset: 0,
      limit: 10,
      needsScores: false,
      dialect: 1,
      content: "all",
      distanceName: undefined,
      showsScores: false,
      ignoresFrequencies: false,
      explainsScores: false,
      showsPayloads: false,
      showsSortKeys: false,
      timeoutMs: undefined,
    });
  });

  test.each<[string, object]>([
    ["limit 1 2 LIMIT 3 4", { offset: 3, limit: 4 }],
    ["SORTBY size", { order: { by: "field", field: 6, isDescending: false } }],
    ["SORTBY name desc", { order: { by: "field", field: 0, isDescending: true } }],
    ["RETURN 0", { content: "none" }],
    ["RETURN 1 name NOCONTENT", { content: "none" }],
    ["RETURN 4 $.x as y y", { content: [{ source: "$.x", label: "y" }] }],
    ["WITHSCORES TIMEOUT 70", { showsScores: true, needsScores: true, timeoutMs: 70 }],
    ["SCORER BM25STD LANGUAGE English WITHOUTCOUNT DIALECT 2", { dialect: 2 }],
  ])("%s", (options, expected) => expect(parse("*", options)).toMatchObject(expected));

  test.each([
    ["LIMIT 7", "LIMIT requires two arguments"],
    ["LIMIT 0 1.5", "LIMIT needs two numeric arguments"],
    ["LIMIT 7 0", "The `offset` of the LIMIT must be 0 when `num` is 0"],
    ["SORTBY size SORTBY name", "Multiple SORTBY steps are not allowed"],
    ["SORTBY weight", "Property `weight` not loaded nor in schema"],
    ["RETURN 2 name", "Bad arguments for RETURN: Expected an argument, but none provided"],
    ["RETURN 3 name AS as", "Alias for RETURN cannot be `AS`"],
    ["PARAMS 0", "Parameters must be specified in PARAM VALUE pairs"],
    ["PARAMS 2 x 1 PARAMS 2 y 1", "Multiple PARAMS are not allowed. Parameters can be defined only once"],
    ["PARAMS 4 x 1 x 1", "Duplicate parameter `x`"],
    ["DIALECT 5", "DIALECT requires a non negative integer >=1 and <= 4"],
    ["TIMEOUT soon", "TIMEOUT requires a non negative integer"],
    ["VERBATIM constructor", "Unknown argument `constructor` at position 2 for <main>"],
  ])("%s is an error", (options, error) => expect(outcome("*", options)).toBe(error));

  test.each(["SCORER BM25STD.NORM", "LANGUAGE chinese"])("%s is refused by name", (option) =>
    expect(outcome("*", option)).toBe(`ERR ${option} is not supported in FT.SEARCH`),
  );
});

describe("vector clauses", () => {
  const OPTIONS = `DIALECT 2 VERBATIM PARAMS 6 v ${VECTOR} k 7 label Gap`;
  const BAD_OPTION = "Error parsing vector similarity parameters:";

  test.each<[string, string, object]>([
    [
      "*=>[KNN 3 @graph $v]",
      "",
      {
        filter: { kind: "all" },
        nearest: { field: 10, vector: Float32Array.of(2), count: 3, efRuntime: 10 },
        order: { by: "distance", isDescending: false },
        distanceName: "__graph_score",
      },
    ],
    [
      "(cup mug) => [knn $k @graph $v ef_runtime $k HYBRID_POLICY BATCHES as $label]",
      "SORTBY Gap DESC",
      {
        filter: { kind: "and" },
        nearest: { count: 7, efRuntime: 7 },
        order: { by: "distance", isDescending: true },
      },
    ],
    [
      "*=>[KNN 1 @graph $v]=>{$EF_RUNTIME: 40; $yield_distance_as: gap}",
      "",
      { nearest: { efRuntime: 40 }, distanceName: "gap" },
    ],
    ["@name:cup=>[KNN 1 @flat $v]", "WITHSCORES", { filter: { kind: "term" }, order: { by: "score" } }],
    [
      "the=>[KNN 99999999999999999999 @flat $v]",
      "",
      { filter: { kind: "all" }, nearest: { count: 2 ** 30 } },
    ],
    [
      "@graph:[VECTOR_RANGE 0.5 $v]=>{$yield_distance_as: gap; $epsilon: 0.1} cup",
      "SORTBY gap",
      { nearest: undefined, distanceName: "gap", order: { by: "distance" } },
    ],
  ])("%s %s", (query, options, expected) =>
    expect(parse(query, `${OPTIONS} ${options}`)).toMatchObject(expected),
  );

  test.each([
    ["-@flat:[vector_range $k $v]", "not(flat[2 within 7])"],
    ["@flat:[VECTOR_RANGE -1 $v]", "Error parsing vector similarity query: negative radius (-1)"],
    ["cup mug=>[KNN 1 @flat $v]", "Syntax error"],
    ["(*=>[KNN 1 @flat $v])", "Syntax error"],
    ["*=>[KNN 1.5 @flat $v]", "Syntax error"],
    ["*=>[ANN 1 @flat $v]", "Syntax error: Expecting Vector Similarity command"],
    ["*=>[KNN $label @flat $v]", "Invalid numeric value (Gap) for parameter `label`"],
    ["*=>[KNN 1 @size $v]", "Expected a VECTOR field"],
    [
      "*=>[KNN 1 @flat $k]",
      "Error parsing vector similarity query: query vector blob size (1) does not match",
    ],
    ["*=>[KNN 1 @flat $v AS size]", "Property `size` already exists in schema"],
    ["*=>[KNN 1 @flat $v AS x]=>{$yield_distance_as: y}", "Distance field was specified twice"],
    ["*=>[KNN 1 @flat $v EF_RUNTIME 9]", `${BAD_OPTION} Invalid option`],
    ["*=>[KNN 1 @graph $v EF_RUNTIME 0]", `${BAD_OPTION} Invalid value was given`],
    ["*=>[KNN 1 @graph $v EF_RUNTIME 9]=>{$ef_runtime: 9}", `${BAD_OPTION} Parameter was specified twice`],
    ["*=>[KNN 1 @graph $v EPSILON 1]", `${BAD_OPTION} range query attributes`],
    ["*=>[KNN 1 @graph $v BATCH_SIZE 1]", `${BAD_OPTION} hybrid query attributes`],
    [
      "cup=>[KNN 1 @graph $v HYBRID_POLICY ADHOC_BF BATCH_SIZE 1]",
      `${BAD_OPTION} 'batch size' is irrelevant`,
    ],
    ["@flat:[VECTOR_RANGE 1 $v]=>{$yield_distance_as: x}=>[KNN 1 @flat $v]", "ERR $yield_distance_as on a"],
  ])("%s", (query, start) => expect(outcome(query, OPTIONS)).toStartWith(start));
});
