// Evens out pairs of masters whose slots are too coarse for whole ranges to balance them. The heavier master
// gives light slots, or gives one heavy slot and gets lighter ones back. Each exchange lowers the sum of
// load² / weight over all masters, so a series of exchanges ends.
import { maxBy, sumOf } from "../slot-plan.ts";
import { type Account, type Ledger, slackOf, TOLERANCE } from "./ledger.ts";

/** The number of different slot sizes that are tried as the heavy slot. */
const MAX_HEAVY_SIZES = 32;
/** Loads are integers, so a smaller gain is a rounding error. */
const MIN_GAIN = 0.001;

interface Trade {
  readonly given: readonly number[];
  readonly returned: readonly number[];
}

interface Exchange extends Trade {
  readonly giver: Account;
  readonly taker: Account;
}

const isOffGoal = ({ load, goal }: Account): boolean => Math.abs(load - goal) > goal * TOLERANCE;

/** Makes exchanges until every master is within the tolerance, or no exchange helps. */
export function refine(ledger: Ledger): void {
  for (let hasChanged = true; hasChanged;) {
    hasChanged = false;
    ledger.updateGoals();
    for (const { giver, taker, given, returned } of findExchanges(ledger)) {
      ledger.move(given, giver, taker);
      ledger.move(returned, taker, giver);
      hasChanged = true;
    }
  }
}

/** Yields exchanges that help a master outside the tolerance, the most uneven pairs first. */
export function* findExchanges(ledger: Ledger): Generator<Exchange> {
  const ranked = ledger.staying.toSorted((a, b) => a.load / a.master.weight - b.load / b.master.weight);
  for (const giver of ranked.toReversed()) {
    for (const taker of ranked) {
      const trade = isOffGoal(giver) || isOffGoal(taker) ? bestTrade(ledger, giver, taker) : undefined;
      if (trade !== undefined) yield { giver, taker, ...trade };
    }
  }
}

function bestTrade(ledger: Ledger, giver: Account, taker: Account): Trade | undefined {
  const [giverWeight, takerWeight] = [giver.master.weight, taker.master.weight];
  // Moving this much would make the two masters even.
  const wanted = (giver.load * takerWeight - taker.load * giverWeight) / (giverWeight + takerWeight);
  const slack = slackOf(giver, taker);
  if (wanted <= slack) return undefined;
  const netOf = ({ given, returned }: Trade): number =>
    sumOf(given, ledger.loads) - sumOf(returned, ledger.loads);
  const errorOf = (trade: Trade): number => Math.abs(wanted - netOf(trade));
  const useful: Trade[] = [];
  for (const trade of tradesFor(ledger, giver, taker, wanted)) {
    // A master that lost its last slot would become a replica.
    if (netOf(trade) >= giver.load || wanted - errorOf(trade) < Math.max(slack, MIN_GAIN)) continue;
    if (errorOf(trade) <= slack * 2) return trade;
    useful.push(trade);
  }
  return maxBy(useful, (trade) => -errorOf(trade));
}

/** Yields ways to move about `wanted`, those that move the least first. */
function* tradesFor(ledger: Ledger, giver: Account, taker: Account, wanted: number): Generator<Trade> {
  const { loads } = ledger;
  const slack = slackOf(giver, taker);
  const offers = ordersOf(ledger, giver, taker);
  for (const order of offers) yield { given: ledger.choose(order, taker, wanted, slack), returned: [] };
  const heavy = offers[0]!.filter(
    (slot) => loads[slot]! > wanted && ledger.costOf(slot, taker) <= taker.freeBytes,
  );
  const bySize = new Map(heavy.toReversed().map((slot) => [loads[slot]!, slot]));
  const returns = ordersOf(ledger, taker, giver);
  for (const [load, slot] of [...bySize].toSorted(([a], [b]) => a - b).slice(0, MAX_HEAVY_SIZES)) {
    yield { given: [slot], returned: [] };
    // Returning more than `load - wanted` can come closer than returning less.
    for (const amount of [load - wanted, load - wanted / 2])
      for (const order of returns)
        yield { given: [slot], returned: ledger.choose(order, giver, amount, slack) };
  }
}

/**
 * Returns the slots that can go from one master to another, in three orders: the slots that the plan already
 * moves first, by slot number, and heaviest first.
 */
function ordersOf(ledger: Ledger, from: Account, to: Account): number[][] {
  const { loads, origins } = ledger;
  const slots = [...from.slots].filter((slot) => ledger.canOwn(to, slot)).toSorted((a, b) => b - a);
  const extraMoves = (slot: number): number => Number(origins[slot] === from) - Number(origins[slot] === to);
  return [
    slots.toSorted((a, b) => extraMoves(a) - extraMoves(b)),
    slots,
    slots.toSorted((a, b) => loads[b]! - loads[a]!),
  ];
}
