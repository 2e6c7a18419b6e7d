// Tests the `timeout` directive: both sending requests and receiving output count as client activity.
import { expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();
const LONG_MS = 60_000;

test("a client that reads its reply slowly or receives a push message is not closed as idle", () => {
  const node = bareNode(scope, { timeout: "10" });
  const [active, slow, tracking, stuck, silent] = Array.from({ length: 5 }, () => new Peer(node)) as [
    Peer, Peer, Peer, Peer, Peer,
  ]; // prettier-ignore
  tracking.mustChunk("HELLO 3\r\nCLIENT TRACKING ON\r\nGET k\r\n");
  for (const peer of [slow, stuck]) {
    peer.reads = false;
    peer.must("ECHO", "x".repeat(1000));
  }
  node.layers.writes.cron.run(); // Records the current amount of unsent output.
  for (const client of node.clients.all()) client.lastActiveAtMs -= LONG_MS;
  slow.queuedBytes -= 100;
  active.must("SET", "k", "v");
  expect(tracking.takeOutput()).toContain("invalidate");
  node.layers.writes.cron.run();
  expect([active, slow, tracking].map(({ isClosed }) => isClosed)).toEqual([false, false, false]);
  expect([stuck, silent].map(({ isClosed }) => isClosed)).toEqual([true, true]);
});
