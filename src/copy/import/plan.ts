// Surveys both sides of an import, chooses the method, and runs every check that precedes the first write.
import { bytesOf, byteText } from "../../base/byte-text.ts";
import { addCount, count, sum } from "../../base/numbers.ts";
import { NodeReplyError, OperatorError } from "../../client/errors.ts";
import { isRefusal } from "../../client/replies.ts";
import { assumeClocks, ExpiryShift, withClocks } from "../clocks.ts";
import { requireIdle, requireSupported, requireWhole } from "../completeness.ts";
import { withMasters } from "../connected-masters.ts";
import { type Deployment, deploymentText, proxyRemedyOf, surveyDeployment } from "../deployment.ts";
import { requireFollowable } from "../follow/psync/requirements.ts";
import { requireTracking } from "../follow/tracking/changed-keys.ts";
import { SEVERAL_DATABASES } from "../follow/tracking/mirror.ts";
import { TRACKING_LIMITS } from "../follow/tracking/replicator.ts";
import { warningLine } from "../model.ts";
import { type Skipped, skippedLines } from "../omissions.ts";
import { Selection } from "../selection.ts";
import {
  indexesDenied,
  indexesLeftOut,
  type LiveIndex,
  mayHaveIndexes,
  readIndexes,
  storedFormOf,
} from "../source/live/indexes.ts";
import { KeyListing } from "../source/live/key-listing.ts";
import { librariesDenied, readLibraries } from "../source/live/libraries.ts";
import { type LiveMasters, withLiveMasters } from "../source/live/masters.ts";
import { canPsync } from "../source/psync.ts";
import { DATABASES_DENIED } from "../source/scan.ts";
import { ValueDecoder } from "../source/values.ts";
import { directiveWarnings } from "../target/checks/directives.ts";
import { type Destination, prepareDestination } from "../target/destination.ts";
import { planIndexes, requireSearch } from "../target/indexes.ts";
import { Libraries } from "../target/libraries.ts";
import { MARKER_KEY } from "../target/marker.ts";
import type { Needs } from "../target/needs.ts";
import { sampleAbsentShare } from "./absent-keys.ts";
import { type KeyStats, readKeyStats, totalKeys } from "./key-stats.ts";
import { refuseSharedKeys } from "./merged-keys.ts";
import type { ImportOptions, Method, Sides } from "./model.ts";
import { refuseOverlap } from "./overlap.ts";
import { checkRerun } from "./rerun.ts";

export interface ImportPlan extends Sides {
  readonly method: Method;
  readonly destination: Destination;
  /** True if the keys of an interrupted run are deleted first. */
  readonly emptiesTarget: boolean;
  /** What the selection leaves out, as far as the source reveals it. A scan does not even list these. */
  readonly unselected: Skipped;
  readonly shift: ExpiryShift;
  /** True if a master of either side hides its clock, so that `shift` is a guess. */
  readonly hasHiddenClock: boolean;
  /** The memory that the selected keys use on the source. 0 if unknown. */
  readonly datasetBytes: number;
  readonly warnings: readonly string[];
  readonly text: string;
}

const PARTIAL_VALUES =
  "With --follow and --allow-eviction, a later write to a key that the target has evicted creates a partial value.";
const HIDDEN_WRITES =
  "The source does not count its writes in INFO, so the import cannot notice them. Allow +info for its user.";
const HIDDEN_SWAPS =
  "Without PSYNC, --follow notices SWAPDB and changes of consumer groups only in INFO. Allow +info for the source's user.";
const DETACHED = "The source is a replica without a link to its master, so its data may be outdated.";
const KEEP_OPEN =
  "The import fails if the process that serves the directory ends. Unless the application can stop writing without ending, first start a process that only calls openServer with the same options, and restart all other processes at once, so that it takes over.";

