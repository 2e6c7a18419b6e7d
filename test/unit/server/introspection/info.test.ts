// Tests INFO counters: each changes when its event occurs, and CONFIG RESETSTAT resets them.
import { expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();

function counters(peer: Peer, ...names: readonly string[]): number[] {
  const text = peer.ask("INFO", "stats");
  return names.map((name) => Number(new RegExp(`^${name}:(\\d+)\r$`, "m").exec(text)?.[1]));
}

test("keyspace hits, misses and expired keys are counted", () => {
  const node = bareNode(scope);
  const peer = new Peer(node);
  const names = ["keyspace_hits", "keyspace_misses", "expired_keys"];
  peer.must("MSET", "a", 1, "b", 2);
  peer.must("SET", "c", 3, "PX", 100_000);
  peer.must("PEXPIREAT", "b", Date.now() + 100_000);
  expect(counters(peer, ...names)).toEqual([0, 0, 0]);
  peer.must("EXISTS", "a", "a", "none");
  expect(counters(peer, ...names)).toEqual([2, 1, 0]);
  node.memory.nowMs = Date.now() + 200_000;
  node.keys.expiry.expireCycle(1e6);
  node.layers.writes.changes.handleEvents();
  expect(counters(peer, ...names)).toEqual([2, 1, 2]);
  peer.must("CONFIG", "RESETSTAT");
  expect(counters(peer, ...names)).toEqual([0, 0, 0]);
});

test("each received chunk counts as one read, and each batch of replies as one write", () => {
  const peer = new Peer(bareNode(scope));
  const names = ["total_reads_processed", "total_writes_processed"];
  expect(counters(peer, ...names)).toEqual([1, 0]);
  peer.mustChunk("PING\r\nPING\r\n");
  expect(counters(peer, ...names)).toEqual([3, 2]);
});

test("total_net_repl_output_bytes counts the RDB transfer and the replication stream", async () => {
  const node = bareNode(scope);
  const [peer, replica] = [new Peer(node), new Peer(node)];
  const sent = (): number => counters(peer, "total_net_repl_output_bytes")[0] ?? 0;
  expect(sent()).toBe(0);
  let received = replica.ask("PSYNC", "?", -1);
  await eventually(() => (received += replica.takeOutput()).includes("REDIS0010"), "the RDB transfer starts");
  await eventually(() => node.replication.master.replicas[0]?.phase === "online", "the replica is online");
  const before = sent();
  expect(before).toBeGreaterThan(100);
  peer.must("SET", "a", "1");
  const change = "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n";
  expect(replica.takeOutput()).toEndWith(change);
  expect(sent()).toBe(before + change.length);
});

test("backlog memory retained by a lagging replica is reported as mem_clients_slaves", () => {
  const node = bareNode(scope, { "repl-diskless-sync-delay": "0", "repl-backlog-size": "1mb" });
  const [peer, replica] = [new Peer(node), new Peer(node)];
  const bytesOf = (name: string): number =>
    Number(new RegExp(`${name}:(\\d+)`).exec(peer.ask("INFO", "memory"))?.[1]);
  expect(bytesOf("mem_clients_slaves")).toBe(0);
  replica.must("PSYNC", "?", -1);
  expect(peer.ask("INFO", "clients")).toContain("connected_clients:1\r\n"); // Replicas are not included.
  replica.reads = false;
  for (let i = 0; i < 50; i++) peer.must("SET", "k", "v".repeat(100_000));
  expect(bytesOf("mem_clients_slaves")).toBeGreaterThan(3_000_000);
  expect(bytesOf("mem_replication_backlog")).toBe(1_048_576);
});

test("a partial request counts once in used_memory, and unsent replies count in mem_not_counted_for_evict", () => {
  const node = bareNode(scope);
  const [peer, slow] = [new Peer(node), new Peer(node)];
  const bytesOf = (name: string): number =>
    Number(new RegExp(`${name}:(\\d+)`).exec(peer.ask("INFO", "memory"))?.[1]);
  const before = bytesOf("used_memory");
  slow.mustChunk(`*2\r\n$3\r\nGET\r\n$1000000\r\n${"x".repeat(900_000)}`);
  const more = bytesOf("used_memory") - before;
  expect(more).toBeGreaterThanOrEqual(900_000);
  expect(more).toBeLessThan(2 * 900_000 + 100_000); // The query buffer has spare capacity.
  expect(bytesOf("mem_not_counted_for_evict")).toBeLessThan(10_000); // Only the per-connection overhead.
  slow.mustChunk("x".repeat(100_000));
  slow.reads = false;
  slow.mustChunk(`\r\n*2\r\n$4\r\nECHO\r\n$100000\r\n${"x".repeat(100_000)}\r\n`);
  expect(bytesOf("mem_not_counted_for_evict")).toBeGreaterThanOrEqual(100_000);
});

test("MEMORY STATS reports the AOF buffer that INFO reports", () => {
  const node = bareNode(scope);
  Object.defineProperty(node.aof, "memoryBytes", { value: 4321 });
  const peer = new Peer(node);
  expect(peer.ask("INFO", "memory")).toContain("mem_aof_buffer:4321\r\n");
  expect(peer.ask("MEMORY", "STATS")).toContain("aof.buffer\r\n:4321\r\n");
});
