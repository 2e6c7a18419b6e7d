// RDB version 15: every form of a template hash must load as the hash that HSET builds.
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { bytesOf, byteText } from "../../../src/base/byte-text.ts";
import { OperatorError } from "../../../src/client/errors.ts";
import { RdbKeys } from "../../../src/copy/source/rdb-keys.ts";
import { ValueDecoder } from "../../../src/copy/source/values.ts";
import { listpackElements } from "../../../src/rdb/listpack.ts";
import { RdbReader } from "../../../src/rdb/reader.ts";
import type { RdbValue } from "../../../src/rdb/sink.ts";
import { fileScope } from "../../support/cleanup.ts";
import { ReplayingSink } from "../../support/copy/replaying-sink.ts";
import { bareNode, loadDump, Peer } from "../../support/node.ts";
import { pickSeed, Random } from "../../support/random.ts";
import { plainCodec } from "../../support/rdb/rdbcodec.ts";
import { length, listpack, payload, string, text } from "../../support/rdb/rdbforms.ts";
import {
  keyRecord,
  referringForms,
  selfContainedForms,
  templateRecord,
  version15File,
} from "../../support/rdb/template-forms.ts";

const scope = fileScope();
const SETTINGS = { save: "", "enable-debug-command": "yes", "cluster-enabled": "no" };
const node = bareNode(scope, SETTINGS);
const peer = new Peer(node);
const decoder = new ValueDecoder();
const digest = (): string => peer.must("DEBUG", "DIGEST");
const [NAMES, VALUES] = [
  ["", "7", "age", "name"],
  ["empty name", "", "42", "n".repeat(200)],
];
const TEMPLATE = templateRecord(3, NAMES);

function load(file: Uint8Array): string {
  peer.must("FLUSHALL");
  writeFileSync(join(node.directory, "dump.rdb"), file);
  loadDump(node);
  return digest();
}

function copy(file: Uint8Array, chunkBytes = file.length, sink = new ReplayingSink(peer)): string {
  const keys = new RdbKeys(decoder, sink, "input.rdb", file.length);
  for (let at = 0; at < file.length; at += chunkBytes) {
    const chunk = Buffer.from(file.subarray(at, at + chunkBytes));
    keys.feed(chunk);
    chunk.fill(0xaa);
  }
  keys.finish();
  return digest();
}

function digestOfHash(names: readonly string[], values: readonly string[]): string {
  peer.must("FLUSHALL");
  peer.must("HSET", "k", ...names.flatMap((name, i) => [name, values[i]!]));
  return digest();
}

test.each([
  ["a small hash", NAMES, VALUES, 1],
  [
    "a large hash",
    ...["field", "value"].map((word) => Array.from({ length: 4000 }, (_, i) => `${word} ${i}`)),
    999,
  ],
] as [string, string[], string[], number][])("%s loads from every form", (_, names, values, chunkBytes) => {
  const expected = digestOfHash(names, values);
  const selfContained = selfContainedForms(names, values);
  for (const form of [...referringForms(3, values), ...selfContained]) {
    const file = version15File([
      templateRecord(0, ["other"]),
      templateRecord(3, names),
      keyRecord("k", form),
    ]);
    expect([load(file), copy(file), copy(file, chunkBytes)]).toEqual([expected, expected, expected]);
  }
  for (const form of selfContained) {
    // A master propagates HIMPORT as a RESTORE without a checksum.
    peer.must(
      "RESTORE",
      "k",
      0,
      payload(form, 15, () => 0n),
      "REPLACE",
    );
    expect(digest()).toBe(expected);
    decoder.dump(
      { database: 0, key: bytesOf("k"), expireAtMs: undefined },
      payload(form, 15),
      new ReplayingSink(peer),
    );
    expect(digest()).toBe(expected);
  }
});

test("a hash keeps its expiry, and the keys after an expired or skipped hash load", () => {
  const expiry = (atMs: number): Uint8Array =>
    Uint8Array.of(252, ...new Uint8Array(BigInt64Array.of(BigInt(atMs)).buffer));
  for (const form of referringForms(3, VALUES)) {
    load(
      version15File(
        [TEMPLATE, expiry(1), keyRecord("old", form), expiry(2 ** 45), keyRecord("k", form)],
        true,
      ),
    );
    expect([peer.must("DBSIZE"), peer.must("PEXPIRETIME", "k")]).toEqual([":1\r\n", `:${2 ** 45}\r\n`]);
    const withMetadata = [243, 1, 0, 0, 0, 0, 0, ...keyRecord("marked", form)];
    const file = version15File([TEMPLATE, withMetadata, keyRecord("skipped", form), keyRecord("k", form)]);
    const sink = new ReplayingSink(peer, (key) => key !== "skipped");
    copy(file, 1, sink);
    expect(sink.forms).toEqual({ marked: "a module's key metadata", k: "payload 10" });
  }
});

