// Imports a live deployment into another: plan, first copy, optional following, and count check.
import type { OperatorUi } from "../../admin/operator-ui.ts";
import { indexCountText, sum } from "../../base/numbers.ts";
import { OperatorError } from "../../client/errors.ts";
import { monotonicMs } from "../../io/clock.ts";
import { keyText, RdbError } from "../../rdb/errors.ts";
import { CLOCK_STEP_MS, ExpiryShift, withClocks } from "../clocks.ts";
import { requireIdle, requireWhole } from "../completeness.ts";
import { followUntilStopped, type LoopOptions, staysIdle } from "../follow/loop.ts";
import { followWithPsync } from "../follow/psync/replicator.ts";
import { followWithTracking } from "../follow/tracking/replicator.ts";
import { type KeySink, type KeySource, warningLine } from "../model.ts";
import { nonZero, type Skipped, skippedLines } from "../omissions.ts";
import { AWAITING_SNAPSHOT, blendedFraction, type Position, rateText, withProgress } from "../progress.ts";
import { SelectingSink } from "../selection.ts";
import { Meter, overrideSink, shiftedSink } from "../sinks.ts";
import { indexesLeftOut, readIndexes, storedFormOf } from "../source/live/indexes.ts";
import { withLiveMasters } from "../source/live/masters.ts";
import { psyncSource } from "../source/psync.ts";
import { PsyncRefused } from "../source/replica-link.ts";
import { scanSource } from "../source/scan.ts";
import { isDecodingError, isUnknownFormat } from "../source/values.ts";
import type { CountCheck, ExpectedKeys } from "../target/destination.ts";
import { TargetIndexes } from "../target/indexes.ts";
import { UNFINISHED_SOURCE } from "../target/marker.ts";
import type { TargetWriter } from "../target/writer.ts";
import { compareCounts, type CountComparison, keysText } from "./count-check.ts";
import { hasChangedBetween, readKeyStats } from "./key-stats.ts";
import type { ImportOptions, ImportReport, PlanReport } from "./model.ts";
import { refuseVisibleMarker } from "./overlap.ts";
import { type ImportPlan, planImport } from "./plan.ts";
import { emptyTarget } from "./rerun.ts";

const HIDDEN_CLOCK =
  "The clocks of the source and the target could not be compared, so the expired keys may be alive on the source. Allow TIME for both users.";
const CHANGED_CLOCK =
  "The clock of the source or the target was set during the import, so expiry times may be wrong. Check them with slotmesh verify.";
const STOPPED_EARLY =
  "the import was stopped while the source was receiving writes, so the target is incomplete. Do not switch.";
const STOP_WRITERS = "Stop its writers and run the same command again, or import with --follow.";
const STAYED_IDLE = "The source has stayed idle. It is safe to switch if the writers are stopped.";
const START_OVER = "Run the same command again to start over.";
const AFTER_RELEASE =
  "Clients may be using the target, because it has been safe to switch. A new import therefore needs an empty target or --replace, which overwrites their writes.";

/** Returns only the plan for a dry run. Rejects with an OperatorError, also if the copy is not known to be whole. */
export async function importData(options: ImportOptions, ui: OperatorUi): Promise<PlanReport | ImportReport> {
  const plan = await planImport(options);
  const isConfirmed = await ui.confirm(plan.text, "Import?");
  const report: PlanReport = {
    ok: true,
    dryRun: !isConfirmed,
    source: `${options.source.host}:${options.source.port}`,
    target: `${options.target.host}:${options.target.port}`,
    method: plan.method,
    follow: options.follow !== undefined,
    warnings: plan.warnings,
  };
  if (!isConfirmed) return report;
  ui.interruptMessage = () => "The import is incomplete. Run the same command again to start it over.";
  const writer = await plan.destination.begin();
  await refuseVisibleMarker(plan, plan.destination).catch((error: unknown) => {
    writer.close();
    throw error;
  });
  const run = new ImportRun(plan, options, writer, ui);
  try {
    return { ...report, ...(await run.run()) };
  } catch (error) {
    if (error instanceof OperatorError && plan.destination.isReleased)
      throw new OperatorError(`${error.message}\n${AFTER_RELEASE}`);
    if (options.method !== undefined) throw error;
    if (error instanceof PsyncRefused) ui.printLine(`Starting over without PSYNC: ${error.message}`);
    else if (plan.method === "psync" && !run.isCopied && isDecodingError(error))
      ui.printLine("Starting over without PSYNC: the snapshot has a format that slotmesh cannot read.");
    else throw error;
    await writer.flushed();
  } finally {
    writer.close();
  }
  return await importData({ ...options, method: "scan" }, ui);
}

