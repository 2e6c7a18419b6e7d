// Plans the migrations that give each master its share of the requests and move few bytes.
//
// 1. Heavy slots are spread first, because light slots can fill the gaps between them, but not vice versa.
// 2. Each master gets a goal: its share, corrected for the masters whose heavy slots exceed their shares.
// 3. Masters above their goal give away the slots with the most requests per byte.
//
// If the result fragments the slot map, the planner starts again and ranks blocks of adjacent slots together.
import { sum } from "../../../base/numbers.ts";
import { slotsIn } from "../../../base/slot-bitmap.ts";
import {
  applyMoves,
  countRanges,
  type Master,
  maxBy,
  type MemoryLimits,
  MoveList,
  movesBetween,
  receivedBy,
  sharesOf,
  type SlotMove,
  sumOf,
} from "../slot-plan.ts";
import { densitiesOf, imbalancesOf, LOAD_TOLERANCE, type LoadSample } from "./sample.ts";

/** Plans aim well inside the tolerance, so that the noise of the next sample does not cause another move. */
const MARGIN = LOAD_TOLERANCE / 2;
/** A smaller gap counts as filled. Otherwise it would attract every slot that the sample missed. */
const MIN_GAP_REQUESTS = 2;
/** Once all masters are this close to their goals, a plan does not continue with far colder slots. */
const CLOSE_ENOUGH = LOAD_TOLERANCE / 3;
const FAR_COLDER_FACTOR = 4;
/** The owner of a too hot slot stays overloaded. Emptying it is worthwhile only above this fraction of its goal. */
const MIN_RELIEF = 1 / 3;
const MAX_NEW_RANGES_PER_MASTER = 50;
const MAX_ROUNDS = 10;
const BLOCK_SIZES = [4, 16, 64, 256, 1024];

export interface LoadInput extends LoadSample, MemoryLimits {
  readonly masters: readonly Master[];
  /** Slots that must not move. */
  readonly pinned: ReadonlySet<number>;
}

export interface LoadPlan {
  readonly moves: readonly SlotMove[];
  /** Slots that would overload any master by themselves. */
  readonly hotSlots: readonly number[];
  /** IDs of the masters that were denied a slot for lack of memory. */
  readonly fullMasters: readonly string[];
}

interface Candidate {
  readonly slot: number;
  readonly load: number;
  readonly bytes: number;
  /** Estimated requests per byte, multiplied by the size of all the owner's slots. */
  readonly density: number;
}

/** The planner's working state for one master. */
interface Account {
  readonly master: Master;
  readonly share: number;
  readonly initialLoad: number;
  /** The slots that the master can still give, densest first. Received slots never move again. */
  readonly candidates: Set<Candidate>;
  goal: number;
  load: number;
  /** The part of `load` that is in heavy slots. */
  heavyLoad: number;
  slotCount: number;
  freeBytes: number;
}

/** A master with weight 0 keeps the slots for which no other master has memory. */
export function planLoadMoves(input: LoadInput): LoadPlan {
  const { masters } = input;
  const maxRanges = countRanges(masters) + MAX_NEW_RANGES_PER_MASTER * masters.length;
  const first = planRound(input, maxRanges);
  let { moves } = first;
  // Moving heavy slots can make further moves useful, which must not be left for a second run.
  for (let round = 1; round < MAX_ROUNDS && moves.length > 0; round++) {
    const after = applyMoves(masters, moves);
    const freeBytes = new Map(input.freeBytes);
    for (const [id, free] of freeBytes) freeBytes.set(id, free - receivedBy(id, moves, input.bytes));
    const next = planRound({ ...input, masters: after, freeBytes }, maxRanges);
    if (next.moves.length === 0) break;
    moves = movesBetween(masters, applyMoves(after, next.moves));
  }
  return { ...first, moves };
}

function planRound(input: LoadInput, maxRanges: number): LoadPlan {
  let plan = new LoadPlanner(input, 1).plan();
  for (const blockSize of BLOCK_SIZES) {
    if (plan.moves.length === 0 || countRanges(applyMoves(input.masters, plan.moves)) <= maxRanges) break;
    plan = new LoadPlanner(input, blockSize).plan();
  }
  return plan;
}

const isLeaving = ({ master }: Account): boolean => master.weight === 0;

/** A master that lost its last slot would become a replica. */
const canGive = (giver: Account): boolean => giver.slotCount > 1 || isLeaving(giver);

const isCloseToGoal = ({ load, goal }: Account): boolean => Math.abs(load - goal) <= goal * CLOSE_ENOUGH;

