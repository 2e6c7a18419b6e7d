// Tests FT.TAGVALS on one node.
import { beforeEach, expect, test } from "bun:test";
import { bitmapOf } from "../../../../src/base/slot-bitmap.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { lineClient } from "../../../support/line-client.ts";
import { Peer } from "../../../support/node.ts";
import { searchNode } from "../../../support/search/bare-node.ts";

const { node, ask, must, repeat, settle } = searchNode(fileScope());
const { indexes } = node.layers.search;
const TAGS = "FT.TAGVALS i t";

beforeEach(() => {
  must(
    "SELECT 0; FLUSHALL; FT.CREATE i SCHEMA w TEXT t TAG t AS exact TAG CASESENSITIVE INDEXEMPTY INDEXMISSING u TAG",
  );
  must('HSET a:1 w word t "Red, light blue"; HSET b:1 t red,green,; HSET c:1 w word');
});

test("each field has its own tags, as the index stores them", () => {
  expect(must(TAGS)).toEqual(["green", "light blue", "red"]);
  expect(must("FT.TAGVALS i exact")).toEqual(["", "Red", "green", "light blue", "red"]);
  expect(must("FT.TAGVALS i u")).toEqual([]);
  expect(must(`SELECT 1; ${TAGS}`)).toHaveLength(3);
  expect(must(`FT.CREATE i ON JSON SCHEMA $.t AS t TAG; JSON.SET j $ '{"t":["b","a,c"]}'; ${TAGS}`)).toEqual([
    "a,c",
    "b",
  ]);
});

test("an alias stands for its index", () =>
  expect(must("FT.ALIASADD other i; FT.TAGVALS other t")).toEqual(must(TAGS)));

test("RESP3 has a set, with the bytes of each tag", () => {
  const peer = new Peer(node);
  peer.must("HELLO", "3");
  peer.must("HSET", "d", "u", Buffer.from("\xff\r\n\xfe", "latin1"));
  expect(peer.must("FT.TAGVALS", "i", "u")).toBe("~1\r\n$4\r\n\xff\r\n\xfe\r\n");
});

test("the tags of changed, deleted and expired documents are gone", () => {
  expect(must(`HSET b:1 t pink; ${TAGS}`)).toEqual(["light blue", "pink", "red"]);
  expect(must(`DEL a:1; PEXPIRE b:1 3600000; ${TAGS}`)).toEqual(["pink"]);
  node.layers.writes.frame.run(() => {
    node.memory.nowMs += 7_200_000;
    expect(indexes.prepare("i", undefined)).toBeTrue();
    expect(indexes.tags("i", 1, { slots: undefined, keyPatterns: undefined })).toEqual([]);
  });
});

test("only the documents of the requested slots count", () => {
  const slots = bitmapOf([node.keys.slotOf(Buffer.from("b:1"))]);
  expect(indexes.tags("i", 1, { slots, keyPatterns: undefined })).toEqual(["green", "red"]);
  expect(indexes.tags("i", 1, { slots, keyPatterns: ["a:*"] })).toEqual([]);
});

test.each([
  ["~a:* +@all", ["light blue", "red"]],
  ["%W~a:* %R~b:* +ft.tagvals", ["green", "red"]],
  ["+@all", []],
  ["~* +@all -@hash", expect.stringMatching("^-NOPERM")],
  ["~* +@all -ft.search", expect.stringMatching("^-NOPERM")],
  ["~* +@all -@dangerous", expect.stringMatching("^-NOPERM")],
])("a user with %s gets %j", (rules, expected) => {
  must(`ACL SETUSER u reset on nopass ${rules}`);
  expect(lineClient(node).ask(`AUTH u any; ${TAGS}`)).toEqual(expected);
});

test("many tags are complete, and leave no memory behind", () => {
  repeat(5000, "redis.call('HSET', n, 'u', n .. ',all')");
  settle();
  const { usedBytes } = node.memory;
  expect(must("FT.TAGVALS i u")).toEqual(
    [...Array.from({ length: 5000 }, (_, n) => `${n + 1}`), "all"].toSorted(),
  );
  expect(() =>
    indexes.tags("i", 3, { slots: undefined, keyPatterns: ["x", "y", "z", "w"] }, () => true),
  ).toThrow("Timeout");
  expect(node.memory.usedBytes).toBe(usedBytes);
});

test.each([
  ["i w", "-Not a tag field"],
  ["i @t", "-No such field"],
  ["j t", "-j: no such index"],
  ["i", "-ERR wrong number of arguments"],
  ["i t t", "-ERR wrong number of arguments"],
])("FT.TAGVALS %s is an error", (words, error) => expect(ask(`FT.TAGVALS ${words}`)).toStartWith(error));
