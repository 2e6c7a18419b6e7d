// Collects the shards' answers to one query, in rounds, until they cover every slot exactly once.
//
// An owner cannot always know that it lacks keys of a slot: a source that is promoted during a key-by-key migration
// has lost the MIGRATING state. Every master therefore reports the slots that it "holds": those that it owns, imports
// or has keys in. An answer counts only if no other master held one of its slots when the answer was computed.
// There are two ways to establish that:
//
// - All masters reported in the previous round, and the question left out the slots that others held.
// - All masters report in the same or a later round, and their slots have not changed since the question was sent.
//
// A stable cluster thus needs one round, and a cluster that is resharding needs a few.
import {
  differenceOf,
  emptyBitmap,
  fullBitmap,
  intersectionOf,
  isEmptyBitmap,
  isSubset,
  rangeText,
  type SlotBitmap,
  slotRanges,
  unionOf,
} from "../../base/slot-bitmap.ts";
import type { NodeId } from "../bus/message.ts";

/** An error message lists at most this many causes, and this many ranges for each. */
const MAX_LISTED = 4;

/** A master and its slots, according to the coordinator's map. */
export interface Master {
  readonly id: NodeId;
  /** Names the node in error messages. */
  readonly label: string;
  readonly slots: SlotBitmap;
}

export interface Report<Value> {
  /** The slots that the master owns, imports or has keys in. */
  readonly held: SlotBitmap;
  /** `held` has not changed since this time of the coordinator's clock. */
  readonly stableSinceMs: number;
  /** Undefined if the master covers none of the requested slots. */
  readonly answer: { readonly slots: SlotBitmap; readonly value: Value } | undefined;
}

/** The result of one question. */
export interface Outcome<Value> {
  /** Undefined if the master did not reply, or could not report. */
  readonly report: Report<Value> | undefined;
  /** Why requested slots are not covered, as a predicate whose subject is the node. */
  readonly cause: string;
}

export interface Answer<Value> {
  readonly from: NodeId;
  readonly slots: SlotBitmap;
  readonly value: Value;
  readonly askedAtMs: number;
}

/** The reports of all masters of one round. */
class Census {
  #heldOnce = emptyBitmap();
  #heldTwice = emptyBitmap();

  constructor(readonly reports: ReadonlyMap<NodeId, Report<unknown>>) {
    for (const { held } of reports.values()) {
      this.#heldTwice = unionOf(this.#heldTwice, intersectionOf(this.#heldOnce, held));
      this.#heldOnce = unionOf(this.#heldOnce, held);
    }
  }

  isOf(masters: readonly Master[]): boolean {
    return masters.length === this.reports.size && masters.every(({ id }) => this.reports.has(id));
  }

  heldByOthersThan(id: NodeId): SlotBitmap {
    const own = this.reports.get(id)?.held;
    return own === undefined ? this.#heldOnce : unionOf(this.#heldTwice, differenceOf(this.#heldOnce, own));
  }

  confirms({ from, slots, askedAtMs }: Answer<unknown>): boolean {
    for (const [id, { stableSinceMs }] of this.reports)
      if (id !== from && stableSinceMs >= askedAtMs) return false;
    return isEmptyBitmap(intersectionOf(slots, this.heldByOthersThan(from)));
  }
}

export class Coverage<Value> {
  /** The answers that count. Their slots are disjoint. */
  readonly answers: Answer<Value>[] = [];
  #unconfirmed: Answer<Value>[] = [];
  /** The slots of no answer, confirmed or not. */
  #missing = fullBitmap();
  /** Defined if every master reported in the last round. */
  #census: Census | undefined;
  #masters: readonly Master[] = [];
  #questions: readonly SlotBitmap[] = [];
  #outcomes: readonly Outcome<Value>[] = [];
  #askedAtMs = 0;

  get isComplete(): boolean {
    return this.#unconfirmed.length === 0 && isEmptyBitmap(this.#missing);
  }

  /** Returns the slots to request from each master. A master without any must still be asked for its report. */
  beginRound(masters: readonly Master[], nowMs: number): readonly SlotBitmap[] {
    if (this.#census?.isOf(masters) !== true) this.#census = undefined;
    const census = this.#census;
    this.#masters = masters;
    this.#askedAtMs = nowMs;
    return (this.#questions = masters.map(({ id, slots }) => {
      const wanted = intersectionOf(slots, this.#missing);
      return census === undefined ? wanted : differenceOf(wanted, census.heldByOthersThan(id));
    }));
  }

  /** @param outcomes in the order of the round's masters */
  endRound(outcomes: readonly Outcome<Value>[]): void {
    const reports = new Map<NodeId, Report<Value>>();
    const accepted = this.#census === undefined ? this.#unconfirmed : this.answers;
    for (const [i, { id }] of this.#masters.entries()) {
      const { report } = outcomes[i]!;
      if (report === undefined) continue;
      reports.set(id, report);
      const { answer } = report;
      if (answer === undefined || !isSubset(answer.slots, this.#questions[i]!)) continue;
      accepted.push({ ...answer, from: id, askedAtMs: this.#askedAtMs });
      this.#missing = differenceOf(this.#missing, answer.slots);
    }
    this.#outcomes = outcomes;
    this.#census = reports.size === this.#masters.length ? new Census(reports) : undefined;
    if (this.#census === undefined) return;
    for (const answer of this.#unconfirmed.splice(0)) {
      if (this.#census.confirms(answer)) this.answers.push(answer);
      else this.#missing = unionOf(this.#missing, answer.slots);
    }
  }

  /** Names the slots that the last round left uncovered, and the causes. */
  explain(): string {
    const causes: string[] = [];
    let rest = this.#missing;
    const blame = (candidates: SlotBitmap, cause: string): void => {
      const slots = intersectionOf(rest, candidates);
      if (!isEmptyBitmap(slots)) causes.push(`${slotsText(slots)}: ${cause}`);
      rest = differenceOf(rest, slots);
    };
    const turns = this.#masters.map((master, i) => ({ ...master, ...this.#outcomes[i]! }));
    for (const { label, slots, report, cause } of turns) {
      if (report === undefined && isEmptyBitmap(intersectionOf(rest, slots)))
        causes.push(`${label} ${cause}`);
      else if (cause !== "") blame(slots, `${label} ${cause}`);
    }
    for (const { label, slots, report } of turns)
      if (report !== undefined)
        blame(
          differenceOf(report.held, slots),
          `${label} may have keys there too: finish or fix the migration`,
        );
    for (const { label, slots } of turns) blame(slots, `the slots of ${label} are changing`);
    blame(rest, "not assigned to a node");
    return listed(causes, "; ");
  }
}

const slotsText = (slots: SlotBitmap): string => {
  const text = listed(slotRanges(slots).map(rangeText), ", ");
  return `${/^\d+$/.test(text) ? "slot" : "slots"} ${text}`;
};

const listed = (items: readonly string[], separator: string): string =>
  items.slice(0, MAX_LISTED).join(separator) +
  (items.length > MAX_LISTED ? ` and ${items.length - MAX_LISTED} more` : "");
