// Tests MIGRATE against a fake target: which requests wait for a key in flight (sent but not yet
// acknowledged), and what happens to the key after each kind of success or failure.
import { describe, expect, test } from "bun:test";
import type { Socket } from "node:net";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { parseInfo } from "../../../support/info.ts";
import { FakeTarget } from "../../../support/migration/fake-target.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { Random } from "../../../support/random.ts";
import { Snapshot } from "../../../../src/rdb/snapshot.ts";
import { RdbWriter } from "../../../../src/rdb/writer.ts";
import type { Node } from "../../../../src/server/node.ts";

const scope = fileScope();

const OK = "+OK\r\n";
const LONG_MS = 60_000;

interface Fixture {
  readonly node: Node;
  readonly target: FakeTarget;
  /** The client that sends MIGRATE. */
  readonly mover: Peer;
  readonly other: Peer;
}

async function createFixture(): Promise<Fixture> {
  const node = bareNode(scope);
  return { node, target: await FakeTarget.start(scope), mover: new Peer(node), other: new Peer(node) };
}

/**
 * Starts a MIGRATE of `keys`. Resolves when the target has received the RESTORE commands for the keys but has
 * not replied yet.
 */
async function inFlight(keys: readonly string[], timeoutMs = LONG_MS): Promise<Fixture> {
  const fixture = await createFixture();
  const { target, mover, other } = fixture;
  for (const key of keys) other.must("SET", key, `old ${key}`);
  expect(mover.ask("MIGRATE", "127.0.0.1", target.port, "", 0, timeoutMs, "KEYS", ...keys)).toBe("");
  await target.untilReceived(1 + keys.length);
  return fixture;
}

async function nextReply(peer: Peer): Promise<string> {
  await eventually(() => peer.peek() !== "", "a reply");
  return peer.takeOutput();
}

test("reads of a key in flight and writes to other keys do not wait", async () => {
  const { target, mover, other } = await inFlight(["k"]);
  expect(other.ask("GET", "k")).toBe("$5\r\nold k\r\n");
  expect(other.ask("SET", "another", 1)).toBe(OK);
  expect(other.ask("MGET", "k", "another")).toBe("*2\r\n$5\r\nold k\r\n$1\r\n1\r\n");
  target.write("+OK\r\n+OK\r\n");
  expect(await nextReply(mover)).toBe(OK);
  expect(other.ask("EXISTS", "k")).toBe(":0\r\n");
});