/** Writes nothing. Rejects with an OperatorError if the import cannot succeed. */
export async function planImport(options: ImportOptions): Promise<ImportPlan> {
  const { selection = new Selection(), replaces = false, prunes = false, sourceDirectory } = options;
  const surveyed = await withClocks(await surveyDeployment(options.source));
  const target = await withClocks(await surveyDeployment(options.target));
  const source = assumeClocks(surveyed, target);
  const shift = new ExpiryShift(source.shards, target.shards, selection);
  await refuseOverlap(source, target);
  const { method, reason } = await chooseMethod(source, options);
  const tracks = options.follow !== undefined && method === "scan";
  if (tracks) await requireTracking(source);
  else if (options.follow !== undefined) await requireFollowable(source);
  const keyStats = await readKeyStats(source);
  const { needs, isDenied, isListed, indexes, isSearchDenied, unselected } = await withLiveMasters(
    source,
    (masters) => estimateNeeds(masters, keyStats, selection, method),
  );
  const decoder = new ValueDecoder();
  const fingerprint = fingerprintOf(options.source, selection);
  const destination = await prepareDestination(
    target,
    { ...needs, reporter: source.shards[0] },
    {
      replaces,
      resumes: prunes || !replaces,
      skipsMemoryCheck: options.skipsMemoryCheck,
      allowsEviction: options.allowsEviction,
      measureAbsentShare: () => sampleAbsentShare(source, target, selection, decoder),
      fingerprint,
      operation: "import",
    },
  );
  const unreadable = method === "scan" ? indexes.filter((index) => index.options === undefined) : [];
  const copiedIndexes = selection.targetIndexes(indexes.filter((index) => !unreadable.includes(index)));
  if (selection.options.skipsUnsupported !== true) {
    await requireSearch(target, copiedIndexes);
    refuseConflictingIndexes(indexes, selection);
  }
  const indexPlan = await planIndexes(target, copiedIndexes, replaces);
  const { wasEmpty } = destination;
  if (prunes && !wasEmpty)
    throw new OperatorError("--prune needs a target that was empty before the import.");
  // All skipped databases count as one.
  const targetDatabases = new Set(Array.from(keyStats.keys.keys(), (each) => selection.targetDatabase(each)));
  if (tracks && !wasEmpty && targetDatabases.size > 1) throw new OperatorError(SEVERAL_DATABASES);
  if (tracks && !wasEmpty && !keyStats.hasAllDatabases)
    throw new OperatorError(
      `the source denies INFO and SELECT, so it may have several databases, and ${SEVERAL_DATABASES}`,
    );
  await decoder.adaptTo(target);
  const sides: Sides = { source, target, selection, decoder, wasEmpty, prunes };
  await refuseSharedKeys(sides, keyStats);
  const emptiesTarget = wasEmpty && destination.isRerun;
  if (emptiesTarget) await checkRerun(sides);

  const denials = [
    ...(isDenied ? [librariesDenied(surveyed)] : []),
    ...(isSearchDenied ? [indexesDenied(surveyed)] : []),
    ...(keyStats.hasAllDatabases ? [] : [DATABASES_DENIED]),
  ];
  const gaps = [
    ...(method === "scan" ? denials : []),
    ...(tracks && !keyStats.countsCommands ? [HIDDEN_SWAPS] : []),
    ...(options.follow && !tracks && options.allowsEviction === true ? [PARTIAL_VALUES] : []),
    ...(keyStats.isDetached ? [DETACHED] : []),
  ];
  const losses = [
    ...(unreadable.length > 0 ? [indexesLeftOut(surveyed, unreadable)] : []),
    ...indexPlan.warnings,
  ];
  requireWhole(gaps, options);
  requireSupported(losses, selection.options.skipsUnsupported);
  if (options.follow === undefined && keyStats.revision === undefined) requireIdle([HIDDEN_WRITES], options);
  const keys = sum(needs.keysByDatabase.values());
  const warnings = [
    ...(shift.text === undefined
      ? []
      : [`${shift.text} Expiry times are shifted, so that they keep their remaining time.`]),
    ...gaps,
    ...losses,
    ...(isListed ? selection.matchWarnings(keys) : []),
    ...(sourceDirectory === undefined ? [] : await directiveWarnings(sourceDirectory, target)),
  ];
  const lines = [
    `Import ${keyStats.isCounted ? `about ${count(keys, "key")}` : "the keys"} from ${deploymentText(source)} into ${deploymentText(target)}.`,
    `Method: ${reason}. The source's data is not changed.`,
    ...indexPlan.lines,
    ...selection.databaseLines(),
    ...skippedLines(unselected, "Leave out"),
    ...destination.planLines,
    ...(prunes ? ["With --prune, the target's keys that the source lacks may be deleted."] : []),
    options.follow
      ? "After the copy, the source's writes are copied until Ctrl-C."
      : `Writes to the source during the import ${options.allowsLiveSource === true ? "may be left out" : "make it fail"}. To include them, pass --follow.`,
    ...(options.follow && sourceDirectory !== undefined ? [KEEP_OPEN] : []),
    ...(tracks ? TRACKING_LIMITS : []),
    ...warnings.map(warningLine),
  ];
  return {
    ...sides,
    method,
    destination,
    emptiesTarget,
    unselected,
    shift,
    hasHiddenClock: [...surveyed.shards, ...target.shards].some(({ clock }) => clock === undefined),
    datasetBytes: needs.bytes,
    warnings,
    text: lines.join("\n"),
  };
}

/** Throws an OperatorError if merged databases define an index differently. The snapshots would show that too late. */
function refuseConflictingIndexes(indexes: readonly LiveIndex[], selection: Selection): void {
  const collected = selection.createIndexes();
  collected.replace(storedFormOf(indexes));
  collected.copied();
}

