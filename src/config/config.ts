// The current value of every directive of a node. Code on the hot path watches a directive and caches its
// value. Names and values are byte strings (base/byte-text.ts), because a password need not be UTF-8.
import type { AclEnvironment } from "../acl/catalog.ts";
import type { UserDefinitions, Users } from "../acl/users.ts";
import { bytesOf, fromUnicode, toUnicode } from "../base/byte-text.ts";
import { Glob } from "../base/glob.ts";
import { printableLine } from "../base/printable.ts";
import { splitWords } from "../base/words.ts";
import { BUS_OFFSET } from "../cluster/options.ts";
import type { Configuration, ConfigPairs, ConfigSetError } from "../commands/administration.ts";
import { withClusterModeHint } from "../commands/cluster-mode.ts";
import { memoryShareBytes } from "../io/resources.ts";
import { DESCRIPTIONS } from "./descriptions.ts";
import type { Directive } from "./directive.ts";
import { DIRECTIVES, type Name, type NameOf, type ValueOf, findDirective } from "./directives.ts";
import { ConfigError, type Setting, listWords } from "./kinds.ts";
import type { Line } from "./lines.ts";
import { UserLines } from "./user-lines.ts";

/** Called after a change. Throwing a ConfigError rolls back the whole CONFIG SET. */
type Watcher<V> = (value: V) => void;

/**
 * Validates the new values of a CONFIG SET, and may throw a ConfigError. Returns the function that applies them,
 * which runs only if the whole request succeeds.
 */
type Preparer = (hasChanged: boolean) => () => void;

/** The file of ACL SAVE, or that of CONFIG REWRITE. */
export type SavedFile = "aclfile" | "configuration";

/** The directives and users whose lines a save must neither add, change nor remove. */
export interface KeptLines {
  hasDirective(name: Name): boolean;
  hasUser(name: string): boolean;
  /** True if the default user would get the cluster's rules without a line of its own. */
  readonly needsDefaultLine?: boolean;
}

/** The users and settings of the cluster, which replace those of the node's files (shared/stored.ts). */
export interface SharedOverlay {
  /** Called with the users that the node has read from its files. Returns the users that apply. */
  usersOver(files: UserDefinitions, environment: AclEnvironment, isStart: boolean): UserDefinitions;
  usesEntry(name: Name): boolean;
  /** Called after ACL LOAD. */
  onUsersLoaded(): void;
  /** Called before ACL SAVE or CONFIG REWRITE. Returns undefined if the cluster has no users or settings. */
  beforeSave(running: Users): KeptLines | undefined;
  /** Called after ACL SAVE or CONFIG REWRITE. */
  onSaved(file: SavedFile, running: Users): void;
}

/** The reason why a CONFIG SET is rejected. */
class SetError extends Error {
  override readonly name = "SetError";

  constructor(
    readonly argument: string,
    /** Undefined for an unknown directive. */
    readonly reason: string | undefined,
  ) {
    super(reason ?? `unknown directive ${argument}`);
  }
}

const SECRETS: ReadonlySet<Name | undefined> = new Set<Name>([
  "requirepass",
  "masterauth",
  "masteruser",
  "cluster-bus-secret",
  "tls-key-file-pass",
  "tls-client-key-file-pass",
]);

export const isSecretDirective = (name: string): boolean => SECRETS.has(findDirective(name));

/**
 * At startup an empty value selects the default of these directives, as when a template's variable is unset.
 */
const EMPTY_MEANS_DEFAULT: ReadonlySet<Name> = new Set<Name>([
  "appenddirname",
  "appendfilename",
  "proc-title-template",
  "replicaof",
  "unixsocketperm",
]);

export const NO_TLS_PORT = "tls-cluster requires tls-port";
export const ACKS_WITHOUT_CLUSTER = "cluster-write-acks requires cluster-enabled yes";
export const ACKS_WITH_ASYNC = "cluster-write-acks waits for replicas, so it requires async-replication no";
export const BUCKET_NOT_SINGLE =
  "bucket: only a single server that is not a replica can have a bucket, with slotmesh server or openServer. For a cluster, use slotmesh backup with an s3:// URL";

const SENTINEL_PORT = 26_379;

