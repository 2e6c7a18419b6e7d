// Clients that wait for keys: who waits for which, and who is served when one comes to hold something. Keys are served
// in the order in which they came to be, clients of a key in the order in which they began to wait; and never before the
// request, or the whole transaction, that made the key has run.
import {
  CLASS_READY,
  EVENT_READY,
  STATE_DB,
  STATE_NO_TOUCH,
  STATE_PROTOCOL,
  TYPE_STREAM,
} from "../../../assembly/abi.ts";
import type { SlotBitmap } from "../../cluster/bus/message.ts";
import { hasSlot } from "../../cluster/bus/slot-bitmap.ts";
import type { Blocking, WaitCondition } from "../../commands/blocking.ts";
import type { Client } from "../../commands/context.ts";
import { flagBit } from "../../commands/flags.ts";
import type { CommandTable } from "../../commands/table.ts";
import type { Keys } from "../../engine/keys.ts";
import type { EngineEvent, Memory } from "../../engine/memory.ts";
import { monotonicUs } from "../../io/clock.ts";
import { byteText } from "../../resp/byte-text.ts";
import { type ClientConnection, connectionOf, type Logs } from "../connections/client.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { NodeMigration } from "../migration/migrate/migration.ts";
import type { Snapshots } from "../persistence/snapshots.ts";
import type { CommandObserver } from "../execution/observer.ts";
import type { RequestContext } from "../execution/request-context.ts";
import type { BlockedClients } from "./blocked-clients.ts";

interface BlockedClient {
  readonly client: ClientConnection;
  readonly database: number;
  readonly keys: readonly Uint8Array[];
  readonly want: WaitCondition;
}

/** A key that clients wait for. */
interface BlockingKey {
  readonly database: number;
  readonly key: Uint8Array;
  /** In the order they began to wait. */
  readonly clients: Set<BlockedClient>;
}

export interface BlockedKeysParts extends Logs {
  readonly memory: Memory;
  readonly keys: Keys;
  readonly table: CommandTable;
  readonly blockedClients: BlockedClients;
  readonly context: RequestContext;
  readonly migration: NodeMigration;
  readonly snapshots: Snapshots;
  readonly cluster: Cluster | undefined;
  readonly observer: CommandObserver;
}

const qualifyKey = (database: number, key: Uint8Array): string => `${database} ${byteText(key)}`;

export class BlockedKeys implements Blocking {
  /** A key has come to be that somebody waits for. */
  hasReady = false;
  /** By database and key. */
  readonly #blockingKeys = new Map<string, BlockingKey>();
  #ready = new Set<BlockingKey>();
  /** Keys whose clients would have been served, had they not wanted to write one that may not be written yet. */
  #postponed = new Set<BlockingKey>();
  /** How many wait for a value of each type. */
  readonly #count = new Uint32Array(TYPE_STREAM + 1);

  constructor(private readonly parts: BlockedKeysParts) {}

  wait(client: Client, keys: readonly Uint8Array[], want: WaitCondition, timeoutMs: number): void {
    const connection = connectionOf(client);
    const blocked = { client: connection, database: client.database, keys, want };
    for (const key of keys) this.#addBlockingKey(blocked, key);
    this.parts.memory.enableEvents(CLASS_READY, true);
    this.#count[want.type]!++;
    this.parts.blockedClients.block(connection, timeoutMs, {
      on: "keys",
      timedOut: (reply) => reply.nullArray(),
      ended: () => this.#remove(blocked),
    });
  }

