// Renames and deletes files that may be open. POSIX allows both; Windows restricts them. Functions throw the system's error.
import { constants } from "node:fs";
import { blockMs } from "../clock.ts";
import { codeOf } from "../reason.ts";
import { fs } from "./file-system.ts";

/** On Windows, a rename fails with one of these codes if the target file is open. */
const IN_USE = new Set(["EPERM", "EACCES", "EBUSY"]);
/** Delays between rename attempts on Windows, where virus scanners and indexers briefly open new files. */
const RETRY_DELAYS_MS = [1, 2, 5, 10, 20, 50, 100];

let deletedCount = 0;

/** Renames a file, replacing the target. */
export function renameOver(from: string, to: string): void {
  for (const delayMs of process.platform === "win32" ? RETRY_DELAYS_MS : []) {
    try {
      return fs.renameSync(from, to);
    } catch (error) {
      if (!IN_USE.has(codeOf(error))) throw error;
      blockMs(delayMs);
    }
  }
  fs.renameSync(from, to);
}

/** Like `renameOver`, for a target that may be large. */
export function renameOverLarge(from: string, to: string): void {
  freeInBackground(to, () => renameOver(from, to));
}

/** Deletes a file that may be large. Its name is gone on return. */
export function removeLargeFile(path: string): void {
  freeInBackground(path, () => fs.rmSync(path, { force: true }));
}

/**
 * The last close of a deleted file frees its blocks, which is slow. The file is therefore kept open during
 * `unlink` and closed on another thread. Windows does not allow this, so there `unlink` frees the blocks.
 */
function freeInBackground(path: string, unlink: () => void): void {
  const file = process.platform === "win32" ? undefined : tryOpen(path);
  try {
    unlink();
  } finally {
    if (file !== undefined) fs.close(file, () => {});
  }
}

/**
 * Deletes a file that is still open, so that its name can be reused at once. Windows reserves the name of a
 * deleted file until the last close, so on Windows the file is renamed first.
 */
export function removeOpenFile(path: string): void {
  let name = path;
  if (process.platform === "win32") {
    const aside = `${path}.deleted-${++deletedCount}`;
    try {
      fs.renameSync(path, aside);
      name = aside;
    } catch {
      // The rename failed, so delete the file under its original name.
    }
  }
  fs.rmSync(name, { force: true });
}

function tryOpen(path: string): number | undefined {
  try {
    return fs.openSync(path, constants.O_RDONLY | constants.O_NONBLOCK); // opening a pipe would block
  } catch {
    return undefined;
  }
}
