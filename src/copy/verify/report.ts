// Presents the outcome of `verify`, as a report for `--json` and as text.
import { escapeBytes } from "../../base/key-text.ts";
import { count, indexCountText, librariesText, sum } from "../../base/numbers.ts";
import { columns } from "../../base/table.ts";
import { quoteIfNeeded } from "../../base/words.ts";
import { type Skipped, skippedLines } from "../omissions.ts";
import { MARKER_NAME } from "../target/marker.ts";
import type {
  DifferenceKind,
  IndexDifference,
  LibraryDifference,
  Outcome,
  Side,
  SideCounts,
  SideName,
} from "./model.ts";

/** The text truncates longer keys. The report does not. */
const MAX_SHOWN_KEY_BYTES = 200;

export interface SideReport {
  readonly description: string;
  /** The selected keys that had not expired at the start. A key that SCAN repeats counts again. */
  readonly keys: number;
  readonly libraries: number;
  /** The number of keys that `--skip-unsupported` has left out. */
  readonly skippedKeys: number;
  /** The keys that expired before or around the end of the comparison, and were not compared. */
  readonly expiredKeys: number;
  /** Everything else that was skipped. */
  readonly skipped: Skipped;
}

export interface VerifyReport {
  /** True if the sides are equal, and were compared in full or with `allowsPartial`. */
  readonly ok: boolean;
  readonly a: SideReport;
  readonly b: SideReport;
  /** A lower bound unless `isCountExact` is true. */
  readonly differingKeys: number;
  readonly isCountExact: boolean;
  /** In `key`, `\xHH` stands for one byte, and everything else is UTF-8. */
  readonly differences: readonly {
    readonly database: number;
    readonly key: string;
    readonly kind: DifferenceKind;
  }[];
  readonly libraryDifferences: readonly LibraryDifference[];
  readonly indexDifferences: readonly IndexDifference[];
  /** The greatest difference between two expiry times that count as equal. */
  readonly expiryToleranceMs: number;
  readonly notes: readonly string[];
  readonly elapsedMs: number;
}

export const isEqual = ({ differingKeys, libraries, indexes }: Outcome): boolean =>
  differingKeys + libraries.length + indexes.differences.length === 0;

export function sideReport(
  description: string,
  { keys, libraries = 0, skippedTypes, expiredKeys, skipped }: SideCounts,
): SideReport {
  return { description, keys, libraries, skippedKeys: sum(skippedTypes.values()), expiredKeys, skipped };
}

export const differencesReport = ({ listedKeys }: Outcome): VerifyReport["differences"] =>
  listedKeys.map((difference) => ({ ...difference, key: escapeBytes(difference.key) }));

export function countLines({ counts }: Outcome): string[] {
  const lines: string[] = [];
  for (const [side, { keys, libraries, skippedTypes }] of Object.entries(counts)) {
    const rest = libraries === undefined ? "" : ` and ${librariesText(libraries)}`;
    lines.push(`${side} has ${count(keys, "key")}${rest}.`);
    for (const [type, skipped] of skippedTypes)
      lines.push(`Skipped ${count(skipped, "key")} of ${side}: ${type}.`);
    lines.push(...skippedLines(counts[side as SideName].skipped, `${side}: Skipped`));
  }
  return lines;
}

export function differenceLines({ listedKeys, libraries, indexes }: Outcome): string[] {
  return columns([
    ...listedKeys.map(({ database, key, kind }) => [kind, `db ${database}`, shownKey(key)]),
    ...libraries.map(({ name, kind }) => [kind, "library", name]),
    ...indexes.differences.map(({ database, name, kind }) => [
      kind,
      database === 0 ? "index" : `db ${database} index`,
      shownKey(name),
    ]),
  ]);
}

const shownKey = (key: string): string =>
  quoteIfNeeded(key.slice(0, MAX_SHOWN_KEY_BYTES)) + (key.length > MAX_SHOWN_KEY_BYTES ? "…" : "");

function matchWarnings({ selection }: Side, { A, B }: Outcome["counts"]): string[] {
  const selected = (side: SideCounts): number =>
    side.keys + side.expiredKeys + sum(side.skippedTypes.values());
  return selection.matchWarnings(selected(A) + selected(B));
}

const isSameDeployment = ({ A, B }: Record<SideName, Side>): boolean =>
  A.masters?.some((master) => B.masters?.includes(master)) === true;

/** Returns true if equal sides prove too little, because data was not compared. */
export const isPartial = (sides: Record<SideName, Side>, { counts, indexes }: Outcome): boolean =>
  isSameDeployment(sides) ||
  [counts.A.gaps, counts.B.gaps, indexes.gaps, matchWarnings(sides.A, counts)].flat().length > 0;

/** Explains the marker key, and states what the comparison could not cover. */
export function noteLines(
  sides: Record<SideName, Side>,
  { counts, unfinishedSides, indexes, expiryToleranceMs }: Outcome,
): string[] {
  const notes = unfinishedSides.map(
    (side) =>
      `${side}: The key ${MARKER_NAME} marks a restore or import that is running or was interrupted. Let it finish, or run the same command again.`,
  );
  for (const [side, { warnings }] of Object.entries(counts))
    for (const warning of warnings) notes.push(`${side}: ${warning}`);
  for (const [side, { expiredKeys }] of Object.entries(counts))
    if (expiredKeys > 0)
      notes.push(
        `${side}: ${count(expiredKeys, "key")} with an expiry time before or around the end of the comparison may be missing on the other side.`,
      );
  if (isSameDeployment(sides))
    notes.push(
      "A and B are the same deployment. Any node of a cluster stands for all masters of that cluster.",
    );
  if (expiryToleranceMs > 0)
    notes.push(
      `A server does not allow PEXPIRETIME, so expiry times within ${expiryToleranceMs / 1000} s count as equal.`,
    );
  return [...notes, ...indexes.notes, ...indexes.gaps, ...matchWarnings(sides.A, counts)];
}

export function verdictLine(sides: Record<SideName, Side>, outcome: Outcome, isAccepted: boolean): string {
  if (isEqual(outcome) && !isAccepted)
    return "No difference was found, but the comparison is partial. To accept the limits above, pass --allow-partial.";
  const hasWarnings = Object.values(outcome.counts).some(({ warnings }) => warnings.length > 0);
  if (isEqual(outcome))
    return `A and B are equal${hasWarnings || isPartial(sides, outcome) ? ", within the limits above" : ""}.`;
  const { differingKeys, isCountExact, listedKeys, libraries, indexes } = outcome;
  const subjects = [
    ...(differingKeys > 0 ? [`${isCountExact ? "" : "at least "}${count(differingKeys, "key")}`] : []),
    ...(libraries.length > 0 ? [librariesText(libraries.length)] : []),
    ...(indexes.differences.length > 0 ? [indexCountText(indexes.differences.length)] : []),
  ];
  const isListComplete = isCountExact && listedKeys.length === differingKeys;
  const hint = isListComplete
    ? ""
    : ` The list has ${count(listedKeys.length, "key")}; raise --limit for more.`;
  return `A and B differ in ${subjects.join(" and ")}.${hint}`;
}
