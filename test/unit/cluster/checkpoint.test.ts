// Tests the checkpoint of the cluster state. The checkpoint undoes the changes that an event or command made
// if nodes.conf cannot be saved.
import { expect, test } from "bun:test";
import { takeCheckpoint } from "../../../src/cluster/checkpoint.ts";
import type { ClusterState } from "../../../src/cluster/state.ts";
import { B, C, D, OneNode, THREE_MASTERS } from "./one-node.ts";

test("a rollback restores the epochs, the fence and the cluster's health", () => {
  const state = new OneNode(THREE_MASTERS).state as ClusterState;
  const before = { ...state };
  const restore = takeCheckpoint(state);
  state.currentEpoch++;
  state.transferEpoch = 7;
  state.isCurrent = !state.isCurrent;
  state.fence = { candidates: new Map([[D, undefined]]), inquireAtMs: 0, isOverdue: false };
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
