// The first pass of a restore, which reads the whole source and writes nothing.
import type { OperatorUi } from "../../admin/operator-ui.ts";
import { addCount, sum } from "../../base/numbers.ts";
import { nowMs } from "../../io/clock.ts";
import { earliestClock } from "../clocks.ts";
import type { Deployment } from "../deployment.ts";
import { keySlot, layoutOf } from "../key-slots.ts";
import type { SourceKey, StoredSource } from "../model.ts";
import { withProgress } from "../progress.ts";
import { SelectingSink, type Selection } from "../selection.ts";
import { UNFINISHED_SOURCE } from "../target/marker.ts";
import { NeedsSink } from "../target/needs.ts";
import { CollisionSearch } from "./collisions.ts";

/** Counts the keys of a source while it passes the selected keys to `needs`. */
export class SourceCheck extends SelectingSink {
  /** All keys of the source, selected or not. */
  sourceKeys = 0;
  /** The number of selected keys, by database of the source. */
  readonly keysByDatabase = new Map<number, number>();

  constructor(
    selection: Selection,
    readonly needs: NeedsSink,
    { isCluster, shards }: Deployment,
  ) {
    super(selection, needs, (database, key) => (isCluster ? keySlot(layoutOf(shards), database, key) : 0));
  }

  override wants(key: SourceKey): boolean {
    this.sourceKeys++;
    const isWanted = super.wants(key);
    if (isWanted) addCount(this.keysByDatabase, key.database);
    return isWanted;
  }
}

export const sourceWarnings = (check: SourceCheck, selection: Selection): string[] => [
  ...selection.matchWarnings(sum(check.keysByDatabase.values())),
  ...check.warnings,
  ...check.indexes.skipped,
];

/** Rejects if the source is damaged, has unsupported data, or has keys that would overwrite each other. */
export async function checkSource(
  source: StoredSource,
  selection: Selection,
  target: Deployment,
  ui: OperatorUi,
): Promise<SourceCheck> {
  const needs = new NeedsSink(nowMs() + (earliestClock(target.shards)?.ms ?? 0), layoutOf(target.shards));
  const check = new SourceCheck(selection, needs, target);
  const position = () => ({
    keys: check.sourceKeys,
    bytes: source.fraction * source.sizeBytes,
    fraction: source.fraction,
  });
  await withProgress(ui, "checking", position, () => source.read(check));
  if (check.isUnfinished) check.gap(UNFINISHED_SOURCE);
  const search = new CollisionSearch(source, selection, check.keysByDatabase);
  await withProgress(
    ui,
    "comparing merged databases",
    () => search,
    () => search.run(),
  );
  return check;
}
