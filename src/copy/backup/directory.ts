// The directory that a backup writes. It gets its manifest last, so an unfinished backup never looks complete.
import { join } from "node:path";
import { OperatorError } from "../../client/errors.ts";
import { listDirectory, problemOf, remove } from "../../io/disk.ts";
import {
  makePrivateDirectory,
  PrivateOutputFile,
  removeEmptyDirectory,
  renameDurably,
} from "../../io/files/private-output.ts";
import { DRAFT_NAME, formatManifest, type Manifest, MANIFEST_NAME } from "../source/stored/manifest.ts";

/** The root of a file system has this entry. */
const LOST_AND_FOUND = "lost+found";

/** Throws an OperatorError unless the directory is empty or does not exist, or a DiskError. */
export function requireUnused(path: string, ownName?: string): void {
  const names = listDirectory(path).filter((name) => name !== LOST_AND_FOUND && name !== ownName);
  if (names.includes(MANIFEST_NAME))
    throw new OperatorError(`${path} already contains a backup. Name a new directory.`);
  if (names.includes(DRAFT_NAME))
    throw new OperatorError(
      `${path} contains an incomplete backup, which is still running or was killed. Name a new directory, or delete this one if no backup is running.`,
    );
  if (names.length > 0) throw new OperatorError(`${path} is not empty. Name a new directory.`);
}

/** Every method throws DiskError. */
export class BackupDirectory {
  readonly #isNew: boolean;
  readonly #draft: PrivateOutputFile;
  readonly #files: PrivateOutputFile[] = [];
  #isDiscarded = false;

  constructor(readonly path: string) {
    requireUnused(path);
    this.#isNew = makePrivateDirectory(path);
    try {
      this.#draft = new PrivateOutputFile(join(path, DRAFT_NAME));
    } catch (error) {
      if (this.#isNew) removeEmptyDirectory(path);
      requireUnused(path);
      throw error;
    }
    try {
      requireUnused(path, DRAFT_NAME); // another backup may have finished since the first check
    } catch (error) {
      this.discard();
      throw error;
    }
  }

  createFile(name: string): PrivateOutputFile {
    this.#requireNotDiscarded();
    const file = new PrivateOutputFile(join(this.path, name));
    this.#files.push(file);
    return file;
  }

  /** Deletes the files of a failed attempt. */
  clear(): void {
    for (const file of this.#files.splice(0)) file.discard();
  }

  /** Completes the backup. All files must be finished. */
  async commit(manifest: Manifest): Promise<void> {
    this.#draft.write(new TextEncoder().encode(formatManifest(manifest)));
    await this.#draft.finish();
    this.#requireNotDiscarded();
    const path = join(this.path, MANIFEST_NAME);
    try {
      renameDurably(this.#draft.path, path);
    } catch (error) {
      problemOf(() => remove(path)); // the rename may have succeeded, and only the fsync failed
      throw error;
    }
  }

  /** Deletes everything that this backup has created. Never throws. */
  discard(): void {
    if (this.#isDiscarded) return;
    this.#isDiscarded = true;
    this.clear();
    this.#draft.discard();
    if (this.#isNew) removeEmptyDirectory(this.path);
  }

  #requireNotDiscarded(): void {
    if (this.#isDiscarded) throw new OperatorError("the backup was interrupted");
  }
}