describe("a key in flight", () => {
  const counter = (peer: Peer, name: string): string | undefined =>
    parseInfo(peer.ask("INFO", "stats")).get(name);

  for (const [how, targetReply, expiredKeys] of [
    ["accepts", OK, "1"],
    ["rejects", "-BUSYKEY Target key name already exists.\r\n", "2"],
  ] as const)
    test(`expires on one node only, if the target ${how} it`, async () => {
      const { node, target, mover, other } = await createFixture();
      for (const key of ["k", "other"]) other.must("SET", key, 1, "PX", LONG_MS);
      mover.must("MIGRATE", "127.0.0.1", target.port, "k", 0, 10 * LONG_MS);
      await target.untilReceived(2);
      node.memory.nowMs += 2 * LONG_MS;
      expect(node.keys.has(Buffer.from("k"))).toBe(false);
      node.keys.expiry.expireCycle(100_000);
      expect(node.keys.databases.size(0)).toBe(1);
      target.write(OK + targetReply);
      await nextReply(mover);
      node.memory.nowMs += 2 * LONG_MS;
      node.keys.expiry.expireCycle(100_000);
      expect(other.ask("DBSIZE")).toBe(":0\r\n");
      expect(counter(other, "expired_keys")).toBe(expiredKeys);
    });

  test("expires on a writable replica after MIGRATE COPY has ended", async () => {
    const { node, target, mover, other } = await createFixture();
    const master = await FakeTarget.start(scope);
    other.must("CONFIG", "SET", "replica-read-only", "no", "replica-serve-stale-data", "yes");
    other.must("REPLICAOF", "127.0.0.1", master.port);
    other.must("SET", "k", 1, "PX", LONG_MS);
    mover.must("MIGRATE", "127.0.0.1", target.port, "k", 0, 10 * LONG_MS, "COPY");
    await target.untilReceived(2);
    const keysAfterCycle = (): number => {
      node.memory.nowMs += 2 * LONG_MS;
      node.layers.writes.expiry.tick();
      return node.keys.databases.size(0);
    };
    expect(keysAfterCycle()).toBe(1);
    target.write(OK + OK);
    expect(await nextReply(mover)).toBe(OK);
    expect(keysAfterCycle()).toBe(0);
  });

  test("is not evicted, and causes no OOM error", async () => {
    const { node, target, mover, other } = await inFlight(["a", "b", "c"]);
    other.must("SET", "old", 1);
    const limit = node.memory.usedBytes - 20_000;
    other.must("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", limit);
    expect(other.ask("SET", "new", 1)).toBe(OK);
    expect(other.ask("EXISTS", "a", "b", "c", "old", "new")).toBe(":3\r\n");
    target.write(OK.repeat(4));
    expect(await nextReply(mover)).toBe(OK);
    expect(counter(other, "evicted_keys")).toBe("2");
  });

  test("under allkeys-lru, lets memory exceed maxmemory by one write at most", async () => {
    const { node, other } = await inFlight(["k"]);
    const limit = node.memory.usedBytes - 20_000;
    other.must("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", limit);
    for (let i = 0; i < 64; i++) other.must("SETRANGE", `key:${i}`, 2 ** 20, "x");
    expect(node.memory.usedBytes - limit).toBeLessThan(3 * 2 ** 20);
  });

  test("does not lift maxmemory for keys that a volatile policy can never evict", async () => {
    const { node, target, mover, other } = await createFixture();
    other.must("SET", "k", 1, "PX", LONG_MS);
    mover.must("MIGRATE", "127.0.0.1", target.port, "k", 0, LONG_MS);
    await target.untilReceived(2);
    const limit = node.memory.usedBytes;
    other.must("CONFIG", "SET", "maxmemory-policy", "volatile-lru", "maxmemory", limit);
    const replies = Array.from({ length: 64 }, (_, i) => other.ask("SETRANGE", `key:${i}`, 2 ** 20, "x"));
    expect(replies[1]).toStartWith(":");
    expect(replies.at(-1)).toStartWith("-OOM");
    expect(node.memory.usedBytes - limit).toBeLessThan(20 * 2 ** 20);
  });
});

test("a snapshot started while a key is in flight contains the key, even if MIGRATE deletes it first", async () => {
  const { node, target, mover } = await inFlight(["k"]);
  const pieces: Uint8Array[] = [];
  const writer = new RdbWriter(undefined, (piece) => void pieces.push(piece.slice()));
  const origin = { createdAtMs: 0, usedMemory: 0, aofBase: false };
  const snapshot = new Snapshot(node.layers.persistence.snapshots.source, writer, origin);
  node.layers.persistence.snapshots.add(snapshot, { onFailed: (error) => expect(error).toBeUndefined() });
  target.write("+OK\r\n+OK\r\n");
  expect(await nextReply(mover)).toBe(OK);
  expect(node.keys.databases.size(0)).toBe(0);
  snapshot.complete();
  node.layers.persistence.snapshots.remove(snapshot);
  expect(Buffer.concat(pieces).includes("old k")).toBe(true);
});

test("a graceful shutdown waits for a key in flight, which is then deleted", async () => {
  const { node, target, mover } = await inFlight(["k"]);
  const answers: (string | undefined)[] = [];
  let hasEnded = false;
  node.onShutdown = () => (hasEnded = true);
  node.shutdown.request({ save: false, now: false, force: false }, (refusal) => answers.push(refusal));
  expect(answers).toEqual([]);
  target.write("+OK\r\n+OK\r\n");
  expect(await nextReply(mover)).toBe(OK);
  await eventually(() => hasEnded, "the shutdown");
  expect(answers).toEqual([undefined]);
  expect(node.keys.databases.size(0)).toBe(0);
});

for (const [how, targetReplies, left] of [
  ["arrives", "+OK\r\n+OK\r\n", "new"],
  ["is rejected", "+OK\r\n-BUSYKEY Target key name already exists.\r\n", "old knew"],
] as const) {
  test(`a write to a key in flight waits until the key ${how}`, async () => {
    const { target, mover, other } = await inFlight(["k"]);
    expect(other.ask("APPEND", "k", "new")).toBe("");
    expect(other.ask("PING")).toBe(""); // Queued behind the APPEND.
    target.write(targetReplies);
    const error = "-ERR Target instance replied with error: BUSYKEY Target key name already exists.\r\n";
    expect(await nextReply(mover)).toBe(targetReplies.includes("BUSYKEY") ? error : OK);
    expect(await nextReply(other)).toBe(`:${left.length}\r\n+PONG\r\n`);
    expect(other.ask("GET", "k")).toBe(`$${left.length}\r\n${left}\r\n`);
  });
}

