// The digest of a value: equal in every encoding and form, and different after any single change.
import { expect, test } from "bun:test";
import type { KeySink, SplittableType } from "../../../../src/copy/model.ts";
import { NO_VALUES } from "../../../../src/copy/sinks.ts";
import { StreamSplitter } from "../../../../src/copy/source/stream-pieces.ts";
import { ValueDecoder } from "../../../../src/copy/source/values.ts";
import type { ValueDigest } from "../../../../src/copy/verify/model.ts";
import { PayloadDigester } from "../../../../src/copy/verify/payloads.ts";
import { Periods } from "../../../../src/copy/verify/periods.ts";
import { digestPieces, digestStreamPieces } from "../../../../src/copy/verify/pieces.ts";
import { digestString } from "../../../../src/copy/verify/strings.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { Random, seeded } from "../../../support/random.ts";
import { repetitions } from "../../../support/repetitions.ts";
import { type Argument, encodeRequest } from "../../../support/resp.ts";

type Request = readonly Argument[];

const scope = fileScope();
const payloads = new PayloadDigester();
const periods = new Periods(() => 0);
const compact = new Peer(bareNode(scope));
const expanded = new Peer(
  bareNode(scope, {
    "hash-max-listpack-entries": "0",
    "set-max-intset-entries": "0",
    "zset-max-listpack-entries": "0",
    "list-max-listpack-size": "2",
    "stream-node-max-entries": "2",
    "hll-sparse-max-bytes": "0",
    rdbcompression: "no",
  }),
);

/** Runs the requests on an empty node, and returns the reply to `command` for the key `k`. */
function bulkAfter(peer: Peer, requests: readonly Request[], command: string): Uint8Array {
  for (const request of [["DEL", "k"], ...requests]) peer.must(...request);
  const reply = peer.ask(command, "k");
  return new Uint8Array(Buffer.from(reply.slice(reply.indexOf("\n") + 1, -2), "latin1"));
}

const ofPayload = (requests: readonly Request[], peer = compact): ValueDigest =>
  payloads.digest(Buffer.from("k"), [bulkAfter(peer, requests, "DUMP")]);

function ofPieces(type: SplittableType, requests: readonly Request[]): ValueDigest {
  let digest: ValueDigest | undefined;
  const pieces = digestPieces(type, periods, (value) => (digest = value));
  for (const request of requests) pieces.add(encodeRequest(request));
  pieces.end();
  return digest!;
}

/** Splits the items at random places. */
function split<T>(random: Random, items: readonly T[]): T[][] {
  const groups: T[][] = [];
  for (const item of items) {
    if (groups.length === 0 || random.chance(0.3)) groups.push([]);
    groups.at(-1)!.push(item);
  }
  return groups;
}

function expectDistinct(digests: readonly ValueDigest[]): void {
  const texts = digests.map(({ fieldsByPeriod, ...rest }) =>
    JSON.stringify([rest, [...(fieldsByPeriod ?? [])]]),
  );
  expect(texts.map((text) => texts.indexOf(text))).toEqual(texts.map((_, i) => i));
}

const COMMANDS = { list: "RPUSH", set: "SADD", zset: "ZADD", hash: "HSET" } as const;

test.each(["list", "set", "zset", "hash"] as const)("a %s has one digest in every form", (type) =>
  seeded((random) => {
    for (let round = 0; round < repetitions(20, 500); round++) {
      const hasOnlyIntegers = random.chance(0.3);
      const elements = Array.from({ length: random.between(1, 40) }, (_, i): Argument[] => {
        const text = Buffer.concat([Buffer.from(`${i}:`), random.bytes(random.below(40))]);
        const name = hasOnlyIntegers || random.chance(0.3) ? i * 70_001 - 100_000 : text;
        if (type === "zset") return [random.pick(["inf", "-inf", "-0", "1e3", "0.1", random.unit()]), name];
        return type === "hash" ? [name, random.bytes(random.below(40))] : [name];
      });
      const requestsOf = (items: Argument[][]): Request[] =>
        Array.from(split(random, items), (group) => [COMMANDS[type], "k", ...group.flat()]);
      // A scan can return elements in any order, and can repeat some.
      const scanned = type === "list" ? elements : random.shuffle([...elements, ...elements.slice(0, 3)]);

      const digest = ofPayload(requestsOf(elements));
      expect(ofPayload(requestsOf(scanned), expanded)).toEqual(digest);
      expect(ofPieces(type, requestsOf(scanned))).toEqual(digest);

      const changed = random.below(elements.length);
      const others = Array.from(elements, (element, i) =>
        i === changed ? [...element.slice(0, -1), "another"] : element,
      );
      expect(ofPieces(type, requestsOf(others))).not.toEqual(digest);
    }
  }),
);

