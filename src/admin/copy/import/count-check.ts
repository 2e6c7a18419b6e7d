// The last step of an import: compares the number of keys of the source and the target.
import { count } from "../../counts.ts";
import { OperatorError } from "../../operator-error.ts";
import type { Deployment } from "../deployment.ts";
import { Selection } from "../selection.ts";
import type { ValueDecoder } from "../source/values.ts";
import { findAbsentKey } from "./absent-keys.ts";
import { takeCensus, totalKeys } from "./census.ts";

export interface Sides {
  readonly source: Deployment;
  readonly target: Deployment;
  readonly selection: Selection;
  readonly decoder: ValueDecoder;
  /** True if every key of the target comes from this import. */
  readonly ownsTarget: boolean;
}

export interface SideCounts {
  /** The keys in the selected databases, whatever `--match` selects. Null if the user may not count them. */
  readonly sourceKeys: number | null;
  readonly targetKeys: number | null;
  /**
   * - `equal`: the counts are equal.
   * - `complete`: the counts differ, or cannot be compared, but the target lacks no selected key.
   * - `source-changed`: the source may have received writes since they were copied, so it proves nothing.
   */
  readonly result: "equal" | "complete" | "source-changed";
}

/**
 * Call it while the target still has its marker key. Rejects with an OperatorError if a key is lost or left over.
 * @param hasSourceChanged returns true if the source has received writes that the target may lack, and undefined
 * if that is unknown
 */
export async function compareCounts(
  sides: Sides,
  hasSourceChanged: () => Promise<boolean | undefined>,
): Promise<SideCounts> {
  const { source, target, selection, ownsTarget } = sides;
  const [from, to] = await Promise.all([takeCensus(source), takeCensus(target)]);
  const isSelected = (database: number): boolean => selection.targetDatabase(database) !== undefined;
  const counts = {
    sourceKeys: from.isCounted ? totalKeys(from, isSelected) : null,
    targetKeys: to.isCounted ? Math.max(0, totalKeys(to) - 1) : null,
  };
  if (await hasSourceChanged()) return { ...counts, result: "source-changed" };
  const isComparable = ownsTarget && selection.options.match === undefined && from.isCounted;
  if (isComparable && counts.sourceKeys === counts.targetKeys) return { ...counts, result: "equal" };
  const difference = await findDifference(sides);
  if (difference === undefined) return { ...counts, result: "complete" };
  if ((await hasSourceChanged()) !== false) return { ...counts, result: "source-changed" };
  throw new OperatorError(
    `the count check failed: ${difference}. ${countsText(counts)} Check the target for evictions and other writers, then run the same command again.`,
  );
}

async function findDifference({
  source,
  target,
  selection,
  decoder,
  ownsTarget,
}: Sides): Promise<string | undefined> {
  const lost = await findAbsentKey(source, target, selection, decoder);
  if (lost !== undefined) return `the target lacks key ${lost}`;
  if (!ownsTarget || selection.options.mappedDatabases?.size) return undefined;
  const extra = await findAbsentKey(target, source, new Selection(), decoder);
  return extra && `the target has key ${extra}, which the source lacks`;
}

function countsText({ sourceKeys, targetKeys }: Omit<SideCounts, "result">): string {
  const [from, to] = [sourceKeys, targetKeys].map((keys) =>
    keys === null ? "an unknown number of keys" : count(keys, "key"),
  );
  return `The source has ${from}, and the target has ${to}.`;
}

const RESULT_TEXTS: Readonly<Record<SideCounts["result"], string>> = {
  equal: "",
  complete: " The target has every selected key of the source that has not expired.",
  "source-changed":
    " The source may have received writes that the target lacks. Stop the writers, then compare both with slotmesh verify.",
};

export const countCheckText = (counts: SideCounts): string =>
  `Count check: ${countsText(counts).replace("The", "the")}${RESULT_TEXTS[counts.result]}`;