const waiting: readonly (readonly [about: string, request: readonly string[], answer: string])[] = [
  ["one of its keys is in flight", ["DEL", "x", "k"], ":0\r\n"],
  ["its destination is in flight", ["COPY", "x", "k", "REPLACE"], ":0\r\n"],
  ["it deletes all keys", ["FLUSHALL"], OK],
  ["it changes the TTL of a key in flight", ["PEXPIRE", "k", "100000"], ":0\r\n"],
  ["it reads and modifies a key in flight", ["GETEX", "k", "PERSIST"], "$-1\r\n"],
];
for (const [about, request, answer] of waiting) {
  test(`a command waits if ${about}: ${request.join(" ")}`, async () => {
    const { target, other } = await inFlight(["k"]);
    expect(other.ask(...request)).toBe("");
    target.write("+OK\r\n+OK\r\n");
    expect(await nextReply(other)).toBe(answer);
  });
}

test("EXEC waits if a queued command writes a key in flight, but queuing does not wait", async () => {
  const { target, other } = await inFlight(["k"]);
  for (const request of [["MULTI"], ["INCR", "n"], ["SET", "k", "new"]]) other.must(...request);
  expect(other.ask("EXEC")).toBe("");
  target.write("+OK\r\n+OK\r\n");
  expect(await nextReply(other)).toBe("*2\r\n:1\r\n+OK\r\n");
});

test("EXEC that writes other keys does not wait", async () => {
  const { other } = await inFlight(["k"]);
  for (const request of [["MULTI"], ["INCR", "n"], ["GET", "n"]]) other.must(...request);
  expect(other.ask("EXEC")).toBe("*2\r\n:1\r\n$1\r\n1\r\n");
});

test("BLMOVE to a key in flight stays blocked until the source has an element and the migration ends", async () => {
  const { target, node, mover, other } = await createFixture();
  other.must("RPUSH", "k", "old");
  mover.must("MIGRATE", "127.0.0.1", target.port, "k", 0, LONG_MS);
  await target.untilReceived(2);
  const blocked = new Peer(node);
  expect(blocked.ask("BLMOVE", "source", "k", "LEFT", "LEFT", 0)).toBe("");
  expect(other.ask("RPUSH", "source", "new")).toBe(":1\r\n");
  expect(blocked.takeOutput()).toBe("");
  target.write("+OK\r\n+OK\r\n");
  expect(await nextReply(blocked)).toBe("$3\r\nnew\r\n");
  expect(other.ask("LRANGE", "k", 0, -1)).toBe("*1\r\n$3\r\nnew\r\n");
});

test("a BLMOVE that blocked before the MIGRATE is served once neither of its keys is in flight", async () => {
  const { target, node, mover, other } = await createFixture();
  const [feeder, popper, second] = [new Peer(node), new Peer(node), new Peer(node)];
  other.must("RPUSH", "k", "old");
  expect(feeder.ask("BLMOVE", "source", "k", "LEFT", "LEFT", 0)).toBe("");
  expect(popper.ask("BLPOP", "source", 0)).toBe("");
  mover.must("MIGRATE", "127.0.0.1", target.port, "k", 0, LONG_MS);
  await target.untilReceived(2);
  expect(other.ask("RPUSH", "source", "a", "b")).toBe(":2\r\n");
  second.must("MIGRATE", "127.0.0.1", target.port, "source", 0, LONG_MS);
  await target.untilReceived(4);
  target.sockets[0]!.write("+OK\r\n+OK\r\n");
  expect(await nextReply(mover)).toBe(OK);
  // The list `source` is in flight, so neither client gets an element.
  expect([feeder.takeOutput(), popper.takeOutput()]).toEqual(["", ""]);
  expect(other.ask("LLEN", "source")).toBe(":2\r\n");
  target.write("+OK\r\n-BUSYKEY Target key name already exists.\r\n");
  await nextReply(second);
  expect(await nextReply(feeder)).toBe("$1\r\na\r\n");
  expect(await nextReply(popper)).toBe("*2\r\n$6\r\nsource\r\n$1\r\nb\r\n");
});

