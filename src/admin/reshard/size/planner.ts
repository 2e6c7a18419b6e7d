// Plans the migrations that balance slot counts, keys or memory.
//
// 1. Masters above their goal give ranges to masters below it, preferably to the owner of an adjacent range.
// 2. Exchanges correct what heavy slots have left uneven. A plan starts only if an exchange would help, and ends
//    only when none does, so a second run has nothing to do.
// 3. Empty slots stay, unless they lie inside a moving range, their master is leaving, or a master has no slots.
import { SLOT_COUNT } from "../../../../assembly/abi.ts";
import { rangesOf, type SlotRange, slotsIn } from "../../../base/slot-bitmap.ts";
import {
  applyMoves,
  loadOf,
  type Master,
  maxBy,
  type MemoryLimits,
  MoveList,
  type SlotMove,
} from "../slot-plan.ts";
import { findExchanges, refine } from "./exchanges.ts";
import { type Account, isLeaving, Ledger, slackOf } from "./ledger.ts";

/** The loads that balance slot counts. */
export const ONE_PER_SLOT = new Float64Array(SLOT_COUNT).fill(1);
/** A longer run of empty slots stays in place even inside a moving range. */
const MAX_BRIDGED_SLOTS = 512;
/** A slot with more than this fraction of a leaving master's bytes may not fit once other slots have moved. */
const LARGE_FRACTION = 0.05;

/**
 * @param loads the load of each slot, as integers. If all are 0, the plan balances slot counts.
 * @param limits a master with weight 0 keeps the slots for which no other master has memory
 * @returns at most one move for each pair of masters
 */
export function planMoves(
  masters: readonly Master[],
  loads: Float64Array,
  limits?: MemoryLimits,
): SlotMove[] {
  const ledger = new Ledger(masters, loads.some((load) => load > 0) ? loads : ONE_PER_SLOT, limits);
  const leaving = ledger.accounts.filter((account) => isLeaving(account) && account.load > 0);
  const takers = ledger.staying.filter(({ master }) => master.role !== "give");
  if (leaving.length > 0 || !findExchanges(ledger).next().done) {
    roundGoals(ledger.staying);
    for (const giver of leaving) packLargeSlots(ledger, giver, takers);
    for (const giver of ledger.accounts.toSorted((a, b) => urgencyOf(b) - urgencyOf(a)))
      giveRanges(ledger, giver, takers);
    for (const giver of leaving) giveRest(ledger, giver, takers);
    refine(ledger);
  }
  const moves = movesOf(ledger);
  if (ledger.loads.includes(0)) {
    for (const { source, target, slots } of planEmptySlots(masters, moves.toArray(), loads))
      for (const slot of slots) moves.add(slot, source, target);
  }
  return moves.toArray();
}

const excessOf = ({ load, goal }: Account): number => load - goal;

/** Leaving masters have the first claim on the takers' memory. */
const urgencyOf = (account: Account): number => (isLeaving(account) ? Number.MAX_VALUE : excessOf(account));

/** Rounds the goals and keeps their sum, so that slots of equal load can meet them exactly. */
function roundGoals(accounts: readonly Account[]): void {
  let remainder = Math.round(accounts.reduce((sum, { goal }) => sum + (goal % 1), 0));
  for (const account of accounts.toSorted((a, b) => (b.goal % 1) - (a.goal % 1) || b.load - a.load))
    account.goal = Math.floor(account.goal) + Number(remainder-- > 0);
}

/** Best-fit decreasing bin packing. */
function packLargeSlots(ledger: Ledger, giver: Account, takers: readonly Account[]): void {
  if (ledger.limits === undefined) return;
  const { bytes } = ledger.limits;
  const minBytes = loadOf(giver.master.slots, bytes) * LARGE_FRACTION;
  const large = [...giver.slots].filter((slot) => bytes[slot]! > minBytes);
  for (const slot of large.toSorted((a, b) => bytes[b]! - bytes[a]!)) {
    const [taker] = takers
      .filter(({ freeBytes }) => freeBytes >= bytes[slot]!)
      .toSorted((a, b) => a.freeBytes - b.freeBytes);
    if (taker !== undefined) ledger.move([slot], giver, taker);
  }
}

