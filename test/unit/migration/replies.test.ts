// Tests RestoreReplies, which parses the target's replies to the commands that MIGRATE sends.
import { expect, test } from "bun:test";
import { RestoreReplies } from "../../../src/migration/replies.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/**
 * Returns a reply parser. The parser expects `preludes` replies to AUTH or SELECT, followed by `restores`
 * replies to RESTORE.
 */
function expecting(preludes: number, restores: number): RestoreReplies {
  const replies = new RestoreReplies();
  replies.expect(preludes, restores);
  return replies;
}

interface Case {
  readonly about: string;
  readonly preludes: number;
  readonly restores: number;
  readonly input: string;
  readonly acknowledged: readonly boolean[];
  readonly error?: string;
  readonly isComplete?: boolean;
}

const cases: readonly Case[] = [
  { about: "all keys stored", preludes: 0, restores: 2, input: "+OK\r\n+OK\r\n", acknowledged: [true, true] },
  {
    about: "one key rejected",
    preludes: 0,
    restores: 3,
    input: "+OK\r\n-BUSYKEY there\r\n+OK\r\n",
    acknowledged: [true, false, true],
    error: "BUSYKEY there",
  },
  {
    about: "SELECT rejected: no key counts as stored",
    preludes: 1,
    restores: 2,
    input: "-ERR DB\r\n+OK\r\n+OK\r\n",
    acknowledged: [false, false],
    error: "ERR DB",
  },
  {
    about: "AUTH and SELECT rejected: the first error is reported",
    preludes: 2,
    restores: 1,
    input: "-WRONGPASS\r\n-NOAUTH\r\n-NOAUTH\r\n",
    acknowledged: [false],
    error: "WRONGPASS",
  },
  { about: "no key sent, AUTH rejected", preludes: 1, restores: 0, input: "-ERR no\r\n", acknowledged: [] },
  {
    about: "lines that end in a bare LF",
    preludes: 1,
    restores: 1,
    input: "+OK\n+OK\n",
    acknowledged: [true],
  },
  {
    about: "truncated replies",
    preludes: 0,
    restores: 2,
    input: "+OK\r\n-BUS",
    acknowledged: [true],
    isComplete: false,
  },
];

for (const { about, preludes, restores, input, acknowledged, error, isComplete = true } of cases) {
  for (const pieces of [[input], [...input]]) {
    test(`${about}, in ${pieces.length === 1 ? "one piece" : "single bytes"}`, () => {
      const replies = expecting(preludes, restores);
      for (const piece of pieces) expect(replies.feed(bytes(piece))).toBe(true);
      expect(replies.acknowledged).toEqual([...acknowledged]);
      expect(replies.error).toBe(error);
      expect(replies.isComplete).toBe(isComplete);
    });
  }
}

test("extra bytes after the expected replies are accepted and flagged as surplus", () => {
  const replies = expecting(0, 1);
  expect(replies.feed(bytes("+OK\r\n"))).toBe(true);
  expect([replies.isComplete, replies.hasSurplus]).toEqual([true, false]);
  expect(replies.feed(bytes("+"))).toBe(true);
  expect([replies.isComplete, replies.hasSurplus]).toEqual([true, true]);
});

test("an empty line is invalid, but a line with only CR is valid", () => {
  for (const preludes of [0, 1]) {
    expect(expecting(preludes, 1).feed(bytes("\n"))).toBe(false);
    const replies = expecting(preludes, 2);
    expect(replies.feed(bytes("+OK\r\n"))).toBe(true);
    expect(replies.feed(bytes("\n+OK\r\n"))).toBe(false);
    expect(expecting(preludes, 1).feed(bytes("\r\n"))).toBe(true);
  }
});

test("an unterminated line longer than 64 KiB is invalid", () => {
  const replies = expecting(0, 1);
  expect(replies.feed(new Uint8Array(65_536).fill(43))).toBe(true);
  expect(replies.feed(Uint8Array.of(43))).toBe(false);
});

test("an error's bytes are preserved", () => {
  const replies = expecting(0, 1);
  expect(replies.feed(Uint8Array.from([45, 69, 0x80, 0x9f, 0xc3, 0xff, 13, 10]))).toBe(true);
  expect(Array.from(replies.error!, (character) => character.charCodeAt(0))).toEqual([
    69, 0x80, 0x9f, 0xc3, 0xff,
  ]);
});

test("replies that arrive before the requests are buffered and then used as the first replies", () => {
  for (const [input, acknowledged, isComplete] of [
    ["-ERR max number of clients reached\r\n", [], false],
    ["+OK\r\n+OK\r\n", [true], false],
    ["+OK\r\n+OK\r\n-ERR no\r\n+more", [true, false], true],
  ] as const) {
    const replies = new RestoreReplies();
    for (const byte of bytes(input)) expect(replies.feed(Uint8Array.of(byte))).toBe(true);
    expect([replies.isComplete, replies.acknowledged]).toEqual([false, []]);
    expect(replies.expect(1, 2)).toBe(true);
    expect([replies.isComplete, replies.acknowledged]).toEqual([isComplete, [...acknowledged]]);
  }
  const noKeys = new RestoreReplies();
  noKeys.expect(0, 0);
  expect(noKeys.isComplete).toBe(true);
});

test("early data is invalid if it is too long or starts with an empty line", () => {
  const replies = new RestoreReplies();
  expect(replies.feed(new Uint8Array(65_536))).toBe(true);
  expect(replies.feed(new Uint8Array(1))).toBe(false);
  const empty = new RestoreReplies();
  expect(empty.feed(bytes("\n"))).toBe(true);
  expect(empty.expect(0, 1)).toBe(false);
});
