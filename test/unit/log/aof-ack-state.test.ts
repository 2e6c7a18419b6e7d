// Tests the annotations that give a node's position, in a file that a crash cuts anywhere.
import { expect, test } from "bun:test";
import { crc32a } from "../../../src/io/hash.ts";
import { ackStateLines } from "../../../src/log/aof-ack-state.ts";
import { AofScanner } from "../../../src/log/aof-scanner.ts";
import { EXEC, MULTI } from "../../../src/log/record-stream.ts";
import { encodeRequest } from "../../../src/resp/encode.ts";

const SET = encodeRequest(["SET", "key", "#ACKED:99\r\n"]);
const [FIRST, SECOND, THIRD] = [
  { text: "one epoch", offset: 10 },
  { text: "one epoch", offset: 20 },
  { text: "another epoch", offset: 30 },
];

function stateOf(bytes: Uint8Array) {
  const scanner = new AofScanner(crc32a, () => {});
  scanner.feed(bytes);
  return scanner.ackState.last;
}

test("a truncated file has the last state whose lines are complete", () => {
  const batches = [FIRST, SECOND, THIRD].map((state, i, all) =>
    Buffer.concat([SET, ackStateLines(state, all[i - 1])]),
  );
  const file = Buffer.concat(batches);
  const ends = batches.map((_, i) => Buffer.concat(batches.slice(0, i + 1)).length);
  for (let length = 0; length <= file.length; length++)
    expect(stateOf(file.subarray(0, length))).toEqual(
      [FIRST, SECOND, THIRD][ends.findLastIndex((end) => end <= length)],
    );
});

test("an offset inside a transaction does not count, because its commands may be dropped", () => {
  const open = [ackStateLines(FIRST, undefined), MULTI, SET, ackStateLines(SECOND, FIRST)];
  expect(stateOf(Buffer.concat(open))).toEqual(FIRST);
  expect(stateOf(Buffer.concat([...open, EXEC, ackStateLines(THIRD, SECOND)]))).toEqual(THIRD);
});

test("an unchanged state adds no line", () => {
  expect(ackStateLines(FIRST, FIRST)).toHaveLength(0);
});
