// Loads a backup, an RDB file or AOFs into a deployment. The source is read twice: the first pass checks and measures it,
// so that damaged files and an unsuitable target are refused before the first write.
import type { OperatorUi } from "../../admin/operator-ui.ts";
import { indexCountText, librariesText } from "../../base/numbers.ts";
import { BucketError } from "../../bucket/store.ts";
import { OperatorError } from "../../client/errors.ts";
import type { Target } from "../../client/resp-client.ts";
import { monotonicMs, nowMs } from "../../io/clock.ts";
import { DiskError, pathAndReasonOf } from "../../io/disk.ts";
import { localClockWarnings, withClocks } from "../clocks.ts";
import { type CompletenessOptions, requireIdle, requireSupported, requireWhole } from "../completeness.ts";
import { type Deployment, surveyDeployment } from "../deployment.ts";
import { type KeySource, type StoredSource, warningLine } from "../model.ts";
import { type Skipped, skippedLines } from "../omissions.ts";
import { rateText, withProgress } from "../progress.ts";
import { SelectingSink, type Selection } from "../selection.ts";
import type { StopPoint } from "../source/stored/aof/cut.ts";
import { findNodeDirectories, inUseWarnings } from "../source/stored/node-directory.ts";
import { openPaths } from "../source/stored/open.ts";
import { StreamSplitter } from "../source/stream-pieces.ts";
import { ValueDecoder } from "../source/values.ts";
import { directiveWarnings } from "../target/checks/directives.ts";
import {
  type CountCheck,
  type DestinationOptions,
  isEmptyOrRerun,
  prepareDestination,
} from "../target/destination.ts";
import { planIndexes, requireSearch, TargetIndexes } from "../target/indexes.ts";
import { RERUN } from "../target/routing/errors.ts";
import type { TargetWriter } from "../target/writer.ts";
import { type Conflict, ConflictList, findConflicts, KeepingRestore, type ReadSource } from "./conflicts.ts";
import { planLines } from "./plan.ts";
import { checkSource, type SourceCheck, sourceWarnings } from "./source-check.ts";

export interface RestoreOptions extends CompletenessOptions {
  /** A backup directory, an RDB file, a directory with AOFs, or an `s3://` URL. */
  readonly path: string;
  /** Further directories with AOFs. Default: none. */
  readonly morePaths?: readonly string[] | undefined;
  /** Where the replay of AOFs stops. Default: at their end. */
  readonly stop?: StopPoint | undefined;
  readonly entry: Target;
  readonly selection: Selection;
  /** True to accept a target that has data. */
  readonly replaces: boolean;
  /** True to add only the keys, libraries and indexes that the target lacks. Default: false. */
  readonly keepsExisting?: boolean | undefined;
  /** With `keepsExisting`, a byte string that precedes the name of a key whose value on the target differs. Default: such a key is skipped. */
  readonly conflictPrefix?: string | undefined;
  /** A larger stream is sent in pieces. Default: 16 MiB. */
  readonly largeStreamBytes?: number | undefined;
  /** True to only warn if the data does not seem to fit. Default: false. */
  readonly skipsMemoryCheck?: boolean | undefined;
  /** True to let the target evict keys, including its own. Default: false. */
  readonly allowsEviction?: boolean | undefined;
}

/** After a dry run, the counts are those of the plan. */
export interface RestoreReport {
  /** False if the count check has failed. */
  readonly ok: boolean;
  readonly dryRun: boolean;
  readonly keys: number;
  readonly libraries: number;
  /** The search indexes that were created. */
  readonly indexes: number;
  /** The keys that had expired before they could be written. */
  readonly expiredKeys: number;
  /** The keys that `--match` or `--skip-db` has left out. */
  readonly unselectedKeys: number;
  /** The keys that `--skip-unsupported` has left out, by the description of their type. */
  readonly unsupportedKeys: Readonly<Record<string, number>>;
  /** Everything else that was skipped. */
  readonly skipped: Skipped;
  /** The first keys that both sides have. Empty unless a flush is undone or `keepsExisting` has written. */
  readonly conflicts: readonly Conflict[];
  readonly warnings: readonly string[];
  /** Absent after a dry run. */
  readonly countCheck?: CountCheck;
  /** Excludes the wait for the confirmation. */
  readonly elapsedMs: number;
}

const ONLY_FLUSHED =
  "The target has data, so it gets only what the flush removed. Other databases, other shards and functions stay as they are.";
const OVERWRITING =
  "An overwritten key loses its later writes. To keep both values, use --keep-existing with --conflict-prefix instead.";
const OUTDATED =
  "The target has the keys as they were read. To restore the newer files, empty it or pass --replace.";
const PARTIAL = `The target may have a part of the keys. To complete the restore, ${RERUN}.`;

