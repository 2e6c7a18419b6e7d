// Chooses the flush that `--before-flush` undoes: the one that is last on its own shards, and is known to be later than
// the last flush of every other shard. If the AOFs do not show that, the operator must choose with `--flush-id`.
import { count } from "../../../../base/numbers.ts";
import { printableLine } from "../../../../base/printable.ts";
import { OperatorError } from "../../../../client/errors.ts";
import {
  type ClusterFlush,
  flushesOf,
  type FlushRecord,
  hasShortenedAof,
  isFlushAll,
  isPinned,
  isStaggered,
  MANUAL_GAP_SECONDS,
} from "./cluster-flushes.ts";
import type { AofHistory, Flush } from "./history.ts";

/** The cluster's last flush if `flushes` is 1, otherwise that many of each AOF. Or the records with these IDs. */
export type FlushChoice =
  | { readonly flushes: number; readonly skippedDatabases?: ReadonlySet<number> | undefined }
  | { readonly flushIds: readonly string[] };

/** Sentences for the plan. A gap is a warning about data that the source lacks or may lack. */
export interface Findings {
  readonly warnings: string[];
  readonly gaps: string[];
}

export interface ChosenFlushes {
  readonly records: readonly FlushRecord[];
  /** Set if one of the records may have been intended, and its databases are in use again. Explains how to choose. */
  readonly doubt?: string;
}

const LISTED_PER_SHARD = 3;
const IF_INTENDED =
  "If one of them was intended, its shard gets outdated keys: pass only the other IDs in --flush-id.";

