// Clients that are blocked on keys. Keys are served in the order in which they became ready, and the clients
// of a key in the order in which they blocked. Serving starts after the request or transaction has finished.
import {
  CLASS_READY,
  EVENT_READY,
  EVENT_STREAM_REMOVED,
  LOOKUP_PEEK,
  STATE_DB,
  STATE_GROWTH_WAITERS,
  STATE_NO_TOUCH,
  STATE_PROTOCOL,
  TYPE_NONE,
  TYPE_STREAM,
} from "../../../assembly/abi.ts";
import { byteText } from "../../base/byte-text.ts";
import { hasSlot, type SlotBitmap } from "../../base/slot-bitmap.ts";
import type { BlockedRequest } from "../../cluster/route.ts";
import type { Client } from "../../commands/client.ts";
import type { Blocking, Context, WaitCondition } from "../../commands/context.ts";
import { flagBit } from "../../commands/flags.ts";
import type { CommandTable } from "../../commands/table.ts";
import type { Args } from "../../engine/args.ts";
import { FilteredKeyMap, KeyFilter } from "../../engine/key-filter.ts";
import type { Keys } from "../../engine/keys.ts";
import type { EngineEvent, Memory } from "../../engine/memory.ts";
import { every, isKeyTimeFake, monotonicUs, type Timer } from "../../io/clock.ts";
import type { ReplyError } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { NodeAccessControl } from "../access/access-control.ts";
import {
  type Gates,
  NEEDS_ACKS,
  NEEDS_DISK,
  NEEDS_LOADED,
  NEEDS_UNPAUSED,
  NEEDS_WRITABLE,
  NEEDS_WRITES_UNPAUSED,
} from "../base/gates.ts";
import { type ClientConnection, connectionOf } from "../connections/client.ts";
import type { ExecutionFrame } from "../writes/frame.ts";
import type { BlockedClients } from "./blocked-clients.ts";

/** Interval at which a condition that depends on time is checked. */
const POLL_MS = 100;
const WRITE_GATES =
  NEEDS_UNPAUSED | NEEDS_WRITES_UNPAUSED | NEEDS_WRITABLE | NEEDS_LOADED | NEEDS_DISK | NEEDS_ACKS;

interface BlockedClient {
  readonly client: ClientConnection;
  readonly database: number;
  readonly keys: readonly Uint8Array[];
  /** The entry of each key. */
  readonly entries: readonly BlockingKey[];
  readonly want: WaitCondition;
  /** Checked again before it is served, because the rules of its user may have changed. */
  readonly request: Args;
}

interface BlockingKey {
  readonly database: number;
  readonly key: Uint8Array;
  /** The key, one character per byte. */
  readonly name: string;
  /** In the order in which they blocked. */
  readonly clients: Set<BlockedClient>;
  /** The number of those that the key's deletion unblocks. */
  onDeletionCount: number;
  /** True while the key is in the list of ready keys. */
  isReady: boolean;
}

interface BlockedKeysParts {
  readonly acl: NodeAccessControl;
  readonly args: Args;
  readonly memory: Memory;
  readonly keys: Keys;
  readonly table: CommandTable;
  readonly blockedClients: BlockedClients;
  readonly frame: ExecutionFrame;
  readonly gates: Gates;
}

/** The handlers' context, in which a blocked client is served. */
interface ServingContext extends Context {
  begin(client: ClientConnection): void;
  end(database: number, from: number, to: number): void;
}

interface BlockingCluster {
  errorForBlockedClient(request: BlockedRequest): ReplyError | undefined;
  acceptsWrites(slot: number): boolean;
}

const unblocksOnDeletion = ({ onDeletionCount }: BlockingKey): boolean => onDeletionCount > 0;

