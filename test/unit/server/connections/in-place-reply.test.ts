// Tests that a value is sent from its place in memory in one write, and that its neighbours are restored.
import { expect, test } from "bun:test";
import { canSendInPlace, sendInPlace } from "../../../../src/server/connections/in-place-reply.ts";

const pattern = (length: number) => Uint8Array.from({ length }, (_, i) => 65 + (i % 26));

test.each([99_999, 100_000])("a value of %i bytes", (length) => {
  const memory = pattern(length + 100);
  const sent: string[] = [];
  const send = (bytes: Uint8Array, from?: number, to?: number) =>
    void sent.push(Buffer.from(bytes.subarray(from, to)).toString());
  sendInPlace({ send }, memory, { ptr: 52, length });
  expect(sent).toEqual([`$${length}\r\n${Buffer.from(pattern(length))}\r\n`]);
  expect(memory).toEqual(pattern(length + 100));
});

test("the memory is restored if the write throws", () => {
  const memory = pattern(100);
  const send = () => {
    throw new Error("failed");
  };
  expect(() => sendInPlace({ send }, memory, { ptr: 20, length: 50 })).toThrow("failed");
  expect(memory).toEqual(pattern(100));
});

test("the CRLF must fit after the value", () => {
  const fits = [78, 79].map((length) => canSendInPlace(pattern(100), { ptr: 20, length }));
  expect(fits).toEqual([true, false]);
});