/** Replaces the advice to skip a key of a snapshot if a scan can read the key. */
const preferringScan = (sink: KeySink): KeySink =>
  overrideSink(sink, {
    unsupported(key, description, server) {
      if (!isUnknownFormat(description)) return sink.unsupported(key, description, server);
      const cause = new RdbError(`key ${keyText(key.key)} is ${description}`);
      throw new OperatorError(
        `${cause.message}, which slotmesh cannot decode. Pass --method scan to read it with ordinary commands.`,
        { cause },
      );
    },
  });

const isConclusive = ({ result }: CountComparison): boolean => result === "equal" || result === "complete";

function verdictText(comparison: CountComparison): string {
  const verdict = isConclusive(comparison)
    ? "passed"
    : "inconclusive: it does not prove that the target is complete";
  return `Count check ${verdict}. The target has ${keysText(comparison.targetKeys)}. ${comparison.text}`;
}

class ImportRun {
  /** True once the first copy is complete. */
  isCopied = false;
  readonly #sink: SelectingSink;
  readonly #meter: Meter;
  readonly #indexes: TargetIndexes;
  readonly #printedWarnings = new Set<string>();
  #firstCopy = { keys: 0, libraries: 0, indexes: 0, elapsedMs: 0 };

  constructor(
    private readonly plan: ImportPlan,
    private readonly options: ImportOptions,
    private readonly writer: TargetWriter,
    private readonly ui: OperatorUi,
  ) {
    this.#sink = new SelectingSink(plan.selection, writer, (database, key) => writer.slotOf(database, key));
    const prefersScan = plan.method === "psync" && plan.selection.options.skipsUnsupported !== true;
    const sink = overrideSink(this.#sink, { gap: (text) => this.#onGap(text) });
    this.#meter = new Meter(shiftedSink(prefersScan ? preferringScan(sink) : sink, plan.shift));
    this.#indexes = new TargetIndexes(
      plan.target,
      this.#sink.indexes,
      options.replaces === true ? "replace" : "refuse",
    );
  }

