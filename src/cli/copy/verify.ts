// Implements `slotmesh verify`.
import type { Place } from "../../admin/copy/verify/sides.ts";
import { DEFAULT_LIMIT, MAX_LIMIT, verify } from "../../admin/copy/verify/verify.ts";
import { OperatorError } from "../../admin/operator-error.ts";
import { exists } from "../../io/disk.ts";
import { toUnicode } from "../../resp/byte-text.ts";
import { hasSourceLogin, readServer } from "../command-line/connection.ts";
import type { Flags } from "../command-line/flags.ts";
import { isUrl } from "../command-line/server-url.ts";
import { readSelection, runCopyCommand } from "./command.ts";

/** A port, `host:port`, or credentials without a scheme, which `readServer` refuses without quoting them. */
const ADDRESS = /^(?:[^/]*:)?\d+$|:.*@/;

/** @param args the arguments after `verify`, as byte strings (one character per byte) */
export function runVerify(args: readonly string[]): Promise<void> {
  return runCopyCommand("verify", args, ({ flags, words: [first, second], dialogue }) => {
    const a = readPlace(flags, first, hasSourceLogin(flags) || isUrl(first) ? "source-" : "");
    const b = readPlace(flags, second, "");
    return verify(a, b, { selection: readSelection(flags), limit: readLimit(flags) }, dialogue);
  });
}

/** An existing path wins over an address. */
function readPlace(flags: Flags, word: string, prefix: "" | "source-"): Place {
  const path = toUnicode(word);
  // A URL must not reach the file system, whose errors would quote the password.
  if (!isUrl(word) && exists(path)) return { path };
  if (isUrl(word) || ADDRESS.test(word)) return { server: readServer(flags, word, prefix) };
  throw new OperatorError(`${path} does not exist: name a backup directory, an RDB file, host:port or a URL`);
}

function readLimit(flags: Flags): number {
  const text = flags.value("limit") ?? String(DEFAULT_LIMIT);
  if (!/^\d+$/.test(text) || Number(text) > MAX_LIMIT)
    throw new OperatorError(`--limit needs a number from 0 to ${MAX_LIMIT}, not ${text}`);
  return Number(text);
}
