// Plans which slots to migrate between masters, so that each master ends up with its share of the total load
// and little data moves. A slot's load is the quantity being balanced: 1 (to balance slot counts), the slot's
// key count, or its size in bytes.
//
// Masters above their share (givers) give slots, and masters below their share (takers) take slots. No master
// does both, so no slot moves twice. Slots move in contiguous ranges, preferably to the owner of an adjacent
// range, which keeps the clients' slot maps small.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { rangesOf, type SlotRange, slotsIn } from "../../cluster/bus/slot-bitmap.ts";
import { countSlots } from "../node-view.ts";

export interface Master {
  readonly id: string;
  readonly slots: readonly SlotRange[];
  /** The master's share of the load is proportional to its weight. With 0, it gives up all its slots. */
  readonly weight: number;
  readonly role: "give" | "take" | "both";
}

export interface SlotMove {
  readonly source: string;
  readonly target: string;
  /** Slot numbers in ascending order. */
  readonly slots: readonly number[];
}

/** The planner's working state for one master. */
interface Participant {
  readonly master: Master;
  /** Load above the master's share. Negative if the master is below its share. */
  excess: number;
}

/**
 * Plans the migrations that balance the masters.
 * @param loads the load of each of the 16384 slots; all must be above 0
 * @param tolerance nothing moves if every master is within this fraction of its share
 * @returns at most one move for each pair of masters
 */
export function planMoves(masters: readonly Master[], loads: Float64Array, tolerance = 0): SlotMove[] {
  const movable = withoutOversizedSlots(masters, loads);
  const leaving = new Set(masters.filter(({ weight }) => weight === 0).map(({ id }) => id));
  const participants = participantsOf(movable, loads);
  const isUnbalanced = ({ master, excess }: Participant): boolean =>
    Math.abs(excess) > (loadOf(master.slots, loads) - excess) * tolerance;
  return participants.some(isUnbalanced) ? new Planner(participants, loads, leaving).plan() : [];
}

/** Returns each master's target load if the load is divided among these masters. */
export function sharesOf(masters: readonly Master[], loads: Float64Array): number[] {
  const load = masters.reduce((sum, { slots }) => sum + loadOf(slots, loads), 0);
  const weight = masters.reduce((sum, each) => sum + each.weight, 0);
  return masters.map((each) => (weight === 0 ? 0 : (load * each.weight) / weight));
}

/**
 * Excludes oversized slots from the plan. A slot whose load exceeds its master's entire share stays in place,
 * because it would overload any master. That master gives up all its other slots, and the remaining masters
 * are balanced without the oversized slot.
 */
function withoutOversizedSlots(masters: readonly Master[], loads: Float64Array): readonly Master[] {
  const shares = sharesOf(masters, loads);
  for (const [i, master] of masters.entries()) {
    if (master.weight === 0 || master.role === "take") continue;
    const oversized = slotsIn(master.slots).find((slot) => loads[slot]! > shares[i]!);
    if (oversized === undefined) continue;
    const slots = rangesOf(slotsIn(master.slots).filter((slot) => slot !== oversized));
    return withoutOversizedSlots(masters.with(i, { ...master, slots, weight: 0 }), loads);
  }
  return masters;
}

/**
 * Returns the masters that take part in the plan, with their excess load. A master's `role` can restrict it
 * to only giving or only taking slots. A give-only master is excluded if it is not above its share. After
 * that, a take-only master is excluded if it is above its share. The shares are recomputed after each round
 * of exclusions.
 */
function participantsOf(masters: readonly Master[], loads: Float64Array): Participant[] {
  const shares = sharesOf(masters, loads);
  const participants = masters.map((master, i) => ({
    master,
    excess: loadOf(master.slots, loads) - shares[i]!,
  }));
  for (const isEligible of [
    ({ master, excess }: Participant): boolean => master.role !== "give" || excess > 0,
    ({ master, excess }: Participant): boolean => master.role !== "take" || excess <= 0,
  ]) {
    const eligible = participants.filter(isEligible).map(({ master }) => master);
    if (eligible.length < participants.length) return participantsOf(eligible, loads);
  }
  return participants;
}

