// Expands file name patterns for the `include` directive of redis.conf.
import { globSync, lstatSync } from "node:fs";

const ESCAPED = /\[([*?[])\]/g;
const SET_OR_PARENTHESIS = /(\[[!^]?\]?[^\]]*\])|\(/g;

/** Returns a pattern that matches only `path`. */
export const escapePattern = (path: string): string => path.replaceAll(/[*?[]/g, "[$&]");

/** Returns the sorted paths that match a pattern, or an empty array. */
export function expand(pattern: string): readonly string[] {
  const parts = pattern.split(process.platform === "win32" ? /[/\\]/ : "/");
  // One folder at a time: in a whole pattern, a wildcard skips symbolic links, and braces in a folder's name are special.
  let paths = [""];
  for (const [i, part] of parts.entries())
    paths = paths
      .flatMap((folder) => namesIn(folder, part).map((name) => folder + name))
      .map((path) => (i < parts.length - 1 ? `${path}/` : path));
  // A sandbox may deny access to the folders above a path.
  return paths.filter(isPresent).toSorted();
}

/** A part without a wildcard is a plain name, in which `globSync` would interpret braces and backslashes. */
function namesIn(folder: string, part: string): string[] {
  if (!/[*?[]/.test(part.replaceAll(ESCAPED, ""))) return [part.replaceAll(ESCAPED, "$1")];
  // For `globSync`, the parenthesis in `*(1).conf` would start a group.
  const pattern = part.replaceAll(SET_OR_PARENTHESIS, (_, set?: string) => set ?? "[(]");
  const cwd = folder || ".";
  return isPresent(cwd) ? globSync(pattern, { cwd }) : [];
}

/** A dangling symbolic link counts, so that opening it reports the error. */
function isPresent(path: string): boolean {
  try {
    lstatSync(path);
    return true;
  } catch {
    return false;
  }
}