  /**
   * A value that can be waited for has come to be, or has more to give, or a stream has gone. All who wait for its key are looked
   * at, whatever they wait for: by now it may hold something else. But as Redis has it, nobody is while nobody waits for a value
   * of that type, under whatever key.
   */
  signalReady({ kind, database, key }: Pick<EngineEvent, "kind" | "database" | "key">): void {
    if (this.#count[kind - EVENT_READY] === 0) return;
    const blockingKey = this.#blockingKeys.get(qualifyKey(database, key));
    if (blockingKey !== undefined) this.#markReady(blockingKey);
  }

  /** All keys of a database are gone; undefined = of all databases. */
  onFlushed(database?: number): void {
    for (const blockingKey of this.#blockingKeys.values())
      if (database === undefined || blockingKey.database === database) this.#markReady(blockingKey);
  }

  /** Two databases have changed places. */
  onSwapped(a: number, b: number): void {
    for (const blockingKey of this.#blockingKeys.values())
      if (blockingKey.database === a || blockingKey.database === b) this.#markReady(blockingKey);
  }

  /** Slots have arrived as a whole. At a replica clients may wait for their keys already, as it heard of their owner before. */
  onSlotsImported(slots: SlotBitmap): void {
    for (const blockingKey of this.#blockingKeys.values())
      if (blockingKey.database === 0 && hasSlot(slots, this.parts.keys.slotOf(blockingKey.key)))
        this.#markReady(blockingKey);
  }

  /** Serves whoever can be served. What that brings about, as BLMOVE feeds another list, is served in the next round. */
  serve(): void {
    while (this.#ready.size > 0) {
      const ready = this.#ready;
      this.#ready = new Set();
      for (const blockingKey of ready) this.#serveKey(blockingKey);
    }
    this.hasReady = false;
  }

  /** Keys that could not be written may be written now. */
  retryPostponed(): void {
    const postponed = this.#postponed;
    this.#postponed = new Set();
    for (const blockingKey of postponed) this.#markReady(blockingKey);
  }

  /** Slots may have gone to another node: whoever waits for their keys is told. */
  redirectMovedKeys(): void {
    const { cluster, keys, table, blockedClients } = this.parts;
    for (const { key, clients } of Array.from(this.#blockingKeys.values())) {
      const slot = keys.slotOf(key);
      for (const { client, keys: all, want } of Array.from(clients)) {
        const isWrite = (table.flags[client.lastCommand]! & flagBit.write) !== 0;
        const mayRead = client.readsReplica && !isWrite;
        const allKeys = want.target === undefined ? all : [...all, want.target];
        const crossSlot = allKeys.some((other) => keys.slotOf(other) !== slot);
        const refusal = cluster?.errorForBlockedClient({ slot, crossSlot, mayRead });
        if (refusal !== undefined) blockedClients.unblockWithError(client, refusal);
      }
    }
  }

  #addBlockingKey(blocked: BlockedClient, key: Uint8Array): void {
    const { database } = blocked;
    const qualifiedKey = qualifyKey(database, key);
    const blockingKey = this.#blockingKeys.get(qualifiedKey) ?? { database, key, clients: new Set() };
    blockingKey.clients.add(blocked);
    this.#blockingKeys.set(qualifiedKey, blockingKey);
  }

  #remove(blocked: BlockedClient): void {
    for (const key of blocked.keys) {
      const qualifiedKey = qualifyKey(blocked.database, key);
      const blockingKey = this.#blockingKeys.get(qualifiedKey);
      if (blockingKey?.clients.delete(blocked) === true && blockingKey.clients.size === 0)
        this.#blockingKeys.delete(qualifiedKey);
    }
    if (this.#blockingKeys.size === 0) this.parts.memory.enableEvents(CLASS_READY, false);
    this.#count[blocked.want.type]!--;
  }

  #markReady(blockingKey: BlockingKey): void {
    this.#ready.add(blockingKey);
    this.hasReady = true;
  }

  #serveKey(blockingKey: BlockingKey): void {
    const { memory, keys } = this.parts;
    const { database, key, clients } = blockingKey;
    for (const blocked of Array.from(clients)) {
      const { target } = blocked.want;
      // The key itself may have set out while its clients waited for the target of one of them.
      if (!this.#mayWrite(key) || (target !== undefined && !this.#mayWrite(target))) {
        this.#postponed.add(blockingKey);
        return;
      }
      memory.database = database;
      const type = keys.type(key);
      const { has, errorIfDeleted } = blocked.want;
      if (type !== blocked.want.type) {
        if (errorIfDeleted !== undefined)
          this.parts.blockedClients.unblockWithError(blocked.client, errorIfDeleted);
      } else if (has?.(this.parts.context, key) ?? true) {
        this.#serveClient(blocked, key);
      }
    }
  }

  /** False while a key is on its way to another server, or being written out: `retryPostponed` is called then. */
  #mayWrite(key: Uint8Array): boolean {
    const { migration, snapshots } = this.parts;
    return !migration.inFlight.has(key) && snapshots.prepare(key);
  }

  #serveClient({ client, want }: BlockedClient, key: Uint8Array): void {
    const { context, memory, blockedClients } = this.parts;
    memory.setU32(STATE_DB, client.database);
    memory.setU32(STATE_PROTOCOL, client.protocol);
    memory.setU32(STATE_NO_TOUCH, client.isNoTouch ? 1 : 0);
    memory.slot = this.parts.keys.slotOf(key);
    context.begin(client);
    const startUs = monotonicUs();
    const resume = (): void => {
      client.recordLogOffsets(this.parts); // what it was given is a write of its own
      client.resume();
    };
    blockedClients.unblockWithReply(client, (reply) => want.take(context, key, reply), resume);
    context.end(client.database, 0, 0);
    this.parts.observer.recordUnblocked(client, monotonicUs() - startUs);
  }
}
