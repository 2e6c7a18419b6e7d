// Expands file name patterns for the `include` directive of redis.conf, like glob(3). `*`, `?` and `[...]`
// match within one path component. A name that starts with a dot matches only a pattern that starts with a
// dot.
import { fs } from "./files/file-system.ts";

const SPECIAL = /[*?[\\]/;
const MARKS = /\\(.)|\*|\?|\[([!^]?)(\]?[^\]]*)\]|[^]/g;

/** Returns a pattern that matches only `path`. */
export const escapePattern = (path: string): string =>
  /[*?[]/.test(path) ? path.replaceAll(process.platform === "win32" ? /[*?[]/g : /[*?[\\]/g, "[$&]") : path;

/** Returns the sorted paths that match a pattern, or an empty array. */
export function expand(path: string): readonly string[] {
  // On Windows a backslash separates folders and escapes nothing.
  const pattern = process.platform === "win32" ? path.replaceAll("\\", "/") : path;
  const parts = pattern.split("/").filter((part) => part !== "");
  let found = [pattern.startsWith("/") ? "/" : ""];
  for (const [i, part] of parts.entries()) {
    const end = i === parts.length - 1 ? "" : "/";
    const names = (folder: string): readonly string[] =>
      SPECIAL.test(part) ? namesIn(folder).filter(matcherOf(part)) : [part];
    found = found.flatMap((folder) => names(folder).map((name) => `${folder}${name}${end}`));
  }
  return found.filter(pathExists).toSorted();
}

/** Returns true if the path exists. A dangling symbolic link counts, so that opening it reports the error. */
function pathExists(path: string): boolean {
  try {
    fs.lstatSync(path);
    return true;
  } catch {
    return false;
  }
}

function namesIn(folder: string): readonly string[] {
  try {
    return fs.readdirSync(folder === "" ? "." : folder);
  } catch {
    return []; // not a directory, or not readable
  }
}

function matcherOf(part: string): (name: string) => boolean {
  const source = part.replaceAll(MARKS, (mark, escaped?: string, not?: string, set?: string) => {
    if (escaped !== undefined) return literal(escaped);
    if (set !== undefined) return `[${not === "" ? "" : "^"}${set.replaceAll(/[\\\]^[]/g, String.raw`\$&`)}]`;
    if (mark === "*") return "[^]*";
    return mark === "?" ? "[^]" : literal(mark);
  });
  const expression = expressionOf(source);
  const namesHidden = part.startsWith(".");
  return (name) => name.startsWith(".") === namesHidden && expression.test(name);
}

const literal = (character: string): string => character.replace(/[$()*+./?[\\\]^{|}]/, String.raw`\$&`);

/**
 * Compiles a regular expression. An invalid expression, such as one with a reversed range, matches nothing.
 */
function expressionOf(source: string): RegExp {
  try {
    return new RegExp(`^${source}$`, "u");
  } catch {
    return /$^/;
  }
}
