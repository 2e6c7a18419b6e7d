// What may stand between a request and its command: authentication, memory, the role of the node, a pause. A gate is
// a bit; a row needs some of them open. While none of a row's gates is closed, which is nearly always, passing them
// is one AND of two numbers. The order of the checks is Redis's.
import { flagBit } from "../../commands/flags.ts";
import type { CommandTable } from "../../commands/table.ts";
import {
  LOADING,
  MASTER_DOWN,
  NO_AUTH,
  NO_REPLICAS,
  NOT_IN_STREAM,
  OUT_OF_MEMORY,
  READ_ONLY_REPLICA,
  ReplyError,
  subscribedModeError,
} from "../../resp/errors.ts";
import { isLocal } from "../../io/serving/addresses.ts";
import type { ClientConnection } from "../connections/client.ts";

/** Closed for a client that has not authenticated. */
export const NEEDS_AUTH = 1;
/** Closed while commands such as DEBUG are not allowed for everybody. */
export const NEEDS_PERMISSION = 2;
/** Closed while memory has a ceiling of its own: refused when there is no room below it. */
export const NEEDS_MEMORY = 4;
/** Closed on a replica, and while too few replicas follow. */
const NEEDS_WRITABLE = 8;
/** Closed on a replica that has lost its master and must not serve what is old. */
const NEEDS_FRESH = 16;
/** Closed while the data set is being loaded. */
const NEEDS_LOADED = 32;
/** Closed while clients are paused, all requests or writes. */
export const NEEDS_UNPAUSED = 64;
export const NEEDS_WRITES_UNPAUSED = 128;
/** Closed while a snapshot is being taken: what a write touches is written out first, and a long value waited for. */
export const NEEDS_SNAPSHOT = 256;
/** Closed while the disk fails and writes are to stop for that. */
const NEEDS_DISK = 512;
/** Closed while clients cache keys: what is remembered of that is kept at its size. */
export const NEEDS_TRACKING = 1024;
/**
 * Closed for a client whose replies do not wait for replicas (cluster-write-acks) until it reads or writes a key, and for all while
 * nothing is shown for want of replicas.
 */
export const NEEDS_ACKS = 65536;
/** Gates that let everything through, but want to be told before it runs. */
export const PRE_RUN_GATES = NEEDS_SNAPSHOT | NEEDS_TRACKING | NEEDS_ACKS;

/** Closed for a client of RESP2 while it is subscribed to anything: its replies could not be told from messages. */
export const NEEDS_UNSUBSCRIBED = 2048;

/** Closed as NEEDS_MEMORY is: whatever runs, room is made before it, as far as that can be. */
const NEEDS_EVICTION = 4096;

/** What a master's stream may hold: changes, and what else reaches replicas. */
const REPLICATED_FLAGS = flagBit.write | flagBit.may_replicate;

/** Closed for our master's stream, which holds changes and what belongs to the stream itself. */
export const NEEDS_NORMAL_CLIENT = 8192;

/**
 * Closed while keys are on their way to another server: a request that writes one of them waits until it is known
 * whether it stays.
 */
export const NEEDS_KEYS_NOT_IN_FLIGHT = 16384;

/** Always closed: a request that takes long is prepared in steps first. */
const NEEDS_PREPARATION = 32768;

/** Closed while a test wants wrong answers of the node. */
export const NEEDS_NO_FAULT = 262144;

/** Closed while any gate is that a script may need open or not: it declares which. */
export const NEEDS_SCRIPT_FLAGS = 131072;
const SCRIPT_FLAG_GATES = NEEDS_MEMORY | NEEDS_WRITABLE | NEEDS_FRESH | NEEDS_DISK | NEEDS_WRITES_UNPAUSED;

/** The request waits. */
export const POSTPONE = Symbol("postpone");
/** The request runs when it is prepared. */
export const PREPARING = Symbol("preparing");

/** What the gates look at when one of them is closed. */
export interface GateContext {
  /** The answer a test wants of the request at hand in place of the right one. */
  injectFault(id: number, client: ClientConnection): ReplyError | typeof POSTPONE | undefined;
  /** What requests are told while a script runs for long, but for those that may run all the same. */
  readonly busy: ReplyError | undefined;
  /** `yes`, `no` or `local`: who may run DEBUG. */
  readonly debugAllowed: string;
  /** maxmemory in bytes; 0 = none. */
  readonly maxMemoryBytes: number;
  /** Makes room below that for a client's request, as far as the policy allows; false = there is none. */
  freeMemory(client: ClientConnection): boolean;
  readonly isReadOnlyReplica: boolean;
  readonly hasTooFewReplicas: boolean;
  readonly isStale: boolean;
  readonly isLoading: boolean;
  /** Why writes are refused: the disk does not take what they change. */
  readonly diskRefusal: ReplyError | undefined;
  /** Writes out what the request at hand is about to change. */
  prepareSnapshot(id: number): void;
  /** As `prepareSnapshot`, unless that takes long: then the request is held. */
  postponeForSnapshot(id: number, client: ClientConnection): boolean;
  /** Whether the request at hand would change a key that is on its way to another server; it is held then. */
  postponeForKeysInFlight(id: number, client: ClientConnection): boolean;
  /** Whether the request at hand is prepared first; its client is blocked then. */
  beginPreparation(client: ClientConnection): boolean;
  /** Forgets keys that clients cache, where they are too many. */
  limitTracking(): void;
  /** Replicas that must have what is here are missing, and for long. */
  readonly areKeysUnavailable: boolean;
  /** The client's replies are to wait for replicas. */
  requireAcks(client: ClientConnection): void;
}

