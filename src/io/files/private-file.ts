// Writes files that contain secrets.
import { writeFileSync } from "node:fs";
import { bytesOf } from "../../base/byte-text.ts";
import { attempt, exists, readByteText, remove, replaceFile } from "../disk.ts";

/** Creates or replaces a file that only the current user can read. Throws DiskError. */
export function writePrivateFile(path: string, data: string | Uint8Array): void {
  writeWithMode(path, data, 0o600);
}

/**
 * Like `writePrivateFile` for a file that other processes may be reading: replaces it atomically, and only if
 * the text differs.
 * @param text a byte string
 */
export function updatePrivateFile(path: string, text: string): void {
  if (!exists(path) || readByteText(path) !== text) replaceFile(path, bytesOf(text));
}

/** Creates or replaces a file with the given permission bits. Throws DiskError. */
export function writeWithMode(path: string, data: string | Uint8Array, mode: number): void {
  remove(path); // an existing file would keep its permissions
  attempt(path, () => writeFileSync(path, data, { mode, flag: "wx" }));
}
