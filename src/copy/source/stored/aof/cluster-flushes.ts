// Finds the records that belong to one flush. A client flushes a cluster by sending the command to each master, and
// nothing in the AOFs links those records. They are one flush if they have the same databases, and if their times
// agree or, without timestamps, their numbers. Only an AOF that began later may have fewer.
import { DATABASE_COUNT } from "../../../../../assembly/abi.ts";
import type { AofHistory, Flush } from "./history.ts";

export interface FlushRecord extends Flush {
  /** `2.3` is the third flush in the second shard's AOF. Later writes do not change it. In a bucket, the second number is the offset in the log. */
  readonly id: string;
  readonly history: AofHistory;
  /** True if a flushed database has received a write since. */
  readonly isRefilled: boolean;
  /** The time of that write, if it is known. */
  readonly refillSecond: number | undefined;
}

/** The records of one flush, at most one per shard. */
export type ClusterFlush = readonly FlushRecord[];

/** The longest delay between two shards if an operator flushes them by hand, and if a program does. */
export const MANUAL_GAP_SECONDS = 60;
const PROGRAM_GAP_SECONDS = 1;

export const isFlushAll = ({ databases }: Flush): boolean => databases.length === DATABASE_COUNT;

/** True if one shard was in use again well before another shard was flushed. */
export const isStaggered = (records: readonly FlushRecord[]): boolean =>
  records.some(({ second = Infinity, refillSecond = Infinity }) =>
    records.some(({ second: later = 0 }) => later > Math.max(refillSecond, second + PROGRAM_GAP_SECONDS)),
  );

/** A pinned database is on one shard at a time, so its flush has one record. */
export const isPinned = ({ databases }: Flush, histories: readonly AofHistory[]): boolean =>
  !databases.includes(0) && histories.some(({ hasMigration }) => hasMigration);

/** Leaves out the flushes that are repeats on all of their shards, because they have removed no key. */
export function flushesOf(records: readonly FlushRecord[], histories: readonly AofHistory[]): ClusterFlush[] {
  const usedShards = histories.filter(({ isBaseEmpty, end }) => !isBaseEmpty || end.writes > 0).length;
  const isShortened = hasShortenedAof(histories);
  return [...Map.groupBy(records, ({ databases }) => databases.join()).values()]
    .flatMap((alike) =>
      match(
        alike,
        { usedShards, isShortened },
        isPinned(alike[0]!, histories) ? [] : [MANUAL_GAP_SECONDS, PROGRAM_GAP_SECONDS],
      ),
    )
    .filter((flush) => flush.some(({ isRepeat }) => !isRepeat));
}

/**
 * Groups records that have the same databases. If every shard has equally many in a burst, the Nth records form a
 * flush. Any other burst is split at the next smaller gap, and finally into single records.
 */
function match(
  records: readonly FlushRecord[],
  aofs: { readonly usedShards: number; readonly isShortened: boolean },
  [gap, ...smallerGaps]: readonly number[],
): ClusterFlush[] {
  if (gap === undefined) return records.map((record) => [record]);
  const split = (part: readonly FlushRecord[]): ClusterFlush[] => match(part, aofs, smallerGaps);
  const { usedShards, isShortened } = aofs;
  return burstsOf(records, gap).flatMap((burst) => {
    const isAll = isFlushAll(burst[0]!);
    // A program's FLUSHALL may have missed a shard that was down, had no slots, or was added later.
    const mayBePartial =
      isAll && gap === PROGRAM_GAP_SECONDS && burst.every(({ second }) => second !== undefined);
    for (const shards of [burst, burst.filter(({ isRepeat }) => !isRepeat)].map(byShard)) {
      const isEven = new Set(shards.map(({ length }) => length)).size === 1;
      if (!isEven || !(mayBePartial || shards.length === usedShards)) continue;
      const flushes = shards[0]!.map((_, i) => shards.map((shard) => shard[i]!));
      // A FLUSHALL stays whole: tools send it to one busy shard after the other, and each can take seconds.
      return flushes.flatMap((flush) => (isStaggered(flush) && !isAll ? split(flush) : [flush]));
    }
    const last = byShard(burst).map((shard) => shard.at(-1)!);
    if (last.length !== usedShards || !(endTogether(last) || (isAll && isShortened))) return split(burst);
    return split(burst.filter((record) => !last.includes(record))).concat([last]);
  });
}

const byShard = (records: readonly FlushRecord[]) => [
  ...Map.groupBy(records, ({ history }) => history).values(),
];
const hasTimestamps = ({ lastSecond }: AofHistory): boolean => lastSecond !== undefined;

/** Without timestamps, a record that ends its AOF has the time of the file. True if all do, and those times agree. */
function endTogether(records: readonly FlushRecord[]): boolean {
  const seconds = records.map(({ file }) => file.changedAtSecond);
  return (
    records.every(({ history, writes }) => !hasTimestamps(history) && history.end.writes === writes + 1) &&
    Math.max(...seconds) - Math.min(...seconds) <= MANUAL_GAP_SECONDS
  );
}

/**
 * True if AOFs without timestamps have different numbers of FLUSHALLs, and those with fewer began later, as after a rewrite
 * or on a new shard.
 */
export function hasShortenedAof(all: readonly AofHistory[]): boolean {
  const histories = all.filter(({ flushes }) => flushes.some(isFlushAll));
  if (histories.some(hasTimestamps)) return false;
  const countIn = ({ flushes }: AofHistory): number =>
    flushes.filter((flush) => isFlushAll(flush) && !flush.isRepeat).length;
  const most = Math.max(...histories.map(countIn));
  const longest = histories.filter((history) => countIn(history) === most);
  const beganLater = (a: AofHistory, b: AofHistory): boolean =>
    (a.baseSecond ?? 0) >=
    (b.baseSecond ?? 0) + (a.aof.isRewritten && !b.aof.isRewritten ? 0 : MANUAL_GAP_SECONDS);
  return (
    longest.length < histories.length &&
    histories.every((a) => longest.includes(a) || longest.every((b) => beganLater(a, b)))
  );
}

/** Splits the records where no flush happened for more than `gap` seconds, unless a shard lacks timestamps. */
function burstsOf(records: readonly FlushRecord[], gap: number): (readonly FlushRecord[])[] {
  if (!records.every(({ history }) => hasTimestamps(history))) return [records];
  const seconds = records.map(({ second = 0 }) => second).toSorted((a, b) => a - b);
  const burstOf = new Map<number, number>();
  let burst = 0;
  for (const [i, second] of seconds.entries()) {
    if (i > 0 && second - seconds[i - 1]! > gap) burst++;
    burstOf.set(second, burst);
  }
  return [...Map.groupBy(records, ({ second = 0 }) => burstOf.get(second)).values()];
}
