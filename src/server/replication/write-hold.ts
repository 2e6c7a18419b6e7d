// The write hold, with which `slotmesh backup` takes one consistent cut across all shards:
//
//   REPLCONF WRITE-HOLD leaseMs   postpones all writes of clients, and replies with the node's CLUSTER NODES line
//   PSYNC ? -1                    starts a snapshot at once and resumes the writes; fails if the hold has ended
//
// The client sends PSYNC only after every master has replied, so there is a moment at which all masters hold their
// writes. Each snapshot has every write that was acknowledged before that moment, and none that began after it.
// Expiry, eviction and slot migrations continue. A change of the node's slots or role ends the hold instead.
import { addSlot, hasSlot } from "../../base/slot-bitmap.ts";
import { describeNode } from "../../cluster/nodes-conf.ts";
import type { Client } from "../../commands/client.ts";
import { liveDatabase } from "../../engine/keyspace/staging.ts";
import { pinnedSlotOf } from "../../engine/pinned-slots.ts";
import { after, monotonicMs, type Timer } from "../../io/clock.ts";
import type { SnapshotSource } from "../../rdb/snapshot.ts";
import { stagingName } from "../../rdb/staging-databases.ts";
import { HOLD_LEASE_EXPIRED } from "../../replication/psync.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { NodeRole } from "../base/role.ts";
import type { Snapshots } from "../persistence/snapshots.ts";
import type { Pauses } from "../writes/pauses.ts";
import type { FullSyncScheduler } from "./full-sync-scheduler.ts";
import type { ReplicationState } from "./state.ts";

/** After a hold, writes run this many times as long before the next one. Holds take at most a fifth of the time. */
const REST_FACTOR = 4;

const IS_REPLICA = new ReplyError("TRYAGAIN this node is a replica");
const TOO_SOON = new ReplyError("TRYAGAIN another write hold is active or has just ended");
const NO_SNAPSHOT = new ReplyError("TRYAGAIN no snapshot can start now, because of full syncs or a script");
const LEASE_EXPIRED = new ReplyError(HOLD_LEASE_EXPIRED);
const TOPOLOGY_CHANGED = new ReplyError("TRYAGAIN the slots or the role changed during the write hold");

interface Hold {
  readonly client: Client;
  readonly sinceMs: number;
  readonly leaseMs: number;
  readonly lease: Timer;
  /** The reply to the client. */
  readonly nodeLine: string;
}

interface WriteHoldParts {
  readonly fullSyncs: FullSyncScheduler;
  readonly pauses: Pauses;
  readonly role: NodeRole;
  readonly snapshots: Snapshots;
  readonly state: ReplicationState;
}

export class WriteHold {
  #hold: Hold | undefined;
  #restUntilMs = 0;
  /** The reply to PSYNC for each client whose hold has ended too early. */
  readonly #failures = new WeakMap<Client, ReplyError>();

  constructor(private readonly parts: WriteHoldParts) {
    parts.role.changed.on(() => this.#fail(TOPOLOGY_CHANGED));
  }

  /** Returns the node's line of CLUSTER NODES, or an empty string outside a cluster. Throws ReplyError. */
  begin(client: Client, leaseMs: number): string {
    const { fullSyncs, pauses, role, state } = this.parts;
    if (role.isReplica && state.cluster !== undefined) throw IS_REPLICA;
    if (this.#hold !== undefined || monotonicMs() < this.#restUntilMs) throw TOO_SOON;
    if (!fullSyncs.canBegin) throw NO_SNAPSHOT;
    this.#failures.delete(client);
    const lease = after(leaseMs, () => this.#fail(LEASE_EXPIRED));
    this.#hold = { client, sinceMs: monotonicMs(), leaseMs, lease, nodeLine: this.#nodeLine() };
    pauses.beginWriteHold();
    return this.#hold.nodeLine;
  }

  /** Ends the client's hold, if it has one. Its next PSYNC is an ordinary one. */
  release(client: Client): void {
    this.#failures.delete(client);
    if (this.#hold?.client === client) this.#end();
  }

  /**
   * Called for PSYNC. Ends the client's hold and returns the keys for its snapshot, which must start before the
   * current request ends. Returns undefined if the client has requested no hold. Throws ReplyError.
   */
  takeCut(client: Client): SnapshotSource | undefined {
    if (this.#hold?.client === client && !this.parts.fullSyncs.canBegin) this.#fail(NO_SNAPSHOT);
    const failure = this.#failures.get(client);
    if (failure !== undefined) throw failure;
    if (this.#hold?.client !== client) return undefined;
    this.#end();
    return this.#servedKeys();
  }

  routesChanged(): void {
    if (this.#hold !== undefined && this.#hold.nodeLine !== this.#nodeLine()) this.#fail(TOPOLOGY_CHANGED);
  }

  stop(): void {
    this.#hold?.lease.stop();
  }

  #nodeLine(): string {
    const state = this.parts.state.cluster?.state;
    return state === undefined || state.solo ? "" : describeNode(state, state.myself);
  }

  /** Leaves out the staging databases and the leftover keys of other nodes' slots. */
  #servedKeys(): SnapshotSource {
    const { source } = this.parts.snapshots;
    const state = this.parts.state.cluster?.state;
    if (state === undefined || state.solo) return source;
    const served = state.myself.slots.slice();
    for (const slot of state.slots.importing.keys()) addSlot(served, slot);
    return {
      databases: () => source.databases().filter((database) => stagingName(database) === undefined),
      sizes: (database) => source.sizes(database),
      begin: (database, slot, rdbVersion) =>
        hasSlot(served, pinnedSlotOf(liveDatabase(database)) ?? slot)
          ? source.begin(database, slot, rdbVersion)
          : undefined,
    };
  }

  #fail(failure: ReplyError): void {
    if (this.#hold !== undefined) this.#failures.set(this.#hold.client, failure);
    this.#end();
  }

  #end(): void {
    if (this.#hold === undefined) return;
    const { lease, sinceMs, leaseMs } = this.#hold;
    this.#hold = undefined;
    lease.stop();
    // A stall of the node can make a hold outlast its lease.
    this.#restUntilMs = monotonicMs() + REST_FACTOR * Math.min(leaseMs, monotonicMs() - sinceMs);
    this.parts.pauses.endWriteHold();
  }
}
