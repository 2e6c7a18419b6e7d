// Rewrites a file that an operator provides, such as redis.conf. The file may be writable although it cannot be replaced:
// its directory may be read-only, or the file may be a bind mount.
import { Buffer } from "node:buffer";
import { attempt, exists, problemOf, replaceFile } from "../disk.ts";
import { syncFile } from "./fsync.ts";
import { fs, openPrivate } from "./file-system.ts";

/**
 * Error codes that prevent creating a file next to the target or renaming it over the target, although the
 * target itself may be writable.
 */
const CANNOT_REPLACE: ReadonlySet<string> = new Set(["EACCES", "EPERM", "EROFS", "EBUSY", "EXDEV"]);

/**
 * Replaces a text file atomically or, where the system forbids that, overwrites it in place. Throws
 * DiskError.
 * @param isDurable false to skip fsync
 */
export function rewriteFile(path: string, bytes: Uint8Array, isDurable = true): void {
  const problem = problemOf(() => replaceFile(path, bytes, isDurable));
  if (problem === undefined) return;
  if (!CANNOT_REPLACE.has(problem.code) || !exists(path)) throw problem;
  attempt(path, () => overwrite(path, bytes, isDurable));
}

/**
 * Overwrites the file in place. The file is first extended with newlines to fit the new text, so a full disk
 * leaves the old text intact. If the new text is shorter than the old text, it is written with newline
 * padding, and the file is then truncated. The file is valid after each of these steps.
 */
function overwrite(path: string, bytes: Uint8Array, isDurable: boolean): void {
  const file = openPrivate(path, "r+");
  try {
    const { size } = fs.fstatSync(file);
    const padded = Buffer.alloc(Math.max(size, bytes.length), "\n");
    writeFrom(file, padded, size);
    padded.set(bytes);
    writeFrom(file, padded, 0);
    // The new text must be on disk before the truncation, which could otherwise cut the old text.
    if (isDurable) syncFile(file);
    fs.ftruncateSync(file, bytes.length);
  } finally {
    fs.closeSync(file);
  }
}

/** Writes `bytes`, from index `start` to the end, at offset `start` of the file. */
function writeFrom(file: number, bytes: Uint8Array, start: number): void {
  for (let at = start; at < bytes.length;) at += fs.writeSync(file, bytes, at, bytes.length - at, at);
}