export class Gates {
  /** By row id: the gates it needs open. */
  readonly needs: Uint32Array;
  /** Gates closed for everybody. */
  closed = NEEDS_PERMISSION | NEEDS_PREPARATION;

  constructor(
    private readonly table: CommandTable,
    private readonly context: GateContext,
  ) {
    this.needs = Uint32Array.from(
      table.rows,
      ({ id, command }) =>
        this.#needsOf(id, table.flags[id]!) | (command.runs === undefined ? 0 : NEEDS_SCRIPT_FLAGS),
    );
  }

  /** Gates that a request of this row needs open. @param flags the row's, or what a script declares in their place */
  needsWith(id: number, flags: number): number {
    return flags === this.table.flags[id] ? this.needs[id]! : this.#needsOf(id, flags);
  }

  #needsOf(id: number, flags: number): number {
    const { command } = this.table.rows[id]!;
    return (
      needsOf(flags) |
      (command.failsOnDiskError === true ? NEEDS_DISK : 0) |
      (command.isIncremental === true ? NEEDS_PREPARATION : 0) |
      (command.runs === undefined ? 0 : NEEDS_SNAPSHOT | NEEDS_KEYS_NOT_IN_FLIGHT | NEEDS_ACKS) |
      (command.whileSubscribed === true ? 0 : NEEDS_UNSUBSCRIBED) |
      (command.allowedInReplicationStream === true || (this.table.flags[id]! & REPLICATED_FLAGS) !== 0
        ? 0
        : NEEDS_NORMAL_CLIENT)
    );
  }

  set(gate: number, isClosed: boolean): void {
    const closed = isClosed ? this.closed | gate : this.closed & ~gate;
    this.closed =
      (closed & SCRIPT_FLAG_GATES) === 0 ? closed & ~NEEDS_SCRIPT_FLAGS : closed | NEEDS_SCRIPT_FLAGS;
  }

  /** Works out anew which gates are closed. To be called when one of the facts behind them changes. */
  refresh(): void {
    const { context } = this;
    this.set(NEEDS_PERMISSION, context.debugAllowed !== "yes");
    this.set(NEEDS_MEMORY | NEEDS_EVICTION, context.maxMemoryBytes > 0);
    this.set(NEEDS_WRITABLE, context.isReadOnlyReplica || context.hasTooFewReplicas);
    this.set(NEEDS_FRESH, context.isStale);
    this.set(NEEDS_ACKS, context.areKeysUnavailable);
    this.set(NEEDS_LOADED, context.isLoading);
    this.set(NEEDS_DISK, context.diskRefusal !== undefined);
  }

  /** Checks that come before routing. */
  checkBeforeRouting(id: number, client: ClientConnection): ReplyError | undefined {
    const needs = this.needs[id]!;
    if ((needs & NEEDS_NORMAL_CLIENT & client.closedGates) !== 0) return NOT_IN_STREAM;
    if ((needs & NEEDS_PERMISSION) !== 0 && !this.#isPermitted(client)) return this.#notPermittedError(id);
    if ((needs & NEEDS_AUTH & client.closedGates) !== 0) return NO_AUTH;
    return undefined;
  }

  /** The request at hand is about to run. @param closedGates gates it needs that are closed, some of PRE_RUN_GATES among them */
  beforeRun(closedGates: number, id: number, client: ClientConnection): void {
    // Any other client has waited for it.
    if ((closedGates & NEEDS_SNAPSHOT) !== 0 && (client.isMaster || client.isInScript))
      this.context.prepareSnapshot(id);
    if ((closedGates & NEEDS_TRACKING) !== 0) this.context.limitTracking();
    if ((closedGates & NEEDS_ACKS & client.closedGates) !== 0) this.context.requireAcks(client);
  }

  /** Makes room in memory, and checks what comes after routing. @param closedGates gates the request needs that are closed */
  checkAfterRouting(
    closedGates: number,
    id: number,
    client: ClientConnection,
  ): ReplyError | typeof POSTPONE | typeof PREPARING | undefined {
    const { context } = this;
    const { busy } = context;
    if (busy !== undefined) return (this.table.flags[id]! & flagBit.allow_busy) === 0 ? busy : undefined;
    if (
      (closedGates & NEEDS_EVICTION) !== 0 &&
      context.maxMemoryBytes > 0 &&
      !context.freeMemory(client) &&
      (closedGates & NEEDS_MEMORY) !== 0
    )
      return OUT_OF_MEMORY;
    if ((closedGates & NEEDS_DISK) !== 0) {
      const refusal = context.diskRefusal;
      if (refusal !== undefined) return refusal;
    }
    if ((closedGates & NEEDS_WRITABLE) !== 0) {
      if (!context.isReadOnlyReplica && context.hasTooFewReplicas) return NO_REPLICAS;
      if (context.isReadOnlyReplica) return READ_ONLY_REPLICA;
    }
    if ((closedGates & NEEDS_ACKS) !== 0 && context.areKeysUnavailable) return NO_REPLICAS;
    if ((closedGates & NEEDS_UNSUBSCRIBED) !== 0 && client.protocol === 2) {
      return subscribedModeError(this.table.rows[id]!.fullName);
    }
    if (this.wouldReadStale(closedGates)) return MASTER_DOWN;
    if ((closedGates & NEEDS_LOADED) !== 0 && context.isLoading) return LOADING;
    if ((closedGates & (NEEDS_UNPAUSED | NEEDS_WRITES_UNPAUSED)) !== 0) return POSTPONE;
    if ((closedGates & NEEDS_KEYS_NOT_IN_FLIGHT) !== 0 && context.postponeForKeysInFlight(id, client))
      return POSTPONE;
    const fault = (closedGates & NEEDS_NO_FAULT) === 0 ? undefined : context.injectFault(id, client);
    if (fault !== undefined) return fault;
    if ((closedGates & NEEDS_PREPARATION) !== 0 && context.beginPreparation(client)) return PREPARING;
    return (closedGates & NEEDS_SNAPSHOT) !== 0 && context.postponeForSnapshot(id, client)
      ? POSTPONE
      : undefined;
  }

  /** Whether there is no room below maxmemory. */
  lacksMemory(client: ClientConnection): boolean {
    const { context } = this;
    return (this.closed & NEEDS_MEMORY) !== 0 && context.maxMemoryBytes > 0 && !context.freeMemory(client);
  }

  /** As `checkAfterRouting`, for a command of a script that has not written yet. The command cannot wait. */
  checkInScript(closedGates: number): ReplyError | undefined {
    const { context } = this;
    if ((closedGates & NEEDS_WRITABLE) !== 0 && context.isReadOnlyReplica) return READ_ONLY_REPLICA;
    if ((closedGates & NEEDS_DISK) !== 0 && context.diskRefusal !== undefined) return context.diskRefusal;
    if ((closedGates & NEEDS_WRITABLE) !== 0 && context.hasTooFewReplicas) return NO_REPLICAS;
    return (closedGates & NEEDS_ACKS) !== 0 && context.areKeysUnavailable ? NO_REPLICAS : undefined;
  }

  /** Whether a request would see what is old, and must not. @param closedGates gates it needs that are closed */
  wouldReadStale(closedGates: number): boolean {
    return (closedGates & NEEDS_FRESH) !== 0 && this.context.isStale;
  }

  #isPermitted(client: ClientConnection): boolean {
    const { debugAllowed } = this.context;
    if (debugAllowed === "yes") return true;
    return debugAllowed === "local" && isLocal(client.connection);
  }

  #notPermittedError(id: number): ReplyError {
    const name = this.table.rows[id]!.fullName.toUpperCase();
    return new ReplyError(
      `ERR ${name} command not allowed. If the enable-debug-command option is set to "local", you can run it from ` +
        "a local connection, otherwise you need to set this option in the configuration file, and then restart the server.",
    );
  }
}

function needsOf(flags: number): number {
  const writes = (flags & flagBit.write) !== 0;
  return (
    ((flags & flagBit.no_auth) === 0 ? NEEDS_AUTH : 0) |
    ((flags & flagBit.protected) !== 0 ? NEEDS_PERMISSION : 0) |
    ((flags & flagBit.denyoom) !== 0 ? NEEDS_MEMORY : 0) |
    NEEDS_EVICTION |
    (writes ? NEEDS_WRITABLE | NEEDS_SNAPSHOT | NEEDS_DISK | NEEDS_KEYS_NOT_IN_FLIGHT : 0) |
    (writes || (flags & flagBit.readonly) !== 0 ? NEEDS_ACKS : 0) |
    ((flags & flagBit.stale) === 0 ? NEEDS_FRESH : 0) |
    ((flags & flagBit.loading) === 0 ? NEEDS_LOADED : 0) |
    (writes || (flags & flagBit.may_replicate) !== 0 ? NEEDS_WRITES_UNPAUSED : 0) |
    NEEDS_UNPAUSED |
    NEEDS_NO_FAULT |
    NEEDS_TRACKING
  );
}
