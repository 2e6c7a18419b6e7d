// Selects the keys of one side, and notes what the comparison must know about the side apart from its keys.
import type { SourceKey } from "../model.ts";
import { nonZero, type Skipped } from "../omissions.ts";
import { SelectingSink, type Selection } from "../selection.ts";
import type { DigestSink } from "./digest-sink.ts";
import type { Side, SideCounts } from "./model.ts";

const HIDDEN_CLOCK =
  "The clock could not be read, so the keys and fields that count as expired may be alive. Allow INFO or TIME.";

export class SideSink extends SelectingSink {
  /** The side's databases that have keys, before `--map-db`. */
  readonly databases = new Set<number>();
  #offeredKeys = 0;

  constructor(
    selection: Selection,
    readonly digests: DigestSink,
  ) {
    super(selection, digests);
  }

  override wants(key: SourceKey): boolean {
    this.databases.add(key.database);
    this.#offeredKeys++;
    return super.wants(key);
  }

  skippedOf({ totalKeys = 0 }: Side): Skipped {
    const { counts } = this.omissions;
    const unlistedKeys = Math.max(0, totalKeys - this.#offeredKeys - (counts.hiddenKeys ?? 0));
    const { expiredFields } = this.digests;
    return nonZero({ unselectedKeys: this.unselectedKeys + unlistedKeys, expiredFields, ...counts });
  }

  findingsOf({ shards = [], source }: Side): Pick<SideCounts, "warnings" | "gaps"> {
    const hasSkipped = this.digests.expiredKeys + this.digests.expiredFields > 0;
    if (hasSkipped && shards.some(({ clock }) => clock === undefined)) this.gap(HIDDEN_CLOCK);
    for (const denial of source.warnings ?? []) this.gap(denial);
    return { warnings: [...this.warnings], gaps: [...this.gaps] };
  }
}
