// Tests which packets put a new solo node into an address conflict, and which end it.
import { expect, test } from "bun:test";
import { FLAG_LIGHT_HEADER, FLAG_MASTER, type Header } from "../../../src/cluster/bus/message.ts";
import { formatNodesConf } from "../../../src/cluster/nodes-conf.ts";
import type { ClusterState } from "../../../src/cluster/state.ts";
import { A, OneNode, THREE_MASTERS } from "./one-node.ts";
import { ScriptedNode } from "./scripted-node.ts";

const LINK = -1;
const MEMBER = new ScriptedNode(THREE_MASTERS).header(A, { flags: FLAG_MASTER });

function startNode(nodesConf = "", port = 7001): OneNode {
  const node = new OneNode(nodesConf, { nodeTimeoutMs: 1000, port });
  node.machine.start(node.nowMs, 500);
  node.machine.step({ type: "accepted", link: LINK, localIp: "10.0.0.1", remoteIp: "10.0.0.9" }, node.nowMs);
  return node;
}

/** Returns the phase of the check after the packet. */
function receive(node: OneNode, type: "ping" | "meet", change: Partial<Header> = {}): string | undefined {
  const message = { header: { ...MEMBER, ...change }, body: { type, gossip: [], extensions: {} } };
  node.machine.step({ type: "received", link: LINK, message }, node.nowMs);
  return node.state.addressCheck?.phase;
}

const fileOf = ({ state }: OneNode): string => formatNodesConf(state as ClusterState);

test("a MEET ends a conflict, unless Valkey may have meant it for the dead member", () => {
  const node = startNode();
  expect(receive(node, "ping")).toBe("conflict");
  expect(receive(node, "meet", { flags: FLAG_MASTER | FLAG_LIGHT_HEADER })).toBe("conflict");
  expect(receive(node, "meet")).toBeUndefined();
});

test("a node is established after the node timeout, and after a restart with its file", () => {
  const node = startNode();
  node.wait(2000);
  expect(receive(node, "ping")).toBeUndefined();
  expect(receive(startNode(fileOf(node)), "ping")).toBeUndefined();
});

test("a saved conflict applies only to its port", () => {
  const node = startNode();
  receive(node, "ping");
  expect(startNode(fileOf(node)).state.addressCheck).toEqual({ phase: "conflict" });
  expect(startNode(fileOf(node), 7002).state.addressCheck).toBeUndefined();
});
