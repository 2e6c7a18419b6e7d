// Aliases and synonyms on one node.
import { describe, expect, test } from "bun:test";
import { revisionOf, supersedes, type Version } from "../../../../src/catalog/catalog.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { readLog } from "../../../support/deferred.ts";
import { lineClient } from "../../../support/line-client.ts";
import type { Plain } from "../../../support/resp.ts";
import { keysOf, type SearchNode, searchNode, valueIn } from "../../../support/search/bare-node.ts";

const scope = fileScope();

/** The index `i` has the alias `live` and the keys `a:*`. The index `j` has the keys `b:*`. */
function start(): SearchNode {
  const server = searchNode(scope);
  server.must("FT.CREATE i PREFIX 1 a: SCHEMA t TEXT u TEXT NOSTEM");
  server.must("FT.CREATE j PREFIX 1 b: SCHEMA t TEXT");
  for (const line of ["HSET a:1 t boy", "HSET a:2 t child", "HSET b:1 t girl", "FT.ALIASADD live i"])
    server.must(line);
  return server;
}

const live = (server: SearchNode): string[] => keysOf(server.must("FT.SEARCH live * NOCONTENT"));

test.each([
  ["FT.ALIASADD live j", "Alias already exists"],
  ["FT.ALIASADD other live", "Unknown index name (or name is an alias itself)"],
  ["FT.ALIASUPDATE live none", "Unknown index name (or name is an alias itself)"],
  ["FT.ALIASUPDATE j i", "Alias conflicts with an existing index name"],
  ["FT.ALIASDEL i", "Alias does not exist"],
  ["FT.ALIASDEL live i", "wrong number of arguments"],
  ["FT.ALIASADD live", "wrong number of arguments"],
  ["FT.ALIASLIST live", "SEARCH_INDEX_NOT_FOUND"],
  ["FT.CREATE live SCHEMA t TEXT", "Index already exists"],
  ["FT.CREATE k ALIASES 1 live SCHEMA t TEXT", "Unknown argument `ALIASES`"],
  ["FT.CREATE k SYNONYMS g 1 x SCHEMA t TEXT", "Unknown argument `SYNONYMS`"],
  ["FT.SYNUPDATE none g x", "no such index"],
  ["FT.SYNUPDATE i g", "wrong number of arguments"],
  ["FT.SYNDUMP none", "no such index"],
])("%s is refused", (line, error) => {
  const server = start();
  expect(server.ask(line)).toContain(error);
  expect(live(server)).toEqual(["a:1", "a:2"]);
});

describe("an alias", () => {
  test("moves and disappears without a rebuild", () => {
    const server = start();
    const { maintenance } = server.node.layers.search;
    const before = [maintenance.get("i")!.entries, maintenance.get("j")!.entries];
    server.must("FT.ALIASUPDATE live j");
    server.must("FT.SYNUPDATE live g x y");
    expect(live(server)).toEqual(["b:1"]);
    expect(["i", "j"].map((name) => server.must(`FT.ALIASLIST ${name}`))).toEqual([[], ["live"]]);
    server.must("FT.ALIASDEL live");
    expect(server.ask("FT.SEARCH live *")).toContain("live: no such index");
    expect(maintenance.get("i")!.entries).toBe(before[0]);
    expect(maintenance.get("j")!.entries).toBe(before[1]);
  });

  test("stands for its index in the other commands, and survives a reload", () => {
    const server = start();
    server.must("FT.ALTER live SCHEMA ADD n NUMERIC");
    server.must("FT.SYNUPDATE live g boy child");
    server.must("DEBUG RELOAD");
    expect(valueIn(server.must("FT.INFO live"), "index_name")).toBe("i");
    expect(server.must("FT.AGGREGATE live boy GROUPBY 0 REDUCE COUNT 0 AS c")).toEqual([1, ["c", "2"]]);
    server.must("FT.DROPINDEX live DD");
    expect([server.must("FT._LIST"), server.must("KEYS *")]).toEqual([["j"], ["b:1"]]);
  });

  test.each(["FT.DROPINDEX i", "FLUSHDB"])("does not return after %s", (line) => {
    const server = start();
    server.must(line);
    server.must("FT.CREATE i SCHEMA t TEXT");
    expect(server.ask("FT.SEARCH live *")).toContain("no such index");
  });

  test("belongs to its database, and queries from another reach that of database 0", () => {
    const server = start();
    server.must("SELECT 1");
    expect(live(server)).toEqual(["a:1", "a:2"]);
    expect(server.ask("FT.ALIASDEL live")).toBe("-Alias does not exist");
    server.must("FT.CREATE k SCHEMA t TEXT");
    server.must("FT.ALIASADD live k");
    expect(live(server)).toEqual([]);
  });

  test("moves in one unit of the log", () => {
    const server = start();
    const takeLog = readLog(server.node);
    server.must("FT.ALIASUPDATE live j");
    expect(String(takeLog())).toMatch(/MULTI.*slotmesh:index.*slotmesh:index.*EXEC/s);
  });

  test("keeps its cursors when it moves and its former index is dropped", () => {
    const server = start();
    const [, id] = server.must("FT.AGGREGATE live * LOAD 1 t WITHCURSOR COUNT 1") as Plain[];
    server.must("FT.ALIASUPDATE live j");
    server.must("FT.DROPINDEX i");
    expect(server.must(`FT.CURSOR READ live ${id as number}`)).toEqual([[1, ["t", expect.any(String)]], id!]);
  });

  test.each([
    ["~* +@all -ft.create", "FT.ALIASUPDATE live j", /^-NOPERM/],
    ["~* +@all -@hash", "FT.SYNUPDATE i g x", /^-NOPERM/],
    ["~* +@all -ft.dropindex", "FT.ALIASDEL live", /^-NOPERM/],
    ["~* +@all -ft.dropindex +ft.dropindex|own", "FT.ALIASADD own j", /^-NOPERM/],
    ["~* +@read", "FT.ALIASDEL live", /^-NOPERM/],
    ["~b:* +@search", "FT.ALIASUPDATE live j", /^-NOPERM FT.ALIASUPDATE needs read and write access/],
    ["~b:* +@search", "FT.SYNUPDATE live g x", /^-NOPERM FT.SYNUPDATE needs read and write access/],
    ["~b:* +@search", "FT.ALIASADD own j", /^OK$/],
    ["~* +ft.aliasupdate|live", "FT.ALIASUPDATE live j", /^OK$/],
    ["~a:1 +ft.search|live", "FT.SEARCH live * NOCONTENT", /^1,a:1$/],
  ])("with the rules %s, %s replies %p", (rules, line, expected) => {
    const server = start();
    server.must(`ACL SETUSER u on nopass ${rules}`);
    const user = lineClient(server.node);
    user.must("AUTH u x");
    expect([user.ask(line)].flat().join()).toMatch(expected);
  });
});

