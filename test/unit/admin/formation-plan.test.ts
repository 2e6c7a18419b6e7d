// Tests the requests that complete a partly formed cluster.
import { expect, test } from "bun:test";
import {
  epochRequests,
  planLocalShards,
  replicaRequests,
  type Request,
  slotRequests,
} from "../../../src/admin/formation/plan.ts";
import { type NodeReport, parseView } from "../../../src/admin/node-view.ts";

function node(port: number, { master = "-", epoch = 0, slots = "" } = {}): NodeReport {
  const line = `n${port} 127.0.0.1:${port}@1000${port} myself ${master} 0 0 ${epoch} connected ${slots}`;
  return { address: { host: "127.0.0.1", port }, view: parseView(line.trim()) };
}

const texts = (requests: readonly Request[]): string[] =>
  requests.map(({ address, words }) => [address.port, ...words.slice(1)].join(" "));

test("the first nodes are the masters, and the others replicate them round-robin", () => {
  expect(planLocalShards(["a", "b", "c", "d", "e"], 2)).toEqual([
    { master: "a", replicas: ["c", "e"], slots: { start: 0, end: 8191 } },
    { master: "b", replicas: ["d"], slots: { start: 8192, end: 16383 } },
  ]);
});

test("only blank nodes get an epoch, which is their position", () => {
  expect(texts(epochRequests([node(1, { epoch: 1 }), node(2)]))).toEqual(["2 SET-CONFIG-EPOCH 2"]);
});

test("a master gets only the slots of its range that have no owner", () => {
  const nodes = [node(1, { slots: "0-99 9000-16383" }), node(2, { slots: "200-299" })];
  const owners = nodes.map(({ view }) => view.myself);
  expect(texts(slotRequests(planLocalShards(nodes, 2), owners))).toEqual([
    "1 ADDSLOTSRANGE 100 199 300 8191",
    "2 ADDSLOTSRANGE 8192 8999",
  ]);
});

test("after a failover, a node without a role replicates the promoted node", () => {
  const shards = planLocalShards([node(1, { master: "n2" }), node(2, { slots: "0-99" }), node(3)], 1);
  expect(texts(replicaRequests(shards))).toEqual(["3 REPLICATE n2"]);
  expect(slotRequests(shards, [])).toEqual([]);
});