const NAMES = Object.keys(DIRECTIVES) as Name[];
const directiveOf = (name: Name): Directive => DIRECTIVES[name];
const defaults = new Map<Name, Setting>();

function defaultOf(name: Name): Setting {
  if (!defaults.has(name)) defaults.set(name, parseDefault(name));
  return defaults.get(name)!;
}

function parseDefault(name: Name): Setting {
  const { kind, initial, memoryDivisor } = directiveOf(name);
  return kind.parse(memoryDivisor === undefined ? initial : [String(memoryShareBytes(memoryDivisor))]);
}

/** Splits a single argument that contains all the words of a directive, quotes included. */
function splitSingleArgument(words: readonly string[]): readonly string[] {
  const [word] = words;
  if (word === undefined || word === "" || words.length > 1) return words;
  const inner = splitWords(word);
  if (inner === undefined) throw new ConfigError("Unbalanced quotes in configuration line");
  return inner;
}

export class Config implements Configuration {
  /** Overrides of the defaults. */
  readonly #settings = new Map<Name, Setting>();
  /** Directives set by a file or the command line. */
  readonly loaded = new Set<Name>();
  /** Directives set by the command line. */
  readonly flagged = new Set<Name>();
  /** Directives that CONFIG SET must not change on this node. */
  readonly fixed = new Set<Name>();
  shared: SharedOverlay | undefined;
  /** Called for each pair of a CONFIG SET that has succeeded. */
  afterSet: ((name: Name, text: string) => void) | undefined;
  readonly #watchers = new Map<Name, Watcher<never>[]>();
  readonly #modeDefaults = new Map<Name, string>();
  /** Directives set by an included file. */
  readonly included = new Set<Name>();
  /** The lines of the main file, standard input and the command line. */
  readonly topLevelLines: Line[] = [];
  /** Lines of `rename-command`, for renamed-commands.ts. */
  readonly renames: Line[] = [];
  /** Warnings about lines that were applied, each with the line's origin. */
  readonly lineWarnings: string[] = [];
  /** Ignored lines that load or configure a module. */
  readonly moduleLines: (Line & { readonly reason: string })[] = [];
  readonly userLines = new UserLines();
  /** Every value that a `requirepass` line has set, including those that later lines override. */
  readonly loadedPasswords: string[] = [];
  readonly #preparers = new Map<Name, Preparer>();

  /**
   * @param file absolute path of the configuration file, if any
   * @param sentinelLines in Sentinel mode, collects the `sentinel` lines
   * @param program the Redis program name by which the node was started, if any: `./redis-server`
   */
  constructor(
    readonly file?: string,
    readonly sentinelLines?: Line[],
    readonly program?: string,
  ) {
    if (sentinelLines !== undefined || program !== undefined) {
      this.#setModeDefault("bind", "*", "-::*");
      this.#setModeDefault("cluster-enabled", "no");
    }
    if (sentinelLines === undefined) return;
    this.#setModeDefault("port", String(SENTINEL_PORT));
    this.#setModeDefault("save", "");
    this.#setModeDefault("appendonly", "no");
  }