test("a second MIGRATE of the same key waits and then replies NOKEY", async () => {
  const { target, mover, other } = await inFlight(["k"]);
  expect(other.ask("MIGRATE", "127.0.0.1", target.port, "k", 0, LONG_MS)).toBe("");
  target.write("+OK\r\n+OK\r\n");
  expect(await nextReply(mover)).toBe(OK);
  expect(await nextReply(other)).toBe("+NOKEY\r\n");
});

test("concurrent MIGRATE commands use separate connections, which are cached and reused without SELECT", async () => {
  const { target, node, mover, other } = await inFlight(["k"]);
  other.must("SET", "j", 1);
  const [first] = target.sockets;
  other.must("MIGRATE", "127.0.0.1", target.port, "j", 0, LONG_MS);
  await target.untilReceived(4);
  target.write("+OK\r\n+OK\r\n");
  expect(await nextReply(other)).toBe(OK);
  first!.write("+OK\r\n+OK\r\n");
  expect(await nextReply(mover)).toBe(OK);
  expect(node.layers.migration.migration.cachedLinkCount).toBe(2);
  other.must("SET", "i", 1);
  other.must("MIGRATE", "127.0.0.1", target.port, "i", 0, LONG_MS);
  await target.untilReceived(5);
  expect(target.requests).toEqual(["SELECT 0", "RESTORE k", "SELECT 0", "RESTORE j", "RESTORE i"]);
});

test("MIGRATE reconnects once if the connection breaks before any key is acknowledged", async () => {
  const { target, mover, other } = await inFlight(["k"]);
  target.hangUp();
  await target.untilReceived(4);
  target.hangUp();
  expect(await nextReply(mover)).toBe("-IOERR error or timeout reading to target instance\r\n");
  expect(target.requests).toEqual(["SELECT 0", "RESTORE k", "SELECT 0", "RESTORE k"]);
  expect(other.ask("APPEND", "k", "!")).toBe(":6\r\n");
});

test("if the connection breaks, acknowledged keys are deleted and the others remain", async () => {
  const { target, mover, other } = await inFlight(["a", "b", "c"]);
  target.write("+OK\r\n+OK\r\n+OK\r\n-BUSY");
  await eventually(() => target.sockets[0]!.bytesWritten > 15, "the target has written its replies");
  target.sockets[0]!.end();
  expect(await nextReply(mover)).toBe("-IOERR error or timeout reading to target instance\r\n");
  expect(target.sockets.length).toBe(1);
  expect(other.ask("EXISTS", "a", "b", "c")).toBe(":1\r\n");
  expect(other.ask("SET", "c", "new")).toBe(OK);
});

test("the key remains if the target does not reply within the timeout", async () => {
  const { target, mover, other } = await inFlight(["k"], 200);
  const atOnce = other.ask("APPEND", "k", "!"); // On a busy machine the timeout may already have expired.
  expect(await nextReply(mover)).toBe("-IOERR error or timeout reading to target instance\r\n");
  expect(atOnce || (await nextReply(other))).toBe(":6\r\n");
  expect(target.sockets.length).toBe(1);
});

test("a connection is not reused if the target sends more replies than expected", async () => {
  const { node, target, mover, other } = await inFlight(["k"]);
  target.write("+OK\r\n+OK\r\n+OK\r\n");
  expect(await nextReply(mover)).toBe(OK);
  expect(other.ask("EXISTS", "k")).toBe(":0\r\n");
  expect(node.layers.migration.migration.cachedLinkCount).toBe(0);
});

test("MIGRATE replies IOERR and keeps the key if it cannot connect", async () => {
  const { target, mover, other } = await createFixture();
  const { port } = target;
  other.must("SET", "k", "old");
  for (const [badPort, what] of [
    [0, "writing to target instance"], // Connection refused.
    ["none", "writing to target instance"],
    [65_536, "connecting to the client"],
    ["-1", "connecting to the client"],
  ] as const) {
    mover.must("MIGRATE", "127.0.0.1", badPort, "k", 0, LONG_MS);
    expect(await nextReply(mover)).toBe(`-IOERR error or timeout ${what}\r\n`);
  }
  expect(port).toBeGreaterThan(0);
  expect(other.ask("APPEND", "k", "!")).toBe(":4\r\n");
});

