// Admission gates. A gate is one bit for one thing that can stop a request: authentication, memory, the role,
// a pause. Each command needs some gates open. While they are, which is nearly always, admission costs one
// AND. A closed gate sends the request through the checks in execution/admission.ts.
import { flagBit } from "../../commands/flags.ts";
import type { CommandTable } from "../../commands/table.ts";
import type { Conditions } from "./conditions.ts";

// Gates that derive from the node's conditions: see DERIVED_GATES.
export const NEEDS_PERMISSION = 2;
export const NEEDS_MEMORY = 4;
export const NEEDS_WRITABLE = 8;
export const NEEDS_FRESH = 16;
export const NEEDS_LOADED = 32;
export const NEEDS_DISK = 512;
/** Needed by every command: eviction runs even before commands that cannot fail with OOM. */
export const NEEDS_EVICTION = 4096;
/**
 * Needed by every command that uses keys. Also closed for a single client until its first such command, if
 * replies wait for replicas, and for all clients while the AOF cannot be written.
 */
export const NEEDS_ACKS = 65536;

/** Closed for a client that has not authenticated. */
export const NEEDS_AUTH = 1;
/** Closed for a subscribed client. In RESP2, its replies would be indistinguishable from messages. */
export const NEEDS_UNSUBSCRIBED = 2048;
/** Closed for a replication or AOF stream, which may contain only writes and stream commands. */
export const NEEDS_NORMAL_CLIENT = 8192;
/** Closed for a client that had a database other than 0 selected when the node joined a cluster. */
export const NEEDS_DATABASE = 4194304;
/** Closed for a client whose peer has left while a request was deferred. Needed by blocking pops. */
export const NEEDS_PEER = 16777216;
/** Closed for a client that follows redirects. Needed by reads and by writes, respectively. */
const NEEDS_MASTER_TO_READ = 524288;
export const NEEDS_MASTER_TO_WRITE = 1048576;
export const REDIRECT_GATES = NEEDS_MASTER_TO_READ | NEEDS_MASTER_TO_WRITE;

/** Closed while all commands, or only writes, are paused. */
export const NEEDS_UNPAUSED = 64;
export const NEEDS_WRITES_UNPAUSED = 128;
/** Closed while CLUSTER FAILOVER pauses writes. */
export const NEEDS_NO_FAILOVER = 2097152;
export const PAUSE_GATES = NEEDS_UNPAUSED | NEEDS_WRITES_UNPAUSED | NEEDS_NO_FAILOVER;
/** Closed during a snapshot, which must save a key before a write changes it. */
export const NEEDS_SNAPSHOT = 256;
/** Closed while the table of client tracking exceeds its limit. */
export const NEEDS_TRACKING = 1024;
/** Closed while MIGRATE has keys in flight. A write to such a key waits for the outcome. */
export const NEEDS_KEYS_NOT_IN_FLIGHT = 16384;
/** Closed while the target of a migrating slot may have duplicates of this node's keys. */
export const NEEDS_NO_DUPLICATE = 536870912;
const MIGRATION_GATES = NEEDS_KEYS_NOT_IN_FLIGHT | NEEDS_NO_DUPLICATE;
/** Always closed. Needed by commands that may do their slow part incrementally first. */
export const NEEDS_PREPARATION = 32768;
/** Closed while a request is being prepared. A write to the key that the preparation depends on waits. */
export const NEEDS_UNLOCKED_KEYS = 8388608;
/** Closed while the node may lack the newest users and settings of its cluster. */
export const NEEDS_SETTINGS = 33554432;
/** Closed while the address of a new solo node may belong to a cluster. */
export const NEEDS_OWN_ADDRESS = 67108864;
/** Closed while subscribers follow a pinned database to this node. See cluster/bound/subscriber-gate.ts. */
export const NEEDS_SUBSCRIBERS = 134217728;
/** Closed while a server of `openServer` waits for the end of its clients' watches. Needed by WATCH. */
export const NEEDS_NO_TAKEOVER = 268435456;
/** Closed while a replica may lack commands. Needed by the writes that Redis 7.0 without modules would skip. */
export const NEEDS_CAPABLE_REPLICAS = 1073741824;
/** Closed while faults are injected. */
export const NEEDS_NO_FAULT = 262144;
/** Closed while any of SCRIPT_FLAG_GATES is. A script's flags decide which of those it needs. */
export const NEEDS_SCRIPT_FLAGS = 131072;

const BLOCKING_POP = flagBit.blocking | flagBit.write;
const MODULE_WRITE = flagBit.module | flagBit.write;
const PUBLISHING = flagBit.pubsub | flagBit.may_replicate;
const SCRIPT_FLAG_GATES = NEEDS_MEMORY | NEEDS_WRITABLE | NEEDS_FRESH | NEEDS_DISK | NEEDS_WRITES_UNPAUSED;
/** Gates with work to do immediately before an admitted request runs. */
export const PRE_RUN_GATES = NEEDS_SNAPSHOT | NEEDS_TRACKING | NEEDS_ACKS | NEEDS_PREPARATION;

