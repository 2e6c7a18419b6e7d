// Eviction, compaction and the reserve at the memory ceiling.
import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { EXPORTED_DATABASE } from "../../../../assembly/abi.ts";
import type { Checks } from "../../../../src/engine/checked.ts";
import { heapShape } from "../../../../src/engine/shapes.ts";
import { unconnected } from "../../../../src/io/sockets.ts";
import { createStreamClient } from "../../../../src/server/execution/stream-client.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { slotOf } from "../../../support/load/slots.ts";
import { bareNode, loadDump, Peer } from "../../../support/node.ts";
import { pickSeeds, Random } from "../../../support/random.ts";
import { jsonForm } from "../../../support/rdb/module-forms.ts";
import { payload } from "../../../support/rdb/rdbforms.ts";
import { repetitions, variants } from "../../../support/repetitions.ts";
import { type Argument, encodeRequest } from "../../../support/resp.ts";
import { bytesOfRecord } from "../../../support/replication/log-records.ts";

const scope = fileScope();
const MIB = 2 ** 20;
const OK = "+OK\r\n";
const LRU = { "maxmemory-policy": "allkeys-lru" };
const bytes = (length: number, pattern: string | number = "v") => Buffer.alloc(length, `${pattern};`);

function inChunks(request: Uint8Array, deliver: (chunk: Uint8Array) => unknown) {
  for (let at = 0; at < request.length; at += 16_384) deliver(request.subarray(at, at + 16_384));
}

class Subject {
  readonly node;
  readonly peer;

  constructor(private readonly directives: Record<string, string> = {}) {
    this.node = bareNode(scope, { "memory-ceiling": "64mb", "enable-debug-command": "yes", ...directives });
    this.peer = new Peer(this.node);
  }

  ask(...args: Argument[]) {
    let reply = "";
    inChunks(encodeRequest(args), (chunk) => (reply += this.peer.chunk(chunk)));
    return reply;
  }

  must(...args: Argument[]) {
    inChunks(encodeRequest(args), (chunk) => this.peer.mustChunk(chunk));
  }

  field(name: string) {
    return Number(new RegExp(`\n${name}:(\\d+)`).exec(this.ask("INFO"))![1]);
  }

  /** Writes until -OOM or the first eviction. Returns the number of accepted requests. */
  fill(requestOf: (index: number) => Argument[]) {
    for (let index = 0; ; index++) {
      const reply = this.ask(...requestOf(index));
      if (this.node.layers.writes.changes.evictedKeys > 0) return index + 1;
      if (!reply.startsWith("-")) continue;
      expect(reply).toStartWith("-OOM");
      return index;
    }
  }

  fillWith(size: number) {
    return this.fill((index) => ["SET", `${size}:${index}`, bytes(size, index)]);
  }

  /** Returns a function that runs bytes as the stream of a master or an AOF. */
  replayer() {
    const fail = (cause: string) => expect.unreachable(cause);
    const client = createStreamClient(this.node.clients, unconnected(), { failed: fail, stopped: fail });
    return (stream: Uint8Array) =>
      inChunks(stream, (chunk) => this.node.layers.execution.dispatcher.receive(client, chunk));
  }

  /** Returns a list that collects the log's records from now on. */
  recordLog() {
    const records: Buffer[] = [];
    const add = (record: Uint8Array) => void records.push(Buffer.from(record));
    this.node.layers.writes.changes.log.add({
      wantsRecords: true,
      bySlot: false,
      beginUnit: () => add(encodeRequest(["MULTI"])),
      append: (_database, _slot, record) => add(bytesOfRecord(record)),
      endUnit: () => add(encodeRequest(["EXEC"])),
    });
    return records;
  }

  /** Throws if a structure in the debug engine is inconsistent. */
  check() {
    (this.node.memory.wasm as Partial<Checks>).checkAll?.();
  }

  get digest() {
    this.check();
    return this.ask("DEBUG", "DIGEST");
  }

