// Writes files that contain secrets.
import { writeFileSync } from "node:fs";
import { attempt, remove } from "../disk.ts";

/** Creates or replaces a file that only the current user can read. Throws DiskError. */
export function writePrivateFile(path: string, data: string | Uint8Array): void {
  writeWithMode(path, data, 0o600);
}

/** Creates or replaces a file with the given permission bits. Throws DiskError. */
export function writeWithMode(path: string, data: string | Uint8Array, mode: number): void {
  remove(path); // an existing file would keep its permissions
  attempt(path, () => writeFileSync(path, data, { mode, flag: "wx" }));
}
