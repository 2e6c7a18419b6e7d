// Loads the files and payloads that Redis and Valkey have written, and tests which format slotmesh writes.
import { describe, expect, test } from "bun:test";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { codecOf, KeyspaceSink } from "../../../src/rdb/keyspace-sink.ts";
import { RdbReader } from "../../../src/rdb/reader.ts";
import type { Node } from "../../../src/server/node.ts";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { bareNode, loadDump, Peer } from "../../support/node.ts";
import {
  describeData,
  PEER_FILES,
  RECORDED_RELEASES,
  recordedPayloads,
  sampleRequests,
  withParsedReplies,
} from "../../support/rdb/peer-data.ts";
import { payload, text } from "../../support/rdb/rdbforms.ts";
import { encodeRequest } from "../../support/resp.ts";

const scope = fileScope();
const OK = "+OK\r\n";

const newNode = (directives = {}): Node =>
  bareNode(scope, { save: "", "enable-debug-command": "yes", ...directives });
const dataOf = (node: Node): Promise<unknown> => describeData(withParsedReplies(new Peer(node)));
const dumpPathOf = (node: Node): string => join(node.directory, "dump.rdb");
const rdbOf = (header: string, ...records: number[]): Buffer =>
  Buffer.from([...Buffer.from(header), ...records, 255, ...Buffer.alloc(8)]);

function sampleNode(...prefixes: string[]): Node {
  const node = newNode();
  const peer = new Peer(node);
  for (const request of prefixes.flatMap(sampleRequests)) expect(peer.ask(...request)).not.toStartWith("-");
  return node;
}

function loadBytewise(file: Uint8Array): Node {
  const node = newNode();
  const { keys, memory } = node;
  const { rdb } = node.layers.base;
  const sink = new KeyspaceSink({ keys, memory, rdb, loadedDatabases: 1 }, { aux: () => {} });
  const reader = new RdbReader(sink, codecOf(rdb));
  for (const byte of file) reader.feed(Uint8Array.of(byte));
  reader.finish();
  return node;
}

const BASE = await dataOf(sampleNode("base:"));
const BASE_AND_INCREMENT = await dataOf(sampleNode("base:", "incr:"));

describe.each([...RECORDED_RELEASES])("the data of %s", (release) => {
  async function expectLoaded(node: Node, expected: unknown): Promise<void> {
    expect(await dataOf(node)).toEqual(expected);
    expect(new Peer(node).ask("FCALL", "answer", 0)).toBe(":42\r\n");
  }

  test("loads from dump.rdb, whole and byte by byte", async () => {
    const node = newNode();
    cpSync(join(PEER_FILES, release, "dump.rdb"), dumpPathOf(node));
    loadDump(node);
    await expectLoaded(node, BASE);
    expect(await dataOf(loadBytewise(readFileSync(dumpPathOf(node))))).toEqual(BASE);
  });

  test.each(["aof-preamble", "aof-commands"])("loads from %s", async (name) => {
    const node = newNode({ appendonly: "yes" });
    cpSync(join(PEER_FILES, release, name), join(node.directory, "appendonlydir"), { recursive: true });
    loadDump(node);
    await expectLoaded(node, BASE_AND_INCREMENT);
  });

  test("is restored from payloads, which the AOF gets in no newer version than 10", async () => {
    const node = newNode({ appendonly: "yes" });
    loadDump(node);
    node.aof.begin();
    const peer = new Peer(node);
    const sample = withParsedReplies(new Peer(sampleNode("base:")));
    const { keys, functions } = recordedPayloads(release);
    for (const [key, hex] of Object.entries(keys)) {
      const expireAtMs = Math.max(0, Number(sample.ask("PEXPIRETIME", key)));
      peer.must("HSET", key, "old", 1);
      expect(peer.ask("RESTORE", key, expireAtMs, Buffer.from(hex, "hex"), "ABSTTL", "REPLACE")).toBe(OK);
    }
    expect(peer.ask("FUNCTION", "RESTORE", Buffer.from(functions, "hex"))).toBe(OK);
    await expectLoaded(node, BASE);
    peer.submit("DEBUG", "LOADAOF");
    await eventually(() => peer.peek() === OK, "the AOF has loaded");
    await expectLoaded(node, BASE);
    const aof = readFileSync(join(node.directory, "appendonlydir/appendonly.aof.1.incr.aof"), "hex");
    for (const hex of [...Object.values(keys), functions]) expect(aof).not.toContain(hex);
  });

  test("is refused if a payload is cut off at any byte", () => {
    const peer = new Peer(newNode());
    for (const hex of Object.values(recordedPayloads(release).keys)) {
      const whole = Buffer.from(hex, "hex");
      const footerAt = whole.length - 10;
      for (let end = 0; end < footerAt; end++)
        expect(peer.ask("RESTORE", "k", 0, payload(whole.subarray(0, end), whole[footerAt]))).toBe(
          "-ERR Bad data format\r\n",
        );
    }
  });
});