  restarted(directives: Record<string, string> = {}) {
    expect(this.ask("SAVE")).toBe(OK);
    this.node.stop();
    const next = new Subject({ ...this.directives, ...directives, dir: this.node.directory });
    loadDump(next.node);
    return next;
  }
}

describe("with an eviction policy", () => {
  const CASES: [maxmemory: string, size: number][] = [
    ["0", 250_000],
    ["48mb", 250_000],
    ["0", 3000],
    ["4gb", 20_000],
  ];

  test.each(variants(CASES, 0, 1, 3))(
    "and maxmemory %s, large values replace values of %d bytes",
    (maxmemory, size) => {
      const subject = new Subject({ "maxmemory-policy": "allkeys-random", maxmemory });
      subject.fillWith(size);
      for (let index = 0; index < 20; index++) {
        const options = index % 2 === 0 ? [] : ["EX", 1000, "NX"];
        expect(subject.ask("SET", `large:${index}`, bytes(2 * MIB), ...options)).toBe(OK);
        expect(subject.node.memory.usedBytes).toBeGreaterThan(40 * MIB);
      }
    },
  );

  test("commands that create more data than the reserve make room", () => {
    const subject = new Subject({ "maxmemory-policy": "volatile-random" });
    for (let index = 0; index < 1000; index++) subject.must("HSET", "hash", index, bytes(10_000));
    for (const [request, reply] of [
      [["COPY", "hash", "new"], ":1\r\n"],
      [["SETRANGE", "new", 15e6 - 1, "x"], ":15000000\r\n"],
      [["SET", "new", bytes(15e6)], OK],
    ] as const) {
      subject.must("CONFIG", "RESETSTAT");
      subject.fill((index) => ["SET", request[0] + index, bytes(20_000), "EX", 1000]);
      expect(subject.ask(...request)).toBe(reply);
      subject.must("DEL", "new");
    }
  });

  test("a request that can never fit evicts nothing", () => {
    const subject = new Subject(LRU);
    subject.must("DEBUG", "POPULATE", 100, "key", 100_000);
    expect(subject.ask("SETRANGE", "huge", 100 * MIB, "x")).toStartWith("-OOM");
    expect(subject.ask("SET", "huge", bytes(40 * MIB))).toStartWith("-OOM");
    expect(subject.peer.isFinished).toBe(false);
    expect(subject.ask("SET", "huge", bytes(70 * MIB))).toStartWith("-OOM");
    expect(subject.peer.isFinished).toBe(true);
    expect(subject.node.keys.databases.total()).toBe(100);
  });

  test("a JSON document evicts keys only if it is certain to fit", async () => {
    const subject = new Subject({ ...LRU, "memory-ceiling": "16mb" });
    const documentOf = (kib: number) => JSON.stringify(Array(kib * 8).fill("x".repeat(125)));
    const evicted = () => subject.field("evicted_keys");
    subject.must("DEBUG", "POPULATE", 900, "key", 1500);
    const tooLarge = documentOf(1536);
    expect(subject.ask("JSON.SET", "document", "$", tooLarge)).toStartWith("-OOM");
    const restored = subject.ask("RESTORE", "document", 0, payload(jsonForm(3, tooLarge)));
    expect(
      await eventually(() => restored || subject.peer.takeOutput() || undefined, "the reply"),
    ).toStartWith("-OOM");
    expect(evicted()).toBe(0);
    for (let i = 0; i < 30; i++)
      expect(subject.ask("JSON.SET", `document${i}`, "$", documentOf(100))).toBe(OK);
    expect(evicted()).toBeGreaterThan(0);
  });
});

