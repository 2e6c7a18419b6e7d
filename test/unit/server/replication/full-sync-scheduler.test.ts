// Tests how a master schedules full syncs. Replicas that ask early enough share one snapshot. The master
// buffers the snapshot's bytes once for all of them, and pauses the snapshot when the buffer window
// (FULL_SYNC_WINDOW_BYTES) is full. The work per event-loop iteration is bounded, even if many replicas
// connect or some stop reading.
import { afterEach, expect, test } from "bun:test";
import { rmSync } from "node:fs";
import { RdbReader } from "../../../../src/rdb/reader.ts";
import type { Node } from "../../../../src/server/node.ts";
import { codecOf } from "../../../../src/rdb/keyspace-sink.ts";
import { FULL_SYNC_WINDOW_BYTES } from "../../../../src/server/replication/full-sync.ts";
import { BYTES_PER_ITERATION } from "../../../../src/server/replication/master.ts";
import { resumeSteadyClock, stopSteadyClock } from "../../../support/steady-clock.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { Random } from "../../../support/random.ts";
import { encodeRequest } from "../../../support/resp.ts";
import { tempDir } from "../../../support/temp.ts";

const scope = fileScope();
afterEach(resumeSteadyClock);

const VALUE_BYTES = 100_000;
/** Incompressible bytes. */
const value = new Random(1).bytes(VALUE_BYTES);

/** Bytes serialised by each node's snapshots. `serializedValueCount` converts them to a number of values. */
const written = new WeakMap<Node, number>();
const serializedValueCount = (node: Node): number => Math.floor((written.get(node) ?? 0) / VALUE_BYTES);

function instrumentedNode(directives: Readonly<Record<string, string>> = {}): Node {
  const node = bareNode(scope, { rdbcompression: "no", ...directives });
  const begin = node.layers.base.rdb.beginSlot.bind(node.layers.base.rdb);
  node.layers.base.rdb.beginSlot = (database, slot) => {
    const writer = begin(database, slot);
    const more = writer.step.bind(writer);
    writer.step = () => {
      const bytes = more();
      written.set(node, (written.get(node) ?? 0) + bytes.length);
      return bytes;
    };
    return writer;
  };
  return node;
}

function filled(megabytes: number, directives: Readonly<Record<string, string>> = {}): Node {
  const node = instrumentedNode(directives);
  const peer = new Peer(node);
  for (let i = 0; i < megabytes * 10; i++) peer.must("SET", `key:${i}`, value);
  return node;
}

interface ReplicaOptions {
  readonly reads?: boolean;
  readonly capabilities?: readonly string[];
  readonly request?: readonly (string | number)[];
}

function replica(
  node: Node,
  { reads = true, capabilities = ["eof", "psync2"], request }: ReplicaOptions = {},
): Peer {
  const peer = new Peer(node);
  for (const name of capabilities) peer.must("REPLCONF", "capa", name);
  peer.reads = reads;
  peer.submit(...(request ?? ["PSYNC", "?", -1]));
  return peer;
}

/** Total size of the two +OK replies to REPLCONF capa. */
const OKS = 10;

const nextIteration = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/**
 * Runs the event loop until the transfers stop making progress. Returns the most bytes sent to `peers` in one
 * iteration.
 */
async function runUntilIdle(node: Node, peers: readonly Peer[]): Promise<number> {
  const sent = (): number => peers.reduce((sum, { sentBytes }) => sum + sentBytes, 0);
  let [before, madeBefore, maxBytes, idleIterations] = [sent(), serializedValueCount(node), 0, 0];
  const other = new Peer(node);
  while (idleIterations < 5) {
    await nextIteration();
    expect(other.ask("PING")).toBe("+PONG\r\n");
    const [now, made] = [sent(), serializedValueCount(node)];
    maxBytes = Math.max(maxBytes, now - before);
    idleIterations = now === before && made === madeBefore ? idleIterations + 1 : 0;
    before = now;
    madeBefore = made;
  }
  other.close();
  return maxBytes;
}

/** Advances the clock and runs the master's replication tick. */
function advanceClock(node: Node, ms: number): void {
  stopSteadyClock(ms);
  node.replication.master.tick();
}

/**
 * Parses what a replica received into the PSYNC reply line, the number of keys in the RDB data, and the
 * stream after it.
 */
