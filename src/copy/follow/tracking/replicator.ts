// Follows a source without PSYNC. Tracking starts before the scan, and each key that it reports is copied again,
// so the target ends with the last value of every key. All copying runs in one queue of tasks.
import { OperatorError } from "../../../client/errors.ts";
import { every, type Timer } from "../../../io/clock.ts";
import { KeyReader, type ReaderOptions } from "../../source/key-reader.ts";
import { KeyListing } from "../../source/live/key-listing.ts";
import { LiveMasters } from "../../source/live/masters.ts";
import { extraKeyText } from "../extra-keys.ts";
import type { Replicator, Lag } from "../model.ts";
import { ActivityProbe } from "./activity.ts";
import { ChangedKeys, type Gap } from "./changed-keys.ts";
import { Mirror, type MirrorOptions } from "./mirror.ts";

const HEALTH_CHECK_MS = 1000;
/** The replicator fails if the set of changed keys overflows in more than this number of consecutive scans. */
const MAX_OVERFLOWS = 3;

/** The limits that the plan states. */
export const TRACKING_LIMITS = [
  "Without PSYNC, --follow copies each changed key again. It can miss:",
  "  - intermediate values, and the order and atomicity of writes: do not read from the target before the switch",
  '  - changes of consumer groups, XSETID, XCFGSET and functions, until "safe to switch" and the final catch-up copy them',
];

const GAP_TEXTS: Readonly<Record<Gap, string>> = {
  flush: "the source ran FLUSHALL or FLUSHDB",
  swap: "the source ran SWAPDB",
  overflow: "the source changes keys faster than they can be copied",
};

export interface TrackingOptions extends MirrorOptions, Pick<ReaderOptions, "largeValueBytes"> {
  /** Returns true if a new scan may delete the keys that the source lacks. Otherwise such a key stops the replicator. */
  mayPrune(): boolean;
  /** The memory for the names of changed keys. Beyond it, the whole source is read again. Default: 32 MiB. */
  readonly maxChangedBytes?: number;
}

export const followWithTracking = (options: TrackingOptions): Replicator => new TrackingReplicator(options);

class TrackingReplicator implements Replicator {
  readonly copied: Promise<void>;
  readonly failure: Promise<never>;
  readonly #changes: ChangedKeys;
  readonly #reader: KeyReader;
  readonly #timer: Timer;
  /** The first task sets the masters, the mirror and the probe. */
  #masters: LiveMasters | undefined;
  #mirror!: Mirror;
  #activity!: ActivityProbe;
  #listing: KeyListing | undefined;
  #lastTask: Promise<void> = Promise.resolve();
  #reject!: (error: unknown) => void;
  #isDrainQueued = false;
  #isClosed = false;
  /** The number of changed keys that the running task is copying. */
  #copyingKeys = 0;
  #isRescanning = false;
  /** See `Lag.writes`. */
  #writes = 0;
  #mirroredWrites = 0;