  async run(): Promise<Omit<ImportReport, Exclude<keyof PlanReport, "warnings">>> {
    const { plan, options, ui } = this;
    if (plan.emptiesTarget) await emptyTarget(plan, this.writer);
    const { text, ...countCheck } = options.follow
      ? await this.#copyAndFollow(options.follow)
      : await this.#copyOnce();
    const warnings = this.#warnings();
    const { expiredKeys } = this.writer;
    const { unselectedKeys = 0, ...skipped } = this.#skipped();
    const omitted = skippedLines({ expiredKeys, unselectedKeys, ...skipped });
    for (const line of [text, ...omitted, ...this.#sink.skippedLines(), ...warnings.map(warningLine)])
      ui.printLine(line);
    return {
      ...this.#firstCopy,
      unsupportedKeys: Object.fromEntries(this.#sink.skippedTypes),
      expiredKeys,
      unselectedKeys,
      skipped,
      warnings,
      countCheck,
    };
  }

  #skipped(): Skipped {
    const { omissions, unselectedKeys } = this.#sink;
    return {
      ...(this.plan.method === "psync" ? { unselectedKeys } : nonZero(this.plan.unselected)),
      ...omissions.counts,
      ...this.writer.omissions.counts,
      ...this.#indexes.omissions.counts,
    };
  }

  /** The plan cannot warn of a pattern without matches if the source denies SCAN. */
  #warnings(): string[] {
    const { plan, writer } = this;
    const selectedKeys = writer.keys + writer.expiredKeys + sum(this.#sink.skippedTypes.values());
    const warnings = [...plan.warnings, ...plan.selection.matchWarnings(selectedKeys)];
    return [...new Set([...warnings, ...this.#sourceWarnings])];
  }

  #onGap(text: string): void {
    requireWhole([text], this.options);
    this.#sink.gap(text);
  }

  async #clockGaps(): Promise<string[]> {
    const { source, target, selection, shift, hasHiddenClock } = this.plan;
    if (hasHiddenClock) return this.writer.expiredKeys > 0 ? [HIDDEN_CLOCK] : [];
    // The import is complete, so the source may be gone.
    const sides = await Promise.all([source, target].map(withClocks)).catch(() => undefined);
    const current = sides && new ExpiryShift(sides[0]!.shards, sides[1]!.shards, selection);
    return current !== undefined && current.distanceMs(shift) > 2 * CLOCK_STEP_MS ? [CHANGED_CLOCK] : [];
  }

  get #sourceWarnings(): string[] {
    return [...this.#sink.warnings, ...this.#sink.indexes.skipped, ...this.#indexes.warnings];
  }

  /** A scan yields no indexes, and no notice of their changes. */
  async #listIndexes(): Promise<void> {
    const { source, selection } = this.plan;
    const listed = await withLiveMasters(source, ({ all }) => readIndexes(all));
    if (listed === undefined) return;
    const { indexes } = this.#sink;
    const unreadable = selection.targetIndexes(listed).filter(({ options }) => options === undefined);
    if (unreadable.length > 0) this.#sink.loss(indexesLeftOut(source, unreadable));
    indexes.replace(storedFormOf(listed).filter(({ database }) => selection.includesIndexesOf(database)));
  }

  async #updateIndexes(): Promise<void> {
    if (this.plan.method === "scan" && this.plan.selection.includesLibraries) await this.#listIndexes();
    await this.#indexes.update();
    if (!this.options.follow) return;
    // The final report may be days away.
    for (const warning of this.#sourceWarnings) {
      if (!this.#printedWarnings.has(warning)) this.ui.printLine(warningLine(warning));
      this.#printedWarnings.add(warning);
    }
  }

  async #copyOnce(): Promise<CountComparison> {
    const { plan, options, writer } = this;
    const { source } = plan;
    const ifUnknown = options.allowsLiveSource === true ? undefined : true;
    const before = await readKeyStats(source);
    const supersededValues = await (plan.method === "psync" ? this.#readSnapshots() : this.#scan());
    const comparison = await compareCounts(plan, {
      hasChanged: async () => hasChangedBetween(before, await readKeyStats(source)) ?? ifUnknown,
    });
    if (comparison.result === "source-changed") requireIdle([`${comparison.text} ${STOP_WRITERS}`], options);
    const check = await this.#finish(comparison, {
      least: writer.keys - supersededValues,
      most: writer.keys,
    });
    return {
      ...comparison,
      text: isConclusive(comparison) ? `${check.text}\n${comparison.text}` : verdictText(comparison),
    };
  }

