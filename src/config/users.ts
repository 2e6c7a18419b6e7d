// Builds a node's users from `requirepass` and from its `user` lines or its ACL file.
import { type AclFile, parseAclFile, parseUser } from "../acl/acl-file.ts";
import type { AclEnvironment } from "../acl/catalog.ts";
import { RuleError } from "../acl/rule-error.ts";
import type { UserRules } from "../acl/user-rules.ts";
import { DEFAULT_USER, passwordRules, unrestrictedRules, type UserDefinitions, Users } from "../acl/users.ts";
import { fromUnicode, toUnicode } from "../base/byte-text.ts";
import { onOneLine } from "../base/words.ts";
import { catalogOf } from "../commands/acl/catalog.ts";
import type { CommandTable } from "../commands/table.ts";
import { absolute, DiskError, exists, isFile } from "../io/disk.ts";
import { digest } from "../io/hash.ts";
import { readEditedFile } from "../io/files/edited-file.ts";
import type { Config } from "./config.ts";
import {
  type ConfigErrorHandler,
  FatalConfigError,
  type Line,
  printable,
  throwConfigError,
} from "./lines.ts";

/** @param config provides `acl-pubsub-default`. Without it, new users have no channels. */
export function aclEnvironment(table: CommandTable, config?: Config): AclEnvironment {
  return {
    catalog: catalogOf(table),
    get allowsChannelsByDefault() {
      return config?.value("acl-pubsub-default") === "allchannels";
    },
    hashPassword: (password) => digest("sha256", password),
  };
}

/** Reads an ACL file. A file that cannot be read is reported in `errors`, under the name `shownPath`. */
export function readAclFile(environment: AclEnvironment, path: string, shownPath = path): AclFile {
  const failure = (reason: string): AclFile => ({
    users: new Map(),
    warnings: [],
    errors: [fromUnicode(`Error loading ACLs, opening file '${shownPath}': ${reason}`)],
  });
  try {
    if (exists(path) && !isFile(path)) return failure("Not a regular file"); // reading a pipe could block
    return parseAclFile(environment, readEditedFile(path), fromUnicode(shownPath));
  } catch (error) {
    if (error instanceof DiskError) return failure(error.reason);
    throw error;
  }
}

export const aclFilePath = (config: Config): string => absolute(config.path("aclfile"), config.path("dir"));

/** Reads `aclfile`. If the file does not define the default user, `requirepass` does. */
export function readConfiguredAclFile(environment: AclEnvironment, config: Config): AclFile {
  const { users, ...problems } = readAclFile(environment, aclFilePath(config), config.path("aclfile"));
  return { users: new Map([[DEFAULT_USER, impliedDefaultUser(environment, config)], ...users]), ...problems };
}

/** Returns the users that a node starts with. */
export function configuredUsers(
  config: Config,
  table: CommandTable,
  refuse = throwConfigError,
  warn?: (text: string) => void,
): Users {
  const environment = aclEnvironment(table, config);
  const users = new Users(environment);
  const withUsers = (files: UserDefinitions): Users => {
    users.replaceAll(config.shared?.usersOver(files, environment, true) ?? files);
    return users;
  };
  if (config.text("aclfile") === "")
    return withUsers(declaredUsers(environment, config, config.userLines.effective, refuse));
  const file = readConfiguredAclFile(environment, config);
  for (const error of file.errors) refuse(new FatalConfigError(onOneLine(toUnicode(error))));
  for (const warning of file.warnings) warn?.(toUnicode(warning));
  return withUsers(file.users);
}

/** Returns the users that `lines` declare, and the default user. */
export function declaredUsers(
  environment: AclEnvironment,
  config: Config,
  lines: ReadonlyMap<string, Line>,
  refuse: ConfigErrorHandler,
): UserDefinitions {
  const users = new Map([[DEFAULT_USER, impliedDefaultUser(environment, config)]]);
  for (const [name, line] of lines) {
    try {
      const rules = parseUser(environment, name, line.words.slice(2));
      users.set(name, name === DEFAULT_USER ? withRequirepass(rules, config) : rules);
    } catch (error) {
      if (!(error instanceof RuleError)) throw error;
      refuse(FatalConfigError.at(line, `Error in user declaration: ${printable(error.safeMessage)}`));
    }
  }
  return users;
}

const impliedDefaultUser = (environment: AclEnvironment, config: Config): UserRules =>
  unrestrictedRules(environment, config.text("requirepass"));

/**
 * CONFIG REWRITE of Redis saves the default user with the password of that time, or with `nopass`. Such a line
 * must not disable a `requirepass` that the operator adds later. A line with its own passwords keeps them.
 */
function withRequirepass(rules: UserRules, config: Config): UserRules {
  const password = config.text("requirepass");
  if (password === "") return rules;
  const repeatsRequirepass =
    rules.passwordHashes.size === 1 && config.loadedPasswords.some((each) => rules.hasPassword(each));
  return rules.isPasswordless || repeatsRequirepass ? rules.with(passwordRules(password)) : rules;
}
