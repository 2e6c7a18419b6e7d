// Chooses one AOF of each shard, and the position at which its replay stops.
import { count } from "../../../../admin/text/numbers.ts";
import { OperatorError } from "../../../../client/errors.ts";
import type { AofHistory, AofPosition, Flush } from "./history.ts";
import type { OpenAof } from "./open-aof.ts";
import type { AofShard } from "./shards.ts";

/** Before the last `flushes` flushes of each AOF, or after the writes of a Unix second. */
export type StopPoint = { readonly flushes: number } | { readonly untilSecond: number };

export interface Cut {
  readonly shard: AofShard;
  readonly history: AofHistory;
  readonly end: AofPosition;
  /** Set if the replay stops before a flush. */
  readonly flush?: Flush | undefined;
}

/** Flushes that are further apart are probably not the same accident. */
const SAME_ACCIDENT_SECONDS = 60;
const OTHER_SOURCE = "Add the directory of a replica whose AOF is older, or restore a backup.";
const EARLIER_FLUSH =
  "A shard that stops at an earlier, intended flush supplies outdated keys: name only the other shards' directories";

const timeText = (second: number): string => new Date(second * 1000).toISOString().replace(".000", "");

/** Rejects with an OperatorError if the AOFs lack the requested history. */
export async function chooseCuts(
  shards: readonly AofShard[],
  stop: StopPoint | undefined,
  scan: (aof: OpenAof) => Promise<AofHistory>,
  warnings: string[],
): Promise<Cut[]> {
  const cuts: Cut[] = [];
  for (const shard of shards) cuts.push(cutOf(shard, await scan(shard.aofs[0]!), stop));
  if (stop !== undefined) {
    // Replicas rewrite their AOFs at other times than their masters.
    const { earliest } = flushTimes(cuts);
    const lacksHistory = (cut: Cut): boolean =>
      "flushes" in stop
        ? mayHaveLostFlush(cut, earliest)
        : (cut.history.firstSecond ?? Infinity) > stop.untilSecond;
    for (const [i, shard] of shards.entries())
      for (const aof of shard.aofs.slice(1)) {
        if (!lacksHistory(cuts[i]!)) break;
        const cut = cutOf(shard, await scan(aof), stop);
        // An AOF that ends before the stop point may have missed writes.
        if (!lacksHistory(cut) && cut.end !== cut.history.end) cuts[i] = cut;
      }
    if ("flushes" in stop) checkFlushes(cuts, stop.flushes, warnings);
    else checkTimes(cuts, stop.untilSecond, warnings);
  }
  for (const { shard, history, end } of cuts) {
    if (history.isTorn && end === history.end)
      warnings.push(
        `${end.file.path} ends with an incomplete command or transaction of ${count(end.file.sizeBytes - end.offset, "byte")}, which is left out.`,
      );
    if (history.aof !== shard.aofs[0])
      warnings.push(`${shard.aofs[0]!.path} lacks the requested history, so ${history.aof.path} is used.`);
    else if (!shard.hasMaster && end === history.end)
      warnings.push(
        `${history.aof.path} is not from its shard's current master, and may lack the latest writes.`,
      );
  }
  return cuts;
}

function cutOf(shard: AofShard, history: AofHistory, stop: StopPoint | undefined): Cut {
  const flush =
    stop && "flushes" in stop ? (history.flushes.at(-stop.flushes) ?? history.flushes[0]) : undefined;
  return { shard, history, flush, end: flush ?? history.afterUntil ?? history.end };
}

/** Returns bounds for the times of the chosen flushes. Without timestamps, the ages of the files supply them. */
function flushTimes(cuts: readonly Cut[]): { readonly earliest: number; readonly latest: number } {
  const from = cuts.flatMap(({ flush, history }) => (flush ? (flush.second ?? history.baseSecond ?? 0) : []));
  const to = cuts.flatMap(({ flush }) => (flush ? (flush.second ?? flush.file.changedAtSecond) : []));
  return { earliest: from.length === 0 ? 0 : Math.min(...from), latest: Math.max(-1, ...to) };
}

const mayHaveLostFlush = ({ flush, history }: Cut, earliest: number): boolean =>
  flush === undefined && history.aof.isRewritten && (history.baseSecond ?? 0) >= earliest;

/** A flush reaches only one master, so an AOF without a flush is either intact or has lost it in a rewrite. */
function checkFlushes(cuts: readonly Cut[], wanted: number, warnings: string[]): void {
  const { earliest, latest } = flushTimes(cuts);
  const flushed = cuts.filter(({ flush }) => flush !== undefined);
  for (const { history } of cuts.filter((cut) => mayHaveLostFlush(cut, earliest))) {
    const { aof, baseSecond = 0, isBaseEmpty } = history;
    const text = `${aof.path} has no FLUSHALL or FLUSHDB since its rewrite at ${timeText(baseSecond)}`;
    const otherwise = flushed.length > 0 ? " To omit this shard, name only the other directories." : "";
    if (baseSecond > latest || (baseSecond === latest && isBaseEmpty))
      throw new OperatorError(`${text}: the rewrite has removed the history. ${OTHER_SOURCE}${otherwise}`);
    warnings.push(`${text}. If this shard was flushed, the rewrite has removed the history.`);
  }
  if (flushed.length === 0)
    throw new OperatorError("no AOF has a FLUSHALL or FLUSHDB. To restore all writes, omit --before-flush.");
  const seconds = flushed.flatMap(({ flush }) => flush?.second ?? []);
  const counts = new Set(flushed.map(({ history }) => history.flushes.length));
  if (Math.max(...seconds) - Math.min(...seconds) > SAME_ACCIDENT_SECONDS)
    warnings.push(`The shards were flushed at different times. ${EARLIER_FLUSH}, or use --until.`);
  else if (seconds.length < flushed.length && counts.size > 1)
    warnings.push(`The AOFs have different numbers of flushes. ${EARLIER_FLUSH}.`);
  for (const { history, end } of flushed) {
    const { aof, flushes, lastImportWrites } = history;
    if (flushes.length < wanted)
      warnings.push(`${aof.path} has only ${flushes.length} of the ${wanted} flushes.`);
    // A shard that is replayed to its end no longer has the slots that it has exported.
    if (flushed.length < cuts.length && lastImportWrites > end.writes)
      warnings.push(`${aof.path} has imported slots since the flush. Their keys are only in the cluster.`);
  }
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

/** The line of a plan. */
export function cutText({ history, end, flush }: Cut): string {
  const { aof, firstSecond, flushes, lastSecond } = history;
  const start = lastSecond === undefined ? "up" : timeText(firstSecond!);
  const times = ` (${start} to ${timeText(lastSecond ?? history.end.file.changedAtSecond)})`;
  const leftOut = `leaving out ${count(history.end.writes - end.writes, "write")}`;
  if (flush === undefined) return `${aof.path}${times}: ${end === history.end ? "to its end" : leftOut}`;
  const time = flush.second === undefined ? "" : ` at ${timeText(flush.second)}`;
  return `${aof.path}${times}: up to flush ${flushes.indexOf(flush) + 1} of ${flushes.length}${time}, ${leftOut}`;
}
