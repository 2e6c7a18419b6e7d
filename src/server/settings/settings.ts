// Puts the cluster's users and settings into effect on this node, and saves them.
import type { UserRules } from "../../acl/user-rules.ts";
import { DEFAULT_USER, type User, type Users } from "../../acl/users.ts";
import { summaryOf } from "../../catalog/reconciliation.ts";
import { hasAofAfterSnapshot } from "../../config/data-files.ts";
import type { Config } from "../../config/config.ts";
import {
  decodeEntry,
  DEFAULT_RULES,
  isSetting,
  isShareable,
  REQUIREPASS,
  type SharedEntry,
  USERS,
  usersOf,
} from "../../config/shared/entries.ts";
import { tryRead } from "../../config/shared/lines.ts";
import { incomingFileOf, type StoredSettings } from "../../config/shared/stored.ts";
import { exists, problemOf, readByteText, remove } from "../../io/disk.ts";
import { digest } from "../../io/hash.ts";
import { reasonOf } from "../../io/reason.ts";
import type { Log } from "../../io/serving/log.ts";
import { toUnicode } from "../../resp/byte-text.ts";
import { printableLine } from "../../resp/printable.ts";
import type { Conditions } from "../base/conditions.ts";
import { Emitter } from "../base/emitter.ts";
import type { Clients } from "../connections/clients.ts";
import type { ExecutionFrame } from "../writes/frame.ts";

const UNLOADED_AOF =
  "the AOF is newer than the snapshot that this node has loaded. Restart the node with appendonly yes to load it, or run CONFIG SET appendonly yes to replace it";

/**
 * `peer`: this node may have accepted outdated passwords since the change. `add-node`: that command gives this node the
 * current users, which include the changes made on each node since the entries.
 */
type Source = "operator" | "peer" | "add-node";

interface SettingsParts {
  readonly clients: Clients;
  readonly conditions: Conditions;
  readonly config: Config;
  readonly frame: ExecutionFrame;
  readonly log: Log;
  readonly scripting: { readonly busy: unknown };
  readonly stored: StoredSettings;
  readonly users: Users;
}

export class NodeSettings {
  readonly changed = new Emitter();
  /** Equal on nodes with the same entries. */
  digest = "";
  /** The sum of the version counters. A node with a greater sum has an entry that this node lacks. */
  sum = 0;
  /** True while a setting waits for its first attempt. */
  hasPending: boolean;
  /** Why the file lacks the last change. */
  saveError: string | undefined;
  readonly #hasUnloadedAof: boolean;

  constructor(private readonly parts: SettingsParts) {
    const { config, log, stored } = parts;
    // With an entry in effect, the operator has turned the AOF off.
    const isUnknown = stored.catalog.get("appendonly") === undefined || stored.pending.has("appendonly");
    this.#hasUnloadedAof =
      isUnknown &&
      !config.flag("appendonly") &&
      tryRead(() => hasAofAfterSnapshot(config, config.path("dir"))) === true;
    stored.onChange = () => this.save();
    this.hasPending = stored.pending.size > 0;
    this.#summarize();
    this.#adoptIncoming();
    this.save();
    if (stored.catalog.definitions().length > 0)
      log.notice(
        `The cluster's users and settings in ${stored.path} replace the unedited lines of this node's files.`,
      );
  }

  get entries(): SharedEntry[] {
    return this.parts.stored.catalog.entries();
  }

  /** The entries for another node. */
  get offer(): SharedEntry[] {
    return this.parts.stored.offer();
  }

  /** Stores and applies the entries that are newer. */
  adopt(entries: readonly SharedEntry[], source: Source = "peer"): true {
    const { log, stored } = this.parts;
    const adopted = stored.adopt(entries);
    if (adopted.length === 0) return true;
    if (source !== "add-node") this.#applyUsers(adopted, source === "peer");
    this.hasPending ||= adopted.some(isSetting);
    this.save();
    const names = adopted.flatMap(({ name, definition }) => (definition === undefined ? [] : name));
    if (names.length === 0) return true;
    log.notice(printableLine(toUnicode(`Adopted the cluster's version of ${names.join(", ")}`)));
    this.#summarize();
    this.changed.emit();
    return true;
  }

  /** Applies an entry again. An operator's command has set an older value, which lost against a concurrent one. */
  restore(name: string): void {
    const { stored } = this.parts;
    stored.use(name);
    if (name === REQUIREPASS) this.#applyUsers([stored.catalog.get(name)!], false);
    else this.hasPending = true;
  }

