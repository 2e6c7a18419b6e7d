// Expands file name patterns for the `include` directive of redis.conf.
import { existsSync, globSync } from "node:fs";

/** Returns a pattern that matches only `path`. */
export const escapePattern = (path: string): string => path.replaceAll(/[*?[]/g, "[$&]");

/** Returns the sorted paths that match a pattern, or an empty array. */
export function expand(pattern: string): readonly string[] {
  const parts = pattern.split(process.platform === "win32" ? /[/\\]/ : "/");
  const name = parts.pop()!;
  const matches = (folder: string, part: string): string[] =>
    globSync(part, { cwd: folder || "." }).map((match) => folder + match);
  // One folder at a time: in a whole pattern, a wildcard skips symbolic links, and braces in a folder's name are special.
  let folders = [""];
  for (const part of parts)
    folders = folders
      .flatMap((folder) => (/[*?[]/.test(part) ? matches(folder, part) : [folder + part]))
      .map((folder) => `${folder}/`)
      .filter((folder) => existsSync(folder));
  return folders.flatMap((folder) => matches(folder, name)).toSorted();
}