const leastLoaded = (takers: readonly Account[], added: number): Account | undefined =>
  maxBy(takers, ({ load, share }) => -(load + added) / share);

/** Returns true if the plan brings the master closer to its goal by more than noise. */
function hasImproved({ initialLoad, load, goal, share }: Account): boolean {
  const [before, after] = [Math.abs(initialLoad - goal), Math.abs(load - goal)];
  return before - after > Math.max(share, goal) * MARGIN;
}

class LoadPlanner {
  readonly #accounts: readonly Account[];
  readonly #takers: readonly Account[];
  readonly #openTakers: Set<Account>;
  /** A slot with more load than this is heavy. */
  readonly #heavyLimit: number;
  readonly #moves = new MoveList();
  readonly #fullMasters = new Set<string>();
  /** The density of the slot that moved last. */
  #lastDensity = 0;

  constructor(
    private readonly input: LoadInput,
    private readonly blockSize: number,
  ) {
    const { masters, requests } = input;
    const shares = sharesOf(masters, requests);
    this.#heavyLimit = (sum(requests) / masters.length) * LOAD_TOLERANCE;
    this.#accounts = masters.map((master, i) => this.#accountOf(master, shares[i]!));
    this.#takers = this.#accounts.filter((each) => each.master.role !== "give" && !isLeaving(each));
    this.#openTakers = new Set(this.#takers);
  }

  #accountOf(master: Master, share: number): Account {
    const { ranking, requests, bytes, freeBytes, pinned } = this.input;
    const slots = slotsIn(master.slots);
    const load = sumOf(slots, requests);
    const densities = densitiesOf(slots, ranking, bytes, this.blockSize);
    const candidates = slots
      .map((slot, i) => ({ slot, load: requests[slot]!, bytes: bytes[slot]!, density: densities[i]! * load }))
      .filter(({ slot }) => master.role !== "take" && !pinned.has(slot))
      .toSorted((a, b) => b.density - a.density);
    const heavySlots = slots.filter((slot) => requests[slot]! > this.#heavyLimit);
    return {
      master,
      share,
      initialLoad: load,
      candidates: new Set(candidates),
      goal: share,
      load,
      heavyLoad: sumOf(heavySlots, requests),
      slotCount: slots.length,
      freeBytes: freeBytes.get(master.id) ?? Infinity,
    };
  }

