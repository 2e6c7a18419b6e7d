// Tests WAITAOF on one node: argument errors, blocking and unblocking. Replicas are simulated by clients that
// send REPLCONF ACK.
import { expect, test } from "bun:test";
import type { Node } from "../../../../../src/server/node.ts";
import { fileScope } from "../../../../support/cleanup.ts";
import { eventually } from "../../../../support/eventually.ts";
import { bareNode, Peer } from "../../../../support/node.ts";

const scope = fileScope();
const WITHOUT_FILE = "-ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.\r\n";
const found = (local: number, replicas: number): string => `*2\r\n:${local}\r\n:${replicas}\r\n`;

/** Creates a node with `appendfsync no`, so that only a rewrite syncs the AOF. */
function nodeWithFile(): Node {
  const node = bareNode(scope, { appendonly: "yes", appendfsync: "no", save: "" });
  node.aof.begin();
  return node;
}

test("WAITAOF rejects invalid arguments, numlocal without an AOF and use on a replica, as in Redis", () => {
  const node = bareNode(scope);
  const peer = new Peer(node);
  const refused = [
    [["x", 0, 0], "value is not an integer or out of range"],
    [[2, 0, 0], "value is out of range, value must between 0 and 1"],
    [[-1, 0, 0], "value is out of range, value must between 0 and 1"],
    [[0, -1, 0], "value is out of range, must be positive"],
    [[0, "x", 0], "value is out of range, must be positive"],
    [[0, 0, "x"], "timeout is not an integer or out of range"],
    [[0, 0, -1], "timeout is negative"],
  ] as const;
  for (const [args, text] of refused) expect(peer.ask("WAITAOF", ...args)).toBe(`-ERR ${text}\r\n`);
  expect(peer.ask("WAITAOF", 1, 0, 0)).toBe(WITHOUT_FILE);
  expect(peer.ask("WAITAOF", 0, 0, 0)).toBe(found(0, 0));
  node.replication.transitions.becomeReplica("127.0.0.1", 1);
  expect(peer.ask("WAITAOF", 1, 0, 0)).toStartWith("-ERR WAITAOF cannot be used with replica instances.");
});

test("WAITAOF waits until the client's own writes are synced, and does not force an fsync", async () => {
  const node = nodeWithFile();
  const [writer, idle] = [new Peer(node), new Peer(node)];
  expect(idle.ask("WAITAOF", 1, 0, 0)).toBe(found(1, 0));
  writer.submit("SET", "a", "1");
  expect(writer.takeOutput()).toBe("+OK\r\n");
  expect(writer.ask("WAITAOF", 1, 0, 0)).toBe("");
  expect(idle.ask("WAITAOF", 1, 0, 0)).toBe(found(1, 0));
  expect(idle.ask("BGREWRITEAOF")).toStartWith("+");
  await eventually(() => writer.peek() !== "", "the rewrite syncs the file");
  expect(writer.takeOutput()).toBe(found(1, 0));
});

test("WAITAOF returns the current counts on timeout and inside a transaction", async () => {
  const node = nodeWithFile();
  const [peer, other] = [new Peer(node), new Peer(node)];
  expect(peer.ask("SET", "a", "1")).toBe("+OK\r\n");
  peer.submit("WAITAOF", 1, 0, 1);
  await eventually(() => peer.peek() !== "", "the timeout expires");
  expect(peer.takeOutput()).toBe(found(0, 0));
  other.mustChunk("SET b 1\r\nMULTI\r\nWAITAOF 1 3 0\r\n");
  expect(other.ask("EXEC")).toBe(`*1\r\n${found(0, 0)}`);
});

test("a client blocked in WAITAOF gets an error when AOF is disabled", () => {
  const node = nodeWithFile();
  const [waiting, other] = [new Peer(node), new Peer(node)];
  waiting.must("SET", "a", "1");
  expect(waiting.ask("WAITAOF", 1, 0, 0)).toBe("");
  other.must("CONFIG", "SET", "appendonly", "no");
  node.replication.master.tick();
  expect(waiting.takeOutput()).toBe(WITHOUT_FILE);
});

test("WAITAOF counts a replica by its FACK offset, and ignores offsets beyond the end of the stream", async () => {
  const node = bareNode(scope);
  const [peer, replica] = [new Peer(node), new Peer(node)];
  replica.submit("PSYNC", "?", "-1");
  await eventually(() => replica.peek().includes("REDIS"), "the RDB transfer starts");
  replica.submit("REPLCONF", "ACK", 0);
  peer.must("SET", "a", "1");
  const { end } = node.backlog;
  expect(peer.ask("WAITAOF", 0, 1, 0)).toBe("");
  replica.submit("REPLCONF", "ACK", end);
  replica.submit("REPLCONF", "ACK", end, "FACK", end - 1);
  replica.submit("REPLCONF", "ACK", end, "FACK", end + 1_000_000);
  expect(peer.takeOutput()).toBe("");
  replica.submit("REPLCONF", "ACK", end, "FACK", end);
  expect(peer.takeOutput()).toBe(found(0, 1));
});
