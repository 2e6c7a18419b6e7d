// The last step of an import: compares the number of keys of the source and the target.
import { count } from "../../base/numbers.ts";
import { OperatorError } from "../../client/errors.ts";
import { Selection } from "../selection.ts";
import { findAbsentKey } from "./absent-keys.ts";
import { readKeyStats, totalKeys } from "./key-stats.ts";
import type { ImportCounts, Sides } from "./model.ts";
import type { ImportPlan } from "./plan.ts";

export interface SourceWatch {
  /** Returns true if the source may have received writes since the copy, and undefined if that is unknown. */
  hasChanged(): Promise<boolean | undefined>;
  /** Applies the writes that are still on their way to the target. */
  catchUp?(): Promise<void>;
}

export interface CountComparison extends ImportCounts {
  /** One line for the operator, without the count of the target. */
  readonly text: string;
}

/** Call it before `Destination.finish`. Rejects with an OperatorError if a key is lost or left over. */
export async function compareCounts(sides: ImportPlan, watch: SourceWatch): Promise<CountComparison> {
  const { source, target, selection, wasEmpty, destination } = sides;
  const [from, to] = await Promise.all([readKeyStats(source), readKeyStats(target)]);
  const sourceKeys = from.isCounted ? totalKeys(from, selection) : null;
  const targetKeys = to.isCounted ? Math.max(0, totalKeys(to) - Number(!destination.isReleased)) : null;
  const counts = `The source has ${keysText(sourceKeys)}, and the target has ${keysText(targetKeys)}.`;
  const conclude = (result: ImportCounts["result"], detail = ""): CountComparison => ({
    sourceKeys,
    targetKeys,
    result,
    text: `The source has ${keysText(sourceKeys)}. ${detail}`.trimEnd(),
  });
  const changed = conclude("source-changed", "It may have received writes that the target lacks.");

  if (await watch.hasChanged()) return changed;
  const isComparable = wasEmpty && selection.options.match === undefined && from.isCounted;
  if (isComparable && sourceKeys === targetKeys) return conclude("equal");
  let difference: string | undefined;
  try {
    difference = await findDifference(sides);
    if (difference !== undefined && watch.catchUp !== undefined) {
      await watch.catchUp();
      difference = await findDifference(sides);
    }
  } catch (error) {
    if (!(error instanceof OperatorError)) throw error;
    return conclude(
      "unchecked",
      `The key names could not be compared, so keys may be missing: ${error.message}`,
    );
  }
  if (difference === undefined)
    return (await watch.hasChanged())
      ? changed
      : conclude("complete", "Every selected key is on the target or has expired.");
  if ((await watch.hasChanged()) !== false)
    return { ...changed, text: `${changed.text} For example, ${difference}.` };
  throw new OperatorError(
    `the count check failed: ${difference}. ${counts} Check the target for evictions and other writers, then import again.`,
  );
}

export const keysText = (keys: number | null): string =>
  keys === null ? "an unknown number of keys" : count(keys, "key");

async function findDifference({
  source,
  target,
  selection,
  decoder,
  wasEmpty,
}: Sides): Promise<string | undefined> {
  const lost = await findAbsentKey(source, target, selection, decoder);
  if (lost !== undefined) return `the target lacks key ${lost}`;
  if (!wasEmpty || selection.options.mappedDatabases?.size) return undefined;
  const extra = await findAbsentKey(target, source, new Selection(), decoder);
  return extra && `the target has key ${extra}, which the source lacks`;
}
