// The configuration of one node: what every directive holds now. Readers ask by name with the type the table gives,
// or watch a directive and keep the value themselves where a look-up per request would be too much.
//
// Names and values are bytes and kept as text with a character for each (resp/byte-text.ts): a password need not be UTF-8.
import { BUS_OFFSET } from "../cluster/options.ts";
import type { Configuration, ConfigPairs, ConfigSetError } from "../commands/administration.ts";
import { Glob } from "../commands/glob.ts";
import { withClusterModeHint } from "../commands/cluster-mode.ts";
import { bytesOf, fromUnicode, toUnicode } from "../resp/byte-text.ts";
import {
  DIRECTIVES,
  type Directive,
  type Name,
  type NameOf,
  type ValueOf,
  findDirective,
} from "./directives.ts";
import { DESCRIPTIONS } from "./descriptions.ts";
import { type DefaultUser, defaultUserConflict } from "./default-user.ts";
import { ConfigError, type Setting, listWords } from "./kinds.ts";
import type { Line } from "./lines.ts";
import { splitWords } from "../resp/words.ts";

/** Told the new value after it was set. Throwing a ConfigError undoes the whole CONFIG SET. */
type Watcher<V> = (value: V) => void;

/** Why a CONFIG SET changes nothing. */
class SetError extends Error {
  override readonly name = "SetError";

