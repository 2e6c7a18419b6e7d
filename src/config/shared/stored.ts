// A node's copy of the cluster's users and settings, in a file beside nodes.conf. The node stores them nowhere else. The
// operator's latest change of a value wins: an entry applies unless the line in the operator's files is newer (edits.ts).
import type { AclEnvironment } from "../../acl/catalog.ts";
import type { UserRules } from "../../acl/user-rules.ts";
import { DEFAULT_USER, passwordRules, type UserDefinitions, type Users } from "../../acl/users.ts";
import { isSameVersion, supersedes, VersionedCatalog } from "../../catalog/catalog.ts";
import { absolute, DiskError, exists, readByteText, remove } from "../../io/disk.ts";
import { updatePrivateFile } from "../../io/files/private-file.ts";
import { reasonOf } from "../../io/reason.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { Config, type KeptLines, type SavedFile, type SharedOverlay } from "../config.ts";
import type { Name } from "../directives.ts";
import { readSnapshot, tryRead } from "../snapshot.ts";
import { declaredUsers } from "../users.ts";
import type { StoredEdits } from "./edits.ts";
import {
  decodeEntry,
  DEFAULT_RULES,
  encodeEntry,
  isSetting,
  isShareable,
  passwordRuleOf,
  REQUIREPASS,
  type SharedEntry,
  USERS,
  usersOf,
} from "./entries.ts";
import { writtenDigest } from "./lines.ts";
import { OperatorFiles } from "./operator-files.ts";

const FORMAT = 1;

interface Content {
  readonly format: number;
  readonly entries: readonly string[];
  readonly pending: readonly string[];
  readonly directives: StoredEdits;
  readonly users: StoredEdits;
  readonly hasPasswordFlag?: boolean;
  readonly password?: string;
}

const nodesFileOf = (config: Config): string =>
  absolute(config.path("cluster-config-file"), absolute(config.path("dir")));

export const sharedFileOf = (config: Config): string => `${nodesFileOf(config)}.settings`;

/** A host writes entries to this file, one per line, for a new node to adopt before it accepts a client. */
export const incomingFileOf = (config: Config): string => `${nodesFileOf(config)}.incoming`;

/** Applies the cluster's users and settings to the configuration. Throws a StartError if their file is damaged. */
export function withShared(config: Config): Config {
  if (config.mode === "cluster") config.shared = new StoredSettings(config);
  return config;
}

/** True if the entry defines this directive or user. */
function covers(entry: SharedEntry, name: string): boolean {
  if (isSetting(entry)) return name === entry.name;
  return entry.name === (name === DEFAULT_USER ? DEFAULT_RULES : USERS);
}

export class StoredSettings implements SharedOverlay {
  readonly catalog = new VersionedCatalog<readonly string[]>();
  readonly path: string;
  /**
   * The directives whose entries have not taken effect yet. A start skips them, because only CONFIG SET checks that a
   * value works, and writes the first AOF.
   */
  readonly pending = new Set<string>();
  /** Called when the content of the file has changed, except by `adopt`. */
  onChange: () => void = () => {};
  onUsersLoaded: () => void = () => {};
  readonly #files: OperatorFiles;
  #usesClusterPassword = false;
  /** The text of the cluster's `requirepass`, if this node has seen it. Supervisors log in with it. */
  #password: string | undefined;