test("a string's digest ignores the boundaries of its pieces, and covers every byte", () =>
  seeded((random) => {
    for (const length of [0, 1, 15, 16, 17, 65_535, 65_536, 65_537, 131_072, 200_000]) {
      const value = random.bytes(length);
      const cuts = [0, ...[1, 2, 3].map(() => random.below(length + 1)).toSorted((a, b) => a - b)];
      const appends = cuts.map((at, i) => ["APPEND", "k", value.subarray(at, cuts[i + 1])]);
      const digest = digestString(value);
      expect(ofPieces("string", appends)).toEqual(digest);
      expect(ofPayload([["SET", "k", value]])).toEqual(digest);
      expect(digestString(Buffer.concat([value, Buffer.of(0)]))).not.toEqual(digest);
      for (const at of length === 0 ? [] : [0, length - 1, random.below(length)])
        expect(digestString(value.with(at, value[at]! ^ (1 << random.below(8))))).not.toEqual(digest);
    }
  }));

test("similar collections have different digests", () => {
  const values = [
    "RPUSH k ab c",
    "RPUSH k a bc",
    "RPUSH k abc",
    "RPUSH k c ab",
    "RPUSH k ab c c",
    "RPUSH k ab c ",
    "SADD k ab c",
    "SADD k a bc",
    "SADD k 1",
    "SADD k 01",
    "HSET k a b",
    "HSET k b a",
    "HSET k ab ",
    "HSET k a b c d",
    "HSET k a d c b",
    "ZADD k 1 a 2 b",
    "ZADD k 2 a 1 b",
    "ZADD k 1.0000000000000002 a 2 b",
    "ZADD k inf a 2 b",
    "ZADD k -inf a 2 b",
  ];
  expectDistinct(values.map((value) => ofPayload([value.split(" ")])));
});

test("a hash's digest covers the expiry of each field", () => {
  const set = ["HSET", "k", "a", 1, "b", 2];
  const expire = (atMs: number, ...fields: string[]): Request => [
    "HPEXPIREAT",
    "k",
    atMs,
    "FIELDS",
    fields.length,
    ...fields,
  ];
  const expiries = [
    [],
    [expire(5e12, "a")],
    [expire(5e12, "b")],
    [expire(5e12 + 1, "a")],
    [expire(60_000, "a")],
    [expire(5e12, "a", "b")],
    [expire(5e12, "a"), expire(6e12, "b")],
    [expire(6e12, "a"), expire(5e12, "b")],
  ];
  expectDistinct(expiries.map((requests) => ofPieces("hash", [set, ...requests])));

  const fieldB = [["HSET", "k", "b", 2], expire(5e12, "b")];
  expect(ofPieces("hash", [...fieldB, ["HSET", "k", "a", 1], ...fieldB])).toEqual(
    ofPieces("hash", [set, expire(5e12, "b")]),
  );
});

test("a HyperLogLog counts by its registers", () => {
  const add = ["PFADD", "k", ...Array.from({ length: 300 }, (_, i) => i)];
  const forms = [
    bulkAfter(compact, [add], "GET"),
    bulkAfter(compact, [add, ["SETRANGE", "k", 8, "a count"]], "GET"),
    bulkAfter(expanded, [add], "GET"),
  ];
  expect(new Set(forms.map(String)).size).toBe(3);
  const digest = digestString(forms[0]!);
  for (const form of forms) {
    expect(digestString(form)).toEqual(digest);
    expect(
      ofPieces("string", [
        ["APPEND", "k", form.subarray(0, 3)],
        ["APPEND", "k", form.subarray(3)],
      ]),
    ).toEqual(digest);
    expectDistinct([form, form.subarray(0, -1), Uint8Array.of(...form, 0)].map(digestString));
  }
  for (const peer of [compact, expanded])
    expect(digestString(bulkAfter(peer, [[...add, "one more"]], "GET"))).not.toEqual(digest);
});

