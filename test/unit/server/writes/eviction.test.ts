// Tests key eviction under each maxmemory-policy, and the LFU counter.
import { describe, expect, test } from "bun:test";
import { EVENT_EVICTED } from "../../../../assembly/abi.ts";
import { evictionTimeLimitUs } from "../../../../src/server/writes/eviction.ts";
import type { Node } from "../../../../src/server/node.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { bytesOf } from "../../../support/engine/keyspace.ts";
import { encodeRequest } from "../../../support/resp.ts";

const scope = fileScope();
const VALUE = "v".repeat(100);
const OOM = "-OOM command not allowed when used memory > 'maxmemory'.\r\n";
const KEYS = 4000;

interface Bench {
  readonly node: Node;
  readonly peer: Peer;
  /** Sets `count` keys with the given prefix, and returns how many writes were rejected. */
  fill(prefix: string, count: number, ...options: readonly string[]): number;
  countExisting(prefix: string, count: number): number;
  /** Sets maxmemory to the current memory usage. */
  limitToCurrentUsage(): void;
}

function start(policy: string, directives: Readonly<Record<string, string>> = {}): Bench {
  const node = bareNode(scope, { "maxmemory-policy": policy, ...directives });
  const peer = new Peer(node);
  return {
    node,
    peer,
    fill: (prefix, count, ...options) => {
      let refused = 0;
      for (let i = 0; i < count; i++) {
        if (peer.ask("SET", `${prefix}${i}`, VALUE, ...options) !== "+OK\r\n") refused++;
      }
      return refused;
    },
    countExisting: (prefix, count) =>
      Array.from({ length: count }, (_, i) => node.keys.has(bytesOf(`${prefix}${i}`))).filter(Boolean).length,
    limitToCurrentUsage: () =>
      expect(peer.ask("CONFIG", "SET", "maxmemory", node.memory.usedBytes)).toBe("+OK\r\n"),
  };
}

test.each(["noeviction", "allkeys-lru"])(
  "with %s, a limit below an empty node's memory usage rejects the first write after FLUSHALL",
  (policy) => {
    // With a tenacity of 0, a request does not wait until the flushed keys are freed.
    const firstWrite = (limitOf: (emptyBytes: number) => number): string => {
      const { node, peer, fill } = start(policy, { "maxmemory-eviction-tenacity": "0" });
      const limit = limitOf(node.memory.usedBytes);
      fill("k", 1000);
      peer.must("FLUSHALL");
      peer.must("CONFIG", "SET", "maxmemory", limit);
      return peer.ask("SET", "first", VALUE);
    };
    expect(firstWrite(() => 1)).toBe(OOM);
    expect(firstWrite(() => 100_000)).toBe(OOM);
    expect(firstWrite((emptyBytes) => emptyBytes)).toBe("+OK\r\n");
  },
);

test("noeviction rejects commands that need memory and allows the others", () => {
  const bench = start("noeviction");
  bench.fill("k", 100);
  bench.limitToCurrentUsage();
  bench.peer.must("SET", "one-more", VALUE);
  expect(bench.peer.ask("SET", "x", VALUE)).toBe(OOM);
  expect(bench.peer.ask("GET", "k1")).toContain(VALUE);
  expect(bench.peer.ask("DEL", "k1", "k2", "k3")).toBe(":3\r\n");
  expect(bench.peer.ask("SET", "k1", VALUE)).toBe("+OK\r\n");
  // Flushed keys that have not been freed yet do not cause OOM errors.
  bench.fill("k", 100);
  expect(bench.peer.ask("FLUSHALL")).toBe("+OK\r\n");
  expect(bench.fill("n", 50)).toBe(0);
});

test("eviction runs before any command, even a read", () => {
  const bench = start("allkeys-lru");
  bench.fill("k", 10);
  expect(bench.peer.ask("DBSIZE")).toBe(":10\r\n");
  expect(bench.peer.ask("CONFIG", "SET", "maxmemory", 1)).toBe("+OK\r\n");
  expect(bench.peer.ask("GET", "k1")).toBe("$-1\r\n");
  expect(bench.peer.ask("DBSIZE")).toBe(":0\r\n");
});