  /** Returns the number of values that were written more than once. */
  async #scan(): Promise<number> {
    const { source, decoder, selection } = this.plan;
    const keys = scanSource(source, decoder, selection, { largeValueBytes: this.options.largeValueBytes });
    await this.#showCopy(keys, keys.read(this.#meter.sink));
    return keys.supersededValues;
  }

  /** The snapshots are from different moments, so a slot that moves between them would be in none, or in two. */
  #readSnapshots(): Promise<0> {
    const { source, decoder } = this.plan;
    return withLiveMasters(source, async (masters) => {
      const keys = psyncSource(source, decoder);
      await this.#showCopy(keys, keys.read(this.#meter.sink));
      await masters.check();
      return 0 as const;
    });
  }

  async #copyAndFollow(startLoop: () => LoopOptions): Promise<CountComparison> {
    const { plan, writer, ui } = this;
    const { destination } = plan;
    writer.hasAppended = true;
    const options = {
      ...plan,
      sink: this.#meter.sink,
      writer,
      indexes: { source: this.#sink.indexes, update: () => this.#updateIndexes() },
      largeValueBytes: this.options.largeValueBytes,
      hasOtherKeys: !destination.wasEmpty,
      mayPrune: () => plan.prunes && !destination.isReleased,
    };
    const replicator = plan.method === "psync" ? followWithPsync(options) : followWithTracking(options);
    let wasEarly = false;
    const stoppedEarly = (): OperatorError =>
      new OperatorError(destination.isReleased ? STOPPED_EARLY : `${STOPPED_EARLY} ${START_OVER}`);
    const follow = async (): Promise<CountComparison> => {
      await this.#showCopy(replicator, replicator.copied);
      ui.interruptMessage = () =>
        `The target may lack the last writes. ${destination.isReleased ? AFTER_RELEASE : START_OVER}`;
      const loop = startLoop();
      const release = (): Promise<void> => writer.confirm().then(() => destination.release());
      wasEarly = (await followUntilStopped(replicator, loop, release)) !== "safe";
      if (wasEarly && !(await staysIdle(replicator, loop))) throw stoppedEarly();
      if (plan.method === "scan") await this.#updateIndexes();
      const { writes } = await replicator.lag();
      return await compareCounts(plan, {
        hasChanged: async () => (await replicator.lag()).writes !== writes,
        catchUp: () => replicator.catchUp(),
      });
    };
    const comparison = await Promise.race([follow(), replicator.failure, writer.failure]).finally(() =>
      replicator.close(),
    );
    if (comparison.result === "source-changed") throw stoppedEarly();
    // The number of written keys means nothing after following, so the destination checks only for evictions.
    await this.#finish(comparison, { least: 0, most: Infinity });
    if (wasEarly) ui.printLine(STAYED_IDLE);
    return { ...comparison, text: verdictText(comparison) };
  }

  /** Shows the progress of the first copy until the target has acknowledged it. */
  async #showCopy(source: Pick<KeySource, "fraction">, copied: Promise<void>): Promise<void> {
    const { plan, writer, ui } = this;
    const meter = this.#meter;
    const startedAtMs = monotonicMs();
    const position = (): Position => ({
      keys: writer.keys,
      bytes: meter.bytes,
      fraction: blendedFraction(source.fraction, meter, plan.datasetBytes),
      obstacle: plan.method === "psync" && meter.keys === 0 ? AWAITING_SNAPSHOT : undefined,
    });
    await withProgress(ui, "importing", position, () => copied.then(() => writer.flushed()));
    this.isCopied = true;
    if (this.#sink.isUnfinished) this.#onGap(UNFINISHED_SOURCE);
    await this.#updateIndexes();
    const indexes = this.#indexes.count;
    const elapsedMs = Math.round(monotonicMs() - startedAtMs);
    this.#firstCopy = { keys: writer.keys, libraries: writer.libraries, indexes, elapsedMs };
    ui.printLine(`Imported ${rateText(position(), elapsedMs)}.`);
    if (indexes > 0) ui.printLine(`Created ${indexCountText(indexes)}.`);
  }

  /** A refusal leaves the marker on the target, so that the import can run again. */
  async #finish({ result, text }: CountComparison, expected: ExpectedKeys): Promise<CountCheck> {
    if (result === "unchecked") requireWhole([text], this.options);
    for (const gap of await this.#clockGaps()) this.#onGap(gap);
    const check = await this.plan.destination.finish(expected);
    if (!check.ok) throw new OperatorError(check.text);
    return check;
  }
}
