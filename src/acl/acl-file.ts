// The ACL file format, which is also the format of ACL LIST: one `user <name> <rule> ...` line per user. Words
// are separated by spaces. Unlike in redis.conf, quotes are ordinary characters.
import { describeInvisible, describeLookalike } from "../base/lookalikes.ts";
import type { AclEnvironment } from "./catalog.ts";
import { RuleError } from "./rule-error.ts";
import { UserRules } from "./user-rules.ts";
import { checkUserName, type User, type UserDefinitions } from "./users.ts";

export interface AclFile {
  readonly users: UserDefinitions;
  /** One sentence per invalid line. The sentences contain no passwords. */
  readonly errors: readonly string[];
  /** One sentence per valid line in which an invisible character is part of a name, password or pattern. */
  readonly warnings: readonly string[];
}

export function formatUserLine({ name, rules }: Pick<User, "name" | "rules">): string {
  return `user ${name} ${rules.describe().join(" ")}`;
}

export const splitUserLine = (line: string): string[] => line.replace(/^[ \t]+/, "").split(/[ \t]/);

/** Returns the rules of a user that a file declares. Throws RuleError. */
export function parseUser(environment: AclEnvironment, name: string, words: readonly string[]): UserRules {
  checkUserName(name);
  return new UserRules(environment).with(words);
}

/** Parses a file. Skips empty lines and `#` comments. `fileName` appears in the errors. */
export function parseAclFile(environment: AclEnvironment, text: string, fileName: string): AclFile {
  const users = new Map<string, UserRules>();
  const errors: string[] = [];
  const warnings: string[] = [];
  for (const [index, line] of text.split(/\r*\n/).entries()) {
    if (/^[ \t]*(#|$)/.test(line)) continue;
    const [keyword, name, ...words] = splitUserLine(line);
    const place = `${fileName}:${index + 1}`;
    const refuse = (error: string): void => {
      const lookalike = describeLookalike(line);
      errors.push(lookalike === undefined ? error : `${error} ${lookalike}.`);
    };
    try {
      if (keyword !== "user" || name === undefined || (name === "" && words.join("") === ""))
        refuse(`${place} should start with user keyword followed by the username.`);
      else if (words.includes("#")) refuse(`${place}: a comment must be on its own line.`);
      else if (users.has(name)) errors.push(`WARNING: Duplicate user '${name}' found on line ${index + 1}.`);
      else {
        users.set(name, parseUser(environment, name, words));
        const invisible = describeInvisible(line);
        if (invisible !== undefined) warnings.push(`${place}: ${invisible}.`);
      }
    } catch (error) {
      if (!(error instanceof RuleError)) throw error;
      refuse(`${place}: ${error.safeMessage}.`);
    }
  }
  return { users, errors, warnings };
}

/** Returns the `user` lines of an ACL file, without checking their rules. */
export const userLinesOf = (text: string): { line: string; name: string; words: string[] }[] =>
  text.split(/[\r\n]+/).flatMap((line) => {
    const [keyword, name = "", ...words] = splitUserLine(line).filter(Boolean);
    return keyword === "user" ? { line, name, words } : [];
  });
