// A file that only grows, by whole pieces: what the disk has taken of a piece it does not take whole is cut off again, so
// that the file always ends where a piece does.
import { close, closeSync, fstatSync, ftruncateSync, openSync, truncateSync, writeSync } from "node:fs";
import { asDiskError, attempt, DiskError, NO_FILE, refusePipe, remove } from "../disk.ts";
import { contained, FaultDomain, type Resource } from "../fault-domain.ts";
import { syncData, syncDataInBackground } from "../files/fsync.ts";
import { journalOf } from "../journal.ts";
import { startTimeout } from "../time/real-time.ts";
import { beginSync } from "./limited-sync.ts";
import { SyncJournal } from "./sync-journal.ts";

/** How often the disk is asked whether it has done what took it too long to be waited for. */
const ASK_EVERY_MS = 1;

export class AppendFile implements Resource {
  /** Bytes the file holds. */
  sizeBytes: number;
  /** How many of them are on disk for sure, here or in the journal. */
  syncedBytes: number;
  /** How many are on disk here. */
  #settledBytes: number;
  readonly #domain = FaultDomain.current;
  #file: number;
  /** So many syncs are under way on other threads: the file must stay open meanwhile. */
  #syncCount = 0;
  #isClosed = false;
  /** From the first sync on that somebody is held by; null = there can be none. */
  #journal: SyncJournal | null | undefined;

  /**
   * Throws DiskError.
   * @param isNew what the file holds, if there is one, is dropped
   * @param isLasting false = it need not outlive this machine's next crash: nothing waits for the disk
   */
  constructor(
    readonly path: string,
    isNew: boolean,
    private readonly isLasting: boolean,
  ) {
    refusePipe(path);
    if (isNew) remove(journalOf(path)); // of a former file of this name, that somebody removed without it
    this.#file = attempt(path, () => {
      if (isNew) closeSync(openSync(path, "w", 0o644)); // Deno does not empty a file and append to it in one go
      return openSync(path, "a+", 0o644);
    });
    this.sizeBytes = this.syncedBytes = this.#settledBytes = attempt(path, () => fstatSync(this.#file).size);
    this.#domain?.own(this);
  }

  get isSyncing(): boolean {
    return this.#syncCount > 0;
  }

  /**
   * Adds all of the pieces, or nothing. Throws DiskError; if the file could not be cut back to what it was, its size says
   * so: that much of the pieces stays.
   */
  append(pieces: readonly Uint8Array[]): void {
    const before = this.sizeBytes;
    try {
      attempt(this.path, () => {
        for (const piece of pieces)
          for (let at = 0; at < piece.length;) {
            const count = writeSync(this.#file, piece, at);
            at += count;
            this.sizeBytes += count;
          }
      });
    } catch (error) {
      this.#cutTo(before);
      throw error;
    }
  }

  /** Holds the caller until all is on disk. Throws DiskError. */
  syncNow(): void {
    if (this.isLasting && this.#settledBytes < this.sizeBytes) attempt(this.path, () => syncData(this.#file));
    this.syncedBytes = this.#settledBytes = this.sizeBytes;
  }

  /** The same without holding the caller. `done` is told what was wrong, if anything. */
  sync(done: (problem: DiskError | undefined) => void): void {
    if (!this.isLasting) {
      this.syncNow();
      return done(undefined);
    }
    const ended = this.#syncing(true, done);
    syncDataInBackground(this.#file, ended);
  }

  /**
   * As `sync`, but the caller is held until it is done, for `mostMs` at most. A limit costs some microseconds; Infinity = none, and
   * where the system knows no limit there is none either. It is quick where little was added: the first time makes a journal.
   */
  syncWithin(mostMs: number, done: (problem: DiskError | undefined) => void): void {
    if (!this.isLasting) return this.sync(done);
    const isJournaled = this.#writeJournal();
    const file = isJournaled ? this.#journal!.file : this.#file;
    const ended = this.#syncing(!isJournaled, done);
    const sync = mostMs === Infinity ? undefined : beginSync(file);
    const look = (waitMs: number): void => {
      let problem: Error | null = null;
      try {
        if (sync === undefined) syncData(file);
        else if (!sync.wait(waitMs)) return void startTimeout(() => look(0), ASK_EVERY_MS);
      } catch (error) {
        problem = error as Error;
      }
      ended(problem);
    };
    look(mostMs);
  }

  /** To be called now and then: what a journal has that somebody removed meanwhile is to be synced once more. */
  checkJournal(): void {
    if (this.isSyncing || this.#journal?.isGone !== true) return;
    this.#journal.close();
    this.#journal = undefined;
    this.syncedBytes = this.#settledBytes;
  }

  /** Whether the journal has what is not on disk yet. */
  #writeJournal(): boolean {
    try {
      if (this.#journal === undefined) this.#journal = SyncJournal.create(this.path) ?? null;
      if (this.#journal?.isBroken === true) {
        this.#journal.remove(); // it has no records
        this.#journal = null;
      }
      return this.#journal?.write(this.#file, this.syncedBytes, this.sizeBytes, this.#settledBytes) === true;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#journal?.close();
      this.#journal = null;
      return false;
    }
  }

  /** @returns to be called with what was wrong, once what the file holds now is on disk, `isHere` or in the journal */
  #syncing(isHere: boolean, done: (problem: DiskError | undefined) => void): (error: Error | null) => void {
    const size = this.sizeBytes;
    this.#syncCount++;
    const tell = contained((error: Error | null) => done(asDiskError(this.path, error)));
    return (error) => {
      this.#syncCount--;
      if (error === null) {
        this.syncedBytes = Math.max(this.syncedBytes, size);
        if (isHere) this.#settledBytes = Math.max(this.#settledBytes, size);
      }
      if (this.#isClosed && !this.isSyncing) this.#closeLater(); // also in a domain that has failed
      tell(error);
    };
  }

  /** Closes it; the last who has a file that was removed pays for giving its blocks back, which another thread does. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#domain?.disown(this);
    this.#removeJournal(); // before somebody opens the file again, and makes another
    if (!this.isSyncing) this.#closeLater();
  }

  abort(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#journal?.close();
    this.#journal = null;
    if (!this.isSyncing) closeSync(this.#takeFile());
  }

  #closeLater(): void {
    this.#removeJournal();
    this.#journal?.close();
    close(this.#takeFile(), () => {});
  }

  /** Unless the file lacks some of it. */
  #removeJournal(): void {
    if (this.#settledBytes < this.sizeBytes) return;
    this.#journal?.remove();
    this.#journal = null;
  }

  #takeFile(): number {
    const file = this.#file;
    this.#file = NO_FILE;
    return file;
  }

  #cutTo(size: number): void {
    if (this.sizeBytes === size) return;
    try {
      // Windows does not truncate through a descriptor that was opened for appending.
      if (process.platform === "win32") truncateSync(this.path, size);
      else ftruncateSync(this.#file, size);
      this.sizeBytes = size;
    } catch {
      // it stays longer, and says so
    }
  }
}
