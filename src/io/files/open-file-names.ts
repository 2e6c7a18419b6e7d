// Renames and deletes files that may be open. POSIX allows both; Windows restricts them. Functions throw the system's error.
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

/**
 * Like `renameOver`, for a target that may be large. The last close of a deleted file frees its blocks, which
 * is slow. The target is therefore kept open during the rename and closed on another thread. Windows does not
 * allow this, so there the function is the same as `renameOver`.
 */
export function renameOverLarge(from: string, to: string): void {
  const target = process.platform === "win32" ? undefined : tryOpen(to);
  try {
    renameOver(from, to);
  } finally {
    if (target !== undefined) fs.close(target, () => {});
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
    return fs.openSync(path, "r");
  } catch {
    return undefined;
  }
}
