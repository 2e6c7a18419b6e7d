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
} from "../../resp/errors.ts";
import { isLocal } from "./addresses.ts";
import type { ClientConnection } from "./client.ts";

/** Closed for a client that has not authenticated. */
export const NEEDS_AUTH = 1;
/** Closed while commands such as DEBUG are not allowed for everybody. */
export const NEEDS_ASSENT = 2;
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
export const NEEDS_NOTICE = NEEDS_SNAPSHOT | NEEDS_TRACKING | NEEDS_ACKS;

/** Closed for a client of RESP2 while it is subscribed to anything: its replies could not be told from messages. */
export const NEEDS_UNSUBSCRIBED = 2048;

/** Closed as NEEDS_MEMORY is: whatever runs, room is made before it, as far as that can be. */
const NEEDS_EVICTION = 4096;

/** What a master's stream may hold: changes, and what else reaches replicas. */
const REPLICATES = flagBit.write | flagBit.may_replicate;

/** Closed for our master's stream, which holds changes and what belongs to the stream itself. */
export const NEEDS_CLIENT = 8192;

/**
 * Closed while keys are on their way to another server: a request that writes one of them waits until it is known
 * whether it stays.
 */
export const NEEDS_KEYS_NOT_IN_FLIGHT = 16384;

/** Always closed: a request that takes long is prepared in steps first. */
const NEEDS_STEPS = 32768;

/** Closed while a test wants wrong answers of the node. */
export const NEEDS_NO_FAULT = 262144;

/** Closed while any gate is that a script may need open or not: it declares which. */
export const NEEDS_DECLARED = 131072;
const DECLARED = NEEDS_MEMORY | NEEDS_WRITABLE | NEEDS_FRESH | NEEDS_DISK | NEEDS_WRITES_UNPAUSED;

/** The request waits. */
export const POSTPONE = Symbol("postpone");
/** The request runs when it is prepared. */
export const LATER = Symbol("later");

/** What the gates look at when one of them is closed. */
export interface GateFacts {
  /** The answer a test wants of the request at hand in place of the right one. */
  meetFault(id: number, client: ClientConnection): ReplyError | typeof POSTPONE | undefined;
  /** What requests are told while a script runs for long, but for those that may run all the same. */
  readonly busy: ReplyError | undefined;
  /** `yes`, `no` or `local`: who may run DEBUG. */
  readonly debugAllowed: string;
  /** maxmemory in bytes; 0 = none. */
  readonly memoryCeiling: number;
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
  prepares(client: ClientConnection): boolean;
  /** Forgets keys that clients cache, where they are too many. */
  limitTracking(): void;
  /** Replicas that must have what is here are missing, and for long. */
  readonly areKeysUnavailable: boolean;
  /** The client's replies are to wait for replicas. */
  awaitReplicas(client: ClientConnection): void;
}

export class Gates {
  /** By row id: the gates it needs open. */
  readonly needs: Uint32Array;
  /** Gates closed for everybody. */
  closed = NEEDS_ASSENT | NEEDS_STEPS;

  constructor(
    private readonly table: CommandTable,
    private readonly context: GateFacts,
  ) {
    this.needs = Uint32Array.from(
      table.rows,
      ({ id, command }) =>
        this.#needsOf(id, table.flags[id]!) | (command.runs === undefined ? 0 : NEEDS_DECLARED),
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
      (command.isIncremental === true ? NEEDS_STEPS : 0) |
      (command.runs === undefined ? 0 : NEEDS_SNAPSHOT | NEEDS_KEYS_NOT_IN_FLIGHT | NEEDS_ACKS) |
      (command.whileSubscribed === true ? 0 : NEEDS_UNSUBSCRIBED) |
      (command.allowedInReplicationStream === true || (this.table.flags[id]! & REPLICATES) !== 0
        ? 0
        : NEEDS_CLIENT)
    );
  }

  set(gate: number, isClosed: boolean): void {
    const closed = isClosed ? this.closed | gate : this.closed & ~gate;
    this.closed = (closed & DECLARED) === 0 ? closed & ~NEEDS_DECLARED : closed | NEEDS_DECLARED;
  }

  /** Works out anew which gates are closed. To be called when one of the facts behind them changes. */
  refresh(): void {
    const { context } = this;
    this.set(NEEDS_ASSENT, context.debugAllowed !== "yes");
    this.set(NEEDS_MEMORY | NEEDS_EVICTION, context.memoryCeiling > 0);
    this.set(NEEDS_WRITABLE, context.isReadOnlyReplica || context.hasTooFewReplicas);
    this.set(NEEDS_FRESH, context.isStale);
    this.set(NEEDS_ACKS, context.areKeysUnavailable);
    this.set(NEEDS_LOADED, context.isLoading);
    this.set(NEEDS_DISK, context.diskRefusal !== undefined);
  }

