// Reads RDB files of many releases through RdbKeys, and compares the result with a node that has loaded them.
import { describe, expect, test } from "bun:test";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { OperatorError } from "../../../src/client/errors.ts";
import { RdbKeys } from "../../../src/copy/source/rdb-keys.ts";
import { ValueDecoder } from "../../../src/copy/source/values.ts";
import { slotOfKey } from "../../../src/embed/placement.ts";
import { fileScope } from "../../support/cleanup.ts";
import { ReplayingSink } from "../../support/copy/replaying-sink.ts";
import { bareNode, loadDump, Peer } from "../../support/node.ts";
import { Random } from "../../support/random.ts";
import { doubleField, integerField, moduleForm, textField } from "../../support/rdb/module-forms.ts";
import { PEER_FILES, RECORDED_RELEASES } from "../../support/rdb/peer-data.ts";
import { hashForms, length, text } from "../../support/rdb/rdbforms.ts";

const scope = fileScope();
const SETTINGS = { save: "", "enable-debug-command": "yes", "cluster-enabled": "no" };
const peer = new Peer(bareNode(scope, SETTINGS));
const decoder = new ValueDecoder();

const OLD_DUMPS = join(PEER_FILES, "../dumps");
const FILES = [
  ...RECORDED_RELEASES.map((release) => `peer-files/${release}/dump.rdb`),
  ...readdirSync(OLD_DUMPS).map((name) => `dumps/${name}`),
];
const recorded = (path: string): Buffer => readFileSync(join(PEER_FILES, "..", path));

const rdbOf = (header: string, ...records: number[][]): Buffer =>
  Buffer.concat([Buffer.from(header), Buffer.from(records.flat()), Buffer.of(255), Buffer.alloc(8)]);
const entry = (key: string, form: readonly number[]): number[] => [form[0]!, ...text(key), ...form.slice(1)];
const stringEntry = (key: string): number[] => entry(key, [0, ...text("v")]);

/** Overwrites each chunk after feeding it, as a reader that reuses its buffer does. */
function read(
  file: Uint8Array,
  chunkBytes: number,
  sink = new ReplayingSink(peer),
  sizeBytes?: number,
): ReplayingSink {
  const keys = new RdbKeys(decoder, sink, "input.rdb", sizeBytes);
  for (let at = 0; at < file.length; at += chunkBytes) {
    const chunk = Buffer.from(file.subarray(at, at + chunkBytes));
    keys.feed(chunk);
    chunk.fill(0xaa);
  }
  keys.finish();
  return sink;
}

function digestWhenLoaded(file: Uint8Array): string {
  const node = bareNode(scope, SETTINGS);
  writeFileSync(join(node.directory, "dump.rdb"), file);
  loadDump(node);
  return new Peer(node).must("DEBUG", "DIGEST");
}

describe.each(FILES)("%s", (path) => {
  const file = recorded(path);

  test("yields each key once, in a form that Redis 7.0 reads, whatever the chunks", () => {
    const digest = digestWhenLoaded(file);
    for (const chunkBytes of [1, 7, file.length]) {
      const sink = new ReplayingSink(peer);
      const wants = sink.wants.bind(sink);
      sink.wants = (key) => peer.must("SELECT", key.database) !== "" && wants(key);
      const { forms, asked } = read(file, chunkBytes, sink);
      peer.must("SELECT", 0);
      expect(peer.must("DEBUG", "DIGEST")).toBe(digest);
      expect(new Set(asked).size).toBe(asked.length);
      expect(["string", "pieces", "payload 10"]).toContainValues([...new Set(Object.values(forms))]);
    }
  });

  test("skips unwanted keys", () => {
    const { forms, asked } = read(file, 5, new ReplayingSink(peer, () => false));
    expect(forms).toEqual({});
    expect(asked.length).toBeGreaterThan(5);
  });
});

