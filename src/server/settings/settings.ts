// Applies the cluster's users and settings on this node, and saves them to disk. They are stored as entries
// (config/shared/entries.ts): each entry has a name, a version and a value.
import type { UserRules } from "../../acl/user-rules.ts";
import { DEFAULT_USER, type User, type Users } from "../../acl/users.ts";
import { toUnicode } from "../../base/byte-text.ts";
import { printableLine } from "../../base/printable.ts";
import { summaryOf } from "../../catalog/reconciliation.ts";
import type { Config } from "../../config/config.ts";
import { hasAofAfterSnapshot } from "../../config/data-files.ts";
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
import { hasOnlyFlags } from "../../config/shared/owner.ts";
import { incomingFileOf, type StoredSettings } from "../../config/shared/stored.ts";
import { tryRead } from "../../config/snapshot.ts";
import { toWallMs } from "../../io/clock.ts";
import { exists, problemOf, readByteText, remove } from "../../io/disk.ts";
import { ClosedFile } from "../../io/files/tracked-file.ts";
import { digest } from "../../io/hash.ts";
import { reasonOf } from "../../io/reason.ts";
import type { Log } from "../../io/serving/log.ts";
import type { Conditions } from "../base/conditions.ts";
import { Emitter } from "../base/emitter.ts";
import type { Clients } from "../connections/clients.ts";
import type { ExecutionFrame } from "../writes/frame.ts";
import { outdatedUsers, overriddenDirectives, overriddenUsers } from "./overrides.ts";

const UNLOADED_AOF =
  "the AOF is newer than the snapshot that this node has loaded. Restart the node with appendonly yes to load it, or run CONFIG SET appendonly yes to replace it";

