// Tests the search commands on one node: their replies, errors and limits, and how they fit with other features.
import { beforeEach, expect, test } from "bun:test";
import { parseSearch } from "../../../../src/search/query/parse.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { lineClient } from "../../../support/line-client.ts";
import { Peer } from "../../../support/node.ts";
import { longTest } from "../../../support/repetitions.ts";
import { searchNode, valueIn } from "../../../support/search/bare-node.ts";

const scope = fileScope();
const { node, ask, must, find, repeat } = searchNode(scope);

beforeEach(() => {
  must("SELECT 0; FLUSHALL; FT.CREATE i PREFIX 1 d: SCHEMA name TEXT size NUMERIC");
  must("HSET d:1 name fig size 2; HSET d:2 name date size 1; HSET other name fig");
});

test("FT.ALTER indexes the new fields of existing keys, also in a transaction", () => {
  must("HSET d:1 weight 5 note ripe");
  const search = "FT.SEARCH i '@weight:[5 5] @note:ripe fig' NOCONTENT DIALECT 2";
  expect(must(`MULTI; FT.ALTER i SCHEMA ADD weight NUMERIC note TEXT; ${search}; EXEC`)).toEqual([
    "OK",
    [1, "d:1"],
  ]);
  expect(ask("FT.ALTER i SCHEMA ADD a TAG b")).toBe("-Field `b` does not have a type");
  expect(valueIn(must("FT.INFO i"), "attributes")).toHaveLength(4);
});

test("FT.DEL deletes a key, if the index exists and the user may run DEL on the key", () => {
  expect(ask("FT.DEL missing d:1")).toContain("no such index");
  expect(ask("FT.DEL i d:1 d:2")).toBe("-ERR syntax error");
  for (const rules of ["~* +@all -del", "~d:2 +@all"]) {
    must(`ACL SETUSER deleter reset on nopass ${rules}`);
    expect(lineClient(node).ask("AUTH deleter any; FT.DEL i d:1")).toStartWith("-NOPERM");
  }
  expect([must("FT.DEL i d:1 DD"), must("FT.DEL i d:1"), must("EXISTS d:1")]).toEqual([1, 0, 0]);
  expect(find()).toEqual(["d:2"]);
});

test("a search replies with an array in RESP2 and a map in RESP3", () => {
  const peer = new Peer(node);
  const search = (): string =>
    peer.must("FT.SEARCH", "i", "fig", "RETURN", "1", "size").replaceAll("\r\n", " ");
  expect(search()).toBe("*3 :1 $3 d:1 *2 $4 size $1 2 ");
  peer.must("HELLO", "3");
  expect(search()).toBe(
    "%5 +attributes *0 +format +STRING +results *1 %3 +id $3 d:1 +extra_attributes %1 $4 size $1 2 +values *0 " +
      "+total_results :1 +warning *0 ",
  );
  expect(peer.must("FT._LIST")).toBe("~1\r\n+i\r\n");
});

test.each([
  ["FT.SEARCH j *", /^-j: no such index/],
  ["FT.INFO j", /^-j: no such index/],
  ["FT.DROPINDEX j", /^-Unknown Index name$/],
  ["FT.DROPINDEX i KEEP", /^-Unknown argument$/],
  ["FT.CREATE i SCHEMA a TAG", /^-Index already exists$/],
  ["FT.ALTER j SCHEMA ADD a TAG", /^-j: no such index/],
  ["FT.ALTER i SCHEMA ADD", /^-ERR wrong number of arguments for 'FT.ALTER'/],
  ["FT.ALTER i ADD a TAG", /^-ALTER must be followed by SCHEMA$/],
  ["FT.ALTER i SCHEMA DROP a", /^-Unknown action passed to ALTER SCHEMA$/],
  ["FT.ALTER i SKIPINITIALSCAN SCHEMA ADD a TAG", /^-ERR FT.ALTER does not support SKIPINITIALSCAN$/],
  ["FT.ALTER i SCHEMA ADD a TAG size TAG", /^-Duplicate field in schema - size$/],
  ["FT.ALTER i SCHEMA ADD SORTABLE TAG", /^-ERR SORTABLE would be read as an option/],
  ["FT.SEARCH i", /^-ERR wrong number of arguments for 'FT.SEARCH'/],
  ["FT._LIST WITHDEFINITIONS ALL", /^-ERR wrong number of arguments for 'FT._LIST'/],
  [
    "FT.AGGREGATE i * ADDSCORES SCORER BM25STD.NORM",
    /^-ERR SCORER BM25STD.NORM is not supported in FT.AGGREGATE$/,
  ],
  ["ft.spellcheck i word", /^-ERR FT.SPELLCHECK is not supported/],
  ["FT.NOTHING", /^-ERR unknown command/],
])("%s is refused", (request, error) => {
  expect(ask(request)).toMatch(error);
  expect(must("FT._LIST")).toEqual(["i"]);
});

test("only the supported commands are listed", () => {
  const names =
    "_list aggregate aliasadd aliasdel aliaslist aliasupdate alter config create cursor del dropindex explain explaincli hybrid info profile search syndump synupdate tagvals sugadd sugdel sugget suglen"
      .split(" ")
      .map((name) => `ft.${name}`);
  expect(must("COMMAND LIST FILTERBY MODULE search")).toEqual(names);
  expect(must("ACL CAT search")).toEqual(names);
});