  /** Some settings, such as `appendonly`, cannot change during a load or a script. */
  applyPending(): void {
    const { conditions, config, frame, log, scripting, stored } = this.parts;
    if (!this.hasPending || conditions.isLoading || scripting.busy !== undefined) return;
    this.hasPending = false;
    const names = [...stored.pending].filter(isShareable);
    const set = (some: readonly string[]): string | undefined => {
      if (some.includes("appendonly") && this.#wouldReplaceAof()) return UNLOADED_AOF;
      const error = config.set(some.map((name) => [name, stored.valueOf(name)]));
      if (error === undefined) for (const name of some) stored.pending.delete(name);
      return error?.reason;
    };
    frame.run(() => {
      // Together first, because a certificate is valid only with its key.
      if (set(names) === undefined) return;
      for (const name of names) {
        const reason = set([name]);
        if (reason !== undefined) log.warn(printableLine(`Cannot apply the cluster's ${name}: ${reason}`));
      }
    });
    this.save();
  }

  /** Enabling the AOF rewrites it. An AOF that this node has not loaded may have the only copy of its keys. */
  #wouldReplaceAof(): boolean {
    const { config, stored } = this.parts;
    const isEnabling = !config.flag("appendonly") && stored.valueOf("appendonly").toLowerCase() === "yes";
    return isEnabling && this.#hasUnloadedAof;
  }

  /** The node must not bring the users of one cluster into another. */
  forget(): void {
    this.parts.stored.clear();
    this.save();
    this.#summarize();
    this.changed.emit();
  }

  save(): void {
    const { log, stored } = this.parts;
    const error = stored.write();
    if (error !== undefined && this.saveError === undefined)
      log.warn(`Cannot write ${stored.path}: ${error}`);
    this.saveError = error;
  }

  #summarize(): void {
    const { catalog } = this.parts.stored;
    const defined = catalog.entries().filter(({ definition }) => definition !== undefined);
    this.sum = defined.reduce((sum, { version }) => sum + version.counter, 0);
    // Most nodes have no entries, and start faster without node:crypto.
    this.digest = defined.length === 0 ? "" : digest("sha1", summaryOf(catalog));
  }

  #adoptIncoming(): void {
    const { config, log } = this.parts;
    const path = incomingFileOf(config);
    if (!exists(path)) return;
    try {
      this.adopt(readByteText(path).split("\n").filter(Boolean).map(decodeEntry));
    } catch (error) {
      log.warn(`Cannot load ${path}: ${reasonOf(error)}`);
    }
    if (this.saveError === undefined) problemOf(() => remove(path));
  }

  #applyUsers(entries: readonly SharedEntry[], isLate: boolean): void {
    const { clients, stored, users } = this.parts;
    const { environment } = users;
    const [all, rules, password] = [USERS, DEFAULT_RULES, REQUIREPASS].map((wanted) =>
      entries.find(({ name }) => name === wanted),
    );
    const wanted = new Map(all && usersOf(all, environment));
    if (all !== undefined) users.retain({ has: (name) => wanted.has(name) || stored.isEdited(name) });
    wanted.delete(DEFAULT_USER);
    if (rules !== undefined || password !== undefined)
      wanted.set(DEFAULT_USER, stored.defaultUserOver(users.default.rules, environment, rules !== undefined));
    const lockedOut = new Set<User>();
    for (const [name, next] of wanted) {
      const user = users.get(name);
      if (stored.isEdited(name) || user?.rules.isEquivalentTo(next) === true) continue;
      if (user !== undefined && losesLogin(user.rules, next)) lockedOut.add(user);
      users.define(name, next);
    }
    if (!isLate || lockedOut.size === 0) return;
    // As after ACL SETUSER, the clients that had connected before the change stay logged in.
    const changedAtMs = Math.min(...[all, rules, password].map((each) => each?.version.counter ?? Infinity));
    for (const client of clients.all())
      if (lockedOut.has(client.user) && client.authenticated && client.createdAtMs >= changedAtMs)
        client.close("it may have logged in with a revoked password");
  }
}

function losesLogin(old: UserRules, next: UserRules): boolean {
  if (!next.isEnabled) return old.isEnabled;
  if (next.isPasswordless) return false;
  return old.isPasswordless || [...old.passwordHashes].some((hash) => !next.passwordHashes.has(hash));
}
