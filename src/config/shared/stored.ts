// A node's copy of the cluster's users and settings, in a file beside nodes.conf. The file also records what the
// node's own files contained, so that a start can tell an edit, which takes effect, from an outdated file.
import type { AclEnvironment } from "../../acl/catalog.ts";
import type { UserRules } from "../../acl/user-rules.ts";
import { DEFAULT_USER, type UserDefinitions, type Users } from "../../acl/users.ts";
import { supersedes, VersionedCatalog } from "../../catalog/catalog.ts";
import { absolute, DiskError, exists, readByteText, remove } from "../../io/disk.ts";
import { updatePrivateFile } from "../../io/files/private-file.ts";
import { digest } from "../../io/hash.ts";
import { reasonOf } from "../../io/reason.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { Config, type SharedOverlay } from "../config.ts";
import { DIRECTIVES, type Name } from "../directives.ts";
import {
  decodeEntry,
  DEFAULT_RULES,
  encodeEntry,
  isSetting,
  isShareable,
  REQUIREPASS,
  type SharedEntry,
  USERS,
} from "./entries.ts";
import { editsAfterLoad, readLineDigests, type UserEdits, usersOf } from "./users.ts";

const FORMAT = 1;

interface SettingRecord {
  /**
   * `pending`: the value has not taken effect yet. A start skips it, because only CONFIG SET checks that a value
   * works, and writes the first AOF. `edited`: the node's own configuration applies.
   */
  readonly status: "pending" | "active" | "edited";
  /** A digest of the configured value. Undefined if no line sets the directive. */
  readonly seen?: string | undefined;
}

interface Content {
  readonly format: number;
  readonly entries: readonly string[];
  readonly settings: readonly (readonly [name: string, record: SettingRecord])[];
  readonly users?: UserEdits | undefined;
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

export class StoredSettings implements SharedOverlay {
  readonly catalog = new VersionedCatalog<readonly string[]>();
  readonly path: string;
  /** Called when the content of the file has changed, except by `adopt`. */
  onChange: () => void = () => {};
  readonly #settings = new Map<string, SettingRecord>();
  #users: UserEdits | undefined;
  /** The values that the next start would read. */
  #configured: ReadonlyMap<string, string>;
  #isRewritten = false;

  /** Changes `config`. Throws a StartError if the file is damaged. */
  constructor(private readonly config: Config) {
    this.path = sharedFileOf(config);
    this.#configured = new Map(Array.from(config.loaded, (name) => [name, config.configuredText(name)]));
    // Without nodes.conf, this is a new node, which may join another cluster.
    if (exists(this.path) && exists(nodesFileOf(config))) this.#read();
    for (const [name, record] of this.#settings) if (isShareable(name)) this.#start(name, record);
  }

  #read(): void {
    try {
      const { format, entries, settings, users } = JSON.parse(readByteText(this.path)) as Content;
      if (format !== FORMAT) throw new Error("its format is unknown");
      for (const entry of entries) this.catalog.put(decodeEntry(entry), "replayed");
      const records = new Map(settings);
      for (const { name } of this.catalog.entries().filter(isSetting))
        this.#settings.set(name, { status: "pending", ...records.get(name) });
      this.#users = users && { ...users, edited: [...users.edited] };
    } catch (error) {
      // A syntax error would quote the file, which has secrets.
      const reason = error instanceof SyntaxError ? "it is damaged" : reasonOf(error);
      throw new StartError(
        `cannot load the cluster's users and settings from ${this.path}: ${reason}. If other nodes run, delete the file, and the node copies it from them`,
      );
    }
  }

  #start(name: Name, record: SettingRecord): void {
    const { config } = this;
    const isEdited =
      record.seen === undefined
        ? config.loaded.has(name)
        : record.seen !== digest("sha256", config.configuredText(name));
    let status = isEdited || config.flagged.has(name) ? "edited" : record.status;
    if (status === "active" && name !== REQUIREPASS && !config.override(name, this.valueOf(name)))
      status = "pending";
    this.#settings.set(name, { ...record, status });
  }

  valueOf(name: string): string {
    return this.catalog.get(name)!.definition![0]!;
  }

