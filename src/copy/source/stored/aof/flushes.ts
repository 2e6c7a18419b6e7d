// Chooses the flushes that `--before-flush` undoes. A client flushes a cluster by sending the command to each master,
// and nothing in the AOFs links those records. They count as one flush only if their databases, times and numbers agree.
import { DATABASE_COUNT } from "../../../../../assembly/abi.ts";
import { count } from "../../../../admin/text/numbers.ts";
import { OperatorError } from "../../../../client/errors.ts";
import { printableLine } from "../../../../resp/printable.ts";
import type { AofHistory, Flush } from "./history.ts";

/** The cluster's last flush if `flushes` is 1, otherwise that many of each AOF. Or the records with these IDs. */
export type FlushChoice =
  | { readonly flushes: number; readonly skippedDatabases?: ReadonlySet<number> | undefined }
  | { readonly flushIds: readonly string[] };

export interface FlushRecord extends Flush {
  /** `2.3` is the third flush in the second shard's AOF. Later writes do not change it. */
  readonly id: string;
  readonly history: AofHistory;
  /** True if a flushed database has received a write since. */
  readonly isRefilled: boolean;
  /** The time of that write, if it is known. */
  readonly refillSecond: number | undefined;
}

export interface ChosenFlushes {
  /** By shard, oldest first. */
  readonly records: readonly (readonly FlushRecord[])[];
  /** Set if one of the flushes may have been intended, and its databases are in use again. Explains how to choose. */
  readonly doubt: string | undefined;
}

/** The records of one flush, at most one per shard. */
type ClusterFlush = readonly FlushRecord[];

/** The longest delay between two shards if an operator flushes them by hand, and if a program does. */
const MANUAL_GAP_SECONDS = 60;
const PROGRAM_GAP_SECONDS = 1;
const LISTED_PER_SHARD = 3;
const IF_INTENDED =
  "If one of them was intended, its shard gets outdated keys: pass only the other IDs in --flush-id.";

export const timeText = (second: number): string => new Date(second * 1000).toISOString().replace(".000", "");

const isFlushAll = ({ databases }: Flush): boolean => databases.length === DATABASE_COUNT;
const idsOf = (records: readonly FlushRecord[]): string => records.map(({ id }) => id).join();

export function flushText(flush: Flush): string {
  const command = isFlushAll(flush) ? "FLUSHALL" : `FLUSHDB of database ${flush.databases.join(" and ")}`;
  return flush.second === undefined ? command : `${command} at ${timeText(flush.second)}`;
}

/** Without timestamps, the ages of the files bound the time of a flush. */
export const earliestSecond = (flush: Flush, { baseSecond = 0 }: AofHistory): number =>
  flush.second ?? baseSecond;
export const latestSecond = ({ second, file }: Flush): number => second ?? file.changedAtSecond;

/** Returns a lower bound of the seconds from the end of `a` to the start of `b`. */
const secondsBetween = (a: ClusterFlush, b: ClusterFlush): number =>
  Math.min(...b.map((record) => earliestSecond(record, record.history))) - Math.max(...a.map(latestSecond));

/** True if one shard was in use again well before another shard was flushed. */
const isStaggered = (flush: ClusterFlush): boolean =>
  flush.some(({ second = Infinity, refillSecond = Infinity }) =>
    flush.some(({ second: later = 0 }) => later > Math.max(refillSecond, second + PROGRAM_GAP_SECONDS)),
  );

/** True if one of the records was refilled, and may be too much older than one of `others` to belong to the same accident. */
function mayBeIntended(records: readonly FlushRecord[], others: readonly ClusterFlush[]): boolean {
  const lastSecond = others.flat().reduce((last, other) => Math.max(last, latestSecond(other)), -Infinity);
  return records.some(
    ({ isRefilled, second = -Infinity }) => isRefilled && lastSecond > second + MANUAL_GAP_SECONDS,
  );
}

export class ClusterFlushes {
  /** By shard, oldest first. */
  readonly #records: readonly (readonly FlushRecord[])[];
  /** Lacks the flushes that are repeats on all of their shards. */
  readonly #flushOf = new Map<FlushRecord, ClusterFlush>();
  /** The flushes that join the last records of AOFs with different numbers of records. */
  readonly #guessed = new Set<ClusterFlush>();
  /** Repeats are not counted. */
  readonly #flushCounts: ReadonlyMap<AofHistory, number>;
  readonly #usedShards: number;
  readonly #pinsDatabases: boolean;

