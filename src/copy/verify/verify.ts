// The operation behind `slotmesh verify`: compares two deployments, backups or RDB files, and prints the result.
import { monotonicMs, nowMs } from "../../io/clock.ts";
import type { OperatorUi } from "../../admin/operator-ui.ts";
import { CLOCK_STEP_MS, earliestClock, ExpiryShift } from "../clocks.ts";
import type { CompletenessOptions } from "../completeness.ts";
import { surveyDeployment } from "../deployment.ts";
import type { Selection } from "../selection.ts";
import { findNodeDirectories, inUseWarnings } from "../source/stored/node-directory.ts";
import { StreamSplitter } from "../source/stream-pieces.ts";
import { ValueDecoder } from "../source/values.ts";
import { Comparison } from "./comparison.ts";
import type { Outcome, Side, SideName } from "./model.ts";
import * as report from "./report.ts";
import { openSide, type Place, selectionOfB } from "./sides.ts";

export const DEFAULT_LIMIT = 100;
export const MAX_LIMIT = 100_000;

export interface VerifyOptions extends Pick<CompletenessOptions, "allowsPartial"> {
  /** Selects the keys of both sides, and maps the databases of side A. */
  readonly selection: Selection;
  /** The number of differing keys to list. Default: 100. */
  readonly limit?: number;
}

/** Rejects with an OperatorError, a DiskError or a BucketError if a side cannot be read. */
export async function verify(
  a: Place,
  b: Place,
  { selection, limit = DEFAULT_LIMIT, allowsPartial = false }: VerifyOptions,
  ui: OperatorUi,
): Promise<report.VerifyReport> {
  const startedAtMs = monotonicMs();
  ui.interruptMessage = () => "The comparison is incomplete. Nothing was changed.";
  const decoder = new ValueDecoder(new StreamSplitter());
  // A read compresses a t-digest on one side only, and a copy in Redis has no buffer.
  decoder.keepsDigestBuffers = false;
  decoder.needsProducers = false; // their state expires, so it is not compared
  if (selection.options.skipsUnsupported === true && "server" in b)
    await decoder.excludeTypesMissingIn(await surveyDeployment(b.server, { allowsUnassigned: true }));
  const directories = findNodeDirectories(
    [a, b].flatMap((place) => ("path" in place && !place.stop ? [place.path] : [])),
  );
  const sides = {
    A: await openSide(a, selection, decoder, ui),
    B: await openSide(b, selectionOfB(selection), decoder, ui),
  };
  for (const [name, { description }] of Object.entries(sides)) ui.printLine(`${name}: ${description}`);

  if (!selection.includesLibraries)
    ui.printLine("The selection skips the search indexes and function libraries.");
  const { outcome, clockNotes } = await compareAcrossClocks(sides, ui, limit);
  const notes = [...clockNotes, ...report.noteLines(sides, outcome), ...(await inUseWarnings(directories))];
  for (const line of [...report.countLines(outcome), ...report.differenceLines(outcome), ...notes])
    ui.printLine(line);
  const isAccepted = allowsPartial || !report.isPartial(sides, outcome);
  ui.printLine(report.verdictLine(sides, outcome, isAccepted));
  return {
    ok: report.isEqual(outcome) && isAccepted,
    a: report.sideReport(sides.A.description, outcome.counts.A),
    b: report.sideReport(sides.B.description, outcome.counts.B),
    differingKeys: outcome.differingKeys,
    isCountExact: outcome.isCountExact,
    differences: report.differencesReport(outcome),
    libraryDifferences: outcome.libraries,
    indexDifferences: outcome.indexes.differences,
    expiryToleranceMs: outcome.expiryToleranceMs,
    notes,
    elapsedMs: Math.round(monotonicMs() - startedAtMs),
  };
}

/**
 * If the clocks differ, an import has shifted the expiry times, and may have rounded the difference the other way.
 * A replica or a restore has kept them. The sides are equal if any of these explains all times.
 */
async function compareAcrossClocks(
  sides: Record<SideName, Side>,
  ui: OperatorUi,
  limit: number,
): Promise<{ readonly outcome: Outcome; readonly clockNotes: readonly string[] }> {
  const [a, b] = [sides.A.shards ?? [], sides.B.shards ?? []];
  const shifts = [0, -CLOCK_STEP_MS / 4, CLOCK_STEP_MS / 4].map(
    (biasMs) => new ExpiryShift(a, b, sides.A.selection, biasMs),
  );
  const distinct = [...shifts, ExpiryShift.NONE].filter(
    (shift, i, all) => all.findIndex((other) => other.distanceMs(shift) === 0) === i,
  );
  const compare = async (shift: ExpiryShift) => {
    const isShifted = shift.text !== undefined;
    // A key counts as expired only when it has expired on every clock that its time may refer to.
    const offsetMs = earliestClock(isShifted ? b : [...a, ...b])?.ms ?? 0;
    const outcome = await new Comparison(sides, ui, {
      limit,
      shift,
      now: () => nowMs() + offsetMs,
    }).run();
    const clocks = shift.text ?? shifts[0]!.text;
    const meaning = isShifted
      ? "The remaining times were compared instead of the expiry times."
      : "The expiry times are equal, so the remaining times differ.";
    return { outcome, clockNotes: clocks === undefined ? [] : [`${clocks} ${meaning}`] };
  };
  const first = await compare(distinct[0]!);
  for (const shift of first.outcome.differingKeys > 0 ? distinct.slice(1) : []) {
    const other = await compare(shift);
    if (other.outcome.differingKeys === 0) return other;
  }
  return first;
}
