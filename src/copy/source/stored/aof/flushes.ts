// Chooses the flushes that `--before-flush` undoes. A client flushes a cluster by sending the command to each master,
// and nothing in the AOFs links those records. They count as one flush only if their databases, times and numbers agree.
import { DATABASE_COUNT } from "../../../../../assembly/abi.ts";
import { count } from "../../../../admin/text/numbers.ts";
import { OperatorError } from "../../../../client/errors.ts";
import { printableLine } from "../../../../resp/printable.ts";
import type { AofHistory, Flush } from "./history.ts";

/** The last `flushes` flushes, or the records with these IDs. */
export type FlushChoice = { readonly flushes: number } | { readonly flushIds: readonly string[] };

export interface FlushRecord extends Flush {
  /** `2.3` is the third flush in the second shard's AOF. Later writes do not change it. */
  readonly id: string;
  readonly history: AofHistory;
}

/** The records of one flush, at most one per shard. */
type ClusterFlush = readonly FlushRecord[];

/** The longest delay between two shards if an operator flushes them by hand, and if a program does. */
const MANUAL_GAP_SECONDS = 60;
const PROGRAM_GAP_SECONDS = 1;
const LISTED_PER_SHARD = 3;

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

export class ClusterFlushes {
  /** By shard, oldest first. */
  readonly #records: readonly (readonly FlushRecord[])[];
  /** Lacks the flushes that are repeats on all of their shards. */
  readonly #flushOf = new Map<FlushRecord, ClusterFlush>();
  readonly #usedShards: number;
  readonly #pinsDatabases: boolean;

  /** @param histories one of each shard */
  constructor(histories: readonly AofHistory[]) {
    this.#records = histories.map((history, shard) =>
      history.flushes.map((flush, i) => ({ ...flush, history, id: `${shard + 1}.${i + 1}` })),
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
   * Returns the records of each shard, oldest first. Throws an OperatorError if the choice is ambiguous or unknown.
   * @param notes receives lines for the plan
   */
  choose(choice: FlushChoice, warnings: string[], notes: string[]): FlushRecord[][] {
    const chosen = new Set(
      "flushIds" in choice
        ? choice.flushIds.map((id) => this.#find(id))
        : this.#last(choice.flushes, warnings),
    );
    if ("flushes" in choice) this.#reportAssumptions(chosen, choice.flushes, warnings, notes);
    return this.#records.map((records) => records.filter((record) => chosen.has(record)));
  }

  /** Lists the latest flushes of each shard, with the flag that chooses each. */
  lines(omitted: readonly FlushRecord[] = []): string[] {
    const latest = new Set(this.#flushesByShard().flatMap((flushes) => flushes.slice(-LISTED_PER_SHARD)));
    return Array.from(latest, (flush) => flush.filter((record) => !omitted.includes(record)))
      .filter((flush) => flush.length > 0)
      .map((flush) => {
        const { history, writes } = flush[0]!;
        const place =
          flush.length > 1
            ? `on ${flush.length} shards`
            : `in ${printableLine(history.aof.path)}, followed by ${count(history.end.writes - writes - 1, "write")}`;
        return `  --flush-id ${idsOf(flush)}: ${flushText(flush[0]!)} ${place}`;
      });
  }

  #find(id: string): FlushRecord {
    const found = this.#records.flat().find((record) => record.id === id);
    if (found !== undefined) return found;
    throw new OperatorError(
      [`the AOFs have no flush ${id}. The latest ones are:`, ...this.lines()].join("\n"),
    );
  }

  #last(wanted: number, warnings: string[]): FlushRecord[] {
    const remaining = this.#flushesByShard();
    const chosen = new Set<ClusterFlush>();
    /** Returns the remaining flushes that no other one is known to follow. */
    const candidates = (): ClusterFlush[] => {
      for (const flushes of remaining) while (chosen.has(flushes.at(-1)!)) flushes.pop();
      const last = [...new Set(remaining.flatMap((flushes) => flushes.slice(-1)))];
      const latest = last.filter((a) => !last.some((b) => this.#precedes(a, b)));
      return latest.length > 0 ? latest : last;
    };
    while (chosen.size < wanted && candidates().length > 0) chosen.add(candidates()[0]!);
    if (chosen.size < wanted) warnings.push(`The AOFs have only ${chosen.size} of the ${wanted} flushes.`);
    const flushes = [...chosen].toReversed();
    const first = flushes.filter((a) => !flushes.some((b) => this.#precedes(b, a)));
    if (candidates().every((other) => first.every((flush) => this.#precedes(other, flush))))
      return flushes.flat();
    throw new OperatorError(
      [
        "the last flush is ambiguous: the AOFs do not show the order of these flushes, or which of them belong together.",
        ...this.lines(),
        "Add the --flush-id of the flush to undo. If it has reached several shards, separate their IDs with commas.",
      ].join("\n"),
    );
  }

  /** Describes what else the operator may have meant by the last `wanted` flushes. */
  #reportAssumptions(
    chosen: ReadonlySet<FlushRecord>,
    wanted: number,
    warnings: string[],
    notes: string[],
  ): void {
    for (const flush of new Set(Array.from(chosen, (record) => this.#flushOf.get(record)!))) {
      const seconds = new Set(flush.map(({ second }) => second));
      const isUntimed = seconds.has(undefined);
      if (flush.length === 1 || (seconds.size === 1 && !isUntimed)) continue;
      // This is normal for the FLUSHALL of a cluster: timestamps are off by default, and a shard can take seconds.
      (isFlushAll(flush[0]!) ? notes : warnings).push(
        `The flushes ${idsOf(flush)} are undone as one flush, although their times ${isUntimed ? "are unknown" : "differ"}. If one of them was intended, its shard gets outdated keys: pass only the other IDs in --flush-id.`,
      );
    }
    const perShard = this.#records.flatMap((records) =>
      records.filter(({ isRepeat }) => !isRepeat).slice(-wanted),
    );
    if (wanted > 1 && !perShard.every((record) => chosen.has(record)))
      warnings.push(
        `--flushes counts the flushes of the whole cluster. To undo the last ${wanted} of each AOF, pass --flush-id ${idsOf(perShard)} instead.`,
      );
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
    const gap = Math.min(...b.map((y) => earliestSecond(y, y.history))) - Math.max(...a.map(latestSecond));
    return gap > (mayBeOne ? MANUAL_GAP_SECONDS : 0);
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
          return shards[0]!.map((_, i) => shards.map((shard) => shard[i]!));
      }
      // The numbers differ after a rewrite of one AOF. Without timestamps, a flush that ends every AOF is one flush.
      const final = burst.filter(
        ({ history, writes }) => history.lastSecond === undefined && history.end.writes === writes + 1,
      );
      if (final.length !== this.#usedShards) return this.#match(burst, smallerGaps);
      const earlier = burst.filter((record) => !final.includes(record));
      return this.#match(earlier, smallerGaps).concat([final]);
    });
  }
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
