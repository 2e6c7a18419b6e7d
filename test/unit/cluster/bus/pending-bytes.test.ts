// Tests PendingBytes, which buffers received cluster bus data until a message is complete.
import { Buffer } from "node:buffer";
import { expect, test } from "bun:test";
import { PendingBytes } from "../../../../src/cluster/bus/pending-bytes.ts";

const numbers = (from: number, count: number): Uint8Array =>
  Uint8Array.from({ length: count }, (_, i) => from + i);

test("bytes are returned in order, whatever the chunk size", () => {
  for (const size of [1, 2, 3, 5, 7, 100]) {
    const pending = new PendingBytes();
    const taken: number[] = [];
    for (let from = 0; from < 100; from += size) {
      pending.add(numbers(from, Math.min(size, 100 - from)));
      for (let next = pending.take(4); next !== undefined; next = pending.take(4)) taken.push(...next);
    }
    expect(taken).toEqual([...numbers(0, 100)]);
    expect(pending.length).toBe(0);
  }
});

test("the start of an incomplete message is copied, so the source chunk can be freed or reused", () => {
  const pending = new PendingBytes();
  const memory = new Uint8Array(65_536).fill(1);
  pending.add(memory.subarray(0, 1001));
  expect(pending.take(1000)?.length).toBe(1000);
  expect(pending.take(2)).toBeUndefined();
  expect(pending.bytes.buffer.byteLength).toBeLessThan(16);
  memory.fill(2);
  pending.add(Uint8Array.of(3));
  expect(pending.take(2)).toEqual(Uint8Array.of(1, 3));
});

test("slice() returns a copy even if the socket delivered a Buffer", () => {
  const pending = new PendingBytes();
  const chunk = Buffer.from([1, 2, 3]);
  pending.add(chunk);
  const copy = pending.bytes.slice(0, 2);
  chunk.fill(9);
  expect(copy).toEqual(Uint8Array.of(1, 2));
});
