// Reads the lines of a node's users and directives, for edits.ts. The parsed rules of a user would not do, because their
// description depends on the release.
import { splitUserLine } from "../../acl/acl-file.ts";
import { DEFAULT_USER } from "../../acl/users.ts";
import { DiskError, isFile, readByteText } from "../../io/disk.ts";
import { digest } from "../../io/hash.ts";
import { fromUnicode } from "../../resp/byte-text.ts";
import { decodeFile } from "../../resp/file-encoding.ts";
import type { Config } from "../config.ts";
import { FatalConfigError } from "../lines.ts";
import { MARKER } from "../rewrite.ts";
import { configure, SYSTEM_SOURCES } from "../start.ts";
import { aclFilePath } from "../users.ts";
import { type Digests, WHOLE_FILE } from "./edits.ts";

/** Texts by user or directive. */
export type Lines = ReadonlyMap<string, string>;

export const digestsOf = (lines: Lines): Digests =>
  new Map(Array.from(lines, ([name, text]) => [name, digest("sha256", text).slice(0, 24)]));

/** Returns undefined if a file cannot be read. */
export function tryRead<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof DiskError || error instanceof FatalConfigError) return undefined;
    throw error;
  }
}

/** Reading a pipe could block. */
const textOf = (path: string | undefined): string | undefined =>
  tryRead(() => (path !== undefined && isFile(path) ? readByteText(path) : undefined));

/** Returns the configuration file as it is now, without the command line. */
export const reread = ({ file }: Config): Config | undefined =>
  file === undefined || textOf(file) === undefined
    ? undefined
    : tryRead(() => configure([fromUnicode(file)], SYSTEM_SOURCES, "server", { refuse: () => {} }));

/** Call it before any value of `config` changes. */
export function directiveLines(config: Config): Lines {
  const lines = new Map<string, string>(
    Array.from(config.loaded, (name) => [name, config.configuredText(name)]),
  );
  return lines.set(WHOLE_FILE, textOf(config.file) ?? "");
}

export const isRewritten = (directives: Lines): boolean => directives.get(WHOLE_FILE)!.includes(MARKER);

/**
 * Returns undefined if the ACL file cannot be read.
 * @param rewritten the result of `reread`
 */
export function userLines(config: Config, rewritten = config): Lines | undefined {
  const password = rewritten.loadedPasswords.at(-1) ?? config.loadedPasswords.at(-1) ?? "";
  const lines = new Map([[DEFAULT_USER, password]]);
  if (config.text("aclfile") === "") {
    const atStart = [...config.userLines.effective];
    for (const [name, { words }] of [
      ...atStart.filter(([, { isIncluded }]) => isIncluded),
      ...rewritten.userLines.effective,
      ...atStart.filter(([, { place }]) => place === undefined),
    ])
      lines.set(name, JSON.stringify([name === DEFAULT_USER ? password : "", ...words]));
  } else {
    const text = textOf(aclFilePath(config));
    if (text === undefined) return undefined;
    for (const line of decodeFile(text).split(/[\r\n]+/)) {
      const [keyword, name = "", ...rules] = splitUserLine(line);
      if (keyword === "user") lines.set(name, rules.filter(Boolean).join(" "));
    }
  }
  return lines.set(WHOLE_FILE, JSON.stringify([...lines]));
}
