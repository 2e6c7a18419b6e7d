// A node's copy of the cluster's users and settings, in a file beside nodes.conf. The file also records what the
// node's own files contained, so that a start can distinguish an edit from an outdated file.
import type { AclEnvironment } from "../../acl/catalog.ts";
import type { UserRules } from "../../acl/user-rules.ts";
import { DEFAULT_USER, type UserDefinitions } from "../../acl/users.ts";
import { isSameVersion, supersedes, VersionedCatalog } from "../../catalog/catalog.ts";
import { absolute, DiskError, exists, readByteText, remove } from "../../io/disk.ts";
import { updatePrivateFile } from "../../io/files/private-file.ts";
import { reasonOf } from "../../io/reason.ts";
import { StartError } from "../../io/serving/start-error.ts";
import type { Config, SharedOverlay } from "../config.ts";
import { COMMAND_LINE } from "../lines.ts";
import { Edits, type StoredEdits } from "./edits.ts";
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
import { digestsOf, directiveLines, isRewritten, type Lines, reread, tryRead, userLines } from "./lines.ts";

const FORMAT = 1;

interface Content {
  readonly format: number;
  readonly entries: readonly string[];
  readonly pending: readonly string[];
  readonly directives: StoredEdits;
  readonly users: StoredEdits;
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
  /** Undefined while there are no entries. */
  #edits: { readonly directives: Edits; readonly users: Edits } | undefined;
  /** The lines that the node has last loaded or saved. */
  #directives: Lines;
  #users: Lines = new Map();
  readonly #atStart: { readonly directives: Lines; users?: Lines };
  #rewritten: Config | undefined;
  /** False if the node's own `requirepass` applies. */
  #usesPassword = false;

  /** Changes `config`. Throws a StartError if the file is damaged. */
  constructor(private readonly config: Config) {
    this.path = sharedFileOf(config);
    this.#directives = directiveLines(config);
    this.#atStart = { directives: this.#directives };
    // Without nodes.conf, this is a new node, which may join another cluster. If nodes.conf is unreadable, the start
    // fails for that reason.
    if (tryRead(() => exists(nodesFileOf(config)) && exists(this.path))) this.#read();
    this.#edits?.directives.read(digestsOf(this.#directives), true, () => isRewritten(this.#directives));
    const isOwn = ({ name }: SharedEntry): boolean =>
      this.#edits!.directives.has(name) || (isShareable(name) && config.flagged.has(name));
    const password = this.catalog.get(REQUIREPASS);
    this.#usesPassword = password !== undefined && !isOwn(password);
    for (const entry of this.catalog.entries()) {
      const { name, version } = entry;
      if (!isShareable(name) || name === REQUIREPASS) continue;
      // `config set requirepass` also sets masterauth, which is wrong without that password.
      const isOrphan =
        password !== undefined && !this.#usesPassword && isSameVersion(version, password.version);
      if (isOwn(entry) || isOrphan) this.pending.delete(name);
      else if (!this.pending.has(name) && !config.override(name, this.valueOf(name))) this.pending.add(name);
    }
  }

