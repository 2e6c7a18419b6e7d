// Protects a directory that contains only the files of `openServer`.
import { join } from "node:path";
import { problemOf, setMode } from "../../io/disk.ts";
import { writePrivateFile } from "../../io/files/private-file.ts";

/** Hides the files from other users, and from tools such as Tailwind, which read all that Git does not ignore. */
export function hideDirectory(dir: string): void {
  problemOf(() => setMode(dir, 0o700));
  problemOf(() => writePrivateFile(join(dir, ".gitignore"), "*\n"));
}