/** Rejects with an OperatorError, a DiskError or a BucketError. */
export async function restore(options: RestoreOptions, ui: OperatorUi): Promise<RestoreReport> {
  const { path, entry, selection, replaces, keepsExisting = false } = options;
  const startedAtMs = monotonicMs();
  const splitter = new StreamSplitter(options.largeStreamBytes);
  const decoder = new ValueDecoder(splitter);
  const stop = options.stop && { ...options.stop, skippedDatabases: selection.options.skippedDatabases };
  const paths = [path, ...(options.morePaths ?? [])];
  const directories = findNodeDirectories(paths);
  // A stop point in the past leaves out the later writes on purpose.
  const isStopped = stop !== undefined && !("untilSecond" in stop && stop.untilSecond * 1000 > nowMs());
  const checkUse = async (unflushedPaths: readonly string[] = []): Promise<string[]> => {
    const signs = await inUseWarnings(
      directories.filter((each) => !isStopped || (unflushedPaths.includes(each.source) && each.hasChanged)),
    );
    requireIdle(signs, options);
    return signs;
  };
  await checkUse();
  const whole = await openPaths(paths, stop, decoder, ui);
  const deployment = await withClocks(await surveyDeployment(entry));
  await decoder.adaptTo(deployment);
  const { source, check } = await chooseSource(whole, deployment, options, ui);
  const isOnlyFlushed = source !== whole;
  splitter.isFirstRead = false;
  requireWhole(check.gaps, options);
  const { needs } = check;
  const read: ReadSource = (sink) => source.read(new SelectingSink(selection, sink));
  const measureAbsentShare = async (): Promise<number> => {
    const { isComplete, size } = await findConflicts(read, deployment, []);
    return isComplete ? 1 - size / (needs.keys - needs.expiredKeys) : 0;
  };
  const destination = await prepareDestination(deployment, needs, {
    ...destinationOptions(source, options),
    measureAbsentShare,
  });
  const copiedIndexes = check.indexes.copied();
  if (!check.indexes.skipsUnsupported) await requireSearch(deployment, copiedIndexes);
  const indexPlan = await planIndexes(deployment, copiedIndexes, replaces);
  requireSupported(indexPlan.warnings, check.indexes.skipsUnsupported);
  const warnings = [
    ...sourceWarnings(check, selection),
    ...indexPlan.warnings,
    ...swapWarnings(source, selection),
    ...localClockWarnings(deployment, "The target's clock decides which keys have expired."),
    ...(await Promise.all(directories.map((each) => directiveWarnings(each.path, deployment)))).flat(),
    ...(await checkUse(source.unflushedPaths)),
  ];
  const conflicts = isOnlyFlushed ? await findConflicts(read, deployment, warnings) : new ConflictList();
  if (replaces && !destination.isRerun) refuseDoubtfulOverwrites(source, selection, conflicts);
  const planned: RestoreReport = {
    ok: true,
    dryRun: true,
    keys: needs.keys - needs.expiredKeys,
    libraries: needs.libraries.size,
    indexes: indexPlan.count,
    expiredKeys: needs.expiredKeys,
    unselectedKeys: check.unselectedKeys,
    unsupportedKeys: Object.fromEntries(check.skippedTypes),
    skipped: check.omissions.counts,
    conflicts: conflicts.reported,
    warnings,
    elapsedMs: Math.round(monotonicMs() - startedAtMs),
  };
  const plan = [
    ...planLines(source, deployment, selection, check),
    ...indexPlan.lines,
    ...(isOnlyFlushed ? [ONLY_FLUSHED] : []),
    ...destination.planLines,
    ...conflicts.lines((keys) => `${replaces ? "Overwrite" : "Keep"} the target's value of ${keys}:`),
    ...(options.conflictPrefix === undefined
      ? []
      : ["A key whose value differs is restored under another name."]),
    ...(replaces && !destination.wasEmpty ? [OVERWRITING] : []),
    ...warnings.map(warningLine),
  ];
  if (!(await ui.confirm(plan.join("\n"), "Restore these keys?"))) return planned;

  const confirmedAtMs = monotonicMs();
  ui.interruptMessage = () => `The restore was interrupted. ${PARTIAL}`;
  const writer = await destination.begin();
  const indexes = new TargetIndexes(
    deployment,
    check.indexes,
    replaces ? "replace" : keepsExisting ? "keep" : "refuse",
  );
  writer.deletesExpired = !isOnlyFlushed;
  const keeping = keepsExisting ? new KeepingRestore(deployment, writer, options.conflictPrefix) : undefined;
  await load(source, needs.bytes, () => keeping?.run(read) ?? read(writer), { writer, indexes }, ui);
  const lateUse = await checkUse(source.unflushedPaths).catch((error: unknown) => {
    writer.close();
    throw error instanceof OperatorError ? new OperatorError(`${error.message}\n${OUTDATED}`) : error;
  });
  const skipped = { ...planned.skipped, ...writer.omissions.counts, ...indexes.omissions.counts };
  warnings.push(...[...indexes.warnings, ...lateUse].filter((each) => !warnings.includes(each)));
  // The target's clock decides which keys have expired. The first pass, not the writer, supplies the total.
  const countCheck = await destination.finish(needs.keys - writer.expiredKeys - (skipped.existingKeys ?? 0));
  ui.interruptMessage = undefined;

  const { keys, libraries, expiredKeys } = writer;
  const elapsedMs = planned.elapsedMs + Math.round(monotonicMs() - confirmedAtMs);
  ui.printLine(
    `Restored ${rateText({ keys, bytes: keeping?.writtenBytes ?? needs.bytes }, elapsedMs)}${libraries > 0 ? `, and ${librariesText(libraries)}` : ""}.`,
  );
  if (indexes.count > 0) ui.printLine(`Created ${indexCountText(indexes.count)}.`);
  const omitted = skippedLines({ expiredKeys, unselectedKeys: check.unselectedKeys, ...skipped });
  for (const line of [...omitted, ...check.skippedLines(), countCheck.text, ...warnings.map(warningLine)])
    ui.printLine(line);
  for (const line of keeping?.lines() ?? []) ui.printLine(line);
  return {
    ...planned,
    ok: countCheck.ok,
    dryRun: false,
    keys,
    libraries,
    indexes: indexes.count,
    expiredKeys,
    skipped,
    conflicts: keeping ? [...keeping.renamed.reported, ...keeping.skipped.reported] : planned.conflicts,
    countCheck,
    elapsedMs,
  };
}

