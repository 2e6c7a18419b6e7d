// Tests what a master does with its slots and keys after its promoted replica, or another master, has claimed
// its slots.
import { expect, test } from "bun:test";
import { addSlot, emptyBitmap } from "../../../src/base/slot-bitmap.ts";
import { FLAG_MASTER } from "../../../src/cluster/bus/message.ts";
import { isMaster } from "../../../src/cluster/node.ts";
import { A, B, D, THREE_MASTERS } from "./one-node.ts";
import { ScriptedNode, pong } from "./scripted-node.ts";

const SLOT = 5;

/**
 * Returns master A, which has keys in SLOT, after another node has claimed slots 0 to `last`. The claimant is
 * A's replica D if `isReplica` is true, and master B otherwise.
 */
function replaced(isReplica: boolean, last: number): ScriptedNode {
  const node = new ScriptedNode(THREE_MASTERS.replace(`slave ${B}`, `slave ${A}`));
  node.runWithPongs(3000, []);
  expect(node.state.isCurrent).toBe(true);
  node.keys.set(SLOT, 3);
  const claimant = isReplica ? D : B;
  const slots = isReplica ? emptyBitmap() : node.header(B).slots;
  for (let slot = 0; slot <= last; slot++) addSlot(slots, slot);
  node.receive(claimant, pong([]), {
    slots,
    configEpoch: 9,
    currentEpoch: 9,
    master: null,
    flags: FLAG_MASTER,
  });
  return node;
}

test("a master whose promoted replica claims all slots but one stays a master and deletes its stale keys in the claimed slots", () => {
  const node = replaced(true, 5459);
  expect(isMaster(node.state.myself)).toBe(true);
  expect(node.state.slots.owner(SLOT)?.id).toBe(D);
  expect(node.state.slots.importing.size).toBe(0);
  node.runWithPongs(3000, []);
  expect(node.take("deleteSlotKeys")).toMatchObject([{ slots: [SLOT] }]);
});

test("a master whose slots another master takes keeps the keys, because they may be the only copies", () => {
  const node = replaced(false, 5459);
  expect(isMaster(node.state.myself)).toBe(true);
  expect(node.state.slots.owner(SLOT)?.id).toBe(B);
  expect(node.state.slots.importing.get(SLOT)).toBe(B);
  node.runWithPongs(3000, []);
  expect(node.take("deleteSlotKeys")).toEqual([]);
});

test("a master whose promoted replica takes all slots becomes its replica", () => {
  const node = replaced(true, 5460);
  expect(isMaster(node.state.myself)).toBe(false);
  expect(node.state.myself.masterId).toBe(D);
});

test("a master also deletes stale keys in slots that its promoted replica has since migrated away", () => {
  const node = replaced(true, 5458);
  node.keys.set(5460, 3);
  const { slots } = node.header(B);
  addSlot(slots, 5460);
  node.receive(B, pong([]), { slots, configEpoch: 10, currentEpoch: 10 });
  expect(isMaster(node.state.myself)).toBe(true);
  expect(node.state.slots.importing.size).toBe(0);
  node.runWithPongs(3000, []);
  expect(node.take("deleteSlotKeys").flatMap((effect) => effect.slots)).toContain(5460);
});
