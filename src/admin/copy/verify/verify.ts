// The operation behind `slotmesh verify`: compares two deployments, backups or RDB files, and prints the result.
import { monotonicMs } from "../../../io/clock.ts";
import type { Dialogue } from "../../dialogue.ts";
import { surveyDeployment } from "../deployment.ts";
import type { Selection } from "../selection.ts";
import { StreamSplitter } from "../source/stream-pieces.ts";
import { ValueDecoder } from "../source/values.ts";
import { Comparison } from "./comparison.ts";
import * as report from "./report.ts";
import { openSide, type Place, selectionOfB } from "./sides.ts";

export const DEFAULT_LIMIT = 100;
export const MAX_LIMIT = 100_000;

export interface VerifyOptions {
  /** Selects the keys of both sides, and maps the databases of side A. */
  readonly selection: Selection;
  /** The number of differing keys to list. Default: 100. */
  readonly limit?: number;
}

/** Rejects with an OperatorError or a DiskError if a side cannot be read. */
export async function verify(
  a: Place,
  b: Place,
  { selection, limit = DEFAULT_LIMIT }: VerifyOptions,
  dialogue: Dialogue,
): Promise<report.VerifyReport> {
  const startedAtMs = monotonicMs();
  dialogue.interruptMessage = () => "The comparison is incomplete. Nothing was changed.";
  const decoder = new ValueDecoder(new StreamSplitter());
  if (selection.options.skipsUnsupported === true && "server" in b)
    await decoder.excludeTypesMissingIn(await surveyDeployment(b.server, { allowsUnassigned: true }));
  const sides = {
    A: await openSide(a, selection, decoder),
    B: await openSide(b, selectionOfB(selection), decoder),
  };
  for (const [name, { description }] of Object.entries(sides)) dialogue.printLine(`${name}: ${description}`);

  const outcome = await new Comparison(sides, dialogue, { limit }).run();
  const notes = report.noteLines(sides, outcome);
  for (const line of [...report.countLines(outcome), ...report.differenceLines(outcome), ...notes])
    dialogue.printLine(line);
  dialogue.printLine(report.verdictLine(sides, outcome));
  return {
    ok: report.isEqual(outcome),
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