function read(node: Node, sent: string): { line: string; keys: number; rest: string } {
  const head = /^\n*(\+[^\r]*\r\n)?\n*\$(EOF:(.{40})|(\d+))\r\n/.exec(sent);
  if (head === null) throw new Error(`no RDB transfer: ${sent.slice(0, 100)}`);
  const [start, line = "", , mark, size] = head;
  const end = mark === undefined ? start.length + Number(size) : sent.indexOf(mark, start.length);
  let keys = 0;
  const unexpected = (): never => {
    throw new Error("a collection");
  };
  const sink = { aux: () => {}, string: () => keys++, collection: unexpected };
  const reader = new RdbReader(sink, codecOf(node.layers.base.rdb));
  reader.feed(Buffer.from(sent.slice(start.length, end), "latin1"));
  reader.finish();
  return { line: line.trim(), keys, rest: sent.slice(end + (mark?.length ?? 0)) };
}

test("twenty replicas that do not read cost one buffer window, and output per iteration stays bounded", async () => {
  const node = filled(60);
  const asked: ReplicaOptions[] = [{ request: ["SYNC"] }, {}, { capabilities: ["eof"] }];
  const peers = Array.from({ length: 20 }, (_, i) => replica(node, { ...asked[i % 3], reads: false }));
  const maxBytes = await runUntilIdle(node, peers);
  expect(maxBytes).toBeLessThanOrEqual(BYTES_PER_ITERATION + 20 * 65536);
  expect(node.replication.master.fullSyncBytes).toBeLessThan(FULL_SYNC_WINDOW_BYTES + (2 << 20));
  for (const { queuedBytes } of peers) expect(queuedBytes).toBeLessThanOrEqual(2 * 65536);
  // The master has serialised only enough to fill one buffer window, which is about a quarter of the values.
  expect(serializedValueCount(node)).toBeLessThan(300);
  // A replica that makes no progress for a minute is disconnected.
  advanceClock(node, 1);
  advanceClock(node, 62_000);
  expect(peers.every(({ isClosed }) => isClosed)).toBe(true);
  expect(node.replication.master.fullSyncBytes).toBe(0);
  expect(node.layers.persistence.snapshots.source.databases()).toEqual([0]);
}, 60_000);

test("stalled replicas do not hold up the other replicas, which all receive the same bytes", async () => {
  const node = filled(24);
  const stuck = Array.from({ length: 5 }, () => replica(node, { reads: false }));
  const readers = Array.from({ length: 3 }, () => replica(node));
  await runUntilIdle(node, [...stuck, ...readers]);
  advanceClock(node, 0); // This tick notices the stalled replicas.
  advanceClock(node, 2000);
  const maxBytes = await runUntilIdle(node, readers);
  expect(maxBytes).toBeLessThanOrEqual(BYTES_PER_ITERATION + 65536);
  expect(serializedValueCount(node)).toBe(240);
  const sent = readers.map((reader) => reader.takeOutput());
  expect(read(node, sent[0] as string).keys).toBe(240);
  expect(read(node, sent[0] as string).line).toMatch(/^\+FULLRESYNC [0-9a-f]{40} \d+$/);
  expect(new Set(sent).size).toBe(1);
  expect(node.replication.master.fullSyncBytes).toBeLessThan(26 << 20); // One shared buffer for all stalled replicas.
}, 60_000);

test("a replica that lags beyond its output buffer limit is disconnected, and its memory is freed", async () => {
  const node = filled(24, { "client-output-buffer-limit": "replica 20mb 0 0" });
  const stuck = replica(node, { reads: false });
  const reader = replica(node);
  await runUntilIdle(node, [stuck, reader]);
  advanceClock(node, 0);
  advanceClock(node, 2000);
  await runUntilIdle(node, [stuck, reader]);
  expect(read(node, reader.takeOutput()).keys).toBe(240);
  advanceClock(node, 100);
  expect([stuck.isClosed, reader.isClosed]).toEqual([true, false]);
  expect(node.replication.master.fullSyncBytes).toBe(0);
}, 60_000);

test("a replica that is too late to join a full sync gets the next one, which includes later writes", async () => {
  const node = filled(24);
  const first = replica(node, { reads: false });
  await runUntilIdle(node, [first]);
  first.reads = true;
  const late = replica(node); // The buffer window is full.
  new Peer(node).must("SET", "meanwhile", "1");
  await runUntilIdle(node, [first, late]);
  expect(late.sentBytes).toBe(OKS);
  expect(serializedValueCount(node)).toBeLessThan(240);
  for (let i = 0; i < 100; i++) first.drain();
  await runUntilIdle(node, [first, late]);
  expect(read(node, first.takeOutput()).keys).toBe(240);
  expect(read(node, late.takeOutput()).keys).toBe(241);
  expect(serializedValueCount(node)).toBe(480); // Two snapshots of 240 large values each. The small value is not counted.
}, 60_000);

