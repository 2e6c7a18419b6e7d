// The seed corpus of the RDB fuzzers: valid values in every RDB encoding, both from slotmesh's DUMP and as
// various Redis versions write them. Some encodings, such as listpacks, store the whole value as one RDB
// string, called a blob here. This file also has helpers to extract and replace a blob.
import type { InProcess } from "../engine/inprocess.ts";
import { type Encoded, randomValue } from "../json/cbor.ts";
import { jsonForm } from "../rdb/module-forms.ts";
import { FAR_FUTURE_MS, RECORDED_RELEASES, recordedPayloads } from "../rdb/peer-data.ts";
import type { Random } from "../random.ts";
import {
  hashForms,
  listForms,
  setForms,
  type StreamEntry,
  type StreamGroup,
  streamForms,
  string,
  zsetForms,
} from "../rdb/rdbforms.ts";

/**
 * A pool of values in slotmesh's encodings ("own") and Redis's ("foreign"). The pool is generated only once,
 * because the fuzzers' mutations supply enough variety.
 */
export class Seeds {
  readonly #foreign: Uint8Array[] = [];
  readonly #own: Uint8Array[] = [];

  /**
   * @param vary called before each slotmesh value is created, to change the limits that select its encoding
   */
  constructor(executor: InProcess, random: Random, vary: () => void) {
    for (let i = 0; i < POOL; i++) {
      vary();
      this.#own.push(ownValue(random, executor));
      this.#foreign.push(foreignValue(random));
    }
  }