const DERIVED_GATES: readonly (readonly [gate: number, isClosed: (conditions: Conditions) => boolean])[] = [
  [NEEDS_PERMISSION, (c) => c.debugAccess.value !== "yes"],
  [NEEDS_MEMORY | NEEDS_EVICTION, (c) => c.isMemoryLimited],
  [NEEDS_WRITABLE, (c) => c.isReadOnlyReplica || c.hasTooFewReplicas],
  [NEEDS_FRESH, (c) => c.isStale],
  [NEEDS_ACKS, (c) => c.areKeysUnavailable.value || c.awaitsFullSync || c.aofWriteError.value !== undefined],
  [NEEDS_LOADED, (c) => c.isLoading],
  [NEEDS_DISK, (c) => c.isStoppedBySaveError || (c.aofError ?? c.bucketError.value) !== undefined],
];

/** These commands return stored data, although they are neither reads nor writes. */
const DATA_COMMANDS = new Set(["function|list", "function|dump", "cluster|getkeysinslot"]);

const REPLICATED_FLAGS = flagBit.write | flagBit.may_replicate;

/** The verdict that a request must wait and be processed again later. */
export const POSTPONE = Symbol("postpone");

export class Gates {
  /** The gates that each command needs, by command id. */
  readonly needs: Uint32Array;
  /** The gates that are closed for all clients. */
  closed = NEEDS_PREPARATION;

  constructor(
    private readonly table: CommandTable,
    conditions: Conditions,
  ) {
    this.needs = Uint32Array.from(
      table.rows,
      ({ id, command }) =>
        this.#needsOf(id, table.flags[id]!) | (command.runs === undefined ? 0 : NEEDS_SCRIPT_FLAGS),
    );
    const derive = (): void => {
      for (const [gate, isClosed] of DERIVED_GATES) this.set(gate, isClosed(conditions));
    };
    conditions.changed.on(derive);
    derive();
  }

  /** Returns the gates that a request needs, given its command's flags or those that its script declares. */
  needsWith(id: number, flags: number): number {
    return flags === this.table.flags[id] ? this.needs[id]! : this.#needsOf(id, flags);
  }

  set(gate: number, isClosed: boolean): void {
    const closed = isClosed ? this.closed | gate : this.closed & ~gate;
    this.closed =
      (closed & SCRIPT_FLAG_GATES) === 0 ? closed & ~NEEDS_SCRIPT_FLAGS : closed | NEEDS_SCRIPT_FLAGS;
  }

  #needsOf(id: number, flags: number): number {
    const { command, container, fullName } = this.table.rows[id]!;
    const mayCountSubscribers =
      (flags & PUBLISHING) === PUBLISHING || command.runs !== undefined || container?.fullName === "pubsub";
    return (
      needsOf(flags) |
      (mayCountSubscribers || fullName === "client|setinfo" ? NEEDS_SUBSCRIBERS : 0) |
      (DATA_COMMANDS.has(fullName) ? NEEDS_ACKS : 0) |
      (fullName === "watch" ? NEEDS_NO_TAKEOVER : 0) |
      (command.replicaFeature !== undefined || (flags & MODULE_WRITE) === MODULE_WRITE
        ? NEEDS_CAPABLE_REPLICAS
        : 0) |
      (command.failsOnDiskError === true ? NEEDS_DISK : 0) |
      (command.waitsForFailover === true ? NEEDS_NO_FAILOVER : 0) |
      (command.preparation === undefined ? 0 : NEEDS_PREPARATION) |
      (command.preparation === undefined && (flags & BLOCKING_POP) === BLOCKING_POP ? NEEDS_PEER : 0) |
      (command.runs === undefined && command.rewritesKey !== true
        ? 0
        : NEEDS_SNAPSHOT | MIGRATION_GATES | NEEDS_UNLOCKED_KEYS | NEEDS_ACKS | NEEDS_DATABASE) |
      (command.whileSubscribed === true ? 0 : NEEDS_UNSUBSCRIBED) |
      (command.allowedInReplicationStream === true || (this.table.flags[id]! & REPLICATED_FLAGS) !== 0
        ? 0
        : NEEDS_NORMAL_CLIENT)
    );
  }
}

function needsOf(flags: number): number {
  const writes = (flags & flagBit.write) !== 0;
  return (
    ((flags & flagBit.no_auth) === 0 ? NEEDS_AUTH : 0) |
    ((flags & flagBit.protected) !== 0 ? NEEDS_PERMISSION | NEEDS_DATABASE : 0) |
    ((flags & flagBit.denyoom) !== 0 ? NEEDS_MEMORY : 0) |
    NEEDS_EVICTION |
    (writes ? NEEDS_MASTER_TO_WRITE : 0) |
    ((flags & flagBit.readonly) !== 0 ? NEEDS_MASTER_TO_READ : 0) |
    (writes ? NEEDS_WRITABLE | NEEDS_SNAPSHOT | NEEDS_DISK | MIGRATION_GATES | NEEDS_UNLOCKED_KEYS : 0) |
    (writes || (flags & flagBit.readonly) !== 0 ? NEEDS_ACKS | NEEDS_DATABASE : 0) |
    ((flags & flagBit.stale) === 0 ? NEEDS_FRESH : 0) |
    ((flags & flagBit.loading) === 0 ? NEEDS_LOADED : 0) |
    (writes || (flags & flagBit.may_replicate) !== 0 ? NEEDS_WRITES_UNPAUSED : 0) |
    NEEDS_UNPAUSED |
    NEEDS_NO_FAULT |
    NEEDS_SETTINGS |
    NEEDS_OWN_ADDRESS |
    NEEDS_TRACKING
  );
}