test("a name with a line break cannot break FT._LIST", () => {
  expect(must('FT.CREATE "a\\r\\n+b" SCHEMA a TAG; FT._LIST')).toEqual(["i", "a\r\n+b"]);
});

test("a flush of database 0 drops the indexes, and a flush of another database does not", () => {
  expect(must("SELECT 1; FLUSHDB; FT._LIST")).toEqual(["i"]);
  expect(find()).toEqual(["d:1", "d:2"]);
  expect(must("SELECT 0; FLUSHDB; FT._LIST")).toEqual([]);
});

test("a transaction and a script see their own writes", () => {
  const replies = must("MULTI; HSET d:3 name yam; FT.SEARCH i yam NOCONTENT; DEL d:3; FT.SEARCH i yam; EXEC");
  expect(replies).toEqual([1, [1, "d:3"], 1, [0]]);
  const script =
    "redis.call('HSET', 'd:4', 'name', 'yam') return redis.call('FT.SEARCH', 'i', 'yam', 'NOCONTENT')";
  expect(must(`EVAL "${script}" 0`)).toEqual([1, "d:4"]);
});

test("SORTBY reads a field that is not SORTABLE, and puts documents without it last", () => {
  must("HSET d:3 size 3; HSET d:4 name plum");
  expect(must("FT.SEARCH i * NOCONTENT SORTBY name")).toEqual([4, "d:2", "d:1", "d:4", "d:3"]);
  expect(must("FT.SEARCH i * NOCONTENT SORTBY name DESC LIMIT 1 2")).toEqual([4, "d:1", "d:2"]);
});

test.each([
  ["loading", "fig"],
  ["sorting", "fig NOCONTENT SORTBY name"],
])("the time limit covers %s", (_, words) => {
  repeat(5, "redis.call('HSET', 'd:' .. n, 'name', 'fig' .. string.rep(' ', 100000))");
  const request = parseSearch(node.layers.base.catalog.definitions()[0]!, words.split(" "));
  const everything = { slots: undefined, keyPatterns: undefined };
  const search = (isOverdue: boolean) =>
    node.layers.search.indexes.search("i", request, everything, () => isOverdue);
  expect(search(false).total).toBe(5);
  expect(() => search(true)).toThrow("Timeout limit was reached");
});

test.each([
  [5000, undefined, 5000],
  [5000, 0, 5000],
  [5000, 100, 100],
  [5000, 9000, 5000],
  [0, 100, 100],
  [0, undefined, 0],
])("search-timeout %d and TIMEOUT %p give a limit of %d", (configuredMs, timeoutMs, limitMs) => {
  must(`CONFIG SET search-timeout ${configuredMs}`);
  const actualMs = node.layers.search.indexes.timeLimitMs({ timeoutMs });
  must("CONFIG SET search-timeout 0");
  expect(actualMs).toBe(limitMs);
});

longTest("results that are too large give an error", () => {
  const [peer, value] = [new Peer(node), Buffer.alloc(2 ** 22)];
  for (let n = 0; n < 65; n++) peer.must("HSET", `d:${n}`, "unindexed", value);
  expect(ask("FT.SEARCH i * LIMIT 0 100")).toStartWith("-ERR the results exceed");
});

test("the number of indexes is limited", () => {
  repeat(999, "redis.call('FT.CREATE', 'i' .. n, 'PREFIX', 1, 'none', 'SCHEMA', 'a', 'NUMERIC')");
  expect(ask("FT.CREATE more SCHEMA a TAG")).toBe("-Maximum number of indexes (1000) reached");
});

test("INFO and MEMORY STATS show search only while there is an index", () => {
  const bytes = valueIn(must("MEMORY STATS"), "search.indexes");
  expect(bytes).toBeGreaterThan(0);
  expect(must("INFO")).toContain(`search_used_memory_indexes:${bytes}\r\n`);
  expect(must("FT.DROPINDEX i; INFO")).not.toContain("# Search");
  expect(must("MEMORY STATS")).not.toContain("search.indexes");
  expect(must("INFO search")).toContain("search_number_of_indexes:0");
});

test("MONITOR shows a search, and none of its reads", () => {
  const monitor = lineClient(node);
  monitor.must("MONITOR");
  find("fig");
  expect(monitor.takeMessages()).toEqual([expect.stringContaining('"FT.SEARCH" "i" "fig"')]);
  monitor.must("RESET");
});

test("a renamed command works under its new name, and keeps its ACL name", () => {
  const renamed = searchNode(scope, { "rename-command": "FT.SEARCH FIND" });
  renamed.must("FT.CREATE i SCHEMA a TAG; HSET k a b; HSET l a b");
  expect(renamed.ask("FT.SEARCH i *")).toStartWith("-ERR unknown command");
  expect(renamed.must("ACL SETUSER u on nopass ~k +ft.search; AUTH u p; FIND i * NOCONTENT")).toEqual([
    1,
    "k",
  ]);
});