/** Starts with the giver's shortest ranges, and goes through each range from its highest slot down. */
function giveRanges(ledger: Ledger, giver: Account, takers: readonly Account[]): void {
  if (giver.master.role === "take") return;
  const keptLoad = isLeaving(giver) ? 0 : Math.max(1, giver.goal);
  for (const range of giver.master.slots.toSorted((a, b) => a.end - a.start - (b.end - b.start))) {
    for (const taker of byPreference(ledger, takers, range)) {
      const amount = Math.min(giver.load - keptLoad, -excessOf(taker));
      if (amount <= 0) continue;
      const slots = slotsIn([range]).filter((slot) => giver.slots.has(slot));
      ledger.move(ledger.choose(slots.toReversed(), taker, amount, slackOf(giver, taker)), giver, taker);
    }
  }
}

/** Returns first the owners of the adjacent slots, then the takers that are furthest below their goals. */
function byPreference({ origins }: Ledger, takers: readonly Account[], { start, end }: SlotRange): Account[] {
  const rank = (taker: Account): number => [origins[end + 1], origins[start - 1], taker].indexOf(taker);
  return takers.toSorted((a, b) => rank(a) - rank(b) || excessOf(a) - excessOf(b));
}

/** Empties a leaving master regardless of the goals. One taker is filled at a time, which keeps ranges whole. */
function giveRest(ledger: Ledger, giver: Account, takers: readonly Account[]): void {
  let taker: Account | undefined;
  for (const slot of giver.slots) {
    const hasMemory = (each: Account): boolean => ledger.costOf(slot, each) <= each.freeBytes;
    if (taker === undefined || !hasMemory(taker))
      taker = maxBy(takers.filter(hasMemory), (each) => -excessOf(each));
    if (taker !== undefined) ledger.move([slot], giver, taker);
  }
}

/** Returns the slots that have changed owner, and the empty slots that join them into ranges. */
function movesOf({ accounts, origins, loads }: Ledger): MoveList {
  const owners = new Map(accounts.flatMap((account) => [...account.slots].map((slot) => [slot, account])));
  const moves = new MoveList();
  for (const range of accounts.flatMap(({ master }) => master.slots)) {
    const origin = origins[range.start]!;
    const used = slotsIn([range]).filter((slot) => loads[slot]! > 0);
    for (const [i, slot] of used.entries()) {
      const owner = owners.get(slot)!;
      if (owner === origin) continue;
      const [previous, next] = [used[i - 1] ?? range.start - 1, used[i + 1] ?? range.end + 1];
      const isBridged = (other: number): boolean =>
        Math.abs(other - slot) <= MAX_BRIDGED_SLOTS &&
        (other < range.start || other > range.end || owners.get(other) !== origin);
      const start = i === 0 && isBridged(previous) ? range.start : slot;
      const end = isBridged(next) ? next - 1 : slot;
      for (let each = start; each <= end; each++) moves.add(each, origin.master.id, owner.master.id);
    }
  }
  return moves;
}

/** Divides by count the empty slots of leaving masters, and provides for masters that would have no slots. */
function planEmptySlots(
  masters: readonly Master[],
  moves: readonly SlotMove[],
  loads: Float64Array,
): SlotMove[] {
  const moved = new Set(moves.flatMap(({ slots }) => slots));
  const after = applyMoves(masters, moves);
  const hasNoSlots = ({ slots, weight, role }: Master): boolean =>
    slots.length === 0 && weight > 0 && role !== "give";
  const isAnyWithoutSlots = after.some(hasNoSlots);
  const participants = after.map((master): Master => {
    const { id, weight, role } = master;
    const isGiver =
      weight === 0 || role === "give" || (role === "both" && isAnyWithoutSlots && !hasNoSlots(master));
    if (!isGiver) return { id, weight, slots: master.slots, role: "take" };
    const offered = weight === 0 || isAnyWithoutSlots ? slotsIn(master.slots) : [];
    return {
      id,
      weight,
      slots: rangesOf(offered.filter((slot) => loads[slot] === 0 && !moved.has(slot))),
      role: "give",
    };
  });
  return planMoves(participants, ONE_PER_SLOT);
}