describe("a command that is repeated after making room", () => {
  function withLargeHash() {
    const subject = new Subject({ "maxmemory-policy": "volatile-random" });
    const records = subject.recordLog();
    for (let index = 0; index < 700; index++) subject.must("HSET", "hash", index, bytes(30_000));
    return { subject, records };
  }

  test("logs its evictions outside of its transaction", () => {
    const { subject, records } = withLargeHash();
    subject.fill((index) => ["SET", index, bytes(300_000), "EX", 1000]);
    expect(subject.ask("COPY", "hash", "new")).toBe(":1\r\n");
    expect(records.slice(-2).join("")).toMatch(/DEL.*COPY/s);
  });

  test("is propagated if the room came from an exported slot", () => {
    const { subject, records } = withLargeHash();
    subject.must("DEBUG", "POPULATE", 800, "{a}", 30_000);
    subject.node.keys.slots.moveSlot(slotOf("a"), 0, EXPORTED_DATABASE);
    subject.node.layers.migration.slotDeletions.resume();
    expect(subject.ask("COPY", "hash", "new")).toBe(":1\r\n");
    expect(String(records.at(-1))).toContain("COPY");
  });

  test("notifies its own client of each eviction, even without a reply", () => {
    const subject = new Subject({ ...LRU, "notify-keyspace-events": "Ee" });
    subject.must("DEBUG", "POPULATE", 45, "key", 1e6);
    subject.must("HELLO", 3);
    subject.must("SUBSCRIBE", "__keyevent@0__:evicted");
    subject.must("CLIENT", "REPLY", "OFF");
    const messages = subject.ask("SETRANGE", "new", 15e6, "x").match(/message/g);
    expect(messages).toHaveLength(subject.node.layers.writes.changes.evictedKeys);
  });
});

describe("compaction", () => {
  type Write = (index: number, value: Buffer) => Argument[];
  const KINDS: [string, Write][] = [
    ["strings", (index, value) => ["SET", index, value]],
    ["hash fields", (index, value) => ["HSET", "hash", index, value]],
    ["expiring hash fields", (index, value) => ["HSETEX", "hash", "EX", 1000, "FIELDS", 1, index, value]],
    ["set members", (_, value) => ["SADD", "set", value]],
    ["list elements", (_, value) => ["LPUSH", "list", value]],
    ["stream entries", (_, value) => ["XADD", "stream", "*", "field", value]],
  ];

  test.each(KINDS)("slides large %s together, although they fit in no gap", (_, write) => {
    const subject = new Subject({ "memory-ceiling": "32mb" });
    const { ceiling, wasm } = subject.node.memory;
    const replay = subject.replayer();
    const gaps = [];
    for (let index = 0; ceiling.availableBytes > 10 * MIB; index++) {
      replay(encodeRequest(write(index, bytes(300_000, index))));
      gaps.push(wasm.alloc(100_000));
    }
    for (const gap of gaps) wasm.free(gap);
    const { digest } = subject;
    expect(ceiling.hasContiguous(14 * MIB)).toBe(false);
    expect(ceiling.compact(14 * MIB, false)).toBe(true);
    expect(subject.digest).toBe(digest);
  });

  test.each([3000, 250_000])("lets larger values use the memory of deleted values of %d bytes", (size) => {
    const subject = new Subject();
    const count = subject.fillWith(size);
    for (let index = 0; index < count; index += 2) subject.must("DEL", `${size}:${index}`);
    expect(subject.fillWith(1_000_000)).toBeGreaterThanOrEqual(24);
    expect(subject.field("memory_headroom")).toBeLessThan(MIB);
  });

  test.each(pickSeeds(repetitions(1, 10)))(
    "lets a replica and a restart follow a full node, seed %d",
    (seed) => {
      const random = new Random(seed);
      const [master, replica] = [new Subject(), new Subject()];
      const replay = replica.replayer();
      let refused = 0;
      for (let step = 1; step <= 600; step++) {
        const id = random.below(40);
        const value = bytes(random.between(1, random.pick([3000, 30_000, 300_000, 3e6])), step);
        const request = random.pick([
          ["SET", `s${id}`, value],
          ["APPEND", `s${id}`, value],
          ["HSET", `h${id}`, step, value, "other", step],
          ["RPUSH", `l${id}`, value, step],
          ["XADD", `x${id}`, step, "field", value],
          ["ZADD", `z${id}`, step, value.subarray(0, 30_000)],
          ["DEL", random.pick([..."shlxz"]) + id],
          ["PEXPIREAT", `s${id}`, 9e12],
        ]);
        if (master.ask(...request).startsWith("-OOM")) {
          expect(["DEL", "PEXPIREAT"]).not.toContain(request[0] as string);
          refused++;
        } else {
          replay(encodeRequest(request));
        }
      }
      expect(refused).toBeGreaterThan(0);
      const { digest } = master;
      expect(replica.digest).toBe(digest);
      expect(master.restarted().digest).toBe(digest);
    },
  );
});