  /** Sets a default that differs from the default of `slotmesh server`. */
  #setModeDefault(name: Name, ...words: readonly string[]): void {
    this.record(name, words);
    this.#modeDefaults.set(name, this.text(name));
  }

  get isSentinel(): boolean {
    return this.sentinelLines !== undefined;
  }

  /** False if the process writes nothing to `dir` by itself. */
  get needsWritableDir(): boolean {
    if (this.mode !== "standalone") return !this.isSentinel;
    return this.flag("appendonly") || this.value("save").length > 0;
  }

  get mode(): "sentinel" | "cluster" | "standalone" {
    if (this.isSentinel) return "sentinel";
    return this.flag("cluster-enabled") ? "cluster" : "standalone";
  }

  value<N extends Name>(name: N): ValueOf<N> {
    return this.#setting(name).value as ValueOf<N>;
  }

  number(name: NameOf<number>): number {
    return this.value(name);
  }

  flag(name: NameOf<boolean>): boolean {
    return this.value(name);
  }

  /** The value as CONFIG GET shows it. */
  text(name: Name): string {
    return this.#setting(name).text;
  }

  /** Returns the value as a Unicode file path. */
  path(name: Name): string {
    return toUnicode(this.text(name));
  }

  /** Runs `watcher` now and after each change of the directive. */
  watch<N extends Name>(name: N, watcher: Watcher<ValueOf<N>>): void {
    this.onChange(name, watcher);
    watcher(this.value(name));
  }

  /** Runs `watcher` after each change of the directive. */
  onChange<N extends Name>(name: N, watcher: Watcher<ValueOf<N>>): void {
    this.#watchers.getOrInsert(name, []).push(watcher as Watcher<never>);
  }

  /** Runs `prepare` once for each CONFIG SET that names any of the directives. For effects without rollback. */
  onSet(names: readonly Name[], prepare: Preparer): void {
    for (const name of names) this.#preparers.set(name, prepare);
  }

  /** Sets a directive at startup. Throws ConfigError. */
  load(name: Name, words: readonly string[]): void {
    const { kind, initial } = directiveOf(name);
    const replacesDefault = kind.replacesAtRunTime === true && !this.loaded.has(name);
    const typed = kind.takesMultipleWords === true ? splitSingleArgument(words) : words;
    const given = EMPTY_MEANS_DEFAULT.has(name) && listWords(typed).length === 0 ? initial : typed;
    const setting = kind.parse(given, replacesDefault ? undefined : this.#setting(name));
    rejectUnsupported(name, setting);
    this.#settings.set(name, setting);
    this.loaded.add(name);
    if (name === "requirepass") this.loadedPasswords.push(setting.text);
    if (name === "cluster-enabled" && !this.loaded.has("cluster-solo"))
      this.record("cluster-solo", [this.#isDeclaredMember ? "no" : "yes"]);
    // Without an `appendonly` line, `save ""` asks for a node without data files.
    if (name === "save" && !this.loaded.has("appendonly") && !this.isSentinel)
      this.record("appendonly", [setting.text === "" ? "no" : "yes"]);
  }

  /** Returns a copy of the loaded directives and users, which later changes do not affect. */
  copyLoaded(): Config {
    const copy = new Config();
    for (const name of this.loaded) {
      copy.loaded.add(name);
      copy.#settings.set(name, this.#setting(name));
    }
    for (const line of this.userLines.effective.values()) copy.userLines.add(line);
    return copy;
  }

  /** Sets a value of CONFIG SET before the node starts. Returns false if the value is invalid. */
  override(name: Name, text: string): boolean {
    try {
      this.#settings.set(name, this.#parse(name, name, text, true));
      return true;
    } catch (error) {
      if (error instanceof SetError) return false;
      throw error;
    }
  }

  /** Returns the directives whose configured value has no effect, or only a partial one. */
  ignoredDirectives(): readonly Name[] {
    return NAMES.filter(
      (name) =>
        this.#setting(name).ignored !== undefined ||
        (directiveOf(name).supported === "ignored" && !this.isDefault(name)),
    );
  }

  /** The value as it was configured, even if a substitute is in effect. */
  configuredText(name: Name): string {
    return this.#setting(name).ignored ?? this.text(name);
  }

  /** Like `configuredText`, with the parts that CONFIG GET omits. */
  givenText(name: Name): string {
    return this.#setting(name).given ?? this.configuredText(name);
  }

  /** Returns a log warning per ignored directive. CONFIG SET passes `names` to limit the list. */
  ignoredDirectiveWarnings(names?: readonly string[]): readonly string[] {
    const requested = names?.map(findDirective);
    const directives = this.ignoredDirectives()
      .filter((name) => requested?.includes(name) ?? true)
      .map((name) => {
        const value = printableLine(toUnicode(this.configuredText(name)));
        const outcome =
          directiveOf(name).supported === true
            ? `is limited in slotmesh: '${this.text(name)}' is used instead of '${value}'`
            : `has no effect in slotmesh: the value '${value}' is ignored`;
        return `The directive '${name}' ${outcome} (${DESCRIPTIONS[name]})`;
      });
    const modules = (names === undefined ? this.moduleLines : []).map(
      ({ words, place, where, reason }) =>
        `The directive '${words[0]}' (${place ?? where}) is ignored: ${reason}`,
    );
    return [...directives, ...modules];
  }

  /** The plain port or, if there is none, the TLS port. */
  get clientPort(): number {
    return this.number("port") || this.number("tls-port");
  }

  /** The client port that other cluster nodes connect to. */
  get clusterPort(): number {
    return this.number(this.flag("tls-cluster") ? "tls-port" : "port");
  }

  /** The client port that a replica or a sentinel announces. */
  get replicationPort(): number {
    return (this.flag("tls-replication") && this.number("tls-port")) || this.number("port");
  }

  get busPort(): number {
    return this.number("cluster-port") || this.clusterPort + BUS_OFFSET;
  }

  /** An explicit `cluster-enabled yes` turns solo mode off: a member that has lost its files must accept no keys. */
  get #isDeclaredMember(): boolean {
    return this.flag("cluster-enabled") && this.loaded.has("cluster-enabled");
  }

  get isClusterByDefault(): boolean {
    return this.flag("cluster-enabled") && !this.loaded.has("cluster-enabled");
  }

  /**
   * Called after the last line. A node with only a Unix socket, or with only a TLS port but without
   * `tls-cluster`, cannot join a cluster, so it is standalone.
   */
  finishLoading(): void {
    const hasTcp = this.clusterPort !== 0 && this.value("bind").length > 0;
    const hasOtherListener = this.text("unixsocket") !== "" || this.number("tls-port") !== 0;
    if (this.isClusterByDefault && !hasTcp && hasOtherListener) this.record("cluster-enabled", ["no"]);
    if (!this.hasBucket || this.isSentinel) return;
    if (this.isClusterByDefault) this.record("cluster-enabled", ["no"]);
    if (!this.loaded.has("appendonly")) this.record("appendonly", ["yes"]);
  }

  get hasBucket(): boolean {
    return this.text("bucket") !== "";
  }

  get #bucketConflict(): string | undefined {
    if (!this.hasBucket)
      return this.flag("bucket-hold-replies") ? "bucket-hold-replies yes requires a bucket" : undefined;
    if (this.mode !== "standalone" || this.value("replicaof") !== undefined) return BUCKET_NOT_SINGLE;
    return this.flag("appendonly")
      ? undefined
      : "bucket requires appendonly yes, and works only with slotmesh server and openServer";
  }

  /** Returns an error message if the directives conflict. Called at the end of startup. */
  conflict(): string | undefined {
    if (this.#bucketConflict !== undefined) return this.#bucketConflict;
    if (this.isSentinel && this.flag("cluster-enabled")) {
      return "a sentinel cannot run in cluster mode: set cluster-enabled no";
    }
    if (this.flag("cluster-enabled") && this.value("replicaof") !== undefined) {
      const reason = "replicaof directive not allowed in cluster mode";
      return this.isClusterByDefault ? withClusterModeHint(reason) : reason;
    }
    if (this.number("cluster-write-acks") > 0 && !this.flag("cluster-enabled")) return ACKS_WITHOUT_CLUSTER;
    if (this.number("cluster-write-acks") > 0 && this.flag("async-replication")) return ACKS_WITH_ASYNC;
    // Some clients continue in database 0 after a failed SELECT, and would overwrite its keys.
    if (this.mode === "standalone" && this.#setting("databases").ignored !== undefined)
      return `databases ${this.configuredText("databases")}: a node has at most ${this.text("databases")} databases. Lower the value if no client selects a higher one`;
    const port = this.clusterPort;
    if (this.flag("cluster-enabled") && port === 0 && this.clientPort !== 0)
      return this.flag("tls-cluster")
        ? NO_TLS_PORT
        : "port 0: a cluster node with only a TLS port requires tls-cluster yes";
    const cause =
      this.clientPort === 0 ? "port 0" : this.value("bind").length === 0 ? "an empty bind" : undefined;
    if (cause !== undefined && this.flag("cluster-enabled"))
      return `${cause}: cluster mode requires a TCP port and a bind address`;
    if (cause !== undefined && this.text("unixsocket") === "")
      return `${cause}: Configured to not listen anywhere; set port and bind, or unixsocket`;
    if (this.flag("cluster-enabled") && this.busPort > 65535) {
      return `port number too high: the cluster bus port (${port} + ${BUS_OFFSET}) would exceed 65535; choose a lower port or set cluster-port`;
    }
    if (this.text("aclfile") !== "" && this.userLines.effective.size > 0)
      return "aclfile and 'user' lines cannot be combined: move the 'user' lines to the ACL file";
    return undefined;
  }

  /** CONFIG GET: returns the matching names and values. An exact name keeps the request's letter case. */
  get(patterns: readonly string[]): Map<string, string> {
    const found = new Map<string, string>();
    const seen = new Set<string>();
    const show = (spelling: string, name: Name): void => {
      if (seen.has(spelling.toLowerCase())) return;
      seen.add(spelling.toLowerCase());
      found.set(spelling, this.text(name));
    };
    const isGlob = (pattern: string): boolean => /[*?[]/.test(pattern);
    for (const pattern of patterns) {
      const name = isGlob(pattern) ? undefined : findDirective(pattern);
      if (name !== undefined) show(pattern, name);
    }
    const globs = patterns.filter(isGlob).map((text) => new Glob(bytesOf(text), { ignoreCase: true }));
    for (const name of globs.length === 0 ? [] : NAMES) {
      const { alias, hidden, supported } = directiveOf(name);
      const isListed = hidden !== "row" || supported === true;
      for (const spelling of [isListed ? name : undefined, hidden === undefined ? alias : undefined]) {
        if (spelling === undefined) continue;
        const bytes = bytesOf(spelling);
        if (globs.some((glob) => glob.matches(bytes))) show(spelling, name);
      }
    }
    return found;
  }

  /** Returns the value after `set(pairs)`, or the current value if the pairs are invalid. */
  valueAfter<N extends Name>(name: N, pairs: ConfigPairs, isLocal = false): ValueOf<N> {
    try {
      const next = this.#resolveDirectives(pairs, isLocal).map((each) => ({
        name: each.name,
        setting: this.#parse(each.name, each.spelling, each.text),
      }));
      const setting = next.find((each) => each.name === name)?.setting ?? this.#setting(name);
      return setting.value as ValueOf<N>;
    } catch (error) {
      if (error instanceof SetError) return this.value(name);
      throw error;
    }
  }

  /**
   * CONFIG SET: sets all pairs or none, and returns the first error.
   * @param isLocal true if the client is on this machine
   */
  set(pairs: ConfigPairs, isLocal = false): ConfigSetError | undefined {
    try {
      this.#set(pairs, isLocal);
      return undefined;
    } catch (error) {
      if (error instanceof SetError) return { argument: error.argument, reason: error.reason };
      throw error;
    }
  }

  isSecret(name: string): boolean {
    return isSecretDirective(name);
  }

  #set(pairs: ConfigPairs, isLocal: boolean): void {
    const resolved = this.#resolveDirectives(pairs, isLocal);
    const next = resolved.map(({ name, spelling, text }) => this.#parse(name, spelling, text));
    const before = resolved.map(({ name }) => this.#setting(name));
    for (const [i, { name }] of resolved.entries()) {
      const setting = next[i];
      if (setting !== undefined) this.#settings.set(name, setting);
    }
    const commits = new Map<Preparer, () => void>();
    for (const [i, { name, spelling }] of resolved.entries()) {
      const hasChanged = !isSame(next[i], before[i]);
      const prepare = this.#preparers.get(name);
      try {
        if (prepare !== undefined && !commits.has(prepare)) commits.set(prepare, prepare(hasChanged));
        if (hasChanged) this.#notifyWatchers(name);
      } catch (error) {
        for (const [j, other] of resolved.entries())
          this.#settings.set(other.name, before[j] ?? defaultOf(other.name));
        for (const notified of resolved.slice(0, i + 1)) this.#notifyWatchers(notified.name);
        if (error instanceof ConfigError) throw new SetError(spelling, error.message);
        throw error;
      }
    }
    for (const commit of commits.values()) commit();
    for (const { name, text } of resolved) this.afterSet?.(name, text);
  }

  /** Returns the directive's complete lines for CONFIG REWRITE. */
  lines(name: Name): readonly string[] {
    if (name === "replicaof" && this.flag("cluster-enabled")) return []; // nodes.conf stores the master
    const { kind } = directiveOf(name);
    const lines = kind.lines(this.#setting(name)).map((line) => `${name} ${line}`);
    // Reset the value first, or the lines would add to those of the included file.
    const isCumulative = kind.replacesAtRunTime === true && this.included.has(name) && this.text(name) !== "";
    return isCumulative ? [`${name} ""`, ...lines] : lines;
  }

  /** True if the value equals both the default of `slotmesh server` and the default of the current mode. */
  isDefault(name: Name): boolean {
    // Beside `save ""`, a file needs an `appendonly` line to keep the AOF.
    if (name === "appendonly" && this.text("save") === "") return false;
    if (name === "cluster-solo") return this.flag(name) !== this.#isDeclaredMember;
    const text = this.text(name);
    return text === defaultOf(name).text && text === (this.#modeDefaults.get(name) ?? text);
  }

  /** Records the master that REPLICAOF or the cluster has assigned, if any. Does not notify watchers. */
  recordMaster(master: { readonly host: string; readonly port: number } | undefined): void {
    const words = master === undefined ? ["no", "one"] : [fromUnicode(master.host), String(master.port)];
    this.record("replicaof", words);
  }

  /** Like `record`, for a Unicode file path. */
  recordPath(name: Name, path: string): void {
    this.record(name, [fromUnicode(path)]);
  }

  /** Records a value that the server has determined itself. Does not notify watchers. */
  record(name: Name, words: readonly string[]): void {
    this.#settings.set(name, directiveOf(name).kind.parse(words));
  }

  /** Resolves the names of a CONFIG SET. Throws SetError at the first that cannot be set at run time. */
  #resolveDirectives(pairs: ConfigPairs, isLocal: boolean): { name: Name; spelling: string; text: string }[] {
    const resolved: { name: Name; spelling: string; text: string }[] = [];
    const protectedAccess = this.value("enable-protected-configs");
    for (const [spelling, text] of pairs) {
      const name = findDirective(spelling);
      if (name === undefined) throw new SetError(spelling, undefined);
      const { change } = directiveOf(name);
      if (change === "start" || this.fixed.has(name))
        throw new SetError(spelling, "can't set immutable config");
      if (change === "protected" && protectedAccess !== "yes" && !(isLocal && protectedAccess === "local")) {
        throw new SetError(spelling, "can't set protected config");
      }
      if (resolved.some((other) => other.name === name && other.spelling === spelling.toLowerCase())) {
        throw new SetError(spelling, "duplicate parameter");
      }
      resolved.push({ name, spelling: spelling.toLowerCase(), text });
    }
    return resolved;
  }

  #parse(name: Name, spelling: string, text: string, isStart = false): Setting {
    const { kind, watched } = directiveOf(name);
    const before = this.#setting(name);
    const words = kind.takesMultipleWords !== true ? [text] : text === "" ? [] : text.split(" ");
    try {
      const setting = kind.parse(words, kind.replacesAtRunTime === true ? undefined : before);
      rejectUnsupported(name, setting);
      if (watched && !isStart && setting.text !== before.text && !this.#watchers.has(name)) {
        throw new ConfigError("this directive can be set only at startup on this server");
      }
      return setting;
    } catch (error) {
      if (error instanceof ConfigError) throw new SetError(spelling, error.message);
      throw error;
    }
  }

  #notifyWatchers(name: Name): void {
    const { value } = this.#setting(name);
    for (const watcher of this.#watchers.get(name) ?? []) watcher(value as never);
  }

  #setting(name: Name): Setting {
    return this.#settings.get(name) ?? defaultOf(name);
  }
}

/** Equal texts may have different values: `A` is printed for all event classes, with or without `n`. */
function isSame(a: Setting | undefined, b: Setting | undefined): boolean {
  return a?.text === b?.text && (typeof a?.value === "object" || a?.value === b?.value);
}

/** An unsupported directive accepts only its default, because another value would silently have no effect. */
function rejectUnsupported(name: Name, setting: Setting): void {
  if (directiveOf(name).supported !== false) return;
  const { text } = defaultOf(name);
  if (setting.text === text) return;
  throw new ConfigError(
    `slotmesh does not support '${name}': only its default, '${text}', is accepted (${DESCRIPTIONS[name]})`,
  );
}
