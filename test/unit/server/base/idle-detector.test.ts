// Tests idle detection: an idle node runs its cron once per second instead of `hz` times, and activity
// restores the full rate.
import { afterEach, describe, expect, setSystemTime, spyOn, test } from "bun:test";
import type { Node } from "../../../../src/server/node.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();
afterEach(() => void setSystemTime());

/** A node and a client, with the node's cron driven by a virtual clock. */
class ClockedNode {
  readonly node: Node;
  readonly peer: Peer;
  readonly #run;
  #nowMs = 1_000_000;

  constructor(directives: Readonly<Record<string, string>> = {}) {
    this.node = bareNode(scope, directives);
    this.peer = new Peer(this.node);
    this.#run = spyOn(this.node.layers.writes.cron, "run");
  }

  /** Advances the clock by `ms` and returns the number of cron runs in that time. */
  advance(ms: number): number {
    const periodMs = 1000 / this.node.config.number("hz");
    this.#run.mockClear();
    for (let leftMs = ms; leftMs > 0; leftMs -= periodMs)
      this.node.layers.writes.cron.tick((this.#nowMs += periodMs));
    return this.#run.mock.calls.length;
  }

  /** Cron runs per second, measured after 3 seconds without activity. */
  get rate(): number {
    this.advance(3000);
    return this.advance(1000);
  }
}

function idleNode(): ClockedNode {
  const clocked = new ClockedNode();
  expect(clocked.rate).toBe(1);
  return clocked;
}

test.each([1, 10, 100, 500])(
  "at hz %d, the cron runs at the full rate for two seconds and then once per second",
  (hz) => {
    const clocked = new ClockedNode({ hz: String(hz) });
    expect([clocked.advance(2000), clocked.advance(5000)]).toEqual([2 * hz, 5]);
  },
);

describe("the cron returns to the full rate", () => {
  test.each<[string, (clocked: ClockedNode) => unknown]>([
    ["a command", ({ peer }) => peer.ask("GET", "k")],
    ["a burst of PINGs", ({ peer }) => peer.chunk("PING\r\n".repeat(50))],
    ["part of a long request", ({ peer }) => peer.chunk(`*2\r\n$4\r\nECHO\r\n$9000\r\n${"x".repeat(1000)}`)],
    [
      "full sync data from the master",
      ({ node }) => (node.layers.base.stats.totals.replicationInputBytes += 1000),
    ],
    [
      "full sync data sent to a replica",
      ({ node }) => (node.layers.base.stats.totals.replicationOutputBytes += 1000),
    ],
    ["a background task is scheduled", ({ node }) => node.layers.writes.cron.wake()],
  ])("after %s", (_, work) => {
    const clocked = idleNode();
    work(clocked);
    expect(clocked.advance(2000)).toBe(20);
  });

  test("after a Pub/Sub message that did not come from a local client", () => {
    const clocked = new ClockedNode();
    clocked.peer.must("SUBSCRIBE", "news");
    expect(clocked.rate).toBe(1);
    clocked.node.layers.pubsub.pubsub.publish("channel", Buffer.from("news"), Buffer.alloc(1000));
    expect(clocked.advance(2000)).toBe(20);
  });

  test("but not after keepalive traffic", () => {
    const clocked = idleNode();
    clocked.peer.mustChunk("PING\r\nREPLCONF ACK 0\r\n");
    expect(clocked.advance(2000)).toBe(2);
  });
});

describe("a node is never idle", () => {
  test.each<Record<string, string>>([
    { "min-replicas-to-write": "1" },
    { "cluster-enabled": "yes", "cluster-write-acks": "1" },
  ])("with %j", (directives) => {
    expect(new ClockedNode(directives).rate).toBe(10);
  });

  test("while any database has a key that expires soon", () => {
    setSystemTime(Date.now()); // the key must outlive a stall of this process
    const clocked = idleNode();
    clocked.peer.must("SELECT", "15");
    clocked.peer.must("SET", "k", "v", "EX", "1000");
    expect(clocked.rate).toBe(1);
    clocked.peer.must("PEXPIRE", "k", "1900");
    expect(clocked.rate).toBe(10);
    clocked.peer.must("PERSIST", "k");
    expect(clocked.rate).toBe(1);
  });

  test("while it has free pages to return to the operating system", () => {
    const clocked = idleNode();
    clocked.peer.must("SETRANGE", "k", String(200 * 2 ** 20), "x");
    clocked.peer.must("DEL", "k");
    expect(clocked.rate).toBe(10);
  });

  test("while it defragments", () => {
    const clocked = new ClockedNode({ activedefrag: "no" }); // Disabled, so that the defragmentation pass never finishes.
    clocked.node.layers.writes.defrag.percent = 1;
    expect(clocked.rate).toBe(10);
  });
});

test("instantaneous rates are still sampled every 100 ms on an idle node", () => {
  const clocked = idleNode();
  clocked.peer.mustChunk("GET k\r\n".repeat(1600));
  clocked.advance(100);
  expect(clocked.node.layers.base.stats.rate("commands")).toBe(1000);
  for (let i = 0; i < 50; i++) {
    clocked.peer.mustChunk("PING\r\n".repeat(10));
    clocked.advance(100);
  }
  expect([clocked.node.layers.base.stats.rate("commands"), clocked.node.layers.writes.cron.isIdle]).toEqual([
    100,
    true,
  ]);
  clocked.advance(1600);
  expect(clocked.node.layers.base.stats.rate("commands")).toBe(0);
});
