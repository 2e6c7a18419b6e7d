// Reads the users of a pool from `users` and `acl_file`, or derives the default user from `redis_auth`.
import { isMap, isScalar } from "yaml";
import { parseUser } from "../../acl/acl-file.ts";
import { RuleError } from "../../acl/rule-error.ts";
import { UserRules } from "../../acl/user-rules.ts";
import { DEFAULT_USER, unrestrictedRules, type UserDefinitions } from "../../acl/users.ts";
import { byteTextOf, fromUnicode, toUnicode } from "../../base/byte-text.ts";
import { onOneLine } from "../../base/words.ts";
import { readAclFile } from "../../config/users.ts";
import { ACL_ENVIRONMENT } from "./acl-environment.ts";
import type { PoolFields } from "./pool-fields.ts";
import { textOf } from "./yaml-fields.ts";

const USERS_FORMAT = `'users' must map each user name to its rules, such as app: "on >password ~app:* +@all"`;

/** The result always includes the default user. In a pool with its own users, it is off unless declared. */
export function readUsers(fields: PoolFields): UserDefinitions {
  if (!fields.hasOwnUsers)
    return new Map([
      [DEFAULT_USER, unrestrictedRules(ACL_ENVIRONMENT, byteTextOf(fields.credential("redis_auth")))],
    ]);
  const inline = inlineUsers(fields);
  const inFile = fileUsers(fields);
  for (const name of inline.keys())
    if (inFile.has(name))
      fields.refuse("users", `the user '${toUnicode(name)}' is also defined in 'acl_file'`);
  return new Map([[DEFAULT_USER, new UserRules(ACL_ENVIRONMENT)], ...inline, ...inFile]);
}

function inlineUsers(fields: PoolFields): UserDefinitions {
  const users = new Map<string, UserRules>();
  if (!fields.has("users")) return users;
  const node = fields.node("users");
  if (!isMap(node)) return fields.refuse("users", USERS_FORMAT);
  for (const { key, value } of node.items) {
    if (!isScalar(key) || !isScalar(value) || value.value === null) return fields.fail(key, USERS_FORMAT);
    // The comment would also hide the restrictions that follow the hash.
    if (/^[\da-f]{64}/i.test(value.comment ?? ""))
      fields.fail(key, "'users': put the rules in quotes, because YAML reads a password hash as a comment");
    const name = fromUnicode(textOf(key));
    try {
      users.set(name, parseUser(ACL_ENVIRONMENT, name, fromUnicode(textOf(value)).split(/[ \t\n]+/)));
    } catch (error) {
      if (!(error instanceof RuleError)) throw error;
      fields.fail(key, `'users': ${onOneLine(toUnicode(error.safeMessage))}`);
    }
  }
  return users;
}

function fileUsers(fields: PoolFields): UserDefinitions {
  if (!fields.has("acl_file")) return new Map();
  const path = fields.path("acl_file");
  fields.source.onDependency(path);
  const { users, errors } = readAclFile(ACL_ENVIRONMENT, path);
  if (errors.length > 0) fields.refuse("acl_file", `'acl_file': ${onOneLine(toUnicode(errors.join(" ")))}`);
  return users;
}
