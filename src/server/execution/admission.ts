// The admission checks for a request that needs a closed gate (base/gates.ts), in Redis's order.
import { flagBit } from "../../commands/flags.ts";
import { isLocal } from "../../io/serving/addresses.ts";
import * as errors from "../../resp/errors.ts";
import { ReplyError } from "../../resp/errors.ts";
import { OPERATION_CHANNEL } from "../../resp/operation-channel.ts";
import type { Slice } from "../../resp/reply.ts";
import {
  NEEDS_ACKS,
  NEEDS_AUTH,
  NEEDS_CAPABLE_REPLICAS,
  NEEDS_DATABASE,
  NEEDS_DISK,
  NEEDS_EVICTION,
  NEEDS_FRESH,
  NEEDS_KEYS_NOT_IN_FLIGHT,
  NEEDS_LOADED,
  NEEDS_MEMORY,
  NEEDS_NO_DUPLICATE,
  NEEDS_NO_FAILOVER,
  NEEDS_NO_FAULT,
  NEEDS_NO_TAKEOVER,
  NEEDS_NORMAL_CLIENT,
  NEEDS_OWN_ADDRESS,
  NEEDS_PEER,
  NEEDS_PERMISSION,
  NEEDS_PREPARATION,
  NEEDS_SETTINGS,
  NEEDS_SNAPSHOT,
  NEEDS_SUBSCRIBERS,
  NEEDS_TRACKING,
  NEEDS_UNLOCKED_KEYS,
  NEEDS_UNSUBSCRIBED,
  NEEDS_WRITABLE,
  PAUSE_GATES,
  POSTPONE,
  REDIRECT_GATES,
} from "../base/gates.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { RequestFaults } from "./faults.ts";
import type { Preparations } from "./preparation/preparations.ts";
import type { RouteRejection, Router } from "./router.ts";
import type { SteppedRestores } from "./stepped-restores.ts";
import type { NodeTransactions } from "./transactions.ts";
import { mayRevealUnlogged } from "./unlogged-reads.ts";
import type { Parts } from "./parts.ts";

/** The verdict that the request is being prepared incrementally and will run afterwards. */
export const PREPARING = Symbol("preparing");

/** The snapshots in progress. They must save a key before a request changes it. */
interface SnapshotGuard {
  /** Saves the keys that the current request may write, however long that takes. */
  beforeWrite(id: number): void;
  /** Like `beforeWrite`, but postpones the client and returns true if saving takes long. */
  postpones(id: number, client: ClientConnection): boolean;
}

/** The keys that MIGRATE has sent and not yet deleted. */
interface InFlightGuard {
  /** A script is waiting for all keys in flight. New MIGRATE requests wait too, or they could starve it. */
  isDraining: boolean;
  has(key: Slice): boolean;
  postpone(client: ClientConnection): void;
}

interface AdmissionParts extends Parts<
  | "table"
  | "args"
  | "config"
  | "conditions"
  | "databaseScope"
  | "generations"
  | "keys"
  | "memory"
  | "replyBarrier"
  | "clients"
  | "eviction"
  | "memoryCeiling"
  | "tracking"
> {
  readonly scripting: { readonly busy: ReplyError | undefined };
  readonly router: Router;
  readonly transactions: NodeTransactions;
  readonly faults: RequestFaults;
  readonly restores: SteppedRestores;
  readonly preparations: Preparations;
}

/** In all methods, `closed` is the set of gates that the request needs and that are closed. */
export class Admission {
  /** Upward links. Each is used only while its gate is closed. */
  snapshots!: SnapshotGuard;
  keysInFlight!: InFlightGuard;
  slotsInDoubt!: {
    check(client: ClientConnection, key: Slice, isMigrate: boolean): RouteRejection | undefined;
  };
  subscribers!: { postpones(id: number, client: ClientConnection): boolean };
  redirects!: { check(closed: number, client: ClientConnection): RouteRejection | undefined };
  replicas!: { refuseWrite(id: number): ReplyError | undefined };
  address: { check(id: number, client: ClientConnection): RouteRejection | undefined } | undefined;
  settings: { check(id: number, client: ClientConnection): RouteRejection | undefined } | undefined;

