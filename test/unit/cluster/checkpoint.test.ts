// Tests the checkpoint of the cluster state. The checkpoint undoes the changes that an event or command made
// if nodes.conf cannot be saved.
import { expect, test } from "bun:test";
import { slotRanges } from "../../../src/base/slot-bitmap.ts";
import { takeCheckpoint } from "../../../src/cluster/checkpoint.ts";
import { type ClusterState, PersistedState } from "../../../src/cluster/state.ts";
import { B, C, OneNode, THREE_MASTERS } from "./one-node.ts";

test("a rollback restores the epochs, the master's status and the cluster's health", () => {
  const state = new OneNode(THREE_MASTERS).state as ClusterState;
  const before = { ...state };
  const restore = takeCheckpoint(state);
  state.currentEpoch++;
  state.transferEpoch = 7;
  state.isCurrent = !state.isCurrent;
  state.status = { kind: "blocked" };
  restore();
  expect({ ...state }).toEqual(before);
});

test("a rollback restores the gossip that is pending for a peer", () => {
  const state = new OneNode(THREE_MASTERS).state as ClusterState;
  const peer = state.nodes.get(B)!;
  peer.pendingNews = new Set([C]);
  const restore = takeCheckpoint(state);
  peer.pendingNews.clear();
  restore();
  expect([...peer.pendingNews]).toEqual([C]);
});

test("a rollback restores every field of the persisted part, and no volatile field", () => {
  const state = new OneNode(THREE_MASTERS).state as ClusterState;
  const before = { ...state };
  const restore = takeCheckpoint(state);
  for (const name of Object.keys(state)) Reflect.set(state, name, "changed");
  restore();
  const persisted = new PersistedState();
  for (const [name, value] of Object.entries(before))
    expect(Reflect.get(state, name), name).toBe(name in persisted ? value : "changed");
});

test("a rollback restores everything that the removal of a node deletes", () => {
  const state = new OneNode(THREE_MASTERS).state as ClusterState;
  const peer = state.nodes.get(B)!;
  const { slotCount } = peer;
  const slot = slotRanges(peer.slots)[0]!.start;
  state.expectedPeers.add(B);
  state.replacedBy.set(B, C);
  state.slots.importing.set(slot, B);
  const restore = takeCheckpoint(state);
  state.removeNode(peer);
  restore();
  expect(state.peers()).toContain(peer);
  expect(state.slots.owner(slot)).toBe(peer);
  expect([peer.slotCount, state.slots.assigned]).toEqual([slotCount, 16_384]);
  expect(state.slots.takeOrdinal()).not.toBe(peer.ordinal);
  expect(state.slots.importing.get(slot)).toBe(B);
  expect([...state.expectedPeers]).toEqual([B]);
  expect(state.replacedBy.get(B)).toBe(C);
});
