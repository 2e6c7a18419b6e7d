// Writes what is logged to the increment at hand, and sees to it that the disk has it when `appendfsync` says so:
//
//   always    one write and one sync for all that clients send at about the same time (group-commit.ts); replies wait for it,
//             and what comes meanwhile gathers for the next.
//   everysec  written before the turn's replies go out, synced in the background. While that takes long writes are put
//             off, since the system would hold them and the event loop with them; after two seconds they are not.
//   no        written, and left to the system
import { after, blockMs, soon, type Timer } from "../../../io/clock.ts";
import type { AppendFile } from "../../../io/append-file/append-file.ts";
import { DiskError, problemOf } from "../../../io/disk.ts";
import type { MutationLog } from "../../../log/mutation-log.ts";
import type { AofStream } from "../../../log/aof-stream.ts";
import type { ReplyBarrier, ReplyQueue } from "../../connections/reply-barrier.ts";
import { GroupCommit } from "./group-commit.ts";

export type SyncPolicy = "always" | "everysec" | "no";

const SYNC_EVERY_MS = 1000;
const MAX_WRITE_DELAY_MS = 2000;
/** A disk that fails is told of in the log as often as this. */
const ERROR_LOG_INTERVAL_MS = 30_000;
/** Where others count on it the event loop waits no longer for a sync. */
const MAX_BLOCKING_SYNC_MS = 2;
/** With so much that waits for the disk everybody waits for it, bytes. */
const MAX_PENDING_BYTES = 67_108_864;

export interface AofWriterHost {
  /** What is to be written, while there is a file. */
  readonly mutations: MutationLog;
  /** Of a clock that never goes back. */
  nowMs(): number;
  readonly replyBarrier: ReplyBarrier;
  /** Other nodes of the cluster count on signs of life; clients wait for the disk anyway. */
  readonly hasPeers: boolean;
  /** Much is being written: a sync may take long, however quick the disk is otherwise. */
  readonly isSaving: boolean;
  /** So it is, and `no-appendfsync-on-rewrite`. */
  readonly skipsSync: boolean;
  /** Called before replies are released under `always`. False = the node has stopped. */
  beforeCommit?(): boolean;
  /** A sync begins, of all that the file was given. */
  onSyncStart(): void;
  /** More of the log is on disk. */
  synced(): void;
  /** Clients may have waited so long for the disk. */
  recordLatency(event: "aof-write" | "aof-fsync-always", ms: number): void;
  /** The disk may lack some of what it was given, and will not tell again: only a new base is sure to hold it. */
  requestRewrite(): void;
  /** Why the disk rejects writes; undefined while it accepts them. The writer assigns it. */
  readonly writeError: { value: string | undefined };
  /** Nothing can be promised any more: the node ends. */
  exitOnDiskError(reason: string): void;
  notice(text: string): void;
  warn(text: string): void;
}

export class AofWriter {
  /** Writes that did not wait for a sync any longer. */
  delayedSyncs = 0;
  /** DEBUG AOF-FLUSH-SLEEP: each write is held up for so long, and everything with it. */
  writeDelayMs = 0;
  #policy: SyncPolicy = "everysec";
  #file: AppendFile | undefined;
  /** Files before it that may not be on disk yet, and where the log went on in the next one. */
  readonly #previousFiles = new Map<AppendFile, number>();
  #isScheduled = false;
  /** `always`: replies wait for a sync that is under way. */
  #isCommitting = false;
  readonly #group = new GroupCommit();
  /** Ends the wait for others who may share the next sync. */
  #batchTimer: Timer | undefined;
  /** When a write was put off first; undefined = none is. */
  #delayedAtMs: number | undefined;
  #syncedAtMs: number;
  #errorLoggedAtMs = -Infinity;
  /** What failed last was a sync: only one that works puts an end to that. */
  #isSyncError = false;
  readonly #replies: ReplyQueue;

  constructor(
    private readonly stream: AofStream,
    private readonly host: AofWriterHost,
  ) {
    this.#replies = host.replyBarrier.fsync;
    this.#syncedAtMs = host.nowMs();
    stream.onAppend = () => this.#scheduleFlush();
  }

  get isSyncing(): boolean {
    return this.#file?.isSyncing === true;
  }

  get sizeBytes(): number {
    return this.#file?.sizeBytes ?? 0;
  }

