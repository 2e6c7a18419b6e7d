import { expect, test } from "bun:test";
import { FLAG_HANDSHAKE, FLAG_MASTER } from "../../../src/cluster/bus/message.ts";
import { A, B, C, D, OneNode, THREE_MASTERS } from "./one-node.ts";
import type { ClusterState } from "../../../src/cluster/state.ts";

const stateOf = (): ClusterState => new OneNode(THREE_MASTERS).machine.state as ClusterState;

test("removing a node does not affect a running iteration, only later ones", () => {
  const state = stateOf();
  const seen: string[] = [];
  for (const node of state.nodes.all) {
    seen.push(node.id);
    if (node.id === A) state.removeNode(state.nodes.get(B)!);
  }
  expect(seen).toEqual([A, B, C, D]);
  expect(state.nodes.all.map(({ id }) => id)).toEqual([A, C, D]);
});

test("a node becomes a peer when its handshake completes", () => {
  const state = stateOf();
  const before = state.peers();
  const node = state.addNode("e".repeat(40), FLAG_HANDSHAKE, 0);
  expect(state.peers()).toEqual(before);
  state.endHandshake(node, "f".repeat(40), FLAG_MASTER);
  expect(state.peers()).toEqual([...before, node]);
});