  plan(): LoadPlan {
    const { masters, requests } = this.input;
    const accounts = this.#accounts.toSorted((a, b) => b.load - b.share - (a.load - a.share));
    const leaving = accounts.filter((each) => isLeaving(each) && each.slotCount > 0);
    for (const giver of accounts) this.#spreadHeavySlots(giver);
    setGoals(
      accounts.filter((each) => !isLeaving(each)),
      sum(requests),
    );
    for (const giver of accounts.filter(({ load, goal }) => load > goal)) this.#giveDensestSlots(giver);
    for (const giver of leaving) this.#empty(giver);

    const imbalances = imbalancesOf(masters, requests);
    const isUseful = accounts.some((each) => imbalances.has(each.master.id) && hasImproved(each));
    const hotLimit = Math.max(...accounts.map(({ share }) => share)) * (1 + LOAD_TOLERANCE);
    return {
      moves: isUseful || leaving.length > 0 ? this.#moves.toArray() : [],
      hotSlots: [...requests.keys()].filter((slot) => requests[slot]! > hotLimit),
      fullMasters: imbalances.size > 0 ? [...this.#fullMasters] : [],
    };
  }

  /** Moves heavy slots away while they alone exceed the giver's share. */
  #spreadHeavySlots(giver: Account): void {
    const heavy = (): Candidate[] => [...giver.candidates].filter(({ load }) => load > this.#heavyLimit);
    const isCrowded = (): boolean => canGive(giver) && giver.heavyLoad > giver.share * (1 + MARGIN);
    for (const candidate of heavy()) if (isCrowded()) this.#moveIntoGap(candidate, giver);
    for (const candidate of heavy().toSorted((a, b) => a.load - b.load))
      if (isCrowded()) this.#displaceLightSlots(candidate, giver);
  }

  /** Moves a heavy slot that fits no gap. The taker compensates later by giving away light slots. */
  #displaceLightSlots(candidate: Candidate, giver: Account): void {
    const crowding = (taker: Account): number => (fixedLoadOf(taker) + candidate.load) / taker.share;
    const limit = giver.heavyLoad / giver.share / (1 + LOAD_TOLERANCE);
    const takers = this.#takers.filter(
      (taker) => crowding(taker) < limit && this.#checkMemory(taker, candidate),
    );
    const uncrowded = takers.filter((taker) => crowding(taker) <= 1);
    const taker = leastLoaded(uncrowded, candidate.load) ?? maxBy(takers, (each) => -crowding(each));
    if (taker !== undefined) this.#move(candidate, giver, taker);
  }

  #giveDensestSlots(giver: Account): void {
    const staysOverloaded = giver.goal > giver.share * (1 + LOAD_TOLERANCE);
    // All slots that are this cold together have little load, but may have most of the data.
    const coldDensity = giver.goal * (staysOverloaded ? MIN_RELIEF : LOAD_TOLERANCE);
    for (const candidate of giver.candidates) {
      if (candidate.density <= coldDensity || giver.load <= giver.goal || !canGive(giver)) return;
      if (candidate.density * FAR_COLDER_FACTOR < this.#lastDensity && this.#accounts.every(isCloseToGoal))
        return;
      this.#moveIntoGap(candidate, giver);
    }
  }

  /** Moves a slot unless a master would overshoot its goal. Takers fill up in turn, which keeps ranges whole. */
  #moveIntoGap(candidate: Candidate, giver: Account): void {
    if (!isLeaving(giver) && candidate.load > giver.load - giver.goal * (1 - MARGIN)) return;
    const hasGap = ({ load, goal }: Account): boolean =>
      goal - load > Math.max(candidate.load / 2, MIN_GAP_REQUESTS) &&
      load + candidate.load <= goal * (1 + MARGIN);
    for (const taker of this.#openTakers) {
      const isWanted = hasGap(taker);
      if (isWanted && this.#checkMemory(taker, candidate)) return this.#move(candidate, giver, taker);
      // A nearly full taker would collect the scattered empty slots of every later block.
      const isNearlyFull = candidate.load <= this.#heavyLimit && (isWanted || isCloseToGoal(taker));
      if (this.blockSize > 1 && isNearlyFull) this.#openTakers.delete(taker);
    }
  }

  /** Moves all remaining slots in runs. A run ends when its taker has its part of the slots, or enough load. */
  #empty(giver: Account): void {
    const remaining = [...giver.candidates].toSorted((a, b) => a.slot - b.slot);
    const runLength = Math.ceil(remaining.length / this.#takers.length);
    let taker: Account | undefined;
    let runLoad = 0;
    for (const [i, candidate] of remaining.entries()) {
      const takers = this.#takers.filter((each) => this.#checkMemory(each, candidate));
      if (i % runLength === 0) taker = this.#takers[i / runLength];
      runLoad += candidate.load;
      if (taker === undefined || !takers.includes(taker) || runLoad > taker.goal * CLOSE_ENOUGH) {
        taker = leastLoaded(takers, candidate.load);
        runLoad = candidate.load;
      }
      if (taker !== undefined) this.#move(candidate, giver, taker);
    }
  }

  /** Returns true if the taker has memory for the slot. Otherwise records the taker as full. */
  #checkMemory(taker: Account, { bytes }: Candidate): boolean {
    if (bytes <= taker.freeBytes) return true;
    this.#fullMasters.add(taker.master.id);
    return false;
  }

  #move(candidate: Candidate, giver: Account, taker: Account): void {
    const { slot, load, bytes } = candidate;
    const heavyLoad = load > this.#heavyLimit ? load : 0;
    giver.candidates.delete(candidate);
    giver.load -= load;
    giver.heavyLoad -= heavyLoad;
    giver.slotCount--;
    taker.load += load;
    taker.heavyLoad += heavyLoad;
    taker.freeBytes -= bytes; // the giver frees its memory only later, so it gets no credit
    this.#lastDensity = candidate.density;
    this.#moves.add(slot, giver.master.id, taker.master.id);
  }
}

/** Returns the load that a master keeps even if it gives away every light slot that it may give. */
const fixedLoadOf = ({ master, load, heavyLoad }: Account): number =>
  master.role === "take" ? load : heavyLoad;

/** Divides `load` by weight, except that no master's goal is below its fixed load. */
function setGoals(accounts: readonly Account[], load: number): void {
  const weight = accounts.reduce((total, { master }) => total + master.weight, 0);
  for (const account of accounts) account.goal = (load * account.master.weight) / weight;
  const crowded = accounts.find((each) => fixedLoadOf(each) > each.goal);
  if (crowded === undefined) return;
  crowded.goal = fixedLoadOf(crowded);
  setGoals(
    accounts.filter((each) => each !== crowded),
    load - crowded.goal,
  );
}
