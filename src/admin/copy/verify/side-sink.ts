// Selects the keys of one side, and notes what the comparison must know about the side apart from its keys.
import type { SourceKey } from "../model.ts";
import type { Skipped } from "../omissions.ts";
import { SelectingSink, type Selection } from "../selection.ts";
import type { DigestSink } from "./digest-sink.ts";
import type { Side } from "./model.ts";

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
    const unselectedKeys = this.unselectedKeys + Math.max(0, totalKeys - this.#offeredKeys);
    return { ...(unselectedKeys > 0 && { unselectedKeys }), ...this.omissions.counts };
  }
}