  #read(): void {
    try {
      const { format, entries, pending, directives, users } = JSON.parse(readByteText(this.path)) as Content;
      if (format !== FORMAT) throw new Error("its format is unknown");
      for (const entry of entries) this.catalog.put(decodeEntry(entry), "replayed");
      for (const name of pending) if (this.catalog.get(name) !== undefined) this.pending.add(name);
      this.#edits = { directives: new Edits(directives), users: new Edits(users) };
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

  /** Stores the entries that are newer, and returns them. They replace earlier edits. */
  adopt(entries: readonly SharedEntry[]): SharedEntry[] {
    const adopted: SharedEntry[] = [];
    for (const entry of entries) {
      const { name, version, definition } = entry;
      if (!supersedes(entry, this.catalog.get(name))) continue;
      this.#edits ??= {
        directives: Edits.of(digestsOf(this.#atStart.directives), digestsOf(this.#directives)),
        users: Edits.of(digestsOf(this.#atStart.users ?? this.#users), digestsOf(this.#users)),
      };
      if (definition !== undefined)
        this.#replaceEdits(entry, this.#edits[isSetting(entry) ? "directives" : "users"]);
      this.catalog.put({ name, version, definition }, "local");
      adopted.push(entry);
    }
    return adopted;
  }

  #replaceEdits(entry: SharedEntry, edits: Edits): void {
    const { name, edited = [] } = entry;
    const loaded = digestsOf(isSetting(entry) ? this.#directives : this.#users);
    const isFirst = this.catalog.get(name) === undefined;
    const kept = edited.flatMap((text) => {
      const [digest, item = ""] = text.split(" ");
      return covers(entry, item) && (isFirst || edits.has(item)) && digest === (loaded.get(item) ?? "")
        ? item
        : [];
    });
    const { users } = this.#edits!;
    if (!isSetting(entry) || name === REQUIREPASS) {
      // Another node may have saved a shared ACL file, or the operator may have edited it for this change.
      const lines = userLines(this.config, reread(this.config));
      if (lines !== undefined)
        users.read(
          digestsOf(lines),
          false,
          () => isRewritten(this.#directives) && this.config.text("aclfile") === "",
        );
    }
    edits.replace((item) => covers(entry, item), kept);
    if (!isSetting(entry)) return;
    if (kept.length > 0) this.pending.delete(name);
    else this.use(name);
  }

  /** Makes the entry of a directive apply. */
  use(name: string): void {
    if (name !== REQUIREPASS) return void this.pending.add(name);
    this.#usesPassword = true;
    this.#edits!.users.replace((user) => user === DEFAULT_USER, []);
  }

  /** Returns the entries for another node. */
  offer(): SharedEntry[] {
    return this.catalog.entries().map((entry) => {
      const edits = this.#edits![isSetting(entry) ? "directives" : "users"];
      const names = edits.names.filter((name) => covers(entry, name));
      return Object.assign({}, entry, { edited: names.map((name) => `${edits.digestOf(name)} ${name}`) });
    });
  }

  /** True if the node's files define the user, or its absence. */
  isEdited(user: string): boolean {
    return this.#edits?.users.has(user) === true;
  }

  usersOver(files: UserDefinitions, environment: AclEnvironment, isStart: boolean): UserDefinitions {
    this.#users = userLines(this.config, this.#rewritten) ?? this.#users;
    this.#atStart.users ??= this.#users;
    if (this.#edits === undefined) return files;
    const isSaved = (): boolean =>
      this.config.text("aclfile") === ""
        ? isRewritten(this.#directives)
        : [...files].every(([name, rules]) => this.#users.get(name) === rules.describe().join(" "));
    this.#edits.users.read(digestsOf(this.#users), isStart, isSaved);
    this.onChange();
    const entry = this.catalog.get(USERS);
    const users = new Map(entry === undefined ? files : usersOf(entry, environment));
    users.set(DEFAULT_USER, this.defaultUserOver(files.get(DEFAULT_USER)!, environment, true));
    for (const name of this.#edits.users.names) {
      if (files.has(name)) users.set(name, files.get(name)!);
      else users.delete(name);
    }
    return users;
  }

  /** @param usesRules false to apply only the cluster's `requirepass` to `own` */
  defaultUserOver(own: UserRules, environment: AclEnvironment, usesRules: boolean): UserRules {
    const [entry, password] = [DEFAULT_RULES, REQUIREPASS].map((name) => this.catalog.get(name));
    const rules = (usesRules && entry && usersOf(entry, environment).get(DEFAULT_USER)) || own;
    const hasPassword = this.#usesPassword && supersedes(password!, entry);
    return hasPassword ? rules.with(["resetpass", this.valueOf(REQUIREPASS)]) : rules;
  }

  onSaved(file: "aclfile" | "configuration"): void {
    const { config } = this;
    if (file === "configuration") {
      this.#rewritten = reread(config) ?? this.#rewritten;
      if (this.#rewritten !== undefined) this.#directives = directiveLines(this.#rewritten);
      const names = this.catalog
        .entries()
        .filter(isSetting)
        .map(({ name }) => name);
      this.#edits?.directives.save(
        digestsOf(this.#directives),
        names.filter((name) => this.#isConfigured(name)),
      );
    }
    if (file === "aclfile" || config.text("aclfile") === "") {
      this.#users = userLines(config, this.#rewritten) ?? this.#users;
      const shared = (this.catalog.get(USERS)?.definition ?? []).map((line) => line.split(" ", 1)[0]!);
      // The command line would override the saved line.
      const isInFile = (name: string): boolean =>
        config.userLines.effective.get(name)?.where !== COMMAND_LINE;
      this.#edits?.users.save(digestsOf(this.#users), [...shared, ...this.#users.keys()].filter(isInFile));
    }
    this.onChange();
  }

  /** False if CONFIG REWRITE cannot write the entry. After a start, a node has only the hash of `requirepass`. */
  #isConfigured(name: string): boolean {
    if (name !== REQUIREPASS) return !this.pending.has(name);
    return !this.#usesPassword || passwordRuleOf(this.config.text(name)) === this.valueOf(name);
  }

  clear(): void {
    this.catalog.replace([], "local");
    this.pending.clear();
    this.#edits = undefined;
    this.#usesPassword = false;
  }

  /** Returns the reason for a failure. */
  write(): string | undefined {
    const entries = this.catalog.entries().map(encodeEntry);
    const content = { format: FORMAT, entries, pending: [...this.pending], ...this.#edits };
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
