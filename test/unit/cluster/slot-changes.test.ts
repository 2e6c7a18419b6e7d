// Checks incrementally maintained slot state against a full recomputation: each node's slot text in CLUSTER
// NODES, the table of served slots, and slot ownership after a claim.
import { expect, test } from "bun:test";
import { addSlot, countSlots, hasSlot, removeSlot, type SlotBitmap } from "../../../src/base/slot-bitmap.ts";
import type { BusMessage } from "../../../src/cluster/bus/message.ts";
import { FLAG_MASTER } from "../../../src/cluster/bus/message.ts";
import { takeCheckpoint, takeSlotCheckpoint } from "../../../src/cluster/checkpoint.ts";
import { type ClusterNode, isMaster } from "../../../src/cluster/node.ts";
import { describeNodes } from "../../../src/cluster/nodes-conf.ts";
import { DEFAULT_OPTIONS } from "../../../src/cluster/options.ts";
import { RouteTable } from "../../../src/cluster/route.ts";
import { ClusterState } from "../../../src/cluster/state.ts";
import { Random } from "../../support/random.ts";
import { A, B, C, OneNode, THREE_MASTERS } from "./one-node.ts";

const SLOTS = 16_384;
/** Slots that are picked more often: the first, the last, and those at byte, word and shard boundaries. */
const BOUNDARY_SLOTS = [
  0, 1, 7, 8, 31, 32, 63, 64, 5460, 5461, 10_922, 10_923, 16_351, 16_352, 16_375, 16_383,
];

const anySlot = (random: Random): number =>
  random.below(2) === 0 ? BOUNDARY_SLOTS[random.below(BOUNDARY_SLOTS.length)]! : random.below(SLOTS);

/** Computes a node's slot ranges from the owner of each slot. */
function runsOf(state: ClusterState, node: ClusterNode): string[] {
  const runs: string[] = [];
  for (let slot = 0; slot < SLOTS; slot++) {
    if (state.slots.owner(slot) !== node) continue;
    const start = slot;
    while (slot + 1 < SLOTS && state.slots.owner(slot + 1) === node) slot++;
    runs.push(start === slot ? `${start}` : `${start}-${slot}`);
  }
  return runs;
}

test("the cached slot text and the routing table match the current state after any changes", () => {
  const random = new Random(7);
  const state = new ClusterState(A, DEFAULT_OPTIONS, () => random.unit(), 0);
  const others = [B, C].map((id) => state.addNode(id, FLAG_MASTER, 0));
  const nodes = [state.myself, ...others];
  const routes = new RouteTable();
  const anyNode = (): ClusterNode => nodes[random.below(nodes.length)]!;
  const changeOne = (slot: number): void => {
    if (random.below(4) === 0) state.slots.unassign(slot);
    else state.slots.assign(slot, anyNode());
    const move = random.below(3);
    if (move === 0) state.slots.migrating.set(slot, B);
    if (move === 1) state.slots.close(slot);
  };
  const changeMany = (): void => {
    const [from, node] = [anySlot(random), anyNode()];
    const to = Math.min(SLOTS, from + random.below(3000));
    if (random.below(5) === 0) state.slots.clear(node);
    else for (let slot = from; slot < to; slot++) state.slots.assign(slot, node);
  };
  for (let round = 0; round < 200; round++) {
    const slot = anySlot(random);
    const what = random.below(8);
    // In some rounds, take a checkpoint and roll back to it, as happens after a failed save of nodes.conf.
    const undo =
      what === 0 ? takeCheckpoint(state) : what === 1 ? takeSlotCheckpoint(state, slot) : undefined;
    if (what === 0 || what === 2) changeMany();
    changeOne(slot);
    if (undo !== undefined && random.below(2) === 0) describeNodes(state);
    if (undo !== undefined && random.below(2) === 0) routes.refresh(state);
    undo?.();
    if (what === 3) state.ok = !state.ok;
    if (what === 4) state.solo = random.below(4) === 0;
    if (what === 5 && random.below(4) === 0) state.setReplicaRole(state.myself, B);
    if (what === 6) state.setMasterRole(state.myself);

    const lines = describeNodes(state).trimEnd().split("\n");
    const reported = lines.map((line) =>
      line
        .split(" ")
        .slice(8)
        .filter((field) => !field.startsWith("[")),
    );
    expect(reported).toEqual(nodes.map((node) => runsOf(state, node)));
    routes.refresh(state);
    const fresh = new RouteTable();
    fresh.refresh(state);
    expect(Buffer.compare(routes.serveHere, fresh.serveHere)).toBe(0);
    const { slots, solo, ok, myself } = state;
    for (const place of [...BOUNDARY_SLOTS, slot]) {
      const isOurs = isMaster(myself) && slots.owner(place) === myself;
      const isServed = ok && isOurs && !slots.migrating.has(place);
      expect(routes.serveHere[place]).toBe(solo || isServed ? 1 : 0);
    }
  }
});

