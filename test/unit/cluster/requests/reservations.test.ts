// Tests epoch reservations: before the target of an atomic slot migration takes the slots, a majority of
// masters must vote for the target's new epoch.
import { describe, expect, test } from "bun:test";
import { bitmapOf } from "../../../../src/base/slot-bitmap.ts";
import { A, B, C, D, THREE_MASTERS } from "../one-node.ts";
import { ScriptedNode } from "../scripted-node.ts";

const SLOTS = [6000, 6001];
const WAITING = { error: "ERR The masters have not voted yet" };

/**
 * Returns node A. Its peers are slotmesh nodes, except for the peers listed in `foreign`, which are
 * redis-servers.
 */
function start(text = THREE_MASTERS, foreign: readonly string[] = []): ScriptedNode {
  const node = new ScriptedNode(text);
  for (const { id } of node.state.peers()) {
    const extensions = foreign.includes(id) ? {} : ({ readsCompact: true } as const);
    node.receive(id, { type: "ping", gossip: [], extensions });
  }
  node.runWithPongs(2500, []);
  node.effects = [];
  return node;
}

describe("a node that takes slots", () => {
  const reserve = (node: ScriptedNode, slots = SLOTS) => node.ask({ type: "reserveEpoch", slots, from: B });
  const take = (node: ScriptedNode, epoch: number) =>
    node.ask({ type: "takeSlots", slots: SLOTS, source: B, epoch });

  test("saves its own vote, requests votes for an epoch, and takes the slots only with that epoch", () => {
    const node = start();
    expect(reserve(node)).toEqual(WAITING);
    expect(node.effects[0]).toEqual({ type: "persist", sync: true });
    expect(node.state.lastVoteEpoch).toBe(4);
    const asked = [B, C].map((to) => ({ to, from: B, slots: bitmapOf(SLOTS) }));
    expect(node.takeOwn("reserve")).toEqual(asked);
    expect(take(node, 4)).toEqual({ error: "EPOCH" });
    node.receiveOwn(D, { type: "grant", epoch: 4 }); // a replica's vote does not count
    node.receiveOwn(C, { type: "grant", epoch: 3 });
    expect(node.take("epochReserved")).toEqual([]);
    node.receiveOwn(C, { type: "grant", epoch: 4 });
    expect(node.take("epochReserved").length).toBe(1);
    expect(reserve(node)).toEqual({ status: "4" });
    expect(take(node, 4)).toEqual({ status: "OK" });
    expect(node.state.myself.configEpoch).toBe(4);
    expect(take(node, 4)).toMatchObject({ error: expect.any(String) });
  });

  test("requests a new epoch if the vote timed out, or if its own epoch has since become higher", () => {
    const node = start();
    reserve(node);
    node.runWithPongs(600, []);
    expect(reserve(node)).toEqual(WAITING);
    node.receiveOwn(C, { type: "grant", epoch: 4 });
    expect(reserve(node)).toEqual(WAITING);
    node.receiveOwn(C, { type: "grant", epoch: 5 });
    expect(reserve(node)).toEqual({ status: "5" });
    reserve(node, [7000]);
    node.receiveOwn(C, { type: "grant", epoch: 6 });
    expect(node.ask({ type: "takeSlots", slots: [7000], source: B, epoch: 6 })).toEqual({ status: "OK" });
    expect(take(node, 5)).toEqual({ error: "EPOCH" });
    expect(reserve(node)).toEqual(WAITING);
    expect(node.state.currentEpoch).toBe(7);
  });

  test("reserves an epoch without a vote if most masters are redis-servers, which vote only for replicas", () => {
    expect(reserve(start(THREE_MASTERS, [B, C]))).toEqual({ status: "4" });
    expect(reserve(start(THREE_MASTERS, [C]))).toEqual(WAITING);
  });

  test("also needs no vote to take slots back when the other slotmesh masters have failed", () => {
    const node = start(THREE_MASTERS, [C]);
    node.receive(C, { type: "fail", node: B });
    expect(reserve(node)).toEqual(WAITING); // the failed master's replica has priority
    node.runWithPongs(2000, [B]);
    expect(reserve(node)).toEqual({ status: "4" });
  });
});

test("a node that takes slots back from a failed master yields to that master's replica, which needs the same votes", () => {
  const node = start();
  const reserve = () => node.ask({ type: "reserveEpoch", slots: SLOTS, from: B });
  node.receive(C, { type: "fail", node: B });
  node.runWithPongs(2000, [B]);
  expect(reserve()).toEqual(WAITING);
  expect(node.takeOwn("reserve").length).toBe(1);
  node.receive(D, { type: "authRequest" }, { currentEpoch: 5 });
  expect(node.takeOwn("cancelReservation")).toEqual([{ to: C, epoch: 4 }]);
  expect(node.state.lastVoteEpoch).toBe(5);
  expect(reserve()).toEqual(WAITING);
  expect(node.takeOwn("reserve")).toEqual([]);
  node.runWithPongs(2000, [B]); // the replica has not won its election
  expect(reserve()).toEqual(WAITING);
  expect(node.takeOwn("reserve").length).toBe(1);
});

