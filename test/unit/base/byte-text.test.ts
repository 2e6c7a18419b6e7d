import { expect, test } from "bun:test";
import { byteText, bytesOf } from "../../../src/base/byte-text.ts";
import { ReplicaMachine } from "../../../src/replication/replica.ts";

const ALL = Uint8Array.from({ length: 256 }, (_, byte) => byte);

test("each byte maps to the character with the same code, and back", () => {
  const text = byteText(ALL);
  expect(Array.from(text, (character) => character.charCodeAt(0))).toEqual([...ALL]);
  expect([...bytesOf(text)]).toEqual([...ALL]);
});

test("slice() on the result of bytesOf returns a copy", () => {
  const bytes = bytesOf("abc");
  const copy = bytes.slice();
  bytes.fill(0);
  expect(byteText(copy)).toBe("abc");
});

test("byteText converts a range of a subarray", () => {
  expect(byteText(ALL.subarray(100), 20, 23)).toBe("xyz");
});

test("a master's error is decoded as UTF-8 for the log", () => {
  const environment = {
    replId: undefined,
    isLoading: false,
    offset: 0,
    syncedOffset: undefined,
    member: undefined,
    masterId: undefined,
    suppressesAcks: false,
    isFailingOver: false,
    port: 1,
    announceIp: undefined,
    user: undefined,
    password: undefined,
  };
  const machine = new ReplicaMachine({ ...environment, timeoutMs: 1000 });
  machine.step({ type: "replicate", host: "10.0.0.1", port: 7000 }, 1);
  machine.step({ type: "connected" }, 1);
  const bytes = Uint8Array.of(45, 0xe2, 0x82, 0xac, 13, 10);
  const effects = machine.step({ type: "received", bytes }, 1);
  expect(effects).toContainEqual({
    type: "log",
    level: "warning",
    text: expect.stringContaining("-€"),
  });
});