  constructor(private readonly options: TrackingOptions) {
    const { source, decoder, largeValueBytes, maxChangedBytes } = options;
    this.failure = new Promise((_, reject) => (this.#reject = reject));
    this.failure.catch(() => {}); // the caller may close the replicator without having awaited it
    this.#reader = new KeyReader(source, decoder, { largeValueBytes, toleratesChanges: true });
    this.#changes = new ChangedKeys(source, maxChangedBytes);
    this.#changes.onChange = () => this.#queueDrain();
    this.#timer = every(HEALTH_CHECK_MS, () => void this.#guarded(this.#checkHealth()));
    this.copied = this.#queue(() => this.#start());
  }

  get fraction(): number {
    return this.#listing?.fraction ?? 0;
  }

  async lag(): Promise<Lag> {
    await this.copied;
    await this.#guarded(this.#poll());
    const isIncomplete = this.#isRescanning || this.#changes.gap !== undefined;
    const unscannedKeys = isIncomplete ? Math.max(1, this.#listing?.remainingKeys ?? 0) : 0;
    const behind = this.#changes.size + this.#copyingKeys + unscannedKeys;
    return { behind, unit: "keys", writes: this.#writes };
  }

  catchUp(): Promise<void> {
    return this.#queue(async () => {
      await this.#poll();
      await this.#drain();
      // Tracking does not report changes of consumer groups and functions.
      const streams = new KeyListing(this.#masters!, this.options.selection, "stream");
      for await (const pages of streams.rounds()) await this.#mirror.copyPages(pages);
      await this.#mirror.copyLibraries();
      await this.options.writer.flushed();
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#timer.stop();
    this.#changes.close();
    this.#reader.close();
    this.#masters?.close();
  }

  async #start(): Promise<void> {
    const masters = (this.#masters = await LiveMasters.open(this.options.source));
    if (this.#isClosed) return masters.close();
    this.#mirror = new Mirror(this.options, masters, this.#reader);
    this.#activity = new ActivityProbe(masters.all);
    await this.#activity.poll();
    await this.#changes.start();
    await this.#mirror.copyLibraries();
    await this.#scan();
  }

  /** Copies the changed keys between the pages, so that they do not pile up during a long scan. */
  async #scan(): Promise<void> {
    this.#listing = new KeyListing(this.#masters!, this.options.selection);
    if (!this.#isRescanning) this.#listing.onHiddenKey = () => this.options.sink.skipped?.("hiddenKeys");
    for await (const pages of this.#listing.rounds()) {
      await this.#mirror.copyPages(pages);
      await this.#copyChanged();
    }
  }

  /** Applies all changes that were reported before the call. */
  async #drain(): Promise<void> {
    for (let overflows = 0; this.#changes.gap !== undefined;) {
      const { gap } = this.#changes;
      overflows = gap === "overflow" ? overflows + 1 : 0;
      if (overflows > MAX_OVERFLOWS)
        throw new OperatorError(
          `${GAP_TEXTS[gap]}. Allow PSYNC, or import when the source has fewer writes.`,
        );
      await this.#rescan(gap);
    }
    await this.#copyChanged();
  }

  async #rescan(gap: Gap): Promise<void> {
    const { mayPrune, writer } = this.options;
    this.#changes.closeGap();
    this.#isRescanning = true;
    this.#writes++;
    await this.#mirror.findExtraKeys((database, key) => {
      if (!mayPrune())
        throw new OperatorError(
          `${GAP_TEXTS[gap]}, and ${extraKeyText(key)}. Only an import with --prune deletes such keys, and only until it is safe to switch.`,
        );
      writer.delete(database, key);
    });
    await this.#scan();
    await writer.flushed();
    this.#isRescanning = false;
  }

  async #copyChanged(): Promise<void> {
    const names = this.#changes.take();
    this.#copyingKeys = names.length;
    if (names.length > 0) await this.#mirror.copyChanged(names);
    this.#copyingKeys = 0;
  }

  async #poll(): Promise<void> {
    const { hasWrites, hasSwap } = await this.#activity.poll();
    const hasMirrored = this.#mirror.writes > this.#mirroredWrites;
    this.#mirroredWrites = this.#mirror.writes;
    // The mirror can mistake an expiration for a write. INFO does not, but it includes keys that are not selected.
    if (this.options.selection.includesAllKeys ? (hasWrites ?? hasMirrored) : hasMirrored) this.#writes++;
    if (hasSwap) this.#changes.openGap("swap");
    await this.#changes.synchronize();
  }

  async #checkHealth(): Promise<void> {
    this.#masters?.throwIfChanged();
    await this.#changes.synchronize();
  }

  #queueDrain(): void {
    if (this.#isDrainQueued) return;
    this.#isDrainQueued = true;
    void this.#queue(() => {
      this.#isDrainQueued = false;
      return this.#drain();
    });
  }

  /** Runs a task after all earlier tasks, unless one has failed. */
  #queue(task: () => Promise<void>): Promise<void> {
    this.#lastTask = this.#guarded(this.#lastTask.then(task));
    return this.#lastTask;
  }

  /** Fails the replicator if `work` rejects. The result rejects with the replicator's first error, and may be ignored. */
  #guarded(work: Promise<void>): Promise<void> {
    const result = work.catch((error: unknown) => {
      this.#reject(error);
      this.close();
      return this.failure;
    });
    result.catch(() => {});
    return result;
  }
}
