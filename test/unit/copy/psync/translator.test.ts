// Tests the parsing of a replication stream, and the translation of its commands into changes.
import { describe, expect, test } from "bun:test";
import { byteText, bytesOf } from "../../../../src/base/byte-text.ts";
import { joinBytes } from "../../../../src/base/copies.ts";
import type { CopiedShard } from "../../../../src/copy/deployment.ts";
import type { Change, Replay } from "../../../../src/copy/follow/psync/changes.ts";
import { StreamParser } from "../../../../src/copy/follow/psync/stream-parser.ts";
import { commandText, Translator } from "../../../../src/copy/follow/psync/translator.ts";
import { keySlot } from "../../../../src/copy/key-slots.ts";
import { Selection, type SelectionOptions } from "../../../../src/copy/selection.ts";
import { encodeRequest } from "../../../../src/resp/encode.ts";

const SINGLE: CopiedShard = {
  nodeId: undefined,
  address: "source:1",
  target: { host: "source", port: 1 },
  slots: [{ start: 0, end: 16383 }],
  openSlots: [],
  migratingSlots: [],
  product: "Redis",
  version: "8.8.0",
};
/** Owns the key "b", but not the key "a". */
const SHARD: CopiedShard = { ...SINGLE, nodeId: "1", slots: [{ start: 0, end: 8191 }] };

/** An underscore stands for a space inside an argument. */
const encode = (lines: readonly string[]): Uint8Array =>
  joinBytes(lines.map((line) => encodeRequest(line.split(" ").map((word) => word.replaceAll("_", " ")))));

const translatorOf = (shard = SINGLE, options: SelectionOptions = {}, isCluster = true): Translator =>
  new Translator(
    shard,
    new Selection(options),
    { slotOf: (database, key) => (isCluster ? keySlot(shard, database, key) : 0) },
    { streamVersion: 14, contentId: (fields) => joinBytes(fields) },
  );

const changesOf = (translator: Translator, ...lines: string[]): Change[] =>
  new StreamParser(0).feed(encode(lines)).flatMap((command) => translator.translate(command)?.changes ?? []);

function textOf(change: Change): string {
  if (change.type === "recopy")
    return `recopy ${change.keys.map(({ database, key }) => `${database}:${byteText(key)}`).join(" ")}`;
  if (change.type !== "replay") return change.type;
  return `${change.database}: ${commandText(new StreamParser(0).feed(change.request)[0]!.args, Infinity)}`;
}

const translate = (translator: Translator, ...lines: string[]): string[] =>
  changesOf(translator, ...lines).map(textOf);

test.each([
  ["Valkey", "ZRANGESTORE {a}1 {a}2 0 9 BYSCORE LIMIT -1 5", "recopy"],
  ["Redis", "ZRANGESTORE {a}1 {a}2 0 9 BYSCORE LIMIT -1 5", "replay"],
  ["slotmesh", "XTRIM a MINID = 5-0 ACKED", "replay"],
] as const)("from %s, %s leads to a %s", (product, line, type) => {
  expect(changesOf(translatorOf({ ...SINGLE, product }), line)).toMatchObject([{ type }]);
});

describe("StreamParser", () => {
  test.each([1, 70_000, Infinity])("returns the same commands and offsets for chunks of %d bytes", (size) => {
    const lines = ["PING", `SET k ${"v".repeat(100_000)}`, `SADD s ${"m ".repeat(3000)}end`, "DEL k"];
    const [parser, stream] = [new StreamParser(50), encode(lines)];
    const commands = [];
    for (let at = 0; at < stream.length; at += size)
      commands.push(...parser.feed(stream.subarray(at, at + size)));
    expect(
      commands.map(({ args }) => Array.from({ length: args.count }, (_, i) => args.latin1(i)).join(" ")),
    ).toEqual(lines);
    expect(byteText(joinBytes(commands.map(({ encoded }) => encoded)))).toBe(byteText(stream));
    expect(commands.map(({ endOffset }) => endOffset)).toEqual(
      lines.map((_, i) => 50 + encode(lines.slice(0, i + 1)).length),
    );
  });

  test("rejects a malformed stream", () => {
    expect(() => new StreamParser(0).feed(bytesOf("*1\r\n:1\r\n"))).toThrow("replication stream is invalid");
  });
});