  namesWith(status: SettingRecord["status"]): string[] {
    return [...this.#settings].flatMap(([name, record]) => (record.status === status ? name : []));
  }

  setStatus(name: string, status: SettingRecord["status"]): void {
    this.#settings.set(name, { ...this.#settings.get(name), status });
  }

  /** Stores the entries that are newer, and returns them. They replace all earlier edits. */
  adopt(entries: readonly SharedEntry[]): SharedEntry[] {
    const adopted: SharedEntry[] = [];
    for (const entry of entries) {
      if (!supersedes(entry, this.catalog.get(entry.name))) continue;
      const { name, version, definition } = entry;
      this.catalog.put({ name, version, definition }, "local");
      adopted.push(entry);
    }
    for (const { name, overridden } of adopted.filter(isSetting)) {
      const text = this.#configured.get(name);
      const seen = text === undefined ? undefined : digest("sha256", text);
      const status = name === REQUIREPASS ? "active" : "pending";
      this.#settings.set(name, { status: overridden === undefined ? status : "edited", seen });
    }
    const hasUsers = adopted.some(({ name }) => name === USERS);
    const hasDefault = adopted.some(({ name }) => name === DEFAULT_RULES || name === REQUIREPASS);
    const kept = adopted.filter((entry) => !isSetting(entry)).flatMap(({ overridden = [] }) => overridden);
    if (hasUsers || hasDefault)
      this.#replaceEdits((name) => (name === DEFAULT_USER ? hasDefault : hasUsers), kept);
    return adopted;
  }

  #replaceEdits(isReplaced: (user: string) => boolean, kept: readonly string[]): void {
    const old = this.#users;
    const seen = readLineDigests(this.config, this.#isRewritten) ?? old?.seen ?? [];
    const edits = old && editsAfterLoad(old, seen, this.#userNames(), false).edited;
    const edited = [...(edits ?? []).filter((name) => !isReplaced(name)), ...kept];
    this.#users = { loaded: old?.loaded ?? seen, seen, edited, isSaved: false };
  }

  #userNames(): string[] {
    return (this.catalog.get(USERS)?.definition ?? []).map((line) => line.split(" ", 1)[0]!);
  }

  /** The users that the node's files define although the cluster has its own definitions. */
  get editedUsers(): readonly string[] {
    return this.#users?.edited ?? [];
  }

  /** Returns the entries for another node. */
  offer(users: Users): SharedEntry[] {
    return this.catalog.entries().map((entry) => {
      const overridden = this.#overriddenIn(entry, users);
      return overridden.length === 0 ? entry : Object.assign({ overridden }, entry);
    });
  }

  #overriddenIn(entry: SharedEntry, users: Users): string[] {
    const { name } = entry;
    const { environment } = users;
    const edited = new Set(this.editedUsers);
    const differs = (user: string, rules: UserRules | undefined): boolean => {
      if (this.#users?.isSaved !== true && !edited.has(user)) return false;
      const own = users.get(user)?.rules;
      return own === undefined || rules === undefined ? own !== rules : !own.isEquivalentTo(rules);
    };
    if (name === USERS) {
      const shared = usersOf(entry, environment);
      const names = new Set([...shared.keys(), ...users.all().map((user) => user.name)]);
      return [...names].filter((user) => user !== DEFAULT_USER && differs(user, shared.get(user)));
    }
    if (name === DEFAULT_RULES || name === REQUIREPASS) {
      const rules = this.defaultUserOver(users.default.rules, environment, name === DEFAULT_RULES, true);
      return differs(DEFAULT_USER, rules) ? [DEFAULT_USER] : [];
    }
    if (!isShareable(name) || this.#settings.get(name)!.status !== "edited") return [];
    const shared = new Config();
    shared.override(name, this.valueOf(name));
    return shared.configuredText(name) === this.config.configuredText(name) ? [] : [name];
  }

  usersOver(files: UserDefinitions, environment: AclEnvironment, isStart: boolean): UserDefinitions {
    if (this.#users === undefined) return files;
    const lines = readLineDigests(this.config, this.#isRewritten) ?? this.#users.seen;
    this.#users = editsAfterLoad(this.#users, lines, this.#userNames(), isStart);
    this.onChange();
    const entry = this.catalog.get(USERS);
    const users = new Map(entry === undefined ? files : usersOf(entry, environment));
    users.set(DEFAULT_USER, this.defaultUserOver(files.get(DEFAULT_USER)!, environment, true));
    for (const name of this.editedUsers) {
      if (files.has(name)) users.set(name, files.get(name)!);
      else users.delete(name);
    }
    return users;
  }

  /** @param usesRules false to apply only the cluster's `requirepass` to `own` */
  defaultUserOver(
    own: UserRules,
    environment: AclEnvironment,
    usesRules: boolean,
    usesPassword = this.#settings.get(REQUIREPASS)?.status === "active",
  ): UserRules {
    const [entry, password] = [DEFAULT_RULES, REQUIREPASS].map((name) => this.catalog.get(name));
    const rules = (usesRules && entry && usersOf(entry, environment).get(DEFAULT_USER)) || own;
    const hasPassword = usesPassword && password !== undefined && supersedes(password, entry);
    return hasPassword ? rules.with(["resetpass", this.valueOf(REQUIREPASS)]) : rules;
  }

  onSaved(file: "aclfile" | "configuration"): void {
    const { config } = this;
    if (file === "configuration") {
      this.#isRewritten = true;
      const names = Object.keys(DIRECTIVES) as Name[];
      this.#configured = new Map(names.map((name) => [name, config.configuredText(name)]));
      for (const name of this.namesWith("active")) this.setStatus(name, "edited");
    }
    if (file === "aclfile" || config.text("aclfile") === "")
      this.#users &&= { ...this.#users, isSaved: true };
    this.onChange();
  }

  clear(): void {
    this.catalog.replace([], "local");
    this.#settings.clear();
    this.#users = undefined;
  }

  /** Returns the reason for a failure. */
  write(): string | undefined {
    const entries = this.catalog.entries().map(encodeEntry);
    const content: Content = { format: FORMAT, entries, settings: [...this.#settings], users: this.#users };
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
