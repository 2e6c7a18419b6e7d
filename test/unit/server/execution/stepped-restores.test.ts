// Tests RESTORE of a large value, whose payload is parsed in steps over several event-loop iterations. Covers
// what other clients see in the meantime, and which conditions are checked again at the end.
import { describe, expect, test } from "bun:test";
import { Buffer } from "node:buffer";
import type { Node } from "../../../../src/server/node.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { encodeRequest } from "../../../support/resp.ts";

const scope = fileScope();

/** Waits one event-loop iteration, in which one parsing step runs. */
const nextIteration = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

const OK = "+OK\r\n";
const MEMBERS = 30_000;

/** Returns the DUMP payload of a hash that takes many steps to restore. */
function payloadOf(node: Node, peer: Peer): Buffer {
  const fields = Array.from({ length: MEMBERS }, (_, i) => [`field ${i}`, `${i * 7919} value`]).flat();
  for (let at = 0; at < fields.length; at += 4000) peer.must("HSET", "big", ...fields.slice(at, at + 4000));
  const reply = peer.ask("DUMP", "big");
  peer.must("DEL", "big");
  const payload = Buffer.from(reply.slice(reply.indexOf("\r\n") + 2, -2), "latin1");
  expect(payload.length).toBeGreaterThan(500_000);
  expect(node.keys.databases.size(0)).toBe(0);
  return payload;
}

interface Bench {
  readonly node: Node;
  readonly sender: Peer;
  readonly other: Peer;
  readonly payload: Buffer;
}

function bench(directives: Readonly<Record<string, string>> = {}): Bench {
  const node = bareNode(scope, { "cluster-enabled": "no", ...directives });
  const [sender, other] = [new Peer(node), new Peer(node)];
  return { node, sender, other, payload: payloadOf(node, other) };
}

/** Sends bytes in 64 KiB chunks, as a socket delivers them, and returns the replies so far. */
function send(peer: Peer, bytes: Uint8Array): string {
  let answers = "";
  for (let at = 0; at < bytes.length; at += 65_536) answers += peer.chunk(bytes.subarray(at, at + 65_536));
  return answers;
}

/**
 * Runs the event loop until the sender has a reply, and checks in each iteration that the other client is
 * served. Returns the sender's replies and the number of iterations.
 */
async function waitForReply({ sender, other }: Bench, replies: string): Promise<[string, number]> {
  let answers = replies;
  for (let iterations = 0; iterations < 5000; iterations++) {
    if (answers !== "") return [answers, iterations];
    expect(other.ask("PING")).toBe("+PONG\r\n");
    await nextIteration();
    answers += sender.takeOutput();
  }
  throw new Error("no reply after 5000 event-loop iterations");
}