  /** Checks that come before routing. */
  admit(id: number, client: ClientConnection): ReplyError | undefined {
    const needs = this.needs[id]!;
    if ((needs & NEEDS_CLIENT & client.closedGates) !== 0) return NOT_IN_STREAM;
    if ((needs & NEEDS_ASSENT) !== 0 && !this.#assents(client)) return this.#notAssented(id);
    if ((needs & NEEDS_AUTH & client.closedGates) !== 0) return NO_AUTH;
    return undefined;
  }

  /** The request at hand is about to run. @param shut gates it needs that are closed, some of NEEDS_NOTICE among them */
  notice(shut: number, id: number, client: ClientConnection): void {
    // Any other client has waited for it.
    if ((shut & NEEDS_SNAPSHOT) !== 0 && (client.isMaster || client.isInScript))
      this.context.prepareSnapshot(id);
    if ((shut & NEEDS_TRACKING) !== 0) this.context.limitTracking();
    if ((shut & NEEDS_ACKS & client.closedGates) !== 0) this.context.awaitReplicas(client);
  }

  /** Makes room in memory, and checks what comes after routing. @param shut gates the request needs that are closed */
  checkAfterRouting(
    shut: number,
    id: number,
    client: ClientConnection,
  ): ReplyError | typeof POSTPONE | typeof LATER | undefined {
    const { context } = this;
    const { busy } = context;
    if (busy !== undefined) return (this.table.flags[id]! & flagBit.allow_busy) === 0 ? busy : undefined;
    if (
      (shut & NEEDS_EVICTION) !== 0 &&
      context.memoryCeiling > 0 &&
      !context.freeMemory(client) &&
      (shut & NEEDS_MEMORY) !== 0
    )
      return OUT_OF_MEMORY;
    if ((shut & NEEDS_DISK) !== 0) {
      const refusal = context.diskRefusal;
      if (refusal !== undefined) return refusal;
    }
    if ((shut & NEEDS_WRITABLE) !== 0) {
      if (!context.isReadOnlyReplica && context.hasTooFewReplicas) return NO_REPLICAS;
      if (context.isReadOnlyReplica) return READ_ONLY_REPLICA;
    }
    if ((shut & NEEDS_ACKS) !== 0 && context.areKeysUnavailable) return NO_REPLICAS;
    if ((shut & NEEDS_UNSUBSCRIBED) !== 0 && client.protocol === 2) {
      return onlyWhileSubscribed(this.table.rows[id]!.fullName);
    }
    if (this.seesStale(shut)) return MASTER_DOWN;
    if ((shut & NEEDS_LOADED) !== 0 && context.isLoading) return LOADING;
    if ((shut & (NEEDS_UNPAUSED | NEEDS_WRITES_UNPAUSED)) !== 0) return POSTPONE;
    if ((shut & NEEDS_KEYS_NOT_IN_FLIGHT) !== 0 && context.postponeForKeysInFlight(id, client))
      return POSTPONE;
    const fault = (shut & NEEDS_NO_FAULT) === 0 ? undefined : context.meetFault(id, client);
    if (fault !== undefined) return fault;
    if ((shut & NEEDS_STEPS) !== 0 && context.prepares(client)) return LATER;
    return (shut & NEEDS_SNAPSHOT) !== 0 && context.postponeForSnapshot(id, client) ? POSTPONE : undefined;
  }

  /** Whether there is no room below maxmemory. */
  lacksMemory(client: ClientConnection): boolean {
    const { context } = this;
    return (this.closed & NEEDS_MEMORY) !== 0 && context.memoryCeiling > 0 && !context.freeMemory(client);
  }

  /** As `pass`, for a command of a script that has not written yet. The command cannot wait. */
  passInScript(shut: number): ReplyError | undefined {
    const { context } = this;
    if ((shut & NEEDS_WRITABLE) !== 0 && context.isReadOnlyReplica) return READ_ONLY_REPLICA;
    if ((shut & NEEDS_DISK) !== 0 && context.diskRefusal !== undefined) return context.diskRefusal;
    if ((shut & NEEDS_WRITABLE) !== 0 && context.hasTooFewReplicas) return NO_REPLICAS;
    return (shut & NEEDS_ACKS) !== 0 && context.areKeysUnavailable ? NO_REPLICAS : undefined;
  }

  /** Whether a request would see what is old, and must not. @param shut gates it needs that are closed */
  seesStale(shut: number): boolean {
    return (shut & NEEDS_FRESH) !== 0 && this.context.isStale;
  }

  #assents(client: ClientConnection): boolean {
    const { debugAllowed } = this.context;
    if (debugAllowed === "yes") return true;
    return debugAllowed === "local" && isLocal(client.connection);
  }

  #notAssented(id: number): ReplyError {
    const name = this.table.rows[id]!.fullName.toUpperCase();
    return new ReplyError(
      `ERR ${name} command not allowed. If the enable-debug-command option is set to "local", you can run it from ` +
        "a local connection, otherwise you need to set this option in the configuration file, and then restart the server.",
    );
  }
}

export const onlyWhileSubscribed = (name: string): ReplyError =>
  new ReplyError(
    `ERR Can't execute '${name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`,
  );

function needsOf(flags: number): number {
  const writes = (flags & flagBit.write) !== 0;
  return (
    ((flags & flagBit.no_auth) === 0 ? NEEDS_AUTH : 0) |
    ((flags & flagBit.protected) !== 0 ? NEEDS_ASSENT : 0) |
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