export class BlockedKeys implements Blocking {
  /** Upward links to the modules that serving a blocked client needs. */
  context!: ServingContext;
  observer!: {
    recordUnblocked(client: ClientConnection, request: Args, extraUs: number, replyBytes: number): void;
  };
  snapshots!: { prepare(key: Uint8Array): boolean };
  keysInFlight!: { has(key: Uint8Array): boolean };
  cluster: BlockingCluster | undefined;
  hasReady = false;
  readonly #blockingKeys: FilteredKeyMap<BlockingKey>;
  #ready: BlockingKey[] = [];
  /** Ready keys whose clients must write a key that is locked. See `#mayWrite`. */
  #postponed = new Set<BlockingKey>();
  /** Number of blocked clients by value type. */
  readonly #count = new Uint32Array(EVENT_STREAM_REMOVED - EVENT_READY);
  /** The clients whose condition depends on time. */
  readonly #polled = new Set<BlockedClient>();
  #pollTimer: Timer | undefined;

  constructor(private readonly parts: BlockedKeysParts) {
    this.#blockingKeys = new FilteredKeyMap(new KeyFilter(parts.memory, CLASS_READY));
  }

  /** Counts the keys with blocked clients, and those of them whose deletion unblocks a client. */
  keyCounts(): { all: number; onDeletion: number } {
    const onDeletion = [...this.#blockingKeys.values()].filter(unblocksOnDeletion).length;
    return { all: this.#blockingKeys.size, onDeletion };
  }

  get keyCount(): number {
    return this.#blockingKeys.size;
  }

  /** Returns the keys with blocked clients, of all databases. */
  *blockingKeys(): Iterable<Uint8Array> {
    for (const { key } of this.#blockingKeys.values()) yield key;
  }

  wait(client: Client, keys: readonly Uint8Array[], want: WaitCondition, timeoutMs: number): void {
    const connection = connectionOf(client);
    const blocked = {
      client: connection,
      database: client.database,
      keys,
      entries: keys.map((key) => this.#entryOf(client.database, key)),
      want,
      request: this.parts.args.copy(),
    };
    for (const entry of blocked.entries) {
      if (want.endsOnDeletion === true && !entry.clients.has(blocked)) entry.onDeletionCount++;
      entry.clients.add(blocked);
    }
    this.#count[want.type]!++;
    if (want.dependsOnGrowth === true) this.#countGrowthWaiters(1);
    if (want.dependsOnTime === true) {
      this.#polled.add(blocked);
      this.#pollTimer ??= every(POLL_MS, () => this.parts.frame.run(() => this.#poll()));
    }
    this.parts.blockedClients.block(connection, timeoutMs, {
      on: "keys",
      timeoutAtMs: timeoutMs > 0 ? this.parts.memory.nowMs + timeoutMs : Infinity,
      timedOut: (reply) => this.#timeOut(blocked, reply),
      ended: () => this.#remove(blocked),
    });
  }

  /**
   * Called when a value was created or has grown, or a stream was deleted. All clients of the key are
   * checked, because its type may change again. As in Redis, the signal is ignored if no client waits for
   * that type.
   */
  signalReady({ kind, database, key }: Pick<EngineEvent, "kind" | "database" | "key">): void {
    const isRemoval = kind === EVENT_STREAM_REMOVED;
    if (this.#count[isRemoval ? TYPE_STREAM : kind - EVENT_READY] === 0) return;
    const blockingKey = this.#blockingKeys.get(database, byteText(key));
    if (blockingKey === undefined) return;
    if (isRemoval && !unblocksOnDeletion(blockingKey)) return;
    this.#markReady(blockingKey);
  }

  /** @param database undefined for all databases */
  onFlushed(database?: number): void {
    for (const blockingKey of this.#blockingKeys.values())
      if (database === undefined || blockingKey.database === database) this.#markReady(blockingKey);
  }

  onSwapped(a: number, b: number): void {
    for (const blockingKey of this.#blockingKeys.values())
      if (blockingKey.database === a || blockingKey.database === b) this.#markReady(blockingKey);
  }

  /** On a replica, clients may block on imported keys early, because gossip can precede the data. */
  onSlotsImported(slots: SlotBitmap): void {
    for (const blockingKey of this.#blockingKeys.values())
      if (hasSlot(slots, this.parts.keys.clusterSlotOf(blockingKey.database, blockingKey.key)))
        this.#markReady(blockingKey);
  }

  /** Repeats until no key is ready, because serving a client (BLMOVE) can make another key ready. */
  serve(): void {
    while (this.#ready.length > 0) {
      const ready = this.#ready;
      this.#ready = [];
      for (const blockingKey of ready) blockingKey.isReady = false;
      for (const blockingKey of ready) this.#serveKey(blockingKey);
    }
    this.hasReady = false;
  }

  /** Call when locked keys may have become writable. */
  retryPostponed(): void {
    const postponed = this.#postponed;
    this.#postponed = new Set();
    for (const blockingKey of postponed) this.#markReady(blockingKey);
  }

  /** Redirects the clients that are blocked on keys of slots that this node no longer serves. */
  redirectMovedKeys(): void {
    const { keys, table, blockedClients } = this.parts;
    for (const { database, key, clients } of Array.from(this.#blockingKeys.values())) {
      const slot = keys.clusterSlotOf(database, key);
      for (const { client, keys: all, want } of Array.from(clients)) {
        const isWrite = (table.flags[client.lastCommand]! & flagBit.write) !== 0;
        const mayRead = client.readsReplica && !isWrite;
        const allKeys = want.target === undefined ? all : [...all, want.target];
        const crossSlot = allKeys.some((other) => keys.clusterSlotOf(database, other) !== slot);
        const error = this.cluster?.errorForBlockedClient({
          slot,
          crossSlot,
          mayRead,
          isPinned: database !== 0,
          client,
        });
        if (error !== undefined) blockedClients.unblockWithError(client, error);
      }
    }
  }

  /** Follows a test's fake time. If it has jumped past both a client's condition and its timeout, the client is served. */
  tick(): void {
    if (!isKeyTimeFake()) return;
    const { blockedClients, frame, memory } = this.parts;
    this.#poll();
    frame.serveBlocked();
    blockedClients.timeOutAt(memory.nowMs);
  }

  /** CLIENT UNBLOCK calls this during a request, which keeps its database. */
  #timeOut({ client, database, request, want }: BlockedClient, reply: Reply): void {
    this.observer.recordUnblocked(client, request, 0, 0);
    if (want.timedOut === undefined) return reply.nullArray();
    const { acl, memory } = this.parts;
    // This reply contains data, and the user may have lost access while it waited.
    const refusal = client.user.isRestricted ? acl.refusal(client, client.lastCommand, request) : undefined;
    if (refusal !== undefined) throw refusal;
    const selected = memory.database;
    memory.database = database;
    try {
      want.timedOut(reply);
    } finally {
      memory.database = selected;
    }
  }

  #poll(): void {
    for (const { database, keys, want } of this.#polled) {
      const key = keys[0]!; // checking one key checks the whole request
      if (this.#admitsWrite(database, key))
        this.signalReady({ kind: EVENT_READY + want.type, database, key });
    }
  }

  #entryOf(database: number, key: Uint8Array): BlockingKey {
    const name = byteText(key);
    const entry = this.#blockingKeys.get(database, name);
    if (entry !== undefined) return entry;
    const added: BlockingKey = {
      database,
      key,
      name,
      clients: new Set(),
      onDeletionCount: 0,
      isReady: false,
    };
    return this.#blockingKeys.add(database, name, added);
  }

  #remove(blocked: BlockedClient): void {
    for (const entry of blocked.entries) {
      if (!entry.clients.delete(blocked)) continue; // the request repeats the key
      if (blocked.want.endsOnDeletion === true) entry.onDeletionCount--;
      if (entry.clients.size === 0) this.#blockingKeys.delete(entry.database, entry.name);
    }
    this.#count[blocked.want.type]!--;
    if (blocked.want.dependsOnGrowth === true) this.#countGrowthWaiters(-1);
    if (!this.#polled.delete(blocked) || this.#polled.size > 0) return;
    this.#pollTimer?.stop();
    this.#pollTimer = undefined;
  }

  #countGrowthWaiters(change: number): void {
    const { memory } = this.parts;
    memory.setU32(STATE_GROWTH_WAITERS, memory.getU32(STATE_GROWTH_WAITERS) + change);
  }

  #markReady(blockingKey: BlockingKey): void {
    if (!blockingKey.isReady) this.#ready.push(blockingKey);
    blockingKey.isReady = true;
    this.hasReady = true;
  }

  #serveKey(blockingKey: BlockingKey): void {
    const { memory, keys } = this.parts;
    const { database, key, clients } = blockingKey;
    let remaining = clients.size; // `#requeue` appends to the set
    for (const blocked of clients) {
      if (remaining-- === 0) return;
      const { target, dependsOnTime, has, endsOnDeletion } = blocked.want;
      if (dependsOnTime === true && !this.#admitsWrite(database, key)) continue;
      memory.database = database;
      // This check comes first, because a flush makes every key of a client ready, and the next check visits them all.
      const type = keys.type(key, LOOKUP_PEEK); // like Redis, this does not delete an expired key
      if (type === TYPE_NONE && !unblocksOnDeletion(blockingKey)) return;
      const hasType = type === blocked.want.type;
      if (!hasType && endsOnDeletion !== true) continue;
      // The request runs again, so any of its keys may serve the client, and MIGRATE may have started on one.
      if (
        !blocked.keys.every((source) => this.#mayWrite(source)) ||
        (target !== undefined && !this.#mayWrite(target))
      ) {
        this.#postponed.add(blockingKey);
        return;
      }
      if (hasType && has?.(this.context, key) === false) this.#requeue(blocked);
      else this.#serveClient(blocked, key);
    }
  }

  /** A request that finds nothing blocks again, behind the other clients of its keys. */
  #requeue(blocked: BlockedClient): void {
    for (const { clients } of blocked.entries) if (clients.delete(blocked)) clients.add(blocked);
  }

  /** A polled client is served without a preceding write that has passed the gates and the router. */
  #admitsWrite(database: number, key: Uint8Array): boolean {
    const { gates, keys } = this.parts;
    return (
      (gates.closed & WRITE_GATES) === 0 &&
      this.cluster?.acceptsWrites(keys.clusterSlotOf(database, key)) !== false
    );
  }

  /** False while MIGRATE or a snapshot is transferring the key. They call `retryPostponed` afterwards. */
  #mayWrite(key: Uint8Array): boolean {
    const { keysInFlight, snapshots } = this;
    return !keysInFlight.has(key) && snapshots.prepare(key);
  }

  #serveClient({ client, want, request }: BlockedClient, key: Uint8Array): void {
    // An element for a closed client would be lost. The EOF event follows, and removes the client.
    if (client.connection.probeEof()) return;
    const { acl, memory, blockedClients } = this.parts;
    const refusal = client.user.isRestricted ? acl.refusal(client, client.lastCommand, request) : undefined;
    if (refusal !== undefined) return blockedClients.unblockWithError(client, refusal);
    const { context, observer } = this;
    memory.setU32(STATE_DB, client.database);
    memory.setU32(STATE_PROTOCOL, client.protocol);
    memory.setU32(STATE_NO_TOUCH, client.isNoTouch ? 1 : 0);
    memory.slot = this.parts.keys.slotOf(key);
    context.begin(client);
    const startUs = monotonicUs();
    const replyBytes = blockedClients.serve(client, (reply) => want.take(context, key, reply));
    context.end(client.database, 0, 0);
    observer.recordUnblocked(client, request, monotonicUs() - startUs, replyBytes);
  }
}
