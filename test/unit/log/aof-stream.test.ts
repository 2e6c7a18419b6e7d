// Tests AofStream, which buffers the commands to be appended to the AOF.
import { expect, test } from "bun:test";
import { crc32a } from "../../../src/io/hash.ts";
import { AofStream } from "../../../src/log/aof-stream.ts";
import { withoutChecksums } from "../../support/persistence/aof-text.ts";
import { encodeRequest } from "../../support/resp.ts";

const SET = encodeRequest(["SET", "k", "v"]);
const EXEC = encodeRequest(["EXEC"]);

function drain(stream: AofStream): string {
  const text = Buffer.concat(stream.pieces()).toString();
  stream.markWritten(text.length);
  return withoutChecksums(text)
    .replaceAll(/[*$]\d+\r\n/g, "")
    .replaceAll("\r\n", " ");
}

test("the stream is empty before begin() and after stop()", () => {
  const stream = new AofStream(crc32a, () => 0);
  expect([stream.wantsRecords, stream.length]).toEqual([false, 0]);
  stream.begin();
  stream.append(0, 0, SET);
  expect(stream.length).toBeGreaterThan(SET.length);
  expect(drain(stream)).toBe("SELECT 0 SET k v ");
  stream.beginUnit(0);
  stream.append(0, 0, SET);
  stream.stop();
  stream.endUnit();
  expect([stream.wantsRecords, stream.length, stream.pieces()]).toEqual([false, 0, []]);
  stream.begin();
  stream.append(0, 0, SET);
  expect(drain(stream)).toBe("SELECT 0 SET k v ");
});

test("unwritten bytes stay buffered, and pieces() returns them all even if they span several blocks", () => {
  const stream = new AofStream(crc32a, () => 0);
  stream.begin();
  const long = encodeRequest(["SET", "k", "x".repeat(100_000)]);
  for (let i = 0; i < 3; i++) stream.append(0, 0, long);
  const all = Buffer.concat(stream.pieces());
  expect(all.length).toBe(stream.length);
  expect(all.subarray(-long.length).equals(long)).toBe(true);
  stream.markWritten(10);
  expect(Buffer.concat(stream.pieces()).equals(all.subarray(10))).toBe(true);
});

test("a timestamp annotation precedes the first command of each second", () => {
  let nowMs = 5_999;
  const stream = new AofStream(crc32a, () => nowMs);
  stream.hasTimestamps = true;
  stream.begin();
  stream.beginUnit(3);
  stream.append(3, 0, SET);
  nowMs = 6_000;
  stream.append(3, 0, SET);
  stream.write(EXEC);
  stream.append(3, 0, SET);
  expect(drain(stream)).toBe("#TS:5 SELECT 3 MULTI SET k v #TS:6 SET k v EXEC SET k v ");
});
