// Tests the cursors of FT.AGGREGATE on one node, and the ACL rules of the aggregation commands.
import { beforeEach, describe, expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { lineClient, type LineClient } from "../../../support/line-client.ts";
import type { Plain } from "../../../support/resp.ts";
import { printTable } from "../../../support/search/aggregations.ts";
import { searchNode } from "../../../support/search/bare-node.ts";

const admin = searchNode(fileScope());
const { node, ask, must } = admin;

const CREATE = "FT.CREATE i SCHEMA n NUMERIC v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2";
const AGGREGATE = "FT.AGGREGATE i * SORTBY 1 @n";
const HYBRID = "FT.HYBRID i SEARCH * VSIM @v $q LOAD 1 @n PARAMS 2 q a";
const NOT_FOUND = "-Cursor not found";

function userWith(rules: string, name = "u"): LineClient {
  must(`ACL SETUSER ${name} reset on nopass ${rules}`);
  const client = lineClient(node);
  client.must(`AUTH ${name} any`);
  return client;
}

const open = (client: LineClient = admin, options = "COUNT 1"): number =>
  (client.must(`${AGGREGATE} WITHCURSOR ${options}`) as number[])[1]!;

/** Returns the table of a chunk, with "…" if the cursor stays open. */
const printChunk = (reply: Plain): string =>
  Array.isArray(reply) ? printTable(reply[0]) + (reply[1] === 0 ? "" : " …") : String(reply);

const read = (id: number, client: LineClient = admin, options = ""): string =>
  printChunk(client.ask(`FT.CURSOR READ i ${id}${options}`));

beforeEach(() => {
  must(`FLUSHALL; ${CREATE}`);
  for (let n = 1; n <= 6; n++) must(`HSET ${n % 2 === 1 ? "a" : "b"}:${n} n ${n} v ${n}`);
});

test("COUNT applies until a read changes it, and a short chunk closes the cursor", () => {
  const first = must(`${AGGREGATE} WITHCURSOR COUNT 1`) as number[];
  const id = first[1]!;
  expect([printChunk(first), read(id), read(id, admin, " COUNT 3"), read(id)]).toEqual([
    "6 | n 1 …",
    "1 | n 2 …",
    "3 | n 3 | n 4 | n 5 …",
    "1 | n 6",
  ]);
  expect(read(id)).toBe(`${NOT_FOUND}, id: ${id}`);
});

test("a cursor stays open after a full chunk", () => {
  expect(read(open(admin, "COUNT 6"))).toBe("0");
  expect(open(admin, "COUNT 7")).toBe(0);
});

test("later writes do not change the rows, and another connection can read them", () => {
  const id = open(admin, "COUNT 4");
  must("DEL a:5; HSET b:6 n 0; HSET a:7 n 7");
  expect(read(id, lineClient(node))).toBe("2 | n 5 | n 6");
});

test("MULTI and scripts can read a cursor", () => {
  const id = open();
  expect(must(`MULTI; FT.CURSOR READ i ${id}; EXEC`)).toEqual([[[1, ["n", "2"]], id]]);
  expect(printChunk(must(`EVAL "return redis.call('FT.CURSOR', 'READ', 'i', '${id}')" 0`))).toBe("1 | n 3 …");
});

test("DEL closes only its cursor", () => {
  const [id, other] = [open(), open()];
  expect(must(`FT.CURSOR DEL i ${id}`)).toBe("OK");
  expect(ask(`FT.CURSOR DEL i ${id}`)).toBe("-Cursor does not exist");
  expect(read(id)).toStartWith(NOT_FOUND);
  expect(read(other)).toBe("1 | n 2 …");
});

test.each(["FT.DROPINDEX i", "FLUSHALL", "FLUSHDB"])("%s closes a cursor", (request) => {
  const id = open();
  must(`${request}; ${CREATE}`);
  expect(read(id)).toStartWith(NOT_FOUND);
});

test("another index neither reads nor closes a cursor", () => {
  const id = open();
  expect(ask(`FT.CREATE j SCHEMA n NUMERIC; FT.CURSOR READ j ${id}`)).toStartWith(NOT_FOUND);
  must("FT.DROPINDEX j");
  expect(read(id)).toBe("1 | n 2 …");
});

test.each([
  ["READ i x", "-Bad cursor ID"],
  ["READ i -1", "-Bad cursor ID"],
  ["READ i 1 COUNT x", "-Bad arguments for COUNT"],
  ["DEL i 1 COUNT 1", "-Unknown argument `COUNT`"],
  ["GC i 1", "-ERR FT.CURSOR GC is not supported"],
])("FT.CURSOR %s is refused", (words, error) => {
  expect(ask(`FT.CURSOR ${words}`)).toStartWith(error);
});

test("a user can have 1024 cursors", () => {
  const user = userWith("~* +@all");
  const ids = Array.from({ length: 1024 }, () => open(user));
  expect(user.ask(`${AGGREGATE} WITHCURSOR`)).toStartWith("-ERR this user has 1024 open cursors");
  expect(open()).toBePositive();
  user.must(`FT.CURSOR DEL i ${ids[0]}`);
  expect(open(user)).toBePositive();
});

describe("access", () => {
  test("another user can neither read nor close a cursor", () => {
    const [user, other] = [userWith("~* +@all"), userWith("~* +@all", "other")];
    const id = open(user);
    for (const client of [other, admin]) expect(read(id, client)).toStartWith(NOT_FOUND);
    expect(other.ask(`FT.CURSOR DEL i ${id}`)).toBe("-Cursor does not exist");
    expect(read(id, user)).toBe("1 | n 2 …");
  });

  test("a new user does not get the cursors of a deleted one with its name", () => {
    const id = open(userWith("~* +@all"));
    must("ACL DELUSER u");
    expect(read(id, userWith("~* +@all"))).toStartWith(NOT_FOUND);
  });

  test.each(["~*", "~a:* ~b:*"])("a user with %s loses its cursor with a key pattern", (patterns) => {
    const user = userWith(`${patterns} +@all`);
    const id = open(user);
    must("ACL SETUSER u resetkeys ~a:*");
    expect(read(id, user)).toStartWith("-NOPERM the user has lost access");
    must("ACL SETUSER u allkeys");
    expect(read(id, user)).toStartWith(NOT_FOUND);
  });

  test("more key patterns keep a cursor, and add no rows to it", () => {
    const user = userWith("~a:* +@all");
    const id = open(user);
    must("ACL SETUSER u ~b:*");
    expect(read(id, user, " COUNT 9")).toBe("2 | n 3 | n 5");
  });

  test.each(["-ft.cursor", "-ft.aggregate", "-ft.search", "-@hash"])("%s denies an open cursor", (rule) => {
    const user = userWith("~* +@all");
    const id = open(user);
    must(`ACL SETUSER u ${rule}`);
    expect(read(id, user)).toStartWith("-NOPERM");
  });

  test.each(["+@all -ft.search", "+@all -@hash", "+@read -hgetall", "+@all -@search", "+ft.search"])(
    "%s denies aggregations, also after the rules were saved",
    (rules) => {
      userWith(`~* ${rules}`);
      const saved = (must("ACL LIST") as string[]).find((line) => line.startsWith("user u "))!;
      for (const each of [`~* ${rules}`, saved.slice("user u ".length)])
        for (const request of [AGGREGATE, HYBRID]) expect(userWith(each).ask(request)).toStartWith("-NOPERM");
    },
  );

  test.each(["+@all", "+@search", "+@read", "+ft.aggregate +ft.hybrid", "+@all -@hash +@search"])(
    "%s allows aggregations of the user's keys",
    (rules) => {
      const user = userWith(`%R~a:* %W~b:* ${rules}`);
      expect(printTable(user.must(AGGREGATE))).toBe("3 | n 1 | n 3 | n 5");
      expect((user.must(HYBRID) as Plain[])[1]).toBe(3);
    },
  );

  test("a script aggregates as its caller", () => {
    const script = "return redis.call('FT.AGGREGATE', 'i', '*', 'LIMIT', 0, 0)";
    expect(userWith("~a:* +@all").must(`EVAL "${script}" 0`)).toEqual([3]);
  });

  test("a forbidden document causes no error", () => {
    must("HDEL b:2 n");
    const request = "FT.AGGREGATE i * LOAD 1 @n FILTER @n>3";
    expect(ask(request)).toStartWith("-Could not find the value");
    expect(printTable(userWith("~a:* +@all").ask(request))).toBe("1 | n 5");
  });
});