  constructor(private readonly parts: AdmissionParts) {}

  /** @param needs the gates that the command needs */
  checkBeforeRouting(needs: number, id: number, client: ClientConnection): ReplyError | undefined {
    if ((needs & NEEDS_NORMAL_CLIENT & client.closedGates) !== 0) return errors.NOT_IN_STREAM;
    if ((needs & NEEDS_PERMISSION) !== 0 && !this.#isPermitted(client)) return this.#notPermittedError(id);
    if ((needs & NEEDS_AUTH & client.closedGates) !== 0) return errors.NO_AUTH;
    return (needs & NEEDS_DATABASE & client.closedGates) === 0 ? undefined : this.#checkDatabase(client);
  }

  /** Opens the client's gate again after SELECT 0, or after the node offers the database again. */
  #checkDatabase(client: ClientConnection): ReplyError | undefined {
    const { databaseScope, keys } = this.parts;
    if (client.database !== 0) {
      if (!databaseScope.hasAll && !keys.pinned.isOn) return errors.DATABASE_UNAVAILABLE;
      databaseScope.hasUsedOthers = true;
    }
    client.setGate(NEEDS_DATABASE, false);
    return undefined;
  }

  /** A rebalance is the remedy for a full node, and takes its lock with a subscription. */
  #announcesOperation(client: ClientConnection, id: number): boolean {
    return client.name === OPERATION_CHANNEL && this.parts.table.rows[id]!.fullName === "subscribe";
  }

  /** Evicts keys if necessary, and runs the remaining checks. */
  checkAfterRouting(
    closed: number,
    id: number,
    client: ClientConnection,
  ): RouteRejection | typeof PREPARING | undefined {
    // This gate is always closed, so XADD and XREADGROUP skip the checks of the open ones.
    if (closed === NEEDS_PREPARATION) return this.#checkBeforeRun(closed, id, client);
    const { conditions, scripting, table } = this.parts;
    const outdated = (closed & NEEDS_SETTINGS) === 0 ? undefined : this.settings?.check(id, client);
    if (outdated !== undefined) return outdated;
    const redirect = (closed & REDIRECT_GATES) === 0 ? undefined : this.redirects.check(closed, client);
    if (redirect !== undefined) return redirect;
    const { busy } = scripting;
    if (busy !== undefined) return (table.flags[id]! & flagBit.allow_busy) === 0 ? busy : undefined;
    const isFull = (closed & NEEDS_EVICTION) !== 0 && this.lacksMemory(client, id);
    if (isFull && (closed & NEEDS_MEMORY) !== 0 && !this.#announcesOperation(client, id))
      return errors.OUT_OF_MEMORY;
    const diskError = this.#diskError(closed, id);
    if (diskError !== undefined) return diskError;
    if ((closed & NEEDS_ACKS) !== 0 && mayRevealUnlogged(this.parts, id, client))
      return errors.aofMisconf(conditions.aofError!);
    if ((closed & NEEDS_WRITABLE) !== 0 && conditions.isReadOnlyReplica && !this.#goesToMasters(id))
      return errors.READ_ONLY_REPLICA;
    if (this.#lacksReplicas(closed) && !client.fillsSlots) return errors.NO_REPLICAS;
    const skipped = this.checkReplicaFeatures(closed, id);
    if (skipped !== undefined) return skipped;
    if ((closed & NEEDS_UNSUBSCRIBED) !== 0 && client.protocol === 2)
      return errors.subscribedModeError(table.rows[id]!.fullName);
    if (this.wouldReadStale(closed)) return errors.MASTER_DOWN;
    if ((closed & NEEDS_LOADED) !== 0 && conditions.isLoading) return errors.LOADING;
    if ((closed & NEEDS_ACKS) !== 0 && conditions.awaitsFullSync) return errors.NOT_SYNCED;
    const conflict = (closed & NEEDS_OWN_ADDRESS) === 0 ? undefined : this.address?.check(id, client);
    if (conflict !== undefined) return conflict;
    if ((closed & PAUSE_GATES) !== 0) return POSTPONE;
    if ((closed & NEEDS_NO_TAKEOVER) !== 0 && !client.isWatching && client.transaction === undefined)
      return POSTPONE;
    if ((closed & NEEDS_SUBSCRIBERS) !== 0 && this.subscribers.postpones(id, client)) return POSTPONE;
    // The element may have arrived after the close, and would be lost. The EOF ends the postponed client.
    if ((closed & NEEDS_PEER) !== 0 && client.transaction === undefined) return POSTPONE;
    if ((closed & NEEDS_KEYS_NOT_IN_FLIGHT) !== 0 && this.#postponeForKeysInFlight(id, client))
      return POSTPONE;
    const doubt = (closed & NEEDS_NO_DUPLICATE) === 0 ? undefined : this.#checkDuplicates(id, client);
    return doubt ?? this.#checkBeforeRun(closed, id, client);
  }

  /** The last checks: injected faults, and the work that precedes the request. */
  #checkBeforeRun(
    closed: number,
    id: number,
    client: ClientConnection,
  ): RouteRejection | typeof PREPARING | undefined {
    const { faults, preparations, restores } = this.parts;
    const runsNow = this.#runsNow(id, client);
    if ((closed & NEEDS_UNLOCKED_KEYS) !== 0 && runsNow && preparations.makesWait(id, client))
      return PREPARING;
    const needsPreparation = (closed & NEEDS_PREPARATION) !== 0;
    // A prepared request has passed the faults before its preparation.
    const isPrepared = needsPreparation && preparations.takePrepared(client);
    const fault = (closed & NEEDS_NO_FAULT) === 0 || isPrepared ? undefined : faults.inject(id, client);
    if (fault !== undefined) return fault;
    if (needsPreparation && preparations.isRestore(id) && restores.begin(client)) return PREPARING;
    if ((closed & NEEDS_SNAPSHOT) !== 0 && runsNow && this.snapshots.postpones(id, client)) return POSTPONE;
    if (!needsPreparation || isPrepared) return undefined;
    if (runsNow) return preparations.begin(id, client) ? PREPARING : undefined;
    // EXEC examines its queue only if a request is known to need a preparation.
    if (preparations.isNeeded(id)) client.transaction?.addRequirements(NEEDS_PREPARATION, 0);
    return undefined;
  }

  /** The checks for a command of a script that has not written yet. Such a command cannot wait. */
  checkInScript(closed: number): ReplyError | undefined {
    if ((closed & NEEDS_WRITABLE) !== 0 && this.parts.conditions.isReadOnlyReplica)
      return errors.READ_ONLY_REPLICA;
    if ((closed & NEEDS_NO_FAILOVER) !== 0) return errors.FAILOVER_FOR_SCRIPT;
    return this.#diskError(closed) ?? (this.#lacksReplicas(closed) ? errors.NO_REPLICAS : undefined);
  }

  /** Called immediately before a request runs, if any of its PRE_RUN_GATES is closed. */
  beforeRun(closed: number, id: number, client: ClientConnection): void {
    // Other requests have already waited for the snapshot. A transaction may have changed the links of a key since.
    if ((closed & NEEDS_SNAPSHOT) !== 0)
      if (
        client.isMaster ||
        client.isInScript ||
        (client.isExecuting && this.parts.router.usesLinkedKeys(id))
      )
        this.snapshots.beforeWrite(id);
    if ((closed & NEEDS_PREPARATION) !== 0) this.parts.preparations.beforeRun(id, client);
    if ((closed & NEEDS_TRACKING) !== 0) this.parts.tracking.enforceKeyLimit();
    if ((closed & NEEDS_ACKS & client.closedGates) !== 0) this.parts.clients.requireAcksFor(client);
  }

  /** Evicts keys as far as the policy allows. Returns true if the node is still too full for the request. */
  lacksMemory(client: ClientConnection, id?: number): boolean {
    const { args, conditions, eviction, memoryCeiling, table, tracking } = this.parts;
    if (!conditions.isMemoryLimited) return false;
    const { decoder, transaction } = client;
    const requestBytes = decoder.at - decoder.start + (transaction?.queue.length ?? 0);
    // The size of a request counts only near the ceiling. EXEC has already made room for the scripts in its transaction.
    const needsRoom =
      conditions.isNearMemoryCeiling.value &&
      !client.isExecuting &&
      (id === undefined || memoryCeiling.mayEvictFor(client, table.rows[id]!.command, args));
    const hasRoom = eviction.freeMemory(needsRoom ? requestBytes : 0);
    tracking.onEvicted(client);
    return !hasRoom;
  }

  checkReplicaFeatures(closed: number, id: number): ReplyError | undefined {
    return (closed & NEEDS_CAPABLE_REPLICAS) === 0 ? undefined : this.replicas.refuseWrite(id);
  }

  wouldReadStale(closed: number): boolean {
    return (closed & NEEDS_FRESH) !== 0 && this.parts.conditions.isStale;
  }

  #goesToMasters(id: number): boolean {
    const { router, table } = this.parts;
    return table.rows[id]!.command.coversCluster === true && router.bindsKeys;
  }

  #diskError(closed: number, id?: number): ReplyError | undefined {
    if ((closed & (NEEDS_DISK | NEEDS_ACKS)) === 0) return undefined;
    const { aofError, areKeysUnavailable, bucketError, isStoppedBySaveError } = this.parts.conditions;
    const needsDisk = (closed & NEEDS_DISK) !== 0;
    // A failed PING would make a platform replace the machine that has the only copy of the last writes.
    const isPing = id !== undefined && this.parts.table.rows[id]!.command.failsOnDiskError === true;
    if (bucketError.value !== undefined && !isPing && (needsDisk || areKeysUnavailable.value))
      return errors.bucketMisconf(bucketError.value);
    if (!needsDisk) return undefined;
    if (isStoppedBySaveError) return errors.MISCONF;
    return aofError === undefined ? undefined : errors.aofMisconf(aofError);
  }

  #lacksReplicas(closed: number): boolean {
    const { conditions } = this.parts;
    if ((closed & NEEDS_WRITABLE) !== 0 && conditions.hasTooFewReplicas) return true;
    return (closed & NEEDS_ACKS) !== 0 && conditions.areKeysUnavailable.value;
  }

  /** False between MULTI and EXEC. */
  #runsNow(id: number, client: ClientConnection): boolean {
    return client.transaction === undefined || this.parts.transactions.isExec(id);
  }

  #postponeForKeysInFlight(id: number, client: ClientConnection): boolean {
    if (!this.#runsNow(id, client)) return false;
    const { router, table } = this.parts;
    const { keysInFlight } = this;
    // A script may use keys that it does not declare, and cannot wait for one once it runs.
    let runsScript = false;
    router.eachRequest(id, client.transaction, (row) => {
      runsScript ||= table.rows[row]!.command.runs !== undefined;
    });
    if (runsScript) keysInFlight.isDraining = true;
    let waits = runsScript || (keysInFlight.isDraining && table.rows[id]!.command.migratesKeys === true);
    router.eachWrittenKey(id, client.transaction, (key) => {
      waits ||= key === undefined || keysInFlight.has(key);
    });
    if (waits) keysInFlight.postpone(client);
    return waits;
  }

  #checkDuplicates(id: number, client: ClientConnection): RouteRejection | undefined {
    if (!this.#runsNow(id, client)) return undefined;
    const { router, table } = this.parts;
    const isMigrate = table.rows[id]!.command.migratesKeys === true;
    let rejection: RouteRejection | undefined;
    router.eachWrittenKey(id, client.transaction, (key) => {
      if (key !== undefined) rejection = this.slotsInDoubt.check(client, key, isMigrate) ?? rejection;
    });
    return rejection;
  }

  #isPermitted(client: ClientConnection): boolean {
    const access = this.parts.conditions.debugAccess.value;
    return access === "yes" || (access === "local" && isLocal(client.connection));
  }

  #notPermittedError(id: number): ReplyError {
    const name = this.parts.table.rows[id]!.fullName.toUpperCase();
    return new ReplyError(
      `ERR ${name} command not allowed. If the enable-debug-command option is set to "local", you can run it from ` +
        "a local connection, otherwise you need to set this option in the configuration file, and then restart the server.",
    );
  }
}
