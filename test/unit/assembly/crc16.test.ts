// Tests the engine's CRC16 and the mapping from keys to hash slots, including hash tags.
import { expect, test } from "bun:test";
import { Memory } from "../../../src/engine/memory.ts";
import { bytesOf } from "../../support/engine/keyspace.ts";
import { seeded } from "../../support/random.ts";

const memory = new Memory({ seed: [1, 2, 3, 4] });
const buffer = memory.alloc(4096);

/** Computes CRC16 bit by bit, following its definition. */
function reference(bytes: Uint8Array): number {
  let crc = 0;
  for (const byte of bytes) {
    crc ^= byte << 8;
    for (let bit = 0; bit < 8; bit++) crc = ((crc & 0x8000) === 0 ? crc << 1 : (crc << 1) ^ 0x1021) & 0xffff;
  }
  return crc;
}

function crc16(bytes: Uint8Array, at = buffer): number {
  memory.bytes.set(bytes, at);
  return memory.wasm.crc16(at, bytes.length);
}

function slot(key: string): number {
  memory.bytes.set(bytesOf(key), buffer);
  return memory.slotOf({ ptr: buffer, length: key.length });
}

test("CRC16 returns the published check value", () => {
  expect(crc16(bytesOf("123456789"))).toBe(0x31c3);
  expect(crc16(bytesOf(""))).toBe(0);
  expect(crc16(bytesOf("A"))).toBe(0x58e5);
});

test("CRC16 matches the reference for every length and alignment", async () => {
  await seeded((random) => {
    for (let length = 0; length < 200; length++) {
      const bytes = random.bytes(length);
      expect(crc16(bytes, buffer + (length % 8))).toBe(reference(bytes));
    }
  });
});

test.each([
  ["foo", 12182],
  ["bar", 5061],
  ["key", 12539],
  ["123456789", 12739],
])("the slot of %s is %d", (key, expected) => {
  expect(slot(key)).toBe(expected);
});

test.each([
  ["{user1000}.following", "user1000"],
  ["{user1000}.followers", "user1000"],
  ["foo{bar}{zap}", "bar"],
  ["foo{{bar}}zap", "{bar"],
  ["a long prefix before {tag} and after it", "tag"],
  ["{t}", "t"],
])("%s is hashed by its hash tag", (key, tag) => {
  expect(slot(key)).toBe(reference(bytesOf(tag)) & 16383);
});

test.each(["foo{}{bar}", "{", "}", "{}", "foo{bar", "foo}bar{", "a}b{c", "{}{x}more than eight bytes"])(
  "%s has no hash tag, so the whole key is hashed",
  (key) => {
    expect(slot(key)).toBe(reference(bytesOf(key)) & 16383);
  },
);

test("a hash tag is found at any position in the key", async () => {
  await seeded((random) => {
    const letters = "ab{}";
    for (let i = 0; i < 3000; i++) {
      let key = "";
      for (let n = random.below(30); n > 0; n--) key += letters[random.below(4)]!;
      const open = key.indexOf("{");
      const close = key.indexOf("}", open + 1);
      const tag = open >= 0 && close > open + 1 ? key.slice(open + 1, close) : key;
      expect([key, slot(key)]).toEqual([key, reference(bytesOf(tag)) & 16383]);
    }
  });
});
