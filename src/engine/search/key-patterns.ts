// Tests keys against the patterns of a `Visibility`, as the engine does for a query.
import { bytesOf } from "../../base/byte-text.ts";
import { Glob } from "../../base/glob.ts";

/** Returns a function that is true for a key that matches one of the patterns. */
export function keyMatcher(patterns: readonly string[] | undefined): (key: string) => boolean {
  if (patterns === undefined) return () => true;
  const globs = patterns.map((pattern) => new Glob(bytesOf(pattern)));
  return (key) => {
    const bytes = bytesOf(key);
    return globs.some((glob) => glob.matches(bytes, 0, bytes.length));
  };
}
