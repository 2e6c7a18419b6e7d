// Values of any size in every RDB encoding, for measuring how the cost of loading grows. The elements are in an
// unfavourable order wherever the encoding allows one.
import { RDB_TYPE_HASH_VALKEY } from "../../../assembly/rdb/format.ts";
import { doubleField, integerField, jsonForm, moduleForm, textField } from "./module-forms.ts";
import {
  hashForms,
  length,
  listForms,
  listpack,
  setForms,
  type StreamEntry,
  streamForms,
  string,
  text,
  zsetForms,
} from "./rdbforms.ts";

/** Returns a value of `count` elements in several encodings: the RDB_TYPE_ constant, then the bytes. */
export type ScaledValue = (count: number) => number[][];

const descending = (count: number): number[] => Array.from({ length: count }, (_, i) => count - 1 - i);
/** All names have the same length. */
const nameOf = (i: number): string => `name:${String(i).padStart(6, "0")}`;
const names = (count: number): string[] => descending(count).map(nameOf);
const integers = (count: number): string[] => descending(count).map((i) => String(1_000_000 + i));
const pairs = (count: number): [string, string][] => names(count).map((name) => [name, name]);
const i64 = (value: number): number[] => [...new Uint8Array(BigInt64Array.of(BigInt(value)).buffer)];

/** In the year 2100. */
const EARLIEST_MS = 4_102_444_800_000;

function timedHashForms(count: number, delayOf: (i: number) => number): number[][] {
  const fields = descending(count).map((i) => ({
    pair: text(nameOf(i)).concat(text(nameOf(i))),
    delayMs: delayOf(i),
  }));
  const redis = fields.flatMap(({ pair, delayMs }) => length(delayMs + 1).concat(pair));
  const valkey = fields.flatMap(({ pair, delayMs }) => pair.concat(i64(EARLIEST_MS + delayMs)));
  return [
    [24, ...i64(EARLIEST_MS), ...length(count), ...redis],
    [RDB_TYPE_HASH_VALKEY, ...length(count), ...valkey],
  ];
}

const entries = (count: number): StreamEntry[] =>
  Array.from({ length: count }, (_, i) => [i + 1, 0, "field", nameOf(i)]);

const jsonObject = (keys: readonly string[]): string => `{${keys.map((key) => `"${key}":1`).join(",")}}`;

function bloomForm(bytes: number): number[] {
  const chain = [0, 1, 5, 2].map(integerField);
  const parameters = [integerField(bytes), doubleField(0.01), integerField(7), doubleField(9.6)];
  const bitmap = [integerField(bytes * 8), integerField(0), textField("x".repeat(bytes)), integerField(0)];
  return moduleForm("MBbloom--", 4, [...chain, ...parameters, ...bitmap]);
}

export const SCALED_VALUES: Readonly<Record<string, ScaledValue>> = {
  string: (count) => [[0, ...text(names(count).join(""))]],
  list: (count) => listForms(names(count)),
  hash: (count) => hashForms(pairs(count)),
  "hash with a long last value": (count) => hashForms([...pairs(count - 1), ["long", "x".repeat(65)]]),
  "hash with distinct expiry times": (count) => timedHashForms(count, (i) => i),
  "hash with equal expiry times": (count) => timedHashForms(count, () => 0),
  "hash of triples": (count) => [[23, ...string(listpack(pairs(count).flatMap((pair) => pair.concat("0"))))]],
  set: (count) => setForms(names(count)),
  "set of integers": (count) => setForms(integers(count)),
  "set of integers and one string": (count) => setForms([...integers(count - 1), "text"]),
  "sorted set": (count) => zsetForms(names(count).map((name, i) => [name, count - i + 0.5])),
  "stream with a PEL": (count) => streamForms(entries(count), [["g", new Map([["c", descending(count)]])]]),
  "stream with many consumers": (count) =>
    streamForms(entries(count), [["g", new Map(names(count).map((name, i) => [name, [i]]))]]),
  "stream with many groups": (count) =>
    streamForms(
      entries(1),
      names(count).map((name) => [name, new Map()]),
    ),
  "JSON array": (count) => [jsonForm(3, JSON.stringify(names(count)))],
  "JSON object": (count) => [jsonForm(3, jsonObject(names(count)))],
  "JSON object with duplicate keys": (count) => [
    jsonForm(3, jsonObject(descending(count).map((i) => nameOf(i >> 1)))),
  ],
  "JSON object in CBOR": (count) => {
    const members = names(count).flatMap((name) => [0x60 + name.length].concat([...Buffer.from(name)], 1));
    return [jsonForm(4, [0xb9, count >> 8, count & 255, ...members])];
  },
  "Bloom filter": (count) => [bloomForm(count * 8)],
};

/** Returns an RDB file, without a checksum, in which each of `keys` keys has the value. */
export function fileOf([type, ...value]: readonly number[], keys: number): Buffer {
  const header = type === RDB_TYPE_HASH_VALKEY ? "VALKEY080" : type! > 21 ? "REDIS0012" : "REDIS0011";
  const bytes = Uint8Array.from(value);
  const records = descending(keys).flatMap((i) => [Uint8Array.of(type! & 255, ...text(`key:${i}`)), bytes]);
  return Buffer.concat([Buffer.from(header), ...records, Uint8Array.of(255), Buffer.alloc(8)]);
}
