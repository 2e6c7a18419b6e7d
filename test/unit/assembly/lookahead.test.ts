// Tests the engine's look-ahead, which scans the next requests of a pipeline and prefetches their keys into
// the CPU cache. These tests check where the scan stops.
import { expect, test } from "bun:test";
import { bytesOf, Keyspace } from "../../support/engine/keyspace.ts";

/**
 * A keyspace large enough for prefetching. The engine skips the look-ahead for data that fits in the CPU
 * caches.
 */
const space = new Keyspace(1);
for (let i = 0; i < 40_000; i++) space.put(`some key ${i}`, "v");

function lookAhead(text: string): { at: number; usedBytes: number } {
  const { memory } = space;
  const bytes = bytesOf(text);
  const ptr = memory.alloc(bytes.length + 1);
  memory.bytes.set(bytes, ptr);
  const used = memory.usedBytes;
  const at = (memory.wasm.lookAhead(ptr, ptr + bytes.length) >>> 0) - ptr;
  return { at, usedBytes: memory.usedBytes - used };
}

const get = (key: string): string => `*2\r\n$3\r\nGET\r\n$${key.length}\r\n${key}\r\n`;

test("the look-ahead scans at most 16 requests and allocates nothing", () => {
  const request = get("key:000001");
  expect(lookAhead(request.repeat(40)).at).toBe(request.length * 16);
  expect(lookAhead(request.repeat(5)).at).toBe(request.length * 5);
  expect(lookAhead(request.repeat(40)).usedBytes).toBe(0);
});

test("the look-ahead skips a single request, and stops at an inline request", () => {
  const request = get("k");
  expect(lookAhead(request).at).toBe(0);
  expect(lookAhead(`GET a\r\n${request}`).at).toBe(0);
  expect(lookAhead(`${request}${request}PING\r\n${request}`).at).toBe(request.length * 2);
});

test("the look-ahead continues through MULTI and EXEC", () => {
  const transaction = `*1\r\n$5\r\nMULTI\r\n${get("k")}*1\r\n$4\r\nEXEC\r\n`;
  expect(lookAhead(transaction.repeat(10)).at).toBe(transaction.length * 10);
});

test("the look-ahead finds the first key of a script call after the name and numkeys", () => {
  const call = "$5\r\nfcall\r\n$4\r\nname\r\n";
  const keyed = `*4\r\n${call}$1\r\n1\r\n$3\r\nkey\r\n`;
  expect(lookAhead(keyed.repeat(3)).at).toBe(keyed.length * 3);
  expect(lookAhead(`*3\r\n${call}$1\r\n0\r\n`.repeat(3)).at).toBe(0);
});

test("the look-ahead never reads past truncated or malformed input", () => {
  const whole = `${get("key")}*1\r\n$4\r\nPING\r\n`.repeat(3);
  for (let cut = 0; cut < whole.length; cut++) {
    expect(lookAhead(whole.slice(0, cut)).at).toBeLessThanOrEqual(cut);
  }
  for (const broken of [
    "*-1\r\n",
    "*99999999999\r\n$1\r\n",
    "*2\r\n$-5\r\n",
    "*2\r\n$3\r\nGET\r\n$999999\r\nx",
  ]) {
    expect(lookAhead(broken).at).toBe(0);
  }
});
