// When the cron leaves rounds out, and what has it make all of them again.
import { expect, spyOn, test } from "bun:test";
import type { Node } from "../../../../src/server/node/node.ts";
import { Rest } from "../../../../src/server/upkeep/rest.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();
const LONG_TICKS = 50;

function tick(node: Node, times: number): void {
  for (let i = 0; i < times; i++) node.cron.tick();
}

function restingNode(directives: Readonly<Record<string, string>> = {}): readonly [Node, Peer] {
  const node = bareNode(scope, directives);
  const peer = new Peer(node);
  tick(node, LONG_TICKS);
  expect(node.cron.rest.isOn).toBe(true);
  return [node, peer];
}

test("after twenty quiet rounds only the first of each second is made", () => {
  const rest = new Rest(bareNode(scope));
  const dueAtMs = Array.from({ length: LONG_TICKS }, (_, i) => 50 + 100 * i);
  expect(dueAtMs.filter((atMs) => !rest.skipsRound(atMs)).slice(18)).toEqual([1850, 1950, 2050, 3050, 4050]);
});

test.each([
  ["a command", "GET k\r\n"],
  ["a flood of PINGs", "PING\r\n".repeat(50)],
  ["half a long request", `*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$9000\r\n${"x".repeat(1000)}`],
])("%s ends the rest: the next twenty rounds are made", (_, bytes) => {
  const [node, peer] = restingNode();
  const run = spyOn(node.cron, "run");
  peer.chunk(bytes);
  tick(node, 20);
  expect(run).toHaveBeenCalledTimes(20);
});

test("so does a publication that no client of this node has made", () => {
  const [node, peer] = restingNode();
  peer.ask("SUBSCRIBE", "news");
  tick(node, LONG_TICKS);
  node.pubsub.publish("channel", Buffer.from("news"), Buffer.alloc(1000));
  tick(node, 1);
  expect(node.cron.rest.isOn).toBe(false);
});

test("so does work for the background tasks", () => {
  const [node] = restingNode();
  node.cron.wake();
  expect(node.cron.rest.isOn).toBe(false);
});

test("what keeps links alive does not", () => {
  const [node, peer] = restingNode();
  peer.chunk("PING\r\nREPLCONF ACK 0\r\n");
  tick(node, 1);
  expect(node.cron.rest.isOn).toBe(true);
});

test("a node does not rest while a key of any database is to expire", () => {
  const [node, peer] = restingNode();
  peer.ask("SELECT", "15");
  peer.ask("SET", "k", "v", "EX", "1000");
  tick(node, LONG_TICKS);
  expect(node.cron.rest.isOn).toBe(false);
  peer.ask("PERSIST", "k");
  tick(node, LONG_TICKS);
  expect(node.cron.rest.isOn).toBe(true);
});

test("nor while it has pages to give back", () => {
  const [node, peer] = restingNode({ "lazyfree-lazy-user-del": "no" });
  peer.ask("SETRANGE", "k", String(200 * 2 ** 20), "x");
  peer.ask("DEL", "k");
  tick(node, 25);
  expect([node.memory.idleBytes > 2 ** 24, node.cron.rest.isOn]).toEqual([true, false]);
});
