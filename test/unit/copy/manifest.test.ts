// The manifest of a backup. Its checksum is valid in most cases, so that the other checks are reached.
import { expect, test } from "bun:test";
import {
  type BackupFile,
  formatManifest,
  type Manifest,
  parseManifest,
} from "../../../src/copy/source/stored/manifest.ts";

const fileOf = (name: string, start: number, end: number): BackupFile => ({
  name,
  address: "127.0.0.1:8001",
  nodeId: "a".repeat(40),
  slots: [{ start, end }],
  importingSlots: [],
  keys: { 0: 3, 12: 1 },
  sizeBytes: 100,
  sha256: "0".repeat(64),
});

const manifestWith = (change: Partial<BackupFile>): Manifest => ({
  createdAt: "2026-01-02T03:04:05.678Z",
  source: { address: "127.0.0.1:8001", isCluster: true, product: undefined, version: undefined },
  guarantee: "per-shard",
  files: [fileOf("shard-1.rdb", 0, 99), { ...fileOf("shard-2.rdb", 100, 16_383), ...change }],
});

const parse = (text: string): Manifest => parseManifest(text, "manifest.json");
const VALID = formatManifest(manifestWith({}));

test("a manifest survives formatting, whatever its white space", () => {
  const manifest = manifestWith({ importingSlots: [{ start: 7, end: 7 }] });
  const text = formatManifest(manifest);
  expect(parse(text)).toMatchObject(manifest);
  expect(parse(JSON.stringify(JSON.parse(text)))).toEqual(parse(text));
});

test.each<[Partial<BackupFile>, string]>([
  [{ name: "../shard-2.rdb" }, "a file name"],
  [{ name: "/shard-2.rdb" }, "a file name"],
  [{ name: "a\\b.rdb" }, "a file name"],
  [{ name: "shard-1.rdb" }, "the list of file names"],
  [{ address: "\u001b[2J" }, "address"],
  [{ slots: [{ start: 99, end: 16_383 }] }, "the assignment of slots to files"],
  [{ slots: [{ start: 100, end: 16_384 }] }, "a slot range"],
  [{ keys: { first: 1 } }, "a database number"],
  [{ keys: { 0: -1 } }, "a key count"],
  [{ sizeBytes: 1.5 }, "sizeBytes"],
  [{ sha256: "" }, "sha256"],
])("a file entry with %j is refused", (change, what) => {
  expect(() => parse(formatManifest(manifestWith(change)))).toThrow(`${what} is invalid`);
});

test("a newer format version is refused by name", () => {
  expect(() => parse(VALID.replace('"formatVersion": 1', '"formatVersion": 3'))).toThrow("format version 3");
});

test("only a backup with pinned databases has version 2, which earlier releases refuse", () => {
  const plain = manifestWith({});
  const text = formatManifest({ ...plain, source: { ...plain.source, pinsDatabases: true } });
  expect([VALID, text].map((each) => JSON.parse(each).formatVersion)).toEqual([1, 2]);
  expect([VALID, text].map((each) => parse(each).source.pinsDatabases)).toEqual([undefined, true]);
});

test("every change of one character is noticed", () => {
  for (let at = 0; at < VALID.length; at++) {
    const text = VALID.slice(0, at) + (VALID[at] === "1" ? "2" : "1") + VALID.slice(at + 1);
    expect(() => parse(text)).toThrow(/^manifest\.json /);
  }
});

test.each(["", "null", "[]", "{}", "7"])("the text %j is refused", (text) => {
  expect(() => parse(text)).toThrow(/^manifest\.json /);
});
