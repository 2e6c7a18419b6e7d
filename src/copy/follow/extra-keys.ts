// Finds the keys of a target that the source lacks. Either the source has deleted such a key since it was copied, or
// another client has written it. The two cases look the same, so only `--prune` deletes the key.
import { keyText } from "../../rdb/errors.ts";
import type { Deployment } from "../deployment.ts";
import type { Selection } from "../selection.ts";
import { KeyReader } from "../source/key-reader.ts";
import { KeyListing, type Page } from "../source/live/key-listing.ts";
import { withLiveMasters } from "../source/live/masters.ts";
import { isMarkerKey } from "../target/marker.ts";
import type { FollowOptions } from "./model.ts";

export interface SweptSides extends Pick<FollowOptions, "source" | "decoder" | "selection"> {
  readonly target: Deployment;
}

export interface TargetPage extends Page {
  /** The subset of `keys` that no selected key of the source corresponds to. */
  readonly extraKeys: readonly Uint8Array[];
}

/**
 * Passes all keys of the target, except the marker, to `onPage`.
 * @param sourceDatabases the databases of the source that may have keys
 */
export async function sweepTarget(
  { source, target, decoder, selection }: SweptSides,
  sourceDatabases: readonly number[],
  onPage: (page: TargetPage) => Promise<void> | void,
): Promise<void> {
  const [sourceKeys, targetKeys] = [new KeyReader(source, decoder), new KeyReader(target, decoder)];
  const sweep = async ({ database, keys: listed }: Page): Promise<void> => {
    const keys = listed.filter((key) => !isMarkerKey(key));
    const absent = await lackedBy(sourceKeys, selection, sourceDatabases, { database, keys });
    // A key may have expired on both sides since it was listed.
    const expired = new Set(await targetKeys.missing(database, absent));
    await onPage({ database, keys, extraKeys: absent.filter((key) => !expired.has(key)) });
  };
  await withLiveMasters(target, async (masters) => {
    for await (const pages of new KeyListing(masters).rounds()) await Promise.all(pages.map(sweep));
  }).finally(() => [sourceKeys, targetKeys].forEach((reader) => reader.close()));
}

async function lackedBy(
  source: KeyReader,
  selection: Selection,
  sourceDatabases: readonly number[],
  { database, keys }: Page,
): Promise<Uint8Array[]> {
  const origins = sourceDatabases.filter((each) => selection.targetDatabase(each) === database);
  const isSelected = (key: Uint8Array): boolean => origins.some((each) => selection.includes(each, key));
  let missing = keys.filter(isSelected);
  for (const origin of origins) missing = await source.missing(origin, missing);
  return [...keys.filter((key) => !isSelected(key)), ...missing];
}

export const extraKeyText = (key: Uint8Array): string =>
  `the target has key ${keyText(key)}, which the source lacks. The source has deleted it, or another client has written it`;
