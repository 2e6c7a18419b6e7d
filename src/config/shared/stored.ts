// A node's copy of the cluster's users and settings, in a file beside nodes.conf. The node stores them nowhere else. The
// operator's latest change of a value wins: an entry applies unless the line in the operator's files is newer (edits.ts).
import type { AclEnvironment } from "../../acl/catalog.ts";
import { DEFAULT_USER, type UserDefinitions, type Users } from "../../acl/users.ts";
import { isSameVersion, supersedes, VersionedCatalog } from "../../catalog/catalog.ts";
import { DiskError, exists, remove } from "../../io/disk.ts";
import { updatePrivateFile } from "../../io/files/private-file.ts";
import { Config, type KeptLines, type SavedFile, type SharedOverlay } from "../config.ts";
import type { Name } from "../directives.ts";
import { readSnapshot, tryRead } from "../snapshot.ts";
import { replacementOf } from "../stored-values.ts";
import {
  baseOf,
  type Content,
  describes,
  FORMAT,
  loading,
  readContent,
  updatedCopy,
  updateEdits,
} from "./content.ts";
import type { NewerLine } from "./edits.ts";
import {
  asOrphan,
  covers,
  DEFAULT_RULES,
  encodeEntry,
  isOrphan,
  isSetting,
  isShareable,
  passwordRuleOf,
  redefine,
  REQUIREPASS,
  type SharedEntry,
} from "./entries.ts";
import { writtenDigest } from "./lines.ts";
import { OperatorFiles } from "./operator-files.ts";
import {
  copyOf,
  findOwnFile,
  isOwnFile,
  nodesFileOf,
  ownerOf,
  reasonToIgnore,
  sharedFileOf,
} from "./owner.ts";
import { SharedUsers } from "./users.ts";

/** A host writes entries to this file, one per line, for a new node to adopt before it accepts a client. */
export const incomingFileOf = (config: Config): string => `${nodesFileOf(config)}.incoming`;

/** Applies the cluster's users and settings to the configuration. Throws a StartError if their file is damaged. */
export function withShared(config: Config): Config {
  if (config.isSentinel) return config;
  const path = config.mode === "cluster" ? sharedFileOf(config) : findOwnFile(config);
  if (path !== undefined) config.shared = new StoredSettings(config, path);
  return config;
}

export class StoredSettings implements SharedOverlay {
  readonly catalog = new VersionedCatalog<readonly string[]>();
  /**
   * The directives whose entries have not taken effect yet. A start skips them, because only CONFIG SET checks that a
   * value works, and writes the first AOF.
   */
  readonly pending = new Set<string>();
  /** Called when the content of the file has changed, except by `adopt`. */
  onChange: () => void = () => {};
  onUsersLoaded: () => void = () => {};
  readonly users: SharedUsers;
  readonly #files: OperatorFiles;
  /** The text of the cluster's `requirepass`, if this node has seen it. Supervisors log in with it. */
  #password: string | undefined;
  #base: Content["base"];
  /** The copy that this node wrote with cluster mode off. The next write moves its content to the node's file. */
  #replacedCopy: string | undefined;

