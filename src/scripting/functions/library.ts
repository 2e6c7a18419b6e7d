// Types for function libraries, and the parser for a library's first line (`#!lua name=mylib`). A library is
// Lua source code that registers functions when it runs.
import { byteText } from "../../base/byte-text.ts";
import { splitWords } from "../../base/words.ts";
import { ReplyError } from "../../resp/errors.ts";
import { MAX_SHEBANG_BYTES, type ScriptFlag } from "../shebang.ts";

const NEWLINE = 10;

export interface LibraryFunction {
  readonly name: string;
  readonly description: Uint8Array | undefined;
  readonly flags: ReadonlySet<ScriptFlag>;
}

export interface Library {
  readonly name: string;
  /** The complete source code, including the first line. */
  readonly code: Uint8Array;
  readonly functions: ReadonlyMap<string, LibraryFunction>;
}

const BAD_NAME =
  "Library names can only contain letters, numbers, or underscores(_) and must be at least one character long";

/** Returns the error message for an invalid library or function name, or undefined if the name is valid. */
export const validateName = (name: string): string | undefined => (/^\w+$/.test(name) ? undefined : BAD_NAME);

/**
 * Parses a library's first line. Returns the library name and the line's length without the newline. Throws a
 * ReplyError if the line is invalid.
 */
export function parseLibraryHeader(code: Uint8Array): { readonly name: string; readonly length: number } {
  if (code[0] !== 35 || code[1] !== 33) throw new ReplyError("ERR Missing library metadata"); // #!
  const length = code.indexOf(NEWLINE);
  const hasLine = length >= 0 && length <= MAX_SHEBANG_BYTES;
  const line = hasLine ? byteText(code, 0, length) : "";
  const words = !hasLine || line.includes("\0") ? undefined : splitWords(line);
  if (words === undefined) throw new ReplyError("ERR Invalid library metadata");
  const [engine = "", ...options] = words;
  let name: string | undefined;
  for (const option of options) {
    if (!/^name=/i.test(option)) throw new ReplyError(`ERR Invalid metadata value given: ${option}`);
    if (name !== undefined)
      throw new ReplyError("ERR Invalid metadata value, name argument was given multiple times");
    name = option.slice("name=".length);
  }
  if (name === undefined) throw new ReplyError("ERR Library name was not given");
  const problem = validateName(name);
  if (problem !== undefined) throw new ReplyError(`ERR ${problem}`);
  if (!/^#!lua$/i.test(engine)) throw new ReplyError(`ERR Engine '${engine.slice(2)}' not found`);
  return { name, length };
}
