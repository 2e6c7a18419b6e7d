// The state of the node that decides whether requests are admitted. It is stored here and nowhere else: the
// responsible module assigns an observable, and the gates (gates.ts) follow.
import type { Config } from "../../config/config.ts";
import type { Name, ValueOf } from "../../config/directives.ts";
import { Emitter } from "./emitter.ts";
import type { NodeRole } from "./role.ts";

/** A value that emits an event whenever it changes. */
export class Observable<T> {
  constructor(
    private current: T,
    private readonly changed: { emit(): void },
  ) {}

  get value(): T {
    return this.current;
  }

  set value(value: T) {
    if (value === this.current) return;
    this.current = value;
    this.changed.emit();
  }
}

export class Conditions {
  /** Emitted when any condition may have changed. */
  readonly changed = new Emitter();
  /** The node has started and has not loaded its data from disk yet. */
  readonly isStarting = new Observable(false, this.changed);
  /** A full sync is replacing the data. */
  readonly isLoadingSync = new Observable(false, this.changed);
  /** The node is a replica, and the link to its master is not online. */
  readonly isMasterLinkDown = new Observable(false, this.changed);
  /** That link is down, and the data has never been the master's, or is known to differ from it. */
  readonly lacksMasterData = new Observable(false, this.changed);
  /** Since when this master is blocked, or has fewer responsive replicas than `cluster-write-acks` requires. */
  readonly lacksAcksSinceMs = new Observable<number | undefined>(undefined, this.changed);
  /** Writes have lacked acknowledgements for too long. They may be lost, so reads are refused too. */
  readonly areKeysUnavailable = new Observable(false, this.changed);
  /** Requests must be checked against the memory ceiling. */
  readonly isNearMemoryCeiling = new Observable(false, this.changed);
  readonly hasSaveFailed = new Observable(false, this.changed);
  /** Why appending to the AOF fails. */
  readonly aofWriteError = new Observable<string | undefined>(undefined, this.changed);
  /** Why the first AOF base, which `appendfsync always` waits for, could not be written. */
  readonly aofBaseError = new Observable<string | undefined>(undefined, this.changed);
  /** Why writes are refused on behalf of the bucket. */
  readonly bucketError = new Observable<string | undefined>(undefined, this.changed);
  /**
   * Upward link. Counts the replicas within `min-replicas-max-lag`, which depends on the clock. It has a
   * default, because the gates call it before replication is built.
   */
  countGoodReplicas: () => number = () => 0;
  /** Emitted by replication when that count may have dropped: periodically, and when a replica is lost. */
  readonly replicaLagChanged = new Emitter();
  readonly debugAccess;
  readonly maxMemoryBytes;
  readonly #minReplicas;
  readonly #maxLagSeconds;
  readonly #isReplicaReadOnly;
  readonly #servesStaleData;
  /** The operator has set `replica-serve-stale-data`, which then also decides for a replica without data. */
  readonly #isStaleDataChosen = new Observable(false, this.changed);
  readonly #savePoints;
  readonly #stopsOnSaveError;

  constructor(
    config: Config,
    private readonly role: NodeRole,
  ) {
    const directive = <N extends Name>(name: N): { readonly value: ValueOf<N> } => {
      const observable = new Observable(config.value(name), this.changed);
      config.onChange(name, (value) => (observable.value = value));
      return observable;
    };
    this.debugAccess = directive("enable-debug-command");
    this.maxMemoryBytes = directive("maxmemory");
    this.#minReplicas = directive("min-replicas-to-write");
    this.#maxLagSeconds = directive("min-replicas-max-lag");
    this.#isReplicaReadOnly = directive("replica-read-only");
    this.#servesStaleData = directive("replica-serve-stale-data");
    this.#isStaleDataChosen.value = config.loaded.has("replica-serve-stale-data");
    config.onSet(["replica-serve-stale-data"], () => () => (this.#isStaleDataChosen.value = true));
    this.#savePoints = directive("save");
    this.#stopsOnSaveError = directive("stop-writes-on-bgsave-error");
    role.changed.on(() => this.changed.emit());
    this.replicaLagChanged.on(() => this.changed.emit());
  }

  get isLoading(): boolean {
    return this.isStarting.value || this.isLoadingSync.value;
  }

  get isMemoryLimited(): boolean {
    return this.maxMemoryBytes.value > 0 || this.isNearMemoryCeiling.value;
  }

  get isReadOnlyReplica(): boolean {
    return this.role.isReplica && this.#isReplicaReadOnly.value;
  }

  /** True if the master link is down and `replica-serve-stale-data` is off. */
  get isStale(): boolean {
    return this.isMasterLinkDown.value && !this.#servesStaleData.value;
  }

  /** True if this replica refuses the commands that use keys, because its replies would be wrong. */
  get awaitsFullSync(): boolean {
    return this.lacksMasterData.value && !this.#isStaleDataChosen.value;
  }

  get hasTooFewReplicas(): boolean {
    if (this.role.isReplica) return false;
    if (this.lacksAcksSinceMs.value !== undefined) return true;
    const minReplicas = this.#minReplicas.value;
    return minReplicas > 0 && this.#maxLagSeconds.value > 0 && this.countGoodReplicas() < minReplicas;
  }

  /** True if writes are refused because the last RDB save failed. */
  get isStoppedBySaveError(): boolean {
    return this.hasSaveFailed.value && this.#savePoints.value.length > 0 && this.#stopsOnSaveError.value;
  }

  /** Why writes are refused on behalf of the AOF. */
  get aofError(): string | undefined {
    return this.aofWriteError.value ?? this.aofBaseError.value;
  }
}
