// Properties of the plans by slots, keys, memory and load, for random clusters and operations.
import { describe, expect, test } from "bun:test";
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { LOAD_TOLERANCE } from "../../../src/admin/reshard/load/sample.ts";
import { fitMoves } from "../../../src/admin/reshard/memory/fitting.ts";
import { type Measure, MEASURES } from "../../../src/admin/reshard/operation.ts";
import { TOLERANCE } from "../../../src/admin/reshard/size/ledger.ts";
import { ONE_PER_SLOT, planMoves } from "../../../src/admin/reshard/size/planner.ts";
import {
  applyMoves,
  countRanges,
  loadOf,
  type Master,
  type MemoryLimits,
  receivedBy,
  sharesOf,
  type SlotMove,
  sumOf,
} from "../../../src/admin/reshard/slot-plan.ts";
import { sum } from "../../../src/base/numbers.ts";
import { rangesOf, slotsIn } from "../../../src/base/slot-bitmap.ts";
import {
  bySlot,
  exactSample,
  mastersWith,
  planFor,
  worstDeviation,
} from "../../support/clusters/slot-loads.ts";
import { pickSeeds, type Random, seeded } from "../../support/random.ts";
import { repetitions, untilSoakEnds } from "../../support/repetitions.ts";

const OPERATIONS = ["rebalance", "add-node", "drain"] as const;
type Operation = (typeof OPERATIONS)[number];

interface Case {
  readonly masters: readonly Master[];
  readonly loads: Float64Array;
  readonly bytes: Float64Array;
  plan(masters: readonly Master[], limits?: MemoryLimits): readonly SlotMove[];
}

function property(name: string, check: (random: Random) => void): void {
  test(name, async () => {
    for (const seed of untilSoakEnds(pickSeeds(repetitions(1, 100)))) await seeded(check, seed);
  });
}

/** The first master is the one that is added or drained. */
function drawMasters(random: Random, operation: Operation): Master[] {
  const owned = Array.from({ length: random.between(2, 6) }, (): number[] => []);
  const first = operation === "add-node" ? 1 : 0;
  let owner = first;
  for (let slot = 0; slot < SLOT_COUNT; slot++) {
    owned[owner]!.push(slot);
    if (random.chance(0.001)) owner = random.between(first, owned.length - 1);
  }
  const roles = {
    rebalance: ["both", "both"],
    "add-node": ["take", "give"],
    drain: ["give", "take"],
  } as const;
  return owned.map((slots, i) => ({
    id: `m${i}`,
    slots: rangesOf(slots),
    weight: i === 0 && operation === "drain" ? 0 : random.pick([1, 1, 2]),
    role: roles[operation][i === 0 ? 0 : 1],
  }));
}

/** With "fine" slots, each is far below the tolerance. With "coarse" ones, a balance may not exist. */
function drawCase(random: Random, by: Measure, operation: Operation, grain: "fine" | "coarse"): Case {
  const usedFraction = random.pick(grain === "fine" ? [0.5, 1] : [0.0005, 0.003, 0.03]);
  const [spread, skewEnd] = [grain === "fine" ? 0.5 : random.pick([0, 1, 3]), random.below(SLOT_COUNT)];
  const factor = (): number => Math.round(10 ** (spread * random.unit()));
  const keys = bySlot((slot) =>
    slot === 0 || random.chance(usedFraction) ? factor() * (slot < skewEnd ? 2 : 1) : 0,
  );
  const bytes = keys.map((count) => count * 100 * factor());
  const requests = keys.map((count) => count * 1000 * factor());
  const loads = { slots: ONE_PER_SLOT, keys, memory: bytes, load: requests }[by];
  return {
    masters: drawMasters(random, operation),
    loads,
    bytes,
    plan: (masters, limits) =>
      by === "load"
        ? planFor(masters, exactSample(loads), { bytes, ...limits }).moves
        : planMoves(masters, loads, limits),
  };
}

/** Returns the masters that share the load. A role excludes a master that is on the wrong side of its share. */
function sharing(masters: readonly Master[], loads: Float64Array): readonly Master[] {
  const shares = sharesOf(masters, loads);
  const able = masters.filter(({ role, slots }, i) => {
    const excess = loadOf(slots, loads) - shares[i]!;
    return role === "both" || (role === "give" ? excess >= 0 : excess <= 0);
  });
  return able.length === masters.length ? masters : sharing(able, loads);
}

