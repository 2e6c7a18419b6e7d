// Tests replies that refer to a value in the engine's memory. The client must receive the value as it was when
// GET ran, however late the socket accepts it.
import { expect, spyOn, test } from "bun:test";
import { finishRequests } from "../../../../src/embed/nodes/node-reset.ts";
import type { Checks } from "../../../../src/engine/checked.ts";
import type { Memory } from "../../../../src/engine/memory.ts";
import { writeBatch } from "../../../../src/io/output/write-batch.ts";
import { Connection } from "../../../../src/io/sockets.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { type Argument, encodeRequest } from "../../../support/resp.ts";

const scope = fileScope();
const LENGTH = 100_000;
const textOf = (name: string, length = LENGTH): string => Buffer.alloc(length, `<${name}>`).toString();
const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;
const VALUE = textOf("old");
const OTHER = textOf("new");

/** A client on a real `Connection`, whose socket accepts `roomBytes` more bytes. */
class Reader {
  output = "";
  readonly connection: Connection;

  constructor(
    node: ReturnType<typeof bareNode>,
    public roomBytes: number,
  ) {
    const nothing = (): void => {};
    this.connection = new Connection({
      data: undefined,
      remoteAddress: "127.0.0.1",
      remotePort: 2,
      localAddress: "127.0.0.1",
      localPort: 1,
      write: (bytes, from, length) => {
        const taken = Math.min(length, this.roomBytes);
        this.output += Buffer.from(bytes.subarray(from, from + taken)).toString("latin1");
        this.roomBytes -= taken;
        return taken;
      },
      pause: nothing,
      resume: nothing,
      shutdown: nothing,
      end: nothing,
      terminate: nothing,
      setKeepAlive: nothing,
    });
    this.connection.handler = node.clients.accept(this.connection)!;
    scope.defer(() => this.connection.close());
  }

  send(requests: string): this {
    this.connection.onData(new TextEncoder().encode(requests));
    return this;
  }

  drain(roomBytes = Infinity): string {
    writeBatch.flush();
    this.roomBytes = roomBytes;
    this.connection.onDrain();
    return this.output;
  }
}

function start(directives: Readonly<Record<string, string>> = {}) {
  const node = bareNode(scope, directives);
  const writer = new Peer(node);
  writer.must("SET", "k", VALUE);
  return { node, writer, memory: node.clients.requests.memory };
}

let shared: ReturnType<typeof start> | undefined;

/** Changes a value that two clients have partly received, and then reuses the free memory. */
function expectIntact(change: (writer: Peer, memory: Memory) => unknown): void {
  const { node, writer, memory } = (shared ??= start());
  writer.must("FLUSHALL", "SYNC");
  writer.must("SET", "gap", OTHER);
  writer.must("SET", "k", VALUE);
  const readers = [3, 1000].map((roomBytes) => new Reader(node, roomBytes).send("GET k\r\nGET k\r\n"));
  expect(memory.sharedStrings.count).toBe(1);
  change(writer, memory);
  while (memory.wasm.releaseWaiting(1000) !== 0);
  for (let i = 0; i < 8; i++) writer.must("SET", `filler:${i}`, OTHER);
  for (const reader of readers) expect(reader.drain() === bulk(VALUE).repeat(2)).toBe(true);
  expect(memory.sharedStrings.count).toBe(0);
}

const CHANGES: readonly (readonly Argument[])[] = [
  ["SET", "k", OTHER],
  ["SET", "k", OTHER, "XX"],
  ["SET", "k", "short"],
  ["SET", "k", "short", "EX", 1000],
  ["MSET", "k", OTHER],
  ["GETSET", "k", OTHER],
  ["SETRANGE", "k", 50_000, "changed"],
  ["APPEND", "k", OTHER],
  ["SETBIT", "k", 400_000, 1],
  ["BITFIELD", "k", "SET", "u32", 400_000, 0],
  ["BITOP", "NOT", "k", "k"],
  ["DEL", "k"],
  ["UNLINK", "k"],
  ["GETDEL", "k"],
  ["EXPIRE", "k", 1000],
  ["PEXPIREAT", "k", 1],
  ["RENAME", "k", "other"],
  ["COPY", "gap", "k", "REPLACE"],
  ["MOVE", "k", 1],
  ["FLUSHALL", "SYNC"],
  ["FLUSHALL", "ASYNC"],
  ["EVAL", "redis.call('SETRANGE', KEYS[1], 50000, 'changed')", 1, "k"],
];

