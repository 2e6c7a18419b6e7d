// Chooses one AOF of each shard, and the position at which its replay stops.
import { count } from "../../../../base/numbers.ts";
import { OperatorError } from "../../../../client/errors.ts";
import type { FlushRecord } from "./cluster-flushes.ts";
import {
  ClusterFlushes,
  earliestSecond,
  type Findings,
  type FlushChoice,
  flushText,
  latestSecond,
  timeText,
} from "./flushes.ts";
import type { AofHistory, AofPosition } from "./history.ts";
import { checkLaterImports } from "./moves.ts";
import type { AofFile, OpenAof } from "./open-aof.ts";
import type { AofShard } from "./shards.ts";

/** Before a flush, or after the writes of a Unix second. */
export type StopPoint = FlushChoice | { readonly untilSecond: number };

export interface Cut {
  readonly shard: AofShard;
  readonly history: AofHistory;
  readonly end: AofPosition;
  /** Other files whose replay gives the data at `end`. Default: those of the history are replayed. */
  readonly files?: readonly AofFile[];
  /** Set if the replay stops before a flush. */
  readonly flush?: FlushRecord | undefined;
  /** The databases that `flush` has emptied, without those of the shard's earlier cuts. */
  readonly flushedDatabases: readonly number[];
}

export interface Cuts {
  /** Oldest first within a shard, which has several if the chosen flushes have emptied different databases. */
  readonly cuts: readonly Cut[];
  /** Lines for the plan, which explain the choice of flushes. */
  readonly notes: readonly string[];
  /** See `ChosenFlushes`. */
  readonly doubt: string | undefined;
}

const OTHER_SOURCE = "Add the directory of a replica whose AOF is older, or restore a backup.";

/** Rejects with an OperatorError if the AOFs lack the requested history. */
export async function chooseCuts(
  shards: readonly AofShard[],
  stop: StopPoint | undefined,
  scan: (aof: OpenAof) => Promise<AofHistory>,
  findings: Findings,
): Promise<Cuts> {
  const { warnings, gaps } = findings;
  let cuts: Cut[] = [];
  const notes: string[] = [];
  let doubt: string | undefined;
  for (const shard of shards) cuts.push(cutOf(shard, await scan(shard.aofs[0]!)));
  if (stop !== undefined) {
    // Replicas rewrite their AOFs at other times than their masters.
    const { earliest } = flushTimes(cuts);
    const lacksHistory = (cut: Cut): boolean =>
      "untilSecond" in stop
        ? (cut.history.firstSecond ?? Infinity) > stop.untilSecond
        : mayHaveLostFlush(cut, earliest);
    for (const [i, shard] of shards.entries())
      for (const aof of shard.aofs.slice(1)) {
        if (!lacksHistory(cuts[i]!)) break;
        const cut = cutOf(shard, await scan(aof));
        // An AOF that ends before the stop point may have missed writes.
        const reachesStop =
          "untilSecond" in stop ? cut.end !== cut.history.end : cut.history.flushes.length > 0;
        if (!lacksHistory(cut) && reachesStop) cuts[i] = cut;
      }
    if ("untilSecond" in stop) {
      checkTimes(cuts, stop.untilSecond, warnings);
      await checkLaterImports(
        cuts.map(({ history }) => history),
        gaps,
      );
    } else {
      const flushes = new ClusterFlushes(cuts.map(({ history }) => history));
      checkRewrites(cuts, stop, flushes, gaps);
      const chosen = flushes.choose(stop, findings, notes);
      cuts = cuts.flatMap((cut) => cutsBefore(cut, chosen.records));
      doubt = chosen.doubt;
      const others = flushes.lines(new Set(chosen.records));
      if (others.length > 0) notes.push("Flushes that are not undone:", ...others);
      checkOtherShards(cuts, stop, findings);
    }
  }
  for (const { shard, history, end } of cuts) {
    if (history.isTorn && end === history.end)
      warnings.push(
        `${end.file.path} ends with an incomplete command or transaction of ${count(end.file.sizeBytes - end.offset, "byte")}, which is left out.`,
      );
    if (history.aof !== shard.aofs[0])
      warnings.push(`${shard.aofs[0]!.path} lacks the requested history, so ${history.aof.path} is used.`);
  }
  return { cuts, notes, doubt };
}

function cutOf(shard: AofShard, history: AofHistory): Cut {
  return { shard, history, end: history.afterUntil ?? history.end, flushedDatabases: [] };
}

function cutsBefore(whole: Cut, flushes: readonly FlushRecord[]): Cut[] {
  const cuts: Cut[] = [];
  const own = flushes.filter(({ history }) => history === whole.history);
  for (const flush of own.toSorted((a, b) => a.writes - b.writes)) {
    const earlier = new Set(cuts.flatMap((cut) => cut.flushedDatabases));
    const flushedDatabases = flush.databases.filter((database) => !earlier.has(database));
    if (flushedDatabases.length > 0) cuts.push({ ...whole, end: flush, flush, flushedDatabases });
  }
  return cuts.length > 0 ? cuts : [whole];
}

