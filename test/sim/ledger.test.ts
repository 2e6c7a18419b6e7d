// Tests of the simulator's data checker (ledger.ts). The checker must allow a documented kind of data loss
// only when the documented cause has occurred. One such cause is a forced claim: an operator gives a slot to
// another master without migrating its keys.
import { expect, test } from "bun:test";
import { isMaster } from "../../src/cluster/node.ts";
import { World } from "./world.ts";

const SLOT = 0;
const KEY = "key";
const ranges = [{ start: SLOT, end: SLOT }];

function write(world: World, name: string, version: number | undefined): void {
  world.ledger.onWrite(world.node(name), SLOT, KEY, version, false);
  world.replication.write(world.node(name), { slot: SLOT, key: KEY, version });
  world.run(100);
}

/** Returns a cluster in which m0 owns the slot and has version 1 of the key. */
function withKey(): World {
  const world = new World({ seed: 1, masters: 3, replicas: 3 });
  world.run(1000);
  write(world, "m0", 1);
  return world;
}

function forceClaim(world: World, name: string): void {
  world.ask(name, { type: "delSlots", ranges });
  world.ask(name, { type: "addSlots", ranges });
  world.ask(name, { type: "bumpEpoch" });
}

const allowed = (world: World): (number | undefined)[] => [...world.ledger.allowedVersions(SLOT, KEY)];

test("a master that was down during a forced claim may lose its keys", () => {
  const world = withKey();
  world.crash("r0");
  world.crash("m0");
  forceClaim(world, "m1");
  world.restart("m0");
  world.run(5000);
  expect(world.node("m0").keys.has(SLOT, KEY)).toBe(false);
  expect(world.ledger.findViolation()).toBeUndefined();
});

test("a master that was up to date during a forced claim must not delete its keys", () => {
  const world = withKey();
  forceClaim(world, "m1");
  world.run(5000);
  world.ledger.onDeleteSlotKeys(world.node("m0"), SLOT);
  expect(allowed(world)).toEqual([1]);
});

test("without a forced claim, a master that was down must not delete its keys", () => {
  const world = withKey();
  world.crash("m0");
  world.restart("m0");
  world.ledger.onDeleteSlotKeys(world.node("m0"), SLOT);
  expect(allowed(world)).toEqual([1]);
});

test("a key that is deleted after a failover must not return from the replaced master", () => {
  const world = withKey();
  world.crash("m0");
  world.runUntil(() => isMaster(world.node("r0").machine.state.myself), 10_000);
  write(world, "r0", undefined);
  expect(allowed(world)).toEqual([undefined]);
});