test.each(CHANGES.map((request) => [request.join(" ").slice(0, 24), request] as const))(
  "a reply is intact after %s",
  (_, request) => expectIntact((writer) => writer.must(...request)),
);

test("a reply is intact after a pipeline has changed the value", () => {
  const requests = Array.from({ length: 16 }, (_, i) => encodeRequest(["SETRANGE", "k", 50_000 + i, "x"]));
  expectIntact((writer) => writer.mustChunk(Buffer.concat(requests)));
});

test("a reply is intact after its database was swapped and flushed", () => {
  expectIntact((writer) => writer.mustChunk("SWAPDB 0 1\r\nSELECT 1\r\nFLUSHDB ASYNC\r\nSELECT 0\r\n"));
});

test("a reply is intact after compaction has moved the value", () => {
  expectIntact((writer, memory) => {
    writer.must("DEL", "gap");
    expect((memory.wasm as unknown as Checks).moveLargeBlocks()).toBeGreaterThan(0);
  });
});

test("a reply is intact after defragmentation has moved the value", () => {
  expectIntact((_, memory) => {
    (memory.wasm as unknown as Checks).beginFullDefrag();
    while (memory.defrag(1000));
    memory.wasm.endQuarantine();
    expect(memory.sharedStrings.count).toBe(0);
  });
});

test.each([32_768, 36_864, 45_000, 90_000])(
  "neighbours of %d bytes in a slab are copied one by one",
  (size) => {
    const { node, writer, memory } = start();
    const keys = Array.from({ length: 12 }, (_, i) => `${i};`.padEnd(600, "k"));
    for (const key of keys) writer.must("SET", key, key.padEnd(size, key));
    const readers = keys.map((key) => new Reader(node, 0).send(`GET ${key}\r\n`));
    for (const [i, key] of keys.entries()) {
      expect(memory.sharedStrings.count).toBe(keys.length - i);
      writer.must("SETRANGE", key, 0, "changed");
      expect(readers[i]!.drain() === bulk(key.padEnd(size, key))).toBe(true);
    }
  },
);

test("a reply is intact after eviction", () => {
  expectIntact((writer) => {
    writer.must("CONFIG", "SET", "maxmemory-policy", "allkeys-random", "maxmemory", 1);
    while (writer.ask("DBSIZE") !== ":0\r\n") void writer.ask("SET", "x", 1);
    writer.must("CONFIG", "SET", "maxmemory", 0);
  });
});

test("a value stays shared while memory grows and while it is read", () => {
  expectIntact((writer, memory) => {
    writer.must("SETRANGE", "huge", memory.bytes.length, "x");
    writer.must("STRLEN", "k");
    expect(memory.sharedStrings.count).toBe(1);
  });
});

test("a value behind a very long key is copied", async () => {
  const { node, writer } = start();
  const key = "k".repeat(70_000);
  writer.must("SET", key, VALUE);
  const reader = new Reader(node, 0).send(`*2\r\n$3\r\nGET\r\n${bulk(key)}`);
  await eventually(() => writer.ask("INFO", "commandstats").includes("cmdstat_get:"));
  writer.must("SET", key, OTHER);
  expect(reader.drain() === bulk(VALUE)).toBe(true);
});

test.each([1, 7, 100_009, 131_072])(
  "replies keep their order when the socket takes few bytes (%d)",
  (step) => {
    const { node } = (shared ??= start());
    new Peer(node).must("SET", "k", VALUE);
    const reader = new Reader(node, step).send(
      `PING\r\nGET k\r\nGET k\r\nSET k ${"s".repeat(200)}\r\nSTRLEN k\r\n`,
    );
    for (let i = 0; i < 20; i++) reader.drain(step);
    expect(reader.drain() === `+PONG\r\n${bulk(VALUE).repeat(2)}+OK\r\n:200\r\n`).toBe(true);
  },
);