describe.each([
  ["allkeys-lru", 0.95],
  ["allkeys-lfu", 0.95],
  ["volatile-lru", 0.95],
  ["volatile-lfu", 0.95],
])("%s", (policy, share) => {
  test("keeps frequently and recently used keys", () => {
    const bench = start(policy);
    const { node, peer } = bench;
    const expiry = policy.startsWith("volatile") ? ["EX", "10000"] : [];
    bench.fill("hot", KEYS / 10, ...expiry);
    bench.fill("cold", KEYS, ...expiry);
    // Advance the access clock past the keys' creation time.
    node.memory.steadyMs += 5000;
    node.layers.writes.eviction.tick();
    for (let again = 0; again < 30; again++) {
      for (let i = 0; i < KEYS / 10; i++) node.memory.wasm.typeOf(...at(node, `hot${i}`), 2);
    }
    bench.limitToCurrentUsage();
    expect(bench.fill("new", KEYS * 0.7, ...expiry)).toBe(0);
    expect(bench.countExisting("hot", KEYS / 10)).toBeGreaterThan((KEYS / 10) * share);
    expect(bench.countExisting("cold", KEYS)).toBeLessThan(KEYS * 0.6);
    expect(node.layers.writes.changes.evictedKeys).toBeGreaterThan(KEYS * 0.5);
    expect(peer.ask("INFO", "stats")).toContain(`evicted_keys:${node.layers.writes.changes.evictedKeys}\r\n`);
  });
});

/** Copies a key into the engine's memory and returns its pointer and length. */
function at(node: Node, key: string): [number, number] {
  const bytes = bytesOf(key);
  node.memory.bytes.set(bytes, node.layers.base.requests.ptr);
  return [node.layers.base.requests.ptr, bytes.length];
}

test("volatile-ttl evicts the keys that expire soonest", () => {
  const bench = start("volatile-ttl");
  bench.fill("soon", KEYS, "EX", "1000");
  bench.fill("late", KEYS / 10, "EX", "100000");
  bench.fill("never", KEYS / 10);
  bench.limitToCurrentUsage();
  expect(bench.fill("new", KEYS / 2, "EX", "100000")).toBe(0);
  expect(bench.countExisting("late", KEYS / 10)).toBe(KEYS / 10);
  expect(bench.countExisting("never", KEYS / 10)).toBe(KEYS / 10);
  expect(bench.countExisting("soon", KEYS)).toBeLessThan(KEYS * 0.6);
});

test("volatile policies reject writes when no key has a TTL", () => {
  for (const policy of ["volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl"]) {
    const bench = start(policy);
    bench.fill("kept", 1000);
    bench.fill("gone", 20, "EX", "1000");
    bench.limitToCurrentUsage();
    expect(bench.fill("new", 100)).toBeGreaterThan(50);
    expect(bench.countExisting("gone", 20)).toBe(0);
    expect(bench.countExisting("kept", 1000)).toBe(1000);
    expect(bench.peer.ask("SET", "x", VALUE)).toBe(OOM);
  }
});

test("random policies evict evenly from a crowded slot and from other slots", () => {
  for (const policy of ["allkeys-random", "volatile-random"]) {
    const bench = start(policy);
    bench.fill("{tag}", KEYS / 2, "EX", "1000");
    bench.fill("k", KEYS / 2, "EX", "1000");
    bench.limitToCurrentUsage();
    expect(bench.fill("new", KEYS / 2, "EX", "1000")).toBe(0);
    for (const prefix of ["{tag}", "k"]) {
      const countExisting = bench.countExisting(prefix, KEYS / 2) / (KEYS / 2);
      expect([prefix, countExisting > 0.5 && countExisting < 0.9]).toEqual([prefix, true]);
    }
  }
});

test("keys are evicted from all databases", () => {
  const bench = start("allkeys-lru");
  bench.peer.must("SELECT", "3");
  bench.fill("three", 1000);
  bench.node.memory.steadyMs += 100_000;
  bench.node.layers.writes.eviction.tick();
  bench.peer.must("SELECT", "0");
  bench.fill("zero", 1000);
  bench.limitToCurrentUsage();
  bench.fill("new", 900);
  expect(bench.node.keys.databases.size(3)).toBeLessThan(200);
});

