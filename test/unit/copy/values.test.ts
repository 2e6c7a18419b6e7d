// Decodes DUMP payloads in every encoding, and compares the result with a node that has restored them.
import { describe, expect, test } from "bun:test";
import { bytesOf } from "../../../src/base/byte-text.ts";
import { VERSION } from "../../../src/config/version.ts";
import { rdbVersionOf } from "../../../src/copy/rdb-versions.ts";
import { NO_VALUES } from "../../../src/copy/sinks.ts";
import { ValueDecoder } from "../../../src/copy/source/values.ts";
import { measurePayload } from "../../../src/copy/target/payload-size.ts";
import { LzfStream } from "../../../src/rdb/lzf-stream.ts";
import { fileScope } from "../../support/cleanup.ts";
import { ReplayingSink } from "../../support/copy/replaying-sink.ts";
import { bareNode, Peer } from "../../support/node.ts";
import { moduleForm, textField } from "../../support/rdb/module-forms.ts";
import { RECORDED_RELEASES, recordedPayloads, withParsedReplies } from "../../support/rdb/peer-data.ts";
import {
  hashForms,
  length,
  listForms,
  payload,
  setForms,
  string,
  text,
  ziplist,
  zsetForms,
} from "../../support/rdb/rdbforms.ts";

const SETTINGS = { save: "", "enable-debug-command": "yes" };
const peer = new Peer(bareNode(fileScope(), SETTINGS));
const decoder = new ValueDecoder();
const KEY = { database: 0, key: bytesOf("k"), expireAtMs: undefined };

/** Returns the form in which the value has reached the node. */
function decode(bytes: Uint8Array): string | undefined {
  const sink = new ReplayingSink(peer);
  decoder.dump(KEY, bytes, sink);
  return sink.forms.k;
}

function decodeAndCompare(bytes: Uint8Array): string | undefined {
  const form = decode(bytes);
  const digest = peer.must("DEBUG", "DIGEST-VALUE", "k");
  peer.must("RESTORE", "k", 0, bytes, "REPLACE");
  expect(digest).toBe(peer.must("DEBUG", "DIGEST-VALUE", "k"));
  return form;
}

const payloadOf = (form: readonly number[], version = 11): Uint8Array =>
  payload(form, version, (crc, bytes) => decoder.rdb.crc64(crc, bytes));

describe.each([...RECORDED_RELEASES])("the payloads of %s", (release) => {
  const payloads = Object.entries(recordedPayloads(release).keys).map(
    ([key, hex]) => [key, Buffer.from(hex, "hex")] as const,
  );

  test("become strings, payloads of version 10 or pieces", () => {
    for (const [key, bytes] of payloads) {
      const form = decodeAndCompare(bytes);
      if (/string|integer/.test(key)) expect(form).toBe("string");
      else if (key.includes("expiring")) expect(form).toBe("pieces");
      else if (!key.includes("persisted")) expect(form).toBe("payload 10");
    }
  });

  test("are refused if they are cut off, extended or altered", () => {
    for (const [, bytes] of payloads) {
      const value = [...bytes.subarray(0, -10)];
      const damaged = [...value.map((_, end) => value.slice(0, end)), [...value, 0]];
      for (const form of damaged)
        expect(() => decode(payloadOf(form, bytes.at(-10)))).toThrow(
          "cannot read the DUMP payload of key k: ",
        );
      expect(() => decode(bytes.with(1, bytes[1]! ^ 1))).toThrow("wrong checksum");
    }
  });
});

test("names unsupported types", () => {
  const { array } = recordedPayloads("redis-8.8").newerTypes;
  expect(decode(Buffer.from(array!, "hex"))).toBe("an array");
  expect(() => decode(payloadOf([99, ...text("v")]))).toThrow("is corrupt");
});

test("splits large values of every encoding that stores a sequence of elements", () => {
  const elements = Array.from({ length: 700 }, (_, i) => `${i}:`.padEnd(200, "x"));
  const scores = [Infinity, -Infinity, 0.1];
  const nodes = [0, 1, 2, 3, 4, 5, 6].map((i) => string(ziplist(elements.slice(i * 100, i * 100 + 100))));
  const lists = listForms(elements);
  const forms = [
    [0, ...text(elements.join(""))],
    lists[0]!,
    [14, ...length(nodes.length + 1), ...string(ziplist([])), ...nodes.flat()],
    lists.at(-1)!,
    setForms(elements)[0]!,
    hashForms(elements.map((field, i) => [field, String(i)]))[0]!,
    ...zsetForms(elements.map((member, i) => [member, scores[i] ?? i / 3])).slice(0, 2),
  ];
  for (const form of forms) expect(decodeAndCompare(payloadOf(form))).toBe("pieces");
});

test("keeps the field expiries that the release candidates of Redis 7.4 wrote", () => {
  const atMs = 4e12;
  const time = Buffer.alloc(8);
  time.writeBigUInt64BE(BigInt(atMs));
  const table = [22, 1, 0x81, ...time, ...text("f"), ...text("v")];
  const integer = [0xf4, ...time.toReversed(), 9];
  const triples = [23, ...string([23, 0, 0, 0, 3, 0, 0x81, 102, 2, 0x81, 118, 2, ...integer, 255])];
  for (const form of [table, triples]) {
    expect(decode(payloadOf(form, 12))).toBe("pieces");
    expect(peer.must("HPEXPIRETIME", "k", "FIELDS", 1, "f")).toBe(`*1\r\n:${atMs}\r\n`);
  }
});