/** Returns bounds for the times of the AOFs' last flushes. */
function flushTimes(cuts: readonly Cut[]): { readonly earliest: number; readonly latest: number } {
  const from = cuts.flatMap(({ history }) =>
    history.flushes.slice(-1).map((flush) => earliestSecond(flush, history)),
  );
  const to = cuts.flatMap(({ history }) => history.flushes.slice(-1).map(latestSecond));
  return { earliest: from.length === 0 ? 0 : Math.min(...from), latest: Math.max(-1, ...to) };
}

const mayHaveLostFlush = ({ history }: Cut, earliest: number): boolean =>
  history.flushes.length === 0 && history.aof.isRewritten && (history.baseSecond ?? 0) >= earliest;

/** A flush reaches only one master, so an AOF without a flush is either intact or has lost it in a rewrite. */
function checkRewrites(
  cuts: readonly Cut[],
  choice: FlushChoice,
  flushes: ClusterFlushes,
  gaps: string[],
): void {
  const { earliest, latest } = flushTimes(cuts);
  const known = flushes.lines();
  for (const { history } of cuts.filter((cut) => mayHaveLostFlush(cut, earliest))) {
    const { aof, baseSecond = 0, isBaseEmpty } = history;
    const text = `${aof.path} has no FLUSHALL or FLUSHDB since its rewrite at ${timeText(baseSecond)}`;
    const otherwise =
      known.length > 0 ? ` To undo a flush of the other shards, add its flag:\n${known.join("\n")}` : "";
    if ("flushes" in choice && (baseSecond > latest || (baseSecond === latest && isBaseEmpty)))
      throw new OperatorError(`${text}: the rewrite has removed the history. ${OTHER_SOURCE}${otherwise}`);
    gaps.push(`${text}. If this shard was flushed, the rewrite has removed the history.`);
  }
  if (known.length === 0)
    throw new OperatorError(
      "no AOF has a FLUSHALL or FLUSHDB. Name the directories of all shards, or restore a backup with --keep-existing.",
    );
}

/** Reports what the shards without a chosen flush cannot supply. */
function checkOtherShards(cuts: readonly Cut[], choice: FlushChoice, { warnings, gaps }: Findings): void {
  const others = cuts.filter(({ flush }) => flush === undefined);
  const undone = new Set(cuts.flatMap(({ flush }) => flush?.databases.join() ?? []));
  for (const { history } of others) {
    const last = history.flushes.at(-1);
    if (last !== undefined && undone.has(last.databases.join()))
      ("flushIds" in choice ? warnings : gaps).push(
        `The shards were flushed at different times. The ${flushText(last)} in ${history.aof.path} is not undone.`,
      );
  }
  // A shard that is replayed to its end no longer has the slots that it has exported.
  for (const { history, end } of cuts)
    if (others.length > 0 && history.lastImportWrites > end.writes)
      gaps.push(
        `${history.aof.path} has imported slots since the flush. Their keys are only in the cluster.`,
      );
}

function checkTimes(cuts: readonly Cut[], second: number, warnings: string[]): void {
  const histories = cuts.map(({ history }) => history);
  const unstamped = histories.find(({ firstSecond }) => firstSecond === undefined);
  if (unstamped !== undefined)
    throw new OperatorError(
      `${unstamped.aof.path} has no timestamps, so no time is available: --until needs aof-timestamp-enabled yes on the node. --before-flush works without timestamps.`,
    );
  const first = Math.max(...histories.map(({ firstSecond }) => firstSecond!));
  const last = Math.max(first, ...histories.map(({ lastSecond = 0 }) => lastSecond));
  const available = `Times from ${timeText(first)} to ${timeText(last)} are available.`;
  const { aof, baseSecond } = histories.find(({ firstSecond }) => firstSecond === first)!;
  const cause =
    aof.isRewritten && baseSecond === first ? "a rewrite has removed the history" : "no time is known";
  if (second < first)
    throw new OperatorError(`${aof.path}: ${cause} before ${timeText(first)}. ${available} ${OTHER_SOURCE}`);
  if (second > last)
    warnings.push(`${timeText(second)} is after the last write, so nothing is left out. ${available}`);
}

/** The line of a plan. With `isOnlyFlushed`, the target keeps the later writes, so none is reported as left out. */
export function cutText({ history, end, flush }: Cut, isOnlyFlushed: boolean): string {
  const { aof, firstSecond, lastSecond } = history;
  const start = lastSecond === undefined ? "up" : timeText(firstSecond!);
  const times = ` (${start} to ${timeText(lastSecond ?? history.end.file.changedAtSecond)})`;
  const leftOut = `leaving out ${count(history.end.writes - end.writes, "write")}`;
  if (flush === undefined) return `${aof.path}${times}: ${end === history.end ? "to its end" : leftOut}`;
  return `${aof.path}${times}: up to flush ${flush.id} (${flushText(flush)})${isOnlyFlushed ? "" : `, ${leftOut}`}`;
}
