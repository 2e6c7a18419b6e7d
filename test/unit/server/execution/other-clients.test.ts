// Tests that one client's tracking, WATCH, blocking or subscription leaves the requests of other clients on the fast
// path, and that the client still learns of every change that concerns it.
import { expect, spyOn, test } from "bun:test";
import { MAX_KEY_PREFIXES } from "../../../../assembly/abi.ts";
import { FastPath } from "../../../../src/server/execution/pipeline/fast-path.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { encodeRequest } from "../../../support/resp.ts";

const scope = fileScope();

const encodeAll = (requests: string): Buffer =>
  Buffer.concat(requests.split("; ").map((request) => encodeRequest(request.split(" "))));

/** Returns a client that has sent these requests, a second client, and their node. */
function start(requests: string) {
  const node = bareNode(scope);
  const [observer, writer] = [new Peer(node), new Peer(node)];
  observer.mustChunk(encodeAll(requests));
  return { node, observer, writer };
}

const NOTIFY = "CONFIG SET notify-keyspace-events KEAnm";
const TRACK = "HELLO 3; CLIENT TRACKING ON";

test.each([
  `${TRACK}; GET {t}other`,
  `${TRACK}; CLIENT TRACKING OFF`,
  `${TRACK}; GET {t}a; SET {t}a 1; GET {t}other`,
  `${TRACK}; GET {t}a; FLUSHALL; GET {t}other`,
  `${TRACK} BCAST PREFIX other`,
  `${TRACK} BCAST; CLIENT TRACKING OFF`,
  "WATCH {t}a; UNWATCH; WATCH {t}other",
  "BRPOP {t}other 0",
  NOTIFY,
  `${NOTIFY}; SUBSCRIBE news; PSUBSCRIBE chat:*`,
  `${NOTIFY}; PSUBSCRIBE *; PUNSUBSCRIBE`,
])("a pipeline takes one engine call after another client's %s", (requests) => {
  const { writer } = start(requests);
  using run = spyOn(FastPath.prototype, "run");
  writer.mustChunk(encodeAll("SET {t}a 1; GET {t}a; LPUSH {t}b 1; DEL {t}b; GET {t}b"));
  expect(run.mock.results.map(({ value }) => value)).toEqual([true]);
});

test.each([0, 1, 255, 256, 257, 70_000])(
  "a change of a binary key of %d bytes reaches its clients",
  (length) => {
    const key = Buffer.from(Array.from({ length }, (_, i) => 255 - (i % 251)));
    const { node, observer, writer } = start(TRACK);
    const [watcher, worker] = [new Peer(node), new Peer(node)];
    observer.must("LLEN", key);
    watcher.must("WATCH", key);
    worker.must("BRPOP", key, key, 0);
    writer.must("LPUSH", key, "job");
    expect(observer.takeOutput()).toContain("invalidate");
    expect(worker.takeOutput()).toEndWith("job\r\n");
    expect(watcher.chunk(encodeAll("MULTI; EXEC"))).toBe("+OK\r\n*-1\r\n");
  },
);

test("clients with many prefixes start in bounded time each, and receive their invalidations", () => {
  const { node, observer, writer } = start(`${TRACK} BCAST PREFIX first:`);
  using filter = spyOn(node.memory, "filterModifiedKeys");
  for (let i = 0; i < 3 * MAX_KEY_PREFIXES; i++) {
    const last = new Peer(node);
    last.mustChunk(encodeAll(`${TRACK} BCAST PREFIX ${i}:`));
    writer.must("MSET", "first:key", "v", `${i}:key`, "v");
    node.layers.pubsub.tracking.flush();
    expect(observer.takeOutput()).toContain("first:key");
    expect(last.takeOutput()).toContain(`${i}:key`);
  }
  expect(Math.max(...filter.mock.calls.map(([prefixes]) => prefixes.length))).toBe(MAX_KEY_PREFIXES);
});

test("keys that share a bit of the filter are all invalidated", () => {
  const { observer, writer } = start(TRACK);
  const keys = Array.from({ length: 50 }, (_, i) => `${i}${"x".repeat(300)}`);
  observer.must("MGET", ...keys);
  for (const key of keys) writer.must("SET", key, "v");
  expect(observer.takeOutput().match(/invalidate/g)).toHaveLength(keys.length);
});

test.each(["HSET doc other 2", "EXPIRE doc 2000", "PERSIST doc"])(
  "WATCH notices %s, which no index needs",
  (change) => {
    const { observer, writer } = start(
      "FT.CREATE index SCHEMA f TAG; HSET doc f 1; EXPIRE doc 1000; WATCH doc",
    );
    writer.mustChunk(encodeAll(change));
    expect(observer.chunk(encodeAll("MULTI; EXEC"))).toBe("+OK\r\n*-1\r\n");
  },
);

test.each(["*", "_?key*", "[_]*", "\\__key*", "__keyspace@0__:k", "__keyevent@*:set"])(
  "the pattern %s receives notifications",
  (pattern) => {
    const { observer, writer } = start(`${NOTIFY}; PSUBSCRIBE ${pattern} __key*; PUNSUBSCRIBE __key*`);
    writer.must("SET", "k", "v");
    expect(observer.takeOutput()).toContain("set\r\n");
  },
);

test("one element wakes the first of many blocked clients without a lookup for each of the others", () => {
  const { node, observer, writer } = start("BRPOP jobs 0");
  for (let i = 0; i < 100; i++) new Peer(node).must("BRPOP", "jobs", 0);
  using type = spyOn(node.layers.base.keys, "type");
  writer.must("LPUSH", "jobs", "job");
  expect(type).toHaveBeenCalledTimes(2);
  expect(observer.ask("PING")).toEndWith("job\r\n+PONG\r\n");
});
