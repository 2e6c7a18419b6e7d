// Runs the regular expressions of JSON paths for the engine (assembly/modules/json/path/regex.ts), in linear time.
// The engine is in the middle of a command, so no function here may throw. assembly/env.ts describes the calls.
//
// The nodes of a process share the slots and the cache: a command is synchronous, and fills each slot that it uses.
import { Buffer } from "node:buffer";
import { REGEX_FAILED, REGEX_UNSUPPORTED } from "../../../assembly/abi.ts";
import { type Library, loadLibrary } from "./library.ts";
import { type Translation, translate } from "./syntax.ts";

const MAX_CACHED_PATTERNS = 32;
/** The errors of re2js for patterns that Rust accepts, such as `a**`, `a{1001}` and `\p{Letter}`. */
const UNSUPPORTED_ERROR = /nested repetition|too large|too deeply|repeat count|class range: `\\p/i;

/** Returns 1 for a match, 0 for none, or a REGEX_ constant. */
type Test = (subject: string) => number;

interface Regex {
  readonly translation: Translation;
  /** Compiled on first use, after the engine has accepted the cost. */
  test?: Test;
}

/** In the order of their last use. */
const cache = new Map<string, Regex>();
const slots: Regex[] = [];

const decode = (bytes: Uint8Array): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();

/** Returns the cost of the pattern. An invalid one has the size 0. */
export function prepareRegex(slot: number, bytes: Uint8Array): { size: number; compileSteps: number } {
  const pattern = decode(bytes);
  const regex = cache.get(pattern) ?? { translation: translate(pattern) };
  cache.delete(pattern);
  cache.set(pattern, regex);
  if (cache.size > MAX_CACHED_PATTERNS) cache.delete(cache.keys().next().value!);
  slots[slot] = regex;
  return regex.translation.kind === "translated" ? regex.translation : { size: 0, compileSteps: 0 };
}

export function testRegex(slot: number, subject: Uint8Array): number {
  try {
    const regex = slots[slot]!;
    regex.test ??= compile(regex.translation, loadLibrary());
    return regex.test(decode(subject));
  } catch {
    return REGEX_FAILED;
  }
}

function compile(translation: Translation, { RE2JS, RE2JSSyntaxException }: Library): Test {
  if (translation.kind === "invalid") return () => 0;
  if (translation.kind === "unsupported") return () => REGEX_UNSUPPORTED;
  try {
    // re2js has two optimizations whose worst cases are several times slower than its plain matcher, and take up
    // to 8 MB for each pattern. The group avoids the one-pass tables, and `find` avoids the DFA that `test` builds.
    const compiled = RE2JS.compile(`(${translation.source})`);
    return (subject) => Number(compiled.matcher(subject).find());
  } catch (error) {
    if (!(error instanceof RE2JSSyntaxException)) throw error;
    const result = UNSUPPORTED_ERROR.test(error.message) ? REGEX_UNSUPPORTED : 0;
    return () => result;
  }
}
