// Reduces a node's files to one line per directive or user, without comments, order, spacing and encoding.
import { parseUser, userLinesOf } from "../../acl/acl-file.ts";
import type { AclEnvironment } from "../../acl/catalog.ts";
import { RuleError } from "../../acl/rule-error.ts";
import type { UserRules } from "../../acl/user-rules.ts";
import { DEFAULT_USER, type UserDefinitions } from "../../acl/users.ts";
import { digest } from "../../io/hash.ts";
import { withoutByteOrderMark } from "../../base/file-encoding.ts";
import type { Config, SavedFile } from "../config.ts";
import { fileLines } from "../file-text.ts";
import type { Line } from "../lines.ts";
import { MARKER } from "../rewrite.ts";
import type { ConfigSnapshot } from "../snapshot.ts";
import { declaredUsers } from "../users.ts";
import { isLoginRule, type LoginPart, loginRules, type Logins, type PartDigests } from "./logins.ts";

/** The digests of each line: first as written, then in equivalent spellings, which may depend on the release. */
export type Lines = ReadonlyMap<string, readonly string[]>;

export type Digests = readonly (readonly [name: string, digest: string])[];

/** The directives or the users in a node's files at one time. */
export interface Reading {
  /** `host`: a configuration file that `slotmesh host` has generated. It includes the operator's lines. */
  readonly kind: SavedFile | "host";
  /** The lines that take effect, from the main file or an included file. */
  readonly lines: Lines;
  readonly included: Lines;
  readonly main: Lines;
  /** Empty for directives. */
  readonly logins: Logins;
  /**
   * Identifies a file that a node has rewritten (original.ts). An ACL file allows no comment: its stamp is 1 if
   * all lines are as ACL SAVE writes them, and else 0.
   */
  readonly stamp: number;
}

export const digestsOf = (lines: Lines): Digests =>
  Array.from(lines, ([name, [written]]) => [name, written!]);

/** The empty digest stands for the lack of a line. */
export const writtenDigest = (lines: Lines, name: string): string => lines.get(name)?.[0] ?? "";

export const hasLine = (lines: Lines, name: string, wanted = ""): boolean =>
  (lines.get(name) ?? [""]).includes(wanted);

export const changedNames = (before: ReadonlyMap<string, string>, after: Lines): string[] =>
  [...new Set([...before.keys(), ...after.keys()])].filter((name) => !hasLine(after, name, before.get(name)));

const digestOf = (text: string): string => digest("sha256", text).slice(0, 24);

const STAMP = "# Saved with the cluster's settings of version ";

/** Returns the version in the comment of release 0.4.0, 1 for another rewritten file, and otherwise 0. */
function stampOf(text: string): number {
  const lines = fileLines(text).map((line) => line.trim());
  const version = Number(lines.findLast((line) => line.startsWith(STAMP))?.slice(STAMP.length));
  if (Number.isSafeInteger(version)) return version;
  return lines.includes(MARKER) ? 1 : 0;
}

const readingOf = (snapshot: ConfigSnapshot, linesOf: (config: Config) => Lines): Reading => ({
  kind: snapshot.isHosted ? "host" : "configuration",
  lines: linesOf(snapshot.all),
  included: linesOf(snapshot.included),
  main: linesOf(snapshot.main),
  logins: new Map(),
  stamp: stampOf(snapshot.text),
});

const directiveLines = (config: Config): Lines =>
  new Map(Array.from(config.loaded, (name) => [name, [digestOf(config.givenText(name))]]));

export const readDirectives = (snapshot: ConfigSnapshot): Reading => readingOf(snapshot, directiveLines);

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
  if (aclText === undefined) {
    const included = loginLinesOf(environment, snapshot.included, snapshot.included.userLines.effective);
    const mainLines = [...snapshot.all.userLines.effective].filter(([, { isIncluded }]) => !isIncluded);
    // A host's main file has only saved lines, which the operator does not edit.
    const main = snapshot.isHosted ? new Map() : loginLinesOf(environment, snapshot.main, mainLines);
    return { ...readingOf(snapshot, linesOf), logins: loginsOf(included, main, passwordFlag) };
  }
  const declared = userLinesOf(withoutByteOrderMark(aclText));
  const lines = linesOf(snapshot.isHosted ? snapshot.included : snapshot.all);
  for (const { name, words } of declared) {
    const texts = spellingsOf(environment, name, words).map((rules) => rules.join(" "));
    lines.set(name, texts.map(digestOf));
  }
  const isSaved = [...lines.values()].every(([written, saved]) => written === saved);
  const parsed = declared.map(
    ({ name, words }) => [name, tryParse(environment, name, words.filter(isLoginRule))] as const,
  );
  const logins = loginsOf(new Map(), new Map(parsed));
  return { kind: "aclfile", lines, included: new Map(), main: new Map(), logins, stamp: isSaved ? 1 : 0 };
}

/** Returns the users of `lines` without their permissions, and the default user with `requirepass`. */
function loginLinesOf(
  environment: AclEnvironment,
  config: Config,
  lines: Iterable<[string, Line]>,
): UserDefinitions {
  const reduced = Array.from(lines, ([name, line]): [string, Line] => [
    name,
    { ...line, words: line.words.filter((word, i) => i < 2 || isLoginRule(word)) },
  ]);
  return declaredUsers(environment, config, new Map(reduced), () => {});
}

type ParsedUsers = ReadonlyMap<string, UserRules | undefined>;

function loginsOf(included: ParsedUsers, main: ParsedUsers, passwordFlag = ""): Logins {
  const partOf = (name: string, part: LoginPart): PartDigests => {
    const flag = name === DEFAULT_USER && part === "passwords" ? passwordFlag : "";
    const digestIn = (users: ParsedUsers): string => {
      const rules = users.get(name);
      return rules === undefined ? "" : digestOf([flag, ...loginRules(rules, part)].join(" "));
    };
    return [digestIn(included), digestIn(main)];
  };
  const names = [...included.keys(), ...main.keys()];
  return new Map(
    names.map((name) => [name, { state: partOf(name, "state"), passwords: partOf(name, "passwords") }]),
  );
}

/** Returns a user's rules as written and, if they are valid, as a node saves them. */
function spellingsOf(environment: AclEnvironment, name: string, words: string[]): string[][] {
  const rules = tryParse(environment, name, words);
  return rules === undefined ? [words] : [words, rules.describe()];
}

function tryParse(environment: AclEnvironment, name: string, words: string[]): UserRules | undefined {
  try {
    return parseUser(environment, name, words);
  } catch (error) {
    if (error instanceof RuleError) return undefined;
    throw error;
  }
}
