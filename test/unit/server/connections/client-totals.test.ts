// Tests how often INFO scans all clients.
import { afterEach, beforeEach, expect, test } from "bun:test";
import { replaceTime, type Time } from "../../../../src/io/time/real-time.ts";
import { ClientTotals } from "../../../../src/server/connections/client-totals.ts";
import type { ClientConnection } from "../../../../src/server/connections/client.ts";

let atMs: number;
let realTime: Time;
beforeEach(() => {
  atMs = 0;
  realTime = replaceTime({ elapsedMs: () => atMs });
});
afterEach(() => void replaceTime(realTime));

/** Returns a function that blocks one more client before each read, and returns the last count. */
function totalsOf(count: number) {
  const blocked: ClientConnection[] = [];
  const totals = new ClientTotals({ count, all: () => blocked });
  const blockAndRead = () => {
    blocked.push({ isWaiting: true } as ClientConnection);
    return totals.read().blocked;
  };
  return (times: number) => Array.from({ length: times }, blockAndRead).at(-1);
}

test("the totals of few clients are always current", () => {
  expect(totalsOf(256)(200)).toBe(200);
});

test("frequent reads share the totals of many clients for 100 ms", () => {
  const block = totalsOf(257);
  expect([block(16), block(84)]).toEqual([16, 16]);
  atMs = 99;
  expect(block(1)).toBe(16);
  atMs = 101;
  expect(block(8)).toBe(102);
  atMs = 1001;
  expect(block(16)).toBe(125);
});