describe("a master that is asked to vote for a reservation", () => {
  /**
   * Delivers B's request to reserve an epoch for taking `slots` from the node `from`. Returns true if A
   * grants its vote.
   */
  function voteFor(node: ScriptedNode, from: string, slots: readonly number[], epoch = 4): boolean {
    node.effects = [];
    node.receiveOwn(B, { type: "reserve", from, slots: bitmapOf(slots) }, { currentEpoch: epoch });
    const isFirst = node.effects[0]?.type === "persist";
    const granted = node.takeOwn("grant");
    if (granted.length === 0) return false;
    expect(granted).toEqual([{ to: B, epoch }]);
    expect([isFirst, node.state.lastVoteEpoch]).toEqual([true, epoch]);
    return true;
  }

  test("votes once per epoch, whether for a failover or for a migration", () => {
    const node = start();
    expect(voteFor(node, C, [11_000])).toBe(true);
    expect(voteFor(node, C, [11_000])).toBe(false);
    const votesForReplica = (epoch: number): boolean => {
      node.receive(D, { type: "authRequest" }, { forceAck: true, currentEpoch: epoch });
      return node.take("send").some(({ message }) => message.body.type === "authAck");
    };
    expect([votesForReplica(4), votesForReplica(5)]).toEqual([false, true]);
    expect(voteFor(node, C, [11_000], 5)).toBe(false);
  });

  test("refuses if the target or the source may have been replaced in a failover", () => {
    for (const replaced of [B, C]) {
      const node = start(THREE_MASTERS.replace(`slave ${B}`, `slave ${replaced}`));
      node.receive(D, { type: "authRequest" }, { forceAck: true, currentEpoch: 4 });
      expect(voteFor(node, C, [11_000], 5)).toBe(false);
      node.runWithPongs(2100, []); // the election ends without a winner
      expect(voteFor(node, C, [11_000], 6)).toBe(true);
    }
  });

  test("briefly refuses failover votes to a replica whose master's slots are being transferred", () => {
    const node = start(THREE_MASTERS.replace(`slave ${B}`, `slave ${C}`));
    expect(voteFor(node, C, [11_000])).toBe(true);
    for (const [waitMs, count] of [
      [900, 0],
      [200, 1],
    ] as const) {
      node.runWithPongs(waitMs, []);
      node.take("send");
      node.receive(D, { type: "authRequest" }, { forceAck: true, currentEpoch: 5 });
      expect(node.take("send").filter(({ message }) => message.body.type === "authAck").length).toBe(count);
    }
  });

  test("refuses failover votes to a replica until every reservation for its master's slots has ended", () => {
    const node = start(THREE_MASTERS.replace(`slave ${B}`, `slave ${C}`));
    const ask = (from: string, epoch: number): void => {
      const slots = bitmapOf([from === A ? 11_000 : 11_001]);
      node.receiveOwn(from, { type: "reserve", from: C, slots }, { currentEpoch: epoch });
    };
    const votesForReplica = (epoch: number): boolean => {
      node.take("send");
      node.receive(D, { type: "authRequest" }, { forceAck: true, currentEpoch: epoch });
      return node.take("send").some(({ message }) => message.body.type === "authAck");
    };
    ask(B, 4);
    // This request reserves epoch 5.
    expect(node.ask({ type: "reserveEpoch", slots: [11_000], from: C })).toEqual({
      error: "ERR The masters have not voted yet",
    });
    expect(votesForReplica(6)).toBe(false);
    node.receiveOwn(B, { type: "cancelReservation", epoch: 3 });
    node.must({ type: "cancelReservations", slots: [11_000], from: C });
    expect(node.takeOwn("cancelReservation")).toEqual([B, C].map((to) => ({ to, epoch: 5 })));
    expect(votesForReplica(6)).toBe(false);
    node.receiveOwn(B, { type: "cancelReservation", epoch: 4 });
    expect(votesForReplica(6)).toBe(true);
  });

  test("refuses a target that would take slots of a third node", () => {
    const node = start();
    expect(voteFor(node, C, [0])).toBe(false);
    expect(voteFor(node, A, [11_000])).toBe(false);
    expect(voteFor(node, A, [0, 6000])).toBe(true);
  });
});