describe("Translator", () => {
  test.each<[string, string[]]>([
    ["PING", []],
    ["REPLCONF GETACK *", []],
    ["PUBLISH a text", []],
    ["SPUBLISH a text", []],
    ["SCRIPT FLUSH", []],
    ["INCR a", ["0: INCR a"]],
    ["XGROUP DESTROY a g", ["0: XGROUP DESTROY a g"]],
    ["UNLINK a b", ["0: UNLINK a", "0: UNLINK b"]],
    ["MSETNX a 1 b 2", ["0: SET a 1", "0: SET b 2"]],
    ["MSETEX 2 a 1 b 2 NX PXAT 5", ["0: SET a 1 PXAT 5", "0: SET b 2 PXAT 5"]],
    ["MSETEX 1 a 1 KEEPTTL", ["recopy 0:a"]],
    ["RENAME {a}1 {a}2", ["0: RENAME {a}1 {a}2"]],
    ["RENAME a b", ["recopy 0:a 0:b"]],
    ["ZUNIONSTORE a 2 a b", ["recopy 0:a"]],
    ["BITOP OR a b", ["recopy 0:a"]],
    ["GEORADIUS a 0 0 1 km STORE b", ["recopy 0:b"]],
    ["SORT {a}1 BY w* STORE {a}2", ["recopy 0:{a}2"]],
    ["MOVE a 2", ["recopy 0:a 2:a"]],
    ["COPY a b DB 2", ["recopy 0:b 2:b"]],
    ["RESTORE a 0 payload", ["recopy 0:a"]],
    ["TOPK.ADD a item", ["recopy 0:a"]],
    ["TOPK.INCRBY a item 5", ["recopy 0:a"]],
    ["TDIGEST.ADD a 1", ["recopy 0:a"]],
    ["TDIGEST.MERGE {a}1 1 {a}2", ["recopy 0:{a}1 0:{a}2"]],
    ["XTRIM a MINID = 5-0 ACKED", ["recopy 0:a"]],
    ["XADD a DELREF MAXLEN = 5 9-0 f v", ["recopy 0:a"]],
    ["XADD a MAXLEN = 5 9-0 state ACKED", ["0: XADD a MAXLEN = 5 9-0 state ACKED"]],
    ["EXPIRE a 5", ["recopy 0:a"]],
    ["SET a 1 EX 5", ["recopy 0:a"]],
    ["FUNCTION DELETE name", ["libraries"]],
    ["NEWCOMMAND a", ["unknown"]],
    ["XGROUP NEWSUBCOMMAND a", ["unknown"]],
  ])("%s", (line, expected) => {
    expect(translate(translatorOf(), line)).toEqual(expected);
  });

  test.each<[string, string[], number[]]>([
    ["SET a 1", [], []],
    ["SET a 1 PXAT 5", [], [5]],
    ["SET a 1 XX PXAT 5", ["a"], [5]],
    ["SET a 1 KEEPTTL", ["a"], []],
    ["PEXPIREAT a 5", ["a"], [5]],
    ["HPEXPIREAT a 5 FIELDS 1 f", ["a"], [5]],
    ["HSETEX a PXAT 5 FIELDS 1 f v", ["a"], [5]],
    ["SUNIONSTORE {a}1 {a}2", ["{a}2"], []],
  ])("finds the inputs and expiries of %s", (line, inputs, expiries) => {
    const replay = changesOf(translatorOf(), line)[0] as Replay;
    expect([replay.inputs.map((key) => byteText(key)), replay.expiries]).toEqual([inputs, expiries]);
  });

  test("replays a command that spans slots on a single server", () => {
    expect(translate(translatorOf(SINGLE, {}, false), "RENAME a b")).toEqual(["0: RENAME a b"]);
  });

  test("applies the selection", () => {
    const translator = translatorOf(SINGLE, { match: bytesOf("a"), skippedDatabases: new Set([1]) }, false);
    const lines = [
      "MSET a 1 b 2",
      "INCR b",
      "RENAME b a",
      "FUNCTION FLUSH",
      "SELECT 1",
      "INCR a",
      "NEW a",
      "FLUSHDB",
    ];
    expect(translate(translator, ...lines)).toEqual(["0: SET a 1", "recopy 0:a"]);
  });

  test("forgets an incomplete transaction and its SELECT", () => {
    const translator = translatorOf();
    expect(translate(translator, "SELECT 1", "MULTI", "INCR a", "SELECT 2")).toEqual([]);
    translator.rewind();
    expect(translate(translator, "MULTI", "INCR a", "SELECT 2", "INCR a", "EXEC")).toEqual([
      "1: INCR a",
      "2: INCR a",
    ]);
  });

  test.each(["FLUSHALL", "FLUSHDB ASYNC", "SWAPDB 0 1", "TRIMSLOTS RANGES 1 0 5"])("stops at %s", (line) => {
    expect(() => translate(translatorOf(), line)).toThrow(`source:1 ran ${line.split(" ")[0]}`);
  });

  test("stops at a script", () => {
    expect(() => translate(translatorOf(), "EVAL script 1 a")).toThrow("lua-replicate-commands");
  });

  test.each([
    "RESTORE-ASKING a 0 payload",
    "SET a 1",
    "CLUSTER SETSLOT 5 MIGRATING id",
    "CLUSTER FLUSHSLOT 5",
    "CLUSTER SYNCSLOTS ESTABLISH SOURCE id NAME job SLOTSRANGE 9000 9000",
    "ECHO slotmesh:left_5",
    "ECHO slotmesh:arrived_9000",
  ])("recognizes a migration by %s", (line) => {
    expect(() => translate(translatorOf(SHARD), line)).toThrow("a slot migration on the source");
  });

  test("passes on the search commands for database 0, unless it is skipped", () => {
    const lines = ["FT.CREATE i SCHEMA n NUMERIC", "FT.DROPINDEX i"];
    expect(translate(translatorOf(), ...lines)).toEqual(["rediSearch", "rediSearch"]);
    expect(translate(translatorOf(), "SELECT 1", ...lines)).toEqual([]);
    const skipping = translatorOf(SINGLE, { skippedDatabases: new Set([0]) });
    expect(translate(skipping, ...lines, "FT.DICTADD d word")).toEqual([]);
  });

  test("ignores the cleanup after an earlier migration", () => {
    const lines = [
      "DEL a",
      "ECHO slotmesh:left_9000",
      "ECHO slotmesh:departed",
      "DEL b",
      "SELECT 0",
      "INCR b",
    ];
    expect(translate(translatorOf(SHARD), ...lines)).toEqual(["0: INCR b"]);
  });
});

