// A model of `redis-cli --cluster fix` (`fix` below) for the simulator. It closes open (migrating or
// importing) slots one by one, then assigns the slots that have no owner. Optionally it then repairs slots
// that several masters own or have keys in. Only the slots that a test watches (`world.invariants.watched`)
// contain keys.
import { hasFailed, hasNoAddress, isMaster } from "../../src/cluster/node.ts";
import type { NodeId } from "../../src/cluster/bus/message.ts";
import { hasSlot } from "../../src/cluster/bus/slot-bitmap.ts";
import { attempt, change, knownMasters, query, moveSlot, setSlot, StepFailed } from "./operator.ts";
import { call, type Script } from "./script.ts";
import type { SimNode } from "./sim-node.ts";
import type { World } from "./world.ts";

const SLOT_COUNT = 16_384;

export interface FixOptions {
  /** True to repair even if masters are unreachable, like `--cluster-fix-with-unreachable-masters`. */
  readonly force?: boolean;
  /** True to repair slots with several owners too, like `--cluster-search-multiple-owners`. */
  readonly searchOwners?: boolean;
}

/**
 * A master's slot state as read when `fix` started. Like redis-cli, `fix` relies on this snapshot and
 * re-reads only key counts.
 */
interface MasterView {
  readonly node: SimNode;
  readonly slots: Uint8Array;
  readonly migrating: ReadonlyMap<number, NodeId>;
  readonly importing: ReadonlyMap<number, NodeId>;
  /** Slots that `fix` has since assigned to this master (true) or removed from it (false). */
  readonly changed: Map<number, boolean>;
}

/**
 * Repairs the cluster that the node `entry` belongs to. Throws StepFailed if a command fails or a slot cannot
 * be repaired.
 */
export function* fix(world: World, entry: SimNode, options: FixOptions = {}): Script {
  const views: MasterView[] = [];
  for (const node of knownMasters(world, entry)) {
    const { slots, myself } = node.machine.state;
    const copy = () => ({
      node,
      slots: myself.slots.slice(),
      migrating: new Map(slots.migrating),
      importing: new Map(slots.importing),
      changed: new Map<number, boolean>(),
    });
    views.push(yield* query(world, node, copy));
  }
  const open = new Set(
    views.flatMap(({ migrating, importing }) => [...migrating.keys(), ...importing.keys()]),
  );
  const mayRepair = options.force === true || unreachableMasters(world, entry) === 0;
  if (!mayRepair && open.size > 0) throw new StepFailed("masters are unreachable");
  const error = yield* attempt(fixOpenSlots(world, views, open));
  // Cover unassigned slots even after an error: missing coverage may be the reason why MIGRATE failed.
  yield* coverAll(world, views, mayRepair);
  if (error !== undefined) throw new StepFailed(error);
  if (options.searchOwners === true) yield* fixManyOwners(world, views);
}

function* fixOpenSlots(world: World, views: readonly MasterView[], slots: Iterable<number>): Script {
  for (const slot of slots) yield* fixOpenSlot(world, views, slot);
}

function* coverAll(world: World, views: readonly MasterView[], mayRepair: boolean): Script {
  const others: number[] = [];
  for (let slot = 0; slot < SLOT_COUNT; slot++) {
    if (views.some((one) => owns(one, slot))) continue;
    if (!mayRepair) throw new StepFailed("masters are unreachable");
    if (world.invariants.watched.has(slot)) yield* cover(world, views, slot);
    else others.push(slot);
  }
  // Slots that the test does not watch have no keys, so assign them all at once. Assigning them one by one,
  // as redis-cli does, would take many virtual minutes.
  if (others.length === 0) return;
  const { node } = views[Math.floor(world.random() * views.length)]!;
  const ranges = others.map((slot) => ({ start: slot, end: slot }));
  yield* call(world, node, () => {
    const assigned = ranges.filter(({ start }) => node.machine.state.slots.owner(start) !== undefined);
    world.ask(node.name, { type: "delSlots", ranges: assigned });
    world.ask(node.name, { type: "addSlots", ranges });
    world.ask(node.name, { type: "bumpEpoch" });
  });
}

/** Returns the number of masters that `entry` knows and that cannot be reached. */
export function unreachableMasters(world: World, entry: SimNode): number {
  const { nodes, myself } = entry.machine.state;
  return [...nodes.values()].filter((node) => {
    const answers = world.nodes.some((other) => other.isResponsive && other.id === node.id);
    const isReached = node === myself || (node.linkUp && !hasFailed(node) && !hasNoAddress(node));
    return isMaster(node) && !(answers && isReached);
  }).length;
}