  own(random: Random): Uint8Array {
    return random.pick(this.#own);
  }

  any(random: Random): Uint8Array {
    if (random.chance(0.3)) return random.pick(NEWER_VALUES);
    return random.pick(random.chance(0.5) ? this.#own : this.#foreign);
  }
}

const POOL = 200;
/** RDB types whose value is stored as one string. */
const BLOBS = new Set([0, 9, 10, 11, 12, 13, 16, 17, 20, 23]);
/** Size of a DUMP payload's footer: the RDB version and the checksum. */
const FOOTER = 10;
const LONG = 4200;
const FILTER_OPTIONS = ["ERROR", 0.01, "EXPANSION", 2, "CAPACITY"];
/** What precedes the blob of a JSON document: the type, the module ID and an opcode. One byte follows it. */
const JSON_HEAD_BYTES = 11;
const JSON_NAME = Buffer.from(jsonForm(3, "").slice(0, 8));

/** The recorded values whose types Redis 7.0 lacks. */
const RECORDED_VALUES = RECORDED_RELEASES.flatMap((release) => Object.values(recordedPayloads(release).keys))
  .map((hex) => Uint8Array.from(Buffer.from(hex, "hex").subarray(0, -FOOTER)))
  .filter(([type]) => type! > 19);
/** The pre-release types 22 and 23 are types 24 and 25 without the first eight bytes. */
const NEWER_VALUES = [
  ...RECORDED_VALUES,
  ...RECORDED_VALUES.filter(([type]) => type === 24 || type === 25).map((value) =>
    Uint8Array.of(value[0]! - 2, ...value.subarray(9)),
  ),
];

/** Returns a footer version for a value. Type 22 exists in both dialects. */
export function versionFor(random: Random, [type = 0]: Uint8Array): number {
  if (type <= 21) return random.pick([10, 10, 10, 11, 14, 80]);
  return type === 22 ? random.pick([12, 80]) : 14;
}

function word(random: Random, index: number): string {
  return random.weighted<string>([
    [4, () => String(random.below(200) + index * 200)],
    [2, () => `m${index}:${"x".repeat(random.below(12))}`],
    [1, () => `w${index}${"y".repeat(random.between(50, 200))}`],
  ]);
}

const words = (random: Random, count: number): string[] =>
  Array.from({ length: count }, (_, i) => word(random, i));

const SCORES = [
  0,
  1,
  -1,
  2.5,
  1e300,
  -1e300,
  Infinity,
  -Infinity,
  1024,
  4095,
  -4096,
  32767,
  65536,
  2 ** 40,
  1 / 3,
];

/** Returns a stream with consumer groups and pending entries, in each Redis encoding. */
function foreignStream(random: Random, members: readonly string[]): number[][] {
  const entries = members.map((member, i): StreamEntry => [
    i + 1,
    i % 3,
    random.chance(0.8) ? "f" : "g",
    member,
  ]);
  const groups = ["a", "b"].slice(0, random.below(3)).map((name): StreamGroup => {
    const owners = ["ann", "bob", "eve"].slice(0, random.between(1, 3));
    const pending = new Map(owners.map((owner): [string, number[]] => [owner, []]));
    for (const place of entries.keys()) if (random.chance(0.4)) pending.get(random.pick(owners))!.push(place);
    return [name, pending];
  });
  return streamForms(entries, groups);
}

const jsonForms = ({ text, bytes }: Encoded): number[][] => [jsonForm(3, text), jsonForm(4, bytes)];

/** Returns a random value in one of Redis's current or former encodings. */
function foreignValue(random: Random): Uint8Array {
  const count = random.pick([1, 2, 3, 5, 8, 20, 40]);
  const members = words(random, count);
  const pairs = members.map((member) => [member, word(random, random.below(50))] as const);
  const scored = members.map((member) => [member, random.pick(SCORES)] as const);
  const forms = random.weighted([
    [3, () => listForms(members)],
    [2, () => setForms(members)],
    [1, () => setForms(Array.from({ length: count }, (_, i) => String(i * 7)))],
    [3, () => hashForms(pairs)],
    [3, () => zsetForms(scored)],
    [5, () => foreignStream(random, members)],
    [4, () => jsonForms(randomValue(random, 2))],
  ]);
  return Uint8Array.from(random.pick(forms));
}

/** Strings that cover the integer and string encodings of listpack elements. */
const ELEMENTS = [
  "0", "127", "128", "-1", "-4096", "4095", "32767", "-32768", "8388607", "-8388608", "2147483647", "-2147483648",
  "9223372036854775807", "-9223372036854775808", "", "a", "01", "x".repeat(63), "x".repeat(64), "z".repeat(500),
]; // prettier-ignore

/** Creates a random value in slotmesh and returns its DUMP payload without the footer. */
function ownValue(random: Random, executor: InProcess): Uint8Array {
  const run = (...args: readonly (string | number)[]): void => void executor.run(...args);
  const count = random.pick([1, 2, 4, 9, 30, 80]);
  const elements = Array.from({ length: count }, (_, i) =>
    random.chance(0.5) ? random.pick(ELEMENTS) : word(random, i),
  );
  if (random.chance(0.05)) elements.push("L".repeat(LONG));
  const distinct = [...new Set(elements)];
  run("DEL", "seed");
  random.weighted([
    [1, () => run("SET", "seed", random.pick(elements))],
    [4, () => run("RPUSH", "seed", ...elements)],
    [3, () => run("SADD", "seed", ...elements)],
    [2, () => run("SADD", "seed", ...distinct.map((_, i) => i * random.pick([1, 70_000, 2 ** 33])))],
    [4, () => run("HSET", "seed", ...elements.flatMap((each, i) => [`${i}${each}`, word(random, i)]))],
    [4, () => run("ZADD", "seed", ...distinct.flatMap((each) => [random.pick(SCORES), each]))],
    [4, () => makeExpiringHash(random, executor, distinct)],
    [6, () => makeStream(random, executor, elements)],
    [2, () => run("JSON.SET", "seed", "$", randomValue(random, 2).text)],
    [3, () => run("BF.INSERT", "seed", ...FILTER_OPTIONS, random.pick([2, 20, 100]), "ITEMS", ...elements)],
  ]);
  const { value } = executor.run("DUMP", "seed").reply;
  run("DEL", "seed");
  if (value.kind !== "bulk") throw new Error("DUMP returned no payload");
  return value.bytes.subarray(0, value.bytes.length - FOOTER);
}

function makeExpiringHash(random: Random, executor: InProcess, fields: readonly string[]): void {
  for (const [i, field] of fields.entries()) {
    const expiry = random.chance(0.6) ? ["PXAT", FAR_FUTURE_MS + random.below(100_000)] : [];
    executor.must("HSETEX", "seed", ...expiry, "FIELDS", 1, field, word(random, i));
  }
}

/** Creates a stream, usually with consumer groups and sometimes with deleted entries. */
function makeStream(random: Random, executor: InProcess, elements: readonly string[]): void {
  for (const [i, element] of elements.entries())
    executor.must("XADD", "seed", `${i + 1}-${i % 2}`, random.pick(["f", "f", "12"]), element);
  for (const group of ["g", "h"]) {
    if (random.chance(0.3)) continue;
    executor.must("XGROUP", "CREATE", "seed", group, 0);
    for (const consumer of ["ann", "bob"])
      executor.must(
        "XREADGROUP",
        "GROUP",
        group,
        consumer,
        "COUNT",
        random.between(1, 9),
        "STREAMS",
        "seed",
        ">",
      );
  }
  if (random.chance(0.3)) void executor.run("XNACK", "seed", "g", "FAIL", "IDS", 2, "3-0", "1-0"); // the group may not exist
  if (random.chance(0.3))
    for (const [iid, pid] of ["p", "p", "q"].entries())
      executor.must("XADD", "seed", "IDMP", pid, iid, "*", "f", "v");
  if (random.chance(0.5)) executor.must("XDEL", "seed", `${random.between(1, elements.length)}`, "2-1");
  if (random.chance(0.2)) executor.must("XTRIM", "seed", "MAXLEN", random.below(5));
}

/**
 * Returns the blob of a value that is stored as one uncompressed string, or undefined for any other value.
 */
export function blobOf(value: Uint8Array): Uint8Array | undefined {
  if (isJson(value)) return contentOf(value.subarray(JSON_HEAD_BYTES, -1));
  return BLOBS.has(value[0]!) ? contentOf(value.subarray(1)) : undefined;
}

function contentOf(encoded: Uint8Array): Uint8Array | undefined {
  const head = encoded[0] ?? 0xff;
  if (head < 0x40) return encoded.subarray(1);
  if (head < 0x80) return encoded.subarray(2);
  return head === 0x80 ? encoded.subarray(5) : undefined;
}

const isJson = (value: Uint8Array): boolean => JSON_NAME.equals(value.subarray(0, JSON_NAME.length));

/** Replaces the blob of an RDB value. */
export function withBlob(value: Uint8Array, blob: Uint8Array): Uint8Array {
  if (isJson(value)) return Uint8Array.from([...value.subarray(0, JSON_HEAD_BYTES), ...string([...blob]), 0]);
  return Uint8Array.from([value[0]!, ...string([...blob])]);
}