test("a waiting replica gets a parallel full sync, so that a slow but steady replica stays within its buffer limit", async () => {
  const node = filled(40, { "client-output-buffer-limit": "replica 20mb 0 0" });
  const steady = replica(node, { reads: false });
  await runUntilIdle(node, [steady]);
  const late = replica(node); // The buffer window is full.
  for (let i = 0; i < 70; i++) {
    for (let n = 0; n < 4; n++) steady.drain();
    advanceClock(node, 100);
    await nextIteration();
  }
  await runUntilIdle(node, [late]);
  expect(steady.isClosed).toBe(false);
  expect(read(node, late.takeOutput()).keys).toBe(400);
}, 60_000);

test("a full sync does not start inside a transaction, whose writes are not yet propagated", async () => {
  const node = filled(24);
  const first = new Peer(node);
  const id = Number(first.ask("CLIENT", "ID").slice(1));
  first.must("REPLCONF", "capa", "eof");
  first.reads = false;
  first.submit("PSYNC", "?", -1);
  await runUntilIdle(node, [first]);
  const late = replica(node); // Waits for the first full sync to end.
  const writer = new Peer(node);
  for (const words of [["MULTI"], ["INCR", "a"], ["CLIENT", "KILL", "ID", id], ["INCR", "b"]])
    writer.must(...words);
  writer.must("EXEC");
  const { end } = node.backlog;
  await runUntilIdle(node, [late]);
  const { line, keys } = read(node, late.takeOutput());
  expect(Number(line.split(" ")[2])).toBe(end);
  expect(keys).toBe(242);
}, 60_000);

test("with a small dataset, new replicas join a full sync as long as one replica has not finished reading it", async () => {
  const node = filled(2);
  const stuck = replica(node, { reads: false });
  await runUntilIdle(node, [stuck]);
  const writer = new Peer(node);
  writer.must("SET", "meanwhile", "1");
  const others = Array.from({ length: 50 }, () => replica(node, { reads: false }));
  await runUntilIdle(node, others);
  expect(serializedValueCount(node)).toBe(20);
  const late = replica(node);
  await runUntilIdle(node, [late]);
  expect(serializedValueCount(node)).toBe(20);
  const { keys, line } = read(node, late.takeOutput());
  expect(keys).toBe(20);
  late.submit("REPLCONF", "ACK", Number(line.split(" ")[2]));
  await nextIteration();
  expect(node.replication.master.replicas.at(-1)?.phase).toBe("online");
  expect(late.takeOutput()).toEndWith("$9\r\nmeanwhile\r\n$1\r\n1\r\n");
  expect(node.replication.master.fullSyncBytes).toBeLessThan(4 << 20);
});

test("replicas that need the RDB size in advance share one file", async () => {
  const node = filled(20);
  const all = Array.from({ length: 12 }, (_, i) =>
    replica(node, { reads: i % 2 === 0, capabilities: [], request: i < 6 ? ["SYNC"] : ["PSYNC", "?", -1] }),
  );
  const maxBytes = await runUntilIdle(node, all);
  expect(maxBytes).toBeLessThanOrEqual(BYTES_PER_ITERATION + 12 * 65536);
  expect(serializedValueCount(node)).toBe(200);
  expect(node.replication.master.fullSyncBytes).toBeLessThan(3 << 20);
  for (const [i, peer] of all.entries()) {
    if (i % 2 === 0) expect(read(node, peer.takeOutput()).keys).toBe(200);
    else expect(peer.queuedBytes).toBeLessThanOrEqual(2 * 65536);
  }
  expect(node.replication.master.replicas.filter(({ phase }) => phase === "online").length).toBe(6);
});

test("a replica whose RDB file cannot be written is disconnected and retains no buffer", async () => {
  const node = filled(40);
  const reader = replica(node);
  rmSync(node.directory, { recursive: true });
  const refused = replica(node, { capabilities: [] });
  let maxBytes = 0;
  for (let i = 0; i < 400; i++) {
    await nextIteration();
    maxBytes = Math.max(maxBytes, node.replication.master.fullSyncBytes);
  }
  await runUntilIdle(node, [reader]);
  expect(refused.isClosed).toBe(true);
  expect(read(node, reader.takeOutput()).keys).toBe(400);
  expect(maxBytes).toBeLessThan(FULL_SYNC_WINDOW_BYTES + (1 << 20));
}, 60_000);

test("the RDB file for a replica is written to the current dir after CONFIG SET dir", async () => {
  const node = filled(1, { "enable-protected-configs": "yes" });
  expect(new Peer(node).ask("CONFIG", "SET", "dir", tempDir(scope))).toBe("+OK\r\n");
  rmSync(node.directory, { recursive: true });
  const one = replica(node, { capabilities: [] });
  await runUntilIdle(node, [one]);
  expect(one.isClosed).toBe(false);
  expect(read(node, one.takeOutput()).keys).toBe(10);
});

