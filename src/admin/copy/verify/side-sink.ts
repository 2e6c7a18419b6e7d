// Selects the keys of one side, and notes what the comparison must know about the side apart from its keys.
import type { SourceKey } from "../model.ts";
import { SelectingSink, type Selection } from "../selection.ts";
import type { DigestSink } from "./digest-sink.ts";

export class SideSink extends SelectingSink {
  /** The side's databases that have keys, before `--map-db`. */
  readonly databases = new Set<number>();

  constructor(
    selection: Selection,
    readonly digests: DigestSink,
  ) {
    super(selection, digests);
  }

  override wants(key: SourceKey): boolean {
    this.databases.add(key.database);
    return super.wants(key);
  }
}
