// Distinguishes servers from paths among the arguments of the copy commands, and explains a mix-up.
import { fromUnicode, toUnicode } from "../../base/byte-text.ts";
import { addressText } from "../../client/address.ts";
import { isBucketUrl } from "../../copy/bucket-url.ts";
import { exists } from "../../io/disk.ts";
import { recordPathOf } from "../../server/base/opened-directory.ts";
import { readEntry } from "../command-line/connection.ts";
import type { Flags } from "../command-line/flags.ts";
import { profileOf } from "../command-line/profile.ts";
import { isUrl } from "../command-line/server-url.ts";

export type CopyCommand = "backup" | "restore" | "import" | "verify";

/** A port, `host:port`, or credentials without a scheme, which `readServer` refuses without quoting them. */
const ADDRESS = /^(?:[^/]*:)?\d+$|:.*@/;

const USE_IMPORT = "to copy from one server to another, use slotmesh import";

/** An existing path wins over an address. A URL must not reach the file system, whose errors would quote the password. */
export const isServer = (word: string): boolean =>
  isUrl(word) ? !isBucketUrl(word) : ADDRESS.test(word) && !exists(toUnicode(word));

const isPath = (word: string): boolean =>
  isUrl(word)
    ? isBucketUrl(word)
    : !ADDRESS.test(word) && (/\/|\.rdb$/.test(word) || exists(toUnicode(word)));

/** Returns the path if the word names a directory of `openServer`. */
export const openedDirectoryOf = (word: string): string | undefined =>
  !isUrl(word) && exists(recordPathOf(toUnicode(word))) ? toUnicode(word) : undefined;

/** Returns the positional arguments. If they omit the cluster, one of the profile's hosts takes its place. */
export async function withProfileAddress(command: CopyCommand, flags: Flags): Promise<readonly string[]> {
  const { words } = flags;
  const takesOneServer = command === "backup" || command === "restore";
  const hasRoom = words.length === 1 || (command === "restore" && words.length > 1);
  const isOmitted = hasRoom && !(takesOneServer && words.some(isServer));
  if (!isOmitted || !profileOf(flags)?.addresses.length) return words;
  const address = fromUnicode(addressText(await readEntry(flags)));
  return command === "backup" ? [address, ...words] : [...words, address];
}

/** Returns advice if the arguments are swapped or suit another command. It quotes neither, since a URL may have a password. */
export function mixUpOf(command: CopyCommand, first: string, second: string): string | undefined {
  if (command === "backup") {
    if (isPath(first) && isServer(second))
      return "the server comes first: slotmesh backup host:port directory";
    if (isUrl(second) && !isBucketUrl(second))
      return `the second argument must be a directory or an s3:// URL; ${USE_IMPORT}`;
  }
  if (command === "restore" && isServer(first))
    return isPath(second)
      ? "the backup comes first: slotmesh restore directory|file.rdb host:port"
      : `the first argument must be an existing backup or RDB file; ${USE_IMPORT}`;
  if (command === "restore" && isBucketUrl(second))
    return "the target must be a server; to save the data in a bucket, use slotmesh backup";
  if (command === "import") {
    if (isPath(first) && openedDirectoryOf(first) === undefined)
      return "the source must be a server; to load a backup or an RDB file, use slotmesh restore";
    if (isPath(second)) return "the target must be a server; to save the data in files, use slotmesh backup";
  }
  return undefined;
}
