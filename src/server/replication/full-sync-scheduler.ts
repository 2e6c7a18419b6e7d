// Decides when full syncs start and which replicas share one. A replica joins a running sync while the start
// of its RDB is still buffered. Otherwise it waits for the next sync, which starts when the running one has
// been serialized, or earlier if the replica has waited for `URGENT_MS`. A new sync waits for more replicas
// for `repl-diskless-sync-delay`, or until there are `repl-diskless-sync-max-replicas`. Replicas that
// need different RDB versions get separate syncs.
import { monotonicUs, nowMs, steadyMs } from "../../io/clock.ts";
import { afterReplies } from "../../io/output/write-batch.ts";
import { randomHex } from "../../io/random.ts";
import { awaitedNodes } from "../../cluster/failover/in-sync/list-changes.ts";
import type { SnapshotSource } from "../../rdb/snapshot.ts";
import { Emitter } from "../base/emitter.ts";
import { isDataError } from "../persistence/load-errors.ts";
import { FullSync, type FullSyncOrigin, type FullSyncParts } from "./full-sync.ts";
import { ReplicaFormats } from "./replica-formats.ts";
import type { Log } from "../../io/serving/log.ts";
import type { ReplicaLink } from "./replica-link.ts";
import type { Config } from "../../config/config.ts";
import type { Backlog } from "../../replication/backlog.ts";
import type { NodeRole } from "../base/role.ts";
import type { Snapshots } from "../persistence/snapshots.ts";
import type { Keys } from "../../engine/keys.ts";

/** Time that all snapshots together may take per event-loop iteration. */
const BUDGET_US = 1000;
/** Maximum number of concurrent transfers. */
const MAX_FULL_SYNCS = 4;
/** After this wait, a replica is no longer delayed by the replicas of earlier syncs. */
const URGENT_MS = 5000;

interface Waiter {
  readonly sinceMs: number;
  readonly onStarted: (origin: FullSyncOrigin) => void;
}

interface SchedulerParts extends FullSyncParts {
  readonly backlog: Backlog;
  readonly config: Config;
  readonly keys: Keys;
  readonly log: Log;
  readonly role: NodeRole;
  readonly scripting: { readonly hasPartialWrites: boolean };
  readonly snapshots: Snapshots;
}

export class FullSyncScheduler {
  /** Emitted when there is more RDB data to send. */
  readonly produced = new Emitter();
  readonly formats: ReplicaFormats;
  readonly #fullSyncs = new Set<FullSync>();
  readonly #waiting = new Map<ReplicaLink, Waiter>();
  #isScheduled = false;

  constructor(private readonly parts: SchedulerParts) {
    this.formats = new ReplicaFormats(parts);
  }

