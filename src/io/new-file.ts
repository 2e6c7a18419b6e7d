// Writes a large file incrementally under a temporary name, and renames it over the target once all data is
// on disk. Until then, the old file stays intact. If the caller abandons the write, the temporary file is
// deleted.
import {
  asDiskError,
  attempt,
  type DiskError,
  exists,
  NO_FILE,
  problemOf,
  replaceablePath,
  temporaryOf,
} from "./disk.ts";
import { contained, FaultDomain, type Resource } from "./fault-domain.ts";
import { syncDirectory, syncDirectoryInBackground, syncFile, syncFileInBackground } from "./files/fsync.ts";
import { removeLargeFile, removeOpenFile, renameOverLarge } from "./files/open-file-names.ts";
import { fs, openPrivate } from "./files/file-system.ts";

/** Size of the write buffer, in bytes. */
const BUFFER = 262_144;
/** Bytes written between background fsyncs, which keep the final fsync short. */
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
  /** True while an fsync runs on another thread. The file must stay open until it finishes. */
  #isSyncing = false;
  /**
   * The first fsync error. The error must be remembered, because the system reports it only once and the next
   * fsync would succeed.
   */
  #problem: DiskError | undefined;
  #isAbandoned = false;
  /** True once `keepsExisting` has kept another file. */
  isDiscarded = false;
  #afterSync: ((problem: DiskError | undefined) => void) | undefined;

  /**
   * Creates the temporary file. Throws DiskError.
   * @param isDurable false to skip fsync, if the file need not survive a machine crash
   * @param keepsExisting true to discard the new file if the target exists when it is complete
   */
  constructor(
    name: string,
    private readonly isDurable: boolean,
    private readonly keepsExisting = false,
  ) {
    const path = (this.#path = replaceablePath(name));
    this.#temporary = temporaryOf(path);
    this.#file = attempt(path, () => openPrivate(this.#temporary, "w"));
    this.#domain?.own(this);
  }

  get sizeBytes(): number {
    return this.#written + this.#buffered;
  }

  /** Appends bytes, which the caller may reuse after the call. Throws DiskError. */
  write(bytes: Uint8Array): void {
    if (this.#buffered + bytes.length > BUFFER) this.flush();
    if (bytes.length > BUFFER) return this.#put(bytes);
    this.#buffer.set(bytes, this.#buffered);
    this.#buffered += bytes.length;
  }

  /** Writes the buffered bytes to the file. Throws DiskError. */
  flush(): void {
    const gathered = this.#buffer.subarray(0, this.#buffered);
    this.#buffered = 0;
    this.#put(gathered);
  }

  /** Starts a background fsync if at least SYNC_EVERY bytes are unsynced. */
  syncAhead(): void {
    if (!this.isDurable || this.#isSyncing || this.#unsynced < SYNC_EVERY) return;
    // Sync through a second descriptor, because `finish` may close the main descriptor during the fsync.
    // Linux reports a write error on both descriptors.
    problemOf(() =>
      this.#sync(
        undefined,
        attempt(this.#path, () => fs.openSync(this.#temporary, "r+")),
      ),
    );
  }

  /**
   * Syncs the file and renames it into place. Blocks until the data and the rename are on disk. Throws
   * DiskError, after which the caller must call `abandon`.
   * @param path the destination, on the same file system. Default: the path given to the constructor.
   */
  finish(path = this.#path): void {
    attempt(path, () => {
      this.flush();
      if (this.#problem !== undefined) throw this.#problem;
      this.#requireComplete();
      if (this.isDurable) syncFile(this.#file);
      this.#close();
      if (this.isDurable) syncDirectory(path, () => this.#replace(path));
      else this.#replace(path);
    });
  }

  /** Like `finish`, without blocking. If `done` receives an error, the caller must call `abandon`. */
  finishLater(done: (problem: DiskError | undefined) => void): void {
    const synced = contained((error: Error | null) => done(asDiskError(this.#path, error)));
    const end = (problem: DiskError | undefined): void => {
      if (problem !== undefined) return done(problem);
      try {
        attempt(this.#path, () => {
          this.#requireComplete();
          this.#close();
          if (this.isDurable) syncDirectoryInBackground(this.#path, () => this.#replace(), synced);
          else this.#replace();
        });
      } catch (error) {
        return done(error as DiskError);
      }
      if (!this.isDurable) done(undefined);
    };
    try {
      this.flush();
    } catch (error) {
      return done(error as DiskError);
    }
    if (!this.isDurable) return end(undefined);
    // An fsync that is already running does not cover later writes, so run a second fsync when the first has
    // finished.
    if (this.#isSyncing) this.#afterSync = () => this.#sync(end);
    else this.#sync(end);
  }

  /** Deletes the temporary file and leaves the old file in place. */
  abandon(): void {
    if (this.#isAbandoned) return; // the temporary name may have been reused
    this.#isAbandoned = true;
    this.#domain?.disown(this);
    removeOpenFile(this.#temporary);
    if (!this.#isSyncing) this.#closeLater();
  }

  abort(): void {
    this.abandon();
  }

  /** A test may have stubbed node:fs, so that writes only appear to succeed. */
  #requireComplete(): void {
    if (fs.fstatSync(this.#file).size < this.#written) throw new Error("The file is incomplete");
  }

  #replace(path = this.#path): void {
    this.isDiscarded = this.keepsExisting && exists(path);
    if (this.isDiscarded) removeLargeFile(this.#temporary);
    else renameOverLarge(this.#temporary, path);
  }

  #close(): void {
    const file = this.#takeFile();
    if (file !== NO_FILE) fs.closeSync(file);
  }

  /** Closes the deleted file on another thread, because freeing its blocks is slow. */
  #closeLater(): void {
    const file = this.#takeFile();
    if (file !== NO_FILE) fs.close(file, () => {});
  }

  #takeFile(): number {
    const file = this.#file;
    this.#file = NO_FILE;
    this.#domain?.disown(this);
    return file;
  }

  #put(bytes: Uint8Array): void {
    attempt(this.#path, () => {
      for (let at = 0; at < bytes.length;) at += fs.writeSync(this.#file, bytes, at);
    });
    this.#written += bytes.length;
    this.#unsynced += bytes.length;
  }

  /**
   * Starts a background fsync.
   * @param file the descriptor to sync; it is closed afterwards unless it is the main descriptor
   */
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
      if (!isOwn) fs.close(file, () => {});
      this.#isSyncing = false;
      if (this.#isAbandoned) return this.#closeLater(); // Close the file here and not in `synced`, because `synced` does not run once the node has crashed.
      synced(error);
    });
  }
}
