// Tests FT.CONFIG and the default dialect on one node.
import { beforeEach, expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { lineClient } from "../../../support/line-client.ts";
import { Peer } from "../../../support/node.ts";
import { searchNode } from "../../../support/search/bare-node.ts";

const { node, ask, must } = searchNode(fileScope());

beforeEach(() => void must("CONFIG SET search-timeout 5000 search-default-dialect 1"));

test("the options are other names of the directives", () => {
  expect(must("FT.CONFIG SET timeout 700; CONFIG GET search-timeout")).toEqual(["search-timeout", "700"]);
  expect(must("FT.CONFIG GET *")).toEqual([
    ["DEFAULT_DIALECT", "1"],
    ["TIMEOUT", "700"],
  ]);
  const peer = new Peer(node);
  peer.must("HELLO", "3");
  expect(peer.must("FT.CONFIG", "GET", "TIMEOUT")).toBe("%1\r\n+TIMEOUT\r\n$3\r\n700\r\n");
});

test.each(["SEARCH i", "AGGREGATE i", "EXPLAIN i", "PROFILE i SEARCH QUERY"])(
  "FT.%s uses the default dialect, unless it names one",
  (command) => {
    must("FLUSHALL; FT.CREATE i SCHEMA t TEXT");
    expect(ask(`FT.${command} (*)`)).toStartWith("-Syntax error");
    expect(must(`FT.CONFIG SET DEFAULT_DIALECT 2; FT.${command} (*)`)).toEqual(expect.anything());
    expect(ask(`FT.${command} (*) DIALECT 1`)).toStartWith("-Syntax error");
  },
);

test.each([3, 4])("with the default dialect %d, only a search returns all matches of a path", (dialect) => {
  must("FLUSHALL; FT.CREATE i ON JSON SCHEMA $[*] AS n NUMERIC; JSON.SET k $ [1,2]");
  must(`FT.CONFIG SET DEFAULT_DIALECT ${dialect}`);
  expect(must("FT.SEARCH i (*) RETURN 1 n")).toEqual([1, "k", ["n", "[1,2]"]]);
  expect(must("FT.AGGREGATE i (*) LOAD 1 n")).toEqual([1, ["n", "1"]]);
});

test.each([
  ["GET", "wrong number of arguments"],
  ["SET TIMEOUT", "wrong number of arguments"],
  ["HELP TIMEOUT", "FT.CONFIG HELP is not supported"],
  ["GET MINPREFIX", "the option MINPREFIX is not supported"],
  ["SET * 1", "the option * is not supported"],
  ["SET DEFAULT_DIALECT 5", "between 1 and 4"],
])("FT.CONFIG %s is an error", (words, error) => expect(ask(`FT.CONFIG ${words}`)).toContain(error));

test.each([
  ["+@search", [false, false]],
  ["+@all -config|set", [true, false]],
  ["+config +ft.config|get", [true, false]],
  ["+config +@search", [true, true]],
])("a user with %s may get and set: %j", (rules, expected) => {
  must(`ACL SETUSER u reset on nopass ${rules}`);
  const isAllowed = (words: string) =>
    !String(lineClient(node).ask(`AUTH u any; FT.CONFIG ${words}`)).startsWith("-NOPERM");
  expect(["GET TIMEOUT", "SET TIMEOUT 1"].map(isAllowed)).toEqual(expected);
});

test("a denial names the command that the user lacks", () => {
  must("ACL SETUSER u reset on nopass +@all -config|set -ft.search; ACL LOG RESET");
  const client = lineClient(node);
  expect(client.ask("AUTH u any; FT.CONFIG SET TIMEOUT 1")).toContain("'config|set' command");
  expect(must("ACL LOG 1")).toEqual([expect.arrayContaining(["config|set"])]);
  expect(client.ask("FT.PROFILE i SEARCH QUERY *")).toContain("'ft.search' command");
  expect(must("ACL DRYRUN u FT.CONFIG SET TIMEOUT 1")).toContain("'config|set' command");
});

const renamed = searchNode(fileScope(), { "rename-command": "CONFIG SECRET" });

test("FT.CONFIG is no way around rename-command", () => {
  expect(renamed.ask("FT.CONFIG SET TIMEOUT 1")).toStartWith("-ERR FT.CONFIG is disabled");
});