test("in a pinned database, a master owns every key, and a command may have any keys", () => {
  const pinned = { ...SHARD, pinsDatabases: true };
  const lines = ["COPY b a DB 1", "SELECT 1", "RENAME a b", "DEL a", "MOVE a 4"];
  expect(translate(translatorOf(pinned), ...lines)).toEqual([
    "recopy 1:a",
    "1: RENAME a b",
    "1: DEL a",
    "recopy 1:a 4:a",
  ]);
  const merging = translatorOf(pinned, { mappedDatabases: new Map([[1, 0]]) });
  expect(translate(merging, "SELECT 1", "RENAME a b")).toEqual(["recopy 1:a 1:b"]);
  expect(() => translate(translatorOf(pinned), "SELECT 2", "SET b 1")).toThrow("another master's slot");
});

test.each([
  ["XADD s IDMP p i 1-0 f v", ["XADD s 1-0 f v", "XIDMPRECORD s p i 1-0"]],
  ["XADD s MAXLEN = 5 IDMPAUTO p 1-0 f v", ["XADD s MAXLEN = 5 1-0 f v", "XIDMPRECORD s p fv 1-0"]],
  ["XADD s IDMP p i * f v", []],
  ["XADD s 1-0 IDMP p i v", ["XADD s 1-0 IDMP p i v"]],
])("%s becomes commands that a client may send", (line, expected) => {
  const requests = changesOf(translatorOf(), line).map((change) => byteText((change as Replay).request));
  expect(requests).toEqual(expected.map((each) => byteText(encode([each]))));
});