export const loadOf = (ranges: readonly SlotRange[], loads: Float64Array): number =>
  sumOf(slotsIn(ranges), loads);

/** Returns the sum of `values` over the given slots. */
export const sumOf = (slots: readonly number[], values: Float64Array): number =>
  slots.reduce((sum, slot) => sum + values[slot]!, 0);

/** Returns the slots that the master owns after the moves, in ascending order. */
export function slotsAfter({ id, slots }: Master, moves: readonly SlotMove[]): number[] {
  const given = new Set(moves.flatMap((move) => (move.source === id ? move.slots : [])));
  const taken = moves.flatMap((move) => (move.target === id ? move.slots : []));
  return [...slotsIn(slots).filter((slot) => !given.has(slot)), ...taken].toSorted((a, b) => a - b);
}

/** Splits a move into batches of at most `maxKeys` keys. A slot with more keys forms a batch of its own. */
export function splitIntoBatches(
  { source, target, slots }: SlotMove,
  keys: Float64Array,
  maxKeys: number,
): SlotMove[] {
  return groupByKeys(slots, keys, maxKeys).map((batch) => ({ source, target, slots: batch }));
}

export function groupByKeys(slots: readonly number[], keys: Float64Array, maxKeys: number): number[][] {
  const batches: number[][] = [];
  let capacity = 0;
  for (const slot of slots) {
    if (batches.length === 0 || keys[slot]! > capacity) {
      batches.push([]);
      capacity = maxKeys;
    }
    batches.at(-1)!.push(slot);
    capacity -= keys[slot]!;
  }
  return batches;
}

/** Collects slots into one move for each pair of masters. */
export class MoveList {
  readonly #byPair = new Map<string, SlotMove & { readonly slots: number[] }>();

  add(slot: number, source: string, target: string): void {
    const pair = `${source} ${target}`;
    const move = this.#byPair.get(pair);
    if (move === undefined) this.#byPair.set(pair, { source, target, slots: [slot] });
    else move.slots.push(slot);
  }

  /** Returns the moves in the order of their lowest slots. */
  toArray(): SlotMove[] {
    const moves = [...this.#byPair.values()];
    for (const { slots } of moves) slots.sort((a, b) => a - b);
    return moves.toSorted((a, b) => a.slots[0]! - b.slots[0]!);
  }
}

/** The owner index of a slot that no participant owns. */
const NONE = -1;

class Planner {
  /** Each slot's owner after the moves planned so far, as an index into `participants`. */
  readonly #owners = new Int32Array(SLOT_COUNT).fill(NONE);
  readonly #moves = new MoveList();
  readonly #isMoved = new Uint8Array(SLOT_COUNT);
  readonly #givers: readonly Participant[];
  readonly #takers: readonly Participant[];
  /** The average load of a slot. Smaller imbalances are ignored. */
  readonly #average: number;

  /** @param leaving IDs of the masters that must give up all their slots */
  constructor(
    private readonly participants: readonly Participant[],
    private readonly loads: Float64Array,
    private readonly leaving: ReadonlySet<string>,
  ) {
    for (const [i, { master }] of participants.entries())
      for (const { start, end } of master.slots) this.#owners.fill(i, start, end + 1);
    this.#givers = participants.filter(({ excess }) => excess > 0).toSorted((a, b) => b.excess - a.excess);
    this.#takers = participants.filter(({ excess, master }) => excess <= 0 && master.weight > 0);
    const slots = participants.flatMap(({ master }) => master.slots);
    this.#average = loadOf(slots, loads) / Math.max(1, countSlots(slots));
  }

