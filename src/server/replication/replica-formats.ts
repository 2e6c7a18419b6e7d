// Chooses the RDB version for each replica, and refuses full syncs that a replica cannot load. Valkey and
// slotmesh announce what they read. Redis does not, so its failure shows only when it asks for a full sync again
// without having acknowledged the previous one.
import {
  RDB_VERSION,
  RDB_VERSION_FIELD_EXPIRY,
  RDB_VERSION_NEWEST,
  RDB_VERSION_PRODUCERS,
  RDB_VERSION_SHARED,
} from "../../../assembly/rdb/format.ts";
import { PREVIOUS_LEVEL, TOO_OLD } from "../../base/protocol-level.ts";
import type { Config } from "../../config/config.ts";
import { steadyMs } from "../../io/clock.ts";
import type { Log } from "../../io/serving/log.ts";
import { typesText } from "../../rdb/module-types.ts";
import { VALKEY_FORMAT_RELEASE } from "../../replication/rdb-support.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { Snapshots } from "../persistence/snapshots.ts";
import { addressOf, MAX_ADDRESSES, type ReplicaLink } from "./replica-link.ts";
import { ReplicaTypes, type ReplicaTypesParts } from "./replica-types.ts";
import { pinnedSyncObstacle } from "./pinned-replicas.ts";
import type { Keys } from "../../engine/keys.ts";

const FIRST_DELAY_MS = 2000;
const MAX_DELAY_MS = 60_000;
const WARNING_INTERVAL_MS = 60_000;

const LACKS_FIELD_EXPIRY = "the data has expiring hash fields, which the replica's version does not support";

interface ReplicaFormatsParts extends ReplicaTypesParts {
  readonly config: Config;
  readonly keys: Keys;
  readonly log: Log;
  readonly snapshots: Pick<Snapshots, "oldestVersion" | "requiredVersion">;
}

interface FailedSync {
  readonly rdbVersion: number;
  /** False if only the module types in the data can explain the failure. */
  readonly mayLackVersion: boolean;
  readonly atMs: number;
  readonly delayMs: number;
}

/** Returns the newest RDB version of a stream that the replica is known to read. */
export function streamVersionOf(link: ReplicaLink): number {
  if (link.isSlotmesh) return RDB_VERSION_NEWEST;
  // Every minor release of Redis 8 has the same handshake, so only a full sync shows what it reads.
  if (link.isRedis8) return Math.max(RDB_VERSION_FIELD_EXPIRY, link.syncedRdbVersion);
  return link.valkeyRelease === undefined ? RDB_VERSION : RDB_VERSION_SHARED;
}

export class ReplicaFormats {
  readonly types: ReplicaTypes;
  /** By address: the last full sync that the replica did not acknowledge. */
  readonly #failures = new Map<string, FailedSync>();
  /** The addresses that have had a warning in the current interval. */
  readonly #warned = new Set<string>();
  #intervalEndsAtMs = 0;

  constructor(private readonly parts: ReplicaFormatsParts) {
    this.types = new ReplicaTypes(parts);
  }

