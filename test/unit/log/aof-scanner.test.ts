// Tests the AOF scanner, which finds the end of the last complete command and rejects malformed input,
// however the input is split into chunks.
import { describe, expect, test } from "bun:test";
import { crc32 } from "node:zlib";
import { FENCE } from "../../../src/bucket/layout.ts";
import { crc32a } from "../../../src/io/hash.ts";
import { AofError, AofScanner } from "../../../src/log/aof-scanner.ts";
import { type Random, seeded } from "../../support/random.ts";
import { encodeRequest } from "../../support/resp.ts";

interface Scanned {
  readonly requests: string;
  readonly completeOffset: number;
  readonly isComplete: boolean;
}

function scan(text: string, pieceLength = text.length, from = 0): Scanned {
  const taken: Buffer[] = [];
  const scanner = new AofScanner(crc32a, (bytes) => taken.push(Buffer.from(bytes)), from);
  const bytes = Buffer.from(text, "latin1");
  for (let at = 0; at < bytes.length; at += pieceLength) scanner.feed(bytes.subarray(at, at + pieceLength));
  return {
    requests: Buffer.concat(taken).toString("latin1"),
    completeOffset: scanner.completeOffset,
    isComplete: scanner.isComplete,
  };
}

const request = (...words: string[]): string => encodeRequest(words).toString("latin1");
const SET = request("SET", "k", "\r\n*1\r\n#");
const ANNOTATION = "#TS:1797841369\r\n";

describe("the scanner finds the end of the complete commands", () => {
  const whole = ANNOTATION + SET + request("DEL", "", "x".repeat(300)) + ANNOTATION + request("PING");
  const multi = request("multi") + SET + SET;
  const cases: [string, string, number][] = [
    ["nothing", "", 0],
    ["complete commands with annotations between them", whole, whole.length],
    ["a last command truncated in its header", `${whole}*`, whole.length],
    ["a last command truncated inside an argument", whole + SET.slice(0, -9), whole.length],
    ["a last command without its final LF", whole + SET.slice(0, -1), whole.length],
    ["a truncated annotation", `${whole}#TS:1`, whole.length],
    ["a transaction", `${whole}${multi}${request("exec")}`, (whole + multi + request("exec")).length],
    ["a transaction without EXEC", whole + multi, whole.length],
    ["an unfinished transaction that ends with an annotation", whole + multi + ANNOTATION, whole.length],
    ["a transaction whose MULTI has leading zeros", `${whole}*01\r\n$005\r\nMULTI\r\n${SET}`, whole.length],
    ["a name that resembles EXEC", whole + multi + request("EXE#") + request("EXECS"), whole.length],
    ["a name that resembles MULTI", request("MULT)") + SET, (request("MULT)") + SET).length],
    ["a length beyond the input", `${whole}*1\r\n$4000000000\r\nabc\r\n`, whole.length],
    [
      "MULTI as an ordinary argument",
      whole + request("SET", "MULTI"),
      (whole + request("SET", "MULTI")).length,
    ],
  ];
  test.each(cases)("%s", (_, text, completeOffset) => {
    const expected = {
      requests: text.replaceAll(/#TS:\d*(\r\n)?/g, ""),
      completeOffset,
      isComplete: completeOffset === text.length,
    };
    for (const length of [text.length, 1, 2, 7]) expect(scan(text, length || 1)).toEqual(expected);
  });

  test("offsets include the start offset passed to the scanner", () => {
    expect(scan(SET + SET.slice(0, 3), 5, 1000).completeOffset).toBe(1000 + SET.length);
  });
});

describe("malformed input is rejected with its offset", () => {
  const cases: [string, number, string][] = [
    ["PING\r\n", 0, "expected '*' at the start of a command"],
    [`${SET}x`, SET.length, "expected '*' at the start of a command"],
    ["*0\r\n", 3, "command has an argument count of 0"],
    ["*-1\r\n", 1, "expected a digit in a count or length"],
    ["*\r\n", 1, "expected a digit in a count or length"],
    ["*1\n", 2, "expected a digit in a count or length"],
    ["*1\r\r", 3, "expected LF after a number"],
    ["*99999999999\r\n", 10, "too large"],
    ["*1\r\n:1\r\n", 4, "expected '$' at the start of an argument"],
    ["*1\r\n$\r\n", 5, "expected a digit in a count or length"],
    ["*1\r\n$1\r\nabc", 9, "expected CRLF after an argument"],
    [`#${"x".repeat(2000)}`, 1025, "annotation line is too long"],
  ];
  test.each(cases)("%j", (text, offset, reason) => {
    for (const length of [text.length, 1]) {
      let found: unknown;
      try {
        scan(text, length);
      } catch (error) {
        found = error;
      }
      expect(found).toBeInstanceOf(AofError);
      expect((found as AofError).message).toContain(reason);
      expect((found as AofError).offset).toBe(offset);
    }
  });
});

test("checksums are verified for every chunk size, and a bucket's fence does not count", () => {
  const sealed = (text: string): string => `${text}#CRC:${crc32(text).toString(16).padStart(8, "0")}\r\n`;
  const long = request("SET", "long", "x".repeat(300));
  const first = `${SET}#CRC:--------\r\n${sealed(SET + ANNOTATION + request("MULTI"))}`;
  const text = first + sealed(long + request("EXEC")).replace("*1", `${Buffer.from(FENCE).toString()}*1`);
  const requests = SET + SET + request("MULTI") + long + request("EXEC");
  for (let length = 1; length <= text.length; length++) {
    expect(scan(text, length)).toEqual({ requests, completeOffset: text.length, isComplete: true });
    expect(() => scan(text.replace("xx", "xy"), length)).toThrow(
      expect.objectContaining({ offset: first.length }),
    );
  }
});

test("a corrupt file gives the same end offset or error offset for every chunk size", () =>
  seeded((random) => {
    const outcome = (text: string, length: number): unknown => {
      try {
        return scan(text, length).completeOffset;
      } catch (error) {
        expect(error).toBeInstanceOf(AofError);
        return `rejected at ${(error as AofError).offset}`;
      }
    };
    for (let round = 0; round < 2000; round++) {
      const text = corrupt(random, ANNOTATION + request("MULTI") + SET + request("EXEC") + SET);
      const byteByByte = outcome(text, 1);
      for (const length of [random.between(2, 40), text.length])
        expect(outcome(text, length)).toEqual(byteByByte);
    }
  }));

function corrupt(random: Random, text: string): string {
  const bytes = Buffer.from(text, "latin1");
  for (let i = random.between(1, 3); i > 0; i--)
    bytes[random.below(bytes.length)] = random.pick([random.below(256), 13, 10, 42, 36, 49, 35]);
  return bytes.toString("latin1").slice(0, random.between(1, bytes.length));
}
