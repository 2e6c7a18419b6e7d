// Tests AOF files written by other servers and versions: which files load, what the errors report, and that
// rejected files stay unchanged.
import { expect, test } from "bun:test";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Node } from "../../../../../src/server/node.ts";
import { fileScope } from "../../../../support/cleanup.ts";
import { bareNode, loadDump, Peer } from "../../../../support/node.ts";
import { type Argument, encodeRequest } from "../../../../support/resp.ts";

const scope = fileScope();
const SCRIPT = "return redis.call('incr', KEYS[1])";
const SHA = new Bun.CryptoHasher("sha1").update(SCRIPT).digest("hex");
/** An RDB file of a future Valkey: the header, one AUX field and the end marker, without a checksum. */
const VALKEY_RDB = Buffer.from(`VALKEY099\xfa\x0avalkey-ver\x059.1.0\xff${"\0".repeat(8)}`, "latin1");

const aofOf = (...requests: readonly (readonly Argument[])[]): Buffer =>
  Buffer.concat(requests.map(encodeRequest));

function nodeWith(files: Readonly<Record<string, Uint8Array | string>>): Node {
  const node = bareNode(scope, { appendonly: "yes", save: "" });
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(join(node.directory, name, ".."), { recursive: true });
    writeFileSync(join(node.directory, name), content);
  }
  return node;
}

const withBase = (content: Uint8Array | string): Node =>
  nodeWith({
    "appendonlydir/appendonly.aof.manifest": "file appendonly.aof.1.base.rdb seq 1 type b\n",
    "appendonlydir/appendonly.aof.1.base.rdb": content,
  });

test("a future Valkey RDB is rejected with an error that names Valkey, as an AOF base, an AOF preamble or dump.rdb", () => {
  for (const node of [
    withBase(VALKEY_RDB),
    nodeWith({ "appendonly.aof": VALKEY_RDB }),
    nodeWith({ "dump.rdb": VALKEY_RDB }),
  ]) {
    expect(() => loadDump(node)).toThrow(
      /: Can't handle RDB format version 099 of Valkey\. The file was not modified/,
    );
  }
});

test("a base file in an unknown format is not reported as corrupt", () => {
  expect(() => loadDump(withBase("FUTUREDB1 and more"))).toThrow(
    /at byte 0: unknown file format, neither an RDB nor RESP commands\. The file was not modified$/,
  );
});

test("SCRIPT LOAD and SCRIPT FLUSH, which Redis 6 logs, are applied", () => {
  const node = nodeWith({
    "appendonly.aof": aofOf(
      ["SCRIPT", "LOAD", "return 1"],
      ["script", "flush"],
      ["MULTI"],
      ["SCRIPT", "FLUSH", "ASYNC"],
      ["SCRIPT", "LOAD", SCRIPT],
      ["EXEC"],
      ["EVALSHA", SHA, "1", "n"],
      ["EVAL", SCRIPT, "1", "n"],
    ),
  });
  loadDump(node);
  const peer = new Peer(node);
  expect(peer.ask("GET", "n")).toBe("$1\r\n2\r\n");
  expect(peer.ask("SCRIPT", "EXISTS", SHA, "e0e1f9fabfc9d4800c877a703b823ac0578ff8db")).toBe(
    "*2\r\n:1\r\n:0\r\n",
  );
  expect(readdirSync(join(node.directory, "appendonlydir"))).toContain("appendonly.aof");
});

test.each([
  ["an unknown command", aofOf(["SET", "a", "1"], ["GRAPH.QUERY", "b", "CREATE ()"])],
  ["a JSON write in an unsupported format", aofOf(["JSON.SET", "doc", "$", "1", "FORMAT", "BSON"])],
  ["a JSON write with an unknown option", aofOf(["JSON.SET", "doc", "$", "1", "NEWER"])],
  ["a Bloom filter above the size limit", aofOf(["BF.RESERVE", "filter", "0.000001", "1000000000"])],
  [
    "corrupt data",
    Buffer.concat([aofOf(["SET", "a", "1"]), Buffer.from("rubbish"), aofOf(["SET", "b", "1"])]),
  ],
  ["an unsupported RDB preamble", VALKEY_RDB],
])("a single-file AOF with %s is rejected and left in place", (_, content) => {
  const node = nodeWith({ "appendonly.aof": content });
  const path = join(node.directory, "appendonly.aof");
  expect(() => loadDump(node)).toThrow(`reading the append only file ${path}`);
  expect(readFileSync(path).equals(content)).toBe(true);
  expect(readdirSync(node.directory)).not.toContain("appendonlydir");
});

test("a write with an unknown option stops the load", () => {
  const node = nodeWith({ "appendonly.aof": aofOf(["ZADD", "z", "UNKNOWN", "1", "a"]) });
  expect(() => loadDump(node)).toThrow("a ZADD that fails here");
});

test("a SET that a peer logged with a syntax error is counted and skipped", () => {
  const node = nodeWith({ "appendonly.aof": aofOf(["SET", "k", "v", "IFEQ"], ["SET", "after", "1"]) });
  loadDump(node);
  const peer = new Peer(node);
  expect(peer.ask("KEYS", "*")).toBe("*1\r\n$5\r\nafter\r\n");
  expect(peer.ask("INFO", "stats")).toContain("unexpected_error_replies:1");
});

test("writes to a document that has expired since then do not stop the load", () => {
  const origin = new Peer(bareNode(scope));
  origin.must("JSON.SET", "doc", "$", "[]");
  const payload = Buffer.from(
    origin
      .must("DUMP", "doc")
      .replace(/^.*\r\n/, "")
      .slice(0, -2),
    "latin1",
  );
  const node = nodeWith({
    "appendonly.aof": aofOf(
      ["RESTORE", "restored", "1", payload, "ABSTTL"],
      ["JSON.SET", "set", "$", "[]"],
      ["PEXPIREAT", "set", "1"],
      ["RENAME", "set", "renamed"],
      ["COPY", "renamed", "copied"],
      ...["restored", "renamed", "copied"].map((key) => ["JSON.ARRAPPEND", key, "$", "1"]),
    ),
  });
  loadDump(node);
  expect(new Peer(node).ask("INFO", "stats")).toContain("unexpected_error_replies:0");
});

test("a node replays the writes that only another version accepts", () => {
  const node = nodeWith({
    "appendonly.aof": aofOf(
      ["RPUSH", "l", " 2", "x", "y"],
      ["LSET", "l", String(2 ** 32 + 1), "1e-320"],
      ["LREM", "l", "-9223372036854775808", "y"],
      ["SORT", "l", "STORE", "sorted"],
      ["MSETEX", "1", "k", "v", "EX", "5", "PXAT", "4000000000000"],
    ),
  });
  const peer = new Peer(node);
  loadDump(node);
  expect(peer.ask("LRANGE", "sorted", 0, -1)).toBe("*2\r\n$6\r\n1e-320\r\n$2\r\n 2\r\n");
  expect(peer.ask("PEXPIRETIME", "k")).toBe(":4000000000000\r\n");
});