test("writes during a full sync are not in the snapshot and follow it in the stream", async () => {
  const node = filled(30);
  const writer = new Peer(node);
  const one = replica(node, { reads: false });
  await runUntilIdle(node, [one]);
  for (let i = 0; i < 300; i++) writer.must("SET", `key:${i}`, "new");
  writer.must("SET", "fresh", "x");
  const fast = replica(node);
  one.reads = true;
  for (let i = 0; i < 2000; i++) one.drain();
  await runUntilIdle(node, [one, fast]);
  const { keys, line } = read(node, one.takeOutput());
  expect(keys).toBe(300);
  one.submit("REPLCONF", "ACK", Number(line.split(" ")[2]));
  await nextIteration();
  expect(one.takeOutput().match(/\$3\r\nSET\r\n/g)?.length).toBe(301);
}, 60_000);

test("a full sync waits for repl-diskless-sync-delay, or until repl-diskless-sync-max-replicas are waiting", async () => {
  const node = filled(1, { "repl-diskless-sync-delay": "5", "repl-diskless-sync-max-replicas": "3" });
  const [first, second] = [replica(node), replica(node)];
  await nextIteration();
  advanceClock(node, 3000);
  await nextIteration();
  // Only keepalive newlines so far.
  expect([first.takeOutput(), second.takeOutput()]).toEqual(["\n", "\n"]);
  expect(new Peer(node).ask("INFO", "replication")).toContain("state=wait_bgsave");
  advanceClock(node, 2500);
  await runUntilIdle(node, [first, second]);
  for (const peer of [first, second]) expect(read(node, peer.takeOutput()).line).toStartWith("+FULLRESYNC");
  expect(serializedValueCount(node)).toBe(10);
  // Three replicas reach the maximum, so there is no delay.
  const three = Array.from({ length: 3 }, () => replica(node));
  await runUntilIdle(node, three);
  for (const peer of three) expect(read(node, peer.takeOutput()).keys).toBe(10);
  expect(serializedValueCount(node)).toBe(20);
});

test("a replica whose full sync starts later in the same iteration gets its PSYNC reply, counted once", async () => {
  const node = bareNode(scope, { "repl-diskless-sync-delay": "5", "repl-diskless-sync-max-replicas": "2" });
  const [first, second] = [replica(node), replica(node)];
  await runUntilIdle(node, [first, second]);
  expect(read(node, first.takeOutput()).line).toStartWith("+FULLRESYNC");
  expect(node.replication.master.replicas[0]!.client.traffic.outputBytes).toBe(first.sentBytes);
});

test("many replicas in a partial resync from an old offset share the backlog", async () => {
  const node = instrumentedNode({ "repl-backlog-size": "64mb" });
  const first = replica(node);
  await runUntilIdle(node, [first]);
  const { line } = read(node, first.takeOutput());
  const [, id, offset] = line.split(" ") as [string, string, string];
  const writer = new Peer(node);
  for (let i = 0; i < 200; i++) writer.must("SET", "key", value);
  first.close();
  const request = ["PSYNC", id, Number(offset) + 1];
  const stuck = Array.from({ length: 50 }, () => replica(node, { reads: false, request }));
  const readers = Array.from({ length: 2 }, () => replica(node, { request }));
  const maxBytes = await runUntilIdle(node, [...stuck, ...readers]);
  expect(maxBytes).toBeLessThanOrEqual(BYTES_PER_ITERATION + 65536);
  for (const { queuedBytes } of stuck) expect(queuedBytes).toBeLessThanOrEqual(2 * 65536);
  const sets = readers.map(
    (peer) => peer.takeOutput().split(encodeRequest(["SET"]).toString().slice(4)).length - 1,
  );
  expect(sets).toEqual([200, 200]);
}, 60_000);

test("a full sync stops when all its replicas disconnect, and a waiting replica gets the next one", async () => {
  const node = filled(24);
  const [taking, waiting] = [replica(node, { reads: false }), replica(node, { reads: false })];
  await runUntilIdle(node, [taking]);
  const late = replica(node);
  expect(late.sentBytes).toBe(OKS);
  taking.close();
  waiting.close();
  await runUntilIdle(node, [late]);
  expect(read(node, late.takeOutput()).keys).toBe(240);
  late.close();
  expect(node.replication.master.fullSyncBytes).toBe(0);
  expect(node.layers.base.gates.closed & 256).toBe(0); // Writes no longer have to check for a running snapshot.
}, 60_000);