  /** @param histories one of each shard */
  constructor(histories: readonly AofHistory[]) {
    this.#records = histories.map((history, shard) =>
      history.flushes.map((flush, i) => ({
        ...flush,
        history,
        id: `${shard + 1}.${i + 1}`,
        isRefilled: history.refills.has(i),
        refillSecond: history.refills.get(i),
      })),
    );
    this.#flushCounts = new Map(
      histories.map((history) => [history, history.flushes.filter(({ isRepeat }) => !isRepeat).length]),
    );
    this.#usedShards = histories.filter(({ isBaseEmpty, end }) => !isBaseEmpty || end.writes > 0).length;
    this.#pinsDatabases = histories.some(({ hasMigration }) => hasMigration);
    for (const records of groupsOf(this.#records.flat(), ({ databases }) => databases.join())) {
      const gaps = this.#isPinned(records[0]!) ? [] : [MANUAL_GAP_SECONDS, PROGRAM_GAP_SECONDS];
      for (const flush of this.#match(records, gaps))
        if (flush.some(({ isRepeat }) => !isRepeat))
          for (const record of flush) this.#flushOf.set(record, flush);
    }
  }

  /**
   * Throws an OperatorError if the choice is ambiguous or unknown.
   * @param notes receives lines for the plan
   */
  choose(choice: FlushChoice, warnings: string[], notes: string[]): ChosenFlushes {
    if ("flushIds" in choice)
      return this.#chosen(
        choice.flushIds.map((id) => this.#find(id)),
        false,
      );
    const { flushes: wanted, skippedDatabases } = choice;
    const all = this.#flushesByShard().filter(({ length }) => length > 0);
    const hasSelectedDatabase = ([record]: ClusterFlush): boolean =>
      record!.databases.some((database) => !skippedDatabases?.has(database));
    const isSelected = all.flat().some(hasSelectedDatabase) ? hasSelectedDatabase : () => true;
    const selected = all.map((flushes) => flushes.filter(isSelected)).filter(({ length }) => length > 0);
    const lastSkipped = all.flatMap((flushes) => flushes.filter((flush) => !isSelected(flush)).slice(-1));
    // `--flushes` also counts skipped flushes. Otherwise an older flush of another shard would take their place.
    const counted = all.filter((flushes) => flushes.slice(-wanted).some(isSelected));
    const several = wanted > 1 ? this.#lastOfEach(counted, wanted, warnings) : undefined;
    const flushes = several?.flushes.some(isSelected) ? several.flushes : [this.#last(selected)];
    const doubts = flushes.filter(isSelected).map((flush) => {
      // A later flush may be the accident, although its database is skipped.
      const later = lastSkipped.filter((other) =>
        wanted > 1 ? !this.#precedes(other, flush) : this.#precedes(flush, other),
      );
      return this.#reportMatch(flush, warnings, notes) || mayBeIntended(flush, later);
    });
    return this.#chosen(flushes.flat(), several?.isDoubtful || doubts.includes(true));
  }

  /** Reports that the records are only assumed to be one flush. Returns true if that is too uncertain to overwrite keys. */
  #reportMatch(flush: ClusterFlush, warnings: string[], notes: string[]): boolean {
    if (flush.length === 1) return false;
    const seconds = new Set(flush.map(({ second }) => second));
    const isUntimed = seconds.has(undefined);
    const match = `The flushes ${idsOf(flush)} are undone as one flush`;
    if (seconds.size === 1 && !isUntimed) {
      notes.push(`${match}, because they happened in the same second. ${IF_INTENDED}`);
      return false;
    }
    const isAll = isFlushAll(flush[0]!);
    const isRefilled = flush.some((record) => record.isRefilled);
    const isUneven = new Set(flush.map(({ history }) => this.#flushCounts.get(history))).size > 1;
    // Timestamps are off by default, and a shard can take seconds, so a FLUSHALL needs further evidence for a warning.
    const isOrdinary = isAll && !isStaggered(flush) && !(isUntimed && isUneven && isRefilled);
    (isOrdinary ? notes : warnings).push(
      `${match}, although their times ${isUntimed ? "are unknown" : "differ"}. ${IF_INTENDED}`,
    );
    return (!isAll || this.#guessed.has(flush)) && isRefilled;
  }

  #chosen(chosen: readonly FlushRecord[], isDoubtful: boolean): ChosenFlushes {
    const doubt = [
      "The last flush is ambiguous: some of these flushes may be older and intended.",
      ...chosen.map((record) => lineOf([record])),
      `Add the --flush-id of the flush to undo, or --flush-id ${idsOf(chosen)} to undo them all.`,
    ];
    const chosenSet = new Set(chosen);
    return {
      records: this.#records.map((records) => records.filter((record) => chosenSet.has(record))),
      doubt: isDoubtful ? doubt.join("\n") : undefined,
    };
  }

  /** Lists the latest flushes of each shard, by time and then by ID, with the flag that chooses each. */
  lines(omitted: readonly FlushRecord[] = []): string[] {
    const latest = new Set(this.#flushesByShard().flatMap((flushes) => flushes.slice(-LISTED_PER_SHARD)));
    const omittedSet = new Set(omitted);
    const older = [...new Set(this.#flushOf.values())].filter(
      (flush) => !latest.has(flush) && flush.some((record) => !omittedSet.has(record)),
    );
    const lines = Array.from(latest, (flush) => flush.filter((record) => !omittedSet.has(record)))
      .filter((flush) => flush.length > 0)
      .toSorted(
        ([a], [b]) =>
          (a!.second ?? 0) - (b!.second ?? 0) || a!.id.localeCompare(b!.id, "en", { numeric: true }),
      )
      .map(lineOf);
    return older.length === 0 ? lines : [...lines, `  Older flushes that are not listed: ${older.length}`];
  }

  #find(id: string): FlushRecord {
    const [shard = 0, position = 0] = id.split(".").map(Number);
    const found = this.#records[shard - 1]?.[position - 1];
    if (found !== undefined) return found;
    throw new OperatorError(
      [`the AOFs have no flush ${id}. The latest ones are:`, ...this.lines()].join("\n"),
    );
  }

  #last(shards: readonly (readonly ClusterFlush[])[]): ClusterFlush {
    const last = [...new Set(shards.map((flushes) => flushes.at(-1)!))];
    const latest = last.filter((a) => !last.some((b) => this.#precedes(a, b)));
    if (latest.length === 1) return latest[0]!;
    throw new OperatorError(
      [
        "the last flush is ambiguous: the AOFs do not show the order of these flushes, or which of them belong together.",
        ...this.lines(),
        "Add the --flush-id of the flush to undo. If it has reached several shards, separate their IDs with commas.",
      ].join("\n"),
    );
  }

  /** Returns the last `wanted` flushes of each AOF, without those that are known to precede the accident. */
  #lastOfEach(
    shards: readonly (readonly ClusterFlush[])[],
    wanted: number,
    warnings: string[],
  ): { readonly flushes: ClusterFlush[]; readonly isDoubtful: boolean } {
    const recent = new Set(this.#records.flatMap((records) => lastRecords(records, wanted)));
    const series = shards.map((flushes) =>
      flushes.filter((flush) => flush.every((record) => recent.has(record))),
    );
    const complete = series.filter(({ length }) => length >= wanted);
    const starts = complete.map(([first]) => first!);
    const current = new Set(
      complete
        .filter((own) => starts.every((start) => secondsBetween(own.at(-1)!, start) <= MANUAL_GAP_SECONDS))
        .flat(),
    );
    const others = [...new Set(series.flat())].filter(
      (flush) => !current.has(flush) && !starts.some((start) => this.#precedes(flush, start)),
    );
    const flushes = [...current, ...others];
    if (flushes.length < wanted)
      warnings.push(`The AOFs have only ${flushes.length || 1} of the ${wanted} flushes.`);
    if (flushes.length <= wanted) return { flushes, isDoubtful: false };
    warnings.push(
      `--flushes counts in each AOF, so the flushes ${idsOf(flushes.flat())} are undone. ${IF_INTENDED}`,
    );
    const unordered = others.filter((flush) => !starts.some((start) => this.#precedes(start, flush)));
    const isDoubtful =
      unordered.flat().some(({ isRefilled }) => isRefilled) || mayBeIntended(flushes.flat(), flushes);
    return { flushes, isDoubtful };
  }

  #flushesByShard(): ClusterFlush[][] {
    return this.#records.map((records) =>
      records.map((record) => this.#flushOf.get(record)).filter((flush) => flush !== undefined),
    );
  }

  /** A pinned database is on one shard at a time, so its flush has one record. */
  #isPinned({ databases }: Flush): boolean {
    return this.#pinsDatabases && !databases.includes(0);
  }

  /** True if `a` is known to be a separate, earlier flush. */
  #precedes(a: ClusterFlush, b: ClusterFlush): boolean {
    const orders = a.flatMap((x) => b.filter((y) => x.history === y.history).map((y) => x.writes < y.writes));
    if (orders.length > 0) return !orders.includes(false);
    const mayBeOne = !this.#isPinned(a[0]!) && a[0]!.databases[0] === b[0]!.databases[0];
    return secondsBetween(a, b) > (mayBeOne ? MANUAL_GAP_SECONDS : 0);
  }

  /**
   * Groups records that have the same databases. If every shard has equally many in a burst, the Nth records form a
   * flush. Any other burst is split at the next smaller gap, and finally into single records.
   */
  #match(records: readonly FlushRecord[], [gap, ...smallerGaps]: readonly number[]): ClusterFlush[] {
    if (gap === undefined) return records.map((record) => [record]);
    return burstsOf(records, gap).flatMap((burst) => {
      // A program's FLUSHALL may have missed a shard that was down, had no slots, or was added later.
      const mayBePartial =
        gap === PROGRAM_GAP_SECONDS &&
        burst.every((record) => isFlushAll(record) && record.second !== undefined);
      for (const counted of [burst, burst.filter(({ isRepeat }) => !isRepeat)]) {
        const shards = groupsOf(counted, ({ history }) => history);
        const isEven = new Set(shards.map(({ length }) => length)).size === 1;
        if (isEven && (mayBePartial || shards.length === this.#usedShards))
          return shards[0]!
            .map((_, i) => shards.map((shard) => shard[i]!))
            .flatMap((flush) =>
              // A FLUSHALL stays whole: tools send it to one busy shard after the other, and each can take seconds.
              isStaggered(flush) && !isFlushAll(flush[0]!) ? this.#match(flush, smallerGaps) : [flush],
            );
      }
      const final = finalRecords(burst);
      if (final.length !== this.#usedShards) return this.#match(burst, smallerGaps);
      this.#guessed.add(final);
      const earlier = burst.filter((record) => !final.includes(record));
      return this.#match(earlier, smallerGaps).concat([final]);
    });
  }
}

function lineOf(flush: ClusterFlush): string {
  const { history, writes } = flush[0]!;
  const place =
    flush.length > 1
      ? `on ${flush.length} shards`
      : `in ${printableLine(history.aof.path)}, followed by ${count(history.end.writes - writes - 1, "write")}`;
  return `  --flush-id ${idsOf(flush)}: ${flushText(flush[0]!)} ${place}`;
}

/** Returns the records of a shard's last `wanted` flushes. A repeat that directly follows a flush does not count. */
function lastRecords(records: readonly FlushRecord[], wanted: number): FlushRecord[] {
  const counted = records.filter(
    ({ isRepeat, writes }, i) => !isRepeat || records[i - 1]?.writes !== writes - 1,
  );
  return records.slice(records.indexOf(counted.at(-wanted) ?? counted[0]!));
}

/**
 * For AOFs without timestamps whose numbers of flushes differ. Returns the last record of each AOF if it ends the AOF,
 * or if the AOFs with fewer records began later, as after a rewrite or on a new shard.
 */
function finalRecords(burst: readonly FlushRecord[]): FlushRecord[] {
  const shards = groupsOf(
    burst.filter(({ history }) => history.lastSecond === undefined),
    ({ history }) => history,
  );
  const most = Math.max(...shards.map(({ length }) => length));
  const beganLater = (a: AofHistory, b: AofHistory): boolean =>
    (a.baseSecond ?? 0) >=
    (b.baseSecond ?? 0) + (a.aof.isRewritten && !b.aof.isRewritten ? 0 : MANUAL_GAP_SECONDS);
  const isExplained = shards.every(
    (a) =>
      a.length === most || shards.every((b) => b.length < most || beganLater(a[0]!.history, b[0]!.history)),
  );
  return shards
    .map((records) => records.at(-1)!)
    .filter((last) => last.history.end.writes === last.writes + 1 || (isExplained && isFlushAll(last)));
}

/** Splits the records where no flush happened for more than `gap` seconds, unless a shard lacks timestamps. */
function burstsOf(records: readonly FlushRecord[], gap: number): (readonly FlushRecord[])[] {
  if (records.some(({ history }) => history.lastSecond === undefined)) return [records];
  const seconds = records.map(({ second = 0 }) => second).toSorted((a, b) => a - b);
  const burstOf = new Map<number, number>();
  let burst = 0;
  for (const [i, second] of seconds.entries()) {
    if (i > 0 && second - seconds[i - 1]! > gap) burst++;
    burstOf.set(second, burst);
  }
  return groupsOf(records, ({ second = 0 }) => burstOf.get(second));
}

function groupsOf(records: readonly FlushRecord[], keyOf: (record: FlushRecord) => unknown): FlushRecord[][] {
  const groups = new Map<unknown, FlushRecord[]>(records.map((record) => [keyOf(record), []]));
  for (const record of records) groups.get(keyOf(record))!.push(record);
  return [...groups.values()];
}