  plan(): SlotMove[] {
    if (this.#takers.length === 0) return [];
    for (const giver of this.#givers) this.#giveRanges(giver);
    this.#level();
    for (const giver of this.#givers) if (this.leaving.has(giver.master.id)) this.#empty(giver);
    return this.#moves.toArray();
  }

  /**
   * Moves slots away from a giver, as long as the giver does not drop below its share and the taker does not
   * exceed its share. Starts with the giver's shortest ranges, and goes through each range from its highest
   * slot down.
   */
  #giveRanges(giver: Participant): void {
    const runs = giver.master.slots.toSorted((a, b) => a.end - a.start - (b.end - b.start));
    for (const { start, end } of runs) {
      const takers = this.#takersFor(start, end);
      for (let slot = end; slot >= start && giver.excess >= this.#average; slot--) {
        const load = this.loads[slot]!;
        if (load > giver.excess) continue;
        const taker = takers.find(({ excess }) => load <= -excess);
        if (taker !== undefined) this.#move(slot, giver, taker);
      }
    }
  }

  /**
   * Returns the takers for a range in order of preference: first the owners of the adjacent slots, then the
   * takers that are furthest below their share.
   */
  #takersFor(start: number, end: number): readonly Participant[] {
    const neighbours = [this.#owners[start - 1], this.#owners[end + 1]].map(
      (owner) => this.participants[owner ?? NONE],
    );
    const rank = (participant: Participant): number =>
      neighbours.includes(participant) ? neighbours.indexOf(participant) : neighbours.length;
    return this.#takers
      .filter(({ excess }) => -excess >= this.#average / 2)
      .toSorted((a, b) => rank(a) - rank(b) || a.excess - b.excess);
  }

  /**
   * Reduces the remaining imbalance by moving single slots, as long as a move narrows the difference between
   * a giver and a taker.
   */
  #level(): void {
    const givers = new Set(this.#givers);
    for (;;) {
      const giver = maxBy(givers, ({ excess }) => excess);
      const taker = this.#neediest;
      if (giver === undefined || giver.excess <= 0 || taker.excess >= 0) return;
      const gap = giver.excess - taker.excess;
      if (gap <= this.#average) return;
      // Pick the slot whose load is closest to half of `gap`, because that move evens out the two masters
      // best. On a tie, pick the last slot, which may be adjacent to slots that have already moved.
      const slot = maxBy(
        this.#slotsOf(giver)
          .filter((each) => this.loads[each]! < gap)
          .toReversed(),
        (each) => -Math.floor(Math.abs(this.loads[each]! - gap / 2) / this.#average),
      );
      if (slot === undefined) givers.delete(giver);
      else this.#move(slot, giver, taker);
    }
  }

  /** Moves all remaining slots of a giver, heaviest first. */
  #empty(giver: Participant): void {
    const slots = this.#slotsOf(giver).toSorted((a, b) => this.loads[b]! - this.loads[a]!);
    for (const slot of slots) this.#move(slot, giver, this.#neediest);
  }

  get #neediest(): Participant {
    return maxBy(this.#takers, ({ excess }) => -excess)!; // `plan` returns early if there are no takers
  }

  /** Returns the master's slots that have not been moved yet. */
  #slotsOf({ master }: Participant): number[] {
    return slotsIn(master.slots).filter((slot) => this.#isMoved[slot] === 0);
  }

  #move(slot: number, giver: Participant, taker: Participant): void {
    giver.excess -= this.loads[slot]!;
    taker.excess += this.loads[slot]!;
    this.#owners[slot] = this.participants.indexOf(taker);
    this.#isMoved[slot] = 1;
    this.#moves.add(slot, giver.master.id, taker.master.id);
  }
}

/** Returns the first item with the highest `valueOf`, or undefined if there are no items. */
export function maxBy<T>(items: Iterable<T>, valueOf: (item: T) => number): T | undefined {
  let found: T | undefined;
  let value = -Infinity;
  for (const item of items) {
    const each = valueOf(item);
    if (each <= value) continue;
    [found, value] = [item, each];
  }
  return found;
}