export const timeText = (second: number): string => new Date(second * 1000).toISOString().replace(".000", "");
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
  /** By shard, oldest first. A flush of several shards is in several lists. */
  readonly #flushes: readonly (readonly ClusterFlush[])[];

  /** @param histories one of each shard */
  constructor(private readonly histories: readonly AofHistory[]) {
    this.#records = histories.map((history, shard) =>
      history.flushes.map((flush, i) => ({
        ...flush,
        history,
        id: `${shard + 1}.${history.aof.logOffset === undefined ? i + 1 : history.aof.logOffset + flush.offset}`,
        isRefilled: history.refills.has(i),
        refillSecond: history.refills.get(i),
      })),
    );
    const flushOf = new Map<FlushRecord, ClusterFlush>();
    for (const flush of flushesOf(this.#records.flat(), histories))
      for (const record of flush) flushOf.set(record, flush);
    this.#flushes = this.#records.map((records) =>
      records.map((record) => flushOf.get(record)).filter((flush) => flush !== undefined),
    );
  }

  /**
   * Throws an OperatorError if the choice is ambiguous or unknown.
   * @param notes receives lines for the plan
   */
  choose(choice: FlushChoice, findings: Findings, notes: string[]): ChosenFlushes {
    if ("flushIds" in choice) return { records: choice.flushIds.map((id) => this.#find(id)) };
    const { flushes: wanted, skippedDatabases } = choice;
    const hasSelectedDatabase = ([record]: ClusterFlush): boolean =>
      record!.databases.some((database) => !skippedDatabases?.has(database));
    const isSelected = this.#flushes.flat().some(hasSelectedDatabase) ? hasSelectedDatabase : () => true;
    // `--flushes` also counts skipped flushes. Otherwise an older flush of another shard would take their place.
    const counted = this.#flushes.filter((flushes) => flushes.slice(-wanted).some(isSelected));
    const several = wanted > 1 ? this.#lastOfEach(counted, wanted, findings) : [];
    const chosen = several.some(isSelected) ? several : [this.#last(isSelected)];
    const lastSkipped = this.#flushes.flatMap((own) => own.filter((flush) => !isSelected(flush)).slice(-1));
    const isShortened = hasShortenedAof(this.histories);
    const doubts = chosen.filter(isSelected).map((flush) => {
      // A later flush may be the accident, although its database is skipped.
      const later = lastSkipped.filter((other) =>
        wanted > 1 ? !this.#precedes(other, flush) : this.#precedes(flush, other),
      );
      return reportMatch(flush, isShortened, findings.warnings, notes) || mayBeIntended(flush, later);
    });
    const records = chosen.flat();
    if (!doubts.includes(true)) return { records };
    return {
      records,
      doubt: `The last flush is ambiguous: ${question(
        records,
        records.map((record) => lineOf([record])),
      )}`,
    };
  }

  /** Lists the latest flushes of each shard, by time and then by ID, with the flag that chooses each. */
  lines(omitted: ReadonlySet<FlushRecord> = new Set()): string[] {
    const remaining = (flushes: readonly ClusterFlush[]): ClusterFlush[] =>
      Array.from(new Set(flushes), (flush) => flush.filter((record) => !omitted.has(record))).filter(
        ({ length }) => length > 0,
      );
    const lines = remaining(this.#flushes.flatMap((flushes) => flushes.slice(-LISTED_PER_SHARD)))
      .toSorted(
        ([a], [b]) =>
          (a!.second ?? 0) - (b!.second ?? 0) || a!.id.localeCompare(b!.id, "en", { numeric: true }),
      )
      .map(lineOf);
    const older = remaining(this.#flushes.flat()).length - lines.length;
    return older === 0 ? lines : [...lines, `  Older flushes that are not listed: ${older}`];
  }

  get #sourceHas(): string {
    return this.histories[0]!.aof.logOffset === undefined ? "AOFs have" : "bucket has";
  }

  #find(id: string): FlushRecord {
    const [shard = 0, position = 0] = id.split(".").map(Number);
    const found = this.#records[shard - 1]?.find((record) => record.id === `${shard}.${position}`);
    if (found !== undefined) return found;
    throw new OperatorError(
      [`the ${this.#sourceHas} no flush ${id}. The latest ones are:`, ...this.lines()].join("\n"),
    );
  }

  #last(isSelected: (flush: ClusterFlush) => boolean): ClusterFlush {
    const last = [...new Set(this.#flushes.flatMap((flushes) => flushes.filter(isSelected).slice(-1)))];
    const latest = last.filter((a) => !last.some((b) => this.#precedes(a, b)));
    if (latest.length === 1) return latest[0]!;
    throw this.#ambiguous(latest.length === 0 ? last : latest);
  }

  /** Returns the last `wanted` flushes of each AOF, without those that are known to precede the accident. */
  #lastOfEach(
    shards: readonly (readonly ClusterFlush[])[],
    wanted: number,
    { warnings, gaps }: Findings,
  ): ClusterFlush[] {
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
      gaps.push(`The ${this.#sourceHas} only ${flushes.length || 1} of the ${wanted} flushes.`);
    if (flushes.length <= wanted) return flushes;
    const unordered = others.filter((flush) => !starts.some((start) => this.#precedes(start, flush)));
    if (unordered.flat().some(({ isRefilled }) => isRefilled) || mayBeIntended(flushes.flat(), flushes))
      throw this.#ambiguous(flushes);
    warnings.push(
      `--flushes counts in each AOF, so the flushes ${idsOf(flushes.flat())} are undone. ${IF_INTENDED}`,
    );
    return flushes;
  }

  #ambiguous(candidates: readonly ClusterFlush[]): OperatorError {
    return new OperatorError(`the last flush is ambiguous: ${question(candidates.flat(), this.lines())}`);
  }

  /** True if `a` is known to be a separate, earlier flush. */
  #precedes(a: ClusterFlush, b: ClusterFlush): boolean {
    const orders = a.flatMap((x) => b.filter((y) => x.history === y.history).map((y) => x.writes < y.writes));
    if (orders.length > 0) return !orders.includes(false);
    const mayBeOne = !isPinned(a[0]!, this.histories) && a[0]!.databases[0] === b[0]!.databases[0];
    return secondsBetween(a, b) > (mayBeOne ? MANUAL_GAP_SECONDS : 0);
  }
}

/** Reports that the records are assumed to be one flush. Returns true if that is too uncertain to overwrite keys. */
function reportMatch(
  flush: ClusterFlush,
  isShortened: boolean,
  warnings: string[],
  notes: string[],
): boolean {
  if (flush.length === 1) return false;
  const seconds = new Set(flush.map(({ second }) => second));
  const match = `The flushes ${idsOf(flush)} are undone as one flush`;
  if (seconds.size === 1 && !seconds.has(undefined)) {
    notes.push(`${match}, because they happened in the same second. ${IF_INTENDED}`);
    return false;
  }
  const isAll = isFlushAll(flush[0]!);
  const isDoubtful = (!isAll || isShortened) && flush.some(({ isRefilled }) => isRefilled);
  // Timestamps are off by default, and a shard can take seconds, so a FLUSHALL needs further evidence for a warning.
  (isAll && !isStaggered(flush) && !isDoubtful ? notes : warnings).push(
    `${match}, although their times ${seconds.has(undefined) ? "are unknown" : "differ"}. ${IF_INTENDED}`,
  );
  return isDoubtful;
}

const question = (candidates: readonly FlushRecord[], lines: readonly string[]): string =>
  [
    "some of these flushes may be older and intended.",
    ...lines,
    `Add the --flush-id of the flush to undo. If the accident includes several, join their IDs: --flush-id ${idsOf(candidates)}`,
  ].join("\n");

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
