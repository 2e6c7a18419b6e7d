// An append-only file with all-or-nothing appends and several fsync modes. If a write fails partway, the
// partial data is truncated, so that the file ends at an append boundary. Small appends can be made durable
// by copying them to a journal: a companion file that is faster to sync (see sync-journal.ts).
import { truncateSync } from "node:fs";
import { asDiskError, attempt, DiskError, NO_FILE, problemOf, refusePipe, remove } from "../disk.ts";
import { contained, FaultDomain, type Resource } from "../fault-domain.ts";
import { syncData, syncDataInBackground } from "../files/fsync.ts";
import { OpenFile, type TrackedFile } from "../files/tracked-file.ts";
import { journalOf } from "../journal.ts";
import { runtimeName } from "../runtime.ts";
import { startTimeout } from "../time/real-time.ts";
import { beginSync } from "./limited-sync.ts";
import { rewriteInPlace } from "./repair.ts";
import { SyncJournal } from "./sync-journal.ts";
import { fs, openPrivate } from "../files/file-system.ts";

/** Interval for polling an fsync that is still running when the blocking wait of `syncWithin` times out. */
const POLL_INTERVAL_MS = 1;
/** One large write costs the kernel less than many small ones. Deno's `writevSync` would copy the pieces. */
const CAN_GATHER = runtimeName !== "Deno";
/** `IOV_MAX` of Linux and macOS. */
const MAX_GATHERED_PIECES = 1024;

export class AppendFile implements Resource, TrackedFile {
  /** Current size of the file. */
  sizeBytes: number;
  /** Bytes known to be durable, in this file or in the journal. */
  syncedBytes: number;
  /** Bytes known to be durable in this file itself. */
  #mainSyncedBytes: number;
  readonly #domain = FaultDomain.current;
  #file: number;
  readonly #identity: OpenFile;
  /** Number of fsyncs in progress on other threads. The file must stay open until they finish. */
  #syncCount = 0;
  /** Number of failed fsyncs of this file itself. */
  #failureCount = 0;
  #isClosed = false;
  /** Created by the first `syncWithin`; null if no journal can be used. */
  #journal: SyncJournal | null | undefined;

