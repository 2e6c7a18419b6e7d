// The working state of a plan by size: which master has which slots, and how much load each master should have.
// Slots without load are left out.
import { SLOT_COUNT } from "../../../../assembly/abi.ts";
import { slotsIn } from "../../../base/slot-bitmap.ts";
import { type Master, type MemoryLimits, sumOf } from "../slot-plan.ts";

/** Allowed deviation from a master's goal, as a fraction, because key counts fluctuate. */
export const TOLERANCE = 0.01;

export interface Account {
  readonly master: Master;
  readonly initialLoad: number;
  readonly slots: Set<number>;
  load: number;
  goal: number;
  freeBytes: number;
}

export const isLeaving = ({ master }: Account): boolean => master.weight === 0;

/** Returns the imbalance between two masters that is too small to justify another slot range. */
export const slackOf = (a: Account, b: Account): number =>
  (Math.min(a.goal || b.goal, b.goal) * TOLERANCE) / 4;

export class Ledger {
  readonly accounts: readonly Account[];
  /** The masters with a weight above 0. */
  readonly staying: readonly Account[];
  /** The owner of each slot before the plan. */
  readonly origins = Array.from<Account | undefined>({ length: SLOT_COUNT });

  constructor(
    masters: readonly Master[],
    readonly loads: Float64Array,
    readonly limits: MemoryLimits | undefined,
  ) {
    this.accounts = masters.map((master) => {
      const slots = slotsIn(master.slots).filter((slot) => loads[slot]! > 0);
      const load = sumOf(slots, loads);
      const freeBytes = limits?.freeBytes.get(master.id) ?? Infinity;
      const account = { master, initialLoad: load, slots: new Set(slots), load, goal: 0, freeBytes };
      for (const slot of slotsIn(master.slots)) this.origins[slot] = account;
      return account;
    });
    this.staying = this.accounts.filter((account) => !isLeaving(account));
    this.updateGoals();
  }

  /**
   * Divides the load by weight, within the bounds that the roles set. The owner of a slot that would overload
   * any master has that slot as its goal.
   */
  updateGoals(): void {
    const total = this.accounts.reduce((sum, { load }) => sum + load, 0);
    const weights = this.staying.map(({ master }) => master.weight);
    const maxWeight = Math.max(...weights);
    const largest = this.staying.map(({ slots }) =>
      [...slots].reduce((max, slot) => Math.max(max, this.loads[slot]!), 0),
    );
    const goalsAt = (level: number): number[] =>
      this.staying.map(({ master: { role, weight }, initialLoad }, i) => {
        const goal = largest[i]! > level * maxWeight ? largest[i]! : level * weight;
        if (role === "both") return goal;
        return role === "take" ? Math.max(goal, initialLoad) : Math.min(goal, initialLoad);
      });
    // Bisect for the load per unit of weight, to the precision of a double.
    let [low, high] = [0, total / Math.min(...weights)];
    for (let level = high / 2; low < level && level < high; level = (low + high) / 2) {
      if (goalsAt(level).reduce((sum, goal) => sum + goal, 0) > total) high = level;
      else low = level;
    }
    for (const [i, goal] of goalsAt(low).entries()) this.staying[i]!.goal = goal;
  }

  /** Returns true if the roles allow the slot to end up on the master. */
  canOwn(account: Account, slot: number): boolean {
    const origin = this.origins[slot]!;
    return origin === account || (origin.master.role !== "take" && account.master.role !== "give");
  }

  /** Returns the free memory that the slot uses up. Its first owner frees memory only later, so gets no credit. */
  costOf(slot: number, account: Account): number {
    return this.origins[slot] === account ? 0 : (this.limits?.bytes[slot] ?? 0);
  }

  /**
   * Chooses slots in the given order, with at most `amount` of load, until the taker's memory is full. Skipping a
   * slot splits a range, so the choice continues past a too heavy slot only if more than `slack` is missing.
   */
  choose(candidates: readonly number[], taker: Account, amount: number, slack: number): number[] {
    const chosen: number[] = [];
    let [missing, freeBytes] = [amount, taker.freeBytes];
    for (const slot of candidates) {
      const load = this.loads[slot]!;
      if (load > missing && missing <= slack) break;
      if (load > missing) continue;
      freeBytes -= this.costOf(slot, taker);
      if (freeBytes < 0) break;
      missing -= load;
      chosen.push(slot);
    }
    return chosen;
  }

  move(slots: readonly number[], giver: Account, taker: Account): void {
    for (const slot of slots) {
      giver.slots.delete(slot);
      giver.load -= this.loads[slot]!;
      giver.freeBytes += this.costOf(slot, giver);
      taker.slots.add(slot);
      taker.load += this.loads[slot]!;
      taker.freeBytes -= this.costOf(slot, taker);
    }
  }
}
