// Reads the history in a server's bucket as a source. A scan of the log finds the cuts, and each cut is replayed from
// the last snapshot before it. No replay crosses a RESET entry, because a snapshot follows each of them.
import type { OperatorUi } from "../../../../admin/operator-ui.ts";
import type { Bucket } from "../../../../bucket/bucket.ts";
import { DamagedBucketError, findNewestState } from "../../../../bucket/history.ts";
import type { StoredSnapshot } from "../../../../bucket/layout.ts";
import { readLease } from "../../../../bucket/lease.ts";
import { OperatorError } from "../../../../client/errors.ts";
import type { StoredSource } from "../../../model.ts";
import type { ValueDecoder } from "../../values.ts";
import { committedSnapshots, listLog, type LogFile, snapshotFile } from "./bucket-log.ts";
import { chooseCuts, type Cut, type StopPoint } from "./cut.ts";
import { type Findings, type FlushChoice, timeText } from "./flushes.ts";
import { AofHistory } from "./history.ts";
import { groupByShard } from "./shards.ts";
import { progressOf, replayCuts } from "./source.ts";

interface Scan {
  readonly log: LogFile;
  readonly history: AofHistory;
  /** Set if the scan has ended at a missing or damaged object. */
  readonly damage?: OperatorError;
}

/** Takes no lease. Rejects with an OperatorError, a BucketError or a DiskError. */
export async function openHistory(
  bucket: Bucket,
  stop: StopPoint | undefined,
  decoder: ValueDecoder,
  ui: OperatorUi,
): Promise<StoredSource> {
  // The lease is read first, so every entry that it counts is in the later listings.
  const knownEnd = (await readLease(bucket))?.record.logEnd ?? 0;
  const snapshots = await committedSnapshots(bucket);
  if (snapshots.length > 0) return new BucketHistory(bucket, snapshots, knownEnd, decoder, ui).open(stop);
  await findNewestState(bucket, knownEnd); // names the missing object, if there is one
  throw new OperatorError(`${bucket.url} has no data: its server has not stored a snapshot yet`);
}

class BucketHistory {
  readonly #findings: Findings = { warnings: [], gaps: [] };
  readonly #firstSecond: number;

  constructor(
    private readonly bucket: Bucket,
    private readonly snapshots: readonly StoredSnapshot[],
    private readonly knownEnd: number,
    private readonly decoder: ValueDecoder,
    private readonly ui: OperatorUi,
  ) {
    this.#firstSecond = snapshots[0]!.second;
  }

