// Reads from the source whatever the replay of one shard's stream has left stale on the target.
import { monotonicMs } from "../../../io/clock.ts";
import type { StreamPosition } from "../../../log/aof-position.ts";
import type { SourceMaster } from "../../source/source-master.ts";
import type { Change, Unit } from "./changes.ts";
import type { DivergedKeys } from "./diverged-keys.ts";
import { GroupCounters } from "./group-counters.ts";
import type { LibraryReplicator } from "./libraries.ts";
import { Recopier, type RecopyParts } from "./recopy.ts";
import type { TargetIndexes } from "../../target/indexes.ts";

export interface RepairParts extends RecopyParts {
  readonly libraries: LibraryReplicator;
  readonly indexes?: Pick<TargetIndexes, "source" | "update"> | undefined;
}

export class Repairs {
  readonly #recopier: Recopier;
  readonly #groups: GroupCounters;
  #hasStaleLibraries = false;
  #hasStaleIndexes = false;

  constructor(
    private readonly parts: RepairParts,
    private readonly diverged: DivergedKeys,
  ) {
    this.#recopier = new Recopier(parts, diverged);
    this.#groups = new GroupCounters(parts.writer, parts.databases);
  }

  /** Records the libraries, search indexes and consumer groups that the units change. */
  note(units: readonly Unit[]): void {
    for (const { changes } of units)
      for (const change of changes) {
        if (change.type === "libraries") this.#hasStaleLibraries = true;
        if (change.type === "index" || change.type === "rediSearch") this.#noteIndex(change);
        if (change.type === "replay" && change.effect === "claim")
          this.#groups.markStale({ database: change.database, key: change.outputs[0]! });
      }
  }

  #noteIndex(change: Change & { type: "index" | "rediSearch" }): void {
    const { decoder, indexes } = this.parts;
    if (indexes === undefined) return;
    if (change.type === "index") indexes.source.apply(change.change);
    else indexes.source.applyRediSearch(change.command, decoder.codec);
    this.#hasStaleIndexes = true;
  }

  /**
   * Resolves when the target has every write up to the position. Can be repeated after a failure. Returns the
   * milliseconds that the recopy of keys took.
   */
  async run(master: SourceMaster, { replId, offset }: StreamPosition): Promise<number> {
    const { diverged } = this;
    let recopyMs = 0;
    if (diverged.hasStale) {
      const startedAtMs = monotonicMs();
      await this.#recopier.recopy(master, replId);
      recopyMs = monotonicMs() - startedAtMs;
    }
    diverged.advance(offset);
    await this.#groups.update(master);
    if (this.#hasStaleLibraries) await this.parts.libraries.update(master);
    this.#hasStaleLibraries = false;
    if (this.#hasStaleIndexes) await this.parts.indexes?.update();
    this.#hasStaleIndexes = false;
    return recopyMs;
  }
}