  get memoryBytes(): number {
    let total = 0;
    for (const fullSync of this.#fullSyncs) total += fullSync.bytes.memoryBytes;
    return total;
  }

  /** Assigns the replica to a full sync, immediately if possible, and then calls `onStarted`. */
  request(link: ReplicaLink, onStarted: (origin: FullSyncOrigin) => void): void {
    link.phase = "waiting";
    this.#waiting.set(link, { sinceMs: steadyMs(), onStarted });
    if (link.withoutKeys)
      return this.#begin(new FullSync(this.parts, this.#captureOrigin(NO_KEYS, link)), [link]);
    for (const fullSync of this.#fullSyncs)
      if (this.#canJoin(fullSync, link)) return this.#begin(fullSync, [link]);
    this.#beginIfDue();
  }

  /** True if a snapshot can start now. */
  get canBegin(): boolean {
    return this.#fullSyncs.size < MAX_FULL_SYNCS && !this.parts.scripting.hasPartialWrites;
  }

  /** Starts a backup's own sync immediately, whatever other syncs are running. Requires `canBegin`. */
  beginCut(link: ReplicaLink, source: SnapshotSource, onStarted: (origin: FullSyncOrigin) => void): void {
    this.#waiting.set(link, { sinceMs: steadyMs(), onStarted });
    this.#begin(new FullSync(this.parts, this.#captureOrigin(source, link)), [link]);
  }

  /** Called when a replica has received its RDB or has disconnected. */
  leave(link: ReplicaLink): void {
    this.#waiting.delete(link);
    for (const fullSync of this.#fullSyncs) {
      if (!fullSync.links.includes(link)) continue;
      fullSync.leave(link);
      if (fullSync.links.length === 0) this.#drop(fullSync);
    }
    this.wake();
  }

  /**
   * Starts or continues syncs after the current batch of requests. Inside a batch, a transaction may have
   * changed keys without having logged them yet.
   */
  wake(): void {
    if (this.#isScheduled || !this.#hasWork) return;
    this.#isScheduled = true;
    afterReplies(() => {
      this.#isScheduled = false;
      this.#beginIfDue();
      this.#produce();
    });
  }

  get #hasWork(): boolean {
    if (this.#waiting.size > 0 && this.#fullSyncs.size < MAX_FULL_SYNCS) return true;
    return this.#producing().some((fullSync) => fullSync.mayProduce(this.#isUrgent));
  }

  #producing(): readonly FullSync[] {
    return [...this.#fullSyncs].filter((fullSync) => !fullSync.isDone);
  }

  get #hasOverdueReplica(): boolean {
    for (const { sinceMs } of this.#waiting.values()) return steadyMs() - sinceMs > URGENT_MS;
    return false;
  }

  get #isUrgent(): boolean {
    return this.#fullSyncs.size >= MAX_FULL_SYNCS && this.#hasOverdueReplica;
  }

  #beginIfDue(): void {
    if (!this.canBegin) return;
    if (this.#producing().length > 0 && !this.#hasOverdueReplica) return;
    const { config } = this.parts;
    const delayMs = config.number("repl-diskless-sync-delay") * 1000;
    const maxReplicas = config.number("repl-diskless-sync-max-replicas");
    // The data may have changed since the replicas asked.
    for (const link of this.#waiting.keys()) {
      const refusal = this.formats.refuse(link);
      if (refusal === undefined) continue;
      this.#waiting.delete(link);
      link.client.close(refusal);
    }
    for (const [first, { sinceMs }] of this.#waiting) {
      const isDue = steadyMs() - sinceMs >= delayMs || (maxReplicas > 0 && this.#waiting.size >= maxReplicas);
      if (!isDue) return;
      const origin = this.#captureOrigin(this.parts.snapshots.source, first);
      const links = [...this.#waiting.keys()].filter(
        (link) => this.formats.versionFor(link) === origin.rdbVersion,
      );
      return this.#begin(new FullSync(this.parts, origin), links);
    }
  }

  #captureOrigin(source: SnapshotSource, link: ReplicaLink): FullSyncOrigin {
    const { backlog, role, state } = this.parts;
    // A master emits SELECT again for the new reader. A replica cannot insert anything into its stream.
    if (!role.isReplica) backlog.forgetDatabase();
    return {
      replId: state.history.replId,
      offset: backlog.end,
      database: role.isReplica ? state.streamDatabase : 0,
      epoch: state.epoch,
      createdAtMs: nowMs(),
      mark: randomHex(20),
      rdbVersion: this.formats.versionFor(link),
      source,
    };
  }

  /** Returns true if the start of the RDB and the backlog from its offset are both still available. */
  #canJoin(fullSync: FullSync, link: ReplicaLink): boolean {
    const { replId, offset, rdbVersion, source } = fullSync.origin;
    if (rdbVersion !== this.formats.versionFor(link)) return false;
    // A listed replica may have acknowledged a write after the snapshot, and could be elected without it.
    const view = this.parts.state.cluster?.state;
    if (view?.term !== undefined && link.member && awaitedNodes(view)?.includes(link.member.id) !== false)
      return false;
    if (fullSync.links.some(({ isBackup }) => isBackup)) return false;
    if (!fullSync.isJoinable || source === NO_KEYS || replId !== this.parts.state.history.replId)
      return false;
    return link.rdbOnly || offset >= this.parts.backlog.start;
  }

  #begin(fullSync: FullSync, links: readonly ReplicaLink[]): void {
    const { backlog, snapshots } = this.parts;
    const hasKeys = fullSync.origin.source !== NO_KEYS;
    if (!this.#fullSyncs.has(fullSync)) {
      this.#fullSyncs.add(fullSync);
      if (hasKeys)
        snapshots.add(fullSync.snapshot, {
          onFailed: (error) => this.#failed(fullSync, error),
          onWriteWaiting: () => this.wake(),
          isCut: links.some(({ isBackup }) => isBackup),
        });
    }
    for (const link of links) {
      const waiter = this.#waiting.get(link);
      this.#waiting.delete(link);
      try {
        link.beginFullSync(
          fullSync.addReplica(link),
          link.rdbOnly ? undefined : backlog.open("replica", fullSync.origin.offset),
        );
        if (!hasKeys) fullSync.produce(() => true, true);
      } catch (error) {
        if (!isDataError(error)) throw error;
        link.client.close(`full SYNC failed: ${error.message}`);
        continue;
      }
      this.formats.onStarted(link, fullSync.origin.rdbVersion);
      waiter?.onStarted(fullSync.origin);
    }
    if (fullSync.links.length === 0) this.#drop(fullSync);
    this.wake();
  }

  /** Divides the time budget among the syncs that can continue. */
  #produce(): void {
    const isUrgent = this.#isUrgent;
    const due = this.#producing().filter((fullSync) => fullSync.mayProduce(isUrgent));
    for (const fullSync of due) {
      const endUs = monotonicUs() + BUDGET_US / due.length;
      try {
        fullSync.produce(() => monotonicUs() < endUs, isUrgent);
      } catch (error) {
        this.#failed(fullSync, error);
        continue;
      }
      if (fullSync.isDone) this.parts.snapshots.remove(fullSync.snapshot);
    }
    if (due.length === 0) return;
    this.produced.emit();
    this.wake();
  }

  #failed(fullSync: FullSync, error: unknown): void {
    if (!isDataError(error)) throw error;
    this.#drop(fullSync);
    for (const link of fullSync.links) link.client.close(`full SYNC failed: ${error.message}`);
  }

  #drop(fullSync: FullSync): void {
    this.#fullSyncs.delete(fullSync);
    this.parts.snapshots.remove(fullSync.snapshot);
    fullSync.close();
  }
}

const NO_KEYS: SnapshotSource = {
  databases: () => [],
  sizes: () => ({ keys: 0, expires: 0 }),
  begin: () => undefined,
};
