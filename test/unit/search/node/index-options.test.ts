// The options of FT.CREATE that save memory in RediSearch.
import { describe, expect, test } from "bun:test";
import { needsRelease5 } from "../../../../src/search/definition/model.ts";
import { parseDefinition, validated } from "../../../../src/search/definition/parse.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { searchNode, valueIn } from "../../../support/search/bare-node.ts";

const scope = fileScope();

test.each(["PAYLOAD_FIELD p", "NOOFFSETS", "NOFIELDS", "NOFREQS"])(
  "%s is stored, and kept from 0.4.0",
  (option) => {
    const definition = parseDefinition(`i ${option} SCHEMA t TEXT`.split(" "));
    expect(validated(definition)).toEqual(definition);
    expect(needsRelease5(definition)).toBe(true);
  },
);

describe("storage options", () => {
  function node(option) {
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
    expect(rows[1]).toEqual(["__score", reply[2]]);
    expect(valueIn(server.must("FT.INFO i"), "index_options")).toEqual([option]);
  });
});