test("refuses a file that is cut off or altered at any byte, and leaks no memory", () => {
  const file = recorded("peer-files/redis-8.8/dump.rdb");
  const ignoring = Object.assign(new ReplayingSink(peer), {
    library: () => {},
    string: () => {},
    payload: () => {},
    pieces: () => ({ add: () => {}, end: () => {} }),
  });
  const refuseAll = (): number => {
    for (let at = 0; at < file.length; at++) {
      expect(() => read(file.subarray(0, at), 4096, ignoring)).toThrow("cannot read input.rdb: ");
      const altered = Buffer.from(file);
      altered[at]! ^= 1 << (at % 8);
      expect(() => read(altered, 4096, ignoring)).toThrow(OperatorError);
    }
    return decoder.memory.usedBytes;
  };
  const usedBytes = refuseAll();
  expect(refuseAll()).toBeLessThanOrEqual(usedBytes);
});

test("accepts the end marker of a diskless transfer, but no commands after the RDB", () => {
  const followedBy = (rest: string): Buffer => Buffer.concat([rdbOf("REDIS0010"), Buffer.from(rest)]);
  read(followedBy("0f".repeat(20)), 3);
  expect(() => read(followedBy("*1\r\n$4\r\nPING\r\n"), 3)).toThrow("unexpected data after the end");
});

test("streams large strings and collections of two files at once", () => {
  const random = new Random(1);
  const node = bareNode(scope, SETTINGS);
  const source = new Peer(node);
  const words = Array.from({ length: 300 }, () => random.bytes(random.between(1, 300)));
  const files = ["a", "b"].map((prefix) => {
    source.must("FLUSHALL");
    source.must("SET", `${prefix}:plain`, random.bytes(300_000), "PXAT", 4e12);
    source.must(
      "SET",
      `${prefix}:packed`,
      Buffer.concat(Array.from({ length: 4000 }, () => random.pick(words))),
    );
    source.must("SETRANGE", `${prefix}:zeros`, 1_000_000, "end");
    source.must("HSET", `${prefix}:hash`, ...words.flatMap((_, i) => [i, random.bytes(1000)]));
    source.must("SAVE");
    return { file: readFileSync(join(node.directory, "dump.rdb")), digest: source.must("DEBUG", "DIGEST") };
  });
  const sinks = [new ReplayingSink(peer), new ReplayingSink(source)];
  const readers = sinks.map((sink) => new RdbKeys(decoder, sink, "input.rdb"));
  for (let at = 0; files.some(({ file }) => at < file.length); at += 4099)
    for (const [i, reader] of readers.entries()) reader.feed(files[i]!.file.subarray(at, at + 4099));
  for (const [i, sink] of sinks.entries()) {
    expect(sink.peer.must("DEBUG", "DIGEST")).toBe(files[i]!.digest);
    expect(Object.values(sink.forms)).toEqual(Array(4).fill("pieces"));
    expect(sink.largestPieceBytes).toBeLessThan(140_000);
  }
  expect(read(files[0]!.file, 4099, new ReplayingSink(peer, () => false)).asked).toHaveLength(4);
});