/** Returns the masters after the moves, and checks what holds for every plan. */
function applyChecked(masters: readonly Master[], moves: readonly SlotMove[], by: Measure): Master[] {
  const after = applyMoves(masters, moves);
  const slots = after.flatMap((master) => slotsIn(master.slots));
  expect([slots.length, new Set(slots).size]).toEqual([SLOT_COUNT, SLOT_COUNT]);
  for (const [i, { id, role, weight, slots: before }] of masters.entries()) {
    if (role !== "both")
      expect(moves.map((move) => move[role === "give" ? "target" : "source"])).not.toContain(id);
    if (before.length > 0) expect(after[i]!.slots.length > 0).toBe(weight > 0);
  }
  expect(countRanges(after) - countRanges(masters)).toBeLessThanOrEqual(
    (by === "load" ? 50 : 30) * masters.length,
  );
  return after;
}

describe.each([...MEASURES])("a plan by %s", (by) => {
  const tolerance = by === "load" ? LOAD_TOLERANCE : TOLERANCE;

  for (const operation of OPERATIONS)
    property(
      `for ${operation} reaches the tolerance, moves little, keeps ranges few, and is final`,
      (random) => {
        const { masters, loads, plan } = drawCase(random, by, operation, "fine");
        const moves = plan(masters);
        const after = applyChecked(masters, moves, by);
        const able = sharing(masters, loads);
        const balanced = applyMoves(able, moves).filter(({ weight }) => weight > 0);
        // By load, a new master takes only its share, even if that leaves other masters above theirs.
        const deviation =
          by === "load" && operation === "add-node" && able.length < masters.length
            ? Math.abs(loadOf(after[0]!.slots, loads) / sharesOf(masters, loads)[0]! - 1)
            : worstDeviation(balanced, loads);
        expect(deviation).toBeLessThanOrEqual(tolerance);
        const shares = sharesOf(able, loads);
        const excess = able.reduce(
          (over, { slots }, i) => over + Math.max(0, loadOf(slots, loads) - shares[i]!),
          0,
        );
        expect(
          sumOf(
            moves.flatMap(({ slots }) => slots),
            loads,
          ),
        ).toBeLessThanOrEqual(excess + (sum(loads) * tolerance) / 2);
        if (by !== "load")
          expect(countRanges(after)).toBeLessThanOrEqual(countRanges(masters) + 4 * masters.length);
        expect(plan(after)).toEqual([]);
      },
    );

  property("for a few heavy slots keeps ranges few and is final", (random) => {
    const { masters, plan } = drawCase(random, by, random.pick([...OPERATIONS]), "coarse");
    expect(plan(applyChecked(masters, plan(masters), by))).toEqual([]);
  });

  property("drains into uneven memory that barely suffices", (random) => {
    const { masters, bytes, plan } = drawCase(random, by, "drain", random.pick(["fine", "coarse"] as const));
    const slots = slotsIn(masters[0]!.slots);
    const largest = Math.max(...slots.map((slot) => bytes[slot]!));
    const parts = Float64Array.from(masters.slice(1), () => 100 ** random.unit());
    // Less than one slot is wasted on each target, so a packing exists.
    const freeBytes = new Map(
      Array.from(parts, (part, i) => [`m${i + 1}`, (sumOf(slots, bytes) * part) / sum(parts) + largest]),
    );
    const moves = fitMoves(masters, bytes, { freeBytes: () => freeBytes }, (limits) => plan(masters, limits));
    applyChecked(masters, moves, by);
    for (const [id, free] of freeBytes) expect(receivedBy(id, moves, bytes)).toBeLessThanOrEqual(free);
  });
});

property("heavy slots among light ones end up balanced, wherever they start", (random) => {
  const masters = mastersWith(...Array.from({ length: random.between(2, 6) }, () => 1));
  const loads = ONE_PER_SLOT.slice();
  // One heavy slot for each master leaves room for light slots on all of them.
  for (const i of masters.keys()) loads[i] = random.between(5000, 7000);
  expect(worstDeviation(applyMoves(masters, planMoves(masters, loads)), loads)).toBeLessThanOrEqual(
    TOLERANCE,
  );
});
