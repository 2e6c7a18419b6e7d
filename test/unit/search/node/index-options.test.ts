// The options of FT.CREATE that save memory in RediSearch.
import { describe, expect, test } from "bun:test";
import { parseDefinition, validated } from "../../../../src/search/definition/parse.ts";
import { fileScope } from "../../../support/cleanup.ts";
import type { Plain } from "../../../support/resp.ts";
import { searchNode, valueIn } from "../../../support/search/bare-node.ts";

const scope = fileScope();

test.each(["PAYLOAD_FIELD p", "NOOFFSETS", "NOFIELDS", "NOFREQS"])("%s is stored", (option) => {
  const definition = parseDefinition(`i ${option} SCHEMA t TEXT`.split(" "));
  expect(validated(definition)).toEqual(definition);
});

describe("storage options", () => {
  function node(option: string) {
    const server = searchNode(scope);
    server.must(`FT.CREATE i ${option} SCHEMA t TEXT u TEXT g TAG`);
    server.must('HSET a t "tea cup cup" g x; HSET b t "tea tea cup" g x');
    return server;
  }

  test.each([
    ["NOOFFSETS", `'x | -"tea cup"'`, "NOOFFSETS"],
    ["NOOFFSETS", "'tea cup' SLOP 1", "NOOFFSETS"],
    ["NOOFFSETS", "'(tea cup)=>{$inorder: true}'", "NOOFFSETS"],
    ["NOOFFSETS", "tea SUMMARIZE", "NOHL"],
    ["NOFIELDS", "@u:tea", "NOFIELDS"],
    ["NOFIELDS", "tea INFIELDS 1 u", "NOFIELDS"],
  ])("%s refuses %s", (option, query, cause) => {
    const server = node(option);
    expect(server.ask(`FT.SEARCH i ${query}`)).toContain(`an index without ${cause}`);
    expect(server.must("FT.SEARCH i 'cups tea @g:{x}' LIMIT 0 0")).toEqual([2]);
  });

  test.each([
    ["NOHL", [2, "b", "2", "a", "1"]],
    ["NOFREQS", [2, "a", "1", "b", "1"]],
  ])("the scores with %s", (option, reply) => {
    const server = node(option);
    expect(server.must("FT.SEARCH i tea VERBATIM SCORER DISMAX WITHSCORES NOCONTENT")).toEqual(reply);
    const rows = server.must("FT.AGGREGATE i tea VERBATIM SCORER DISMAX ADDSCORES SORTBY 2 @__score DESC");
    expect((rows as Plain[])[1]).toEqual(["__score", reply[2]!]);
    expect(valueIn(server.must("FT.INFO i"), "index_options")).toEqual([option]);
  });
});

describe("SVS-VAMANA", () => {
  const SCHEMA = "SCHEMA v VECTOR SVS-VAMANA";
  const words = (options: string) => {
    const list = `TYPE FLOAT16 DIM 2 DISTANCE_METRIC L2 ${options}`.split(" ");
    return `i ${SCHEMA} ${list.length} ${list.join(" ")}`;
  };
  const OPTIONS = "COMPRESSION leanvec4x8 REDUCE 1 SEARCH_WINDOW_SIZE 40";

  test("is stored with its parameters", () => {
    const definition = parseDefinition(words(OPTIONS).split(" "));
    expect(definition.fields).toMatchObject([{ algorithm: "HNSW", efRuntime: 40 }]);
    expect(validated(definition)).toEqual(definition);
  });

  test("finds neighbours, and accepts its hints", () => {
    const server = searchNode(scope);
    server.must(`FT.CREATE ${words(OPTIONS)}; HSET a v AAAA; HSET b v BBBB; HSET c v CCCC`);
    expect((valueIn(server.must("FT.INFO i"), "attributes") as Plain[][])[0]!.join(" ")).toMatch(
      /algorithm SVS-VAMANA .* compression LeanVec4x8 reduce 1 search_window_size 40$/,
    );
    const search = (hints: string) =>
      server.ask(`FT.SEARCH i '*=>[KNN 2 @v $q]=>{${hints}}' PARAMS 2 q CCCC NOCONTENT DIALECT 2`);
    expect(search("$SHARD_K_RATIO: 0.1;$SEARCH_WINDOW_SIZE: 5;$USE_SEARCH_HISTORY: ON")).toEqual([
      2,
      "c",
      "b",
    ]);
    expect(search("$SHARD_K_RATIO: 1.1")).toContain("Invalid value");
    expect(search("$EF_RUNTIME: 5")).toContain("Invalid option");
  });

  test.each([
    ["TYPE INT8", "FLOAT32 or FLOAT16"],
    ["M 4", "Bad arguments for algorithm SVS-VAMANA: M"],
    ["COMPRESSION zip", "Unknown argument"],
    ["TRAINING_THRESHOLD 2048", "needs a COMPRESSION"],
    ["COMPRESSION LVQ8 REDUCE 1", "needs a LeanVec"],
    ["COMPRESSION LeanVec8x8 REDUCE 2", "less than DIM"],
  ])("refuses %s", (options, error) =>
    expect(() => parseDefinition(words(options).split(" "))).toThrow(error),
  );
});