test("a pipeline sends its earlier replies before a large value", () => {
  const { node, writer } = (shared ??= start());
  writer.must("MSET", "k", VALUE, "s", "short");
  const gets = ["s", "s", "k", "s"].map((key) => `*2\r\n${bulk("GET")}${bulk(key)}`).join("");
  const replies = ["short", "short", VALUE, "short"].map(bulk).join("");
  expect(new Reader(node, 1).send(gets.repeat(6)).drain() === replies.repeat(6)).toBe(true);
});

test("each pipeline gets its first value at once, and the others in turns", async () => {
  const { node, memory } = start();
  const readers = [0, 1].map(() => new Reader(node, Infinity).send("GET k\r\n".repeat(20)));
  for (const { output } of readers) expect(output === bulk(VALUE)).toBe(true);
  await eventually(() => readers.every(({ output }) => output === bulk(VALUE).repeat(20)));
  expect(memory.sharedStrings.count).toBe(0);
});

test("a reset that restarts the node first writes the values that wait for their turn", async () => {
  const { node } = start();
  const reader = new Reader(node, Infinity).send("GET k\r\n".repeat(20));
  const finished = finishRequests(node, "reset");
  expect(reader.output === bulk(VALUE).repeat(20)).toBe(true);
  await finished;
});

test.each(["close", "abort", "onClose"] as const)("%s releases the values of a connection", (method) => {
  const { node, memory } = start();
  const reader = new Reader(node, Infinity).send("GET k\r\n".repeat(3));
  reader.connection[method]();
  expect(reader.output.length).toBe(bulk(VALUE).length * (method === "close" ? 3 : 1));
  expect(memory.sharedStrings.count).toBe(0);
});

test.each([{ "client-output-buffer-limit": "normal 250000 0 0" }, { "maxmemory-clients": "250000" }])(
  "under %j, only output that the socket refuses counts",
  (directives) => {
    const { node, memory } = start(directives);
    const [fast, slow] = [Infinity, 0].map((room) => new Reader(node, room).send("GET k\r\n".repeat(10)));
    expect([fast!.connection.isClosed, slow!.connection.isClosed]).toEqual([false, true]);
    expect(fast!.output.length).toBe(10 * bulk(VALUE).length);
    expect(memory.sharedStrings.count).toBe(0);
  },
);

test("the default of maxmemory-clients does not count the values that are sent from their place", () => {
  const { node, writer } = start();
  const valueBytes = 8 << 20;
  writer.must("SETRANGE", "k", valueBytes - 1, "x");
  const count = Math.ceil(node.config.number("maxmemory-clients") / valueBytes) + 1;
  const reader = new Reader(node, 0).send("GET k\r\n".repeat(count));
  writer.must("DEL", "k"); // all replies now share one copy
  node.clients.eviction.evictIfNeeded();
  expect(reader.connection.queuedBytes).toBeGreaterThan(count * valueBytes);
});

test("the default of maxmemory-clients counts the copies of values that have changed", () => {
  const { node, writer } = start();
  using _ = spyOn(node.config, "isDefault").mockReturnValue(true);
  writer.must("CONFIG", "SET", "maxmemory-clients", 2.5 * LENGTH);
  const readers = [0, 1, 2].map(() => {
    const reader = new Reader(node, 0).send("GET k\r\n");
    writer.must("SET", "k", OTHER);
    return reader;
  });
  node.clients.eviction.evictIfNeeded();
  expect(readers.filter(({ connection }) => connection.isClosed)).toHaveLength(1);
  for (const reader of readers) reader.drain();
  expect(node.clients.requests.memory.sharedStrings.copiedBytes).toBe(0);
});

test("a value waits at the reply barrier", () => {
  const { node, writer } = start();
  const { aof } = node.layers.connections.replyBarrier;
  aof.register({ onQueued: () => {} });
  const reader = new Reader(node, Infinity).send("GET k\r\n");
  writer.must("SET", "k", OTHER);
  expect(reader.drain()).toBe("");
  aof.register(undefined);
  expect(reader.drain() === bulk(VALUE)).toBe(true);
});

test("a partitioned connection writes nothing", () => {
  const reader = new Reader(start().node, Infinity);
  reader.connection.isPartitioned = true;
  expect(reader.send("GET k\r\n").drain()).toBe("");
  reader.connection.isPartitioned = false;
  expect(reader.drain() === bulk(VALUE)).toBe(true);
});
