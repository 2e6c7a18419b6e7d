// Writes the log to the current increment and syncs it according to `appendfsync`:
//
//   always    One write and one fsync per batch of concurrent clients (group-commit.ts). Replies wait for the
//             fsync, and writes that arrive meanwhile form the next batch.
//   everysec  Writes before replies are sent, and syncs in the background.
//   no        Writes before replies are sent, and leaves syncing to the operating system.
//
// So under every policy, an acknowledged write survives a crash of the process.
import { after, blockMs, soon, type Timer } from "../../../io/clock.ts";
import type { AppendFile } from "../../../io/append-file/append-file.ts";
import { DiskError, problemOf } from "../../../io/disk.ts";
import { BackgroundSteps, type Syncable, type SyncSteps } from "../../../io/files/sync-steps.ts";
import type { Outlet } from "../../../io/output/gathered-output.ts";
import type { MutationLog } from "../../../log/mutation-log.ts";
import type { AofStream } from "../../../log/aof-stream.ts";
import type { ReplyBarrier, ReplyQueue } from "../../connections/reply-barrier.ts";
import type { BackPressure } from "./back-pressure.ts";
import { GroupCommit } from "./group-commit.ts";

export type SyncPolicy = "always" | "everysec" | "no";

const SYNC_EVERY_MS = 1000;
const ERROR_LOG_INTERVAL_MS = 30_000;

export interface AofWriterHost {
  readonly mutations: MutationLog;
  readonly changes: { readonly loggedWrites: number; readonly isInsideUnit: boolean };
  /** Monotonic. */
  nowMs(): number;
  readonly replyBarrier: ReplyBarrier;
  readonly backPressure: Pick<BackPressure, "isActive" | "update">;
  /** Cluster peers expect heartbeats. */
  readonly hasPeers: boolean;
  /** A save or rewrite is running, so an fsync may be slow even on a fast disk. */
  readonly isSaving: boolean;
  /** `isSaving` and `no-appendfsync-on-rewrite`. */
  readonly skipsSync: boolean;
  /** Called before replies are released from the queue. False = the node has stopped. */
  beforeCommit?(): boolean;
  /** An fsync starts that covers everything written so far. */
  onSyncStart(): void;
  /** More of the log is durable. */
  synced(): void;
  recordLatency(event: "aof-write" | "aof-fsync-always", ms: number): void;
  /** The kernel reports a failed fsync only once and may have dropped the data. Only a new base is safe. */
  requestRewrite(): void;
  /** Why the disk rejects writes; undefined while it accepts them. The writer assigns it. */
  readonly writeError: { value: string | undefined };
  exitOnDiskError(reason: string): void;
  closeClients(connections: ReadonlySet<Outlet>, reason: string): void;
  warn(text: string): void;
}

export class AofWriter {
  /** DEBUG AOF-FLUSH-SLEEP: blocks the event loop before each write. */
  writeDelayMs = 0;
  #policy: SyncPolicy = "everysec";
  #file: AppendFile | undefined;
  /** Earlier increments that may not be durable yet, with the log offset at which each ends. */
  readonly #previousFiles = new Map<AppendFile, number>();
  /** While it runs, the buffered records belong to the next file, and must not be written. */
  readonly #switch = new BackgroundSteps();
  /** See `nextCommit`. */
  #afterNextCommit: (() => void) | undefined;
  #isScheduled = false;
  /** Under `always`: replies are waiting for a running fsync. */
  #isCommitting = false;
  readonly #group = new GroupCommit();
  /** Ends the wait for more clients to share the next fsync. */
  #batchTimer: Timer | undefined;
  #syncedAtMs: number;
  /** The log offset of the last `requestSync`. */
  #requestedTo = 0;
  #errorLoggedAtMs = -Infinity;
  /** The last error came from an fsync, so it lasts until everything written is durable. */
  #isSyncError = false;
  /** `loggedWrites` when replies were last discarded. No client waits for the reply to one of those writes. */
  #discardedWrites = 0;
  readonly #replies: ReplyQueue;