describe("synonyms", () => {
  test("expand a word to all its groups, but not further, nor in a phrase or with VERBATIM", () => {
    const server = start();
    server.must('HSET a:3 t "small baby"');
    server.must("HSET a:4 u baby");
    server.must("FT.SYNUPDATE i one BOY child");
    server.must("FT.SYNUPDATE i two SKIPINITIALSCAN child");
    server.must("FT.SYNUPDATE i two baby child");
    expect(server.must("FT.SYNDUMP i")).toEqual(["boy", ["one"], "child", ["one", "two"], "baby", ["two"]]);
    expect(server.find("Child")).toEqual(["a:1", "a:2", "a:3", "a:4"]);
    expect(server.find("boy")).toEqual(["a:1", "a:2"]);
    expect(server.find("@u:child")).toEqual(["a:4"]);
    expect(server.find("-boy")).toEqual(["a:3", "a:4"]);
    expect(server.find("small child")).toEqual(["a:3"]);
    expect(server.find('\\"small child\\"')).toEqual([]);
    expect(server.must("FT.SEARCH i child VERBATIM NOCONTENT")).toEqual([1, "a:2"]);
  });

  test.each([0, 1])("grow the log of database %d only by the new words", (database) => {
    const [server, replica] = [searchNode(scope), searchNode(scope)];
    const takeLog = readLog(server.node);
    server.must(`SELECT ${database}; FT.CREATE i SCHEMA t TEXT`);
    for (let n = 0; n < 100; n++) server.must(`FT.SYNUPDATE i g${n % 10} "Word ${n}" skipinitialscan`);
    const records = String(takeLog()).match(/slotmesh:.*/g)!;
    expect(Math.max(...records.map(({ length }) => length))).toBeLessThan(200);
    for (const record of records) replica.node.layers.persistence.storedCatalog.replay(record);
    const [ours, theirs] = [server, replica].map(({ node }) =>
      node.layers.base.catalogs.of(database).entries(),
    );
    expect(theirs).toEqual(ours!);
  });

  test("have a limit in an index and in a query", () => {
    const server = start();
    server.must(`FT.SYNUPDATE i g boy ${Array.from({ length: 9999 }, (_, n) => `w${n}`).join(" ")}`);
    expect(server.ask("FT.SYNUPDATE i h x")).toBe("-Index is limited to 10000 words in synonym groups");
    expect(server.find("w7")).toEqual(["a:1"]);
    expect(server.ask('FT.SEARCH i "w7 w8"')).toMatch(/^-.*10000 synonyms/);
  });
});

test("every revision supersedes the one before, also after 9999", () => {
  let version: Version = { counter: 1, origin: "root+9990+z" };
  for (let n = 0; n < 20; n++) {
    const known = { name: "i", version, definition: true };
    version = revisionOf(version, "a");
    expect(supersedes({ ...known, version }, known)).toBe(true);
  }
});
