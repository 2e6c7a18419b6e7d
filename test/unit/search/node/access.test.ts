// Tests that search gives a user no more access to data than its ACL rules do.
import { beforeEach, expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { lineClient, type LineClient } from "../../../support/line-client.ts";
import { keysOf, searchNode, valueIn } from "../../../support/search/bare-node.ts";

const { node, must } = searchNode(fileScope());

function userWith(rules: string): LineClient {
  must(`ACL SETUSER u reset on nopass ${rules}`);
  const client = lineClient(node);
  client.must("AUTH u any");
  return client;
}

beforeEach(() => {
  must("FLUSHALL; FT.CREATE i SCHEMA name TEXT size NUMERIC");
  must("HSET a:1 name fig; HSET b:1 name fig; HSET c:1 name fig");
});

test.each([
  ["~* +@all", ["a:1", "b:1", "c:1"]],
  ["~a:* +@all", ["a:1"]],
  ["+@all", []],
  ["%R~a:* %W~b:* +@search", ["a:1"]],
  ["~a:* +ft.search (~b:* +@read) (~c:* +hgetall)", ["a:1", "b:1"]],
  ["~a:* +ft.search|i", ["a:1"]],
  ["~* +@read -@hash (~b:* +ft.search)", ["b:1"]],
])("a user with %s finds %j", (rules, keys) => {
  const reply = userWith(rules).must("FT.SEARCH i fig NOCONTENT");
  expect(keysOf(reply)).toEqual(keys);
  expect((reply as unknown[])[0]).toBe(keys.length);
});

test.each([
  ["~* +@all -@hash", "FT.SEARCH i *"],
  ["~* +@read -@hash", "FT.SEARCH i *"],
  ["~* +@string +@list +@set +@sortedset +@keyspace +@read -hgetall", "FT.SEARCH i *"],
  ["~* +@all -@read", "FT.INFO i"],
  ["~* +@all -@write", "FT.CREATE j SCHEMA a TAG"],
  ["~* +@all -@write", "FT.ALTER i SCHEMA ADD a TAG"],
  ["~* +@all -ft.create", "FT.ALTER i SCHEMA ADD a TAG"],
  ["~* +@search -ft.create -ft.dropindex", "FT.ALTER i SCHEMA ADD a TAG"],
  ["~a:* +@all", "FT.ALTER i SCHEMA ADD a TAG"],
  ["~* +@all -del", "FT.DROPINDEX i DD"],
  ["~* +@all -@search", "FT.SEARCH i *"],
  ["~a:* +@all", "FT.CREATE j TEMPORARY 1 PREFIX 2 a: b: SCHEMA a TAG"],
  ["~* +@search -@write", "FT.CREATE j TEMPORARY 1 SCHEMA a TAG"],
  ["~* +ft.create (~a:* +@all)", "FT.CREATE j TEMPORARY 1 SCHEMA a TAG"],
])("a user with %s may not run %s, also after its rules were saved", (rules, request) => {
  expect(userWith(rules).ask(request)).toStartWith("-NOPERM");
  const saved = (must("ACL LIST") as string[]).find((line) => line.startsWith("user u "))!;
  expect(userWith(saved.slice("user u ".length)).ask(request)).toStartWith("-NOPERM");
});

test.each(["+@all -@dangerous", "+@search"])("%s may create a TEMPORARY index on its own keys", (rules) => {
  expect(userWith(`~a:* ${rules}`).must("FT.CREATE j TEMPORARY 9999 PREFIX 1 a:x SCHEMA a TAG")).toBe("OK");
});

test.each(["+@all -@dangerous", "+@search", "+ft.alter"])(
  "%s may alter an index on its own keys",
  (rules) => {
    must("FT.CREATE j PREFIX 1 a: SCHEMA a TAG");
    expect(userWith(`~a:* ${rules}`).must("FT.ALTER j SCHEMA ADD b TAG")).toBe("OK");
  },
);

test("altering a TEMPORARY index needs the right to delete", () => {
  must("FT.CREATE j TEMPORARY 9999 SCHEMA a TAG");
  expect(userWith("~* +ft.alter").ask("FT.ALTER j SCHEMA ADD b TAG")).toStartWith("-NOPERM");
  expect(userWith("~* +ft.alter +del").must("FT.ALTER j SCHEMA ADD b TAG")).toBe("OK");
});

test("a script searches as its caller", () => {
  const script = "return redis.call('FT.SEARCH', 'i', 'fig', 'NOCONTENT')";
  expect(userWith("~a:* +@all").must(`EVAL "${script}" 0`)).toEqual([1, "a:1"]);
});

test("FT.INFO is the same whatever the forbidden keys contain", () => {
  const user = userWith("~a:* +@all");
  const info = (): string => JSON.stringify(user.must("FT.INFO i")).replace(/"number_of_uses",\d+/, "");
  const before = info();
  must("HSET b:2 name secret; HSET b:3 size secret");
  expect(info()).toBe(before);
  expect(valueIn(user.must("FT.INFO i"), "num_docs")).toBe(1);
  expect(JSON.stringify(must("FT.INFO i"))).toContain("b:3");
  must("HSET a:2 size wrong");
  expect(info()).toContain("a:2");
});

test("DD deletes only the documents that the user may read and write", () => {
  userWith("~a:* %R~b:* %W~c:* +@all").must("FT.DROPINDEX i DD");
  expect((must("KEYS *") as string[]).toSorted()).toEqual(["b:1", "c:1"]);
});
