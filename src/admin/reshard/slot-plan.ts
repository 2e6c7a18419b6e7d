// The types of a resharding plan, and the arithmetic that the planners share. A slot's load is the quantity
// being balanced: 1 (to balance slot counts), its keys, its bytes or its requests.
import { rangesOf, type SlotRange, slotsIn } from "../../base/slot-bitmap.ts";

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

export interface MemoryLimits {
  /** The size of each slot. */
  readonly bytes: Float64Array;
  /** The bytes that a master can still receive, by ID. A master that is not listed has no limit. */
  readonly freeBytes: ReadonlyMap<string, number>;
}

/** Returns each master's target load if the load is divided among these masters. */
export function sharesOf(masters: readonly Master[], loads: Float64Array): number[] {
  const load = masters.reduce((sum, { slots }) => sum + loadOf(slots, loads), 0);
  const weight = masters.reduce((sum, each) => sum + each.weight, 0);
  return masters.map((each) => (weight === 0 ? 0 : (load * each.weight) / weight));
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

export const applyMoves = (masters: readonly Master[], moves: readonly SlotMove[]): Master[] =>
  masters.map((master) => ({ ...master, slots: rangesOf(slotsAfter(master, moves)) }));

/** Returns the moves that turn one assignment of the slots into another. */
export function movesBetween(before: readonly Master[], after: readonly Master[]): SlotMove[] {
  const origins = new Map(before.flatMap(({ id, slots }) => slotsIn(slots).map((slot) => [slot, id])));
  const moves = new MoveList();
  for (const { id, slots } of after)
    for (const slot of slotsIn(slots)) if (origins.get(slot) !== id) moves.add(slot, origins.get(slot)!, id);
  return moves.toArray();
}

export const countRanges = (masters: readonly Master[]): number =>
  masters.reduce((sum, { slots }) => sum + slots.length, 0);

/** Returns true if the moves empty every master with weight 0. */
export const isComplete = (masters: readonly Master[], moves: readonly SlotMove[]): boolean =>
  masters.every((master) => master.weight > 0 || slotsAfter(master, moves).length === 0);

/** Returns the sum of `values` over the slots that a master receives. */
export const receivedBy = (id: string, moves: readonly SlotMove[], values: Float64Array): number =>
  moves.reduce((sum, { target, slots }) => sum + (target === id ? sumOf(slots, values) : 0), 0);

/** Splits a move into batches of at most `maxSize` keys or bytes. A larger slot forms a batch of its own. */
export function splitIntoBatches(
  { source, target, slots }: SlotMove,
  sizes: Float64Array,
  maxSize: number,
): SlotMove[] {
  return groupBySize(slots, sizes, maxSize).map((batch) => ({ source, target, slots: batch }));
}

export function groupBySize(slots: readonly number[], sizes: Float64Array, maxSize: number): number[][] {
  const batches: number[][] = [];
  let capacity = 0;
  for (const slot of slots) {
    if (batches.length === 0 || sizes[slot]! > capacity) {
      batches.push([]);
      capacity = maxSize;
    }
    batches.at(-1)!.push(slot);
    capacity -= sizes[slot]!;
  }
  return batches;
}

/** Collects slots into one move for each pair of masters. */
export class MoveList {
  readonly #byPair = new Map<string, SlotMove & { readonly slots: number[] }>();

  add(slot: number, source: string, target: string): void {
    const pair = `${source} ${target}`;
    this.#byPair.getOrInsert(pair, { source, target, slots: [] }).slots.push(slot);
  }

  /** Returns the moves in the order of their lowest slots. */
  toArray(): SlotMove[] {
    const moves = [...this.#byPair.values()];
    for (const { slots } of moves) slots.sort((a, b) => a - b);
    return moves.toSorted((a, b) => a.slots[0]! - b.slots[0]!);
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