  /**
   * Opens the file. Throws DiskError.
   * @param isNew true to discard any existing content
   * @param isDurable false to skip fsync, if the file need not survive a machine crash
   */
  constructor(
    readonly path: string,
    isNew: boolean,
    readonly isDurable: boolean,
  ) {
    refusePipe(path);
    if (isNew) remove(journalOf(path)); // remove any journal left over from a deleted file with the same name
    this.#file = attempt(path, () => {
      if (isNew) fs.closeSync(openPrivate(path, "w")); // Deno cannot truncate and open for appending in one call
      return openPrivate(path, "a+");
    });
    this.sizeBytes =
      this.syncedBytes =
      this.#mainSyncedBytes =
        attempt(path, () => fs.fstatSync(this.#file).size);
    this.#identity = new OpenFile(path);
    this.#domain?.own(this);
  }

  /** Also works after `close`. */
  findChange(): string | undefined {
    return this.#identity.findChange(this.#file, this.sizeBytes);
  }

  get isSyncing(): boolean {
    return this.#syncCount > 0;
  }

  /**
   * Appends all chunks or none. Throws DiskError. If the rollback fails too, `sizeBytes` includes the bytes
   * that remain in the file.
   */
  append(pieces: readonly Uint8Array[]): void {
    const before = this.sizeBytes;
    try {
      attempt(this.path, () => this.#write(pieces));
    } catch (error) {
      this.#truncateTo(before);
      throw error;
    }
  }

  #write(pieces: readonly Uint8Array[]): void {
    const isGathered = CAN_GATHER && pieces.length > 1;
    let gatheredBytes = isGathered ? fs.writevSync(this.#file, pieces.slice(0, MAX_GATHERED_PIECES)) : 0;
    this.sizeBytes += gatheredBytes;
    for (const piece of pieces) {
      let at = Math.min(gatheredBytes, piece.length);
      gatheredBytes -= at;
      while (at < piece.length) {
        const count = fs.writeSync(this.#file, piece, at);
        at += count;
        this.sizeBytes += count;
      }
    }
  }

  /** Blocks until all data is on disk. Throws DiskError. */
  syncNow(): void {
    if (this.isDurable && this.#mainSyncedBytes < this.sizeBytes) {
      const problem = problemOf(() => attempt(this.path, () => syncData(this.#file)));
      if (problem !== undefined) {
        this.#onSyncFailed(this.#mainSyncedBytes);
        throw problem;
      }
    }
    this.syncedBytes = this.#mainSyncedBytes = this.sizeBytes;
  }

  /** Syncs in the background, then calls `done` with the error, if any. */
  sync(done: (problem: DiskError | undefined) => void): void {
    if (!this.isDurable) {
      this.syncNow();
      return done(undefined);
    }
    const ended = this.#beginSync(true, done);
    syncDataInBackground(this.#file, ended);
  }

  /**
   * Like `sync`, but first blocks for up to `maxWaitMs`. If the fsync takes longer, it continues in the
   * background. Waiting with a time limit costs a few extra microseconds. The wait is unlimited if
   * `maxWaitMs` is Infinity or the system does not support a limit. Small appends are synced through the
   * journal, which is faster. The first call creates the journal.
   */
  syncWithin(maxWaitMs: number, done: (problem: DiskError | undefined) => void): void {
    if (!this.isDurable) return this.sync(done);
    const isJournaled = this.#writeJournal();
    const file = isJournaled ? this.#journal!.file : this.#file;
    const ended = this.#beginSync(!isJournaled, done);
    const sync = maxWaitMs === Infinity ? undefined : (fs.kernel?.beginSync(file) ?? beginSync(file));
    const poll = (waitMs: number): void => {
      let problem: Error | null = null;
      try {
        if (sync === undefined) syncData(file);
        else if (!sync.wait(waitMs)) {
          startTimeout(() => poll(0), POLL_INTERVAL_MS);
          return;
        }
      } catch (error) {
        problem = error as Error;
      }
      ended(problem);
    };
    poll(maxWaitMs);
  }

  /**
   * Checks whether another process has deleted the journal file. If so, the bytes that were durable only in
   * the journal count as unsynced again. Call this method periodically.
   */
  checkJournal(): void {
    if (this.isSyncing || this.#journal?.isDeleted !== true) return;
    this.#journal.close();
    this.#journal = undefined;
    this.syncedBytes = this.#mainSyncedBytes;
  }

  /**
   * Copies the unsynced bytes to the journal. Returns true on success, in which case syncing the journal is
   * sufficient.
   */
  #writeJournal(): boolean {
    try {
      if (this.#journal === undefined) this.#journal = SyncJournal.create(this.path) ?? null;
      if (this.#journal?.isBroken === true) {
        this.#journal.remove(); // a broken journal has no records
        this.#journal = null;
      }
      return (
        this.#journal?.write(this.#file, this.syncedBytes, this.sizeBytes, this.#mainSyncedBytes) === true
      );
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#journal?.close();
      this.#journal = null;
      return false;
    }
  }

  /**
   * Records that an fsync of the current content is starting, and returns the callback for its completion.
   * @param isMainFile true for an fsync of this file, false for an fsync of the journal
   */
  #beginSync(
    isMainFile: boolean,
    done: (problem: DiskError | undefined) => void,
  ): (error: Error | null) => void {
    const [from, size, failureCount] = [this.#mainSyncedBytes, this.sizeBytes, this.#failureCount];
    this.#syncCount++;
    const notify = contained((error: Error | null) => done(asDiskError(this.path, error)));
    return (error) => {
      this.#syncCount--;
      if (error !== null && isMainFile) this.#onSyncFailed(from);
      // The kernel reports an error to only one of several concurrent fsyncs, so the others prove nothing.
      if (error === null && failureCount === this.#failureCount) {
        this.syncedBytes = Math.max(this.syncedBytes, size);
        if (isMainFile) this.#mainSyncedBytes = Math.max(this.#mainSyncedBytes, size);
      }
      if (this.#isClosed && !this.isSyncing) this.#closeLater(); // Close the file here and not in `notify`, because `notify` does not run once the node has crashed.
      notify(error);
    };
  }

  /**
   * Closes the file on another thread, because the last close of a deleted file frees its blocks, which is
   * slow.
   */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#domain?.disown(this);
    this.#removeJournal(); // remove the journal now, before the file can be reopened with a new journal
    if (!this.isSyncing) this.#closeLater();
  }

  abort(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#journal?.close();
    this.#journal = null;
    if (!this.isSyncing) fs.closeSync(this.#takeFile());
  }

  /** Makes sure that the next fsync covers everything from offset `from` on again. */
  #onSyncFailed(from: number): void {
    this.#failureCount++;
    this.#mainSyncedBytes = Math.min(this.#mainSyncedBytes, from);
    rewriteInPlace(this.path, from);
  }

  #closeLater(): void {
    this.#removeJournal();
    this.#journal?.close();
    fs.close(this.#takeFile(), () => {});
  }

  /** Removes the journal, unless some appended bytes have not yet been synced in the file itself. */
  #removeJournal(): void {
    if (this.#mainSyncedBytes < this.sizeBytes) return;
    this.#journal?.remove();
    this.#journal = null;
  }

  #takeFile(): number {
    const file = this.#file;
    this.#file = NO_FILE;
    return file;
  }

  #truncateTo(size: number): void {
    if (this.sizeBytes === size) return;
    try {
      // Windows does not truncate through a descriptor that was opened for appending.
      if (process.platform === "win32") truncateSync(this.path, size);
      else fs.ftruncateSync(this.#file, size);
      this.sizeBytes = size;
    } catch {
      // The partial data remains, and `sizeBytes` reflects that.
    }
  }
}