function owns(one: MasterView, slot: number): boolean {
  return one.changed.get(slot) ?? hasSlot(one.slots, slot);
}

function* count(world: World, { node }: MasterView, slot: number): Script<number> {
  return yield* query(world, node, () => node.keys.countIn(slot));
}

/**
 * Returns the master with the most keys in the slot. In a tie, returns the master that comes first in
 * `among`.
 */
function* withMostKeys(world: World, among: readonly MasterView[], slot: number): Script<MasterView> {
  let best: { one: MasterView; keys: number } | undefined;
  for (const one of among) {
    const keys = yield* count(world, one, slot);
    if (best === undefined || keys > best.keys) best = { one, keys };
  }
  if (best === undefined) throw new StepFailed(`no master can own slot ${slot}`);
  return best.one;
}

/**
 * Runs DELSLOTS, ADDSLOTS, optionally SETSLOT STABLE, and BUMPEPOCH as one transaction. A DELSLOTS error is
 * ignored.
 */
function* setOwner(world: World, one: MasterView, slot: number, clear: boolean): Script {
  const { name } = one.node;
  const ranges = [{ start: slot, end: slot }];
  const added = yield* call(world, one.node, () => {
    world.ask(name, { type: "delSlots", ranges });
    const answer = world.ask(name, { type: "addSlots", ranges });
    if (clear) world.ask(name, { type: "setSlot", slot, to: "stable" });
    world.ask(name, { type: "bumpEpoch" });
    return answer;
  });
  if (added === undefined || "error" in added) throw new StepFailed(`ADDSLOTS ${slot} failed on ${name}`);
  one.changed.set(slot, true);
}

/** Runs DELSLOTS. An error is ignored if the slot is unassigned afterwards. */
function* dropSlot(world: World, one: MasterView, slot: number): Script {
  const ranges = [{ start: slot, end: slot }];
  const answer = yield* call(world, one.node, () => world.ask(one.node.name, { type: "delSlots", ranges }));
  if (answer === undefined) throw new StepFailed(`no answer from ${one.node.name}`);
  if ("error" in answer && one.node.machine.state.slots.owner(slot) !== undefined)
    throw new StepFailed(`${one.node.name}: ${answer.error}`);
}

function* fixOpenSlot(world: World, views: readonly MasterView[], slot: number): Script {
  const claimants: MasterView[] = [];
  for (const one of views) if (owns(one, slot) || (yield* count(world, one, slot)) > 0) claimants.push(one);
  let owner = claimants.length === 1 ? claimants[0] : undefined;
  let migrating: MasterView[] = [];
  let importing: MasterView[] = [];
  for (const one of views) {
    if (one.migrating.has(slot)) migrating.push(one);
    else if (one.importing.has(slot)) importing.push(one);
    else if (one !== owner && (yield* count(world, one, slot)) > 0) importing.push(one);
  }
  if (owner === undefined) {
    const chosen = yield* withMostKeys(world, views, slot);
    owner = chosen;
    yield* change(world, chosen.node, { type: "setSlot", slot, to: "stable" });
    yield* setOwner(world, chosen, slot, false);
    migrating = migrating.filter((one) => one !== chosen);
    importing = importing.filter((one) => one !== chosen);
  }
  if (claimants.length > 1) {
    for (const one of claimants) {
      if (one === owner) continue;
      yield* dropSlot(world, one, slot);
      one.changed.set(slot, false);
      yield* change(world, one.node, setSlot(slot, "node", owner.node));
      yield* change(world, one.node, setSlot(slot, "importing", owner.node));
      importing = [...importing.filter((other) => other !== one), one];
      migrating = migrating.filter((other) => other !== one);
    }
  }
  const [from] = migrating;
  const [to] = importing;
  if (migrating.length === 1 && importing.length === 1) return yield* move(world, views, from!, to!, slot);
  if (migrating.length === 0 && importing.length > 0)
    return yield* collect(world, views, importing, owner, slot);
  if (migrating.length === 1 && importing.length > 1)
    return yield* moveToOneOf(world, views, from!, importing, slot);
  if (migrating.length === 1 && (from === owner || (yield* count(world, from!, slot)) === 0))
    return yield* change(world, from!.node, { type: "setSlot", slot, to: "stable" });
  throw new StepFailed(`slot ${slot} is open in a state that fix cannot repair`);
}