test.each(["redis-8.6", "redis-8.8"])("the vector set of %s loads", (release) => {
  const node = newNode();
  cpSync(join(PEER_FILES, release, "vectors.rdb"), dumpPathOf(node));
  loadDump(node);
  expect(new Peer(node).ask("VSIM", "vectors", "VALUES", 2, 1, 1)).toBe("*1\r\n$1\r\ne\r\n");
});

describe("an unsupported key", () => {
  const key = "array";
  const reason = `key ${key}: slotmesh does not support an array`;
  const restore = [
    "RESTORE",
    key,
    0,
    Buffer.from(recordedPayloads("redis-8.8").newerTypes[key]!, "hex"),
    "REPLACE",
  ];

  test("stops the load of an RDB file", () => {
    const node = newNode();
    cpSync(join(PEER_FILES, "redis-8.8", `${key}.rdb`), dumpPathOf(node));
    expect(() => loadDump(node)).toThrow(`cannot load ${reason}. The file was not modified`);
  });

  test("stops the load of an AOF", () => {
    const node = newNode({ appendonly: "yes" });
    writeFileSync(join(node.directory, "appendonly.aof"), encodeRequest(restore));
    expect(() => loadDump(node)).toThrow(`contains a RESTORE of ${reason}`);
  });

  test("does not replace a value", () => {
    const peer = new Peer(newNode());
    peer.must("SET", key, "old");
    expect(peer.ask(...restore)).toBe(`-ERR cannot restore ${reason}\r\n`);
    expect(peer.ask("GET", key)).toBe("$3\r\nold\r\n");
  });
});

test("opcode 243 is a slot import in Valkey's files, and key metadata in Redis's", () => {
  const entry = [0, ...text("k"), ...text("v")];
  const node = loadBytewise(rdbOf("VALKEY080", 243, ...text("j".repeat(40)), 2, 1, 5, 9, 9, ...entry));
  expect(new Peer(node).ask("GET", "k")).toBe("$1\r\nv\r\n");
  const items = [
    2,
    0x81,
    ...Buffer.alloc(8, 255),
    3,
    ...Buffer.alloc(4),
    4,
    ...Buffer.alloc(8),
    5,
    ...text("s"),
    0,
  ];
  expect(() => loadBytewise(rdbOf("REDIS0013", 243, 1, ...Buffer.from("meta"), ...items, ...entry))).toThrow(
    "key k: slotmesh does not support a module's key metadata",
  );
});

test("Redis's newer types are unknown in Valkey's files, and versions in between are refused", () => {
  expect(() => loadBytewise(rdbOf("VALKEY080", 25, ...text("k")))).toThrow("unknown value type 25");
  for (const header of ["REDIS0016", "REDIS0080", "VALKEY011", "VALKEY081"])
    expect(() => loadBytewise(rdbOf(header))).toThrow("Can't handle RDB format version");
});

test("a file has the oldest version that holds the data", async () => {
  const node = sampleNode("");
  const peer = new Peer(node);
  const headerAfter = async (request: string): Promise<string> => {
    expect(peer.ask(...request.split(" "))).not.toStartWith("-");
    expect(peer.ask("SAVE")).toBe(OK);
    const file = readFileSync(dumpPathOf(node));
    expect(await dataOf(loadBytewise(file))).toEqual(await dataOf(node));
    return file.toString("latin1", 0, 9);
  };
  expect(await headerAfter("CONFIG SET rdb-dialect valkey")).toBe("VALKEY080");
  expect(await headerAfter("CONFIG SET rdb-dialect redis7")).toBe("REDIS0012");
  expect(await headerAfter("CONFIG SET rdb-dialect redis")).toBe("REDIS0012");
  expect(await headerAfter("DEL expiring")).toBe("REDIS0012");
  expect(await headerAfter("HPERSIST expiring-table FIELDS 2 a b")).toBe("REDIS0011");
  expect(await headerAfter("XNACK stream g FAIL IDS 1 1-1")).toBe("REDIS0014");
  expect(await headerAfter("XACK stream g 1-1")).toBe("REDIS0011");
  expect(await headerAfter("CONFIG SET rdb-dialect valkey")).toBe("REDIS0011");
  expect(await headerAfter("CONFIG SET rdb-dialect redis7")).toBe("REDIS0010");
});
