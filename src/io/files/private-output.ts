// Writes new directories and large files that only the current user can read.
import { rmdirSync } from "node:fs";
import { dirname } from "node:path";
import { attempt, DiskError, exists, makeDirectory, NO_FILE, problemOf } from "../disk.ts";
import { codeOf, reasonOf } from "../reason.ts";
import { fs } from "./file-system.ts";
import { syncDirectory, syncFileInBackground } from "./fsync.ts";

/**
 * Creates a directory durably. An existing one keeps its mode, because other users may depend on it. Missing parents
 * get the default mode. Returns true if the directory is new. Throws DiskError.
 */
export function makePrivateDirectory(path: string): boolean {
  if (exists(path)) return false;
  makeDirectory(dirname(path));
  attempt(path, () => syncDirectory(path, () => fs.mkdirSync(path, { recursive: true, mode: 0o700 })));
  return true;
}

/** Does nothing unless the directory is empty. */
export const removeEmptyDirectory = (path: string): void =>
  void problemOf(() => attempt(path, () => rmdirSync(path)));

/** Renames a file within its directory, and blocks until the directory is on disk. Throws DiskError. */
export const renameDurably = (from: string, to: string): void =>
  attempt(to, () => syncDirectory(to, () => fs.renameSync(from, to)));

/** Every method throws DiskError. */
export class PrivateOutputFile {
  sizeBytes = 0;
  #file: number;

  /** Fails with the code EEXIST if the path exists. */
  constructor(readonly path: string) {
    this.#file = attempt(path, () => fs.openSync(path, "wx", 0o600));
  }

  write(bytes: Uint8Array): void {
    attempt(this.path, () => {
      for (let at = 0; at < bytes.length;) at += fs.writeSync(this.#file, bytes, at);
    });
    this.sizeBytes += bytes.length;
  }

  /** Syncs the file on another thread, and closes it. */
  async finish(): Promise<void> {
    const file = this.#takeFile();
    const error = await new Promise<Error | null>((resolve) => syncFileInBackground(file, resolve));
    attempt(this.path, () => fs.closeSync(file));
    if (error !== null) throw new DiskError(this.path, reasonOf(error), codeOf(error));
  }

  /** Closes and deletes the file. Ignores errors. */
  discard(): void {
    const file = this.#takeFile();
    if (file !== NO_FILE) problemOf(() => attempt(this.path, () => fs.closeSync(file)));
    problemOf(() => attempt(this.path, () => fs.rmSync(this.path, { force: true })));
  }

  #takeFile(): number {
    const file = this.#file;
    this.#file = NO_FILE;
    return file;
  }
}
