// Combines the users of the cluster's entries with the `user` lines that the operator has edited since.
import { formatUserLine } from "../../acl/acl-file.ts";
import type { AclEnvironment } from "../../acl/catalog.ts";
import type { UserRules } from "../../acl/user-rules.ts";
import { DEFAULT_USER, passwordRules, type User, type UserDefinitions, type Users } from "../../acl/users.ts";
import { supersedes, type VersionedCatalog } from "../../catalog/catalog.ts";
import type { Config } from "../config.ts";
import { declaredUsers } from "../users.ts";
import {
  DEFAULT_RULES,
  isOrphan,
  namesIn,
  passwordRuleOf,
  redefine,
  REQUIREPASS,
  USERS,
  usersOf,
} from "./entries.ts";
import { hasSamePart, LOGIN_PARTS, type LoginPart, loginRules } from "./logins.ts";
import type { OperatorFiles } from "./operator-files.ts";

export class SharedUsers {
  /** True if the cluster has a `requirepass`, and no flag or edit overrides it. */
  usesPassword = false;
  /** The users of the node's files at its start, or at the last ACL LOAD. */
  loaded: UserDefinitions = new Map();

  constructor(
    private readonly catalog: VersionedCatalog<readonly string[]>,
    private readonly config: Config,
    private readonly files: OperatorFiles,
  ) {}

  /** True if the node's files define the user, or its absence. */
  isEdited(user: string): boolean {
    return this.files.edits.users.newer.has(user) && !this.#staysDeleted(user);
  }