describe("collections that load in a larger encoding", () => {
  const range = (count: number) => Array.from({ length: count }, (_, index) => index);
  const members = (count: number, size: number) => range(count).map((index) => bytes(size, index));
  const fields = members(513, 5).flatMap((field) => [field, bytes(56)]);
  const LONG_MEMBERS = { "set-max-listpack-value": "300", "zset-max-listpack-value": "300" };
  /** The requests that create a key in the encoding of a large collection, and then make it a small one. */
  const KINDS: [string, (key: number) => Argument[][]][] = [
    ["hashes", (key) => [["HSET", key, ...fields], ["HDEL", key, fields[0]!]]],
    ["hashes with an expiring field", (key) => [
      ["HSET", key, ...fields], ["HDEL", key, fields[0]!], ["HEXPIRE", key, 1e6, "FIELDS", 1, fields[2]!],
    ]],
    ["sets", (key) => [["SADD", key, "x", ...members(128, 254)], ["SREM", key, "x"]]],
    ["sets of integers", (key) => [["SADD", key, "x", 2 ** 40, ...range(120)], ["SREM", key, "x"]]],
    ["sorted sets", (key) => [
      ["ZADD", key, 0, "x", ...members(128, 254).flatMap((member) => [1, member])], ["ZREM", key, "x"],
    ]],
  ]; // prettier-ignore

  test.each(variants(KINDS, 2))("a node that is full of %s restarts", (kind, requestsOf) => {
    const ceiling = kind === "sets of integers" ? "20mb" : "48mb";
    const subject = new Subject({ ...LONG_MEMBERS, "memory-ceiling": ceiling });
    for (const request of requestsOf(0)) expect(subject.ask(...request)).toMatch(/^[:*]/);
    const copies = subject.fill((index) => ["COPY", 0, index + 1]);
    const sample = range(20).map((index) => Math.floor((index * copies) / 19));
    const digests = subject.ask("DEBUG", "DIGEST-VALUE", ...sample);
    const next = subject.restarted();
    next.check();
    expect(next.node.keys.databases.total()).toBe(copies + 1);
    expect(next.ask("DEBUG", "DIGEST-VALUE", ...sample)).toBe(digests);
  });

  test("a replica follows small requests that enlarge its listpacks", () => {
    const [master, replica] = [new Subject(), new Subject()];
    const nearlyHalfAPage = fields.slice(0, 2 * 500);
    master.must("HSET", 0, ...nearlyHalfAPage, "long", bytes(100));
    master.must("HDEL", 0, "long");
    const count = master.fill((index) => ["COPY", 0, index + 1]) - 40;
    for (let key = count; key <= count + 40; key++) master.must("DEL", key);
    const replay = replica.replayer();
    replay(encodeRequest(["HSET", 0, ...nearlyHalfAPage]));
    replay(Buffer.concat(range(count - 1).map((key) => encodeRequest(["COPY", 0, key + 1]))));

    const addFields = (key: number) => ["HSET", key, ...fields.slice(2 * 500, 2 * 505)];
    const requests = range(count).map(addFields);
    for (const request of requests) expect(master.ask(...request)).toBe(":5\r\n");
    replay(Buffer.concat([["MULTI"], ...requests, ["EXEC"]].map((request) => encodeRequest(request))));
    expect(replica.digest).toBe(master.digest);
  });

  const wide = (size: number) => members(128, size);
  const pairs = (size: number) => wide(size).flatMap((member) => [1, member]);
  const valued = (size: number) => range(512).flatMap((field) => [field, bytes(size)]);
  // In each row, the first requests make the usual encoding the larger one, and the last request reverses that.
  test.each<[string, string, Argument[][], Argument[]]>([
    ["a set of integers", "intset", [["SADD", "k", 100_000, ...range(100)]], ["SADD", "k", ...range(400)]],
    ["a set", "listpack", [["SADD", "k", ...wide(254)]], ["SREM", "k", ...wide(254).slice(2)]],
    ["a sorted set", "listpack", [["ZADD", "k", ...pairs(254)]], ["ZREM", "k", ...wide(254).slice(2)]],
    ["a hash", "listpack", [["HSET", "k", ...valued(64)]], ["HSET", "k", ...valued(1)]],
    [
      "a hash with an expiring field",
      "listpackex",
      [["HSET", "k", ...valued(64)], ["HEXPIREAT", "k", 9e9, "FIELDS", 1, 0]],
      ["HSET", "k", ...valued(1).slice(2)],
    ],
  ])("%s returns to its %s when that is smaller again", (_, encoding, first, last) => {
    const directives = LONG_MEMBERS;
    const [master, replica] = [new Subject(directives), new Subject(directives)];
    const usage = (subject: Subject) => Number(subject.ask("MEMORY", "USAGE", "k", "SAMPLES", 0).slice(1));
    const applyAndShrink = (requests: Argument[][]) => {
      for (const request of requests) expect(replica.ask(...request)).toBe(master.ask(...request));
      replica.node.memory.wasm.shrinkEncodings();
      expect(replica.digest).toBe(master.digest);
    };
    applyAndShrink([...first, ["PEXPIREAT", "k", 9e12]]);
    expect(usage(replica)).toBeLessThan(usage(master));
    applyAndShrink([last]);
    expect(usage(replica)).toBeLessThanOrEqual(usage(master));
    expect(replica.ask("OBJECT", "ENCODING", "k")).toEndWith(`\n${encoding}\r\n`);
    expect(replica.ask("PEXPIRETIME", "k")).toBe(`:${9e12}\r\n`);
  }); // prettier-ignore

  test("a sorted set keeps a score of -0, which a listpack cannot store", () => {
    const subject = new Subject();
    subject.must("ZADD", "k", 0, bytes(100), "-0", "member");
    subject.must("ZREM", "k", bytes(100));
    subject.node.memory.wasm.shrinkEncodings();
    expect(subject.ask("ZSCORE", "k", "member")).toBe("$2\r\n-0\r\n");
  });

  test("keep the encodings of Redis in a node that has room", () => {
    const subject = new Subject();
    for (const request of KINDS[0]![1](0)) subject.must(...request);
    expect(subject.restarted().ask("OBJECT", "ENCODING", 0)).toContain("listpack");
  });
});

