import { expect, test } from "bun:test";
import { type LinkProgress, LinkSilence, type PeerHeartbeat } from "../../../src/replication/link-silence.ts";

const ONLINE = { isOnline: true, offset: 10, receivedAtMs: 0 };
const HANDSHAKE = { ...ONLINE, isOnline: false };

/** Ticks every 100 ms for 30 s, and returns the time of the first reconnect. */
function reconnectAtMs(
  linkAt: (nowMs: number) => LinkProgress,
  heartbeatAt: (nowMs: number) => PeerHeartbeat | undefined,
  silence = new LinkSilence(),
) {
  for (let nowMs = 0; nowMs <= 30_000; nowMs += 100)
    if (silence.tick(linkAt(nowMs), heartbeatAt(nowMs), nowMs)) return nowMs;
  return undefined;
}

const always = (offset: number) => (atMs: number) => ({ atMs, offset });

test("a replica reconnects if heartbeats show a later offset while the link is silent", () => {
  expect(reconnectAtMs(() => ONLINE, always(11))).toBe(2000);
});

test("the link of an idle master stays", () => {
  expect(reconnectAtMs(() => ONLINE, always(10))).toBeUndefined();
});

test("the link stays if the master stalls after a heartbeat", () => {
  const stalled = (nowMs: number) => ({ atMs: Math.min(nowMs, 900), offset: 11 });
  expect(reconnectAtMs(() => ONLINE, stalled)).toBeUndefined();
});

test("a slow link stays while bytes arrive", () => {
  const slow = (nowMs: number) => ({ ...ONLINE, receivedAtMs: nowMs - (nowMs % 1900) });
  expect(reconnectAtMs(slow, always(1e9))).toBeUndefined();
});

test("the link stays while the replica does not read from it", () => {
  const paused = (atMs: number) => (atMs < 1500 ? { atMs, offset: 11 } : undefined);
  expect(reconnectAtMs(() => ONLINE, paused)).toBeUndefined();
});

test("each silent handshake gets twice as long", () => {
  const silence = new LinkSilence();
  const attempt = () => reconnectAtMs(() => HANDSHAKE, always(0), silence);
  expect([attempt(), attempt(), attempt()]).toEqual([5000, 9000, 17_000]);
});
