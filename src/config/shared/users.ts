// Combines the cluster's users with those of a node's files. The cluster's definition of a user applies, unless the
// operator has edited that user's line since the node adopted the definition.
import { parseUser, splitUserLine } from "../../acl/acl-file.ts";
import type { AclEnvironment } from "../../acl/catalog.ts";
import { RuleError } from "../../acl/rule-error.ts";
import { UserRules } from "../../acl/user-rules.ts";
import { DEFAULT_USER, type UserDefinitions } from "../../acl/users.ts";
import { DiskError, isFile, readByteText } from "../../io/disk.ts";
import { digest } from "../../io/hash.ts";
import { fromUnicode } from "../../resp/byte-text.ts";
import { decodeFile } from "../../resp/file-encoding.ts";
import type { Config } from "../config.ts";
import { FatalConfigError } from "../lines.ts";
import { configure, SYSTEM_SOURCES } from "../start.ts";
import { aclFilePath } from "../users.ts";
import type { SharedEntry } from "./entries.ts";

/** A digest of each user's line. The parsed rules would not do, because their description depends on the release. */
export type LineDigests = readonly (readonly [user: string, digest: string])[];

export interface UserEdits {
  /** The files as the node last loaded them. */
  readonly loaded: LineDigests;
  /** The files as the node last saw them, which may be when it adopted an entry. */
  readonly seen: LineDigests;
  /** The users that the files define. */
  readonly edited: readonly string[];
  /** True if the node has since saved its users, so that the files have all of them. */
  readonly isSaved: boolean;
}

/**
 * Returns undefined if a file cannot be read.
 * @param isRewritten true if CONFIG REWRITE has changed the lines since the start
 */
export function readLineDigests(config: Config, isRewritten: boolean): LineDigests | undefined {
  try {
    const lines = config.text("aclfile") === "" ? declaredLines(config, isRewritten) : aclFileLines(config);
    return lines && [...lines].map(([name, words]) => [name, digest("sha256", JSON.stringify(words))]);
  } catch (error) {
    if (error instanceof DiskError || error instanceof FatalConfigError) return undefined;
    throw error;
  }
}

type Lines = Map<string, readonly string[]>;

function aclFileLines(config: Config): Lines | undefined {
  const path = aclFilePath(config);
  if (!isFile(path)) return undefined;
  const lines: Lines = new Map([[DEFAULT_USER, [config.loadedPasswords.at(-1) ?? ""]]]);
  for (const line of decodeFile(readByteText(path)).split(/[\r\n]+/)) {
    const [keyword, name = "", ...rules] = splitUserLine(line);
    if (keyword === "user") lines.set(name, rules.filter(Boolean));
  }
  return lines;
}

function declaredLines(config: Config, isRewritten: boolean): Lines {
  const now = isRewritten
    ? configure([fromUnicode(config.file!)], SYSTEM_SOURCES, "server", { refuse: () => {} })
    : config;
  const atStart = [...config.userLines.effective];
  const all = [
    ...atStart.filter(([, { isIncluded }]) => isIncluded),
    ...now.userLines.effective,
    ...atStart.filter(([, { place }]) => place === undefined),
  ];
  const lines: Lines = new Map(all.map(([name, { words }]) => [name, words.slice(2)]));
  const password = now.loadedPasswords.at(-1) ?? config.loadedPasswords.at(-1) ?? "";
  return lines.set(DEFAULT_USER, [password, ...(lines.get(DEFAULT_USER) ?? [])]);
}

function changedUsers(before: LineDigests, after: LineDigests): string[] {
  const [old, now] = [new Map(before), new Map(after)];
  return [...new Set([...old.keys(), ...now.keys()])].filter((name) => old.get(name) !== now.get(name));
}

/**
 * Returns the edits after the node has loaded its files.
 * @param shared the names of the cluster's users
 * @param isStart a container can return to its original file at a restart, which is not an edit
 */
export function editsAfterLoad(
  edits: UserEdits,
  lines: LineDigests,
  shared: Iterable<string>,
  isStart: boolean,
): UserEdits {
  const isUnchanged = isStart && changedUsers(edits.loaded, lines).length === 0;
  const added = edits.isSaved ? [...shared, ...lines.map(([name]) => name)] : changedUsers(edits.seen, lines);
  const edited = isUnchanged ? edits.edited : [...new Set([...edits.edited, ...added])];
  return { loaded: lines, seen: lines, edited, isSaved: false };
}

/** Returns the users of an entry. A user with a rule that this release lacks cannot log in. */
export function usersOf(entry: SharedEntry, environment: AclEnvironment): UserDefinitions {
  const users = new Map<string, UserRules>();
  for (const line of entry.definition!) {
    const [name = "", ...rules] = line.split(" ");
    try {
      users.set(name, parseUser(environment, name, rules));
    } catch (error) {
      if (!(error instanceof RuleError)) throw error;
      if (name === DEFAULT_USER) users.set(name, new UserRules(environment));
    }
  }
  return users;
}