describe("the reserve", () => {
  test.each([
    ["a script", ["EVAL", "for i = 1, 1e6 do redis.call('SETRANGE', i, 20000, 'x') end", 0]],
    ["DEBUG POPULATE", ["DEBUG", "POPULATE", 1e6, "key", 20_000]],
  ])("stops %s early enough for a save and a restart", (_, request) => {
    const subject = new Subject({ "memory-ceiling": "16mb" });
    expect(subject.ask(...request)).toStartWith("-OOM");
    expect(subject.digest).toBe(subject.restarted().digest);
  });

  test("stops writes without the denyoom flag that keep growing the data", () => {
    const subject = new Subject({ "memory-ceiling": "16mb" });
    subject.fillWith(1000);
    subject.fill((index) => ["RENAME", `1000:${index}`, bytes(20_000, index)]);
    expect(subject.digest).toBe(subject.restarted().digest);
  });

  test("grows by the largest value, so that a full node can read and load it", () => {
    const subject = new Subject();
    expect(subject.ask("HSET", "slot-15999:{a}", "field", bytes(15 * MIB))).toBe(":1\r\n");
    expect(subject.field("memory_reserve")).toBeGreaterThan(27 * MIB);
    subject.fillWith(20_000);
    const next = subject.restarted();
    expect(next.ask("HGET", "slot-15999:{a}", "field").length).toBeGreaterThan(15 * MIB);
    next.must("DEL", "slot-15999:{a}");
    expect(next.field("memory_reserve")).toBe(12 * MIB);
  });

  test("is not taken by unfinished uploads", () => {
    const subject = new Subject({ "memory-ceiling": "16mb" });
    subject.fillWith(20_000);
    const request = encodeRequest(["SET", "key", bytes(MIB)]);
    const peers = Array.from({ length: 20 }, () => new Peer(subject.node));
    for (const peer of peers) inChunks(request.subarray(0, -1), (chunk) => peer.chunk(chunk));
    expect(subject.ask("SAVE")).toBe(OK);
    for (const peer of peers) expect(peer.chunk("\nPING\r\n")).toMatch(/^-OOM.*\r\n\+PONG/);
  });

  test("admits collection writes until the headroom is used up, with many size classes in use", () => {
    const subject = new Subject({ "memory-ceiling": "16mb" });
    for (let size = 8; size < 1000; size += 8) subject.must("SET", size, bytes(size));
    subject.fill((index) => ["RPUSH", `list${index}`, bytes(3000), bytes(3000)]);
    expect(subject.field("memory_headroom")).toBeLessThan(7000);
  });

  test("refuses a transaction as a whole", () => {
    const subject = new Subject({ "memory-ceiling": "32mb" });
    subject.must("MULTI");
    for (let index = 0; index < 20; index++)
      expect(subject.ask("SET", index, bytes(1_000_000))).toMatch(/^(\+QUEUED|-OOM)/);
    expect(subject.ask("EXEC")).toStartWith("-EXECABORT");
    expect(subject.ask("DBSIZE")).toBe(":0\r\n");
  });
});