  /** Changes `config`. Throws a StartError if the file is damaged. */
  constructor(private readonly config: Config) {
    this.path = sharedFileOf(config);
    const { snapshot } = (this.#files = new OperatorFiles(config));
    // Without nodes.conf, this is a new node, which may join another cluster. If nodes.conf is unreadable, the start
    // fails for that reason.
    if (!tryRead(() => exists(nodesFileOf(config)) && exists(this.path))) return;
    const { hasPasswordFlag, password } = this.#load();
    this.#password = password;
    this.#files.findEdits(readSnapshot(config, true) ?? (snapshot.isHosted ? undefined : snapshot));
    this.#applyDirectives();
    if (this.#usesClusterPassword) this.#applyPassword(hasPasswordFlag);
  }

  #applyPassword(hadPasswordFlag = false): void {
    // The removal of --requirepass uncovers the cluster's password. It is no edit of the default user.
    if (hadPasswordFlag) this.use(REQUIREPASS);
    if (this.isEdited(DEFAULT_USER)) return;
    const password = this.#findPassword();
    if (password !== undefined) this.config.override(REQUIREPASS, password);
  }

  /** The entry has only a hash. A node that was away during the change usually has the text in `masterauth`. */
  #findPassword(): string | undefined {
    if (this.catalog.get(REQUIREPASS) === undefined) return undefined;
    const texts = [this.#password ?? "", "", this.config.text(REQUIREPASS), this.config.text("masterauth")];
    return (this.#password = texts.find((text) => this.#isClusterPassword(text)));
  }

  #applyDirectives(): void {
    const { catalog, config, pending } = this;
    const { directives } = this.#files.edits;
    const edited = directives.applyingIn(this.#files.directiveLines());
    for (const name of edited.filter(isShareable))
      if (directives.shadowed.has(name) && !config.flagged.has(name))
        config.override(name, this.#files.snapshot.included.configuredText(name));
    const own = new Set([...edited, ...config.flagged]);
    const password = catalog.get(REQUIREPASS);
    this.#usesClusterPassword = password !== undefined && !own.has(REQUIREPASS);
    for (const { name, version } of catalog.entries()) {
      if (!isShareable(name) || name === REQUIREPASS) continue;
      // `config set requirepass` also sets masterauth, which is wrong with another password.
      if (own.has(name) || (this.hasOtherPassword && isSameVersion(version, password!.version)))
        pending.delete(name);
      else if (!pending.has(name) && !config.override(name, this.valueOf(name))) pending.add(name);
    }
  }

  #load(): Content {
    try {
      const content = JSON.parse(readByteText(this.path)) as Content;
      if (content.format !== FORMAT) throw new Error("its format is unknown");
      if (!content.directives.seen || !content.users.seen) throw new Error("it is damaged");
      for (const entry of content.entries) this.catalog.put(decodeEntry(entry), "replayed");
      for (const name of content.pending) if (this.catalog.get(name) !== undefined) this.pending.add(name);
      this.#files.track(content);
      return content;
    } catch (error) {
      // A syntax error would quote the file, which has secrets.
      const reason =
        error instanceof SyntaxError || error instanceof TypeError ? "it is damaged" : reasonOf(error);
      throw new StartError(
        `cannot load the cluster's users and settings from ${this.path}: ${reason}. Replace it with that of a node that has the same configuration files`,
      );
    }
  }

  valueOf(name: string): string {
    return this.catalog.get(name)!.definition![0]!;
  }

  /** The value of an entry that has taken effect, as CONFIG GET prints it. Undefined without a valid one. */
  appliedTextOf(name: Name): string | undefined {
    if (this.catalog.get(name) === undefined || this.pending.has(name)) return undefined;
    const cluster = new Config();
    return cluster.override(name, this.valueOf(name)) ? cluster.text(name) : undefined;
  }

  /** True if the directive has the cluster's value, and no later edit waits for a restart. */
  usesEntry(name: Name): boolean {
    if (this.appliedTextOf(name) !== this.config.text(name)) return false;
    const { directives } = this.#files.edits;
    return !directives.newer.has(name) || directives.applyingIn(this.#files.directiveLines()).includes(name);
  }

  /** True if a flag or an edit overrides the cluster's `requirepass`. */
  get hasOtherPassword(): boolean {
    if (this.#usesClusterPassword || this.catalog.get(REQUIREPASS) === undefined) return false;
    return !this.#isClusterPassword(this.config.text(REQUIREPASS));
  }

  #isClusterPassword(text: string): boolean {
    return passwordRuleOf(text) === this.valueOf(REQUIREPASS);
  }

  /** Stores the entries that are newer, and returns them. They replace all edits so far. */
  adopt(entries: readonly SharedEntry[]): SharedEntry[] {
    const adopted: SharedEntry[] = [];
    for (const entry of entries) {
      const { name, version, definition } = entry;
      if (!supersedes(entry, this.catalog.get(name))) continue;
      if (adopted.length === 0) this.#files.findEdits();
      if (definition !== undefined) this.#supersedeEdits(entry);
      this.catalog.put({ name, version, definition }, "local");
      adopted.push(entry);
    }
    return adopted;
  }

  /** Keeps only the lines that the sender has marked as newer than the entry (`SharedEntry.edited`). */
  #supersedeEdits(entry: SharedEntry): void {
    const edits = this.#files.edits[isSetting(entry) ? "directives" : "users"];
    const { lines } = isSetting(entry) ? this.#files.directiveLines() : this.#files.userLines();
    const isFirst = this.catalog.get(entry.name) === undefined;
    const kept = (entry.edited ?? []).flatMap((text): [string, string][] => {
      const [digest = "", name = ""] = text.split(" ");
      const hasSameLine = covers(entry, name) && digest === writtenDigest(lines, name);
      return hasSameLine && (isFirst || edits.newer.has(name)) ? [[name, digest]] : [];
    });
    edits.supersede((name) => covers(entry, name), kept);
    if (!isSetting(entry)) return;
    if (edits.newer.has(entry.name)) this.pending.delete(entry.name);
    else this.use(entry.name);
  }

  /** Makes the entry of a directive apply. */
  use(name: string): void {
    if (name === REQUIREPASS) {
      this.#usesClusterPassword = true;
      this.#files.edits.users.supersede((user) => user === DEFAULT_USER);
    } else this.pending.add(name);
  }

  /** Returns the entries for another node, each with the lines of this node's files that are newer. */
  offer(): SharedEntry[] {
    if (this.#files.tracked !== undefined) this.#files.findEdits();
    return this.catalog.entries().map((entry) => {
      const edits = this.#files.edits[isSetting(entry) ? "directives" : "users"];
      const names = [...edits.newer].filter((name) => covers(entry, name));
      return Object.assign({}, entry, { edited: names.map((name) => `${edits.digestOf(name)} ${name}`) });
    });
  }

  /** True if the node's files define the user, or its absence. */
  isEdited(user: string): boolean {
    return this.#files.edits.users.newer.has(user);
  }

  usersOver(files: UserDefinitions, environment: AclEnvironment, isStart: boolean): UserDefinitions {
    if (!isStart) {
      this.#files.findEdits();
      this.#files.reload("aclfile");
      this.onChange();
    }
    if (this.#files.tracked === undefined) return files;
    const entry = this.catalog.get(USERS);
    const users = new Map(entry === undefined ? files : usersOf(entry, environment));
    users.set(DEFAULT_USER, this.defaultUserOver(files.get(DEFAULT_USER)!, environment, true));
    const included = declaredUsers(environment, this.config, this.config.userLines.included, () => {});
    for (const name of this.#files.edits.users.applyingIn(this.#files.userLines())) {
      const rules = (this.#files.edits.users.shadowed.has(name) ? included : files).get(name);
      if (rules === undefined) users.delete(name);
      else users.set(name, name === DEFAULT_USER ? this.#editedDefaultUser(rules, environment) : rules);
    }
    return users;
  }

  /** An edit of `requirepass` alone keeps the rules of `acl apply`, and never removes their password. */
  #editedDefaultUser(own: UserRules, environment: AclEnvironment): UserRules {
    const [entry, password] = [DEFAULT_RULES, REQUIREPASS].map((name) => this.catalog.get(name));
    const rules = entry && usersOf(entry, environment).get(DEFAULT_USER);
    if (rules === undefined || this.#files.hasDefaultUserLine) return own;
    if (!own.isPasswordless) return rules.with(passwordRules(this.config.text(REQUIREPASS)));
    return password && supersedes(password, entry)
      ? rules.with(["resetpass", this.valueOf(REQUIREPASS)])
      : rules;
  }

  /** @param usesRules false to apply only the cluster's `requirepass` to `own` */
  defaultUserOver(own: UserRules, environment: AclEnvironment, usesRules: boolean): UserRules {
    const [entry, password] = [DEFAULT_RULES, REQUIREPASS].map((name) => this.catalog.get(name));
    const rules = (usesRules && entry && usersOf(entry, environment).get(DEFAULT_USER)) || own;
    const hasPassword = this.#usesClusterPassword && supersedes(password!, entry);
    return hasPassword ? rules.with(["resetpass", this.valueOf(REQUIREPASS)]) : rules;
  }

  /** A save keeps the lines of the names that have the cluster's value. Any other value is the operator's own change. */
  beforeSave(running: Users): KeptLines | undefined {
    const { config } = this;
    const { hasDirective, hasUser } = this.clusterLines(running);
    if (this.catalog.definitions().length === 0) return undefined;
    // A copy in the main file would hide later edits of the included file.
    const isIncluded = (name: Name): boolean =>
      config.included.has(name) &&
      this.#files.snapshot.all.text(name) === config.text(name) &&
      !(name === REQUIREPASS && running.default.rules.isPasswordless);
    const needsDefaultLine = this.catalog.get(DEFAULT_RULES) !== undefined;
    return { hasDirective: (name) => hasDirective(name) || isIncluded(name), hasUser, needsDefaultLine };
  }

  /** Selects the names whose running value comes from an entry. `requirepass` is a part of the default user. */
  clusterLines(running: Users): KeptLines {
    this.#files.findEdits();
    const hasUser = this.#clusterUserTest(running);
    return {
      hasDirective: (name) => (name === REQUIREPASS ? hasUser(DEFAULT_USER) : this.#hasClusterValue(name)),
      hasUser,
    };
  }

  #hasClusterValue(name: Name): boolean {
    return (
      this.appliedTextOf(name) === this.config.text(name) && !this.#files.edits.directives.newer.has(name)
    );
  }

  /** Returns a function that is true for a user whose rules, or whose absence, come from an entry. */
  #clusterUserTest(running: Users): (name: string) => boolean {
    const { environment } = running;
    const entry = this.catalog.get(USERS);
    const cluster = new Map(entry && usersOf(entry, environment));
    const hasDefault = this.#usesClusterPassword || this.catalog.get(DEFAULT_RULES) !== undefined;
    const own = this.#declaredUsers(environment).get(DEFAULT_USER)!;
    cluster.set(DEFAULT_USER, this.defaultUserOver(own, environment, true));
    return (name) => {
      if (this.isEdited(name) || !(name === DEFAULT_USER ? hasDefault : entry)) return false;
      const rules = cluster.get(name);
      return rules === undefined
        ? !running.get(name)
        : running.get(name)?.rules.isEquivalentTo(rules) === true;
    };
  }

  #declaredUsers(environment: AclEnvironment): UserDefinitions {
    const { all } = this.#files.snapshot;
    return declaredUsers(environment, all, all.userLines.effective, () => {});
  }

  /** A line counts as saved only if a start would load the running value. A flag or an included file can prevent that. */
  onSaved(file: SavedFile, running: Users): void {
    const isClusterUser = this.#clusterUserTest(running);
    this.#files.reload(file);
    if (file === "configuration") this.#onDirectivesSaved();
    if (file === this.#files.usersFile) this.#onUsersSaved(running, isClusterUser);
    this.onChange();
  }

  #onDirectivesSaved(): void {
    const { catalog, config } = this;
    // The running text of `requirepass` can be outdated, because its entry has only a hash.
    const isSaved = (name: Name): boolean =>
      this.#files.snapshot.all.text(name) === config.text(name) &&
      !(name === REQUIREPASS || this.pending.has(name) || this.#hasClusterValue(name));
    const names = catalog.entries().map(({ name }) => name);
    this.#files.edits.directives.save(
      this.#files.directiveLines(),
      names.filter(isShareable).filter(isSaved),
    );
  }

  #onUsersSaved(running: Users, isClusterUser: (name: string) => boolean): void {
    const declared = this.#declaredUsers(running.environment);
    const isSaved = (name: string): boolean => {
      if (isClusterUser(name)) return false;
      if (this.#files.usersFile === "aclfile") return true;
      const [line, user] = [declared.get(name), running.get(name)];
      return user === undefined ? line?.isEnabled !== true : line?.isEquivalentTo(user.rules) === true;
    };
    const reading = this.#files.userLines();
    const shared = (this.catalog.get(USERS)?.definition ?? []).map((line) => line.split(" ", 1)[0]!);
    this.#files.edits.users.save(reading, [...shared, ...reading.lines.keys()].filter(isSaved));
  }

  clear(): void {
    this.catalog.replace([], "local");
    this.pending.clear();
    this.#usesClusterPassword = false;
  }

  /** Returns the reason for a failure. */
  write(): string | undefined {
    const entries = this.catalog.entries().map(encodeEntry);
    const content = {
      format: FORMAT,
      entries,
      pending: [...this.pending],
      ...this.#files.tracked,
      hasPasswordFlag: this.#files.passwordFlag !== undefined,
      password: this.#findPassword(),
    };
    try {
      if (entries.length > 0) updatePrivateFile(this.path, `${JSON.stringify(content)}\n`);
      else if (exists(this.path)) remove(this.path);
      return undefined;
    } catch (error) {
      if (error instanceof DiskError) return error.reason;
      throw error;
    }
  }
}
