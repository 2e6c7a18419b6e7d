// Files by a pattern, as `include` of redis.conf has them (glob(3)): `*`, `?` and `[...]` stand for parts of one name,
// and a name that begins with a dot is meant only where the pattern begins with one.
import { lstatSync, readdirSync } from "node:fs";

const SPECIAL = /[*?[\\]/;
const MARKS = /\\(.)|\*|\?|\[([!^]?)(\]?[^\]]*)\]|[^]/g;

/** Paths of the files a pattern names, sorted; none when there are none. */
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
  return found.filter(isThere).toSorted();
}

/** A link that leads nowhere is there as well: who opens it is told. */
function isThere(path: string): boolean {
  try {
    lstatSync(path);
    return true;
  } catch {
    return false;
  }
}

function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder === "" ? "." : folder);
  } catch {
    return []; // no folder, or one that cannot be read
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

/** A range the wrong way around names nothing. */
function expressionOf(source: string): RegExp {
  try {
    return new RegExp(`^${source}$`, "u");
  } catch {
    return /$^/;
  }
}