/**
 * The sender of new entries:
 * - `operator`: `slotmesh acl apply` or `slotmesh config set`, at the time of the change.
 * - `peer`: a master, some time after the change. Clients may have logged in with revoked passwords meanwhile.
 * - `add-node`: the command that adds this node to a cluster. That command creates the users itself, so this node
 *   stores the user entries without applying them.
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
  /** A hash of the entries. Two nodes with the same entries have the same digest. */
  digest = "";
  /** The sum of the version counters. A node with a greater sum has an entry that this node lacks. */
  versionSum = 0;
  /** True if the node has stored a setting that it has not tried to apply yet. */
  hasPending: boolean;
  /** The error of the last write of the settings file, if that write failed. */
  saveError: string | undefined;
  /** Undefined without entries, because there is no file then. */
  savedFile: ClosedFile | undefined;
  /** True if the node started from its snapshot, although a newer AOF may have more keys. */
  readonly #hasUnloadedAof: boolean;

  constructor(private readonly parts: SettingsParts) {
    const { config, log, stored, users } = parts;
    // If the node has applied an `appendonly` entry, an unused AOF was disabled on purpose and may be replaced.
    const lacksAofEntry = stored.catalog.get("appendonly") === undefined || stored.pending.has("appendonly");
    this.#hasUnloadedAof =
      lacksAofEntry &&
      !config.flag("appendonly") &&
      tryRead(() => hasAofAfterSnapshot(config, config.path("dir"))) === true;
    stored.onChange = () => this.save();
    this.hasPending = stored.pending.size > 0;
    this.#updateVersion();
    this.#adoptIncoming();
    this.save();
    stored.onUsersLoaded = () => this.#logDifferences(overriddenUsers(stored, users));
    if (stored.catalog.definitions().length === 0) return;
    log.notice(`Loaded the cluster's users and settings from ${stored.path}`);
    this.#logDifferences([...overriddenDirectives(stored, config), ...overriddenUsers(stored, users)]);
  }

  #logDifferences(overrides: readonly string[]): void {
    const { log, stored, users } = this.parts;
    for (const message of overrides) log.warn(printableLine(toUnicode(message)));
    for (const message of outdatedUsers(stored, users)) log.notice(printableLine(toUnicode(message)));
  }

  get entries(): SharedEntry[] {
    return this.parts.stored.entries;
  }

  /** Stores the entries that are newer than this node's, and applies their users. `applyPending` applies their settings. */
  adopt(entries: readonly SharedEntry[], source: Source = "peer"): void {
    const { log, stored } = this.parts;
    const adopted = stored.adopt(entries);
    if (adopted.length === 0) return;
    if (source !== "add-node") this.#applyUsers(adopted, source === "peer");
    this.hasPending ||= adopted.some(isSetting);
    this.save();
    const names = adopted.flatMap(({ name, definition }) => (definition === undefined ? [] : name));
    if (names.length === 0) return;
    log.notice(printableLine(toUnicode(`Adopted the cluster's version of ${names.join(", ")}`)));
    this.#updateVersion();
    this.changed.emit();
  }

  /**
   * Applies a stored entry again. Called when a concurrent `slotmesh config set` with an older version has overwritten
   * the running value.
   */
  restore(name: string): void {
    const { stored } = this.parts;
    stored.use(name);
    if (name === REQUIREPASS) this.#applyUsers([stored.catalog.get(name)!], false);
    else this.hasPending = true;
  }

  /**
   * Applies the pending settings. Does nothing while the node is loading data or running a script, because settings such
   * as `appendonly` cannot change then.
   */
  applyPending(): void {
    const { conditions, config, frame, log, scripting, stored } = this.parts;
    if (!this.hasPending || conditions.isLoading || scripting.busy !== undefined) return;
    this.hasPending = false;
    const names = [...stored.pending].filter(isShareable);
    /** Returns the reason if the settings cannot be applied. */
    const tryApply = (batch: readonly string[]): string | undefined => {
      if (batch.includes("appendonly") && this.#wouldReplaceAof()) return UNLOADED_AOF;
      const error = config.set(batch.map((name) => [name, stored.valueOf(name)]));
      if (error === undefined) for (const name of batch) stored.pending.delete(name);
      return error?.reason;
    };
    frame.run(() => {
      // Try all settings in one step first, because a certificate is valid only with its key.
      if (tryApply(names) === undefined) return;
      for (const name of names) {
        const reason = tryApply([name]);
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

  /** Called at CLUSTER RESET, so that the node cannot bring the entries into another cluster. */
  leaveCluster(): void {
    const { config, log, stored } = this.parts;
    stored.leaveCluster();
    if (hasOnlyFlags(config) && stored.catalog.entries().length > 0) {
      log.warn(
        "After CLUSTER RESET, a restart loses the cluster's users and settings: the node has no configuration file",
      );
      stored.clear();
    }
    this.save();
    this.#updateVersion();
    this.changed.emit();
  }

  save(): void {
    const { log, stored } = this.parts;
    const error = stored.write();
    if (error !== undefined && this.saveError === undefined)
      log.warn(`Cannot write ${stored.path}: ${error}`);
    this.saveError = error;
    if (error === undefined)
      this.savedFile = stored.catalog.entries().length > 0 ? new ClosedFile(stored.path) : undefined;
  }

  #updateVersion(): void {
    const defined = this.entries.filter(({ definition }) => definition !== undefined);
    this.versionSum = defined.reduce((sum, { version }) => sum + version.counter, 0);
    // Most nodes have no entries, and start faster without node:crypto.
    this.digest = defined.length === 0 ? "" : digest("sha1", summaryOf(defined));
  }

  /** Adopts the entries that `slotmesh host` has fetched for this node before its first start. */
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

  /**
   * Creates, changes and deletes users as the entries specify. The operator's later edits in this node's files remain.
   * @param isLate true if the change was made some time ago. Clients that may have logged in with a revoked password since
   * then are disconnected.
   */
  #applyUsers(entries: readonly SharedEntry[], isLate: boolean): void {
    const { clients, stored, users } = this.parts;
    const { environment } = users;
    const [userList, defaultRules, password] = [USERS, DEFAULT_RULES, REQUIREPASS].map((entryName) =>
      entries.find(({ name }) => name === entryName),
    );
    const wanted = new Map(userList && usersOf(userList, environment));
    if (userList !== undefined)
      users.retain({ has: (name) => wanted.has(name) || stored.users.isEdited(name) });
    wanted.delete(DEFAULT_USER);
    if (defaultRules !== undefined || password !== undefined)
      wanted.set(
        DEFAULT_USER,
        stored.users.defaultUserOver(users.default.rules, environment, defaultRules !== undefined),
      );
    const withRevokedLogin = new Set<User>();
    for (const [name, rules] of wanted) {
      const user = users.get(name);
      const next = stored.users.isEdited(name)
        ? user && stored.users.withClusterLogin(name, user.rules, rules)
        : rules;
      if (next === undefined || user?.rules.isEquivalentTo(next) === true) continue;
      if (user !== undefined && revokesLogin(user.rules, next)) withRevokedLogin.add(user);
      users.define(name, next);
    }
    if (!isLate || withRevokedLogin.size === 0) return;
    // As after ACL SETUSER, the clients that had connected before the change stay logged in.
    // A version counter is the Unix time of its change, in milliseconds.
    const changedAtMs = Math.min(
      ...[userList, defaultRules, password].map((each) => each?.version.counter ?? Infinity),
    );
    for (const client of clients.all())
      if (
        withRevokedLogin.has(client.user) &&
        client.authenticated &&
        toWallMs(client.createdAtMs) >= changedAtMs
      )
        client.close("it may have logged in with a revoked password");
  }
}

/** True if `next` rejects a login that `old` accepts. */
function revokesLogin(old: UserRules, next: UserRules): boolean {
  if (!next.isEnabled) return old.isEnabled;
  if (next.isPasswordless) return false;
  return old.isPasswordless || !old.passwordHashes.isSubsetOf(next.passwordHashes);
}