test("a connection is not reused if the target replies before it has received the whole request", async () => {
  const { node, mover, other } = await createFixture();
  const target = await FakeTarget.start(scope, (_, connection) => {
    if (connection === 0) target.sockets[0]!.pause(); // Data beyond the socket buffers stays unsent.
    return undefined;
  });
  const random = new Random(1);
  // The block is longer than the LZF window, so repeating it does not make the value compressible.
  const block = random.bytes(100_000);
  other.must("SET", "long", Buffer.alloc(18_000_000, block));
  other.must("SET", "short", "value");
  mover.must("MIGRATE", "127.0.0.1", target.port, "long", 0, LONG_MS);
  await target.untilReceived(1);
  target.write("-ERR no\r\n-ERR no\r\n");
  expect(await nextReply(mover)).toBe("-ERR Target instance replied with error: ERR no\r\n");
  expect(node.layers.migration.migration.cachedLinkCount).toBe(0);
  mover.must("MIGRATE", "127.0.0.1", target.port, "short", 0, LONG_MS);
  await target.untilReceived(3);
  expect(target.requests.slice(1)).toEqual(["SELECT 0", "RESTORE short"]);
});

/**
 * Data sets that are too large for MIGRATE to serialize in one step: many keys, long values, and a large
 * value after a small value.
 */
const SEVERAL_STEPS: readonly (readonly [
  about: string,
  fill: (ask: (...words: (string | number)[]) => void) => void,
])[] = [
  ["600 keys", (ask) => Array.from({ length: 600 }, (_, i) => ask("SET", `k${i}`, "value"))],
  [
    "10 keys of 20 000 bytes",
    (ask) => {
      const random = new Random(1);
      const long = Array.from({ length: 4000 }, () => random.below(36 ** 5).toString(36)).join(" ");
      for (let i = 0; i < 10; i++) ask("SET", `k${i}`, `${i} ${long}`);
    },
  ],
  [
    "a key and a big list",
    (ask) => {
      ask("SET", "k0", "value");
      for (let i = 0; i < 200; i++)
        ask("RPUSH", "k1", ...Array.from({ length: 1000 }, (_, j) => `${i} ${j}`));
    },
  ],
];
const FULL = "-ERR max number of clients reached\r\n";
const IOERR = "-IOERR error or timeout reading to target instance\r\n";

describe.each(SEVERAL_STEPS)("MIGRATE of %s deletes nothing if the target", (_about, fill) => {
  const answers = async (target: FakeTarget): Promise<string> => {
    const node = bareNode(scope);
    const [mover, other] = [new Peer(node), new Peer(node)];
    fill((...words) => void other.ask(...words));
    const size = Number(other.ask("DBSIZE").slice(1));
    const keys = Array.from({ length: size }, (_, i) => `k${i}`);
    mover.must("MIGRATE", "127.0.0.1", target.port, "", 0, LONG_MS, "KEYS", ...keys);
    const answer = await nextReply(mover);
    expect(other.ask("EXISTS", ...keys)).toBe(`:${size}\r\n`);
    expect(node.layers.migration.migration.inFlight.isEmpty).toBe(true);
    await eventually(() => node.layers.migration.migration.cachedLinkCount === 0, "the connection is closed");
    return answer;
  };

  test("sends an error on connect and closes", async () => {
    const target = await FakeTarget.start(scope, undefined, (socket) => void socket.end(FULL));
    expect(await answers(target)).toBe(IOERR);
  });

  test("sends an error on connect but still replies to each command", async () => {
    const target = await FakeTarget.start(
      scope,
      () => "+OK\r\n",
      (socket) => void socket.write(FULL),
    );
    expect(await answers(target)).toBe(
      "-ERR Target instance replied with error: ERR max number of clients reached\r\n",
    );
  });

  test("sends an unterminated line on connect", async () => {
    const sendEndlessLine = (socket: Socket): void => void socket.write("+".repeat(100_000));
    expect(await answers(await FakeTarget.start(scope, undefined, sendEndlessLine))).toBe(IOERR);
  });

  test("disconnects immediately", async () => {
    const target = await FakeTarget.start(scope, undefined, (socket) => void socket.destroy());
    expect(await answers(target)).toBe(IOERR);
  });
});

test("a timeout above the runtime's maximum timer delay does not overflow", async () => {
  const { target, mover, other } = await createFixture();
  other.must("SET", "k", "v");
  const warnings: Error[] = [];
  const note = (warning: Error): void => void warnings.push(warning);
  process.on("warning", note);
  mover.must("MIGRATE", "127.0.0.1", target.port, "k", 0, "9223372036854775807");
  await target.untilReceived(2);
  target.write("+OK\r\n+OK\r\n");
  expect(await nextReply(mover)).toBe(OK);
  process.off("warning", note);
  expect(warnings).toEqual([]); // An overflow would emit a TimeoutOverflowWarning and set the timer to 1 ms.
});