test("drops empty collections, and refuses duplicate elements", () => {
  for (const type of [1, 2, 4, 5, 18]) expect(decode(payloadOf([type, 0]))).toBeUndefined();
  expect(decode(payloadOf([22, 0], 80))).toBeUndefined();
  expect(() => decode(payloadOf(setForms(["a", "a"])[0]!))).toThrow("is corrupt");
});

test("keeps as much of a consumer group as the target reads", () => {
  const { ask } = withParsedReplies(peer);
  const requests = [
    "DEL k",
    "XADD k 1-0 f a",
    "XADD k 2-0 f b",
    "XGROUP CREATE k g 0",
    "XGROUP CREATECONSUMER k g never-active",
    "XREADGROUP GROUP g ann STREAMS k >",
    "XNACK k g FAIL IDS 1 2-0",
  ];
  for (const request of requests) peer.must(...request.split(" "));
  const dump = (): string => String(peer.must("DUMP", "k"));
  const original = dump();
  const bytes = bytesOf(original.slice(original.indexOf("\n") + 1, -2));
  for (const version of [14, 11, 10]) {
    decoder.streamVersion = version;
    expect(decode(bytes)).toBe(`payload ${version}`);
    expect(dump() === original).toBe(version === 14);
    expect((ask("XPENDING", "k", "g") as unknown[])[0]).toBe(2);
  }
});

test("derives the RDB version of a server from its release", () => {
  const redis = ["7.0.15", "7.2.5", "8.6.1", "8.8.0", "8.10.0"];
  expect(redis.map((version) => rdbVersionOf({ product: "Redis", version }))).toEqual([10, 11, 13, 14, 14]);
  expect(rdbVersionOf({ product: "Valkey", version: "9.1.0" })).toBe(11);
  for (const version of ["0.2.0", VERSION]) expect(rdbVersionOf({ product: "slotmesh", version })).toBe(14);
  expect(rdbVersionOf({ product: undefined, version: undefined })).toBe(10);
});

test("refuses LZF data with a wrong length, an incomplete instruction or a reference before its start", () => {
  const expand = (size: number, ...bytes: number[]): string => {
    let result = "";
    const lzf = new LzfStream(size, (block) => (result += Buffer.from(block).toString()));
    for (const byte of bytes) lzf.feed(Uint8Array.of(byte));
    lzf.finish();
    return result;
  };
  expect(expand(5, 1, 97, 98, 32, 1)).toBe("ababa");
  for (const input of [
    [4, 1, 97, 98, 32, 1],
    [6, 1, 97, 98, 32, 1],
    [2, 1, 97, 98, 32],
    [5, 1, 97, 98, 32, 2],
  ])
    expect(() => expand(input[0]!, ...input.slice(1))).toThrow("invalid LZF");
});

describe("a module's value", () => {
  function blocksOf(form: readonly number[]): readonly Uint8Array[] {
    let received: readonly Uint8Array[] = [];
    decoder.dump(KEY, payloadOf(form, 14), { ...NO_VALUES, payload: (_, blocks) => (received = blocks) });
    return received;
  }

  test("arrives in the encoding that every server with the type reads", () => {
    const blocks = blocksOf(moduleForm("ReJSON-RL", 4, [textField("\x82\x01\xf5")]));
    const expected = payloadOf(moduleForm("ReJSON-RL", 3, [textField("[1,true]")]), 10);
    expect(Buffer.concat(blocks)).toEqual(Buffer.from(expected));
  });

  test.each([
    [3, `${"[".repeat(200)}${"]".repeat(200)}`],
    [4, `${"\x81".repeat(200)}\x01`],
  ])("in encoding %d is reported as unsupported if it exceeds a limit", (version, content) => {
    expect(decode(payloadOf(moduleForm("ReJSON-RL", version, [textField(content)])))).toContain("nesting");
  });

  test("is refused if it is corrupt", () => {
    expect(() => blocksOf(moduleForm("ReJSON-RL", 3, [textField("{")]))).toThrow("is corrupt");
  });

  test("is measured without its compression", () => {
    peer.must("BF.RESERVE", "filter", "0.01", 100_000);
    const bytes = Buffer.from(
      peer
        .must("DUMP", "filter")
        .replace(/^.*\r\n/, "")
        .slice(0, -2),
      "latin1",
    );
    expect(bytes.length).toBeLessThan(10_000);
    expect(measurePayload([bytes], bytes.length).dataBytes).toBeGreaterThan(100_000);
  });
});

test("the AUX field that KeyDB puts after a value is ignored, as in RESTORE", () => {
  const timestamp = [250, ...text("mvcc-tstamp"), ...text("1")];
  expect(decodeAndCompare(payloadOf([0, ...text("v"), ...timestamp], 9))).toBe("string");
  expect(decodeAndCompare(payloadOf([2, 1, ...text("m"), ...timestamp], 9))).toBe("payload 10");
});

test("a payload of a newer version is read if its type is known, and is unsupported otherwise", () => {
  expect(decode(payloadOf([2, 1, ...text("m")], 16))).toBe("payload 10");
  expect(decode(payloadOf([40, ...text("v")], 16))).toContain("unknown RDB type 40");
  expect(decode(payloadOf([30, ...text("{}")], 9))).toContain("JSON document of Dragonfly");
});
