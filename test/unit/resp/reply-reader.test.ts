// Tests the RESP2 reply parser that slotmesh uses when it acts as a client.
import { heapStats } from "bun:jsc";
import { expect, test } from "bun:test";
import { bytesOf, byteText } from "../../../src/base/byte-text.ts";
import { ReplyError } from "../../../src/resp/errors.ts";
import { ReplyReader, type ReplyValue } from "../../../src/resp/reply-reader.ts";

const stream =
  "+OK\r\n-ERR no\r\n:-12\r\n$5\r\na\r\nb\u0001\r\n$0\r\n\r\n$-1\r\n*-1\r\n*2\r\n:1\r\n*2\r\n$1\r\nx\r\n-E\r\n*0\r\n";
const expected: readonly ReplyValue[] = [
  "OK",
  new ReplyError("ERR no"),
  -12,
  "a\r\nb\u0001",
  "",
  null,
  null,
  [1, ["x", new ReplyError("E")]],
  [],
];

function read(chunks: readonly string[]): ReplyValue[] {
  const reader = new ReplyReader();
  const values: ReplyValue[] = [];
  for (const chunk of chunks) {
    reader.feed(new TextEncoder().encode(chunk));
    for (let value = reader.next(); value !== undefined; value = reader.next()) values.push(value);
  }
  return values;
}

test("every reply type parses the same whole, byte by byte and in chunks", () => {
  expect(read([stream])).toEqual([...expected]);
  expect(read([...stream])).toEqual([...expected]);
  expect(read(stream.match(/.{1,7}/gs)!)).toEqual([...expected]);
});

test.each(["hello\r\n", "$x\r\n", "*1x\r\n", "+a\rb\r\n", "%1\r\n+a\r\n+b\r\n"])(
  "%j is rejected as invalid RESP2",
  (bytes) => {
    expect(() => read([bytes])).toThrow(/reply/);
  },
);

test.each([1, 7, 1000])("undecoded replies and lines are split correctly in chunks of %d bytes", (size) => {
  const split = (text: string, next: (reader: ReplyReader) => string | undefined): string[] => {
    const reader = new ReplyReader();
    const found: string[] = [];
    for (let at = 0; at < text.length; at += size) {
      reader.feed(bytesOf(text.slice(at, at + size)));
      for (let each = next(reader); each !== undefined; each = next(reader)) found.push(each);
    }
    return found;
  };
  const replies = ["+OK\r\n", "*2\r\n$3\r\n\xff\r\n\r\n:1\r\n", ">1\r\n_\r\n"];
  const encoded = split(replies.join(""), (reader) => {
    const bytes = reader.nextEncoded();
    return bytes && byteText(bytes);
  });
  expect(encoded).toEqual(replies);
  expect(split(":1 7\r\n\r\n\n-\xff\n+par", (reader) => reader.nextLine())).toEqual([
    ":1 7",
    "",
    "",
    "-\xff",
  ]);
});

test("an unfinished line may have 64 KiB", () => {
  const reader = new ReplyReader();
  reader.feed(new Uint8Array(65_536));
  expect(reader.nextLine()).toBeUndefined();
  reader.feed(new Uint8Array(1));
  expect(() => reader.nextLine()).toThrow("the reply line is too long");
});

test("nextEncoded frees the buffer of a large reply", () => {
  const SIZE = 4_000_000;
  const reply = Buffer.from(`$${SIZE}\r\n${"x".repeat(SIZE)}\r\n`);
  const liveBytes = (): number => {
    Bun.gc(true);
    return heapStats().extraMemorySize;
  };
  const before = liveBytes();
  const readers = Array.from({ length: 20 }, () => new ReplyReader());
  for (const reader of readers) {
    reader.feed(reply);
    expect(reader.nextEncoded()?.length).toBe(reply.length);
  }
  expect(liveBytes() - before).toBeLessThan(10 * SIZE);
  for (const reader of readers) {
    reader.feed(Buffer.from("+OK\r\n"));
    expect(reader.next()).toBe("OK");
  }
});

test("a long reply that arrives in many chunks is not parsed again for each chunk", () => {
  const length = 100_000;
  const bytes = Buffer.from(`*${length}\r\n${":12345\r\n".repeat(length)}+next\r\n`);
  const reader = new ReplyReader();
  const replies = [];
  let decoded = 0;
  const decode = (line: Uint8Array) => {
    decoded++;
    return Buffer.from(line).toString();
  };
  for (let at = 0; at < bytes.length; at += 9999) {
    reader.feed(bytes.subarray(at, at + 9999));
    for (let reply; (reply = reader.next(decode)) !== undefined;) replies.push(reply);
  }
  expect(replies).toEqual([Array(length).fill(12_345), "next"]);
  expect(decoded).toBeLessThan(2 * length);
});

test("nextInteger consumes only a complete integer", () => {
  for (const value of [0, -2, Number.MAX_SAFE_INTEGER]) {
    const reader = new ReplyReader();
    const results = [...Buffer.from(`:${value}\r\n`)].map((byte) => {
      reader.feed(Uint8Array.of(byte));
      return reader.nextInteger();
    });
    expect(results).toEqual([...results.slice(1).fill(undefined), value]);
    reader.feed(Buffer.from("+1\r\n"));
    expect([reader.nextInteger(), reader.next()]).toEqual([undefined, "1"]);
  }
});

test("nextRaw returns the same replies for input in pieces of any size", () => {
  const input = Buffer.from(
    "$3\r\n\xff\r\n\r\n:-2\r\n$-1\r\n$0\r\n\r\n>1\r\n_\r\n*2\r\n$1\r\na\r\n+OK\r\n",
    "latin1",
  );
  for (let size = 1; size <= input.length; size++) {
    const reader = new ReplyReader();
    const found: unknown[] = [];
    const onPush = (push: unknown): void => void found.push({ push });
    for (let at = 0; at < input.length; at += size) {
      reader.feed(input.subarray(at, at + size));
      for (let reply; (reply = reader.nextRaw(onPush)) !== undefined;) found.push(reply);
    }
    expect(found).toEqual([
      Uint8Array.of(255, 13, 10),
      -2,
      null,
      Uint8Array.of(),
      { push: [null] },
      [Uint8Array.of(97), "OK"],
    ]);
  }
});