function destinationOptions(source: StoredSource, options: RestoreOptions): DestinationOptions {
  const { replaces, keepsExisting, skipsMemoryCheck, allowsEviction, selection } = options;
  const fingerprint = `${source.fingerprint} ${selection.fingerprint}`;
  return { replaces, keepsExisting, skipsMemoryCheck, allowsEviction, fingerprint, operation: "restore" };
}

/** Runs the first pass. When a flush is undone, only an empty target gets the whole source. */
async function chooseSource(
  whole: StoredSource,
  target: Deployment,
  options: RestoreOptions,
  ui: OperatorUi,
): Promise<{ readonly source: StoredSource; readonly check: SourceCheck }> {
  const choose = async (): Promise<StoredSource> =>
    whole.flushed === undefined || (await isEmptyOrRerun(target, destinationOptions(whole, options)))
      ? whole
      : whole.flushed;
  const source = await choose();
  const check = await checkSource(source, options.selection, target, ui);
  // Clients may have written their first keys during the pass.
  if (source === whole && (await choose()) !== whole)
    return chooseSource(whole.flushed!, target, options, ui);
  return { source, check };
}

/** Throws an OperatorError if `--replace` would overwrite keys that the accident may not have touched. */
function refuseDoubtfulOverwrites(source: StoredSource, selection: Selection, conflicts: ConflictList): void {
  if (conflicts.isComplete && conflicts.size === 0) return;
  const doubt = source.flushDoubt ?? swapWarnings(source, selection).join("\n");
  if (doubt !== "") throw new OperatorError(`--replace could overwrite intact keys. ${doubt}`);
}

function swapWarnings({ swappedDatabases }: StoredSource, selection: Selection): string[] {
  const { mappedDatabases, skippedDatabases } = selection.options;
  return [...new Set(swappedDatabases)]
    .filter((database) => !mappedDatabases?.has(database) && !skippedDatabases?.has(database))
    .map(
      (database) =>
        `SWAPDB has exchanged database ${database} since its flush, so it may have another database's keys. Choose the database for the flushed keys with --map-db ${database}=N.`,
    );
}

/** The second pass. Closes the writer if it fails. */
async function load(
  source: KeySource,
  plannedBytes: number,
  write: () => Promise<void>,
  { writer, indexes }: { readonly writer: TargetWriter; readonly indexes: TargetIndexes },
  ui: OperatorUi,
): Promise<void> {
  const position = () => ({
    keys: writer.keys,
    bytes: source.fraction * plannedBytes,
    fraction: source.fraction,
  });
  try {
    await withProgress(ui, "restoring", position, async () => {
      await write();
      await writer.flushed();
      await indexes.update();
    });
  } catch (error) {
    writer.close();
    const isExpected =
      error instanceof OperatorError || error instanceof DiskError || error instanceof BucketError;
    if (!isExpected || error.message.includes(RERUN)) throw error;
    throw new OperatorError(
      `${pathAndReasonOf(error)}\nThe restore is incomplete, and may have written keys to the target.`,
    );
  }
}