describe("unsupported data", () => {
  const fields = [integerField(70_000), doubleField(1.5), [3, 0, 0, 0, 0], [1, 5], textField("name")];
  const metadata = [243, 1, ...Buffer.from("meta"), ...integerField(1), 0];
  const auxOf = (auxFields: number[][]): number[] => [247, ...moduleForm("ft_index0", 2, auxFields).slice(1)];
  // From Redis 8.8: a string, an integer, a double and a long string; then an insert index and a compressed string.
  const arrays = [
    "1c04000503017806010c000000000000000702000000000000f83f0800106162636465666768696a6b6c6d6e6f70",
    "1c030101000301700103017181000000174876e7ff00c30928016161e01b00016161",
  ].map((hex) => Array.from(Buffer.from(hex, "hex")));

  test.each([1, 4096])("is reported by name, and the keys after it are read (chunks of %d)", (chunkBytes) => {
    const file = rdbOf(
      "REDIS0014",
      auxOf(fields),
      [252, 1, 0, 0, 0, 0, 0, 0, 0, ...entry("series", moduleForm("TSDB-TYPE", 3, fields))],
      stringEntry("first"),
      ...arrays.map((form, i) => entry(`array${i}`, form)),
      [...metadata, ...stringEntry("tagged")],
      [...metadata, ...entry("tagged-hash", hashForms([["f", "v"]])[0]!)],
      stringEntry("last"),
    );
    expect(read(file, chunkBytes).forms).toEqual({
      ft_index0: "a module's data outside the keyspace (type ft_index0)",
      series: "a time series in encoding 3 (type TSDB-TYPE)",
      first: "string",
      array0: "an array",
      array1: "an array",
      tagged: "a module's key metadata",
      "tagged-hash": "a module's key metadata",
      last: "string",
    });
    expect(peer.ask("TTL", "first")).toBe(":-1\r\n");
  });

  test("is reported from Redis's own files, unless the key is unwanted", () => {
    const array = recorded("peer-files/redis-8.8/array.rdb");
    expect(read(array, 1).forms).toEqual({ array: "an array" });
    expect(read(array, 1, new ReplayingSink(peer, () => false)).forms).toEqual({});
  });

  test("does not include the record of an unused module", () => {
    const file = rdbOf("REDIS0012", auxOf([integerField(2), integerField(0)]), stringEntry("k"));
    expect(read(file, 1).forms).toEqual({ k: "string" });
  });

  test("stops the read if its end cannot be found", () => {
    const file = rdbOf("REDIS0008", entry("old", [6, ...moduleForm("oldmodule", 1, []).slice(1)]));
    expect(() => read(file, 1)).toThrow("cannot load key old: slotmesh does not support a module's value");
  });
});

test("skips the keys of atomic slot migrations", () => {
  const staging = (name: string): number[] => [254, 0, 250, ...text("slotmesh-database"), ...text(name)];
  const slot = length(slotOfKey("in"));
  const files = [
    rdbOf(
      "REDIS0010",
      stringEntry("k"),
      staging("arriving"),
      stringEntry("in"),
      staging("departed"),
      stringEntry("out"),
    ),
    rdbOf("VALKEY080", [243, ...text("job"), 1, ...slot, ...slot], stringEntry("k"), stringEntry("in")),
  ];
  for (const file of files) expect(read(file, 1).asked).toEqual(["0:k"]);
});

test("skips the staged keys of a pinned database, but not another server's database of the same number", () => {
  const arriving = [254, 2, 250, ...text("slotmesh-database"), ...text("arriving")];
  const large = entry("large", [0, ...text("x".repeat(300_000))]);
  const staged = [stringEntry("in"), entry("set", [2, 1, ...text("m")]), large];
  const file = rdbOf("REDIS0010", arriving, ...staged, [254, 20], stringEntry("k"));
  expect(read(file, 1000).asked).toEqual(["20:k"]);
});

test("skips the indexes of a pinned database that is being imported", () => {
  const index = (database: number): number[] => [
    250,
    ...text("slotmesh-db-index"),
    ...text(`${database} 1 a i SCHEMA n NUMERIC`),
  ];
  const databases: number[] = [];
  const sink = Object.assign(new ReplayingSink(peer), {
    index: ({ database }: { database: number }) => void databases.push(database),
  });
  read(rdbOf("REDIS0010", index(2), index(18)), 1000, sink);
  expect(databases).toEqual([2]);
});

test("a node loads the block of an unused module, and names restore for what only restore reads", () => {
  const block = (...fields: number[][]): number[] => [
    247,
    ...moduleForm("graphdata", 13, [integerField(2), ...fields]).slice(1),
  ];
  const plain = digestWhenLoaded(rdbOf("REDIS0010", stringEntry("k")));
  expect(digestWhenLoaded(rdbOf("REDIS0010", block(integerField(0)), stringEntry("k")))).toBe(plain);
  for (const file of [rdbOf("REDIS0010", block(textField("graph"))), rdbOf("REDIS0016", stringEntry("k"))])
    expect(() => digestWhenLoaded(file)).toThrow("slotmesh restore");
});