  async open(stop: StopPoint | undefined): Promise<StoredSource> {
    const { bucket, decoder, snapshots, ui } = this;
    const findings = this.#findings;
    const [until, choice] = stop && "untilSecond" in stop ? [stop.untilSecond] : [undefined, stop];
    const { log, history } = await (choice ? this.#scanForFlushes(choice) : this.#scanUntil(until));
    const cluster = groupByShard([history.aof]);
    const chosen = await chooseCuts(cluster.shards, choice, async () => history, findings);
    const cuts = chosen.cuts.map((cut): Cut => {
      const end = log.snapshot.offset + cut.end.offset;
      const snapshot = snapshots.findLast(
        ({ offset, second }) => offset <= end && second <= (until ?? second),
      )!;
      return { ...cut, files: [snapshotFile(bucket, snapshot), log.slice(snapshot, end)] };
    });
    const firstCut = log.snapshot.offset + cuts[0]!.end.offset;
    const gap = snapshots.findLast(({ kind, offset }) => kind === "reset" && offset > firstCut);
    if (choice !== undefined && gap !== undefined)
      findings.gaps.push(`The log has a gap before ${timeText(gap.second)}, which may hide a later flush.`);
    const title = `${bucket.url} (history of a server since ${timeText(this.#firstSecond)})`;
    const point = stop ?? { untilSecond: history.lastSecond! };
    const facts = { decoder, stop: point, ...findings, title };
    return replayCuts({ ...chosen, cuts }, cluster, facts, ui).catch((error: unknown) => {
      const isExpected = error instanceof OperatorError || error instanceof DamagedBucketError;
      const damaged = snapshots.find(({ key }) => isExpected && error.message.includes(key));
      throw damaged === undefined ? error : this.#withLastTime(error as Error, damaged.second);
    });
  }

  /** @param second default: the newest state */
  async #scanUntil(second = Infinity): Promise<Scan> {
    const first = this.snapshots.findLastIndex((snapshot) => snapshot.second <= second);
    if (first < 0) {
      const { history } = await this.#scan(this.snapshots.length - 1);
      throw new OperatorError(
        `${this.bucket.url} has no history before ${timeText(this.#firstSecond)}. Times from then to ${timeText(history.lastSecond!)} are available. The server's bucket-retention (retentionDays) sets how long history is kept.`,
      );
    }
    const next = this.snapshots[first + 1];
    const scan = await this.#scan(first, second, next?.offset);
    if (scan.damage !== undefined) throw scan.damage;
    const { afterUntil, lastSecond = 0 } = scan.history;
    if (afterUntil !== undefined || second === Infinity) return scan;
    if (next?.kind === "reset")
      this.#findings.gaps.push(
        `The log has a gap from ${timeText(lastSecond)} to ${timeText(next.second)}. The writes of that time are left out.`,
      );
    else if (next === undefined && second > lastSecond)
      this.#findings.warnings.push(
        `${timeText(second)} is after the last write in the bucket, so nothing is left out. Times from ${timeText(this.#firstSecond)} to ${timeText(lastSecond)} are available.`,
      );
    return scan;
  }

  /** Each round scans the log from an earlier snapshot on. Doubling their number keeps the total work linear. */
  async #scanForFlushes(choice: FlushChoice): Promise<Scan> {
    const { bucket, snapshots } = this;
    let oldest = 0;
    let damage: OperatorError | undefined;
    for (let count = 1; ; count *= 2) {
      const first = Math.max(oldest, snapshots.length - count);
      const scan = await this.#scan(first);
      if (scan.damage !== undefined) {
        // The flushes may still follow a snapshot that is newer than the damage.
        damage = scan.damage;
        oldest = snapshots.findIndex(
          ({ offset }) => offset > scan.log.snapshot.offset + scan.history.end.offset,
        );
        if (oldest < 0) throw damage;
      } else if (includesChoice(scan, choice)) return scan;
      else if (first === oldest) {
        if (damage !== undefined) throw damage;
        if (scan.history.flushes.length > 0) return scan;
        throw new OperatorError(
          `${bucket.url} has no FLUSHALL or FLUSHDB since ${timeText(this.#firstSecond)}, when its history begins. To choose a time instead, use --until.`,
        );
      }
    }
  }

  /** Scans the log after the snapshot with the index `first`, but not that snapshot. */
  async #scan(first: number, untilSecond = Infinity, end?: number): Promise<Scan> {
    const { bucket, snapshots } = this;
    const minEnd = end ?? Math.max(this.knownEnd, snapshots.at(-1)!.offset);
    const log = await listLog(bucket, snapshots.slice(first), minEnd, end ?? Infinity);
    const { offset, second } = log.snapshot;
    const aof = {
      path: bucket.url,
      files: [log],
      nodesConf: undefined,
      isRewritten: true,
      logOffset: offset,
    };
    const history = new AofHistory(aof, untilSecond);
    history.baseSecond = history.firstSecond = history.lastSecond = second;
    log.isDone = () => history.afterUntil !== undefined;
    try {
      await history.scan(this.decoder, progressOf(this.ui, "scanning", aof));
      return { log, history };
    } catch (error) {
      if (!(error instanceof DamagedBucketError)) throw error;
      return { log, history, damage: this.#withLastTime(error, history.lastSecond, log.snapshot) };
    }
  }

  /** @param second the first second that may lack writes */
  #withLastTime({ message }: Error, second: number, intact?: StoredSnapshot): OperatorError {
    const file = intact ? `, but ${intact.key} is an RDB file of ${timeText(intact.second)}` : "";
    const advice =
      second > this.#firstSecond
        ? `The last time before the damage is ${timeText(second - 1)}`
        : `No time before the damage is available${file}`;
    return new OperatorError(`${message.replace(/\.$/, "")}. ${advice}.`);
  }
}

/** True if an earlier part of the log cannot change which flushes are undone. */
function includesChoice({ log, history }: Scan, choice: FlushChoice): boolean {
  if ("flushIds" in choice)
    return choice.flushIds.every((id) => Number(id.split(".")[1]) >= log.snapshot.offset);
  const flushes = history.flushes.filter(({ isRepeat }) => !isRepeat);
  const first = flushes
    .filter(({ databases }) => databases.some((database) => !choice.skippedDatabases?.has(database)))
    .at(-choice.flushes);
  // A flush that follows no write in this part may only repeat an earlier one.
  return (
    first !== undefined && flushes.slice(flushes.indexOf(first)).every(({ followsWrite }) => followsWrite)
  );
}