test("an acknowledged key is deleted even if the client has disconnected", async () => {
  const { target, mover, other, node } = await inFlight(["k"]);
  mover.close();
  target.write("+OK\r\n+OK\r\n");
  await eventually(() => node.layers.migration.migration.inFlight.isEmpty, "the key is no longer in flight");
  expect(other.ask("EXISTS", "k")).toBe(":0\r\n");
});

test("a write that waits for a key in flight runs although its client has closed", async () => {
  const { target, mover, other } = await inFlight(["k"]);
  expect(other.ask("SET", "k", "new")).toBe("");
  other.close();
  target.write("+OK\r\n+OK\r\n");
  await nextReply(mover);
  await eventually(() => mover.ask("GET", "k") === "$3\r\nnew\r\n", "the write has run");
});

test("a node that becomes a replica aborts MIGRATE and keeps the key", async () => {
  const { target, mover, other, node } = await inFlight(["k"]);
  expect(other.ask("REPLICAOF", "127.0.0.1", 1)).toBe(OK);
  expect(await nextReply(mover)).toBe(
    "-UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)\r\n",
  );
  await eventually(
    () => target.sockets[0]!.destroyed || target.sockets[0]!.readableEnded,
    "the connection is closed",
  );
  expect(node.layers.migration.migration.inFlight.isEmpty).toBe(true);
  other.must("REPLICAOF", "NO", "ONE");
  expect(other.ask("EXISTS", "k")).toBe(":1\r\n");
});

test("a postponed write gets READONLY if the node has become a replica", async () => {
  const { other, node } = await inFlight(["k"]);
  const writer = new Peer(node);
  expect(writer.ask("SET", "k", "new")).toBe("");
  other.must("REPLICAOF", "127.0.0.1", 1);
  expect(await nextReply(writer)).toBe("-READONLY You can't write against a read only replica.\r\n");
});

test("MIGRATE is rejected inside a transaction, which cannot block", async () => {
  const { target, other } = await createFixture();
  for (const request of [["SET", "k", "old"], ["MULTI"]]) other.must(...request);
  other.must("MIGRATE", "127.0.0.1", target.port, "k", 0, LONG_MS);
  expect(other.ask("EXEC")).toMatch(/^\*1\r\n-ERR MIGRATE waits for another server/);
  expect(other.ask("EXISTS", "k")).toBe(":1\r\n");
});

/** Returns the DUMP payload of a key. */
function dumped(peer: Peer, key: string): string {
  const [, length, rest] = /^\$(\d+)\r\n([^]*)$/.exec(peer.ask("DUMP", key)) ?? [];
  return rest!.slice(0, Number(length));
}

const big: readonly (readonly [
  what: string,
  fill: (peer: Peer) => void,
  write: readonly string[],
  left: string,
])[] = [
  ["string", (peer) => peer.ask("SET", "k", "abc ".repeat(500_000)), ["APPEND", "k", "!"], ":1\r\n"],
  ["list", (peer) => filled(peer, "RPUSH", (n) => [`element ${n}`]), ["RPUSH", "k", "!"], ":1\r\n"],
  ["set", (peer) => filled(peer, "SADD", (n) => [`member ${n}`]), ["SADD", "k", "!"], ":1\r\n"],
  ["hash", (peer) => filled(peer, "HSET", (n) => [`field ${n}`, `${n}`]), ["HSET", "k", "f", "v"], ":1\r\n"],
  [
    "sorted set",
    (peer) => filled(peer, "ZADD", (n) => [`${n}`, `m ${n}`]),
    ["ZADD", "k", "1", "m"],
    ":1\r\n",
  ],
];

function filled(peer: Peer, name: string, element: (n: number) => string[]): void {
  const elements = Array.from({ length: 1000 }, (_, n) => n);
  for (let from = 0; from < 30_000; from += 1000)
    peer.must(name, "k", ...elements.flatMap((n) => element(from + n)));
}