async function chooseMethod(
  source: Deployment,
  { method: forced, follow }: ImportOptions,
): Promise<{ method: Method; reason: string }> {
  const plain = "SCAN with ordinary commands, because the source refuses";
  if (forced === "scan")
    return { method: "scan", reason: (await refusesDump(source)) ? `${plain} DUMP` : "SCAN with DUMP" };
  if (await canPsync(source)) {
    // Following with PSYNC copies some keys again with DUMP.
    const needsScan = forced === undefined && follow !== undefined && (await refusesDump(source));
    return needsScan && (await allowsTracking(source))
      ? { method: "scan", reason: `${plain} DUMP` }
      : { method: "psync", reason: "PSYNC, which the source allows" };
  }
  if (forced === "psync")
    throw new OperatorError(
      `the source refuses PSYNC. ${proxyRemedyOf(source) ?? "Allow +psync +replconf for the user, or omit --method psync."}`,
    );
  if (await refusesDump(source)) return { method: "scan", reason: `${plain} PSYNC and DUMP` };
  return { method: "scan", reason: "SCAN with DUMP, because the source refuses PSYNC" };
}

/** A server checks the permission for the command before that for the key, and both before it redirects. */
const refusesDump = (source: Deployment): Promise<boolean> =>
  withMasters(source, async (masters) => {
    const replies = await Promise.all(masters.map((master) => master.askRaw("DUMP", MARKER_KEY)));
    return replies.some((reply) => isRefusal(reply) && !reply.message.includes(" to access "));
  });

const allowsTracking = (source: Deployment): Promise<boolean> =>
  requireTracking(source).then(
    () => true,
    () => false,
  );

interface Estimate extends Pick<ImportPlan, "unselected"> {
  readonly needs: Needs;
  /** True if the source denies FUNCTION LIST. */
  readonly isDenied: boolean;
  readonly isSearchDenied: boolean;
  /** False if the source denies the listing of its keys. */
  readonly isListed: boolean;
  /** The selected indexes, in the databases of the source. */
  readonly indexes: readonly LiveIndex[];
}

async function estimateNeeds(
  masters: LiveMasters,
  keyStats: KeyStats,
  selection: Selection,
  method: Method,
): Promise<Estimate> {
  const keysByDatabase = new Map<number, number>();
  const counts = await countSelected(masters, keyStats, selection).catch((error: unknown) => {
    // The user of a replica may run nothing but PSYNC. The target then refuses a database when its first key arrives.
    if (method === "psync" && error instanceof NodeReplyError && error.reply.startsWith("NOPERM "))
      return undefined;
    throw error;
  });
  for (const [database, keys] of counts ?? []) {
    const targetDatabase = selection.targetDatabase(database);
    if (targetDatabase !== undefined) addCount(keysByDatabase, targetDatabase, keys);
  }
  const selectedKeys = sum(keysByDatabase.values());
  // The selected keys can be much smaller than the average, and an estimate that is too high refuses the import.
  const bytes = selectedKeys > 0 && selectedKeys >= totalKeys(keyStats) ? keyStats.datasetBytes : 0;
  const [allLibraries, allIndexes] = [await readLibraries(masters.all), await readIndexes(masters.all)];
  const found = selection.includesLibraries ? allLibraries : new Map<string, string>();
  const indexes = allIndexes?.filter(({ database }) => selection.includesIndexesOf(database)) ?? [];
  const libraries = new Libraries();
  for (const code of found?.keys() ?? []) libraries.add(bytesOf(code));
  return {
    needs: { keysByDatabase, bytes, libraries },
    isDenied: found === undefined,
    isListed: counts !== undefined,
    isSearchDenied:
      selection.includesLibraries && allIndexes === undefined && (await mayHaveIndexes(masters.all[0]!)),
    indexes,
    unselected: {
      unselectedKeys:
        counts === undefined || selection.includesAllKeys
          ? 0
          : Math.max(0, totalKeys(keyStats) - selectedKeys),
      unselectedLibraries: selection.includesLibraries ? 0 : (allLibraries?.size ?? 0),
      unselectedIndexes: (allIndexes?.length ?? 0) - indexes.length,
    },
  };
}

/** Lists the keys if the key counts do not show which databases have selected keys. */
async function countSelected(
  masters: LiveMasters,
  keyStats: KeyStats,
  selection: Selection,
): Promise<ReadonlyMap<number, number>> {
  if (keyStats.isCounted && selection.options.match === undefined) return keyStats.keys;
  const counts = new Map<number, number>();
  for await (const pages of new KeyListing(masters, selection).rounds())
    for (const { database, keys } of pages) if (keys.length > 0) addCount(counts, database, keys.length);
  return counts;
}

/** Leaves out `--skip-unsupported`, which an operator adds after a first run has stopped. */
function fingerprintOf({ host, port }: ImportOptions["source"], { options }: Selection): string {
  const { match, mappedDatabases = [], skippedDatabases = [] } = options;
  const databases = [
    [...mappedDatabases].map(String).toSorted(),
    [...skippedDatabases].map(String).toSorted(),
  ];
  return JSON.stringify([host, port, match && byteText(match), databases]);
}
