// Background AOF rewrites: BGREWRITEAOF, automatic rewrites on growth, and retries after a failure.
import type { Config } from "../../../config/config.ts";
import { monotonicMs } from "../../../io/clock.ts";
import { remove } from "../../../io/disk.ts";
import type { Log } from "../../../io/serving/log.ts";
import type { AofPart } from "../../../log/aof-manifest.ts";
import { SNAPSHOT_ABORTED } from "../../../resp/errors.ts";
import type { Changes } from "../../writes/changes.ts";
import { dataErrorText, type SnapshotFile } from "../snapshot-file.ts";
import type { AofFiles } from "./aof-files.ts";
import type { AofRotation } from "./aof-rotation.ts";
import { RetryLimit } from "./retry-limit.ts";
import type { WriteBarrier } from "./write-barrier.ts";

interface AofRewriterParts {
  readonly config: Config;
  readonly log: Log;
  readonly changes: Changes;
}

interface Rewrite {
  readonly file: SnapshotFile;
  readonly base: AofPart;
  /** Undefined if the AOF is off. */
  readonly increment: AofPart | undefined;
  /** `rdbSaves.filesStarted` when the rewrite started. */
  readonly rdbFilesStarted: number;
}

export class AofRewriter {
  /** Upward link to NodePersistence. */
  rdbSaves!: { readonly isSaving: boolean; readonly filesStarted: number };
  lastSucceeded = true;
  /** -1 before the first rewrite. */
  lastSeconds = -1;
  count = 0;
  isScheduled = false;
  readonly retries = new RetryLimit();
  #running: Rewrite | undefined;

  constructor(
    private readonly parts: AofRewriterParts,
    private readonly files: AofFiles,
    private readonly rotation: AofRotation,
    private readonly barrier: WriteBarrier,
  ) {}

  /** Undefined if no rewrite is running. */
  get progress(): SnapshotFile["progress"] | undefined {
    return this.#running?.file.progress;
  }

  get isRunning(): boolean {
    return this.#running !== undefined;
  }

  /** Logs the cause and returns false if the rewrite cannot start. */
  start(): boolean {
    const { log } = this.parts;
    try {
      const rewrite = this.#begin((error) => error && this.fail(dataErrorText(error)));
      this.#running = rewrite;
      log.notice("Background append only file rewriting started");
      // After a failed rewrite, the manifest on disk may list a base of the same name until the switch replaces it.
      rewrite.file.write(
        (problem) => this.#onWritten(rewrite, problem),
        () => !this.rotation.isSwitching,
      );
      return true;
    } catch (error) {
      log.warn(`Can't rewrite append only file in background: ${dataErrorText(error)}`);
      this.#onFailed(dataErrorText(error));
      return false;
    }
  }

  /** Rewrites the AOF synchronously, in place of any running rewrite. Logs the cause of a failure. */
  runBlocking(): boolean {
    this.abandon();
    try {
      const { base, file, increment } = this.#begin();
      file.writeBlocking();
      this.rotation.replaceBase(base, increment);
    } catch (error) {
      this.parts.log.warn(`Can't rewrite append only file: ${dataErrorText(error)}`);
      this.#onFailed(dataErrorText(error));
      return false;
    }
    this.lastSucceeded = true;
    this.retries.reset();
    return true;
  }

  /** Takes the snapshot for a new base, and logs later changes to a new increment. Throws disk and memory errors. */
  #begin(onSwitched?: (error?: Error) => void): Rewrite {
    const { changes } = this.parts;
    this.rotation.finishNow();
    this.isScheduled = false;
    this.files.prepare(this.rotation.state === "on");
    changes.handleEvents();
    changes.flush();
    const increment = this.rotation.beginIncrement(onSwitched);
    this.count++;
    return { ...this.rotation.beginBase(), increment, rdbFilesStarted: this.rdbSaves.filesStarted };
  }

  /** Starts a scheduled or automatic rewrite. */
  startIfDue(): void {
    if (this.isRunning || this.rotation.isSwitching) return;
    if (!this.retries.allows(monotonicMs(), this.isScheduled)) return;
    if (this.isScheduled) {
      this.start();
      return;
    }
    const growth = this.dueGrowth;
    if (growth === undefined) return;
    this.parts.log.notice(`Starting automatic rewriting of AOF on ${growth}% growth`);
    this.start();
  }

  /** The growth in percent since the last rewrite, if that calls for an automatic rewrite. */
  get dueGrowth(): number | undefined {
    const { config } = this.parts;
    const { state, sizeBytes, baseBytes } = this.rotation;
    const limit = config.number("auto-aof-rewrite-percentage");
    if (state !== "on" || limit === 0 || sizeBytes <= config.number("auto-aof-rewrite-min-size"))
      return undefined;
    const growth = Math.floor((sizeBytes * 100) / Math.max(1, baseBytes)) - 100;
    return growth < limit ? undefined : growth;
  }

  /** A rewrite that has written its base is completed instead. */
  abandon(): void {
    this.rotation.finishNow();
    this.#running?.file.abandon();
    this.#running = undefined;
  }

  fail(reason: string): void {
    this.abandon();
    this.parts.log.warn(`Background AOF rewrite terminated with error: ${reason}`);
    this.#onFailed(reason);
  }

  #onWritten({ file, base, increment, rdbFilesStarted }: Rewrite, problem: unknown): void {
    const { log } = this.parts;
    this.lastSeconds = file.seconds;
    // While the AOF is off, a later RDB save has newer data but would look older than this base.
    const isStale =
      problem === undefined &&
      this.rotation.state === "off" &&
      rdbFilesStarted !== this.rdbSaves.filesStarted;
    if (isStale) remove(this.files.pathOf(base));
    if (problem === SNAPSHOT_ABORTED || isStale) {
      log.warn("Background AOF rewrite aborted because its snapshot is outdated: a new rewrite is scheduled");
      this.#running = undefined;
      this.isScheduled = true;
      return;
    }
    try {
      if (problem !== undefined) throw problem;
      if (this.rotation.state === "on")
        return this.rotation.replaceBaseLater(base, increment, (error) => this.#onEnded(error));
      this.rotation.replaceBase(base, increment);
    } catch (error) {
      return this.#onEnded(error);
    }
    this.#onEnded(undefined);
  }

  #onEnded(error: unknown): void {
    if (error !== undefined) return this.fail(dataErrorText(error));
    this.#running = undefined;
    this.lastSucceeded = true;
    this.retries.reset();
    this.parts.log.notice("Background AOF rewrite finished successfully");
  }

  #onFailed(reason: string): void {
    this.barrier.failed(reason);
    this.lastSucceeded = false;
    this.retries.failed(monotonicMs());
    if (this.rotation.state === "waiting") this.isScheduled = true;
  }
}