  /** An edit of the permissions alone does not restore a user that `acl apply` has deleted. */
  #staysDeleted(user: string): boolean {
    const entry = this.catalog.get(USERS);
    if (entry === undefined || user === DEFAULT_USER || namesIn(entry).has(user)) return false;
    return this.#uneditedPartsOf(user).length === LOGIN_PARTS.length;
  }

  hasEditedPasswords(user: string): boolean {
    return this.isEdited(user) && !this.#uneditedPartsOf(user).includes("passwords");
  }

  #uneditedPartsOf(user: string): LoginPart[] {
    return this.files.edits.users.logins.partsOf(user);
  }

  /** Gives an edited user the cluster's state and passwords, unless the operator has edited these too. */
  withClusterLogin(user: string, own: UserRules, cluster: UserRules | undefined): UserRules {
    if (cluster === undefined) return own;
    return own.with(this.#uneditedPartsOf(user).flatMap((part) => loginRules(cluster, part)));
  }

  /** Returns the users that apply after the node has loaded `files`. */
  over(files: UserDefinitions, environment: AclEnvironment): UserDefinitions {
    this.loaded = files;
    if (this.files.tracked === undefined) return files;
    const cluster = this.clusterUsers(files.get(DEFAULT_USER)!, environment);
    const users = new Map([...(this.catalog.get(USERS) === undefined ? files : []), ...cluster]);
    const included = declaredUsers(environment, this.config, this.config.userLines.included, () => {});
    for (const name of this.files.edits.users.applyingIn(this.files.userLines())) {
      if (this.#staysDeleted(name)) continue;
      const rules = (this.files.edits.users.shadowed.has(name) ? included : files).get(name);
      const own = rules && name === DEFAULT_USER ? this.#editedDefaultUser(rules, environment) : rules;
      if (own === undefined) users.delete(name);
      else users.set(name, this.withClusterLogin(name, own, cluster.get(name)));
    }
    return users;
  }

  /** Returns the users of the entries. The default user has `ownDefault` where no entry replaces these rules. */
  clusterUsers(ownDefault: UserRules, environment: AclEnvironment): UserDefinitions {
    const entry = this.catalog.get(USERS);
    const users = new Map(entry && usersOf(entry, environment));
    return users.set(DEFAULT_USER, this.defaultUserOver(ownDefault, environment, true));
  }

  /** An edit of `requirepass` alone keeps the rules of `acl apply`, and never removes their password. */
  #editedDefaultUser(own: UserRules, environment: AclEnvironment): UserRules {
    const [entry, password] = [DEFAULT_RULES, REQUIREPASS].map((name) => this.catalog.get(name));
    const rules = entry && usersOf(entry, environment).get(DEFAULT_USER);
    if (rules === undefined || this.files.hasDefaultUserLine) return own;
    if (!own.isPasswordless) return rules.with(passwordRules(this.config.text(REQUIREPASS)));
    return password && supersedes(password, entry)
      ? rules.with(["resetpass", ...password.definition!])
      : rules;
  }

  /** @param usesRules false to apply only the cluster's `requirepass` to `own` */
  defaultUserOver(own: UserRules, environment: AclEnvironment, usesRules: boolean): UserRules {
    const [entry, password] = [DEFAULT_RULES, REQUIREPASS].map((name) => this.catalog.get(name));
    const rules = (usesRules && entry && usersOf(entry, environment).get(DEFAULT_USER)) || own;
    const hasPassword = this.usesPassword && supersedes(password!, entry);
    return hasPassword ? rules.with(["resetpass", ...password!.definition!]) : rules;
  }

  /** Returns a function that is true for a user whose rules, or whose absence, come from an entry. */
  clusterUserTest(running: Users): (name: string) => boolean {
    const { environment } = running;
    const entry = this.catalog.get(USERS);
    const hasDefault = this.usesPassword || this.catalog.get(DEFAULT_RULES) !== undefined;
    const cluster = this.clusterUsers(this.#declaredUsers(environment).get(DEFAULT_USER)!, environment);
    return (name) => {
      if (this.isEdited(name) || !(name === DEFAULT_USER ? hasDefault : entry)) return false;
      const rules = cluster.get(name);
      return rules === undefined
        ? !running.get(name)
        : running.get(name)?.rules.isEquivalentTo(rules) === true;
    };
  }

  #declaredUsers(environment: AclEnvironment): UserDefinitions {
    const { all } = this.files.snapshot;
    return declaredUsers(environment, all, all.userLines.effective, () => {});
  }

  onSaved(running: Users, isClusterUser: (name: string) => boolean): void {
    const declared = this.#declaredUsers(running.environment);
    const isSaved = (name: string): boolean => {
      if (isClusterUser(name)) return false;
      if (this.files.usersFile === "aclfile") return true;
      const [line, user] = [declared.get(name), running.get(name)];
      return user === undefined ? line?.isEnabled !== true : line?.isEquivalentTo(user.rules) === true;
    };
    const reading = this.files.userLines();
    const entry = this.catalog.get(USERS);
    const shared = entry === undefined ? [] : namesIn(entry);
    const cluster = this.clusterUsers(declared.get(DEFAULT_USER)!, running.environment);
    const hasClusterValue = (name: string, part: LoginPart): boolean => {
      const [own, theirs] = [running.get(name)?.rules, cluster.get(name)];
      return own && theirs ? hasSamePart(own, theirs, part) : own === theirs;
    };
    const saved = [...shared, ...reading.lines.keys()].filter(isSaved);
    this.files.edits.users.save(reading, saved, hasClusterValue);
    this.updateOrphans(running, new Set(saved));
  }

  /** Gives the orphans the running rules of these users, so that a former cluster's logins cannot return. */
  updateOrphans(running: Users, names: Pick<ReadonlySet<string>, "has">): void {
    const [others, rules, password] = [USERS, DEFAULT_RULES, REQUIREPASS].map((name) =>
      this.catalog.get(name),
    );
    const lineOf = (user: User): string => formatUserLine(user).slice("user ".length);
    if (others !== undefined && isOrphan(others)) {
      const kept = others.definition!.filter((line) => !names.has(line.split(" ", 1)[0]!));
      const changed = running.all().filter(({ name }) => name !== DEFAULT_USER && names.has(name));
      redefine(this.catalog, others, [...kept, ...changed.map(lineOf)]);
    }
    const entry = password && isOrphan(password) && supersedes(password, rules) ? password : rules;
    if (!names.has(DEFAULT_USER) || entry === undefined || !isOrphan(entry)) return;
    redefine(this.catalog, { ...entry, name: DEFAULT_RULES }, [lineOf(running.default)]);
    if (password === undefined || !isOrphan(password)) return;
    // The saved rules decide who logs in. The entry keeps the text of the password, with which supervisors log in.
    const text = this.config.text(REQUIREPASS);
    if (running.default.rules.hasPassword(text))
      return redefine(this.catalog, password, [passwordRuleOf(text)]);
    this.catalog.forget(REQUIREPASS, "local");
    this.usesPassword = false;
  }
}
