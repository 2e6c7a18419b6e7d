// Parses a script's optional shebang line, such as `#!lua flags=no-writes,allow-stale`. The flags declare
// what the script does and in which server states it may run. A script without a shebang declares nothing, so
// each command that it calls is checked individually.
import { byteText } from "../base/byte-text.ts";
import { ReplyError } from "../resp/errors.ts";

const NEWLINE = 10;
/** Maximum length of the shebang line. Splitting an unbounded line into words could exhaust the heap. */
export const MAX_SHEBANG_BYTES = 1 << 20;

/** The script flags, in the order in which FUNCTION LIST prints them. */
export const FLAGS = [
  "no-writes",
  "allow-oom",
  "allow-stale",
  "no-cluster",
  "allow-cross-slot-keys",
  "allow-key-locking", // Upstash's flag. It has no effect, because a script already runs alone.
] as const;
export type ScriptFlag = (typeof FLAGS)[number];

export interface Shebang {
  /** Undefined if there is no shebang line. */
  readonly flags: ReadonlySet<ScriptFlag> | undefined;
  /** Length of the line without its newline. The newline stays in the source to preserve line numbers. */
  readonly length: number;
}

const NONE: Shebang = { flags: undefined, length: 0 };

/** Parses the shebang line, if any. Throws a ReplyError if the line is invalid. */
export function readShebang(code: Uint8Array): Shebang {
  if (code[0] !== 35 || code[1] !== 33) return NONE; // #!
  const length = code.indexOf(NEWLINE);
  if (length < 0 || length > MAX_SHEBANG_BYTES) throw new ReplyError("ERR Invalid script shebang");
  const [engine, ...options] = byteText(code, 0, length)
    .trimEnd()
    .split(/[\s\0]+/);
  if (engine !== "#!lua") throw new ReplyError(`ERR Unexpected engine in script shebang: ${engine}`);
  const flags = new Set<ScriptFlag>();
  for (const option of options) {
    if (!option.startsWith("flags=")) throw new ReplyError(`ERR Unknown lua shebang option: ${option}`);
    for (const name of option.slice("flags=".length).split(",")) {
      const flag = FLAGS.find((known) => known === name);
      if (flag !== undefined) flags.add(flag);
      else if (option !== "flags=") throw new ReplyError(`ERR Unexpected flag in script shebang: ${name}`);
    }
  }
  return { flags, length };
}
