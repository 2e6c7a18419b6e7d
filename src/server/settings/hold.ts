// Postpones or rejects requests while this node may lack the cluster's newest users and settings.
//
//   phase         state of the node                             requests
//   starting      waits for the masters to announce versions    are postponed, except those of other nodes
//   copying       reads a newer version from a master           are postponed, except keyless ones of other nodes
//   refusing      has timed out in one of those two phases      get an error if they use keys
//   unauthorized  has no login with which to read the version   run with the node's own users and settings
//   current       knows of no newer version                     run
//
// A refusing node accepts logins, because an operator must be able to repair it.
import { DEFAULT_USER } from "../../acl/users.ts";
import { RESTART_DELAY_MS } from "../../cluster/health.ts";
import { flagBit } from "../../commands/flags.ts";
import type { CommandTable } from "../../commands/table.ts";
import type { Config } from "../../config/config.ts";
import type { Args } from "../../engine/args.ts";
import { after, monotonicMs, type Timer } from "../../io/clock.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { Conditions } from "../base/conditions.ts";
import { type Gates, NEEDS_SETTINGS, POSTPONE } from "../base/gates.ts";
import type { ClientConnection } from "../connections/client.ts";
import { PostponedClients } from "../connections/postponed-clients.ts";
import type { NodeSettings } from "./settings.ts";
import type { SettingsSync } from "./sync.ts";

const COPY_TIMEOUT_MS = 5000;
const POLL_MS = 10;
const KEY_FLAGS = flagBit.write | flagBit.readonly | flagBit.may_replicate;

const OUTDATED = new ReplyError(
  "CLUSTERDOWN this node cannot get the cluster's current users and settings from the masters",
);

type Phase = "current" | "starting" | "copying" | "refusing" | "unauthorized";

interface HoldParts {
  readonly args: Args;
  readonly conditions: Conditions;
  readonly config: Config;
  readonly gates: Gates;
  readonly settings: NodeSettings;
  readonly sync: SettingsSync;
  readonly table: CommandTable;
  /** Returns the user as which this node logs in to other nodes. */
  readonly nodeUser: () => string;
}

export class SettingsHold {
  #phase: Phase = "starting";
  #startedAtMs: number | undefined;
  #behindSinceMs: number | undefined;
  /** True once at least half of the masters have announced their versions. One of them then has every change. */
  #isConfirmed = false;
  #hasStarted = false;
  #timer: Timer | undefined;
  readonly #waiting = new PostponedClients();

  constructor(private readonly parts: HoldParts) {}

  /** True if the node has failed to get the newest version. INFO reports it as `cluster_settings_outdated`. */
  get isOutdated(): boolean {
    return this.#phase === "refusing" || this.#phase === "unauthorized";
  }

  /** Called after each change of the cluster, and periodically. */
  update(): void {
    const { gates, settings } = this.parts;
    const before = this.#phase;
    const phase = (this.#phase = this.#currentPhase());
    gates.set(NEEDS_SETTINGS, settings.hasPending || (phase !== "current" && phase !== "unauthorized"));
    if (phase !== before || !settings.hasPending) this.#waiting.retryAll();
    if (phase === "starting" || phase === "copying" || settings.hasPending)
      this.#timer ??= after(POLL_MS, () => {
        this.#timer = undefined;
        this.tick();
      });
  }

  tick(): void {
    const { settings, sync } = this.parts;
    if (settings.saveError !== undefined && this.#timer === undefined) settings.save();
    sync.compare();
    settings.applyPending();
    this.update();
  }

  stop(): void {
    this.#timer?.stop();
  }

  #currentPhase(): Phase {
    const { config, settings, sync } = this.parts;
    const nowMs = monotonicMs();
    if (!this.#isConfirmed || !this.#hasStarted) {
      const { announcements } = sync;
      this.#startedAtMs ??= nowMs;
      this.#isConfirmed ||= announcements !== "few";
      this.#hasStarted ||= announcements === "all" || nowMs - this.#startedAtMs >= RESTART_DELAY_MS;
    }
    this.#behindSinceMs = sync.isBehind ? (this.#behindSinceMs ?? nowMs) : undefined;
    if (this.#behindSinceMs !== undefined) {
      if (sync.lacksAccess) return "unauthorized";
      return nowMs - this.#behindSinceMs < COPY_TIMEOUT_MS ? "copying" : "refusing";
    }
    if (!this.#hasStarted) return "starting";
    const mayBeBehind = !this.#isConfirmed && settings.versionSum > 0;
    return mayBeBehind && !config.flag("cluster-allow-reads-when-down") ? "refusing" : "current";
  }

  /** Called for each request while the gate is closed. */
  check(id: number, client: ClientConnection): ReplyError | typeof POSTPONE | undefined {
    const { conditions, settings, table } = this.parts;
    const { command } = table.rows[id]!;
    const usesKeys = (table.flags[id]! & KEY_FLAGS) !== 0 || command.runs !== undefined;
    const phase = this.#phase;
    if (client.isReplica) return undefined;
    if (phase === "refusing") return usesKeys ? OUTDATED : undefined;
    const isBehind = phase === "copying" || (settings.hasPending && !conditions.isLoading);
    const mustWait =
      (isBehind && usesKeys) || ((phase === "starting" || phase === "copying") && !this.#isNode(id, client));
    if (!mustWait) return undefined;
    this.#waiting.add(client);
    return POSTPONE;
  }

  /** True for a request of another node or of a supervisor, which a starting cluster depends on. */
  #isNode(id: number, client: ClientConnection): boolean {
    const { args, nodeUser, table } = this.parts;
    const { fullName } = table.rows[id]!;
    if (fullName === "acl|list") return false; // a host's proxy copies these users
    let name = client.user.name;
    if (fullName === "auth") name = args.count === 3 ? args.latin1(1) : DEFAULT_USER;
    if (fullName !== "hello") return name === nodeUser();
    for (let i = 2; i + 2 < args.count; i++)
      if (args.is(i, "AUTH") && (name = args.latin1(i + 1)) !== nodeUser()) return false;
    return name === nodeUser();
  }
}
