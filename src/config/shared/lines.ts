// Reduces a node's files to one line per directive or user, without comments, order, spacing and encoding.
import { parseUser, splitUserLine } from "../../acl/acl-file.ts";
import type { AclEnvironment } from "../../acl/catalog.ts";
import { RuleError } from "../../acl/rule-error.ts";
import { DEFAULT_USER } from "../../acl/users.ts";
import { digest } from "../../io/hash.ts";
import { decodeFile } from "../../resp/file-encoding.ts";
import type { Config } from "../config.ts";
import { stampOf } from "../rewrite.ts";
import type { ConfigSnapshot } from "../snapshot.ts";

/** The digests of each line: first as written, then in equivalent spellings, which may depend on the release. */
export type Lines = ReadonlyMap<string, readonly string[]>;

export interface Reading {
  /** The digest of the main configuration file. */
  readonly main: string;
  /** See `stampOf`. */
  readonly stamp: number;
  readonly isHosted: boolean;
  readonly lines: Lines;
  readonly included: Lines;
  /** Redis allows no comment in an ACL file. Its stamp is 1 if all lines are as ACL SAVE writes them, and else 0. */
  readonly isAclFile: boolean;
}

export const digestsOf = (lines: Lines): [string, string][] =>
  Array.from(lines, ([name, [written]]) => [name, written!]);

const digestOf = (text: string): string => digest("sha256", text).slice(0, 24);

const readingOf = (
  { all, included, isHosted, text }: ConfigSnapshot,
  linesOf: (config: Config) => Lines,
): Reading => ({
  main: digestOf(text),
  stamp: stampOf(text),
  isHosted,
  lines: linesOf(all),
  included: linesOf(included),
  isAclFile: false,
});

export const readDirectives = (snapshot: ConfigSnapshot): Reading =>
  readingOf(
    snapshot,
    (config) => new Map(Array.from(config.loaded, (name) => [name, [digestOf(config.configuredText(name))]])),
  );

/** `requirepass` counts as part of the default user's line, unless an ACL file has that line. */
export function readUsers(
  snapshot: ConfigSnapshot,
  aclText: string | undefined,
  passwordFlag: string | undefined,
  environment: AclEnvironment,
): Reading {
  const linesOf = (config: Config): Map<string, string[]> => {
    const password = passwordFlag ?? config.text("requirepass");
    const lines = new Map([[DEFAULT_USER, [digestOf(password)]]]);
    for (const [name, { words, isIncluded }] of config.userLines.effective) {
      const prefixes = [name === DEFAULT_USER ? password : ""];
      // A host can remove a saved `requirepass`, which is no edit of the saved default user.
      if (snapshot.isHosted && !isIncluded) prefixes.unshift("");
      const texts = spellingsOf(environment, name, words.slice(2)).flatMap((rules) =>
        prefixes.map((prefix) => JSON.stringify([prefix, ...words.slice(0, 2), ...rules])),
      );
      lines.set(name, texts.map(digestOf));
    }
    return lines;
  };
  if (aclText === undefined) return readingOf(snapshot, linesOf);
  const lines = linesOf(snapshot.isHosted ? snapshot.included : snapshot.all);
  for (const line of decodeFile(aclText).split(/[\r\n]+/)) {
    const [keyword, name = "", ...words] = splitUserLine(line).filter(Boolean);
    if (keyword === "user")
      lines.set(
        name,
        spellingsOf(environment, name, words).map((rules) => digestOf(rules.join(" "))),
      );
  }
  const isSaved = [...lines.values()].every(([written, saved]) => written === saved);
  return { lines, main: "", included: new Map(), stamp: isSaved ? 1 : 0, isHosted: false, isAclFile: true };
}

/** Returns a user's rules as written and, if they are valid, as a node saves them. */
function spellingsOf(environment: AclEnvironment, name: string, words: string[]): string[][] {
  try {
    return [words, parseUser(environment, name, words).describe()];
  } catch (error) {
    if (error instanceof RuleError) return [words];
    throw error;
  }
}
