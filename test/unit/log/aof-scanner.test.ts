// Tests the AOF scanner, which finds the end of the last complete command and rejects malformed input,
// however the input is split into chunks.
import { describe, expect, test } from "bun:test";
import { AofError, AofScanner } from "../../../src/log/aof-scanner.ts";
import { type Random, seeded } from "../../support/random.ts";
import { encodeRequest } from "../../support/resp.ts";

interface Scanned {
  readonly requests: string;
  readonly wholeTo: number;
  readonly isWhole: boolean;
}

function scan(text: string, pieceLength = text.length, from = 0): Scanned {
  const taken: Buffer[] = [];
  const scanner = new AofScanner((bytes) => taken.push(Buffer.from(bytes)), from);
  const bytes = Buffer.from(text, "latin1");
  for (let at = 0; at < bytes.length; at += pieceLength) scanner.feed(bytes.subarray(at, at + pieceLength));
  return {
    requests: Buffer.concat(taken).toString("latin1"),
    wholeTo: scanner.completeOffset,
    isWhole: scanner.isComplete,
  };
}

const request = (...words: string[]): string => encodeRequest(words).toString("latin1");
const SET = request("SET", "k", "\r\n*1\r\n#");
const REMARK = "#TS:1797841369\r\n";

describe("requests", () => {
  const whole = REMARK + SET + request("DEL", "", "x".repeat(300)) + REMARK + request("PING");
  const multi = request("multi") + SET + SET;
  const cases: [string, string, number][] = [
    ["nothing", "", 0],
    ["whole ones, with remarks between", whole, whole.length],
    ["the last cut off in its head", `${whole}*`, whole.length],
    ["the last cut off amid a word", whole + SET.slice(0, -9), whole.length],
    ["the last without its end", whole + SET.slice(0, -1), whole.length],
    ["a remark cut off", `${whole}#TS:1`, whole.length],
    ["a transaction", `${whole}${multi}${request("exec")}`, (whole + multi + request("exec")).length],
    ["a transaction without its end", whole + multi, whole.length],
    ["a transaction in which a remark is last", whole + multi + REMARK, whole.length],
    [
      "MULTI as a word like any other",
      whole + request("SET", "MULTI"),
      (whole + request("SET", "MULTI")).length,
    ],
  ];
  test.each(cases)("%s", (_, text, wholeTo) => {
    const expected = {
      requests: text.replaceAll(/#TS:\d*(\r\n)?/g, ""),
      wholeTo,
      isWhole: wholeTo === text.length,
    };
    for (const length of [text.length, 1, 2, 7]) expect(scan(text, length || 1)).toEqual(expected);
  });

  test("offsets count from where the requests begin", () => {
    expect(scan(SET + SET.slice(0, 3), 5, 1000).wholeTo).toBe(1000 + SET.length);
  });
});

describe("refused, with the place", () => {
  const cases: [string, number, string][] = [
    ["PING\r\n", 0, "a request was expected"],
    [`${SET}x`, SET.length, "a request was expected"],
    ["*0\r\n", 3, "a request without words"],
    ["*-1\r\n", 1, "a number was expected"],
    ["*\r\n", 1, "a number was expected"],
    ["*1\n", 2, "a number was expected"],
    ["*1\r\r", 3, "a number was expected"],
    ["*99999999999\r\n", 10, "too large"],
    ["*1\r\n:1\r\n", 4, "the length of a word was expected"],
    ["*1\r\n$\r\n", 5, "a number was expected"],
    ["*1\r\n$1\r\nabc", 9, "the end of a word was expected"],
    [`#${"x".repeat(2000)}`, 1025, "a remark without an end"],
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

test("whatever a file holds, its end is known or it is refused, the same for all pieces", () =>
  seeded((random) => {
    const outcome = (text: string, length: number): unknown => {
      try {
        return scan(text, length).wholeTo;
      } catch (error) {
        expect(error).toBeInstanceOf(AofError);
        return `refused at ${(error as AofError).offset}`;
      }
    };
    for (let round = 0; round < 2000; round++) {
      const text = spoilt(random, REMARK + request("MULTI") + SET + request("EXEC") + SET);
      expect(outcome(text, random.between(1, 20))).toEqual(outcome(text, text.length || 1));
    }
  }));

function spoilt(random: Random, text: string): string {
  const bytes = Buffer.from(text, "latin1");
  for (let i = random.between(1, 3); i > 0; i--)
    bytes[random.below(bytes.length)] = random.pick([random.below(256), 13, 10, 42, 36, 49, 35]);
  return bytes.toString("latin1").slice(0, random.between(1, bytes.length));
}