  constructor(
    private readonly stream: AofStream,
    private readonly host: AofWriterHost,
  ) {
    this.#replies = host.replyBarrier.aof;
    this.#syncedAtMs = host.nowMs();
    stream.onAppend = () => this.#scheduleFlush();
  }

  get isSyncing(): boolean {
    return this.#file?.isSyncing === true;
  }

  /** True while `tick` has a write, an fsync or a retry ahead. */
  get hasPendingWork(): boolean {
    if (this.stream.length > 0 || this.#previousFiles.size > 0 || this.host.writeError.value !== undefined)
      return true;
    return this.syncedTo < (this.#policy === "no" ? this.#requestedTo : this.stream.end);
  }

  get hasQueuedReplies(): boolean {
    return !this.#replies.isEmpty;
  }

  /** True if the files have a position in a shard's history. */
  get hasAckState(): boolean {
    return (this.stream.ackState?.text ?? "") !== "";
  }

  get sizeBytes(): number {
    return this.#file?.sizeBytes ?? 0;
  }

  /** Offset up to which the log is durable. */
  get syncedTo(): number {
    const { stream } = this;
    let end = stream.end - stream.length - unsyncedBytes(this.#file);
    for (const [file, fileEnd] of this.#previousFiles) end = Math.min(end, fileEnd - unsyncedBytes(file));
    return end;
  }

  set policy(policy: SyncPolicy) {
    this.finishSwitch();
    // Buffered replies still need their fsync, and a commit under `always` syncs only the current file.
    if (this.#policy === "always" || (policy === "always" && this.#isPreviousSyncing)) this.finish();
    this.#policy = policy;
    this.#registerCondition();
  }

  /** Writes all pending records. Throws DiskError. */
  drain(): void {
    this.finishSwitch();
    if (this.#file !== undefined) this.#append(this.#file);
  }

  discardPending(): void {
    this.stream.markWritten(this.stream.length);
  }

  /** Continues in another file. If the previous file cannot be completed, throws DiskError and keeps it. */
  switchTo(next: AppendFile): void {
    if (this.#file === undefined) this.host.mutations.add(this.stream);
    else {
      this.#append(this.#file);
      this.#closePrevious(this.#file);
    }
    this.#file = next;
    this.stream.begin();
    this.#registerCondition();
  }

  /**
   * Like `switchTo`, without blocking. Call `drain` first. Later records stay buffered until `listing` has put the next
   * file into the manifest. If that fails, they go to the current file.
   */
  switchInBackground(next: AppendFile, listing: SyncSteps, done: (error?: Error) => void): void {
    this.stream.begin();
    this.#switch.start(this.#switchSteps(next, listing), (error) => {
      this.#scheduleFlush();
      done(error);
    });
  }

  *#switchSteps(next: AppendFile, listing: SyncSteps): SyncSteps {
    const file = this.#file!;
    yield* listing;
    this.#file = next;
    this.#closePrevious(file);
  }

  /** Makes the current file durable before a switch. Throws DiskError. */
  *syncFileSteps(): SyncSteps {
    const file = this.#file!;
    if (!file.isDurable) return;
    yield this.#policy === "always" ? { ...this.nextCommit(), syncNow: () => this.#syncOrFail(file) } : file;
    if (unsyncedBytes(file) > 0) throw new DiskError(file.path, "a concurrent fsync has failed");
  }

  get isSwitching(): boolean {
    return this.#switch.isRunning;
  }

  finishSwitch(): void {
    this.#switch.finishNow();
  }

  /** Under `always`: an fsync of everything that can be written, even if fsyncs are skipped. A failure stops the node. */
  nextCommit(): Syncable {
    return {
      syncNow: () => this.finish(),
      sync: (done) => {
        this.#afterNextCommit = () => done(undefined);
        this.#scheduleFlush();
      },
    };
  }

  #takeCommitWaiter(): (() => void) | undefined {
    const waiter = this.#afterNextCommit;
    this.#afterNextCommit = undefined;
    return waiter;
  }

  #closePrevious(file: AppendFile): void {
    if (this.#policy === "always") this.#syncOrFail(file);
    else this.#syncPrevious(file);
    file.close();
  }

  /**
   * The kernel reports a failed fsync only once, so a retry would wrongly release replies. Throws DiskError.
   */
  #syncOrFail(file: AppendFile): void {
    const problem = problemOf(() => file.syncNow());
    if (problem === undefined) return;
    this.#onError(problem);
    throw problem;
  }

  #syncPrevious(file: AppendFile): void {
    this.#previousFiles.set(file, this.stream.end - this.stream.length);
    file.sync((problem) => {
      // A concurrent blocking fsync may have received the error instead.
      const isSynced = problem === undefined && unsyncedBytes(file) === 0;
      if (isSynced && this.#previousFiles.delete(file)) this.host.synced();
      this.#scheduleFlush();
    });
  }

  /** Throws DiskError. */
  #syncPreviousNow(): void {
    for (const previous of this.#previousFiles.keys()) if (previous.isSyncing) previous.syncNow();
  }

  /** A durable base now covers all previous files. */
  onRewritten(): void {
    this.#previousFiles.clear();
    this.host.synced();
  }

  /** Syncs the log if possible, and stops logging. Returns true if the whole log is durable. */
  stop(): boolean {
    this.finish();
    // `finish` has synced these files, but the callbacks of their background fsyncs have not run yet.
    for (const file of this.#previousFiles.keys())
      if (file.isSyncing && unsyncedBytes(file) === 0) this.#previousFiles.delete(file);
    const isDurable = this.host.writeError.value === undefined && this.syncedTo >= this.stream.end;
    this.#file?.close();
    this.#file = undefined;
    this.#previousFiles.clear();
    this.host.mutations.remove(this.stream);
    this.stream.stop();
    this.#registerCondition();
    this.host.writeError.value = undefined;
    this.#isSyncError = false;
    return isDurable;
  }

  /** Blocks until the whole log is durable, then releases the buffered replies, unless the disk failed. */
  finish(): void {
    this.finishSwitch();
    this.#stopBatching();
    try {
      if (this.#file !== undefined) this.#append(this.#file);
      this.#syncPreviousNow();
      this.#file?.syncNow();
      this.#clearError();
      this.#takeCommitWaiter()?.();
    } catch (error) {
      this.#onError(error);
    }
    this.#releaseWritten();
    if (this.host.backPressure.isActive) this.#scheduleFlush();
  }

  /** Call after an attempt to write. After a failure, the node refuses writes, and serves reads from memory. */
  #releaseWritten(): void {
    const { host, stream } = this;
    const { isInsideUnit, loggedWrites } = host.changes;
    if (stream.length === 0 || loggedWrites === this.#discardedWrites) return this.#replies.releaseAll();
    if (!isInsideUnit) this.#discardedWrites = loggedWrites; // a running script has not replied yet
    this.dropReplies(host.writeError.value);
  }

  /** Disconnects the clients that wait for a reply. Their commands have run, but are not in the AOF. */
  dropReplies(reason: string | undefined): void {
    this.host.closeClients(this.#replies.abandon(), `the AOF could not be written: ${reason}`);
  }

  /** Writes the pending records, unless the disk has failed or the write must wait. */
  #write(): void {
    const file = this.#file;
    if (file === undefined || this.stream.length === 0 || this.host.writeError.value !== undefined) return;
    if (!this.#mustWait) this.#tryToWrite(file);
  }

  /**
   * Makes the log so far durable in the background, whatever the policy. Returns a function that is true once
   * it is, or while `no-appendfsync-on-rewrite` forbids the fsync.
   */
  requestSync(): () => boolean {
    const end = (this.#requestedTo = this.stream.end);
    if (this.#policy !== "always" && this.#file !== undefined) {
      this.#write();
      this.#syncWhenDue(this.#file);
    }
    return () => this.syncedTo >= end || this.host.skipsSync;
  }

  /** Retries failed writes, and starts the fsync of `everysec`. */
  tick(): void {
    const file = this.#file;
    if (file === undefined || this.isSwitching) return;
    // Only a new base can replace a previous file whose fsync has failed.
    if (this.#previousFiles.size > 0 && !this.#isPreviousSyncing && !this.host.isSaving)
      this.host.requestRewrite();
    // After a rewrite has switched files, no fsync of the current file may be left to clear the error.
    if (this.#isSyncError && unsyncedBytes(file) === 0 && this.#previousFiles.size === 0) this.#clearError();
    if (this.host.writeError.value !== undefined) this.#tryToWrite(file);
    else if (this.#policy !== "always") this.#write();
    if (this.#policy !== "always") this.#syncWhenDue(file);
    file.checkJournal();
    // Make up for an fsync that was skipped during a rewrite, even if nothing more is written.
    if (this.#policy === "always" && unsyncedBytes(file) > 0 && !this.host.skipsSync) this.#scheduleFlush();
  }

  #tryToWrite(file: AppendFile): void {
    try {
      this.#append(file);
      if (!this.#isSyncError) this.#clearError();
    } catch (error) {
      this.#onError(error);
    }
  }

  #append(file: AppendFile): void {
    const { stream } = this;
    const before = file.sizeBytes;
    if (stream.length === 0) return;
    stream.markPosition();
    stream.endBatch();
    if (this.writeDelayMs > 0) blockMs(this.writeDelayMs);
    const beganAtMs = this.host.nowMs();
    try {
      if (this.#waitsForPrevious) this.#syncPreviousNow();
      file.append(stream.pieces());
    } finally {
      stream.markWritten(file.sizeBytes - before); // a failed write may have left some bytes
      this.host.recordLatency("aof-write", this.host.nowMs() - beganAtMs);
    }
  }

  get #mustWait(): boolean {
    return this.isSwitching || this.#waitsForPrevious;
  }

  /** If the current file became durable before the previous one, a power failure would leave a gap. */
  get #waitsForPrevious(): boolean {
    return this.#policy === "everysec" && this.#isPreviousSyncing && !this.host.skipsSync;
  }

  get #isPreviousSyncing(): boolean {
    for (const previous of this.#previousFiles.keys()) if (previous.isSyncing) return true;
    return false;
  }

  #syncWhenDue(file: AppendFile): void {
    if (file.isSyncing || unsyncedBytes(file) === 0) return;
    const isPeriodic = this.#policy === "everysec" || this.#isSyncError;
    const isDue = isPeriodic && this.host.nowMs() - this.#syncedAtMs >= SYNC_EVERY_MS;
    if (!(isDue || this.syncedTo < this.#requestedTo) || this.host.skipsSync) return;
    this.#syncedAtMs = this.host.nowMs();
    this.#sync(file, (problem) => {
      if (file !== this.#file) return;
      if (problem !== undefined) return this.#onError(problem, true);
      if (this.#isSyncError) this.#clearError();
      this.#write();
    });
  }

  /** @param maxWaitMs how long the event loop may wait for the fsync */
  #sync(file: AppendFile, done: (problem: DiskError | undefined) => void, maxWaitMs = 0): void {
    this.host.onSyncStart();
    const ended = (problem: DiskError | undefined): void => {
      done(problem);
      if (problem === undefined) this.host.synced();
    };
    if (maxWaitMs > 0) file.syncWithin(maxWaitMs, ended);
    else file.sync(ended);
  }

  /** Flushes after the I/O that is ready now, unless the batch is waiting for more clients. */
  #scheduleFlush(): void {
    if (this.#isScheduled || (this.#batchTimer !== undefined && !this.#group.isComplete(this.#replies.count)))
      return;
    this.#isScheduled = true;
    soon(() => {
      this.#isScheduled = false;
      this.#commit();
      // A failed disk refuses writes, and the buffered log may stay for long.
      const isFailed = this.host.writeError.value !== undefined;
      this.host.backPressure.update(isFailed ? 0 : this.#replies.byteCount + this.stream.length);
    });
  }

  /** Makes the log as safe as the policy demands, then releases the replies that depend on it. */
  #commit(): void {
    if (this.host.beforeCommit?.() === false) return;
    const file = this.#file;
    if (file === undefined) return this.#replies.releaseAll();
    if (this.#isCommitting || (this.stream.length > 0 && this.#mustWait && !this.#afterNextCommit)) return;
    if (this.#policy !== "always") {
      this.#write();
      return this.#releaseWritten();
    }
    if (this.#isBatching(file)) return;
    this.#stopBatching();
    if (!this.#beginSync(file)) this.#replies.releaseAll();
  }

  /** Whether the next fsync waits for more clients. */
  #isBatching(file: AppendFile): boolean {
    if ((this.stream.length === 0 && unsyncedBytes(file) === 0) || this.host.skipsSync) return false;
    const leftMs = this.#group.remainingMs(this.#replies.count, this.host.nowMs());
    if (leftMs === 0) return false;
    this.#batchTimer ??= after(Math.ceil(leftMs), () => {
      this.#batchTimer = undefined;
      this.#scheduleFlush();
    });
    return true;
  }

  #stopBatching(): void {
    this.#batchTimer?.stop();
    this.#batchTimer = undefined;
  }

  /** Returns false if no fsync is needed. */
  #beginSync(file: AppendFile): boolean {
    try {
      if (!this.isSwitching) this.#append(file);
    } catch (error) {
      this.#onError(error);
      return true;
    }
    const waiter = this.#takeCommitWaiter();
    if (waiter === undefined && (unsyncedBytes(file) === 0 || this.host.skipsSync)) return false;
    const beganAtMs = this.host.nowMs();
    const end = this.stream.end - this.stream.length;
    this.#replies.seal(this.stream.end);
    this.#isCommitting = true;
    const maxWaitMs = this.#group.chooseWaitMs(this.#replies.lastPassed, this.host);
    this.#replies.lastPassed = undefined;
    this.#sync(file, (problem) => this.#onCommitted(problem, end, beganAtMs, waiter), maxWaitMs);
    return true;
  }

  #onCommitted(
    problem: DiskError | undefined,
    syncedTo: number,
    beganAtMs: number,
    waiter?: () => void,
  ): void {
    this.#isCommitting = false;
    if (problem !== undefined) return this.#onError(problem);
    const endedAtMs = this.host.nowMs();
    this.host.recordLatency("aof-fsync-always", endedAtMs - beganAtMs);
    this.#group.recordSync(this.#replies.count, beganAtMs, endedAtMs);
    this.#replies.release(syncedTo);
    const hasNextBatch = this.stream.length > 0 || !this.#replies.isEmpty || this.#afterNextCommit;
    if (hasNextBatch || this.host.backPressure.isActive) this.#scheduleFlush();
    waiter?.();
  }

  #registerCondition(): void {
    this.#replies.register(this.#file && { onQueued: () => this.#scheduleFlush() });
  }

  #onError(error: unknown, isSyncError = false): void {
    if (!(error instanceof DiskError)) throw error;
    this.#isSyncError = isSyncError;
    const { host } = this;
    if (this.#policy === "always") {
      // The commands have run and cannot be undone, so their replies must never be sent.
      this.#replies.discard();
      return host.exitOnDiskError(
        `Can't recover from AOF write error when the AOF fsync policy is 'always': ${error.reason}`,
      );
    }
    if (this.host.nowMs() - this.#errorLoggedAtMs > ERROR_LOG_INTERVAL_MS) {
      this.#errorLoggedAtMs = this.host.nowMs();
      host.warn(`Error writing to the AOF file: ${error.reason}`);
    }
    if (isSyncError) host.requestRewrite();
    this.host.writeError.value = error.reason;
  }

  #clearError(): void {
    if (this.host.writeError.value === undefined) return;
    this.host.writeError.value = undefined;
    this.#isSyncError = false;
    this.host.warn("AOF write error looks solved, writes are accepted again.");
  }
}

function unsyncedBytes(file: AppendFile | undefined): number {
  return file === undefined ? 0 : file.sizeBytes - file.syncedBytes;
}