  /** The log is on disk up to here. */
  get syncedTo(): number {
    const { stream } = this;
    let end = stream.end - stream.length - unsyncedBytes(this.#file);
    for (const [file, fileEnd] of this.#previousFiles) end = Math.min(end, fileEnd - unsyncedBytes(file));
    return end;
  }

  set policy(policy: SyncPolicy) {
    if (this.#policy === "always")
      this.finish(); // replies that wait were made under that promise
    else if (policy === "always" && this.#isPreviousSyncing) this.finish(); // a commit syncs only the current file
    this.#policy = policy;
    this.#registerCondition();
  }

  /** Gives the file all that was logged. Throws DiskError. */
  drain(): void {
    if (this.#file !== undefined) this.#append(this.#file);
  }

  /** Drops the records that were not written yet. */
  discardPending(): void {
    this.stream.markWritten(this.stream.length);
  }

  /**
   * What is logged from here on goes to another file. Throws DiskError, and nothing has changed, when the one before does
   * not take what it is due.
   */
  switchTo(next: AppendFile): void {
    if (this.#file === undefined) this.host.mutations.add(this.stream);
    else this.#closePrevious(this.#file);
    this.#file = next;
    this.stream.begin();
    this.#registerCondition();
  }

  #closePrevious(file: AppendFile): void {
    this.#append(file);
    if (this.#policy === "always") this.#syncOrFail(file);
    else this.#syncPrevious(file);
    file.close();
  }

  /** The system tells once of what it could not write: the next sync would pass, and replies with it. Throws DiskError. */
  #syncOrFail(file: AppendFile): void {
    const problem = problemOf(() => file.syncNow());
    if (problem === undefined) return;
    this.#onError(problem);
    throw problem;
  }

  #syncPrevious(file: AppendFile): void {
    this.#previousFiles.set(file, this.stream.end);
    file.sync((problem) => {
      if (problem !== undefined && this.#previousFiles.has(file)) this.host.requestRewrite();
      if (problem === undefined && this.#previousFiles.delete(file)) this.host.synced();
      this.write();
    });
  }

  /** A base on disk holds all that the files before this one do. */
  onRewritten(): void {
    this.#previousFiles.clear();
    this.host.synced();
  }

  /** Nothing is logged any more. What was, is on disk, unless that fails. */
  stop(): void {
    this.finish();
    this.#file?.close();
    this.#file = undefined;
    this.#previousFiles.clear();
    this.host.mutations.remove(this.stream);
    this.stream.stop();
    this.#registerCondition();
    if (this.host.writeError.value === undefined) return;
    this.host.writeError.value = undefined;
    this.#isSyncError = false;
  }

  /** Holds the caller until all that was logged is on disk, and lets replies go; none where the disk fails. */
  finish(): void {
    this.#stopBatching();
    try {
      if (this.#file !== undefined) this.#append(this.#file);
      for (const previous of this.#previousFiles.keys()) if (previous.isSyncing) previous.syncNow();
      this.#file?.syncNow();
      this.#clearError();
    } catch (error) {
      this.#onError(error);
    }
    this.#replies.releaseAll();
  }

  /** Gives the file what was logged, unless that is put off. */
  write(): void {
    const file = this.#file;
    if (
      file === undefined ||
      this.stream.length === 0 ||
      this.host.writeError.value !== undefined ||
      this.#shouldPostponeWrite(file)
    )
      return;
    this.#tryToWrite(file);
  }

  /** To be called now and then: what was put off or has failed is tried again, and the last writes are synced. */
  tick(): void {
    const file = this.#file;
    if (file === undefined) return;
    if (this.host.writeError.value !== undefined) this.#tryToWrite(file);
    else if (this.#policy !== "always") this.write();
    if (this.#policy === "everysec") this.#syncEachSecond(file);
    file.checkJournal();
    // A sync that was skipped during a rewrite is made up for, also when nothing more is written.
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
    if (this.writeDelayMs > 0) blockMs(this.writeDelayMs);
    const beganAtMs = this.host.nowMs();
    try {
      file.append(stream.pieces());
    } finally {
      stream.markWritten(file.sizeBytes - before); // a failed write that could not be taken back has left some
      this.host.recordLatency("aof-write", this.host.nowMs() - beganAtMs);
    }
  }

  /**
   * While the disk is at a sync it takes no writes, and would hold us; and what follows in this file must not be on disk before
   * what the one before it ends with. But not for ever.
   */
  #shouldPostponeWrite(file: AppendFile): boolean {
    if (this.#policy !== "everysec" || !(file.isSyncing || this.#isPreviousSyncing)) {
      this.#delayedAtMs = undefined;
      return false;
    }
    this.#delayedAtMs ??= this.host.nowMs();
    if (this.host.nowMs() - this.#delayedAtMs < MAX_WRITE_DELAY_MS) return true;
    this.#delayedAtMs = undefined;
    this.delayedSyncs++;
    this.host.notice(
      "Asynchronous AOF fsync is taking too long (disk is busy?). Writing without waiting for the fsync, which may block the server.",
    );
    return false;
  }

  get #isPreviousSyncing(): boolean {
    for (const previous of this.#previousFiles.keys()) if (previous.isSyncing) return true;
    return false;
  }

  #syncEachSecond(file: AppendFile): void {
    if (file.isSyncing || unsyncedBytes(file) === 0 || this.host.nowMs() - this.#syncedAtMs < SYNC_EVERY_MS)
      return;
    if (this.host.skipsSync) return;
    this.#syncedAtMs = this.host.nowMs();
    this.#sync(file, (problem) => {
      if (file !== this.#file) return;
      if (problem !== undefined) return this.#onError(problem, true);
      if (this.#isSyncError) this.#clearError();
      this.write();
    });
  }

  /** @param blocks everybody waits for it, if it does not take long */
  #sync(file: AppendFile, done: (problem: DiskError | undefined) => void, blocks = false): void {
    this.host.onSyncStart();
    const ended = (problem: DiskError | undefined): void => {
      done(problem);
      if (problem === undefined) this.host.synced();
    };
    if (blocks) file.syncWithin(this.host.hasPeers ? MAX_BLOCKING_SYNC_MS : Infinity, ended);
    else file.sync(ended);
  }

  /** Once all that is ready now has been dealt with, and no others are waited for. */
  #scheduleFlush(): void {
    if (this.#isScheduled || (this.#batchTimer !== undefined && !this.#group.isComplete(this.#replies.count)))
      return;
    this.#isScheduled = true;
    soon(() => {
      this.#isScheduled = false;
      if (this.#policy === "always") this.#commit();
      else this.write();
    });
  }

  /** Brings what was logged to the disk, and then the replies that waited for it to their clients. */
  #commit(): void {
    if (this.host.beforeCommit?.() === false) return;
    const file = this.#file;
    if (file === undefined) return this.#replies.releaseAll();
    if (this.#isCommitting) {
      if (this.#replies.byteCount + this.stream.length > MAX_PENDING_BYTES) this.finish();
      return;
    }
    if (this.#isBatching(file)) return;
    this.#stopBatching();
    if (!this.#beginSync(file)) this.#replies.releaseAll();
  }

  /** Whether the next sync waits for others to share it. */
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

  /** False = the disk has everything, or need not. */
  #beginSync(file: AppendFile): boolean {
    try {
      this.#append(file);
    } catch (error) {
      this.#onError(error);
      return true;
    }
    if (unsyncedBytes(file) === 0 || this.host.skipsSync) return false;
    const beganAtMs = this.host.nowMs();
    const { end } = this.stream;
    this.#replies.seal(end);
    this.#isCommitting = true;
    const blocks = this.#group.isFastDisk && !this.host.isSaving;
    this.#sync(file, (problem) => this.#onCommitted(problem, end, beganAtMs), blocks);
    return true;
  }

  /** The disk has what the replies that were covered tell of. */
  #onCommitted(problem: DiskError | undefined, syncedTo: number, beganAtMs: number): void {
    this.#isCommitting = false;
    if (problem !== undefined) return this.#onError(problem);
    const endedAtMs = this.host.nowMs();
    this.host.recordLatency("aof-fsync-always", endedAtMs - beganAtMs);
    this.#group.recordSync(this.#replies.count, beganAtMs, endedAtMs);
    this.#replies.release(syncedTo);
    if (this.stream.length > 0 || !this.#replies.isEmpty) this.#scheduleFlush(); // for what has come meanwhile
  }

  #registerCondition(): void {
    const isOn = this.#file !== undefined;
    const waitsForSync = isOn && this.#policy === "always";
    this.#replies.register(waitsForSync ? { onQueued: () => this.#scheduleFlush() } : undefined);
    this.host.replyBarrier.requireWrite(isOn && !waitsForSync ? () => this.write() : undefined);
  }

  #onError(error: unknown, isSyncError = false): void {
    if (!(error instanceof DiskError)) throw error;
    this.#isSyncError = isSyncError;
    const { host } = this;
    if (this.#policy === "always") {
      // Replies that tell of it are made already, and what was done cannot be undone.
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
