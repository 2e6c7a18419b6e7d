// Postpones or rejects requests while this node may lack the cluster's newest users and settings.
//
// The node is in one of these phases:
// - `starting`: it waits for the masters to announce their versions. It postpones the requests of clients, and serves
//   those of other nodes.
// - `fetching`: it reads a newer version from a master. It postpones all requests, except requests from other nodes
//   that use no keys.
// - `refusing`: one of those two phases has timed out. The node rejects requests that use keys. It accepts logins,
//   because an operator must be able to repair it.
// - `unauthorized`: the masters do not let it read the newer version. It serves requests with its own users and settings.
// - `current`: it knows of no newer version, and serves all requests.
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

const FETCH_TIMEOUT_MS = 5000;
const POLL_MS = 10;
const KEY_FLAGS = flagBit.write | flagBit.readonly | flagBit.may_replicate;

const NO_CURRENT_SETTINGS = new ReplyError(
  "CLUSTERDOWN this node cannot get the cluster's current users and settings from the masters",
);

type Phase = "current" | "starting" | "fetching" | "refusing" | "unauthorized";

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
  /**
   * True once at least half of the masters have announced their versions. A majority stores each change, so at least
   * one of those masters has it.
   */
  #hasAnnouncementQuorum = false;
  /** True once all masters that have not failed have announced their versions, or RESTART_DELAY_MS has passed. */
  #isStartupWaitOver = false;
  #timer: Timer | undefined;
  readonly #postponed = new PostponedClients();

  constructor(private readonly parts: HoldParts) {}

  /** True if the node has failed to get the newest version. INFO reports it as `cluster_settings_outdated`. */
  get isOutdated(): boolean {
    return this.#phase === "refusing" || this.#phase === "unauthorized";
  }

  /** Recomputes the phase, and retries the postponed requests. Called after each change of the cluster, and periodically. */
  update(): void {
    const { gates, settings } = this.parts;
    const before = this.#phase;
    const phase = (this.#phase = this.#currentPhase());
    gates.set(NEEDS_SETTINGS, settings.hasPending || (phase !== "current" && phase !== "unauthorized"));
    if (phase !== before || !settings.hasPending) this.#postponed.retryAll();
    if (phase === "starting" || phase === "fetching" || settings.hasPending)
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
    if (!this.#hasAnnouncementQuorum || !this.#isStartupWaitOver) {
      const { announcements } = sync;
      this.#startedAtMs ??= nowMs;
      this.#hasAnnouncementQuorum ||= announcements !== "few";
      this.#isStartupWaitOver ||= announcements === "all" || nowMs - this.#startedAtMs >= RESTART_DELAY_MS;
    }
    this.#behindSinceMs = sync.isBehind ? (this.#behindSinceMs ?? nowMs) : undefined;
    if (this.#behindSinceMs !== undefined) {
      if (sync.lacksAccess) return "unauthorized";
      return nowMs - this.#behindSinceMs < FETCH_TIMEOUT_MS ? "fetching" : "refusing";
    }
    if (!this.#isStartupWaitOver) return "starting";
    const mayBeBehind = !this.#hasAnnouncementQuorum && settings.versionSum > 0;
    return mayBeBehind && !config.flag("cluster-allow-reads-when-down") ? "refusing" : "current";
  }

  /** Called for each request while the NEEDS_SETTINGS gate is closed. Returns undefined if the request may run now. */
  check(id: number, client: ClientConnection): ReplyError | typeof POSTPONE | undefined {
    const { conditions, settings, table } = this.parts;
    const { command } = table.rows[id]!;
    const usesKeys = (table.flags[id]! & KEY_FLAGS) !== 0 || command.runs !== undefined;
    const phase = this.#phase;
    if (client.isReplica) return undefined;
    if (phase === "refusing") return usesKeys ? NO_CURRENT_SETTINGS : undefined;
    const isBehind = phase === "fetching" || (settings.hasPending && !conditions.isLoading);
    const mustWait =
      (isBehind && usesKeys) ||
      ((phase === "starting" || phase === "fetching") && !this.#isFromNode(id, client));
    if (!mustWait) return undefined;
    this.#postponed.add(client);
    return POSTPONE;
  }

  /**
   * True if the client is logged in, or is logging in, as the user that the nodes use among themselves. Such a client is
   * another node or a supervisor, and a cluster cannot start without its requests.
   */
  #isFromNode(id: number, client: ClientConnection): boolean {
    const { args, nodeUser, table } = this.parts;
    const { fullName } = table.rows[id]!;
    // The proxy of `slotmesh host` copies its users from ACL LIST, so that request must wait for the newest users.
    if (fullName === "acl|list") return false;
    let name = client.user.name;
    if (fullName === "auth") name = args.count === 3 ? args.latin1(1) : DEFAULT_USER;
    if (fullName !== "hello") return name === nodeUser();
    for (let i = 2; i + 2 < args.count; i++)
      if (args.is(i, "AUTH") && (name = args.latin1(i + 1)) !== nodeUser()) return false;
    return name === nodeUser();
  }
}