test("every encoding of a listpack element is decoded as the engine wrote it", () => {
  const integers = [7, 12, 13, 15, 16, 23, 24, 31, 32, 63].flatMap((bits) => [
    2n ** BigInt(bits) - 1n,
    -(2n ** BigInt(bits)),
  ]);
  const elements = [
    ...integers.map(String),
    ...[0, 63, 64, 125, 126, 4095, 4096, 16_377, 16_378].map((size) => "x".repeat(size)),
  ];
  const writer = new Peer(
    bareNode(scope, { ...SETTINGS, rdbcompression: "no", "hash-max-listpack-value": "20000" }),
  );
  for (const element of elements) {
    writer.must("HSET", "k", "f", element, "last", "1");
    const dumped = bytesOf(writer.must("DUMP", "k").replace(/^.*\r\n/, "")).subarray(1, -12);
    const bytes = dumped.subarray([1, 2, 5][dumped[0]! >> 6]);
    const found = Array.from(
      listpackElements(bytes, () => expect.unreachable()),
      (each) => byteText(each),
    );
    expect(found).toEqual(["f", element, "last", "1"]);
  }
});

test.each([
  ["undefined hash template 4", [TEMPLATE, keyRecord("k", referringForms(4, VALUES)[0]!)]],
  ["undefined hash template 3", [keyRecord("k", referringForms(3, VALUES)[1]!)]],
  ["template 3 is empty or defined twice", [TEMPLATE, TEMPLATE]],
  ["template 0 is empty", [templateRecord(0, [])]],
  ["key few is corrupt", [TEMPLATE, keyRecord("few", referringForms(3, ["1"])[0]!)]],
  ["key many is corrupt", [TEMPLATE, keyRecord("many", referringForms(3, [...VALUES, "1"])[0]!)]],
  ["key twice is corrupt", [keyRecord("twice", selfContainedForms(["a", "a"], ["1", "2"])[0]!)]],
  ["key none is corrupt", [keyRecord("none", selfContainedForms([], [])[1]!)]],
  ["key blank is corrupt", [TEMPLATE, keyRecord("blank", [30, ...string(listpack(["", ...VALUES]))])]],
  ["key hex is corrupt", [TEMPLATE, keyRecord("hex", [30, ...string(listpack(["0x3", ...VALUES]))])]],
  ["unknown format 2", [keyRecord("k", [31, 2, 0])]],
  ["a GCRA rate limiter (RDB type 33)", [keyRecord("k", [33, 0])]],
  ["unknown value type 34", [keyRecord("k", [34, 0])]],
])("a file is refused with: %s", (message, records) => {
  expect(() => load(version15File(records))).toThrow(message);
  expect(() => copy(version15File(records))).toThrow(message);
});

test("RESTORE names what it cannot load, and accepts templates only in version 15", () => {
  const restore = (form: number[], version = 15): string =>
    peer.ask("RESTORE", "new", 0, payload(form, version));
  expect(restore([33, 0])).toContain("key new: slotmesh does not support a GCRA rate limiter");
  expect(restore([29, 2, 0])).toMatch(/cannot restore key new: .* unknown format 2/);
  for (const form of referringForms(0, VALUES)) expect(restore(form)).toContain("Bad data format");
  for (const version of [14, 80])
    expect(restore(selfContainedForms(NAMES, VALUES)[0]!, version)).toContain("Bad data format");
});

test("huge templates, and a small file that expands without bound, are refused", () => {
  const ignored: RdbValue = { needed: 1, feed: (bytes) => bytes.length, abandon() {} };
  const read = (...records: ArrayLike<number>[]): void =>
    new RdbReader({ aux() {}, string() {}, collection: () => ignored }, plainCodec, false).feed(
      version15File(records),
    );
  const name = Buffer.concat([Buffer.from(length(2 ** 22)), Buffer.alloc(2 ** 22, "n")]);
  expect(() => read([242, 0, 16], ...Array<Buffer>(16).fill(name))).toThrow("more than 64 MiB");
  const keys = (count: number): number[][] =>
    Array<number[]>(count).fill(keyRecord("k", [32, 0, ...text("")]));
  read([242, 0, 1], name, ...keys(16));
  expect(() => read([242, 0, 1], name, ...keys(17))).toThrow("more than 1024-fold");
});

const seed = pickSeed();
test(`damaged input loads or is refused (seed ${seed})`, () => {
  const random = new Random(seed);
  const forms = [
    ...referringForms(3, VALUES.slice(0, 3)),
    ...selfContainedForms(NAMES, ["a", "-70000", "", "1"]),
  ];
  const damaged = (bytes: readonly number[]): number[] => {
    const inserted = random.pick([
      [],
      [random.below(256)],
      [0x80, 255, 255, 255, 255],
      [0x81, ...Array<number>(8).fill(255)],
      [0xc3, 2, 63],
    ]);
    return bytes.toSpliced(random.below(bytes.length), random.below(3), ...inserted);
  };
  for (let i = 0; i < 500; i++) {
    const form = random.pick(forms);
    const reply = peer.ask(
      "RESTORE",
      "k",
      0,
      payload(damaged(form), 15, () => 0n),
      "REPLACE",
    );
    expect(reply).toMatch(/^(\+OK|-ERR (Bad data format|cannot restore key k))/);
    const file = version15File([damaged([...templateRecord(3, NAMES.slice(1)), ...keyRecord("k", form)])]);
    try {
      copy(file, 1 + random.below(40));
    } catch (error) {
      expect(error).toBeInstanceOf(OperatorError);
    }
  }
  expect(load(version15File([TEMPLATE, keyRecord("k", referringForms(3, VALUES)[0]!)]))).toBe(
    digestOfHash(NAMES, VALUES),
  );
});