describe("RESTORE of a large value", () => {
  test("does not block other clients, and the rest of its pipeline runs afterwards in order", async () => {
    const all = bench();
    const { sender, other, payload } = all;
    const before = encodeRequest(["SET", "n", "1"]);
    const behind = [["INCR", "n"], ["HLEN", "big"], ["RESTORE", "big", 0, payload], ["GET", "n"]] as const; // prettier-ignore
    const restore = encodeRequest(["RESTORE", "big", 0, payload]);
    const sent = Buffer.concat([before, restore, ...behind.map((words) => encodeRequest(words))]);
    expect(send(sender, sent)).toBe(OK);
    expect(other.ask("EXISTS", "big")).toBe(":0\r\n");
    expect(other.ask("INCR", "n")).toBe(":2\r\n");
    const [answers, iterations] = await waitForReply(all, "");
    expect(iterations).toBeGreaterThan(3);
    expect(answers).toBe(
      `+OK\r\n:3\r\n:${MEMBERS}\r\n-BUSYKEY Target key name already exists.\r\n$1\r\n3\r\n`,
    );
    expect(other.ask("HGET", "big", "field 29999")).toBe("$15\r\n237562081 value\r\n");
    expect(other.ask("INFO", "commandstats")).toContain("cmdstat_restore:calls=2,");
  });

  test("accepts a single chunk that contains the whole request and another one", async () => {
    const all = bench();
    const restore = encodeRequest(["RESTORE", "big", 0, all.payload.subarray(0, 10), "REPLACE"]);
    expect(all.sender.chunk(restore)).toContain("checksum are wrong");
    const whole = Buffer.concat([encodeRequest(["RESTORE", "big", 0, all.payload]), Buffer.from("PING\r\n")]);
    const [answers] = await waitForReply(all, all.sender.chunk(whole));
    expect(answers).toBe("+OK\r\n+PONG\r\n");
  });

  test("fails with BUSYKEY if the key was created in the meantime, unless REPLACE is given", async () => {
    const all = bench();
    const { sender, other, payload } = all;
    send(sender, encodeRequest(["RESTORE", "big", 0, payload]));
    other.must("SET", "big", "other");
    expect((await waitForReply(all, ""))[0]).toStartWith("-BUSYKEY");
    expect(other.ask("GET", "big")).toBe("$5\r\nother\r\n");
    send(sender, encodeRequest(["RESTORE", "big", 0, payload, "REPLACE"]));
    expect(other.ask("GET", "big")).toBe("$5\r\nother\r\n");
    expect((await waitForReply(all, ""))[0]).toBe(OK);
    expect(other.ask("HLEN", "big")).toBe(`:${MEMBERS}\r\n`);
  });

  test("is rejected before parsing if the key exists or an argument is invalid", () => {
    const { sender, other, payload } = bench();
    other.must("SET", "big", "other");
    expect(send(sender, encodeRequest(["RESTORE", "big", 0, payload]))).toStartWith("-BUSYKEY");
    expect(send(sender, encodeRequest(["RESTORE", "big", -1, payload, "REPLACE"]))).toStartWith(
      "-ERR Invalid TTL",
    );
    expect(send(sender, encodeRequest(["RESTORE", "big", 0, payload, "NONSENSE"]))).toStartWith(
      "-ERR syntax",
    );
  });

  test("rejects a corrupt payload and frees the partial value", async () => {
    const all = bench();
    const { node, sender, other, payload } = all;
    const damaged = Buffer.from(payload);
    damaged[payload.length >> 1]! ^= 1;
    const cut = Buffer.from(payload.subarray(0, payload.length - 5000));
    payload.copy(cut, cut.length - 10, payload.length - 10);
    new DataView(cut.buffer, cut.byteOffset).setBigUint64(
      cut.length - 8,
      node.layers.base.rdb.crc64(0n, cut.subarray(0, -8)),
      true,
    );
    const used = async (): Promise<number> => {
      while (node.keys.reclaim.release(100_000)) continue;
      return node.memory.usedBytes;
    };
    send(sender, encodeRequest(["RESTORE", "big", 0, damaged]));
    expect((await waitForReply(all, ""))[0]).toBe("-ERR DUMP payload version or checksum are wrong\r\n");
    const before = await used();
    send(sender, encodeRequest(["RESTORE", "big", 0, cut]));
    expect((await waitForReply(all, ""))[0]).toBe("-ERR Bad data format\r\n");
    expect(await used()).toBe(before);
    expect(other.ask("EXISTS", "big")).toBe(":0\r\n");
  });

  test("is aborted and its memory freed if the client disconnects", async () => {
    const { node, sender, other, payload } = bench();
    while (node.keys.reclaim.release(100_000)) continue;
    const before = node.memory.usedBytes;
    for (let iterations = 0; iterations < 3; iterations++) {
      const peer = new Peer(node);
      send(peer, encodeRequest(["RESTORE", "big", 0, payload]));
      for (let i = 0; i < iterations; i++) await nextIteration();
      peer.close();
      await nextIteration();
      while (node.keys.reclaim.release(100_000)) continue;
      expect(other.ask("EXISTS", "big")).toBe(":0\r\n");
      expect(node.memory.usedBytes).toBe(before);
    }
    sender.close();
  });

  test("runs in one step inside a transaction", async () => {
    const { sender, payload } = bench();
    sender.must("MULTI");
    expect(send(sender, encodeRequest(["RESTORE", "big", 0, payload]))).toBe("+QUEUED\r\n");
    expect(sender.ask("EXEC")).toBe("*1\r\n+OK\r\n");
  });

  test("invalidates WATCH and sends its keyspace event when it completes", async () => {
    const all = bench({ "notify-keyspace-events": "KA" });
    const { sender, other, payload } = all;
    const [watcher, listener] = [new Peer(all.node), new Peer(all.node)];
    listener.must("SUBSCRIBE", "__keyspace@0__:big");
    watcher.must("WATCH", "big");
    send(sender, encodeRequest(["RESTORE", "big", 0, payload]));
    expect(listener.takeOutput()).toBe("");
    expect((await waitForReply(all, ""))[0]).toBe(OK);
    expect(listener.takeOutput()).toContain("restore");
    watcher.must("MULTI");
    watcher.must("PING");
    expect(watcher.ask("EXEC")).toBe("*-1\r\n");
    expect(other.ask("EXISTS", "big")).toBe(":1\r\n");
  });

  test("is postponed while writes are paused, and restarts afterwards", async () => {
    const all = bench();
    const { node, sender, other, payload } = all;
    send(sender, encodeRequest(["RESTORE", "big", 0, payload]));
    await nextIteration();
    other.must("CLIENT", "PAUSE", 100_000, "WRITE");
    for (let i = 0; i < 400; i++) await nextIteration();
    expect(sender.takeOutput()).toBe("");
    expect(other.ask("EXISTS", "big")).toBe(":0\r\n");
    node.layers.writes.pauses.end("operator");
    expect((await waitForReply(all, ""))[0]).toBe(OK);
    expect(other.ask("HLEN", "big")).toBe(`:${MEMBERS}\r\n`);
  });

  test("is rejected if the node has become a replica in the meantime", async () => {
    const all = bench();
    send(all.sender, encodeRequest(["RESTORE", "big", 0, all.payload]));
    await nextIteration();
    all.other.must("REPLICAOF", "127.0.0.1", 1);
    expect((await waitForReply(all, ""))[0]).toStartWith("-READONLY");
    all.other.must("REPLICAOF", "NO", "ONE");
    expect(all.other.ask("EXISTS", "big")).toBe(":0\r\n");
  });

  test("measures the TTL from the arrival of the request, and leaves no key if the TTL has already passed", async () => {
    const all = bench();
    const { sender, other, payload } = all;
    send(sender, encodeRequest(["RESTORE", "big", 1_000_000, payload]));
    const latest = Date.now() + 1_000_000;
    expect((await waitForReply(all, ""))[0]).toBe(OK);
    const at = Number(other.ask("PEXPIRETIME", "big").slice(1));
    expect(at).toBeLessThanOrEqual(latest);
    send(sender, encodeRequest(["RESTORE", "big", 1, payload, "REPLACE"]));
    await new Promise((resolve) => setTimeout(resolve, 3));
    expect((await waitForReply(all, ""))[0]).toBe(OK);
    expect(other.ask("EXISTS", "big")).toBe(":0\r\n");
  });

  for (const [how, ttl, behind] of [
    ["unchanged", 0, ["REPLACE"]],
    ["with an absolute expiry time", 100_000, []],
  ] as const) {
    test(`is propagated ${how}, without copying the payload again in the final step`, async () => {
      const all = bench();
      const { node, sender, other, payload } = all;
      const { backlog } = node;
      const reader = backlog.open("test")!;
      let copied = 0;
      const write = backlog.write.bind(backlog);
      backlog.write = (bytes, from = 0, to = bytes.length) => {
        copied += to - from;
        write(bytes, from, to);
      };
      other.must("SET", "before", 1);
      await waitForReply(all, send(sender, encodeRequest(["RESTORE", "big", ttl, payload, ...behind])));
      other.must("SET", "behind", 1);
      const expireAtMs = Number(/\d+/.exec(other.ask("PEXPIRETIME", "big"))?.[0]);
      const options = ttl === 0 ? ["0", payload, ...behind] : [String(expireAtMs), payload, "ABSTTL"];
      const records = [
        ["SELECT", "0"],
        ["SET", "before", "1"],
        ["RESTORE", "big", ...options],
        ["SET", "behind", "1"],
      ];
      const runs: Buffer[] = [];
      for (let run = backlog.peek(reader); run.length > 0; run = backlog.peek(reader)) {
        runs.push(Buffer.from(run));
        backlog.advance(reader, run.length);
      }
      const expected = Buffer.concat(records.map((words) => encodeRequest(words)));
      expect(Buffer.concat(runs).equals(expected)).toBe(true);
      expect(copied).toBe(expected.length - payload.length);
    });
  }

  test("propagates nothing and releases its copy of the payload if it is rejected", async () => {
    const all = bench();
    const { node, sender, other, payload } = all;
    const { backlog } = node;
    const reader = backlog.open("test")!;
    const sent = send(sender, encodeRequest(["RESTORE", "big", 0, payload]));
    other.must("SET", "big", 1);
    const [answers] = await waitForReply(all, sent);
    expect(answers).toBe("-BUSYKEY Target key name already exists.\r\n");
    expect(node.layers.writes.changes.copiedArgument).toBeUndefined();
    expect(backlog.end - reader.position).toBeLessThan(100);
  });

  test("can run concurrently for several clients", async () => {
    const all = bench();
    const peers = Array.from({ length: 4 }, () => new Peer(all.node));
    peers.forEach((peer, i) => send(peer, encodeRequest(["RESTORE", `big${i}`, 0, all.payload])));
    const done = new Set<Peer>();
    for (let iterations = 0; done.size < peers.length; iterations++) {
      await nextIteration();
      for (const peer of peers) if (peer.takeOutput() === OK) done.add(peer);
      expect(iterations).toBeLessThan(5000);
    }
    const digests = peers.map((_, i) => all.other.ask("DEBUG", "DIGEST-VALUE", `big${i}`));
    expect(new Set(digests).size).toBe(1);
  });
});