  /** Changes `config`. Throws a StartError if the file is damaged. */
  constructor(
    private readonly config: Config,
    public path: string,
  ) {
    this.#files = new OperatorFiles(config);
    this.users = new SharedUsers(this.catalog, config, this.#files);
    // If the directory is unreadable, the start fails for that reason.
    const source = tryRead(() => exists(path)) ? path : copyOf(path);
    if (source !== path && !isOwnFile(config, source)) return;
    const isNewNode = config.mode === "cluster" && !tryRead(() => exists(nodesFileOf(config)));
    if (isNewNode && reasonToIgnore(config, source) !== undefined) return;
    const { hasPasswordFlag, password } = this.#load(source);
    if (isNewNode) this.leaveCluster();
    this.#password = password;
    this.#applyDirectives();
    if (this.users.usesPassword) this.#applyPassword(hasPasswordFlag);
  }

  #applyPassword(hadPasswordFlag = false): void {
    // The removal of --requirepass uncovers the cluster's password. It is no edit of the default user.
    if (hadPasswordFlag) this.use(REQUIREPASS);
    if (this.users.hasEditedPasswords(DEFAULT_USER)) return;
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
        config.override(name, this.#files.snapshot.included.givenText(name));
    const own = new Set([...edited, ...config.flagged]);
    const password = catalog.get(REQUIREPASS);
    this.users.usesPassword = password !== undefined && !own.has(REQUIREPASS);
    for (const { name, version } of catalog.entries()) {
      if (!isShareable(name) || name === REQUIREPASS || this.#needsCluster(name)) continue;
      // `config set requirepass` also sets masterauth, which is wrong with another password.
      if (own.has(name) || (this.hasOtherPassword && isSameVersion(version, password!.version)))
        pending.delete(name);
      else if (!pending.has(name) && !config.override(name, this.valueOf(name))) pending.add(name);
    }
  }

  /** A standalone server with `cluster-write-acks` would refuse every write. */
  #needsCluster(name: Name): boolean {
    return this.config.mode !== "cluster" && name.startsWith("cluster-");
  }

  /** Loads the node's file, or the copy that belongs to this server. Sets `path` to the file to write. */
  #load(source: string): Content {
    const { config, path } = this;
    const [node, copyPath, files] = [readContent(source), copyOf(path), this.#files];
    const isOwner = isOwnFile(config, path);
    const isGuest = !isOwner && config.mode !== "cluster";
    const hasCopy = isGuest ? exists(copyPath) : reasonToIgnore(config, copyPath) === undefined;
    const copy = hasCopy ? readContent(copyPath) : undefined;
    // The operator may have turned cluster mode on in the copy's configuration file, or installed it as the node's.
    const describesFiles = (content: Content): boolean => describes(content, files.directiveLines());
    const isInstalled = copy !== undefined && describesFiles(copy) && !describesFiles(node);
    const usesCopy =
      copy !== undefined && (isGuest || isInstalled || (!isOwner && isOwnFile(config, copyPath)));
    if (isGuest) this.path = copyPath;
    else if (usesCopy) this.#replacedCopy = copyPath;
    this.#base = isGuest ? baseOf(node) : node.base;

    const content = usesCopy ? updatedCopy(copy, node) : node;
    for (const entry of content.entries) this.catalog.put(entry, "replayed");
    for (const name of content.pending) if (this.catalog.get(name) !== undefined) this.pending.add(name);
    loading(usesCopy ? copyPath : source, () => files.track(content));
    files.findEdits(readSnapshot(config, true) ?? (files.snapshot.isHosted ? undefined : files.snapshot));
    if (usesCopy) updateEdits(files.edits, copy, node);
    return content;
  }

  valueOf(name: string): string {
    const value = this.catalog.get(name)!.definition![0]!;
    return replacementOf(name, value) ?? value;
  }

  /** The value of an entry that has taken effect, as CONFIG GET prints it. Undefined without a valid one. */
  appliedTextOf(name: Name): string | undefined {
    if (this.catalog.get(name) === undefined || this.pending.has(name) || this.#needsCluster(name))
      return undefined;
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
    if (this.users.usesPassword || this.catalog.get(REQUIREPASS) === undefined) return false;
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
    const known = this.catalog.get(entry.name);
    const isFirst = known === undefined || isOrphan(known);
    const kept = (entry.edited ?? []).flatMap((text): NewerLine[] => {
      const [digest = "", name = "", ...uneditedParts] = text.split(" ");
      const hasSameLine = covers(entry, name) && digest === writtenDigest(lines, name);
      return hasSameLine && (isFirst || edits.newer.has(name)) ? [{ name, digest, uneditedParts }] : [];
    });
    edits.supersede((name) => covers(entry, name), kept);
    if (!isSetting(entry)) return;
    if (edits.newer.has(entry.name)) this.pending.delete(entry.name);
    else this.use(entry.name);
  }

  /** Makes the entry of a directive apply. */
  use(name: string): void {
    if (name === REQUIREPASS) {
      this.users.usesPassword = true;
      this.#files.edits.users.supersede((user) => user === DEFAULT_USER);
    } else this.pending.add(name);
  }

  /** The entries that the node shares with its cluster. */
  get entries(): SharedEntry[] {
    return this.catalog.entries().filter((entry) => !isOrphan(entry));
  }

  /** Returns the entries for another node, each with the lines of this node's files that are newer. */
  offer(): SharedEntry[] {
    if (this.#files.tracked !== undefined) this.#files.findEdits();
    return this.entries.map((entry) => {
      const edits = this.#files.edits[isSetting(entry) ? "directives" : "users"];
      const names = [...edits.newer].filter((name) => covers(entry, name));
      const edited = names.map((name) =>
        [edits.digestOf(name), name, ...edits.logins.partsOf(name)].join(" "),
      );
      return Object.assign({}, entry, { edited });
    });
  }

  usersOver(files: UserDefinitions, environment: AclEnvironment, isStart: boolean): UserDefinitions {
    if (!isStart) {
      this.#files.findEdits();
      this.#files.reload("aclfile");
      this.onChange();
    }
    return this.users.over(files, environment);
  }

  /**
   * A save keeps the lines of the names that have the cluster's value. Any other value is the operator's own change. A
   * standalone server saves all values, so that its files suffice.
   */
  beforeSave(running: Users): KeptLines | undefined {
    const { config } = this;
    this.#files.findEdits();
    if (config.mode !== "cluster" || this.catalog.definitions().length === 0) return undefined;
    const hasUser = this.users.clusterUserTest(running);
    // `requirepass` is a part of the default user.
    const hasDirective = (name: Name): boolean =>
      name === REQUIREPASS ? hasUser(DEFAULT_USER) : this.#hasClusterValue(name);
    // A copy in the main file would hide later edits of the included file.
    const isIncluded = (name: Name): boolean =>
      config.included.has(name) &&
      this.#files.snapshot.all.text(name) === config.text(name) &&
      !(name === REQUIREPASS && running.default.rules.isPasswordless);
    const needsDefaultLine = this.catalog.get(DEFAULT_RULES) !== undefined;
    return { hasDirective: (name) => hasDirective(name) || isIncluded(name), hasUser, needsDefaultLine };
  }

  #hasClusterValue(name: Name): boolean {
    return (
      this.appliedTextOf(name) === this.config.text(name) && !this.#files.edits.directives.newer.has(name)
    );
  }

  /** A line counts as saved only if a start would load the running value. A flag or an included file can prevent that. */
  onSaved(file: SavedFile, running: Users): void {
    const isClusterUser = this.users.clusterUserTest(running);
    this.#files.reload(file);
    if (file === "configuration") this.#onDirectivesSaved();
    if (file === this.#files.usersFile) this.users.onSaved(running, isClusterUser);
    this.onChange();
  }

  #onDirectivesSaved(): void {
    const { catalog, config } = this;
    // The running text of `requirepass` can be outdated, because its entry has only a hash.
    const isSaved = (name: Name): boolean =>
      this.#files.snapshot.all.text(name) === config.text(name) &&
      !(
        name === REQUIREPASS ||
        this.pending.has(name) ||
        this.#needsCluster(name) ||
        this.#hasClusterValue(name)
      );
    const names = catalog.entries().map(({ name }) => name);
    const saved = names.filter(isShareable).filter(isSaved);
    this.#files.edits.directives.save(this.#files.directiveLines(), saved);
    // Otherwise the replaced value would return with the operator's own copy of the file.
    for (const name of saved) {
      const entry = catalog.get(name)!;
      if (isOrphan(entry)) redefine(catalog, entry, [config.text(name)]);
    }
  }

  /** Keeps the entries for this node alone. Writing them to its files could give outdated values to other nodes. */
  leaveCluster(): void {
    const defined = this.catalog.entries().filter(({ definition }) => definition !== undefined);
    this.catalog.replace(defined.map(asOrphan), "local");
  }

  clear(): void {
    this.catalog.replace([], "local");
    this.pending.clear();
    this.users.usesPassword = false;
  }

  /** Returns the reason for a failure. */
  write(): string | undefined {
    const entries = this.catalog.entries().map(encodeEntry);
    const content = {
      format: FORMAT,
      owner: ownerOf(this.config),
      entries,
      pending: [...this.pending],
      ...this.#files.tracked,
      hasPasswordFlag: this.#files.passwordFlag !== undefined,
      password: this.#findPassword(),
      base: this.#base,
    };
    try {
      if (entries.length > 0) updatePrivateFile(this.path, `${JSON.stringify(content)}\n`);
      else if (exists(this.path)) remove(this.path);
      if (this.#replacedCopy !== undefined && exists(this.#replacedCopy)) remove(this.#replacedCopy);
      this.#replacedCopy = undefined;
      return undefined;
    } catch (error) {
      if (error instanceof DiskError) return error.reason;
      throw error;
    }
  }
}