  constructor(
    readonly argument: string,
    /** undefined = there is no such directive. */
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

/** At startup an empty value selects the default of these directives, as when a template's variable is unset. */
const EMPTY_MEANS_DEFAULT: ReadonlySet<Name> = new Set<Name>([
  "appenddirname",
  "appendfilename",
  "proc-title-template",
  "replicaof",
  "unixsocketperm",
]);

export const ACKS_WITHOUT_CLUSTER = "cluster-write-acks requires cluster-enabled yes";

/** Where sentinels listen unless told otherwise. */
const SENTINEL_PORT = 26_379;

const NAMES = Object.keys(DIRECTIVES) as Name[];
const directiveOf = (name: Name): Directive => DIRECTIVES[name];
/** What holds where nobody says otherwise: the same for all nodes of a process. */
const DEFAULTS: ReadonlyMap<Name, Setting> = new Map(
  NAMES.map((name) => [name, directiveOf(name).kind.parse(directiveOf(name).initial)]),
);

function defaultOf(name: Name): Setting {
  const setting = DEFAULTS.get(name);
  if (setting === undefined) throw new Error(`no setting for ${name}`);
  return setting;
}

/** One word of a file or the command line may hold all of a directive's, quotes included. */
function splitSingleArgument(words: readonly string[]): readonly string[] {
  const [word] = words;
  if (word === undefined || word === "" || words.length > 1) return words;
  const inner = splitWords(word);
  if (inner === undefined) throw new ConfigError("Unbalanced quotes in configuration line");
  return inner;
}

export class Config implements Configuration {
  /** What somebody has set. */
  readonly #settings = new Map<Name, Setting>();
  /** Directives a line of a file or the command line has set. */
  readonly #loaded = new Set<Name>();
  readonly #watchers = new Map<Name, Watcher<never>[]>();
  readonly #modeDefaults = new Map<Name, string>();
  /** Directives that a line of an included file has set. */
  readonly included = new Set<Name>();
  /** Lines of `rename-command`, for renamed-commands.ts. */
  readonly renames: Line[] = [];
  /** The `user default` lines, which `conflict` checks against the final settings. */
  readonly defaultUsers: DefaultUser[] = [];
  readonly #loadedPasswords: string[] = [];

  /**
   * @param file absolute path of the configuration file, when the node was started with one
   * @param sentinelLines in sentinel mode, where the lines that begin with `sentinel` are gathered
   * @param program what the node was called by, where that is a program of Redis's: `./redis-server`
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
    this.#setModeDefault("protected-mode", "no");
    this.#setModeDefault("save", "");
  }

  /** What holds where nobody says otherwise, and differs from `slotmesh server`. */
  #setModeDefault(name: Name, ...words: readonly string[]): void {
    this.record(name, words);
    this.#modeDefaults.set(name, this.text(name));
  }

  get isSentinel(): boolean {
    return this.sentinelLines !== undefined;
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

  /** The name of a file. */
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
    const watchers = this.#watchers.get(name) ?? [];
    watchers.push(watcher as Watcher<never>);
    this.#watchers.set(name, watchers);
  }

  /** Sets a directive at start-up, from a line of a file or the command line. Throws ConfigError. */
  load(name: Name, words: readonly string[]): void {
    const { kind, initial } = directiveOf(name);
    const replacesDefault = kind.replacesAtRunTime === true && !this.#loaded.has(name);
    const typed = kind.takesMultipleWords === true ? splitSingleArgument(words) : words;
    const given = EMPTY_MEANS_DEFAULT.has(name) && listWords(typed).length === 0 ? initial : typed;
    const setting = kind.parse(given, replacesDefault ? undefined : this.#setting(name));
    rejectUnsupported(name, setting);
    this.#settings.set(name, setting);
    this.#loaded.add(name);
    if (name === "requirepass") this.#loadedPasswords.push(setting.text);
  }

  /** Directives set to what has no effect here, and does no harm either. */
  ignoredDirectives(): readonly Name[] {
    return NAMES.filter((name) => directiveOf(name).supported === "ignored" && !this.isDefault(name));
  }

  /** For the log: what is said of them, or of those among them that CONFIG SET named. */
  ignoredDirectiveWarnings(names?: readonly string[]): readonly string[] {
    const requested = names?.map(findDirective);
    return this.ignoredDirectives()
      .filter((name) => requested?.includes(name) ?? true)
      .map((name) => {
        const value = toUnicode(this.text(name));
        return `The directive '${name}' has no effect in slotmesh: the value '${value}' is ignored (${DESCRIPTIONS[name]})`;
      });
  }

  /** For other nodes of the cluster. */
  get busPort(): number {
    return this.number("cluster-port") || this.number("port") + BUS_OFFSET;
  }

  get isClusterByDefault(): boolean {
    return this.flag("cluster-enabled") && !this.#loaded.has("cluster-enabled");
  }

  /** Called after the last line. A node that listens only on a unix socket cannot join a cluster: it runs standalone. */
  finishLoading(): void {
    const hasTcp = this.number("port") !== 0 && this.value("bind").length > 0;
    if (this.isClusterByDefault && !hasTcp && this.text("unixsocket") !== "")
      this.record("cluster-enabled", ["no"]);
  }

  /** What the directives contradict each other in, if anything. For the end of start-up. */
  conflict(): string | undefined {
    if (this.isSentinel && this.flag("cluster-enabled")) {
      return "a sentinel cannot run in cluster mode: set cluster-enabled no";
    }
    if (this.flag("cluster-enabled") && this.value("replicaof") !== undefined) {
      const reason = "replicaof directive not allowed in cluster mode";
      return this.isClusterByDefault ? withClusterModeHint(reason) : reason;
    }
    if (this.number("cluster-write-acks") > 0 && !this.flag("cluster-enabled")) return ACKS_WITHOUT_CLUSTER;
    const port = this.number("port");
    const cause = port === 0 ? "port 0" : this.value("bind").length === 0 ? "an empty bind" : undefined;
    if (cause !== undefined && this.flag("cluster-enabled"))
      return `${cause}: cluster mode requires a TCP port and a bind address`;
    if (cause !== undefined && this.text("unixsocket") === "")
      return `${cause}: Configured to not listen anywhere; set port and bind, or unixsocket`;
    if (this.flag("cluster-enabled") && this.busPort > 65535) {
      return `port number too high: the cluster bus port (${port} + ${BUS_OFFSET}) would exceed 65535; choose a lower port or set cluster-port`;
    }
    return this.#accessConflict();
  }

  #accessConflict(): string | undefined {
    const settings = {
      password: this.text("requirepass"),
      loadedPasswords: this.#loadedPasswords,
      allowsChannelsByDefault: this.value("acl-pubsub-default") === "allchannels",
    };
    return this.defaultUsers.map((user) => defaultUserConflict(user, settings)).find(Boolean);
  }

  /** Spelling and text of every directive a pattern names; an exact name is echoed in the case it was asked in. */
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
      const { alias, hidden } = directiveOf(name);
      for (const spelling of [
        hidden === "row" ? undefined : name,
        hidden === undefined ? alias : undefined,
      ]) {
        if (spelling === undefined) continue;
        const bytes = bytesOf(spelling);
        if (globs.some((glob) => glob.matches(bytes))) show(spelling, name);
      }
    }
    return found;
  }

  /** What the directive will hold once `set` has taken these pairs; what it holds now if it will refuse them. */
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
   * Sets all pairs or none; the first that cannot be set says why.
   * @param isLocal whoever asks is on this machine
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
    return SECRETS.has(findDirective(name));
  }

  #set(pairs: ConfigPairs, isLocal: boolean): void {
    const resolved = this.#resolveDirectives(pairs, isLocal);
    const next = resolved.map(({ name, spelling, text }) => this.#parse(name, spelling, text));
    const before = resolved.map(({ name }) => this.#setting(name));
    for (const [i, { name }] of resolved.entries()) {
      const setting = next[i];
      if (setting !== undefined) this.#settings.set(name, setting);
    }
    for (const [i, { name, spelling }] of resolved.entries()) {
      if (isSame(next[i], before[i])) continue;
      try {
        this.#notifyWatchers(name);
      } catch (error) {
        for (const [j, other] of resolved.entries())
          this.#settings.set(other.name, before[j] ?? defaultOf(other.name));
        for (const notified of resolved.slice(0, i + 1)) this.#notifyWatchers(notified.name);
        if (error instanceof ConfigError) throw new SetError(spelling, error.message);
        throw error;
      }
    }
  }

  /** The lines CONFIG REWRITE would write for a directive, its name included. */
  lines(name: Name): readonly string[] {
    if (name === "replicaof" && this.flag("cluster-enabled")) return []; // nodes.conf says whom it follows
    const { kind } = directiveOf(name);
    const lines = kind.lines(this.#setting(name)).map((line) => `${name} ${line}`);
    // Or they would add to those of the included file.
    const isCumulative = kind.replacesAtRunTime === true && this.included.has(name) && this.text(name) !== "";
    return isCumulative ? [`${name} ""`, ...lines] : lines;
  }

  /** Whether the value is what any node has that reads nothing of the directive, whatever it is called by. */
  isDefault(name: Name): boolean {
    const text = this.text(name);
    return text === defaultOf(name).text && text === (this.#modeDefaults.get(name) ?? text);
  }

  /** The master REPLICAOF or the cluster has this server follow; undefined = none. Watchers are not told. */
  recordMaster(master: { readonly host: string; readonly port: number } | undefined): void {
    const words = master === undefined ? ["no", "one"] : [fromUnicode(master.host), String(master.port)];
    this.record("replicaof", words);
  }

  /** What the server itself found out about a file's name. Watchers are not told. */
  recordPath(name: Name, path: string): void {
    this.record(name, [fromUnicode(path)]);
  }

  /** What the server itself found out or had to change. Watchers are not told. */
  record(name: Name, words: readonly string[]): void {
    this.#settings.set(name, directiveOf(name).kind.parse(words));
  }

  /** The directives of a CONFIG SET, each allowed to change at run time; the first that is not ends it. */
  #resolveDirectives(pairs: ConfigPairs, isLocal: boolean): { name: Name; spelling: string; text: string }[] {
    const resolved: { name: Name; spelling: string; text: string }[] = [];
    const protectedAccess = this.value("enable-protected-configs");
    for (const [spelling, text] of pairs) {
      const name = findDirective(spelling);
      if (name === undefined) throw new SetError(spelling, undefined);
      const { change } = directiveOf(name);
      if (change === "start") throw new SetError(spelling, "can't set immutable config");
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

  #parse(name: Name, spelling: string, text: string): Setting {
    const { kind, watched } = directiveOf(name);
    const before = this.#setting(name);
    const words = kind.takesMultipleWords !== true ? [text] : text === "" ? [] : text.split(" ");
    try {
      const setting = kind.parse(words, kind.replacesAtRunTime === true ? undefined : before);
      rejectUnsupported(name, setting);
      if (watched && setting.text !== before.text && !this.#watchers.has(name)) {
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

/** Of two texts that are alike the values may differ: `A` stands for all event classes, with or without `n`. */
function isSame(a: Setting | undefined, b: Setting | undefined): boolean {
  return a?.text === b?.text && (typeof a?.value === "object" || a?.value === b?.value);
}

/** Directives nothing acts on keep their default; accepting another value would promise what does not happen. */
function rejectUnsupported(name: Name, setting: Setting): void {
  if (directiveOf(name).supported !== false) return;
  const { text } = defaultOf(name);
  if (setting.text === text) return;
  throw new ConfigError(`slotmesh does not support '${name}': only its default, '${text}', is accepted`);
}