test("a script whose effects exceed the free memory is replayed and logged again", () => {
  const directives = { "memory-ceiling": "16mb" };
  const [master, replica] = [new Subject(directives), new Subject(directives)];
  const [records, replayed] = [master.recordLog(), replica.recordLog()];
  const script = "for i = 1, 200 do redis.call('SET', i % 3, ARGV[1]:rep(i)) redis.call('INCR', 'n') end";
  master.must("EVAL", script, 0, bytes(1000));
  records.forEach(replica.replayer());
  expect(replica.ask("GET", "n")).toBe("$3\r\n200\r\n");
  expect(Buffer.concat(replayed).equals(Buffer.concat(records))).toBe(true);
});

test("a replayed command that needs a compaction is exempt from proto-max-bulk-len", () => {
  const subject = new Subject({ "proto-max-bulk-len": "1mb" });
  const count = subject.fillWith(250_000);
  for (let index = 0; index < count; index += 2) subject.must("DEL", `250000:${index}`);
  expect(subject.node.memory.ceiling.hasContiguous(20 * MIB)).toBe(false);
  subject.replayer()(encodeRequest(["SETRANGE", "key", 20 * MIB - 1, "x"]));
  expect(subject.ask("STRLEN", "key")).toBe(`:${20 * MIB}\r\n`);
});

test("a file that does not fit names the limit", () => {
  const subject = new Subject();
  subject.must("DEBUG", "POPULATE", 200, "key", 100_000);
  expect(() => subject.restarted({ "memory-ceiling": "16mb" })).toThrow("the limit is memory-ceiling");
});

test.each(["4gb", "64gb"])("maxmemory %s starts with a warning", (maxmemory) => {
  const { directory } = bareNode(scope, { maxmemory });
  expect(readFileSync(join(directory, "node.log"), "utf8")).toContain(
    "maxmemory-policy applies at that size",
  );
});

test("a sorted set needs no more memory after a restart", () => {
  const subject = new Subject();
  subject.must("ZADD", "z", ...Array.from({ length: 40_000 }, (_, index) => index >> 1));
  const innerNodes = ({ node }: Subject) =>
    heapShape(node.memory).classes.find((sizeClass) => sizeClass.bytes === 1024)!.blocks;
  const before = innerNodes(subject);
  expect(innerNodes(subject.restarted())).toBeLessThanOrEqual(before);
});