  /** Returns the version of an RDB of the current data for this replica. */
  versionFor(link: ReplicaLink): number {
    const { config, snapshots } = this.parts;
    if (link.withoutKeys) return RDB_VERSION;
    if (link.isBackup) return snapshots.oldestVersion(config.value("rdb-dialect"));
    if (link.isSlotmesh) return snapshots.oldestVersion("redis");
    if (link.valkeyRelease !== undefined) return snapshots.oldestVersion("valkey");
    const dialect = link.isRedis8 ? "redis" : config.value("rdb-dialect");
    const triesEveryDetail = link.rdbOnly || (link.isRedis8 && !this.#failures.has(addressOf(link)));
    return triesEveryDetail ? snapshots.oldestVersion(dialect) : snapshots.requiredVersion(dialect);
  }

  /** Throws a ReplyError if the replica must not sync at all, and logs the reason. */
  requireLevel(link: ReplicaLink): void {
    if ((link.protocolLevel ?? PREVIOUS_LEVEL) >= PREVIOUS_LEVEL) return;
    this.#warn(link, `Refusing replica ${addressOf(link)}, which ${TOO_OLD}`);
    throw new ReplyError(`NOMASTERLINK Can't SYNC: the replica ${TOO_OLD}`);
  }

  /** Returns the error reply if the replica must not get a full sync now, and logs the reason. */
  refuse(link: ReplicaLink): string | undefined {
    const reason = this.#lacksFieldExpiry(link)
      ? LACKS_FIELD_EXPIRY
      : (pinnedSyncObstacle(this.parts.keys.pinned, link) ?? this.#recentFailure(link));
    if (reason === undefined) return undefined;
    this.#warn(link, `Refusing a full sync with replica ${addressOf(link)}: ${reason}`);
    // After any other error code, a replica falls back to SYNC.
    return `NOMASTERLINK Can't SYNC: ${reason}`;
  }

  onStarted(link: ReplicaLink, rdbVersion: number): void {
    const { log, snapshots } = this.parts;
    link.syncedRdbVersion = rdbVersion;
    link.unacknowledged = { rdbVersion, mayLackTypes: this.types.mayLack(link) };
    this.types.check(link);
    if (link.withoutKeys || rdbVersion === RDB_VERSION_NEWEST) return;
    const exactVersion = snapshots.oldestVersion("redis");
    if (exactVersion === RDB_VERSION_PRODUCERS && rdbVersion !== exactVersion)
      log.notice(
        `Replica ${addressOf(link)} gets RDB version ${rdbVersion}, which lacks idempotent producers`,
      );
    if (exactVersion === RDB_VERSION_NEWEST)
      log.notice(
        `Replica ${addressOf(link)} gets RDB version ${rdbVersion}, in which entries released by XNACK are ordinary pending entries`,
      );
  }

  onAcknowledged(link: ReplicaLink): void {
    if (link.unacknowledged === undefined) return;
    link.unacknowledged = undefined;
    this.#failures.delete(addressOf(link));
  }

  onClosed(link: ReplicaLink): void {
    const { unacknowledged, valkeyRelease, port } = link;
    // A client without a listening port, such as `redis-cli --rdb`, never acknowledges.
    if (unacknowledged === undefined || port === 0) return;
    const { rdbVersion, mayLackTypes } = unacknowledged;
    const mayLackVersion = rdbVersion !== RDB_VERSION && valkeyRelease === undefined;
    if (!mayLackVersion && !mayLackTypes) return;
    if (this.#failures.size >= MAX_ADDRESSES) this.#failures.clear();
    const previous = this.#failures.get(addressOf(link));
    const delayMs = previous === undefined ? FIRST_DELAY_MS : Math.min(previous.delayMs * 2, MAX_DELAY_MS);
    this.#failures.set(addressOf(link), { rdbVersion, mayLackVersion, atMs: steadyMs(), delayMs });
  }

  /** Recognizes Valkey 8. */
  #lacksFieldExpiry(link: ReplicaLink): boolean {
    const isOld = (link.valkeyRelease ?? Infinity) < VALKEY_FORMAT_RELEASE;
    return isOld && this.versionFor(link) > RDB_VERSION_SHARED;
  }

  #recentFailure(link: ReplicaLink): string | undefined {
    const failure = this.#failures.get(addressOf(link));
    if (failure === undefined || failure.rdbVersion !== this.versionFor(link)) return undefined;
    const seconds = Math.ceil((failure.atMs + failure.delayMs - steadyMs()) / 1000);
    if (seconds <= 0) return undefined;
    const needs = [
      ...(failure.mayLackVersion ? [`RDB version ${failure.rdbVersion}`] : []),
      ...(this.types.mayLack(link) ? [typesText(this.types.inDoubt(link))] : []),
    ];
    if (needs.length === 0) return undefined;
    return `the data needs ${needs.join(" and ")}, which the replica did not load. Next attempt in ${seconds} seconds`;
  }

  /** A refused replica asks again every second, so warnings are limited. */
  #warn(link: ReplicaLink, text: string): void {
    if (steadyMs() >= this.#intervalEndsAtMs) {
      this.#intervalEndsAtMs = steadyMs() + WARNING_INTERVAL_MS;
      this.#warned.clear();
    }
    if (this.#warned.has(addressOf(link)) || this.#warned.size >= MAX_ADDRESSES) return;
    this.#warned.add(addressOf(link));
    this.parts.log.warn(text);
  }
}