for (const [what, fill, write, left] of big) {
  test(`a large ${what} is sent as its DUMP payload, and only writes to that key wait meanwhile`, async () => {
    const { target, mover, other } = await createFixture();
    fill(other);
    const payload = dumped(other, "k");
    mover.must("MIGRATE", "127.0.0.1", target.port, "k", 0, LONG_MS, "REPLACE");
    expect(other.ask("SET", "another", 1)).toBe(OK);
    expect(other.ask(...write)).toBe("");
    await target.untilReceived(2);
    expect(target.words[1]).toEqual(["RESTORE", "k", "0", payload, "REPLACE"]);
    target.write("+OK\r\n+OK\r\n");
    expect(await nextReply(mover)).toBe(OK);
    expect(await nextReply(other)).toBe(left);
  });
}

test("a large value that expires while it is being encoded is not sent", async () => {
  const { target, mover, other } = await createFixture();
  filled(other, "ZADD", (n) => [`${n}`, `m ${n}`]);
  other.must("PEXPIRE", "k", 1);
  other.must("SET", "j", 1);
  mover.must("MIGRATE", "127.0.0.1", target.port, "", 0, LONG_MS, "KEYS", "k", "j");
  await eventually(() => target.requests.includes("RESTORE j"));
  const sent = target.requests.length;
  target.write("+OK\r\n".repeat(sent));
  expect(await nextReply(mover)).toBe(OK);
  expect(other.ask("EXISTS", "k", "j")).toBe(":0\r\n");
});

for (const replace of [[], ["REPLACE"]]) {
  test(`RESTORE carries the remaining TTL of both large and small values${replace.map((word) => `: ${word}`)}`, async () => {
    const { target, mover, other } = await createFixture();
    filled(other, "RPUSH", (n) => [`element ${n}`]);
    other.must("SET", "j", 1);
    const payloads = ["k", "j"].map((key) => dumped(other, key));
    for (const key of ["k", "j"]) other.must("PEXPIRE", key, LONG_MS);
    mover.must("MIGRATE", "127.0.0.1", target.port, "", 0, LONG_MS, ...replace, "KEYS", "k", "j");
    await target.untilReceived(3);
    for (const [i, key] of ["k", "j"].entries()) {
      const left = Number(target.words[i + 1]![2]);
      expect(target.words[i + 1]).toEqual(["RESTORE", key, String(left), payloads[i]!, ...replace]);
      expect(left).toBeLessThanOrEqual(LONG_MS);
      expect(left).toBeGreaterThan(LONG_MS / 2);
    }
  });
}

/**
 * Key counts and value lengths around MIGRATE's internal limits: the count above which key names are indexed,
 * the keys and bytes that one step serializes, and the largest value that is serialized in one piece.
 */
const COUNTS = [1, 2, 62, 63, 64, 65, 255, 256, 257, 511, 513];
const LENGTHS = [0, 1, 44, 45, 200, 3000, 16_300, 16_384, 16_400, 40_000, 140_000];

for (const count of COUNTS) {
  test(`${count} keys of various lengths are each sent once and in order, and only rejected keys remain`, async () => {
    const random = new Random(count);
    const { target, mover, other } = await createFixture();
    const keys = Array.from({ length: count }, (_, i) => `${"k".repeat(random.below(9))}${i}`);
    const sent: string[][] = [["SELECT", "0"]];
    for (const key of keys) {
      // Use mostly short values, so that some serialization steps end at the key limit and others at the byte
      // limit.
      const length = random.below(8) === 0 ? random.pick(LENGTHS) : random.below(60);
      const text = Array.from({ length: Math.ceil(length / 5) }, () => random.below(36 ** 5).toString(36));
      other.must("SET", key, text.join("").slice(0, length));
      sent.push(["RESTORE", key, "0", dumped(other, key), "REPLACE"]);
    }
    mover.must("MIGRATE", "127.0.0.1", target.port, "", 0, LONG_MS, "REPLACE", "KEYS", "none", ...keys);
    await target.untilReceived(sent.length);
    expect(target.words).toEqual(sent);
    const isRefused = keys.map(() => random.below(3) === 0);
    target.write(OK + isRefused.map((refused) => (refused ? "-ERR no\r\n" : OK)).join(""));
    const error = "-ERR Target instance replied with error: ERR no\r\n";
    expect(await nextReply(mover)).toBe(isRefused.includes(true) ? error : OK);
    for (const [i, key] of keys.entries())
      expect(other.ask("EXISTS", key)).toBe(isRefused[i] ? ":1\r\n" : ":0\r\n");
  });
}