/** Case 1: one master is migrating and one is importing. Completes the migration. */
function* move(
  world: World,
  views: readonly MasterView[],
  from: MasterView,
  to: MasterView,
  slot: number,
): Script {
  yield* moveSlot(world, from.node, to.node, slot, nodesOf(views), { fixing: true });
  from.changed.set(slot, false);
  to.changed.set(slot, true);
}

/**
 * Case 2: some masters are importing the slot and none is migrating it. Moves all keys to the owner and runs
 * SETSLOT NODE on the other masters.
 */
function* collect(
  world: World,
  views: readonly MasterView[],
  importing: readonly MasterView[],
  owner: MasterView,
  slot: number,
): Script {
  for (const one of importing) {
    if (one === owner) continue;
    yield* moveSlot(world, one.node, owner.node, slot, [], { cold: true, fixing: true });
    yield* change(world, one.node, { type: "setSlot", slot, to: "stable" });
  }
  for (const one of views)
    if (one !== owner) yield* change(world, one.node, setSlot(slot, "node", owner.node));
}

/**
 * Case 3: one master is migrating and several are importing. Fails if an importing master has keys in the
 * slot. Completes the migration if its target is one of the importing masters, otherwise closes the slot
 * everywhere.
 */
function* moveToOneOf(
  world: World,
  views: readonly MasterView[],
  from: MasterView,
  importing: readonly MasterView[],
  slot: number,
): Script {
  for (const one of importing)
    if ((yield* count(world, one, slot)) > 0)
      throw new StepFailed(`slot ${slot} is open in a state that fix cannot repair`);
  const to = importing.find(({ node }) => node.id === from.migrating.get(slot));
  if (to !== undefined) yield* moveSlot(world, from.node, to.node, slot, nodesOf(views), { fixing: true });
  else yield* change(world, from.node, { type: "setSlot", slot, to: "stable" });
  for (const one of importing)
    if (one !== to) yield* change(world, one.node, { type: "setSlot", slot, to: "stable" });
}

function nodesOf(views: readonly MasterView[]): SimNode[] {
  return views.map(({ node }) => node);
}

/**
 * Assigns a slot without an owner to the master with the most keys in the slot, or to a random master if the
 * slot is empty. Moves the other masters' keys to the new owner.
 */
function* cover(world: World, views: readonly MasterView[], slot: number): Script {
  const mastersWithKeys: MasterView[] = [];
  for (const one of views) if ((yield* count(world, one, slot)) > 0) mastersWithKeys.push(one);
  if (mastersWithKeys.length < 2) {
    const [newOwner = views[Math.floor(world.random() * views.length)]!] = mastersWithKeys;
    return yield* setOwner(world, newOwner, slot, false);
  }
  const owner = yield* withMostKeys(world, mastersWithKeys, slot);
  yield* setOwner(world, owner, slot, true);
  for (const one of mastersWithKeys) {
    if (one === owner) continue;
    yield* change(world, one.node, setSlot(slot, "node", owner.node));
    yield* change(world, one.node, setSlot(slot, "importing", owner.node));
    yield* moveSlot(world, one.node, owner.node, slot, [], { cold: true, fixing: true });
    yield* change(world, one.node, { type: "setSlot", slot, to: "stable" });
  }
}

/**
 * Repairs slots that several masters own or have keys in. Checks only the slots that the test watches,
 * because no other slot has keys.
 */
function* fixManyOwners(world: World, views: readonly MasterView[]): Script {
  for (const slot of world.invariants.watched) {
    const claimants: MasterView[] = [];
    for (const one of views) if (owns(one, slot) || (yield* count(world, one, slot)) > 0) claimants.push(one);
    if (claimants.length < 2) continue;
    const owner = yield* withMostKeys(world, claimants, slot);
    yield* setOwner(world, owner, slot, false);
    for (const one of views) {
      if (one === owner) continue;
      const keys = yield* count(world, one, slot);
      yield* call(world, one.node, () =>
        world.ask(one.node.name, { type: "delSlots", ranges: [{ start: slot, end: slot }] }),
      );
      yield* change(world, one.node, setSlot(slot, "node", owner.node));
      if (keys > 0) yield* moveSlot(world, one.node, owner.node, slot, [], { cold: true, fixing: true });
    }
  }
}
