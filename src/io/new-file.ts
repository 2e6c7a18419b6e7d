// A large file written in pieces beside the one it replaces, and put in its place once all of it is on disk. Until then
// the old file is whole under its name; a file given up leaves nothing behind.
import { close, closeSync, openSync, writeSync } from "node:fs";
import {
  asDiskError,
  attempt,
  type DiskError,
  NO_FILE,
  problemOf,
  replaceablePath,
  temporaryOf,
} from "./disk.ts";
import { contained, FaultDomain, type Resource } from "./fault-domain.ts";
import { syncDirectory, syncDirectoryInBackground, syncFile, syncFileInBackground } from "./files/fsync.ts";
import { removeOpenFile, renameOverLarge } from "./files/open-file-names.ts";

/** Bytes gathered for one write. */
const BUFFER = 262_144;
/** Bytes between two requests to the system to write to the disk what it holds: the last one then has little to do. */
const SYNC_EVERY = 33_554_432;

export class NewFile implements Resource {
  readonly #domain = FaultDomain.current;
  readonly #path: string;
  readonly #temporary: string;
  #file: number;
  readonly #buffer = new Uint8Array(BUFFER);
  #buffered = 0;
  #written = 0;
  #unsynced = 0;
  /** The system is at it on another thread: the file must stay open meanwhile. */
  #isSyncing = false;
  /** Why a sync failed. The system tells once: the next one would pass. */
  #problem: DiskError | undefined;
  #isAbandoned = false;
  #afterSync: ((problem: DiskError | undefined) => void) | undefined;

  /**
   * Throws DiskError when it cannot be made.
   * @param isLasting false = it need not outlive this machine's next crash: nothing waits for the disk
   */
  constructor(
    name: string,
    private readonly isLasting: boolean,
  ) {
    const path = (this.#path = replaceablePath(name));
    this.#temporary = temporaryOf(path);
    this.#file = attempt(path, () => openSync(this.#temporary, "w", 0o644));
    this.#domain?.own(this);
  }

  get sizeBytes(): number {
    return this.#written + this.#buffered;
  }

  /** @param bytes the caller's again when this returns. Throws DiskError. */
  write(bytes: Uint8Array): void {
    if (this.#buffered + bytes.length > BUFFER) this.flush();
    if (bytes.length > BUFFER) return this.#put(bytes);
    this.#buffer.set(bytes, this.#buffered);
    this.#buffered += bytes.length;
  }

  /** Hands what was gathered to the system. Throws DiskError. */
  flush(): void {
    const gathered = this.#buffer.subarray(0, this.#buffered);
    this.#buffered = 0;
    this.#put(gathered);
  }

  /** Lets the disk begin with what was written so far, if that is much; the caller goes on meanwhile. */
  syncAhead(): void {
    if (!this.isLasting || this.#isSyncing || this.#unsynced < SYNC_EVERY) return;
    // A second descriptor, because `finish` may close the first meanwhile. Linux reports a write error to both.
    problemOf(() =>
      this.#sync(
        undefined,
        attempt(this.#path, () => openSync(this.#temporary, "r+")),
      ),
    );
  }

  /**
   * Puts the file in its place and holds the caller until that is on disk. Throws DiskError: `abandon` it then.
   * @param path another place on the same file system
   */
  finish(path = this.#path): void {
    attempt(path, () => {
      this.flush();
      if (this.#problem !== undefined) throw this.#problem;
      if (this.isLasting) syncFile(this.#file);
      this.#close();
      if (this.isLasting) syncDirectory(path, () => this.#replace(path));
      else this.#replace(path);
    });
  }

  /** The same without holding the caller: `done` is told what was wrong, if anything: `abandon` it then. */
  finishLater(done: (problem: DiskError | undefined) => void): void {
    const synced = contained((error: Error | null) => done(asDiskError(this.#path, error)));
    const end = (problem: DiskError | undefined): void => {
      if (problem !== undefined) return done(problem);
      try {
        attempt(this.#path, () => {
          this.#close();
          if (this.isLasting) syncDirectoryInBackground(this.#path, () => this.#replace(), synced);
          else this.#replace();
        });
      } catch (error) {
        return done(error as DiskError);
      }
      if (!this.isLasting) done(undefined);
    };
    try {
      this.flush();
    } catch (error) {
      return done(error as DiskError);
    }
    if (!this.isLasting) return end(undefined);
    // What an earlier request is at does not cover what came after it.
    if (this.#isSyncing) this.#afterSync = () => this.#sync(end);
    else this.#sync(end);
  }

  /** Gives it up: the old file stays, and nothing of this one. */
  abandon(): void {
    if (this.#isAbandoned) return; // its name may be another's by now
    this.#isAbandoned = true;
    this.#domain?.disown(this);
    removeOpenFile(this.#temporary);
    if (!this.#isSyncing) this.#closeLater();
  }

  abort(): void {
    this.abandon();
  }

  #replace(path = this.#path): void {
    renameOverLarge(this.#temporary, path);
  }

  #close(): void {
    const file = this.#takeFile();
    if (file !== NO_FILE) closeSync(file);
  }

  /** As `#close`, of a file that has no name any more. */
  #closeLater(): void {
    const file = this.#takeFile();
    if (file !== NO_FILE) close(file, () => {});
  }

  #takeFile(): number {
    const file = this.#file;
    this.#file = NO_FILE;
    this.#domain?.disown(this);
    return file;
  }

  #put(bytes: Uint8Array): void {
    attempt(this.#path, () => {
      for (let at = 0; at < bytes.length;) at += writeSync(this.#file, bytes, at);
    });
    this.#written += bytes.length;
    this.#unsynced += bytes.length;
  }

  /** @param file another descriptor than the file's own is closed afterwards */
  #sync(done: ((problem: DiskError | undefined) => void) | undefined, file = this.#file): void {
    const isOwn = file === this.#file;
    this.#isSyncing = true;
    this.#unsynced = 0;
    if (done !== undefined) this.#afterSync = done;
    const synced = contained((error: Error | null) => {
      this.#problem ??= asDiskError(this.#path, error);
      const then = this.#afterSync;
      this.#afterSync = undefined;
      then?.(this.#problem);
    });
    syncFileInBackground(file, (error) => {
      if (!isOwn) close(file, () => {});
      this.#isSyncing = false;
      if (this.#isAbandoned) return this.#closeLater(); // also in a domain that has failed
      synced(error);
    });
  }
}
