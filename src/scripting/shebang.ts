// The first line of a script, `#!lua flags=no-writes,allow-stale`: what the script says it does and bears. One without that
// line is taken for one that may do anything, and each command it calls is looked at by itself.
import { byteText } from "../resp/byte-text.ts";
import { ReplyError } from "../resp/errors.ts";

const NEWLINE = 10;
/** Splitting a first line of unlimited length into words could exhaust the heap. */
export const MAX_SHEBANG_BYTES = 1 << 20;

/** In the order in which they are listed. */
export const FLAGS = [
  "no-writes",
  "allow-oom",
  "allow-stale",
  "no-cluster",
  "allow-cross-slot-keys",
] as const;
export type ScriptFlag = (typeof FLAGS)[number];

export interface Shebang {
  /** Undefined = there is no such line. */
  readonly flags: ReadonlySet<ScriptFlag> | undefined;
  /** Its length without its end, so that lines keep their numbers. */
  readonly length: number;
}

const NONE: Shebang = { flags: undefined, length: 0 };

/** Throws a ReplyError when the line is none that a script can begin with. */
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