/** The entries and the pending entries each fill more than one page of the digest's reads. */
const STREAM: readonly Request[] = [
  ...Array.from({ length: 150 }, (_, i) => ["XADD", "k", `${i + 1}-0`, "field", i]),
  ["XGROUP", "CREATE", "k", "g", 0],
  ["XREADGROUP", "GROUP", "g", "ann", "COUNT", 140, "STREAMS", "k", ">"],
  ["XGROUP", "CREATECONSUMER", "k", "g", "bob"],
];

const streamWith = (...changes: string[]): ValueDigest =>
  ofPayload([...STREAM, ...changes.map((change) => change.split(" "))]);

test("a stream's digest ignores its layout, times, counters and idle consumers", () => {
  const digest = streamWith();
  expect(ofPayload(STREAM, expanded)).toEqual(digest);
  expect(streamWith("XGROUP DELCONSUMER k g bob")).toEqual(digest);
  expect(streamWith("XCLAIM k g ann 0 139-0 TIME 1234 JUSTID")).toEqual(digest);
  expect(streamWith("XGROUP SETID k g 140-0 ENTRIESREAD 7", "XSETID k 150-0 ENTRIESADDED 999")).toEqual(
    digest,
  );
  expect(streamWith("XGROUP CREATE k x 0", "XGROUP CREATE k a 0")).toEqual(
    streamWith("XGROUP CREATE k a 0", "XGROUP CREATE k x 0"),
  );
});

test("a stream's digest covers entries, groups, consumers and pending entries", () => {
  const changes = [
    "XDEL k 149-0",
    "XADD k 151-0 a b",
    "XADD k 151-0 b a",
    "XADD k 151-0 a b a b",
    "XSETID k 151-0",
    "XGROUP CREATE k h 0",
    "XGROUP CREATE k i 0",
    "XGROUP SETID k g 141-0",
    "XGROUP DELCONSUMER k g ann",
    "XACK k g 139-0",
    "XCLAIM k g bob 0 139-0 JUSTID",
    "XCLAIM k g ann 0 139-0 RETRYCOUNT 2",
  ];
  expectDistinct([streamWith(), ...changes.map((change) => streamWith(change))]);
});

test("a stream has the same digest in pieces", () => {
  const requests = [
    ...STREAM,
    ["XDEL", "k", "7-0"],
    ...[1, 2, 3].map((i) => ["XADD", "k", `200-${i}`, "", i, "text", new Random(i).bytes(40_000)]),
    ["XSETID", "k", "300-0"],
  ];
  const digests: ValueDigest[] = [];
  const sink: KeySink = {
    ...NO_VALUES,
    pieces: ({ key }) => digestStreamPieces(key, payloads, (digest) => digests.push(digest)),
  };
  const key = { database: 0, key: Buffer.from("k"), expireAtMs: undefined };
  const decoder = new ValueDecoder(new StreamSplitter(0));
  // The decoder converts the newer RDB type that `compact` writes.
  for (const peer of [expanded, compact]) decoder.dump(key, bulkAfter(peer, requests, "DUMP"), sink);
  expect(digests).toEqual(Array(2).fill(ofPayload(requests)));
});

test("a stream's page can end with the greatest ID", () => {
  const last = ["XADD", "k", `${2n ** 64n - 1n}-${2n ** 64n - 1n}`, "a", "b"];
  expect(ofPayload([...STREAM.slice(0, 127), last]).type).toBe("stream");
});

test("a corrupt payload is refused by its key", () => {
  const payload = bulkAfter(expanded, [["SADD", "k", "a", "b"]], "DUMP");
  const repeated = payload.with(payload.indexOf("a".charCodeAt(0)), "b".charCodeAt(0));
  expect(() => payloads.digest(Buffer.from("name"), [repeated])).toThrow("the value of key name is corrupt");
});