const HEADER = {
  master: null,
  offset: 0,
  ip: "",
  otherPort: 0,
  flags: FLAG_MASTER,
  clusterOk: true,
  paused: false,
  forceAck: false,
};

function pong(node: ClusterNode, configEpoch: number, currentEpoch: number, slots: SlotBitmap): BusMessage {
  const header = { ...HEADER, sender: node.id, port: node.port, busPort: node.busPort };
  return {
    header: { ...header, configEpoch, currentEpoch, slots },
    body: { type: "pong", gossip: [], extensions: {} },
  };
}

/** Returns a copy of the bitmap as a view at offset `at` of a larger buffer, as in a received packet. */
function withinPacket(bitmap: SlotBitmap, at: number): SlotBitmap {
  const packet = new Uint8Array(at + bitmap.length + 3).fill(255);
  packet.set(bitmap, at);
  return packet.subarray(at, at + bitmap.length);
}

test("a claim updates every slot as the ownership rule requires, however little it differs from the previous claim", () => {
  const random = new Random(11);
  const node = new OneNode(THREE_MASTERS, { nodeTimeoutMs: 60_000 });
  node.linkAll();
  const state = node.state as ClusterState;
  const claims = new Map([B, C].map((id) => [id, state.nodes.get(id)!.slots.slice()]));
  let updates = 0;
  let disowned = 0;
  for (let round = 0; round < 150; round++) {
    node.nowMs += 10;
    const sender = state.nodes.get(random.below(2) === 0 ? B : C)!;
    const claimed = claims.get(sender.id)!;
    for (let n = random.below(4); n > 0; n--) {
      const from = anySlot(random);
      const to = random.below(20) === 0 ? Math.min(SLOTS, from + random.below(600)) : from + 1;
      const isClaimed = random.below(2) === 0;
      for (let slot = from; slot < to; slot++) (isClaimed ? addSlot : removeSlot)(claimed, slot);
    }
    if (random.below(10) === 0) state.slots.assign(anySlot(random), state.myself);
    const configEpoch = Math.max(1, sender.configEpoch + random.below(4) - 2);
    if (configEpoch === state.myself.configEpoch) continue; // epoch collisions are out of scope here

    const epochOf = (one: ClusterNode): number =>
      one === sender ? Math.max(one.configEpoch, configEpoch) : one.configEpoch;
    const owners: (ClusterNode | undefined)[] = [];
    const isGone: boolean[] = [];
    for (let slot = 0; slot < SLOTS; slot++) {
      owners[slot] = state.slots.owner(slot);
      isGone[slot] = state.slots.isDisowned(slot);
      if (!hasSlot(claimed, slot)) continue;
      const owner = owners[slot];
      const isStronger = owner === undefined || epochOf(owner) < configEpoch || isGone[slot];
      if (owner !== sender && !isStronger) continue;
      owners[slot] = sender;
      isGone[slot] = false;
    }
    const counts = new Map([...state.nodes.values()].map((one) => [one, 0]));
    for (const owner of owners) if (owner !== undefined) counts.set(owner, counts.get(owner)! + 1);
    const isPresent = configEpoch >= epochOf(sender);
    let winner: ClusterNode | undefined;
    for (let slot = 0; slot < SLOTS; slot++) {
      const owner = owners[slot];
      const isClaimed = hasSlot(claimed, slot);
      if (isPresent && owner === sender && !isClaimed) isGone[slot] = true;
      if (!isClaimed || owner === undefined || owner === sender || isGone[slot]) continue;
      if (epochOf(owner) > configEpoch) winner ??= owner;
    }

    const message = pong(sender, configEpoch, state.currentEpoch + 1, withinPacket(claimed, random.below(5)));
    node.effects.push(...node.machine.step({ type: "received", link: sender.link!, message }, node.nowMs));
    const reported = node.take("send").filter(({ message: { body } }) => body.type === "update");
    expect(reported.map(({ message: { body } }) => body.type === "update" && body.node)).toEqual(
      winner === undefined ? [] : [winner.id],
    );
    updates += reported.length;
    disowned += isGone.filter(Boolean).length;
    for (let slot = 0; slot < SLOTS; slot++) {
      const owner = state.slots.owner(slot);
      const isAsExpected =
        owner === owners[slot] &&
        state.slots.isDisowned(slot) === isGone[slot] &&
        (owner === undefined || hasSlot(owner.slots, slot));
      if (!isAsExpected) expect.unreachable(`slot ${slot} in round ${round}`);
    }
    for (const [one, count] of counts) {
      expect(one.slotCount).toBe(count);
      expect(countSlots(one.slots)).toBe(count);
    }
  }
  expect(updates).toBeGreaterThan(20);
  expect(disowned).toBeGreaterThan(20);
});