test("a DEL is propagated for each evicted key, before the write that caused the eviction", () => {
  const bench = start("allkeys-random");
  const { node } = bench;
  const gone: string[] = [];
  bench.fill("k", 200);
  bench.limitToCurrentUsage();
  node.layers.writes.changes.listener = ({ kind, key }) => {
    if (kind === EVENT_EVICTED) gone.push(Buffer.from(key).toString());
  };
  const log = node.backlog;
  const reader = log.open("test")!;
  bench.fill("n", 50);
  node.layers.writes.frame.flushLog();
  const propagated = Buffer.from(log.peek(reader)).toString();
  expect(propagated.indexOf(gone[0]!)).toBeLessThan(propagated.indexOf("$2\r\nn1\r\n"));
  expect(propagated.match(/DEL\r\n/g)?.length).toBe(gone.length);
  expect(gone.length).toBeGreaterThan(30);
  expect(gone.length).toBe(node.layers.writes.changes.evictedKeys);
});

test("background tasks evict keys after maxmemory is lowered", async () => {
  const bench = start("allkeys-lru");
  bench.fill("k", KEYS);
  const limitBytes = bench.node.memory.usedBytes - 200_000;
  bench.peer.must("CONFIG", "SET", "maxmemory", limitBytes);
  await eventually(() => bench.node.memory.usedBytes <= limitBytes, "memory usage is below maxmemory");
  expect(bench.node.keys.databases.size()).toBeGreaterThan(KEYS / 4);
});

test("OBJECT FREQ reports the LFU counter, which saturates and decays, and requires an LFU policy", () => {
  const bench = start("allkeys-lfu", { "lfu-log-factor": "0" });
  bench.peer.must("SET", "k", "x");
  expect(bench.peer.ask("OBJECT", "FREQ", "k")).toBe(":5\r\n");
  bench.peer.mustChunk(Buffer.concat(Array.from({ length: 10 }, () => encodeRequest(["GET", "k"]))));
  expect(bench.peer.ask("OBJECT", "FREQ", "k")).toBe(":15\r\n");
  expect(bench.peer.ask("SET", "k", VALUE)).toBe("+OK\r\n");
  expect(bench.peer.ask("OBJECT", "FREQ", "k")).toBe(":16\r\n");
  expect(bench.peer.ask("OBJECT", "IDLETIME", "k")).toContain("-ERR An LFU maxmemory policy is selected");
  expect(bench.peer.ask("OBJECT", "FREQ", "none")).toBe("$-1\r\n");
  for (let i = 0; i < 300; i++) bench.peer.must("GET", "k");
  expect(bench.peer.ask("OBJECT", "FREQ", "k")).toBe(":255\r\n");
  // The counter decreases by one every lfu-decay-time minutes.
  bench.node.memory.steadyMs += 180_000;
  bench.node.layers.writes.eviction.tick();
  const frequency = (): number => bench.node.keys.clocks.frequency(bytesOf("k"))!;
  expect(frequency()).toBe(252);
  bench.peer.must("CONFIG", "SET", "lfu-decay-time", "3");
  bench.node.memory.steadyMs += 180_000;
  bench.node.layers.writes.eviction.tick();
  expect(frequency()).toBe(254);
  bench.peer.must("CONFIG", "SET", "lfu-decay-time", "0");
  expect(frequency()).toBe(255);
  bench.peer.must("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
  expect(bench.peer.ask("OBJECT", "FREQ", "k")).toContain("-ERR An LFU maxmemory policy is not selected");
});

test("the LFU counter grows logarithmically with the number of accesses", () => {
  const bench = start("allkeys-lfu");
  const counts = Array.from({ length: 40 }, (_, i) => {
    bench.peer.must("SET", `k${i}`, "x");
    for (let again = 0; again < 10; again++)
      bench.peer.mustChunk(Buffer.concat(Array.from({ length: 100 }, () => encodeRequest(["GET", `k${i}`]))));
    return bench.node.keys.clocks.frequency(bytesOf(`k${i}`))!;
  });
  // The table in Redis's documentation gives 18 for 1000 accesses at factor 10.
  const mean = counts.reduce((sum, count) => sum + count, 0) / counts.length;
  expect(mean).toBeGreaterThan(16);
  expect(mean).toBeLessThan(22);
});

test("the eviction time limit grows with maxmemory-eviction-tenacity", () => {
  expect([0, 1, 10].map(evictionTimeLimitUs)).toEqual([0, 50, 500]);
  expect(evictionTimeLimitUs(11)).toBeCloseTo(575);
  expect(evictionTimeLimitUs(100)).toBe(Infinity);
});
