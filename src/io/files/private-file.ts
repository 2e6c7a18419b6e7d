// Writes files that contain secrets.
import { writeFileSync } from "node:fs";
import { attempt, remove } from "../disk.ts";

/** Creates or replaces a file that only the current user can read. Throws DiskError. */
export function writePrivateFile(path: string, bytes: Uint8Array): void {
  remove(path); // an existing file would keep its permissions
  attempt(path, () => writeFileSync(path, bytes, { mode: 0o600, flag: "wx" }));
}
