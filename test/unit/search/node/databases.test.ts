// Tests the search indexes of several databases on a single server.
import { beforeEach, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { monotonicMs } from "../../../../src/io/clock.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { lineClient } from "../../../support/line-client.ts";
import type { Plain } from "../../../support/resp.ts";
import { searchNode, valueIn } from "../../../support/search/bare-node.ts";

const scope = fileScope();
const { node, ask, must, find, repeat, settle } = searchNode(scope);
const NO_INDEX = expect.stringMatching(/^-i: no such index/);

function findIn(database: number): string[] {
  must(`SELECT ${database}`);
  return find();
}

/** Databases 0 and 1 have an index `i`. Database 2 has only a key. */
beforeEach(() => {
  must("SELECT 0; FLUSHALL; FT.CREATE i PREFIX 1 d: SCHEMA n NUMERIC; HSET d:zero n 0");
  must("SELECT 2; HSET d:two n 2");
  must("SELECT 1; HSET d:one n 1; FT.CREATE i PREFIX 1 d: SCHEMA n NUMERIC t TAG");
});

test("two databases have an index of the same name", () => {
  must("HSET d:zero n 5 t a");
  expect(must("FT.SEARCH i @t:{a}")).toEqual([1, "d:zero", ["n", "5", "t", "a"]]);
  expect(must("FT.AGGREGATE i @t:{a} LOAD 1 n")).toEqual([1, ["n", "5"]]);
  expect(valueIn(must("FT.INFO i"), "attributes")).toHaveLength(2);
  expect(ask("FT.CREATE i SCHEMA n NUMERIC")).toBe("-Index already exists");
  expect(must("SELECT 0; FT.SEARCH i *")).toEqual([1, "d:zero", ["n", "0"]]);
  expect(must("INFO search")).toMatch(/search_number_of_indexes:2\r[^]*search_index_databases:0,1\r/);
});

test.each([
  ["DEL d:one", ["d:zero"], []],
  ["PEXPIREAT d:one 1", ["d:zero"], []],
  ["RENAME d:one d:new", ["d:zero"], ["d:new"]],
  ["MOVE d:one 0", ["d:one", "d:zero"], []],
  ["SELECT 0; COPY d:zero d:new DB 1", ["d:zero"], ["d:new", "d:one"]],
  ["SWAPDB 0 1", ["d:one"], ["d:zero"]],
  ["SWAPDB 2 1", ["d:zero"], ["d:two"]],
  ["SWAPDB 1 3", ["d:zero"], []],
  ["DEBUG RELOAD", ["d:zero"], ["d:one"]],
  [
    "SAVE; DEL d:one; SELECT 0; DEL d:zero; SELECT 2; DEL d:two; DEBUG RELOAD NOSAVE NOFLUSH",
    ["d:zero"],
    ["d:one"],
  ],
  ["EVAL \"redis.call('SELECT', 0) redis.call('HSET', 'd:new', 'n', 1)\" 0", ["d:new", "d:zero"], ["d:one"]],
])("the indexes follow %s", (requests, zero, one) => {
  must(requests);
  expect([findIn(0), findIn(1)]).toEqual([zero, one]);
});

test.each([
  ["SELECT 0; FLUSHDB", [[], [expect.anything()]]],
  ["SELECT 1; FLUSHDB", [[expect.anything()], []]],
  ["FT.DROPINDEX i", [[expect.anything()], []]],
  ["FLUSHALL", [[], []]],
])("%s drops only its indexes", (requests, lists) => {
  must(requests);
  expect([0, 1].map((database) => must(`SELECT ${database}; FT._LIST WITHDEFINITIONS OWN`))).toEqual(lists);
});

test("a script and a transaction create and query the index of their database", () => {
  const script = "redis.call('SELECT', 2) redis.call('FT.CREATE', 'i', 'SCHEMA', 'n', 'NUMERIC')";
  expect(must(`EVAL "${script} return redis.call('FT.SEARCH', 'i', '*', 'NOCONTENT')" 0`)).toEqual([
    1,
    "d:two",
  ]);
  expect(
    must("MULTI; HSET d:one u x; FT.ALTER i SCHEMA ADD u TAG; FT.SEARCH i @u:{x} NOCONTENT; EXEC"),
  ).toEqual([1, "OK", [1, "d:one"]]);
  expect(valueIn(must("SELECT 0; FT.INFO i"), "attributes")).toHaveLength(1);
});

test.each([0, 8000])("DD deletes only its database's documents, among %d other keys", (count) => {
  must(`HSET d:zero n 1; DEBUG POPULATE ${count}`);
  const client = lineClient(node);
  client.must("SELECT 1");
  const reply = client.ask("FT.DROPINDEX i DD");
  must("SELECT 0; HSET d:one n 1; SELECT 2; FLUSHDB");
  settle();
  expect(count === 0 ? [reply] : client.takeMessages()).toEqual(["OK"]);
  expect([must("SELECT 1; KEYS d:*"), findIn(0)]).toEqual([[], ["d:one", "d:zero"]]);
});

test("a TEMPORARY index deletes only its database's documents", () => {
  must("SELECT 2; FT.CREATE i TEMPORARY 1 SCHEMA n NUMERIC");
  const { maintenance, search } = node.layers.search;
  maintenance.get("i", 2)!.usedAtMs = monotonicMs() - 2000;
  node.layers.writes.frame.run(() => search.tick());
  settle();
  expect([must("DBSIZE"), must("FT._LIST WITHDEFINITIONS OWN")]).toEqual([0, []]);
  expect([findIn(0), findIn(1)]).toEqual([["d:zero"], ["d:one"]]);
});

test("a search waits for the index of its own database", () => {
  must("SELECT 2");
  repeat(6000, "redis.call('HSET', 'd:' .. n, 'n', n)");
  const client = lineClient(node);
  client.must("SELECT 2; FT.CREATE i SCHEMA n NUMERIC");
  node.layers.search.maintenance.get("i", 2)!.reset();
  expect(client.ask("FT.SEARCH i * LIMIT 0 0")).toBeUndefined();
  settle();
  expect(client.takeMessages()).toEqual([[6001]]);
});

test("a cursor belongs to its database", () => {
  const [, id] = must("FT.AGGREGATE i * WITHCURSOR COUNT 1") as Plain[];
  for (const database of [0, 2])
    expect(ask(`SELECT ${database}; FT.CURSOR READ i ${id}`)).toMatch(/^-Cursor not found/);
  expect(must(`SELECT 0; FT.DROPINDEX i; SELECT 1; FT.CURSOR DEL i ${id}`)).toBe("OK");
});

test("an RDB does not give the index to database 0 of an earlier release", () => {
  must("SELECT 0; FLUSHDB; SAVE");
  expect(readFileSync(node.persistence.path, "latin1")).not.toContain("slotmesh-index");
});

test("a record for a database that cannot have indexes is refused", () => {
  for (const database of [16, 17, 48])
    expect(() =>
      node.layers.persistence.storedCatalog.replay(`slotmesh:db-index ${database} 1 a i SCHEMA n NUMERIC`),
    ).toThrow("which slotmesh does not have");
});

test("a solo node with an index outside database 0 does not join a cluster", () => {
  const solo = searchNode(scope, { "cluster-enabled": "yes", "cluster-solo": "yes" });
  solo.must("SELECT 1; FT.CREATE i SCHEMA n NUMERIC");
  expect(solo.ask("CLUSTER ADDSLOTS 0")).toMatch("database 1 has search indexes");
  expect(solo.must("FT.DROPINDEX i; SELECT 0; CLUSTER ADDSLOTS 0")).toBe("OK");
});

describe("an index of database 0", () => {
  test("answers the queries of a database that lacks the name", () => {
    must("SELECT 2; FT.CREATE other SCHEMA n NUMERIC");
    expect(find()).toEqual(["d:zero"]);
    const [chunk, id] = must("FT.AGGREGATE i * LOAD 1 n WITHCURSOR COUNT 1") as Plain[];
    expect([chunk, must(`FT.CURSOR DEL i ${id}`)]).toEqual([[1, ["n", "0"]], "OK"]);
  });

  test("is described only to a database without indexes", () => {
    expect([must("SELECT 2; FT._LIST"), valueIn(must("FT.INFO i"), "index_name")]).toEqual([["i"], "i"]);
    expect(must("FT._LIST WITHDEFINITIONS OWN")).toEqual([]);
    must("FT.CREATE other SCHEMA n NUMERIC");
    expect([must("FT._LIST"), ask("FT.INFO i")]).toEqual([["other"], NO_INDEX]);
    expect(ask("FT.INFO i")).toMatch("SELECT 0");
    expect(ask("FT.INFO j")).not.toMatch("SELECT 0");
  });

  test("is altered only from a database without indexes", () => {
    must("SELECT 0; HSET d:zero t a; SELECT 2; FT.ALTER i SCHEMA ADD t TAG");
    expect(must("FT.SEARCH i @t:{a} NOCONTENT")).toEqual([1, "d:zero"]);
    expect(ask("FT.CREATE other SCHEMA n NUMERIC; FT.ALTER i SCHEMA ADD u TAG")).toEqual(NO_INDEX);
  });

  test("is not altered by a user that may only read database 0", () => {
    const rules = "%R~* +@all db=0";
    must(`ACL SETUSER app reset on nopass ~* +@all db=2 "(${rules})"`);
    const [direct, proxied] = [lineClient(node), lineClient(node)];
    direct.must("AUTH app any; SELECT 2");
    proxied.must(`SELECT 2; CLIENT SETINFO SLOTMESH-SCRIPT-USER "app ~* +@all db=2 (${rules})"`);
    expect(direct.ask("FT.ALTER i SCHEMA ADD t TAG")).toMatch(/^-NOPERM/);
    expect(proxied.ask("FT.ALTER i SCHEMA ADD t TAG")).toEqual(NO_INDEX);
  });

  test("cannot be dropped from another database", () => {
    expect(ask("SELECT 2; FT.DROPINDEX i DD")).toBe("-Unknown Index name");
    expect(findIn(0)).toEqual(["d:zero"]);
  });

  const REQUESTS = ["FT.SEARCH i *", "FT.AGGREGATE i *", "FT.INFO i", "FT.ALTER i SCHEMA ADD t TAG"];

  test.each(["~* +@all db=2", '+ping "(~* +@all db=2)"'])("is hidden from the user %s", (rules) => {
    must(`ACL SETUSER app reset on nopass ${rules}`);
    const [direct, proxied] = [lineClient(node), lineClient(node)];
    direct.must("AUTH app any; SELECT 2");
    const text = `app ${rules.replaceAll('"', "")}`;
    proxied.must(`SELECT 2; CLIENT SETINFO SLOTMESH-SCRIPT-USER "${text}"`);
    for (const client of [direct, proxied]) {
      for (const request of REQUESTS)
        expect(client.ask(request)).toBe("-i: no such index (Unknown index name)");
      expect(client.ask("FT._LIST")).toEqual([]);
    }
  });

  test("is hidden from a user with database rules behind a restricted proxy", () => {
    must("ACL SETUSER proxy reset on nopass ~* +@all -debug");
    const client = lineClient(node);
    client.must(
      'AUTH proxy any; SELECT 2; CLIENT SETINFO SLOTMESH-SCRIPT-USER "app alldbs +ping (~* db=2 +@all)"',
    );
    expect(client.ask("FT.SEARCH i *")).toEqual(NO_INDEX);
  });

  test("shows only the keys that the user may read in the index's database", () => {
    must('ACL SETUSER app reset on nopass ~d:t* +@all db=0,2 "(~* +@all db=1)"');
    const client = lineClient(node);
    expect(client.must("AUTH app any; SELECT 1; FT.SEARCH i * NOCONTENT")).toEqual([1, "d:one"]);
    expect(client.must("FT.DROPINDEX i; FT.SEARCH i * NOCONTENT")).toEqual([0]);
  });
});
